//! The ACL rules of the exporter's user, as commands for `redis-cli` and for a shell.

use std::sync::Arc;

use itertools::Itertools;

use rce_cluster::commands::{COMMANDS, Command, OptIns};
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::watched_keys::permissions::AclSupport;

/// Server versions, oldest first, with the values of [`Command::since`] whose commands they have.
pub const ACL_SERVERS: [(&str, &[&str]); 5] = [
    ("Redis 6.2", &[]),
    ("Redis 7.0", OF_REDIS_7_0),
    ("Redis 7.2 to 8.0, Valkey 7.2", &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2"]),
    (
        "Redis 8.2 and later, Valkey 8.0 and 8.1",
        &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2", "Redis 8.2, Valkey 8.0"],
    ),
    ("Valkey 9", &["Redis 7.0, Valkey 7.2", "Redis 7.2, Valkey 7.2", "Redis 8.2, Valkey 8.0", "Valkey 9.0"]),
];
const OF_REDIS_7_0: &[&str] = &["Redis 7.0, Valkey 7.2"];

/// The ACL rule that lets the exporter name its connections, so that CLIENT LIST shows them. It is added separately, because the table
/// of commands has no row for `CLIENT SETNAME`.
const CLIENT_NAME_RULE: &str = "+client|setname";

/// The rule for a password, in a shell. The shell refuses the command while the variable is empty.
pub const PASSWORD_RULE: &str = "\">${MONITOR_PASSWORD:?}\"";

const RULES_PER_LINE: usize = 7;

/// Returns the ACL SETUSER command for a user with the minimum permissions. `since` selects the newer commands that the servers have,
/// as in `ACL_SERVERS`. Other commands are left out, because from Redis 7.0 on a server rejects the whole ACL SETUSER if it names an
/// unknown subcommand.
///
/// The password is a placeholder of two words, so that a server refuses a line that is pasted unchanged.
pub fn acl_line(since: &[&str]) -> String {
    let rules = list_rules(OptIns::default(), |row| is_in(row, since));
    format!(
        "ACL SETUSER monitor on >YOUR PASSWORD resetkeys resetchannels -@all {} {CLIENT_NAME_RULE}",
        rules.join(" ")
    )
}

fn is_in(command: &Command, since: &[&str]) -> bool {
    command.since == "all" || since.contains(&command.since)
}

/// The rules of the selected commands, unless the configuration leaves them off.
fn list_rules(opt_ins: OptIns, is_selected: impl Fn(&Command) -> bool) -> Vec<String> {
    let sent = COMMANDS.iter().filter(|row| row.enabled_by.is_none_or(|is_enabled| is_enabled(&opt_ins)));

    let mut rules = Vec::new();
    for row in sent.filter(|row| is_selected(row) && !row.acl_rule.is_empty()) {
        let rule = row.acl_rule.to_owned();
        if !rules.contains(&rule) {
            rules.push(rule);
        }
    }
    rules
}

/// All rules that one cluster needs, whatever the version of its servers is.
pub struct AclRules {
    /// The rules for commands that Redis 7.0 has.
    commands: Vec<String>,
    /// A server that lacks one of these commands refuses the whole call, so each of these rules gets a call of its own.
    newer_commands: Vec<String>,
    keys: Vec<String>,
}

impl AclRules {
    pub fn new(opt_ins: OptIns, watched_keys: &[Arc<str>], has_schedules: bool) -> Self {
        let mut commands = list_rules(opt_ins, |row| is_in(row, OF_REDIS_7_0));
        commands.push(CLIENT_NAME_RULE.to_owned());
        let mut newer_commands = list_rules(opt_ins, |row| !is_in(row, OF_REDIS_7_0));

        let redis_7_0 = AclSupport { has_read_patterns: true, has_no_touch: false };
        if !watched_keys.is_empty() {
            commands.extend(redis_7_0.list_command_rules(has_schedules));
            let of_newest = AclSupport { has_no_touch: true, ..redis_7_0 }.list_command_rules(has_schedules);
            newer_commands.extend(of_newest.into_iter().filter(|rule| !commands.contains(rule)));
        }

        let keys = if opt_ins.key_prefixes {
            vec![redis_7_0.choose_rule_for_all_keys().to_owned()]
        } else {
            watched_keys.iter().map(|key| redis_7_0.format_key_rule(key)).collect()
        };
        Self { commands, newer_commands, keys }
    }

    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Writes the lines for a shell that give the rules to a user on all nodes, and save them. `call` is `redis-cli --cluster call` with a
    /// node. The `first_rules` are quoted already. No rule may begin with a minus, because `redis-cli` would take it for an option.
    pub fn format_for_shell(&self, call: &str, user: &str, first_rules: &str) -> String {
        let set_user = format!("{call} ACL SETUSER {}", quote_for_shell(user));
        let quote = |rules: &[String]| rules.iter().map(|rule| quote_for_shell(rule)).join(" ");
        let lines = self.commands.chunks(RULES_PER_LINE).chain(self.keys.chunks(RULES_PER_LINE)).map(quote);

        format!(
            "{set_user} {first_rules} \\\n  {}\n\
             for rule in {}; do  # older servers refuse these\n  \
             {set_user} \"$rule\" >/dev/null\n\
             done\n\
             {call} CONFIG REWRITE  # or ACL SAVE, if the servers have an aclfile\n",
            Vec::from_iter(lines).join(" \\\n  "),
            quote(&self.newer_commands)
        )
    }
}
