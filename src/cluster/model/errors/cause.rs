//! [`ErrorCause`]: why a query failed, as a value. It is decided where the error arises, so the text of an error can change
//! without changing a result.

use std::io;

use super::QueryError;

/// Why a query failed, in as much detail as checks and advice need. Captures store these names, so they never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ErrorCause {
    /// The host name has no address, or the resolver failed.
    Unresolved,
    /// Nothing listens at the address.
    ConnectionRefused,
    /// The server reset the connection, or closed it before it replied.
    ConnectionClosed,
    /// The server replies to a single PING, but closes the connection instead of sending the larger replies of a poll. A low
    /// `client-output-buffer-limit` causes that.
    RepliesCutOff,
    /// The connection was neither accepted nor refused before the timeout.
    ConnectTimeout,
    /// The server accepted the connection, and did not finish the TLS handshake before the timeout.
    HandshakeTimeout,
    /// The server accepted the connection, and sent nothing before the timeout.
    ReplyTimeout,
    /// The server speaks TLS, and the exporter does not.
    TlsPort,
    /// The exporter speaks TLS, and the server does not.
    PlainPort,
    /// The exporter cannot use one of its TLS files.
    UnusableTlsFile,
    /// The server requires a client certificate.
    ClientCertificateRequired,
    /// The server rejected the exporter's certificate.
    ClientCertificateRejected,
    /// The server presents the certificate of a certificate authority.
    AuthorityAsCertificate,
    /// The server's certificate is for another name.
    WrongCertificateName,
    /// The server's certificate has no subject alternative name. A certificate of X.509 version 1 cannot have any.
    CertificateWithoutNames,
    /// No trusted authority has signed the server's certificate.
    UnknownAuthority,
    /// The exporter does not trust the server's certificate for another reason than its dates.
    UntrustedCertificate,
    CertificateExpired,
    /// The server speaks TLS, and that failed for another reason.
    TlsFailed,
    /// The server refused a user name or password that looks mistyped. The error says how.
    MistypedSecret,
    /// The exporter sent a password to a server that has none.
    PasswordUnwanted,
    PasswordRequired,
    /// The server refused user name and password.
    WrongPassword,
    /// The login failed for another reason.
    LoginFailed,
    /// The ACL user may not run a required command.
    PermissionMissing,
    /// All connections of the server are in use (`maxclients`).
    ConnectionLimit,
    Sentinel,
    Proxy,
    NoClusterMode,
    HttpServer,
    /// The server speaks neither the Redis protocol nor HTTP.
    OtherProtocol,
    /// A reply does not fit its command.
    UnexpectedReply,
    /// Nothing is known beyond the variant of `QueryError`.
    Other,
    /// The exporter may open no more files, so it has not tried to connect.
    OutOfFiles,
    /// The exporter cannot read the file with its password or user name, so it has not tried to log in.
    UnreadableSecret,
    /// The program of `password_command` has given no password, so the exporter has not tried to log in.
    PasswordCommandFailed,
}

impl ErrorCause {
    /// Derives the cause from the variant of the error alone.
    pub(crate) fn from_kind(error: &QueryError) -> Self {
        match error {
            QueryError::Resolve { .. } => Self::Unresolved,
            QueryError::Auth(_) => Self::LoginFailed,
            QueryError::Denied(_) => Self::PermissionMissing,
            QueryError::Protocol(_) => Self::UnexpectedReply,
            _ => Self::Other,
        }
    }

