//! Steps, `ok-to-stop` and `repair` agree about random shards.

use proptest::prelude::*;
use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_operations::topology::promote::{self, Request};

use crate::checks::timeline::with_keys;
use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, Link};

const REPLICAS: [&str; 3] = ["r1_1", "r1_2", "r1_3"];

#[derive(Clone, Copy, Debug)]
enum Primary {
    Works,
    Migrates,
    Stopped,
    Silent,
    Emptied,
    Replaced,
}

#[derive(Clone, Copy, Debug)]
enum Replica {
    Current,
    Stale,
    /// The replica has loaded an AOF, so it has no offset.
    Restarted,
    Stopped,
    CutOff,
}

#[derive(Clone, Copy, Debug)]
enum Flaw {
    None,
    Evicts,
    Refuses,
    CannotSave,
}

/// A replica with its flaw, its keys and its offset.
type Copy = (Replica, Flaw, u64, u64);

fn generate_copy() -> impl Strategy<Value = Copy> {
    use Replica::*;
    let state = prop::sample::select(&[Current, Current, Current, Stale, Restarted, Stopped, CutOff][..]);
    let flaw = prop::sample::select(
        &[Flaw::None, Flaw::None, Flaw::None, Flaw::Evicts, Flaw::Refuses, Flaw::CannotSave][..],
    );
    let keys = prop::sample::select(&[0, 50, 900, 1000, 3000][..]);
    let offset = prop::sample::select(&[500, 900, 901][..]);

    (state, flaw, keys, offset)
}

fn add_replica(cluster: Cluster, name: &str, (state, flaw, keys, offset): Copy, has_link: bool) -> Cluster {
    let cluster = with_keys(cluster, &[name], keys).offset(name, offset);
    let cluster = match flaw {
        Flaw::None => cluster,
        Flaw::Evicts => cluster.info(name, "maxmemory", "1000").info(name, "maxmemory_policy", "allkeys-lru"),
        Flaw::Refuses => cluster.info(name, "maxmemory", "1000").info(name, "maxmemory_policy", "noeviction"),
        Flaw::CannotSave => cluster.info(name, "rdb_last_bgsave_status", "err"),
    };

    match state {
        Replica::Current if has_link => cluster,
        Replica::Current => cluster.link(name, Link::Down { seconds: 20 }),
        Replica::Stale => cluster.link(name, Link::Down { seconds: 900 }).offset(name, offset - 400),
        Replica::Restarted => {
            cluster.link(name, Link::NeverUp).offset(name, 1).info(name, "master_replid", &"a".repeat(40))
        }
        Replica::Stopped => cluster.kill(name).seen_by_all(name, FailureFlag::Fail),
        Replica::CutOff => {
            cluster.link(name, Link::Down { seconds: 20 }).seen_by_all(name, FailureFlag::Fail)
        }
    }
}

fn build_cluster(primary: Primary, copies: [Copy; 3]) -> Cluster {
    let mut cluster = with_keys(Cluster::healthy(3, 3), &["m1"], 1000).offset("m1", 1000);
    let has_links = matches!(primary, Primary::Works | Primary::Migrates);
    for (name, copy) in REPLICAS.into_iter().zip(copies) {
        cluster = add_replica(cluster, name, copy, has_links);
    }

    match primary {
        Primary::Works => cluster,
        Primary::Migrates => cluster.open_slot(7, "m1", "m2"),
        Primary::Stopped => cluster.kill("m1").seen_by_all("m1", FailureFlag::Fail),
        Primary::Silent => cluster.hang("m1").seen_by_all("m1", FailureFlag::Fail),
        Primary::Emptied => with_keys(cluster, &["m1"], 0).info("m1", "master_replid", &"f".repeat(40)),
        Primary::Replaced => cluster.replace("m1", "new"),
    }
}

/// Keeps the property below from passing only because no handover is proposed.
#[test]
fn healthy_shard_has_a_handover_to_decide() {
    let cluster = build_cluster(Primary::Works, [(Replica::Current, Flaw::None, 1000, 1000); 3]);
    let result = Analyzer::new().analyze_without_replays(&cluster.replies());
    let owner = result.view.index_of(cluster.id("m1")).unwrap();

    let handovers = StopSimulation::new(&result).stop(&[owner]).handovers;

    assert_eq!(handovers.len(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// The analyzer gives the first operation of each list to its decision.
    #[test]
    fn no_step_or_handover_for_a_random_shard_is_refused(
        primary in prop::sample::select(&[Primary::Works, Primary::Migrates, Primary::Stopped, Primary::Silent, Primary::Emptied, Primary::Replaced][..]),
        copies in [generate_copy(), generate_copy(), generate_copy()],
    ) {
        let cluster = build_cluster(primary, copies);

        let result = Analyzer::new().analyze_without_replays(&cluster.replies());
        let owner = result.view.index_of(cluster.id("m1")).unwrap();

        for handover in StopSimulation::new(&result).stop(&[owner]).handovers {
            let replica = result.view.member_by_label(&handover.to).unwrap();
            let decision = promote::decide(&result.view, replica.id, &Request::PLAIN);
            prop_assert!(decision.as_ref().is_ok_and(|plan| plan.risks.is_empty()), "{decision:?}");
        }
    }
}
