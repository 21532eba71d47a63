//! Authentication: the AUTH command, and the errors that servers reply to it.

use itertools::Itertools;
use redis::RedisConnectionInfo;
use secrecy::{ExposeSecret, SecretString};

use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::reply::Reply;
use rce_config::{Credentials, Secret, describe_path, find_secret_mistake, trim_line};

/// The login of a new connection.
pub(super) struct Login {
    username: Option<SecretString>,
    password: SecretString,
}

impl Login {
    pub(super) fn to_command(&self) -> redis::Cmd {
        let mut command = redis::cmd("AUTH");
        command
            .arg(self.username.as_ref().map(ExposeSecret::expose_secret))
            .arg(self.password.expose_secret());
        command
    }

    /// Adds user name and password to the settings of a connection of the `redis` crate.
    pub(super) fn add_to(&self, mut settings: RedisConnectionInfo) -> RedisConnectionInfo {
        if let Some(username) = &self.username {
            settings = settings.set_username(username.expose_secret());
        }
        settings.set_password(self.password.expose_secret())
    }

    /// Whether the password ends in a line break.
    pub(super) fn has_line_ends(&self) -> bool {
        trim_line(self.password.expose_secret()) != self.password.expose_secret()
    }

    /// What is probably wrong with user name or password, if the server refuses them.
    pub(super) fn find_mistake(&self) -> Option<String> {
        let secrets = [("password", Some(&self.password)), ("user name", self.username.as_ref())];
        let mut secrets = secrets.into_iter();
        secrets.find_map(|(what, secret)| {
            Some(format!("the exporter's {what} {}", find_secret_mistake(secret?)?))
        })
    }
}

/// Reads the current user name and password, and lists the logins to try: none without a password, and usually one. A password that ends in
/// a line break is tried without it and then with it. The line break is usually an accident, but a server that reads the same Kubernetes
/// Secret expects it. `printed` is the output of the password command.
pub(super) fn list_logins(
    credentials: &Credentials,
    printed: Option<SecretString>,
) -> Result<Vec<Login>, QueryError> {
    let configured = credentials.password.as_ref().map(|password| read(password, "password")).transpose()?;
    let Some(password) = configured.or(printed) else { return Ok(Vec::new()) };

    let username = credentials.username.as_ref().map(|name| read(name, "user name")).transpose()?;
    let username: Option<SecretString> = username.map(|name| trim_line(name.expose_secret()).into());
    let passwords = [trim_line(password.expose_secret()), password.expose_secret()];
    Ok(passwords
        .into_iter()
        .dedup()
        .map(|text| Login { username: username.clone(), password: text.into() })
        .collect())
}

fn read(secret: &Secret, what: &str) -> Result<SecretString, QueryError> {
    secret.read().map_err(|error| match secret {
        Secret::File(path) => {
            QueryError::Auth(format!("cannot read the {what} from {}: {error}", describe_path(path)))
        }
        Secret::Value(_) => QueryError::Auth(format!("cannot read the {what}: {error}")),
    })
}

/// Checks the reply to AUTH.
pub(super) fn check_auth(reply: &Reply) -> Result<(), ClassifiedError> {
    let (code, text) = match reply {
        Reply::Status(text) if text == "OK" => return Ok(()),
        Reply::Error { code, text } => (code, text),
        // The error does not show the reply, which may repeat the password.
        _ => {
            return Err(
                QueryError::Protocol("the reply to AUTH is neither OK nor an error".to_owned()).into()
            );
        }
    };

    let refusal = ClassifiedError::from_error_reply(code, text);
    let login_error = QueryError::Auth(format!("{code} {text}"));
    Err(match refusal.error {
        // A server without AUTH repeats the arguments in its error, the password among them. So its text is replaced.
        QueryError::Unsupported(_) => {
            QueryError::Auth("the server does not have the command AUTH".to_owned()).into()
        }
        QueryError::Protocol(_) if text.contains("without any password configured") => {
            login_error.with_cause(ErrorCause::PasswordUnwanted)
        }
        QueryError::Denied(_) | QueryError::Protocol(_) => login_error.into(),
        _ => refusal,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_errors() {
        for (line, kind) in [
            ("WRONGPASS invalid username-password pair or user is disabled.", "auth"),
            ("ERR AUTH <password> called without any password configured for the default user.", "auth"),
            ("ERR max number of clients reached", "rejected"),
            ("DENIED Redis is running in protected mode", "rejected"),
            ("LOADING Redis is loading the dataset in memory", "loading"),
        ] {
            assert_eq!(check_auth(&Reply::error(line)).unwrap_err().error.kind(), kind, "{line}");
        }

        assert_eq!(check_auth(&Reply::Status("OK".into())), Ok(()));
    }

    #[test]
    fn hides_password_that_the_server_repeats() {
        let reply = Reply::error("ERR unknown command 'AUTH', with args beginning with: 's3cret' ");

        let error = check_auth(&reply).unwrap_err().error;

        assert_eq!(error.kind(), "auth");
        assert!(!error.to_string().contains("s3cret"), "{error}");
    }
}
