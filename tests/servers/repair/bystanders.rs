//! A law: an operation does no harm to an application, except for the effects that it has printed before it asked. That holds however
//! hard a node is to repair. In CI, each operation meets one hard node. In the long run, it meets all of them.

mod application;
pub(super) mod hardships;
mod repairs;

use std::collections::{BTreeMap, BTreeSet};

use tempfile::TempDir;

use super::harness::{Operator, all_settings, await_info, await_replica, is_long_run};
use application::{Application, write_live_keys};
use common::real_servers::{Cluster, field};
use hardships::{Hardship, write_slow_server};
use repairs::Repair;

/// What an application can suffer. A text is the address of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Harm {
    LostKeys,
    WrongNil(String),
    Refusal(String),
    ClosedConnection(String),
    FullSync,
    Failover,
    /// The node has synced its disk for a test, which the plain commands would not make its clients wait for.
    DiskTest(String),
}

impl Harm {
    fn is_stated_in(&self, announcement: &str) -> bool {
        let has_line = |node: &str, effect: &str| {
            announcement.lines().any(|line| line.contains(node) && line.contains(effect))
        };

        match self {
            Self::LostKeys | Self::ClosedConnection(_) => false,
            Self::WrongNil(node) => has_line(node, "can miss"),
            Self::Refusal(node) => has_line(node, "get errors") || has_line(node, "refuses writes"),
            Self::FullSync => announcement.contains("full sync"),
            Self::Failover => announcement.contains("by a handover"),
            Self::DiskTest(node) => has_line(node, "stalls the clients"),
        }
    }
}

/// The values on the servers that change with each harm.
fn read_signs(cluster: &Cluster) -> BTreeMap<Harm, String> {
    let mut signs = BTreeMap::<Harm, String>::new();
    for node in &cluster.nodes()[..6] {
        let info = cluster.cli(node, &["INFO", "everything"]);
        let mut add = |harm, name| *signs.entry(harm).or_default() += &format!("{:?}", field(&info, name));

        add(Harm::LostKeys, "evicted_keys");
        add(Harm::ClosedConnection(node.clone()), "evicted_clients");
        add(Harm::FullSync, "sync_full");
        add(Harm::Failover, "role");
    }
    for node in &cluster.nodes()[..3] {
        let calls = field(&cluster.cli(node, &["INFO", "commandstats"]), "cmdstat_cluster|saveconfig");
        signs.insert(Harm::DiskTest(node.clone()), calls.unwrap_or_default());
    }
    signs
}

fn boot_shop(program: &str) -> Cluster {
    let shape = Cluster::of(3, 1).program(program).node_timeout_ms(15_000);
    let shape = shape
        .conf("cluster-require-full-coverage no")
        .conf("repl-backlog-size 1mb")
        .conf("rdbcompression no");
    let cluster = shape.boot();
    for shard in 0..3 {
        await_info(&cluster, cluster.replica(shard), "master_link_status", "up");
    }

    write_live_keys(&cluster);
    await_replica(&cluster);
    // A full sync then lasts long enough for the application to meet it.
    cluster.all(&["CONFIG", "SET", "repl-diskless-sync-delay", "1"]);
    cluster
}

/// Runs an operation next to the application, and returns what is wrong with it.
fn find_violation(program: &str, hardship: Hardship, repair: Repair) -> Option<String> {
    let mut cluster = boot_shop(program);
    let operator = Operator::new();
    let call = repair.prepare(&mut cluster, &operator);
    hardship.apply(&cluster);
    let list_settings = || [cluster.primary(0), cluster.replica(0)].map(|node| all_settings(&cluster, node));

    let application = Application::start(&cluster);
    let earlier_harms = application.list_harms();
    let earlier_signs = read_signs(&cluster);
    let earlier_settings = list_settings();

    let announcement = operator.run(&format!("{call} --dry-run")).printed;
    let ended = operator.run(&format!("{call} --yes"));

    let mut harms = application.stop();
    let changed = read_signs(&cluster).into_iter().filter(|(harm, value)| earlier_signs[harm] != *value);
    harms.extend(changed.map(|(harm, _)| harm));
    let unstated = BTreeSet::from_iter(
        harms.difference(&earlier_harms).filter(|harm| !harm.is_stated_in(&announcement)),
    );

    let lacks_memory = repair.needs_memory() && matches!(hardship, Hardship::NearlyFull(_));
    let is_refused_rightly = lacks_memory && ended.printed.contains("has no memory for more keys");
    let may_change_settings = matches!(repair, Repair::Hold | Repair::Release | Repair::Rejoin | Repair::Set);
    let problem = if !unstated.is_empty() {
        format!("has caused {unstated:?}")
    } else if ended.code != Some(0) && !is_refused_rightly {
        "has failed".to_owned()
    } else if !may_change_settings && list_settings() != earlier_settings {
        "has left a setting".to_owned()
    } else {
        return None;
    };
    Some(format!("{repair:?} {problem}:\n{:.3000}", ended.printed))
}

fn assert_no_harm(hardship: Hardship, sample: &[Repair]) {
    skip_without_server!();
    let directory = TempDir::new().unwrap();
    let program = write_slow_server(&directory);

    let repairs = if is_long_run() { &Repair::ALL[..] } else { sample };
    let violations =
        Vec::from_iter(repairs.iter().filter_map(|repair| find_violation(&program, hardship, *repair)));

    assert!(violations.is_empty(), "{}", violations.join("\n\n"));
}

#[test]
fn repairs_spare_a_nearly_full_node_that_evicts_keys_with_a_ttl() {
    assert_no_harm(
        Hardship::NearlyFull("volatile-lru"),
        &[Repair::RestoreQueue, Repair::MoveSlotIn, Repair::Wait],
    );
}

#[test]
fn repairs_spare_a_nearly_full_node_that_evicts_any_key() {
    let sample = [Repair::RestoreQueueOfOldFile, Repair::MoveOrphans, Repair::Hold];
    assert_no_harm(Hardship::NearlyFull("allkeys-lru"), &sample);
}

#[test]
fn repairs_spare_a_nearly_full_node_that_evicts_nothing() {
    assert_no_harm(
        Hardship::NearlyFull("noeviction"),
        &[Repair::RestoreQueue, Repair::SaveOnServer, Repair::Set],
    );
}

#[test]
fn repairs_spare_a_primary_with_a_slow_disk() {
    assert_no_harm(Hardship::SlowDisk, &[Repair::Forget, Repair::KeepSlot, Repair::Assign]);
}

#[test]
fn repairs_spare_a_slow_replica() {
    assert_no_harm(
        Hardship::SlowReplica,
        &[Repair::RestoreManyKeys, Repair::ResyncUnacknowledged, Repair::Rejoin],
    );
}

#[test]
fn repairs_spare_a_primary_that_needs_its_replica() {
    assert_no_harm(
        Hardship::RequiredReplica,
        &[Repair::ResyncEmptied, Repair::Promote, Repair::MeetAsReplica],
    );
}

#[test]
fn repairs_spare_a_node_that_limits_the_memory_of_clients() {
    assert_no_harm(Hardship::ClientMemory, &[Repair::SavePrimary, Repair::Release, Repair::CopyFunctions]);
}

#[test]
fn repairs_spare_a_node_that_limits_the_output_of_clients() {
    assert_no_harm(Hardship::OutputLimit, &[Repair::SaveReplica, Repair::MoveSlotOut]);
}
