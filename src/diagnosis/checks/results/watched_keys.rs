//! Notes on watched keys that lack metrics, each with its remedy.

use crate::checks::prelude::*;
use crate::checks::{Note, format_redis_cli_cluster};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::watched_keys::key_commands::KeyCommand;
use rce_cluster::model::watched_keys::permissions::AclSupport;
use rce_cluster::model::watched_keys::{
    KeyContents, KeyRefusal, MAX_CLUSTER_GROUPS, MAX_GROUPS, MAX_NAME_BYTES, RefusalReason, StreamGroups,
    WatchedKey,
};

/// The most keys that a note names.
const MAX_NAMED_KEYS: usize = 10;

pub(super) fn note_watched_keys(context: &Context<'_>) -> Vec<Note> {
    let keys = &context.view.watched_keys;
    let notes = [
        note_denials(context),
        note_missing_commands(keys),
        note_failed_reads(keys),
        note_other_types(keys),
        note_groups(keys),
        note_cluster_limit(keys),
    ];
    notes.into_iter().flatten().collect()
}

/// Returns the note that the exporter's user lacks a permission for a command or a key, if it does.
fn note_denials(context: &Context<'_>) -> Option<Note> {
    let refused = Refused::find(&context.view.watched_keys, KeyRefusal::is_denied)?;
    let named_user = refused.refusals.iter().find_map(|refusal| refusal.user.as_deref());
    let user = named_user.or(context.view.exporter_user.as_deref()).unwrap_or("USER");

    let has_reason = |reason| refused.refusals.iter().any(|refusal| refusal.reason == reason);
    let keys = format_count(refused.keys.len(), "watched key");
    let lack = match (has_reason(RefusalReason::DeniedCommand), has_reason(RefusalReason::DeniedKey)) {
        (true, true) => format!("lacks permissions for commands and keys, for {keys}"),
        (true, false) => format!("may not run commands for {keys}"),
        (false, _) => format!("may not read {keys}"),
    };
    let mut summary = format!("User {user} {lack}. Add the permissions on every node.");

    let grants = list_grants(context.view, &refused);
    if grants.len() > 1 {
        summary += " The second command allows the keys. A user with ~* does not need it, and the servers then refuse it.";
    }
    let shell_commands = grants.iter().filter_map(|rules| write_grant(context, user, rules)).collect();
    Some(Note { code: "watched_keys_denied", content: refused.describe(summary), shell_commands })
}

/// Returns the ACL rules that the user lacks, as one list for each `ACL SETUSER` command.
///
/// If the user may already use all keys, a server refuses a rule for a key, and with it the whole command. While `TYPE` is denied, no reply
/// shows which keys the user may use. So the rules for the keys then go into a separate command.
fn list_grants(view: &ClusterView, refused: &Refused<'_>) -> Vec<Vec<String>> {
    let support = find_acl_support(view);

    let may_lack_key = |refusal: &KeyRefusal| {
        refusal.reason == RefusalReason::DeniedKey || refusal.command == KeyCommand::Type
    };
    let keys = refused.keys.iter().filter(|key| key.refusals.iter().any(may_lack_key));
    let key_rules = Vec::from_iter(keys.map(|key| support.format_key_rule(&key.name)));
    let command_rules = support.list_command_rules(view.watched_keys.iter().any(|key| key.is_schedule));

    let is_key_denied = refused.refusals.iter().any(|refusal| refusal.reason == RefusalReason::DeniedKey);
    if is_key_denied || key_rules.is_empty() {
        vec![[command_rules, key_rules].concat()]
    } else {
        vec![command_rules, key_rules]
    }
}

/// Which rules all nodes accept.
pub(super) fn find_acl_support(view: &ClusterView) -> AclSupport {
    let is_everywhere = |feature| view.members.iter().all(|it| it.has_feature(feature) != Some(false));
    AclSupport {
        has_read_patterns: is_everywhere(Feature::ReadPatterns),
        has_no_touch: is_everywhere(Feature::NoTouch),
    }
}

/// The command that adds rules on all nodes; on a managed service, the way of its provider.
pub(super) fn write_grant(context: &Context<'_>, user: &str, rules: &[String]) -> Option<String> {
    let view = context.view;
    let node = view.members.iter().find(|member| member.is_up())?;

    let rules = rules.iter().map(|rule| quote_for_shell(rule)).join(" ");
    let command = format!("ACL SETUSER {} {rules}", quote_for_shell(user));
    if view.facts.refuses_command(&command) {
        return view.facts.replace_command(&command).map(|replacement| replacement.to_line());
    }
    Some(format_redis_cli_cluster(context, "call", node, &command))
}

/// Builds the note that the servers lack a command for reading watched keys. A missing `ASKING` or `CLIENT NO-TOUCH` is not reported,
/// because it has no remedy and all metrics still work.
fn note_missing_commands(keys: &[WatchedKey]) -> Option<Note> {
    let refused = Refused::find(keys, |refusal| !refusal.is_denied() && refusal.command.reads_key())?;
    let summary = format!(
        "The servers lack a command for {}. Enable the command if it was renamed, or remove the keys from watched_keys.",
        format_count(refused.keys.len(), "watched key")
    );
    Some(Note {
        code: "watched_keys_unsupported",
        content: refused.describe(summary),
        shell_commands: Vec::new(),
    })
}

