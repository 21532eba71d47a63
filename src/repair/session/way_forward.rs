//! Prints the commands that finish the work of a run that has failed.

use std::sync::Arc;

use super::Session;
use crate::error::RepairError;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::operator::EXPORTER;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::shard::{Promotion, check_promotion, failover_candidates};
use rce_config::Sources;
use rce_daemon::run::output::print_error;
use rce_operations::arguments::{Assign, Operation, Repair, Set};
use rce_operations::nodes::find_node;
use rce_operations::topology::absent::advise_after_refusal;

/// The only flag for the access to a cluster that takes no value.
const SWITCH: &str = "--cluster.tls.insecure-skip-verify";

/// The flags with which a call finds its cluster and logs in, for a shell. None of them has a password.
pub(super) fn write_access_flags(command: &Repair, sources: &Sources) -> Vec<String> {
    let file = sources.file.as_ref().map(|file| ("--config.file", file.to_string_lossy()));
    let general = sources.flags.iter().map(|(flag, value)| (&**flag, value.into()));
    let user = command.user.as_ref().map(|name| ("--user", name.into()));
    let flags = file.into_iter().chain(general).chain(user).map(|(flag, value)| match flag {
        SWITCH => flag.to_owned(),
        _ => format!("{flag} {}", quote_for_shell(&value)),
    });
    let switches = [("--accept-risk", command.accept_risk), ("--yes", command.yes)];
    flags.chain(switches.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned())).collect()
}

impl Session {
    /// Whether a run that ends with this error leaves work behind.
    pub(crate) fn leaves_work(&self, error: &RepairError) -> bool {
        self.consent.is_given() && !matches!(error, RepairError::Invalid(_) | RepairError::Cancelled)
    }

    /// After a failed run, reports a watched server that has changed, and waits for any failover in progress. The way forward can then
    /// name the new primary.
    pub(crate) async fn examine_failure(&mut self) {
        if !self.is_disturbed
            && let Err(error @ RepairError::Failed(_)) = self.check_watched().await
        {
            print_error(&error.to_string());
        }
        let first = Arc::clone(&self.first_view);
        let is_settled = |view: &ClusterView| {
            let mut owners = view.owners().filter(|owner| first.member(owner.id).is_some_and(Member::is_up));
            (!owners.any(|owner| is_failing_over(view, owner))).then_some(())
        };
        self.wait_for("a failover, to print the way forward", self.gossip_wait(), is_settled).await;
    }

    pub(super) fn print_way_forward(&self) {
        if self.way_forward.is_empty() {
            return print_error("Way forward: no command can finish this. Run `check` for the next steps.");
        }
        print_error("Way forward: when the cause is gone and each shard has a working primary, run:");
        let mut operations = self.way_forward.clone();
        if let Some(needed) = self.needed_node_timeout {
            let usual = (self.first_view.node_timeout() * 1000.0).round() as u64;
            operations.insert(0, set_node_timeout(needed));
            operations.push(set_node_timeout(usual));
        }
        for operation in &operations {
            print_error(&format!("  $ {}", self.write_call(operation)));
        }
    }

    /// Makes the way forward raise `cluster-node-timeout` to at least these milliseconds, and set it back at its end.
    pub(crate) fn raise_timeout_in_way_forward(&mut self, milliseconds: Option<u64>) {
        self.needed_node_timeout = self.needed_node_timeout.max(milliseconds);
    }

    /// Sets the text that a failure prints in place of the commands of the way forward.
    pub(crate) fn replace_way_forward(&mut self, text: String) {
        self.manual_way = Some(text);
    }

    /// Prints the next step if an operation on the topology was refused, or a node did not reply.
    pub(super) fn print_next_step(&self, error: &RepairError) {
        let is_refused = matches!(error, RepairError::Refused(_) | RepairError::NoReply { .. });
        let changes_topology = matches!(
            self.command.operation,
            Operation::Promote(_)
                | Operation::Assign(_)
                | Operation::CloseSlots(_)
                | Operation::Set(_)
                | Operation::Forget(_)
                | Operation::Meet(_)
                | Operation::Resync(_)
                | Operation::CopyFunctions(_)
        );

        if is_refused && changes_topology {
            self.terminal.print_error(&advise_after_refusal(&self.view));
        }
    }

