//! Verifies the certificates of nodes.

use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};
use webpki::RawPublicKeyEntity;

use super::issuers::has_trusted_issuer;
use rce_config::tls_files::read_public_key;

/// The verifier of rustls, and the authorities that it trusts.
#[derive(Debug)]
pub(super) struct AuthorityVerifier {
    pub(super) verifier: Arc<WebPkiServerVerifier>,
    pub(super) authorities: Arc<RootCertStore>,
}

/// Verifies certificates as usual, and also accepts the host name of a seed where a node is connected to by address.
#[derive(Debug)]
pub(super) struct NodeVerifier {
    /// `None` with `tls.insecure_skip_verify`: every certificate is accepted, but the server must still have its key.
    pub(super) by_authority: Option<AuthorityVerifier>,
    pub(super) seed_names: Vec<ServerName<'static>>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl NodeVerifier {
    /// Returns the public key in a certificate if verification is turned off, and otherwise `None`. Signatures are then checked against the
    /// bare key, so that certificates of X.509 version 1 work, too.
    fn find_unverified_key<'a>(
        &self,
        certificate: &'a CertificateDer<'_>,
    ) -> Option<SubjectPublicKeyInfoDer<'a>> {
        self.by_authority.is_none().then(|| read_public_key(certificate))?
    }
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(AuthorityVerifier { verifier, authorities }) = &self.by_authority else {
            return Ok(ServerCertVerified::assertion());
        };
        let verify = |name| verifier.verify_server_cert(end_entity, intermediates, name, ocsp_response, now);
        match verify(host) {
            Err(error) if is_other_name(&error) && matches!(host, ServerName::IpAddress(_)) => {
                self.seed_names.iter().find_map(|name| verify(name).ok()).ok_or(error)
            }
            Err(error)
                if has_unsupported_form(&error)
                    && !has_trusted_issuer(end_entity, intermediates, authorities, self.algorithms) =>
            {
                Err(CertificateError::UnknownIssuer.into())
            }
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(key) = self.find_unverified_key(certificate) else {
            return verify_tls12_signature(message, certificate, signature, &self.algorithms);
        };

        // rustls has no function that checks a TLS 1.2 signature against a bare key. So each algorithm of the signature scheme is tried
        // here.
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| *algorithms);
        if algorithms.any(|it| key.verify_signature(*it, message, signature.signature()).is_ok()) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.find_unverified_key(certificate) {
            Some(key) => verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms),
            None => verify_tls13_signature(message, certificate, signature, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Whether the certificate is valid except for its name.
fn is_other_name(error: &Error) -> bool {
    let Error::InvalidCertificate(error) = error else { return false };
    matches!(error, CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. })
}

/// Whether rustls has refused a certificate that `redis-cli` would accept: one older than X.509 version 3, or a CA certificate that a
/// server presents as its own. rustls refuses these before it checks the issuer.
fn has_unsupported_form(error: &Error) -> bool {
    let Error::InvalidCertificate(CertificateError::Other(OtherError(other))) = error else { return false };
    matches!(
        other.downcast_ref(),
        Some(webpki::Error::UnsupportedCertVersion | webpki::Error::CaUsedAsEndEntity)
    )
}
