//! The TLS settings of a cluster as options of printed commands.

use std::path::Path;

use crate::model::shell_quote::quote_for_shell;

/// The TLS options for `redis-cli` and for the exporter in printed command lines. Each option begins with a space.
#[derive(Clone, Debug, Default)]
pub struct TlsOptions {
    /// The options that follow `redis-cli --tls`.
    pub redis_cli: String,
    /// The options that follow the seed in a command line of the exporter.
    pub exporter: String,
}

impl TlsOptions {
    /// Adds an option for both programs. `redis_cli` and `exporter` are its flags in these programs.
    pub fn add(&mut self, redis_cli: &str, exporter: &str, value: Option<&str>) {
        let value = value.map_or_else(String::new, |value| format!(" {}", quote_for_shell(value)));
        self.redis_cli += &format!(" {redis_cli}{value}");
        self.exporter += &format!(" {exporter}{value}");
    }

    /// Adds an option that names a file, if there is one.
    pub fn add_file(&mut self, redis_cli: &str, exporter: &str, path: Option<&Path>) {
        if let Some(path) = path {
            self.add(redis_cli, exporter, Some(&path.to_string_lossy()));
        }
    }
}
