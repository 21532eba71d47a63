//! A certificate authority whose files are in a temporary directory.

use std::path::PathBuf;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;

/// A certificate authority; `ca.pem` in its directory is its own certificate.
pub(crate) struct Authority {
    pub(crate) issuer: CertifiedIssuer<'static, KeyPair>,
    dir: TempDir,
}

impl Authority {
    pub(crate) fn new() -> Self {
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
    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Writes `<who>.pem` and `<who>.key`: a certificate for this DNS name or IP address, and its key.
    pub(crate) fn issue(&self, who: &str, name: &str) -> (PathBuf, PathBuf) {
        self.issue_until(who, name, 4096)
    }

    /// Like [`Self::issue`], for a certificate that expires when `year` begins.
    pub(crate) fn issue_until(&self, who: &str, name: &str, year: i32) -> (PathBuf, PathBuf) {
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
}
