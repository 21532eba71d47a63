//! Improves the error about a key that is unknown in its section but exists in another one. Most often its indentation is wrong.

use super::errors::Report;
use super::raw::{RawCluster, RawConfig, RawPoll, RawShard, RawStorage};
use super::read::list_keys;
use super::{Log, Tls, Web};
use rce_cluster::model::check_limits::{Expect, Limits};
use rce_cluster::model::service::FactSettings;
use rce_diagnosis::checks::CheckSettings;

/// Names the right section in each error about an unknown key that another section has.
pub(super) fn explain_misplaced_keys(report: &mut Report) {
    let sections = [
        ("at the top level", list_keys::<RawConfig>()),
        ("to an entry of `clusters`", list_keys::<RawCluster>()),
        ("below `poll`", list_keys::<RawPoll>()),
        ("below `tls`", list_keys::<Tls>()),
        ("below `expect`", list_keys::<Expect>()),
        ("below `limits`", list_keys::<Limits>()),
        ("below `service_facts`", list_keys::<FactSettings>()),
        ("below the name of a check", list_keys::<CheckSettings>()),
        ("below `shard`", list_keys::<RawShard>()),
        ("below `storage`", list_keys::<RawStorage>()),
        ("below `web`", list_keys::<Web>()),
        ("below `log`", list_keys::<Log>()),
    ];

    for error in report.errors.iter_mut().filter(|error| error.may_be_misplaced) {
        let key = error.path.split_at(error.path.len() - error.hidden).1.trim_start_matches('.');
        if let Some((place, _)) = sections.iter().find(|(_, keys)| keys.contains(&key)) {
            error.message =
                format!("unknown key here, `{key}` belongs {place}: check its place and indentation");
        }
    }
}
