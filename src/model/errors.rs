//! Errors of queries and of single commands. Each kind of query error has a stable short name, which is a label value
//! and a log field.

// Parts of error texts by which checks recognise a cause. Captures keep only kind and text of an error.
pub(crate) const SENTINEL: &str = "this is a Sentinel";
pub(crate) const PROXY: &str = "this looks like a proxy";
pub(crate) const NO_CLUSTER_MODE: &str = "cluster support disabled";
pub(crate) const TLS_PORT: &str = "the server speaks TLS, and none is configured";
pub(crate) const PLAIN_PORT: &str = "what answers does not speak TLS: is it the plain port?";
pub(crate) const UNUSABLE_FILE: &str = "unusable file of the exporter";
pub(crate) const OWN_SECRET: &str = "the exporter's";

/// Why a query of one node failed. The text is for people, [`QueryError::kind`] for programs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The host name has no address, or the resolver failed.
    #[error("cannot resolve {host}: {text}")]
    Resolve {
        /// The name that was looked up.
        host: String,
        /// Error text of the resolver.
        text: String,
    },
    /// The connection could not be made, or it broke: refused, unreachable, closed, reset.
    #[error("cannot connect: {0}")]
    Connect(String),
    /// The TLS handshake failed, or its files could not be read.
    #[error("TLS: {0}")]
    Tls(String),
    /// The server rejected the credentials, or requires some.
    #[error("authentication failed: {0}")]
    Auth(String),
    /// The ACL user may not run a required command.
    #[error("not permitted: {0}")]
    Denied(String),
    /// No complete reply before the timeout.
    #[error("no complete reply within {after_ms} ms while {during}")]
    Timeout {
        /// What the exporter was doing.
        during: &'static str,
        /// The timeout, in milliseconds.
        after_ms: u64,
    },
    /// The server is loading its dataset and refuses a required command.
    #[error("loading: {0}")]
    Loading(String),
    /// The server is blocked by a script or module.
    #[error("busy: {0}")]
    Busy(String),
    /// The server rejected the connection: client limit reached, protected mode.
    #[error("connection rejected: {0}")]
    Rejected(String),
    /// The server does not have a required command; most often because it is not in cluster mode.
    #[error("unsupported: {0}")]
    Unsupported(String),
    /// The replies of one node need more memory than the limit.
    #[error("the replies need more than {limit_bytes} bytes of memory")]
    TooLarge {
        /// The limit, in bytes.
        limit_bytes: u64,
    },
    /// The server sent something that is not the Redis protocol, or a reply that does not fit its command.
    #[error("protocol: {0}")]
    Protocol(String),
}

impl QueryError {
    /// All kinds, for metrics that must exist before the first error.
    pub const KINDS: [&str; 12] = [
        "resolve",
        "connect",
        "tls",
        "auth",
        "denied",
        "timeout",
        "loading",
        "busy",
        "rejected",
        "unsupported",
        "too_large",
        "protocol",
    ];

