//! What printed commands must know about the person who runs them.

use std::path::PathBuf;
use std::sync::Arc;

/// How a person calls the programs and logs in. Key `operator:` of a cluster, and what follows from its other keys.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operator {
    /// The ACL user whose password is in `REDISCLI_AUTH`; `None` for the user `default`.
    pub username: Option<String>,
    /// The words that start `redis-cli`, in the commands that people read.
    pub redis_cli: Option<String>,
    /// The words that start the exporter, in the commands that people read.
    pub exporter: Option<String>,
    /// The absolute path of the configuration file that has the cluster, and the name of the cluster in it.
    pub configuration: Option<(PathBuf, Arc<str>)>,
    /// Whether the exporter logs in. A person must then log in, too.
    pub needs_login: bool,
}
