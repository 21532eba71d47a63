//! Explains why a command such as `check` has found no cluster at its seeds.

use super::ClusterView;
use crate::model::errors::QueryError;
use crate::model::formats::join_first;

/// The advice for a seed on the command line whose server demands a login.
const NO_LOGIN: &str = "Add --cluster.username and --cluster.password-file, or give --config.file without a seed: a seed never gets \
                        the login of a configured cluster";

/// Explains why no node is known, with the errors of the seeds; `None` if a node is known.
pub fn explain_missing_cluster(view: &ClusterView) -> Option<String> {
    if !view.members.is_empty() {
        return None;
    }

    let mut text = "no node of the cluster replies".to_owned();
    if !view.failed_seeds.is_empty() {
        let errors = view.failed_seeds.iter().map(|seed| format!("{}: {}", seed.target, seed.error));
        text += &format!(" ({})", join_first(errors, 3));
    }

    let is_refused = view.failed_seeds.iter().any(|seed| matches!(seed.error, QueryError::Auth(_)));
    if is_refused && !view.operator.needs_login && view.operator.configuration.is_none() {
        text += &format!(". {NO_LOGIN}");
    }
    Some(view.find_lack_of_files().unwrap_or(text))
}
