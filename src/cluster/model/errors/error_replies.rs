//! Classifies the error replies of servers, by their code and, where that is only `ERR`, by their text.

use super::{ClassifiedError, ErrorCause, QueryError};

/// Part of the reply to CLUSTER on a server that is not in cluster mode.
const NO_CLUSTER_MODE: &str = "cluster support disabled";

impl QueryError {
    /// Whether an error reply means that the server does not have the command, or is not in cluster mode. The text is
    /// `unknown command` in all versions, `unknown subcommand` since 7.0, and `Unknown subcommand or wrong number of
    /// arguments` in 6.2. Managed services also reply that the command is not allowed, or that the number of its arguments is
    /// wrong.
    pub fn is_unsupported_reply(code: &str, text: &str) -> bool {
        const STARTS: [&str; 6] = [
            "unknown subcommand",
            "unknown command",
            "command is not allowed",
            "wrong number of arguments",
            "unsupported",
            "syntax error",
        ];
        let is_unknown = STARTS
            .iter()
            .any(|start| text.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start)));
        // Envoy sends no code.
        code == "unsupported" || (code == "ERR" && (is_unknown || text.contains(NO_CLUSTER_MODE)))
    }

    /// Classifies the error reply of a server to a command.
    pub fn from_error_reply(code: &str, text: &str) -> Self {
        ClassifiedError::from_error_reply(code, text).error
    }
}

impl ClassifiedError {
    /// Classifies the error reply of a server to a command.
    pub fn from_error_reply(code: &str, text: &str) -> Self {
        let full_text = format!("{code} {text}");
        match code {
            "NOPERM" => QueryError::Denied(full_text).into(),
            "NOAUTH" => QueryError::Auth(full_text).with_cause(ErrorCause::PasswordRequired),
            "WRONGPASS" => QueryError::Auth(full_text).with_cause(ErrorCause::WrongPassword),
            "LOADING" => QueryError::Loading(full_text).into(),
            "BUSY" => QueryError::Busy(full_text).into(),
            "DENIED" => QueryError::Rejected(full_text).into(),
            "ERR" if text.starts_with("max number of clients") => {
                QueryError::Rejected(full_text).with_cause(ErrorCause::ConnectionLimit)
            }
            "ERR" if text.contains(NO_CLUSTER_MODE) => {
                QueryError::Unsupported(full_text).with_cause(ErrorCause::NoClusterMode)
            }
            _ if QueryError::is_unsupported_reply(code, text) => QueryError::Unsupported(full_text).into(),
            _ => QueryError::Protocol(format!("error reply: {full_text}")).into(),
        }
    }
}

/// The user in a text that contains a `NOPERM` reply. Servers name it since Redis 7.2.
pub fn find_denied_user(text: &str) -> Option<&str> {
    text.split_once("NOPERM User ")?.1.split(' ').next()
}

#[cfg(test)]
mod tests {
    use super::*;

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
