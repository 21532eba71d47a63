//! A law: an operation does no harm to an application, except for the effects that it has printed before it asked. That holds however
//! hard one or two nodes are to repair, and whenever a signal ends the operation. In CI, each situation meets a few operations. In the long
//! run, it meets all of them.

mod application;
pub(super) mod hardships;
mod interruptions;
mod repairs;

use std::collections::{BTreeMap, BTreeSet};

use tempfile::TempDir;

use super::harness::{Operator, all_settings, await_info, await_replica, is_long_run};
use application::{Application, write_live_keys};
use common::real_servers::{Cluster, field};
use hardships::{Hardship, write_slow_server};
use interruptions::{Interruption, choose_seed};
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

/// Whether a hard shard is a reason to refuse a call with this output.
fn is_refused_rightly(hardship: Hardship, shard: usize, repair: Repair, printed: &str) -> bool {
    match hardship {
        Hardship::NearlyFull(_) => {
            repair.needs_memory_of(shard) && printed.contains("has no memory for more keys")
        }
        Hardship::FullDisk => printed.contains("cannot save its nodes.conf"),
        Hardship::SlowDisk => printed.contains("is slow, so these primaries get no test"),
        _ => false,
    }
}

/// Runs an operation next to the application, and returns what is wrong with it. Each hardship comes with the number of its shard.
fn find_violation(
    program: &str,
    hardships: &[(Hardship, usize)],
    repair: Repair,
    interruption: Option<Interruption>,
) -> Option<String> {
    let mut cluster = boot_shop(program);
    let operator = Operator::new();
    let call = repair.prepare(&mut cluster, &operator);
    for (hardship, shard) in hardships {
        hardship.apply(&cluster, *shard);
    }
    let list_settings = || [cluster.primary(0), cluster.replica(0)].map(|node| all_settings(&cluster, node));

    let application = Application::start(&cluster);
    let earlier_harms = application.list_harms();
    let earlier_signs = read_signs(&cluster);
    let earlier_settings = list_settings();

    let announcement = operator.run(&format!("{call} --dry-run")).printed;
    let call = format!("{call} --yes");
    let ended = match interruption {
        Some(interruption) => interruption.run_and_finish(&operator, &call),
        None => operator.run(&call),
    };

    let mut harms = application.stop();
    let changed = read_signs(&cluster).into_iter().filter(|(harm, value)| earlier_signs[harm] != *value);
    harms.extend(changed.map(|(harm, _)| harm));
    let unstated = BTreeSet::from_iter(
        harms.difference(&earlier_harms).filter(|harm| !harm.is_stated_in(&announcement)),
    );

    let may_fail = hardships
        .iter()
        .any(|(hardship, shard)| is_refused_rightly(*hardship, *shard, repair, &ended.printed));
    let may_change_settings = matches!(repair, Repair::Hold | Repair::Release | Repair::Rejoin | Repair::Set);
    let problem = if !unstated.is_empty() {
        format!("has caused {unstated:?}")
    } else if ended.code != Some(0) && !may_fail {
        "has failed".to_owned()
    } else if !may_change_settings && list_settings() != earlier_settings {
        "has left a setting".to_owned()
    } else {
        return None;
    };
    Some(format!("{repair:?} {problem}, with the interruption {interruption:?}:\n{:.5000}", ended.printed))
}

fn assert_no_harm(hardship: Hardship, sample: &[Repair]) {
    assert_law(&[(hardship, 0)], sample, None);
}

/// Asserts the law for the sample, or in the long run for all calls. With a seed, each call is interrupted.
fn assert_law(hardships: &[(Hardship, usize)], sample: &[Repair], seed: Option<u64>) {
    skip_without_server!();
    let directory = TempDir::new().unwrap();
    let program = write_slow_server(&directory);

    let repairs = if is_long_run() { &Repair::ALL[..] } else { sample };
    let mut violations = Vec::new();
    for repair in repairs {
        let interruption = seed.map(|seed| Interruption::draw(seed, *repair));
        violations.extend(find_violation(&program, hardships, *repair, interruption));
    }

    assert!(violations.is_empty(), "seed {seed:?}: {}", violations.join("\n\n"));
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

#[test]
fn repairs_spare_two_primaries_with_full_disks() {
    assert_law(&[(Hardship::FullDisk, 0), (Hardship::FullDisk, 1)], &[Repair::MeetAsReplica], None);
}

#[test]
fn repairs_spare_two_primaries_with_slow_disks() {
    assert_law(&[(Hardship::SlowDisk, 0), (Hardship::SlowDisk, 1)], &[Repair::Promote], None);
}

#[test]
fn repairs_spare_a_slow_replica_next_to_a_nearly_full_node() {
    let hardships = [(Hardship::SlowReplica, 0), (Hardship::NearlyFull("volatile-lru"), 1)];
    assert_law(&hardships, &[Repair::MoveSlotOut], None);
}

#[test]
fn interrupted_repairs_spare_a_primary_that_needs_its_replica() {
    let sample = [Repair::ResyncEmptied, Repair::MoveSlotOut];
    assert_law(&[(Hardship::RequiredReplica, 0)], &sample, Some(choose_seed()));
}
