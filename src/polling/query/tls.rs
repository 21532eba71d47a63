//! TLS towards the nodes.

mod errors;
mod issuers;
mod verifier;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

pub(super) use errors::classify_tls_error;
use errors::{classify_handshake_error, find_expiry};
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::node_snapshot::CertificateExpiry;
use rce_cluster::model::time::WallTime;
use rce_config::Tls;
use rce_config::tls_files::{self, WatchedFiles, certificates};
use verifier::{AuthorityVerifier, NodeVerifier};

/// Performs TLS handshakes with the settings of one cluster. Its files are read again when they have changed.
#[derive(Debug)]
pub struct TlsClient {
    settings: Tls,
    /// The host names of the seeds. A node that is connected to by its address may have a certificate for one of these names.
    seed_names: Vec<ServerName<'static>>,
    loaded: Mutex<Option<(WatchedFiles, LoadedTlsFiles)>>,
}

/// Why a handshake failed.
#[derive(Debug)]
pub struct HandshakeError {
    pub reason: ClassifiedError,
    /// When the server's certificate expired, if that is the reason.
    pub(super) expired_at: Option<WallTime>,
}

impl From<ClassifiedError> for HandshakeError {
    fn from(reason: ClassifiedError) -> Self {
        Self { reason, expired_at: None }
    }
}

/// The TLS configuration that was made from the files.
#[derive(Clone, Debug)]
struct LoadedTlsFiles {
    config: Arc<ClientConfig>,
    /// When the exporter's own certificate expires.
    exporter_end: Option<WallTime>,
}

impl TlsClient {
    pub fn new(settings: Tls, seeds: &[Target]) -> Self {
        let seed_names = if settings.server_name.is_some() { Vec::new() } else { host_names(seeds) };
        Self { settings, seed_names, loaded: Mutex::new(None) }
    }

    /// Performs the handshake, and returns the stream and when the certificates of both sides expire. The server's certificate must be for
    /// `tls.server_name`, or without that setting for `host`. If `host` is then an IP address, the host name of a seed is accepted, too,
    /// because nodes of cloud services announce addresses but have certificates for names.
    pub async fn handshake(
        &self,
        stream: TcpStream,
        host: &str,
    ) -> Result<(TlsStream<TcpStream>, CertificateExpiry), HandshakeError> {
        let name = self.settings.server_name.as_deref().unwrap_or(host);
        let name = ServerName::try_from(name.to_owned()).map_err(|_| {
            ClassifiedError::from(QueryError::Tls(format!(
                "{name:?} is neither a DNS name nor an IP address"
            )))
        })?;

        let LoadedTlsFiles { config, exporter_end } = self.load()?;
        let stream = TlsConnector::from(config).connect(name, stream).await;
        let stream = stream.map_err(|error| HandshakeError {
            reason: classify_handshake_error(&error),
            expired_at: find_expiry(&error),
        })?;

        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let server = certificate.and_then(|certificate| not_after(certificate));
        Ok((stream, CertificateExpiry { server, exporter: exporter_end }))
    }

    fn load(&self) -> Result<LoadedTlsFiles, ClassifiedError> {
        let Tls { ca_file, cert_file, key_file, .. } = &self.settings;
        let mut watched_files = WatchedFiles::default();
        for file in [ca_file, cert_file, key_file].into_iter().flatten() {
            watched_files.add(file);
        }

        let mut cache = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((cached_files, loaded)) = &*cache
            && *cached_files == watched_files
        {
            return Ok(loaded.clone());
        }

        let config = client_config(&self.settings, &self.seed_names).map(Arc::new).map_err(|error| {
            let text = format!("unusable file of the exporter: {error}");
            QueryError::Tls(text).with_cause(ErrorCause::UnusableTlsFile)
        })?;
        // The certificate file was read a moment ago. If it is gone by now, only its expiry is unknown.
        let own = cert_file.as_deref().and_then(|file| certificates(file).ok());
        let exporter_end = own.and_then(|chain| not_after(chain.first()?));

        let loaded = LoadedTlsFiles { config, exporter_end };
        *cache = Some((watched_files, loaded.clone()));
        Ok(loaded)
    }
}

/// The host names among these targets, without addresses.
fn host_names(targets: &[Target]) -> Vec<ServerName<'static>> {
    let hosts = targets.iter().filter_map(Target::host);
    let names = hosts.filter_map(|host| ServerName::try_from(host.to_owned()).ok());
    names.filter(|name| matches!(name, ServerName::DnsName(_))).collect()
}

/// When a certificate expires.
fn not_after(certificate: &CertificateDer<'_>) -> Option<WallTime> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let seconds = u64::try_from(certificate.validity().not_after.timestamp()).ok()?;
    Some(WallTime(seconds.saturating_mul(1_000_000)))
}

fn client_config(settings: &Tls, seed_names: &[ServerName<'static>]) -> Result<ClientConfig, String> {
    let provider = Arc::new(tls_files::crypto_provider());
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;

    let algorithms = provider.signature_verification_algorithms;
    let by_authority = if settings.insecure_skip_verify {
        None
    } else {
        let authorities = authorities(settings.ca_file.as_ref())?;
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::clone(&authorities), provider).build();
        Some(AuthorityVerifier { verifier: verifier.map_err(|error| error.to_string())?, authorities })
    };
    let verifier = NodeVerifier { by_authority, seed_names: seed_names.to_vec(), algorithms };
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));

    let mut config = match (&settings.cert_file, &settings.key_file) {
        (Some(cert_file), Some(key_file)) => {
            let identity = SingleCertAndKey::from(tls_files::read_identity(cert_file, key_file)?);
            builder.with_client_cert_resolver(Arc::new(identity))
        }
        _ => builder.with_no_client_auth(),
    };

    // In a resumed session the server presents no certificate, so one that has expired since would go unnoticed.
    config.resumption = Resumption::disabled();
    Ok(config)
}

fn authorities(ca_file: Option<&PathBuf>) -> Result<Arc<RootCertStore>, String> {
    match ca_file {
        Some(ca_file) => tls_files::read_authorities(ca_file),
        None => tls_files::native_authorities().map_err(|error| format!("{error}; set tls.ca_file")),
    }
}