fn note_failed_reads(keys: &[WatchedKey]) -> Option<Note> {
    let mut described = Vec::new();
    for key in keys {
        let Some(failure) = key.failure else { continue };
        let part = match (key.length(), key.groups()) {
            (None, _) => "",
            (Some(_), Some(_)) => "its groups: ",
            (Some(_), None) => "its overdue jobs: ",
        };
        described.push(format!("{} ({part}{failure})", format_name(key)));
    }

    let count = format_count_with(described.len(), "watched key was", "watched keys were");
    let summary = format!("{count} not read completely. The missing metrics return when a read succeeds.");
    build_note("watched_keys_not_read", summary, &described)
}

fn note_other_types(keys: &[WatchedKey]) -> Option<Note> {
    let mut described = Vec::new();
    for key in keys {
        if let KeyContents::OtherType(type_name) = &key.contents {
            described.push(format!("{} ({:.40})", format_name(key), replace_control_characters(type_name)));
        }
    }

    let count = format_count_with(described.len(), "watched key is", "watched keys are");
    let summary = format!(
        "{count} no list, stream, set, sorted set or hash. Such a key has no length: remove it from watched_keys."
    );
    build_note("watched_keys_of_other_type", summary, &described)
}

fn note_groups(keys: &[WatchedKey]) -> Option<Note> {
    let mut described = Vec::new();
    for key in keys {
        let left_out = match key.groups() {
            Some(StreamGroups::TooMany) => "all".to_owned(),
            Some(StreamGroups::Listed { count, exported }) if *count > exported.len() => {
                format!("{} of {count}", count - exported.len())
            }
            _ => continue,
        };
        described.push(format!("{} ({left_out})", format_name(key)));
    }

    let count = format_count_with(described.len(), "watched stream has", "watched streams have");
    let summary = format!(
        "{count} consumer groups without metrics. Only {MAX_GROUPS} groups of a stream get metrics, and each needs a name of at \
         most {MAX_NAME_BYTES} bytes in UTF-8. Remove unused groups with XGROUP DESTROY."
    );
    build_note("stream_groups_left_out", summary, &described)
}

fn note_cluster_limit(keys: &[WatchedKey]) -> Option<Note> {
    let mut described = Vec::new();
    for key in keys {
        if let Some(StreamGroups::OverClusterLimit { count }) = key.groups() {
            described.push(format!("{} ({})", format_name(key), format_count(*count, "group")));
        }
    }

    let summary = format!(
        "The watched streams have more than {MAX_CLUSTER_GROUPS} consumer groups together. The groups of the {} with the most groups \
         have no metrics. Remove unused groups with XGROUP DESTROY, or watch fewer streams.",
        format_count(described.len(), "stream")
    );
    build_note("stream_groups_over_limit", summary, &described)
}

/// A note about the `described` keys; `None` if there are none.
pub(super) fn build_note(code: &'static str, summary: String, described: &[String]) -> Option<Note> {
    if described.is_empty() {
        return None;
    }

    let content = build_content(summary, described);
    Some(Note { code, content, shell_commands: Vec::new() })
}

fn build_content(summary: String, described: &[String]) -> Finding {
    Finding::new(Subject::cluster(), summary).with_evidence("keys", join_first(described, MAX_NAMED_KEYS))
}

/// The name of a key in quotes, with escapes for what cannot be seen.
pub(super) fn format_name(key: &WatchedKey) -> String {
    format!("{:?}", key.name)
}

/// The refused commands of one kind, and the watched keys for which they were refused.
struct Refused<'a> {
    keys: Vec<&'a WatchedKey>,
    refusals: Vec<&'a KeyRefusal>,
}

impl<'a> Refused<'a> {
    /// Collects the refusals that `is_meant` selects, with their keys. Returns `None` if no key has such a refusal.
    fn find(all: &'a [WatchedKey], is_meant: fn(&KeyRefusal) -> bool) -> Option<Self> {
        let keys = Vec::from_iter(all.iter().filter(|key| key.refusals.iter().any(is_meant)));
        if keys.is_empty() {
            return None;
        }

        let refusals = keys.iter().flat_map(|key| &key.refusals).filter(|refusal| is_meant(refusal));
        Some(Self { refusals: refusals.collect(), keys })
    }

    /// Builds the content of a note: the names of the keys, and the effect of each refused command.
    fn describe(&self, summary: String) -> Finding {
        let is_refused = |command: &KeyCommand| self.refusals.iter().any(|it| it.command == *command);
        let rows = KeyCommand::ALL.into_iter().filter(is_refused).map(KeyCommand::definition);
        let effects = rows.map(|row| (row.words.iter().take(2).join(" "), row.if_refused));

        let names = Vec::from_iter(self.keys.iter().map(|key| format_name(key)));
        build_content(summary, &names).with_map("effects", effects)
    }
}
