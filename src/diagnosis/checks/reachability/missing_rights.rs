//! Commands that nodes refuse to the exporter's user, and the ACL rules that allow them.
//!
//! From Redis 7.0 on, a server refuses a subcommand for a missing permission only if it has that subcommand, and only then
//! accepts a rule for it: so the nodes that refused a command accept each rule that is offered here. Redis 6.2 accepts any
//! rule, and also refuses subcommands that it does not have: no rule is offered for those.

use crate::checks::prelude::*;
use crate::checks::{format_redis_cli, guard_user_placeholder};
use rce_cluster::commands::{COMMANDS, Command, CommandId, Need};
use rce_cluster::model::errors::find_denied_user;

/// Nodes where the exporter's user lacks the same permissions.
pub(in crate::checks) struct MissingRights<'a> {
    /// The refused commands, one for each ACL rule, in the order of the command table.
    pub(super) commands: Vec<&'static Command>,
    /// The nodes that refuse the commands.
    pub(super) members: Vec<&'a Member>,
    /// The exporter's user by the configuration.
    configured_user: Option<&'a str>,
}

impl<'a> MissingRights<'a> {
    /// Finds the nodes that refuse required or optional commands, grouped by the missing permissions.
    pub(super) fn find(context: &Context<'a>, need: Need) -> Vec<Self> {
        let denied = context.view.snapshots().flat_map(|snapshot| &snapshot.denied_commands);
        let denied: BTreeSet<&str> = denied.map(|denied| denied.command).collect();

        let configured_user = context.view.exporter_user.as_deref();
        let mut groups: BTreeMap<Vec<&str>, Self> = BTreeMap::new();
        for member in &context.view.members {
            let Some(snapshot) = &member.snapshot else { continue };
            let commands = refused_commands(snapshot, need, &denied);
            if !commands.is_empty() {
                let rules = commands.iter().map(|command| command.acl_rule).collect();
                let group = groups.entry(rules).or_insert_with(|| Self {
                    commands,
                    members: Vec::new(),
                    configured_user,
                });
                group.members.push(member);
            }
        }
        groups.into_values().collect()
    }

    /// Removes one command from this group, and returns a group with only that command. Returns `None` if the command is not refused.
    pub(super) fn split_off(&mut self, command: CommandId) -> Option<Self> {
        let index = self.commands.iter().position(|refused| refused.name == command.definition().name)?;
        Some(Self {
            commands: vec![self.commands.remove(index)],
            members: self.members.clone(),
            configured_user: self.configured_user,
        })
    }

    pub(super) fn rules(&self) -> Vec<&'static str> {
        self.commands.iter().map(|command| command.acl_rule).collect()
    }

    /// The command that adds the permissions, as typed into `redis-cli`.
    pub(super) fn acl_line(&self) -> String {
        guard_user_placeholder(&self.acl_command().join(" "))
    }

    /// The command that adds the permissions, quoted for a shell, which would otherwise read `|` as a pipe.
    pub(super) fn quoted_acl_line(&self) -> String {
        self.acl_command().into_iter().map(quote_for_shell).join(" ")
    }

    /// Returns the shell commands that add the permissions, one for each node. If a managed service refuses ACL SETUSER, returns the
    /// provider's replacement for it instead.
    pub(super) fn shell_commands(&self, context: &Context<'_>) -> Vec<String> {
        let facts = &context.view.facts;
        let command = self.quoted_acl_line();
        if facts.refuses_command(&command) {
            return Vec::from_iter(facts.replace_command(&command).map(|replacement| replacement.to_line()));
        }
        self.members.iter().map(|member| format_redis_cli(context, member, &command)).collect()
    }

    fn acl_command(&self) -> Vec<&str> {
        let mut words = vec!["ACL", "SETUSER", self.user().unwrap_or("USER")];
        words.extend(self.rules());
        words
    }

    /// The error reply of a node to one of the commands.
    pub(super) fn error(&self) -> Option<&'a str> {
        let snapshots = self.members.iter().filter_map(|member| member.snapshot.as_deref());
        let mut refusals = snapshots.flat_map(|snapshot| &snapshot.denied_commands);
        let refusal =
            refusals.find(|denied| self.commands.iter().any(|command| command.name == denied.command))?;
        Some(&refusal.text)
    }

    /// The exporter's user, as part of a sentence.
    pub(super) fn describe_user(&self) -> String {
        self.user()
            .map_or_else(|| "the exporter's user (USER below)".to_owned(), |name| format!("user {name}"))
    }

    /// The name of the exporter's user. Error replies of Redis 7.2 and later contain it, too.
    fn user(&self) -> Option<&'a str> {
        self.error().and_then(find_denied_user).or(self.configured_user)
    }
}

/// Lists the commands that a node refuses for a missing permission that can be added.
///
/// `anywhere` are the commands that any node refuses. Some are only sent to primaries, and a replica that lacks other permissions
/// will need these, too, once it is promoted.
fn refused_commands(snapshot: &NodeSnapshot, need: Need, anywhere: &BTreeSet<&str>) -> Vec<&'static Command> {
    if snapshot.denied_commands.is_empty() {
        return Vec::new();
    }

    let refuses_unknown = snapshot.text("redis_version").is_some_and(|version| version.starts_with("6."));
    let mut refused = Vec::new();
    for command in COMMANDS.iter().filter(|command| command.need == need && !command.acl_rule.is_empty()) {
        let is_denied = snapshot.denied_commands.iter().any(|denied| denied.command == command.name)
            || (command.is_on_demand() && anywhere.contains(command.name));
        if is_denied && need_of_rule(command.acl_rule) == need && (!refuses_unknown || command.since == "all")
        {
            refused.push(command);
        }
    }
    refused
}

/// Whether an ACL rule is required: it is if any required command needs it.
fn need_of_rule(rule: &str) -> Need {
    let is_required =
        COMMANDS.iter().any(|command| command.acl_rule == rule && command.need == Need::Required);
    if is_required { Need::Required } else { Need::Optional }
}
