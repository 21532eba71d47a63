//! Explains words of a command line that are taken for seeds, although the person meant a command or a file.

use std::path::Path;
use std::time::Duration;

use crate::cli;
use rce_cluster::model::address::Address;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_config::{Config, ConfigErrors};
use rce_polling::dns::Resolver;

/// Explains a word among the seeds that people take for a command, unless it is the name of a host. All other names are
/// tried again in every poll, because some can be resolved only later.
pub(super) async fn find_mistaken_command(seeds: &[String], timeout: Duration) -> Option<String> {
    for seed in seeds {
        let Some(message) = cli::explain_mistaken_command(seed) else { continue };
        if !try_to_resolve(seed, timeout).await {
            return Some(message);
        }
    }
    None
}

/// Explains a seed of `check` that names a file or a folder, unless it is also an address. A Unix socket is neither of them.
pub(super) async fn find_mistaken_file(
    seeds: &[String],
    config: &Result<Config, ConfigErrors>,
) -> Option<String> {
    for seed in seeds {
        let path = Path::new(seed);
        if !path.is_file() && !path.is_dir() {
            continue;
        }

        let advice = format!("to check the content of {seed}, run `check --from {}`", quote_for_shell(seed));
        let timeout = match config {
            Ok(config) => config.poll.timeout,
            Err(errors) => return Some(format!("{}\n{advice}", errors.to_string().trim_end())),
        };

        let has_port = seed.contains(':');
        if path.is_absolute() || !(has_port || try_to_resolve(seed, timeout).await) {
            return Some(format!("found a path, wanted the address of a node as HOST:PORT: {advice}"));
        }
    }
    None
}

/// Looks up `name`, and returns whether it is the name of a host.
async fn try_to_resolve(name: &str, timeout: Duration) -> bool {
    let address = Address::new(name, 0);
    let resolved = tokio::time::timeout(timeout, Resolver::system().resolve(&address)).await;
    matches!(resolved, Ok(Ok(_)))
}