    /// Stable short name of the kind.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Resolve { .. } => "resolve",
            Self::Connect(_) => "connect",
            Self::Tls(_) => "tls",
            Self::Auth(_) => "auth",
            Self::Denied(_) => "denied",
            Self::Timeout { .. } => "timeout",
            Self::Loading(_) => "loading",
            Self::Busy(_) => "busy",
            Self::Rejected(_) => "rejected",
            Self::Unsupported(_) => "unsupported",
            Self::TooLarge { .. } => "too_large",
            Self::Protocol(_) => "protocol",
        }
    }

    /// Whether the login of the exporter failed: the server replied and rejected its password or its certificate, the
    /// password could not be read, or its TLS settings do not fit. Other clients are not affected.
    pub fn is_login_failure(&self) -> bool {
        match self {
            Self::Auth(_) => true,
            _ if self.is_tls_setup_failure() => true,
            Self::Tls(text) => text.contains("fatal alert") && text.to_lowercase().contains("certificate"),
            _ => false,
        }
    }

    /// Whether the exporter cannot use its TLS files, or does not trust the server's certificate. Not if that is out of date: then
    /// no client accepts it.
    pub fn is_tls_setup_failure(&self) -> bool {
        let Self::Tls(text) = self else { return false };
        let is_out_of_date =
            ["expired", "Expired", "not valid yet", "NotValidYet"].iter().any(|word| text.contains(word));
        text.starts_with(UNUSABLE_FILE) || (text.starts_with("invalid peer certificate") && !is_out_of_date)
    }

    /// What replies at an address, if that is not the right port of a cluster node.
    pub fn describe_wrong_server(&self) -> Option<&'static str> {
        Some(match self {
            Self::Unsupported(text) if text.starts_with(SENTINEL) => "a Sentinel, not a node of a cluster",
            Self::Unsupported(text) if text.starts_with(PROXY) => "a proxy, not a node of a cluster",
            Self::Unsupported(text) if text.contains(NO_CLUSTER_MODE) => {
                "a single server, not in cluster mode"
            }
            Self::Tls(text) if text == TLS_PORT => "a TLS port, and the exporter connects without TLS",
            Self::Tls(text) if text == PLAIN_PORT => "a plain port, and the exporter connects with TLS",
            Self::Protocol(text) if text.contains("HTTP server") => "an HTTP server, not Redis or Valkey",
            Self::Protocol(text) if text.contains("not the Redis protocol") => {
                "a server with another protocol than that of Redis"
            }
            Self::Protocol(_) => {
                "a proxy or another program, which does not reply as a node of a cluster does"
            }
            _ => return None,
        })
    }

    /// Whether the server rejected the connection because all of its connections are in use (`maxclients`).
    pub fn is_connection_limit(&self) -> bool {
        matches!(self, Self::Rejected(text) if text.contains("max number of clients"))
    }

    /// Whether the server accepted the connection and did not reply before the timeout.
    pub fn is_missing_reply(&self) -> bool {
        const OTHER_STEPS: [&str; 3] = ["resolving the host name", "connecting", "reading replies"];
        matches!(self, Self::Timeout { during, .. } if !OTHER_STEPS.contains(during))
    }

    /// Suggests what to change in the exporter's configuration if this error ends the first attempt to reach a seed.
    /// `None` if the error text is enough, or the problem is on the server.
    pub fn advice(&self) -> Option<&'static str> {
        let (refused, closed) = ("refused", ["reset by peer", "closed by the server before"]);
        Some(match self {
            Self::Resolve { .. } => "check the host name: it has no address for this machine",
            Self::Connect(text) if text.contains(refused) => {
                "check host and port: nothing listens there, or not on this address"
            }
            Self::Connect(text) if closed.iter().any(|end| text.contains(end)) => {
                "check the port: it may be the cluster bus (client port + 10000), another program, or a load balancer without \
                 servers; if it speaks TLS, write rediss://host:port"
            }
            Self::Tls(text) if text == TLS_PORT => "write rediss://host:port",
            Self::Tls(text) if text == PLAIN_PORT => {
                "use the TLS port, or write redis://host:port without TLS settings"
            }
            Self::Tls(text) if text.starts_with(UNUSABLE_FILE) => {
                "correct this file: it is read again when it changes"
            }
            Self::Tls(text) if text.contains("CertificateRequired") => {
                "set a client certificate: --cluster.tls.cert-file and --cluster.tls.key-file, or tls of the cluster"
            }
            Self::Tls(text) if text.contains("CaUsedAsEndEntity") => {
                "give the servers a certificate of their own: theirs is that of a certificate authority (CA:TRUE), as \
                 `openssl req -x509` creates it"
            }
            Self::Tls(text) if text.contains("not valid for name") => {
                "set tls.server_name of the cluster to a name in the server's certificate"
            }
            Self::Tls(text) if text.contains("certificate expired") => "renew the server's certificate",
            Self::Tls(text) if text.contains("UnknownIssuer") || text.contains("BadSignature") => {
                "let --cluster.tls.ca-file, or tls.ca_file of the cluster, contain the certificate authority that signed \
                 the server's certificate"
            }
            Self::Timeout { during, .. } if during.contains("TLS") => {
                "if this port does not speak TLS, write redis://host:port: it does not reply to a TLS handshake"
            }
            Self::Timeout { during: "connecting", .. } => {
                "check host and port: a firewall may drop what is sent there"
            }
            Self::Auth(text) if text.contains(OWN_SECRET) => return None,
            Self::Auth(text) if text.contains("without any password configured") => {
                "leave out the password: this server has none"
            }
            Self::Auth(text) if text.starts_with("NOAUTH") => {
                "set the password: --cluster.password-file FILE, or password_file of the cluster"
            }
            Self::Auth(text) if text.starts_with("WRONGPASS") => {
                "check user and password on this node: each node has its own users"
            }
            Self::Denied(_) => "give the user the permissions that `redis-cluster-exporter access` prints",
            Self::Unsupported(text) if text.starts_with(SENTINEL) => {
                "use redis_exporter for Sentinel and its servers: only clusters are monitored here"
            }
            Self::Unsupported(text) if text.starts_with(PROXY) => {
                "use the address of a node behind it: the exporter queries each node directly"
            }
            Self::Unsupported(text) if text.contains(NO_CLUSTER_MODE) => {
                "use a node of a cluster: this server is not in cluster mode, and only clusters are monitored"
            }
            Self::Protocol(text)
                if text.contains("not the Redis protocol") || text.contains("HTTP server") =>
            {
                "check the port: another program listens there"
            }
            _ => return None,
        })
    }

    /// Whether an error reply means that the server does not have the command, or is not in cluster mode. The text is
    /// `unknown command` in all versions, `unknown subcommand` since 7.0, and `Unknown subcommand or wrong number of
    /// arguments` in 6.2. Managed services also reply that the command is not allowed, or that the number of its arguments is
    /// wrong.
    pub fn is_unsupported_reply(code: &str, text: &str) -> bool {
        const STARTS: [&str; 6] = [
            "command is not allowed",
            "wrong number of arguments",
            "unsupported",
            "unknown command",
            "unknown subcommand",
            "syntax error",
        ];
        let lower_case = text.to_ascii_lowercase();
        let is_unknown = STARTS.iter().any(|start| lower_case.starts_with(start));
        // Envoy sends no code.
        code == "unsupported" || (code == "ERR" && (is_unknown || text.contains(NO_CLUSTER_MODE)))
    }

    /// Classifies the error reply of a server to a command.
    pub fn from_error_reply(code: &str, text: &str) -> Self {
        let full_text = format!("{code} {text}");
        match code {
            "NOPERM" => Self::Denied(full_text),
            "NOAUTH" | "WRONGPASS" => Self::Auth(full_text),
            "LOADING" => Self::Loading(full_text),
            "BUSY" => Self::Busy(full_text),
            "DENIED" => Self::Rejected(full_text),
            "ERR" if text.starts_with("max number of clients") => Self::Rejected(full_text),
            _ if Self::is_unsupported_reply(code, text) => Self::Unsupported(full_text),
            _ => Self::Protocol(format!("error reply: {code} {text}")),
        }
    }
}

