//! What exists only so that code which was written against a released version of the library still compiles. The exporter itself
//! uses none of it.

pub(crate) mod exporter_metrics;
pub(crate) mod model;
pub(crate) mod poll_result;
pub(crate) mod service_actions;

use crate::model::info::Info;

// Version 0.2.0 had them in `config` and in `query`.
pub use crate::config::credentials::strip_newline;
pub use crate::schedule::QueryOptions;

impl Info {
    /// The name of [`Self::text`] in version 0.2.0.
    #[doc(hidden)]
    pub fn get(&self, field: &str) -> Option<&str> {
        self.text(field)
    }
}