    /// The command line of another operation, with the flags of this call and for the cluster as it is now.
    pub(crate) fn write_call(&self, operation: &Operation) -> String {
        let operator = &self.access.cluster().operator;
        let is_pasted = operator.uses_exec() && self.terminal.is_interactive();
        let start = if is_pasted { operator.write_call(EXPORTER) } else { EXPORTER.to_owned() };

        let mut call = match (operation, &self.rejoin_group) {
            (Operation::Rejoin(_), Some(group)) => group.command.clone(),
            _ => Repair { operation: operation.clone(), ..self.command.clone() },
        };
        let named = Vec::from_iter(call.operation.list_nodes().into_iter().cloned());
        for name in call.operation.list_primaries() {
            self.name_successor(name, &named);
        }
        if let Operation::Assign(assign @ Assign { from: None, .. }) = &mut call.operation {
            assign.to.take_if(|name| self.has_left_with_unowned_keys(name));
        }

        let mut names = call.seeds.iter().chain(call.operation.list_nodes());
        if !names.any(|name| find_node(&self.view, name).is_ok_and(Member::is_up)) {
            // If no node replies now, a primary that replied at the start is the best guess for later.
            let entry = self.view.any_replying_member().filter(|node| node.is_up());
            let entry = entry.or_else(|| self.first_view.owners().find(|owner| owner.is_up()));
            call.seeds.extend(entry.and_then(|node| self.write_address(node)));
        }

        let words = [start, call.to_command_line()].into_iter().chain(self.access_flags.clone());
        Vec::from_iter(words).join(" ")
    }

    /// Adds a flag to the commands of the way forward.
    pub(crate) fn add_flag_to_way_forward(&mut self, flag: &str) {
        if self.access_flags.iter().all(|known| known != flag) {
            self.access_flags.push(flag.to_owned());
        }
    }

    /// If the named primary no longer serves slots, replaces `name` with the address of the node that has taken them over. A
    /// successor among the `others` of the call is not named a second time.
    fn name_successor(&self, name: &mut String, others: &[String]) {
        let is_named = |owner: &Member| {
            others.iter().any(|other| find_node(&self.view, other).is_ok_and(|node| node.id == owner.id))
        };
        let Ok(named) = find_node(&self.first_view, name) else { return };
        if self.view.member(named.id).is_some_and(|node| node.is_up() && node.owns_slots()) {
            return;
        }
        if let Some(address) = find_owner(&self.view, &self.first_view, named)
            .filter(|owner| owner.id != named.id && !is_named(owner))
            .and_then(|owner| self.write_address(owner))
        {
            *name = address;
        }
    }

    /// Whether a node had keys but no slots in the first poll, and does not reply now. The way forward must not name it as the new
    /// owner, because either it or its replica may come back with these keys.
    fn has_left_with_unowned_keys(&self, name: &str) -> bool {
        find_node(&self.first_view, name).is_ok_and(|node| {
            node.keys().is_some_and(|keys| keys > 0)
                && !node.owns_slots()
                && !self.view.member(node.id).is_some_and(Member::is_up)
        })
    }

    /// Formats the address of a node as an argument of `repair`, with `rediss://` if the cluster uses TLS.
    pub(crate) fn write_address(&self, node: &Member) -> Option<String> {
        node.replies_at().map(|target| self.write_target(target))
    }

    pub(crate) fn write_target(&self, target: &Target) -> String {
        let uses_tls = self.access.cluster().tls.is_some() && matches!(target, Target::Tcp(_));
        format!("{}{target}", if uses_tls { "rediss://" } else { "" })
    }

    /// Sets the operations that are printed as the way forward if the run fails. At first, that is the call itself.
    pub(crate) fn set_way_forward(&mut self, operations: impl IntoIterator<Item = Operation>) {
        self.way_forward = operations.into_iter().collect();
    }
}

fn set_node_timeout(milliseconds: u64) -> Operation {
    Operation::Set(Set {
        name: "cluster-node-timeout".to_owned(),
        value: milliseconds.to_string(),
        nodes: Vec::new(),
    })
}

/// Finds the successor of the primary `earlier`: the primary that now has most of its slots, or else a primary that was its replica in
/// the `first` poll.
fn find_owner<'a>(view: &'a ClusterView, first: &ClusterView, earlier: &Member) -> Option<&'a Member> {
    let owners = view.owners().filter(|owner| !owner.slots.is_disjoint(&earlier.slots));
    let heir =
        owners.max_by_key(|owner| (owner.slots.intersection(&earlier.slots).len(), owner.config_epoch));
    heir.or_else(|| {
        view.owners().find(|owner| first.followers(earlier.id).any(|replica| replica.id == owner.id))
    })
}

fn is_failing_over(view: &ClusterView, owner: &Member) -> bool {
    let mut replicas = failover_candidates(view, owner);
    !owner.is_up() && replicas.any(|replica| matches!(check_promotion(view, replica), Promotion::Possible))
}
