//! Parses certificates and keys: PEM in any text encoding and layout, and DER. Errors name what was found instead.

use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use rce_cluster::model::text_encoding::{convert_to_utf8, trim_pasted};

const DASHES: &str = "-----";

/// Texts that show that a file has something other than the wanted certificate or key, each with a description for the error message.
const OTHER_CONTENTS: [(&str, &str); 10] = [
    ("BEGIN PKCS7", "a PKCS #7 bundle: convert it with `openssl pkcs7 -print_certs`"),
    ("BEGIN TRUSTED CERT", "a certificate with trust settings: convert it with `openssl x509`"),
    ("CERTIFICATE REQUEST", "a request for a certificate"),
    ("BEGIN OPENSSH", "a key for SSH"),
    ("PUBLIC KEY", "a public key"),
    ("-----BEGIN CERTIFICATE", "a certificate"),
    ("PRIVATE KEY-----", "a private key"),
    ("LS0tLS1CRUdJT", "PEM in base64, as in a Kubernetes Secret: decode it with `base64 -d`"),
    ("\0", "binary data: convert PKCS #12 (.p12, .pfx) with `openssl pkcs12 -nodes`"),
    ("MI", "base64 without an intact line -----BEGIN before it"),
];

/// Parses the certificates of a file, at least one.
pub(super) fn parse_certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    if let Ok(([], _)) = x509_parser::parse_x509_certificate(bytes) {
        return Ok(vec![bytes.to_vec().into()]);
    }
    let text = normalize(bytes);
    match CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        Err(error) if text.contains("BEGIN CERTIFICATE") => Err(describe(&error).to_owned()),
        _ => Err(describe_missing("certificate", &text)),
    }
}

/// Parses the private key of a file.
pub(super) fn parse_key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    // A PKCS #12 file begins like a key in DER, but has the version 3.
    let is_pkcs12 = matches!(bytes, [0x30, 0x82, _, _, 2, 1, 3, ..]);
    if !is_pkcs12 && let Ok(key) = PrivateKeyDer::try_from(bytes) {
        return Ok(key.clone_key());
    }

    let text = normalize(bytes);
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
        _ if text.contains("ENCRYPTED") => {
            "the private key is encrypted: wanted one without a passphrase".to_owned()
        }
        Error::NoItemsFound => describe_missing("private key", &text),
        other => describe(&other).to_owned(),
    })
}

/// Restores the lines of a PEM text that was indented, quoted, or joined to one line. A line that is commented out stays so.
fn normalize(bytes: &[u8]) -> String {
    let text =
        String::from_utf8_lossy(&convert_to_utf8(bytes.to_vec())).replace("\\r", " ").replace("\\n", " ");

    let mut lines = Vec::new();
    for line in text.replace('\u{a0}', " ").split(['\r', '\n']).map(trim_pasted) {
        if !line.starts_with(DASHES) {
            lines.push(line.replace(DASHES, ""));
            continue;
        }

        for part in line.split(DASHES).map(trim_pasted) {
            let is_marker = part.starts_with("BEGIN ") || part.starts_with("END ");
            lines.push(if is_marker { format!("{DASHES}{part}{DASHES}") } else { part.replace(' ', "") });
        }
    }
    lines.join("\n") + "\n"
}

fn describe_missing(wanted: &str, text: &str) -> String {
    match OTHER_CONTENTS
        .iter()
        .find(|(sign, found)| text.contains(sign) && found.strip_prefix("a ") != Some(wanted))
    {
        Some((_, found)) => format!("holds no {wanted}, but {found}"),
        None if text.trim().is_empty() => format!("is empty, and so holds no {wanted}"),
        None => format!("holds no {wanted}"),
    }
}

/// Describes an error of the PEM parser. It does not quote the file, which may hold a private key.
fn describe(error: &Error) -> &'static str {
    match error {
        Error::MissingSectionEnd { .. } => "is incomplete: a line -----END is missing",
        Error::IllegalSectionStart { .. } => "has a damaged line -----BEGIN",
        Error::Base64Decode(_) => "is damaged: what follows a line -----BEGIN is not base64",
        _ => "is no PEM file",
    }
}
