//! Files for TLS, towards nodes and towards clients: certificates, keys and certificate authorities in PEM; and whether
//! files have changed since they were read.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, OtherError, RootCertStore};

use super::paths::describe_path;
pub(super) use super::pem::{parse_certificates, parse_key};
use super::pipes::read_file_or_pipe;
use crate::bounded_read::MIB;

/// Maximum size of a file with certificates or a key. All public certificate authorities together take about 0.2 MiB.
const MAX_BYTES: u64 = 8 * MIB;

/// Cipher suites and key exchanges of TLS connections, towards nodes and towards clients.
#[allow(
    deprecated,
    reason = "post-quantum key exchange would need the provider aws-lc-rs, which is built from C"
)]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}

/// Detects whether files have changed since they were read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WatchedFiles(Vec<(PathBuf, Option<[i64; 5]>)>);

impl WatchedFiles {
    /// Adds a file. Call this before reading it, so that a change in between is detected too.
    pub fn add(&mut self, file: &Path) {
        self.0.push((file.to_owned(), state(file)));
    }

    /// Whether no file has changed, appeared or disappeared.
    pub fn is_current(&self) -> bool {
        self.0.iter().all(|(file, before)| *before == state(file))
    }
}

/// The values that show a change of a file; `None` if there is no such file.
///
/// Device and inode show that a rename has put another file in its place. The others are the size, and the times at which the
/// content and the metadata have changed. The time of the content alone is not enough, because it can be set back.
fn state(file: &Path) -> Option<[i64; 5]> {
    let file = std::fs::metadata(file).ok()?;
    let changed = file.ctime().wrapping_mul(1_000_000_000).wrapping_add(file.ctime_nsec());
    let modified = file.mtime().wrapping_mul(1_000_000_000).wrapping_add(file.mtime_nsec());
    Some([file.dev().cast_signed(), file.ino().cast_signed(), file.len().cast_signed(), modified, changed])
}

/// Reads the certificates of a file, at least one.
///
/// # Errors
/// The file cannot be read, or holds something else.
pub fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    read_pem(file, parse_certificates)
}

/// Reads the private key of a file.
///
/// # Errors
/// The file cannot be read, or holds no key.
pub fn key(file: &Path) -> Result<PrivateKeyDer<'static>, String> {
    read_pem(file, parse_key)
}

/// Reads a file and parses it. The error names the file.
pub(super) fn read_pem<T>(file: &Path, parse: impl Fn(&[u8]) -> Result<T, String>) -> Result<T, String> {
    let text = read_file_or_pipe(file, MAX_BYTES).map_err(|error| error.to_string());
    text.and_then(|text| parse(&text)).map_err(|error| format!("{}: {error}", describe_path(file)))
}

/// Reads the certificate authorities of a file.
///
/// # Errors
/// The file cannot be read, or holds something else.
pub fn read_authorities(file: &Path) -> Result<Arc<RootCertStore>, String> {
    read_pem(file, |text| authorities(&parse_certificates(text)?))
}

/// Reads a certificate with its key.
///
/// # Errors
/// A file cannot be used, or they do not belong together.
pub fn read_identity(cert_file: &Path, key_file: &Path) -> Result<CertifiedKey, String> {
    let chain = certificates(cert_file)?;
    let key = key(key_file)?;
    let cert_file = describe_path(cert_file);
    let key_file = describe_path(key_file);

    let key = crypto_provider().key_provider.load_private_key(key).map_err(|_| {
        format!(
            "{key_file}: the key is damaged, or none of RSA with 2048 to 4096 bits, P-256, P-384 and Ed25519"
        )
    })?;
    let public_key = chain
        .first()
        .and_then(read_public_key)
        .ok_or_else(|| format!("{cert_file}: the certificate is damaged"))?;

    if key.public_key().is_some_and(|own| own != public_key) {
        return Err(format!("{key_file}: does not match the first certificate in {cert_file}"));
    }
    Ok(CertifiedKey::new(chain, key))
}

/// The public key in a certificate of any version. The parser of rustls refuses X.509 version 1.
pub fn read_public_key<'a>(certificate: &'a CertificateDer<'_>) -> Option<SubjectPublicKeyInfoDer<'a>> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some(parsed.tbs_certificate.subject_pki.raw.into())
}

/// Whether rustls has refused a certificate because it is older than X.509 version 3.
pub fn is_old_version(error: &CertificateError) -> bool {
    let CertificateError::Other(OtherError(other)) = error else { return false };
    other.downcast_ref() == Some(&webpki::Error::UnsupportedCertVersion)
}

/// Makes a store of certificate authorities to trust.
///
/// # Errors
/// One of the certificates is damaged.
pub fn authorities(certificates: &[CertificateDer<'static>]) -> Result<Arc<RootCertStore>, String> {
    let mut store = RootCertStore::empty();
    for (certificate, number) in certificates.iter().zip(1..) {
        store
            .add(certificate.clone())
            .map_err(|_| format!("certificate {number} is damaged: copy it again"))?;
    }
    Ok(Arc::new(store))
}

/// The certificate authorities of the system. They are read once, because that takes some 3 ms.
///
/// # Errors
/// There are none.
pub fn native_authorities() -> Result<Arc<RootCertStore>, String> {
    static STORE: OnceLock<Arc<RootCertStore>> = OnceLock::new();
    if let Some(store) = STORE.get() {
        return Ok(store.clone());
    }
    let found = rustls_native_certs::load_native_certs();
    let mut store = RootCertStore::empty();
    let (added, _ignored) = store.add_parsable_certificates(found.certs);
    if added == 0 {
        let why = found.errors.first().map_or_else(|| "none found".to_owned(), ToString::to_string);
        return Err(format!("no certificate authority of the system could be read ({why})"));
    }
    Ok(STORE.get_or_init(|| Arc::new(store)).clone())
}
