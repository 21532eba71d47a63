//! The note that `key_prefixes` lacks permissions.

use super::watched_keys::{find_acl_support, write_grant};
use crate::checks::Note;
use crate::checks::prelude::*;
use rce_cluster::commands::list_key_sample_rules;
use rce_trackers::memory::SampleDenial;

pub(super) fn note_denied_samples(context: &Context<'_>) -> Option<Note> {
    let (forbidden, missing) = match context.history.key_prefixes.denial? {
        SampleDenial::Samples => ("sample keys", "the metrics of key prefixes are"),
        SampleDenial::Ttls => ("read the TTLs of keys", "the memory without a TTL of each key prefix is"),
    };

    let view = context.view;
    let user = view.exporter_user.as_deref().unwrap_or("USER");
    let summary = format!(
        "User {user} may not {forbidden}, so {missing} missing. Add the permissions on every node. A user with ~* does not need the \
         second command, and the servers then refuse it."
    );

    let support = find_acl_support(view);
    let commands = list_key_sample_rules(support.has_read_patterns);
    let all_keys = vec![support.choose_rule_for_all_keys().to_owned()];
    let shell_commands =
        [commands, all_keys].into_iter().filter_map(|rules| write_grant(context, user, &rules));

    let content = Finding::new(Subject::cluster(), summary);
    Some(Note { code: "key_prefixes_denied", content, shell_commands: shell_commands.collect() })
}
