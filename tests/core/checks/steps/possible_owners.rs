//! A primary without slots may be the last owner of the unassigned slots. Its replicas then return to it, and to no other shard.

use super::former_owners::silence;
use super::missing_nodes::list_last_resort;
use crate::checks::polls::healthy;
use crate::checks::timeline::{failed, with_keys};
use common::scenario::{analyze, commands};
use common::simulated_cluster::{Cluster, Server};

const CHECK: &str = "slots_uncovered";
const SERVERS: [Server; 3] = [Server::Redis72, Server::Redis84, Server::Valkey9];

/// The first shard has keys, and has lost all its slots.
fn unassign_first_shard(server: Server) -> Cluster {
    let cluster = with_keys(healthy().server(server), &["m1", "r1"], 1000);
    cluster.unassign(0..=5460)
}

/// Whether a step starts the first primary, or may start it.
fn may_start_primary(step: &str) -> bool {
    step.starts_with("Start `10.0.0.1:6379`") || step.starts_with("Bring back `10.0.0.1:6379`")
}

#[test]
fn stopped_shard_is_copied_and_started_without_a_hold_on_other_shards() {
    for server in SERVERS {
        let cluster = failed(failed(unassign_first_shard(server), "m1"), "r1");

        let checked = analyze(&cluster);

        let steps = checked.shown_steps(CHECK);
        assert!(
            steps[0].starts_with("Copy the data directory of `10.0.0.1:6379`, `10.0.0.4:6379`"),
            "{steps:#?}"
        );
        assert!(steps.iter().any(|step| may_start_primary(step)), "{steps:#?}");
        assert!(!commands(&checked, CHECK).concat().contains("repair hold"), "{steps:#?}");
    }
}

#[test]
fn silent_replica_returns_before_its_stopped_primary_is_started() {
    for server in SERVERS {
        let cluster = silence(failed(unassign_first_shard(server), "m1"), "r1");

        let checked = analyze(&cluster);

        let steps = checked.shown_steps(CHECK);
        let return_of_replica = steps.iter().find(|step| step.starts_with("Bring back `10.0.0.4:6379`"));
        assert!(
            return_of_replica.is_some_and(|it| it.contains("Do not start `10.0.0.1:6379`")),
            "{steps:#?}"
        );
        assert!(!steps.iter().any(|step| may_start_primary(step)), "{steps:#?}");
        assert!(!commands(&checked, CHECK).concat().contains("repair hold"), "{steps:#?}");
    }
}

#[test]
fn silent_primary_is_not_restarted_while_its_replica_may_have_the_keys() {
    for server in SERVERS {
        let only_primary = silence(unassign_first_shard(server), "m1");
        let whole_shard = silence(only_primary.clone(), "r1");

        for cluster in [only_primary, whole_shard] {
            let checked = analyze(&cluster);

            let steps = checked.shown_steps(CHECK);
            let resume = steps.iter().find(|step| step.starts_with("Look at the host of `10.0.0.1:6379`"));
            assert!(resume.is_some_and(|step| step.contains("Do not restart it.")), "{steps:#?}");
            assert!(!steps.iter().any(|step| may_start_primary(step)), "{steps:#?}");
            assert!(!commands(&checked, CHECK).concat().contains("repair hold"), "{steps:#?}");
        }
    }
}

#[test]
fn absent_replica_of_a_running_primary_gets_no_hold_on_other_shards() {
    for server in SERVERS {
        for lose in [failed, silence] {
            let checked = analyze(&lose(unassign_first_shard(server), "r1"));

            let lines = commands(&checked, CHECK);
            let mut holds = lines.iter().filter(|line| line.contains("repair hold"));
            assert!(holds.all(|line| line.contains("repair hold 10.0.0.1:6379 ")), "{lines:#?}");
            assert!(checked.shown_steps(CHECK).iter().any(|step| step.contains("`10.0.0.4:6379`")));
        }
    }
}

#[test]
fn last_resort_for_a_silent_primary_promotes_its_replica() {
    for server in SERVERS {
        let checked = analyze(&silence(unassign_first_shard(server), "m1"));

        let last_resort = list_last_resort(&checked, CHECK).concat();
        assert!(last_resort.contains("repair promote 10.0.0.4:6379"), "{last_resort}");
        assert!(!last_resort.contains("repair assign"), "{last_resort}");
    }
}