    pub fn from_io_error(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionRefused => Self::ConnectionRefused,
            io::ErrorKind::ConnectionReset => Self::ConnectionClosed,
            _ => Self::Other,
        }
    }

    /// Whether the login of the exporter failed: the server replied and rejected its password or its certificate, the
    /// password could not be read, or its TLS settings do not fit. Other clients are not affected.
    pub fn is_login_failure(self) -> bool {
        self.is_tls_setup_failure()
            || matches!(
                self,
                Self::ClientCertificateRequired
                    | Self::ClientCertificateRejected
                    | Self::MistypedSecret
                    | Self::PasswordUnwanted
                    | Self::PasswordRequired
                    | Self::WrongPassword
                    | Self::LoginFailed
                    | Self::UnreadableSecret
                    | Self::PasswordCommandFailed
            )
    }

    /// Whether a server has received the exporter's password, and has refused it.
    pub(crate) fn is_password_refused(self) -> bool {
        matches!(
            self,
            Self::MistypedSecret | Self::PasswordUnwanted | Self::WrongPassword | Self::LoginFailed
        )
    }

    /// Whether the exporter cannot use its TLS files, or does not trust the server's certificate. An expired certificate
    /// does not count, because no client accepts it.
    pub fn is_tls_setup_failure(self) -> bool {
        matches!(
            self,
            Self::UnusableTlsFile
                | Self::AuthorityAsCertificate
                | Self::WrongCertificateName
                | Self::CertificateWithoutNames
                | Self::UnknownAuthority
                | Self::UntrustedCertificate
        )
    }

    /// Whether the server accepted the connection and did not reply before the timeout.
    pub fn is_missing_reply(self) -> bool {
        matches!(self, Self::HandshakeTimeout | Self::ReplyTimeout)
    }

    /// Describes the server at an address if the exporter has reached the wrong kind of server or port, such as a Sentinel or a TLS
    /// port; `None` for other causes.
    pub fn describe_wrong_server(self) -> Option<&'static str> {
        Some(match self {
            Self::Sentinel => "a Sentinel, not a node of a cluster",
            Self::Proxy => "a proxy, not a node of a cluster",
            Self::NoClusterMode => "a single server, not in cluster mode",
            Self::TlsPort => "a TLS port, and the exporter connects without TLS",
            Self::PlainPort => "a plain port, and the exporter connects with TLS",
            Self::HttpServer => "an HTTP server, not Redis or Valkey",
            Self::OtherProtocol => "a server with another protocol than that of Redis",
            Self::UnexpectedReply => {
                "a proxy or another program, which does not reply as a node of a cluster does"
            }
            _ => return None,
        })
    }

    /// Suggests what to change in the exporter's configuration if this ends the first attempt to reach a seed. `None` if the
    /// error text is enough, or the problem is on the server.
    pub fn advice(self) -> Option<&'static str> {
        Some(match self {
            Self::Unresolved => "check the host name: it has no address for this machine",
            Self::ConnectionRefused => "check host and port: nothing listens there, or not on this address",
            Self::ConnectionClosed => {
                "check the port: it may be the cluster bus (client port + 10000), another program, or a load balancer without \
                 servers; if it speaks TLS, write rediss://host:port"
            }
            Self::RepliesCutOff => "raise client-output-buffer-limit normal on the server",
            Self::ConnectTimeout => "check host and port: a firewall may drop what is sent there",
            Self::HandshakeTimeout => {
                "if this port does not speak TLS, write redis://host:port: it does not reply to a TLS handshake"
            }
            Self::TlsPort => "write rediss://host:port",
            Self::PlainPort => "use the TLS port, or write redis://host:port and set tls: false",
            Self::UnusableTlsFile => "correct this file: it is read again when it changes",
            Self::ClientCertificateRequired => {
                "set a client certificate: --cluster.tls.cert-file and --cluster.tls.key-file, or tls of the cluster"
            }
            Self::AuthorityAsCertificate => {
                "give the server a certificate that its authority has signed: it presents that of the authority itself (CA:TRUE). \
                 Until then, only --cluster.tls.insecure-skip-verify or tls.insecure_skip_verify connects, and puts the password at risk"
            }
            Self::CertificateWithoutNames => {
                "issue the server's certificate again: it is of X.509 version 1 or has no subject alternative name. Until then, \
                 only --cluster.tls.insecure-skip-verify or tls.insecure_skip_verify connects, and puts the password at risk. Use \
                 your files and addresses: echo subjectAltName=IP:10.0.0.1,DNS:redis.example > names.ext && \
                 openssl x509 -x509toreq -in redis.crt -signkey redis.key | \
                 openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -extfile names.ext -out new.crt"
            }
            Self::WrongCertificateName => {
                "set tls.server_name of the cluster to a name in the server's certificate"
            }
            Self::UnknownAuthority => {
                "let --cluster.tls.ca-file, or tls.ca_file of the cluster, contain the certificate authority that signed \
                 the server's certificate"
            }
            Self::CertificateExpired => "renew the server's certificate",
            Self::PasswordUnwanted => "leave out the password: this server has none",
            Self::PasswordRequired => {
                "set the password: --cluster.password-file FILE, or password_file of the cluster"
            }
            Self::WrongPassword => "check user and password on this node: each node has its own users",
            Self::UnreadableSecret => {
                "correct the path, or run this as a user who may read the file: only root may read the credentials of the systemd \
                 service"
            }
            Self::PermissionMissing => {
                "give the user the permissions that `redis-cluster-exporter access` prints"
            }
            Self::Sentinel => {
                "use redis_exporter for Sentinel and its servers: only clusters are monitored here"
            }
            Self::Proxy => "use the address of a node behind it: the exporter queries each node directly",
            Self::NoClusterMode => {
                "use a node of a cluster: this server is not in cluster mode, and only clusters are monitored"
            }
            Self::HttpServer | Self::OtherProtocol => "check the port: another program listens there",
            _ => return None,
        })
    }
}

/// The error of a query together with its cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassifiedError {
    /// The error that people read.
    pub error: QueryError,
    /// The cause, on which checks and advice depend.
    pub cause: ErrorCause,
}

/// Classifies an error of which only the kind is known.
impl From<QueryError> for ClassifiedError {
    fn from(error: QueryError) -> Self {
        Self { cause: ErrorCause::from_kind(&error), error }
    }
}

impl QueryError {
    pub fn with_cause(self, cause: ErrorCause) -> ClassifiedError {
        ClassifiedError { error: self, cause }
    }
}
