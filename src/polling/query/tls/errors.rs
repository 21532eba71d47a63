//! Classifies the errors of TLS connections.

use std::io;

use rustls::{AlertDescription, CertificateError, Error, OtherError};

use crate::query::protocol_detection::plain_port_error;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::time::WallTime;
use rce_config::tls_files::is_old_version;

pub(super) fn classify_handshake_error(error: &io::Error) -> ClassifiedError {
    match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
        Some(Error::InvalidMessage(_)) => plain_port_error(),
        Some(error) => classify_tls_error(error),
        None if error.kind() == io::ErrorKind::UnexpectedEof => {
            QueryError::Tls("closed by the server within the handshake".to_owned()).into()
        }
        None => QueryError::Tls(error.to_string()).into(),
    }
}

/// When the server's certificate expired, if that ended a handshake.
pub(super) fn find_expiry(error: &io::Error) -> Option<WallTime> {
    match error.get_ref()?.downcast_ref()? {
        Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            Some(WallTime(not_after.as_secs().saturating_mul(1_000_000)))
        }
        _ => None,
    }
}

/// Classifies an error of the TLS protocol. With TLS 1.3 a server rejects a client certificate only after the handshake.
pub(in crate::query) fn classify_tls_error(error: &Error) -> ClassifiedError {
    let cause = match error {
        Error::InvalidCertificate(error) => classify_certificate_error(error),
        Error::AlertReceived(AlertDescription::CertificateRequired) => ErrorCause::ClientCertificateRequired,
        Error::AlertReceived(
            AlertDescription::BadCertificate
            | AlertDescription::BadCertificateHashValue
            | AlertDescription::BadCertificateStatusResponse
            | AlertDescription::CertificateExpired
            | AlertDescription::CertificateRevoked
            | AlertDescription::CertificateUnknown
            | AlertDescription::CertificateUnobtainable
            | AlertDescription::NoCertificate
            | AlertDescription::UnknownCA
            | AlertDescription::UnsupportedCertificate,
        ) => ErrorCause::ClientCertificateRejected,
        _ => ErrorCause::TlsFailed,
    };
    let text = match cause {
        ErrorCause::CertificateWithoutNames => {
            "invalid peer certificate: it is of X.509 version 1, or has no subject alternative name"
                .to_owned()
        }
        _ => error.to_string(),
    };
    QueryError::Tls(text).with_cause(cause)
}

fn classify_certificate_error(error: &CertificateError) -> ErrorCause {
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => ErrorCause::CertificateExpired,
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => ErrorCause::TlsFailed,
        CertificateError::NotValidForNameContext { presented, .. } if presented.is_empty() => {
            ErrorCause::CertificateWithoutNames
        }
        _ if is_old_version(error) => ErrorCause::CertificateWithoutNames,
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            ErrorCause::WrongCertificateName
        }
        CertificateError::UnknownIssuer | CertificateError::BadSignature => ErrorCause::UnknownAuthority,
        CertificateError::Other(OtherError(other))
            if other.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
        {
            ErrorCause::AuthorityAsCertificate
        }
        _ => ErrorCause::UntrustedCertificate,
    }
}
