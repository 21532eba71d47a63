//! A certificate authority whose files are in a temporary directory.

use std::path::PathBuf;
use std::sync::Arc;

use rce_config::Tls;
use rce_config::tls_files::crypto_provider;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use tempfile::TempDir;

/// A certificate authority; `ca.pem` in its directory is its own certificate.
pub struct Authority {
    pub issuer: CertifiedIssuer<'static, KeyPair>,
    dir: TempDir,
}

impl Authority {
    pub fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).expect("parameters");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let dir = TempDir::with_prefix("rce-authority-").expect("temporary directory");
        // Two authorities of the same name could not be told apart.
        params.distinguished_name.push(DnType::CommonName, dir.path().display().to_string());

        let key = KeyPair::generate().expect("a key");
        let issuer = CertifiedIssuer::self_signed(params, key).expect("a certificate");
        std::fs::write(dir.path().join("ca.pem"), issuer.pem()).expect("written");
        Self { issuer, dir }
    }

    /// Path of a file in the directory of the authority.
    pub fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Writes `<who>.pem` and `<who>.key`: a certificate for this DNS name or IP address, and its key.
    pub fn issue(&self, who: &str, name: &str) -> (PathBuf, PathBuf) {
        self.issue_until(who, name, 4096)
    }

    /// Like [`Self::issue`], for a certificate that expires when `year` begins.
    pub fn issue_until(&self, who: &str, name: &str, year: i32) -> (PathBuf, PathBuf) {
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("parameters");
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        // OpenSSL takes a certificate whose subject is the authority's name for a self-signed one.
        params.distinguished_name.push(DnType::CommonName, who);
        let certificate = params.signed_by(&key, &self.issuer).expect("a certificate");

        let cert_file = self.path(&format!("{who}.pem"));
        let key_file = self.path(&format!("{who}.key"));
        std::fs::write(&cert_file, certificate.pem()).expect("written");
        std::fs::write(&key_file, key.serialize_pem()).expect("written");
        (cert_file, key_file)
    }

    /// A server with a certificate for this name. With `mutual`, clients must present a certificate of this authority.
    pub fn server(&self, name: &str, mutual: bool) -> ServerConfig {
        self.server_with(self.issue("server", name), mutual)
    }

    /// A server with the certificate and key in these files. With `mutual`, clients must present a certificate of this authority.
    pub fn server_with(&self, (cert_file, key_file): (PathBuf, PathBuf), mutual: bool) -> ServerConfig {
        let provider = Arc::new(crypto_provider());
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .unwrap();
        let builder = if mutual {
            let mut roots = RootCertStore::empty();
            roots.add(self.issuer.der().clone()).unwrap();
            let verifier =
                WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build().unwrap();
            builder.with_client_cert_verifier(verifier)
        } else {
            builder.with_no_client_auth()
        };

        let certificate = CertificateDer::from_pem_file(cert_file).unwrap();
        builder.with_single_cert(vec![certificate], PrivateKeyDer::from_pem_file(key_file).unwrap()).unwrap()
    }

    /// The settings of a client that trusts this authority.
    pub fn trusted(&self) -> Tls {
        Tls { ca_file: Some(self.path("ca.pem")), ..Tls::default() }
    }
}
