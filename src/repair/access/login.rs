//! Finds the login of the person, and explains how to give one.

use super::{Access, PASSWORD_FILE};
use crate::connection::{Connection, Consent};
use crate::error::RepairError;
use crate::terminal::Terminal;
use rce_cluster::model::address::Target;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_config::{Credentials, Secret};

impl Access {
    /// Whether the login is that of the configuration.
    pub(crate) fn uses_configured_login(&self) -> bool {
        self.operator_login.is_none() && self.cluster.credentials != Credentials::default()
    }

    /// Finds another login after `error`: it drops the configured login if the server needs none, and otherwise asks the person.
    /// Returns whether the login has changed.
    pub(crate) async fn replace_login(&mut self, error: &RepairError, terminal: Terminal) -> bool {
        if let RepairError::Denied { node, .. } | RepairError::MonitoringLogin { node } = error
            && self.drop_configured_login(node).await
        {
            return true;
        }
        if !terminal.is_interactive() {
            return false;
        }

        terminal.print_error(&error.to_string());
        let Some((username, password)) = terminal.ask_for_login(&self.username).await else { return false };
        self.username = username;
        self.has_password_from_input = true;
        self.set_password(Secret::Value(password));
        true
    }

    /// Stops using the configured login if the server at `target` works without one, as `redis-cli` would. Returns whether the login
    /// was dropped.
    async fn drop_configured_login(&mut self, target: &Target) -> bool {
        if !self.uses_configured_login() {
            return false;
        }
        let configured = std::mem::take(&mut self.cluster.credentials);
        let server = Connection::open(&self.create_connector(target, true), target, Consent::default()).await;
        let is_open = async { server?.read_table().await }.await.is_ok();
        if !is_open {
            self.cluster.credentials = configured;
        }
        is_open
    }

    /// Uses the login of a person from now on. With the name `default`, a server without a password accepts any password.
    pub(super) fn set_password(&mut self, password: Secret) {
        let username = Some(Secret::Value(self.username.as_str().into()));
        self.operator_login =
            Some(Credentials { username, password: Some(password), password_command: None });
    }

    /// The flags that make another call read the same login from standard input. Returns `None` if the password came from a file, the
    /// environment or the configuration, because the other call finds it there, too.
    pub(crate) fn write_login_by_input(&self) -> Option<String> {
        self.has_password_from_input
            .then(|| format!("--user {} {PASSWORD_FILE} -", quote_for_shell(&self.username)))
    }

    /// What to do about a login that has failed.
    pub(crate) fn advise_login(&self) -> &'static str {
        if self.cluster.operator.uses_exec() || std::env::var_os("KUBERNETES_SERVICE_HOST").is_some() {
            "Use the login of an operator. With `exec -it` and without --yes, the command asks for it. Otherwise send the password as \
             the first line through `exec -i`, and add `--cluster.password-file -` and --user NAME."
        } else {
            "Use the login of an operator: put its password into REDISCLI_AUTH, and add --user NAME unless it is the user default."
        }
    }
}
