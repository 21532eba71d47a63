//! Finds out whether a trusted authority has signed a certificate that rustls refuses for its form, such as X.509 version 1. The answer
//! only chooses the error that is reported. It never makes a certificate valid.

use rustls::RootCertStore;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, TrustAnchor};
use x509_parser::asn1_rs::{Any, BitString, FromDer};
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;

/// The most intermediate certificates that are examined.
const MAX_INTERMEDIATES: usize = 6;

/// Whether the signatures lead from the server's certificate to one of the authorities.
pub(super) fn has_trusted_issuer(
    end_entity: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    authorities: &RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
) -> bool {
    let Ok((_, mut certificate)) = parse_x509_certificate(end_entity) else { return false };
    let is_trusted = |certificate: &X509Certificate<'_>| {
        authorities.roots.iter().any(|authority| is_issued_by(certificate, authority, algorithms))
    };

    for intermediate in intermediates.iter().take(MAX_INTERMEDIATES) {
        if is_trusted(&certificate) {
            return true;
        }

        let Ok((_, issuer)) = parse_x509_certificate(intermediate) else { continue };
        if issuer.is_ca()
            && is_signed_with(&certificate, &issuer.public_key().subject_public_key.data, algorithms)
        {
            certificate = issuer;
        }
    }
    is_trusted(&certificate)
}

fn is_issued_by(
    certificate: &X509Certificate<'_>,
    authority: &TrustAnchor<'_>,
    algorithms: WebPkiSupportedAlgorithms,
) -> bool {
    // rustls stores the fields of an authority without their DER header, so only the end of the issuer is compared.
    if !certificate.issuer().as_raw().ends_with(&authority.subject) {
        return false;
    }

    let Ok((after_algorithm, _)) = Any::from_der(&authority.subject_public_key_info) else { return false };
    let Ok((_, key)) = BitString::from_der(after_algorithm) else { return false };
    is_signed_with(certificate, &key.data, algorithms)
}

fn is_signed_with(
    certificate: &X509Certificate<'_>,
    key: &[u8],
    algorithms: WebPkiSupportedAlgorithms,
) -> bool {
    let content = certificate.tbs_certificate.as_ref();
    let signature = &certificate.signature_value.data;
    algorithms.all.iter().any(|algorithm| algorithm.verify_signature(key, content, signature).is_ok())
}
