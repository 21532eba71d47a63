//! The environment variables from which `redis-cli` and `valkey-cli` read their password. Of our commands, only `repair` uses them.

#![allow(clippy::disallowed_methods, reason = "part of the shell: reads the environment")]

use super::output::print_error;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::errors::QueryError;
use rce_config::PREFIX;

/// Returns the name of the variable that has a password.
pub fn find_variable() -> Option<&'static str> {
    let is_set = |name: &&str| std::env::var(name).is_ok_and(|value| !value.is_empty());
    ["REDISCLI_AUTH", "VALKEYCLI_AUTH"].into_iter().find(is_set)
}

/// Prints that the variable was not used, if it is set and a login has failed in one of the polls.
pub fn mention_after_failed_login<'a>(results: impl IntoIterator<Item = &'a PollResult>) {
    let Some(variable) = find_variable() else { return };

    let mut errors = results.into_iter().flat_map(|result| &result.view.query_errors);
    if errors.any(|error| matches!(error, QueryError::Auth(_))) {
        print_error(&format!(
            "{variable} is set, but this command does not use it. It takes the password from \
             --cluster.password-file, from the configuration, or from {PREFIX}DEFAULTS__PASSWORD."
        ));
    }
}
