//! Certificates of clients: none, any, or one that a certificate authority has signed; and the names in them.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::time::ASN1Time;

use super::super::tls_files;

/// The values of `client_auth_type`.
pub(super) const AUTH_TYPES: [&str; 5] = [
    "NoClientCert",
    "RequestClientCert",
    "RequireAnyClientCert",
    "VerifyClientCertIfGiven",
    "RequireAndVerifyClientCert",
];

/// What a value of `client_auth_type` demands of the certificate of a client.
pub(super) struct CertificatePolicy {
    pub(super) requested: bool,
    pub(super) mandatory: bool,
    pub(super) verified: bool,
}

/// Parses `client_auth_type`. An empty text means `NoClientCert`, and `RequireClientCert` is the older name of `RequireAnyClientCert`.
pub(super) fn parse_auth_type(text: &str) -> Option<CertificatePolicy> {
    let policy = match text {
        "" | "NoClientCert" => CertificatePolicy { requested: false, mandatory: false, verified: false },
        "RequestClientCert" => CertificatePolicy { requested: true, mandatory: false, verified: false },
        "RequireAnyClientCert" | "RequireClientCert" => {
            CertificatePolicy { requested: true, mandatory: true, verified: false }
        }
        "VerifyClientCertIfGiven" => CertificatePolicy { requested: true, mandatory: false, verified: true },
        "RequireAndVerifyClientCert" => {
            CertificatePolicy { requested: true, mandatory: true, verified: true }
        }
        _ => return None,
    };
    Some(policy)
}

/// Creates a verifier that accepts client certificates signed by one of the `authorities`, or with `None` by one of the system's.
///
/// # Errors
/// The certificate authorities cannot be used: the key that names them, and why.
pub(super) fn authority_verifier(
    authorities: Option<&[CertificateDer<'static>]>,
) -> Result<Arc<dyn ClientCertVerifier>, (&'static str, String)> {
    let roots = match authorities {
        Some(certificates) => {
            tls_files::authorities(certificates).map_err(|error| ("client_ca_file", error))?
        }
        None => tls_files::native_authorities()
            .map_err(|error| ("client_auth_type", format!("{error}; set client_ca_file")))?,
    };
    let builder = WebPkiClientVerifier::builder_with_provider(roots, Arc::new(tls_files::crypto_provider()));
    builder.build().map_err(|error| ("client_ca_file", error.to_string()))
}

/// What clients must present if the server requests a certificate.
#[derive(Debug)]
pub(super) struct Verifier {
    /// Set if a certificate authority must have signed the client's certificate.
    pub(super) by_authority: Option<Arc<dyn ClientCertVerifier>>,
    /// The certificates in `client_ca`. A client may also present one of these itself. That needs a check of our own, because webpki
    /// refuses self-signed certificates.
    pub(super) trusted: Vec<CertificateDer<'static>>,
    /// Clients without a certificate are refused.
    pub(super) mandatory: bool,
    /// Subject alternative names (SAN), of which the client's certificate must have one.
    pub(super) allowed_names: Option<Vec<String>>,
    pub(super) provider: CryptoProvider,
}

impl ClientCertVerifier for Verifier {
    fn client_auth_mandatory(&self) -> bool {
        self.mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.by_authority.as_ref().map_or(&[], |verifier| verifier.root_hint_subjects())
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if let Some(by_authority) = &self.by_authority {
            if self.trusted.contains(end_entity) {
                check_trusted(end_entity, now)?;
            } else {
                by_authority.verify_client_cert(end_entity, intermediates, now)?;
            }
        }

        if let Some(allowed) = &self.allowed_names {
            let names = alternative_names(&parse(end_entity)?);
            if !names.iter().any(|name| allowed.contains(name)) {
                return Err(Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure));
            }
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Result<X509Certificate<'a>, Error> {
    let parsed = x509_parser::parse_x509_certificate(certificate);
    parsed.map(|(_, parsed)| parsed).map_err(|_| Error::InvalidCertificate(CertificateError::BadEncoding))
}

/// Checks that a certificate from `client_ca` is valid now, and is meant for clients. For other certificates, webpki checks this.
fn check_trusted(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), Error> {
    let certificate = parse(certificate)?;
    let now = i64::try_from(now.as_secs()).ok().and_then(|now| ASN1Time::from_timestamp(now).ok());
    if !now.is_some_and(|now| certificate.validity().is_valid_at(now)) {
        return Err(Error::InvalidCertificate(CertificateError::Expired));
    }
    match certificate.extended_key_usage() {
        Ok(None) => Ok(()),
        Ok(Some(usage)) if usage.value.any || usage.value.client_auth => Ok(()),
        _ => Err(Error::InvalidCertificate(CertificateError::InvalidPurpose)),
    }
}

/// DNS names, e-mail and IP addresses and URIs, as `client_allowed_sans` writes them.
fn alternative_names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(names)) = certificate.subject_alternative_name() else { return Vec::new() };
    names.value.general_names.iter().filter_map(alternative_name).collect()
}

fn alternative_name(name: &GeneralName<'_>) -> Option<String> {
    use std::net::{Ipv4Addr, Ipv6Addr};
    match name {
        GeneralName::DNSName(text) | GeneralName::RFC822Name(text) | GeneralName::URI(text) => {
            Some((*text).to_owned())
        }
        GeneralName::IPAddress(bytes) => match bytes.len() {
            4 => <[u8; 4]>::try_from(*bytes).ok().map(|bytes| Ipv4Addr::from(bytes).to_string()),
            _ => <[u8; 16]>::try_from(*bytes).ok().map(|bytes| Ipv6Addr::from(bytes).to_string()),
        },
        _ => None,
    }
}
