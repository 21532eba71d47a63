//! Decides which servers need a test of their disks, because a change makes them write their `nodes.conf`. They exit if they cannot.

use itertools::Itertools;

use super::plan::{NodeCommand, Plan};
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::shard::{
    Votes, find_promotion_blocker, is_serving, list_complete_replicas, list_weaknesses,
};

/// The beginnings of the names of the settings that a node shows in its row of the node table.
const SETTINGS_IN_TABLE: [&str; 4] =
    ["cluster-announce-", "cluster-replica-no-failover", "cluster-slave-no-failover", "availability-zone"];

/// The servers that write their `nodes.conf`, by whether their disks are tested.
#[derive(Debug, Default)]
pub struct DiskTests {
    pub tested: Vec<Target>,
    /// The serving primaries that get no test, because the cluster would replace them even if they all exited together.
    pub spared: Vec<Target>,
}

/// Lists the servers that write their `nodes.conf` because of a plan.
pub fn list_writers<T>(view: &ClusterView, plan: &Plan<T>) -> Vec<Target> {
    let changes = Vec::from_iter(plan.commands.iter().filter(|command| changes_table(command)));
    let mut writers = plan.introduced.clone();
    for command in &changes {
        writers.extend(list_marking_servers(view, &command.target));
    }
    if !changes.iter().copied().all(is_mark) {
        let members = view.members.iter().filter(|node| node.is_up());
        writers.extend(members.filter_map(Member::replies_at).cloned());
    }
    writers.into_iter().ordered().dedup().collect()
}

/// Chooses which of the `writers` of a plan are tested. The test blocks a server, so as many serving primaries are spared as could stop
/// together. Of five primaries with a replica each, for example, two are spared, because an election needs the votes of three.
pub fn choose_tests<T>(view: &ClusterView, plan: &Plan<T>, writers: Vec<Target>) -> DiskTests {
    let is_whole = view.coverage.count_uncovered() == 0 && view.coverage.conflicting.is_empty();
    let spare_votes = if is_whole { Votes::from_working(view).count_spare() } else { 0 };
    let migrations = view.open_migrations();
    let can_stop = |primary: &Member| {
        let is_migrating =
            migrations.iter().any(|open| [open.source, open.target].contains(&Some(primary.id)));
        !is_migrating && !primary.has_failed_to_save() && has_successor(view, plan, primary)
    };

    let mut tests = DiskTests::default();
    for target in writers {
        if tests.spared.len() < spare_votes && find_serving_primary(view, &target).is_some_and(can_stop) {
            tests.spared.push(target);
        } else {
            tests.tested.push(target);
        }
    }
    tests
}

/// Whether a replica would be elected in place of this primary, and would then serve as well, also after the commands of the plan.
fn has_successor<T>(view: &ClusterView, plan: &Plan<T>, primary: &Member) -> bool {
    let is_kept = |replica: &&Member| {
        let mut own = plan.commands.iter().filter(|command| replica.replies_at() == Some(&command.target));
        !own.any(|command| command.words[1] == "RESET" || sets_value_in_table(command))
    };
    let replicas = Vec::from_iter(list_complete_replicas(view, primary).filter(is_kept));

    replicas.iter().any(|replica| {
        let required = replica.snapshot.as_deref().and_then(NodeSnapshot::required_replicas).unwrap_or(0);
        let other_replicas = replicas.len() as u64 - 1;
        required <= other_replicas
            && find_promotion_blocker(view, replica).is_none()
            && list_weaknesses(view, replica).iter().all(|weakness| weakness.is_slight)
    })
}

/// Lists the servers that write their file when this one marks a slot as open or stable. Since Valkey 8, its replicas do that, too.
pub fn list_marking_servers(view: &ClusterView, target: &Target) -> Vec<Target> {
    let mut servers = vec![target.clone()];
    if let Some(node) = view.members.iter().find(|node| node.replies_at() == Some(target))
        && node.info().and_then(|info| Feature::ReplicatedSlotMarks.is_in(info)) == Some(true)
    {
        let replicas = view.followers(node.id).filter(|replica| replica.is_up());
        servers.extend(replicas.filter_map(Member::replies_at).cloned());
    }
    servers
}

/// Whether the server at this address owns slots, and serves them.
pub fn is_serving_primary(view: &ClusterView, target: &Target) -> bool {
    find_serving_primary(view, target).is_some()
}

fn find_serving_primary<'a>(view: &'a ClusterView, target: &Target) -> Option<&'a Member> {
    view.owners().find(|owner| owner.replies_at() == Some(target) && is_serving(owner))
}

fn changes_table(command: &NodeCommand) -> bool {
    command.words[0] == "CLUSTER" || sets_value_in_table(command)
}

fn sets_value_in_table(command: &NodeCommand) -> bool {
    let [first, _, name, ..] = &command.words[..] else { return false };
    first == "CONFIG" && SETTINGS_IN_TABLE.iter().any(|start| name.starts_with(start))
}

/// Whether a command only marks a slot. Gossip spreads each other change to all members.
fn is_mark(command: &NodeCommand) -> bool {
    matches!(&command.words[..], [_, name, _, change, ..] if name == "SETSLOT" && change != "NODE")
}