/// A reply does not have the expected format.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected {what} at {at}")]
pub struct ParseError {
    /// What was expected.
    pub what: &'static str,
    /// Where: a line number, a field, or the beginning of the reply (at most 64 characters).
    pub at: String,
}

impl ParseError {
    /// Creates an error; `at` is cut to 64 characters.
    pub fn new(what: &'static str, at: impl AsRef<str>) -> Self {
        Self { what, at: at.as_ref().chars().take(64).collect() }
    }
}

/// Why there is no result of a command. *Failed*, *unsupported* and *not queried yet* are different values, and none of
/// them is an empty default.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The query of the node failed, or the server replied with an error.
    #[error(transparent)]
    Failed(QueryError),
    /// The server does not have the command.
    #[error("this server does not have the command")]
    Unsupported,
    /// The command has not been sent since the connection was made: some are not part of every poll.
    #[error("not queried yet")]
    NotQueried,
    /// The reply does not have the expected format.
    #[error("unreadable reply: {0}")]
    Malformed(#[from] ParseError),
}

/// Result of one command on one node.
pub type CommandResult<T> = Result<T, CommandError>;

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
                Some("of their own"),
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
            let suggested = error.advice();
            assert_eq!(suggested.is_some(), advice.is_some(), "{error}: {suggested:?}");
            assert!(
                suggested.unwrap_or_default().contains(advice.unwrap_or_default()),
                "{error}: {suggested:?}"
            );
        }
    }

    #[test]
    fn classifies_error_replies_of_all_server_versions() {
        for (code, text, kind) in [
            ("ERR", "unknown command `CLUSTER`, with args beginning with: ", "unsupported"),
            ("ERR", "unknown subcommand 'LINKS'. Try CLUSTER HELP.", "unsupported"),
            ("ERR", "Unknown subcommand or wrong number of arguments for 'LINKS'", "unsupported"),
            ("ERR", "This instance has cluster support disabled", "unsupported"),
            ("ERR", "command is not allowed", "unsupported"),
            ("ERR", "wrong number of arguments for 'cluster countkeysinslot' command", "unsupported"),
            ("ERR", "Unsupported CONFIG parameter", "unsupported"),
            ("ERR", "max number of clients reached", "rejected"),
            ("NOPERM", "this user has no permissions to run the 'info' command", "denied"),
            ("LOADING", "Redis is loading the dataset in memory", "loading"),
            ("BUSY", "Redis is busy running a script.", "busy"),
            ("NOAUTH", "Authentication required.", "auth"),
            ("MISCONF", "Redis is configured to save RDB snapshots", "protocol"),
        ] {
            assert_eq!(QueryError::from_error_reply(code, text).kind(), kind, "{code} {text}");
        }
    }
}
