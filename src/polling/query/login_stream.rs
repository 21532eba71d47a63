//! Opens a stream to a node for a caller that sends commands of its own, and provides the login for it.

use std::time::{Duration, Instant};

use super::auth::{Login, check_auth};
use super::connect::Connector;
use super::deadline::Deadline;
use super::reply_reader::ByteStream;
use rce_cluster::model::address::Target;
use rce_cluster::model::errors::{ClassifiedError, QueryError};
use rce_cluster::model::reply::Reply;

impl Connector {
    /// Opens a stream, and sends nothing. The kernel closes it if sent bytes are not acknowledged within `write_timeout`.
    pub async fn open_bare_stream(
        &self,
        target: &Target,
        write_timeout: Duration,
    ) -> Result<Box<dyn ByteStream>, QueryError> {
        let mut deadline = Deadline::after(Instant::now(), self.timeout);
        deadline.timeout = write_timeout;
        match self.open_stream(target, &mut Vec::new(), deadline).await {
            Ok(opened) => Ok(opened.stream),
            Err(ClassifiedError { error: QueryError::Timeout { during, .. }, .. }) => {
                Err(QueryError::Timeout { during, after_ms: self.timeout.as_millis() as u64 })
            }
            Err(reason) => Err(reason.error),
        }
    }

    /// Lists the AUTH commands to try, one after the other. The list is empty without a password.
    pub async fn list_login_commands(&self) -> Result<Vec<redis::Cmd>, QueryError> {
        let printed = match &self.password_command {
            Some(command) => Some(command.await_password().await.map_err(|reason| reason.error)?.0),
            None => None,
        };
        Ok(self.list_logins(printed).map_err(|reason| reason.error)?.iter().map(Login::to_command).collect())
    }

    /// Checks the reply to AUTH. The error never repeats the password.
    pub fn check_login(reply: &Reply) -> Result<(), QueryError> {
        check_auth(reply).map_err(|reason| reason.error)
    }
}
