//! Derives the cause of an error from its text; no other code does that. It is needed for errors that come without a cause: those in
//! captures of 0.2.0, 0.3.0 or another recorder. The texts here are those of these versions, and must not follow changes of the messages.
//! The exporter's own queries always have a cause.

use super::{ErrorCause, QueryError};

/// Returns the cause that came with an error. Without one, it reads the cause from the text.
pub fn find_cause(error: &QueryError, known: Option<ErrorCause>) -> ErrorCause {
    known.unwrap_or_else(|| read_cause(error))
}

/// Reads the cause of an error from its text.
fn read_cause(error: &QueryError) -> ErrorCause {
    use QueryError::{Auth, Connect, Protocol, Rejected, Timeout, Tls, Unsupported};
    match error {
        Connect(text) if text.contains("refused") => ErrorCause::ConnectionRefused,
        Connect(text) if has_any(text, &["reset by peer", "closed by the server before"]) => {
            ErrorCause::ConnectionClosed
        }
        Connect(text) if text.contains("replies to a single PING") => ErrorCause::RepliesCutOff,
        Timeout { during: "connecting", .. } => ErrorCause::ConnectTimeout,
        Timeout { during: "resolving the host name" | "reading replies", .. } => ErrorCause::Other,
        Timeout { during, .. } if during.contains("TLS") => ErrorCause::HandshakeTimeout,
        Timeout { .. } => ErrorCause::ReplyTimeout,
        Tls(text) => read_tls_cause(text),
        Auth(text) if text.starts_with("cannot read the ") => ErrorCause::UnreadableSecret,
        Auth(text) if text.contains("the exporter's") => ErrorCause::MistypedSecret,
        Auth(text) if text.contains("without any password configured") => ErrorCause::PasswordUnwanted,
        Auth(text) if text.starts_with("NOAUTH") => ErrorCause::PasswordRequired,
        Auth(text) if text.starts_with("WRONGPASS") => ErrorCause::WrongPassword,
        Rejected(text) if text.contains("max number of clients") => ErrorCause::ConnectionLimit,
        Unsupported(text) if text.starts_with("this is a Sentinel") => ErrorCause::Sentinel,
        Unsupported(text) if text.starts_with("this looks like a proxy") => ErrorCause::Proxy,
        Unsupported(text) if text.contains("cluster support disabled") => ErrorCause::NoClusterMode,
        Protocol(text) if text.contains("HTTP server") => ErrorCause::HttpServer,
        Protocol(text) if text.contains("not the Redis protocol") => ErrorCause::OtherProtocol,
        _ => ErrorCause::from_kind(error),
    }
}

fn read_tls_cause(text: &str) -> ErrorCause {
    match text {
        "the server speaks TLS, and none is configured" => ErrorCause::TlsPort,
        _ if text.starts_with("what answers does not speak TLS: is it the plain port?") => {
            ErrorCause::PlainPort
        }
        _ if text.starts_with("unusable file of the exporter") => ErrorCause::UnusableTlsFile,
        _ if text.starts_with("invalid peer certificate") => read_certificate_cause(text),
        _ if !text.contains("fatal alert") => ErrorCause::Other,
        _ if text.contains("CertificateRequired") => ErrorCause::ClientCertificateRequired,
        _ if text.to_lowercase().contains("certificate") => ErrorCause::ClientCertificateRejected,
        _ => ErrorCause::TlsFailed,
    }
}

fn read_certificate_cause(text: &str) -> ErrorCause {
    match text {
        _ if text.contains("certificate expired") => ErrorCause::CertificateExpired,
        _ if has_any(text, &["expired", "Expired", "not valid yet", "NotValidYet"]) => ErrorCause::TlsFailed,
        _ if text.contains("CaUsedAsEndEntity") => ErrorCause::AuthorityAsCertificate,
        _ if text.contains("UnsupportedCertVersion") => ErrorCause::CertificateWithoutNames,
        _ if text.contains("not valid for name") => ErrorCause::WrongCertificateName,
        _ if has_any(text, &["UnknownIssuer", "BadSignature"]) => ErrorCause::UnknownAuthority,
        _ => ErrorCause::UntrustedCertificate,
    }
}

fn has_any(text: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| text.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_what_to_change_in_the_configuration() {
        let timeout = |during| QueryError::Timeout { during, after_ms: 2000 };

        for (error, advice) in [
            (
                QueryError::Connect("10.0.0.1:1: Connection refused (os error 111)".into()),
                Some("host and port"),
            ),
            (QueryError::Connect("Connection reset by peer (os error 104)".into()), Some("rediss://")),
            (QueryError::Tls("the server speaks TLS, and none is configured".into()), Some("rediss://")),
            (QueryError::Tls("invalid peer certificate: UnknownIssuer".into()), Some("tls.ca_file")),
            (
                QueryError::Tls("invalid peer certificate: Other(OtherError(CaUsedAsEndEntity))".into()),
                Some("insecure_skip_verify"),
            ),
            (timeout("performing the TLS handshake"), Some("redis://")),
            (timeout("connecting"), Some("firewall")),
            (timeout("waiting for replies"), None),
            (
                QueryError::from_error_reply("NOAUTH", "Authentication required."),
                Some("--cluster.password-file"),
            ),
            (QueryError::from_error_reply("WRONGPASS", "invalid username-password pair"), Some("check user")),
            (
                QueryError::from_error_reply("ERR", "This instance has cluster support disabled"),
                Some("cluster mode"),
            ),
            (
                QueryError::Protocol("an HTTP server answered: \"HTTP/1.1 400\"".into()),
                Some("another program"),
            ),
            (QueryError::from_error_reply("LOADING", "Redis is loading the dataset in memory"), None),
        ] {
            let suggested = read_cause(&error).advice();

            assert_eq!(suggested.is_some(), advice.is_some(), "{error}: {suggested:?}");
            assert!(
                suggested.unwrap_or_default().contains(advice.unwrap_or_default()),
                "{error}: {suggested:?}"
            );
        }
    }
}
