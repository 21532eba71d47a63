//! A procedure is printed only where it can work, and only after the steps that make it harmless.

use redis_cluster_exporter::model::cluster_nodes::FailureFlag;
use redis_cluster_exporter::status::check_report::render_json;
use serde_json::{Value as Json, json};

use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use crate::common::scenario::{CheckedPoll, analyze, analyze_second, commands};
use crate::common::simulated_cluster::{Cluster, Link, Server};

fn healthy() -> Cluster {
    Cluster::healthy(3, 1)
}

fn find_json(checked: &CheckedPoll, code: &str) -> Json {
    let report = render_json([&checked.0].into_iter());
    let findings = report["clusters"][0]["findings"].as_array().unwrap();
    findings.iter().find(|finding| finding["check"] == code).unwrap().clone()
}

fn has_command(checked: &CheckedPoll, code: &str, words: &str) -> bool {
    commands(checked, code).iter().any(|line| line.contains(words))
}

/// Fails unless steps with these beginnings are shown in this order. Other steps may stand between them.
fn assert_order(checked: &CheckedPoll, code: &str, beginnings: &[&str]) {
    let steps = checked.shown_steps(code);
    let mut remaining = steps.iter();
    assert!(beginnings.iter().all(|words| remaining.any(|step| step.starts_with(words))), "{steps:#?}");
}

/// The first primary was restarted without its keys, and has taken ten writes since.
fn refill(cluster: Cluster) -> Cluster {
    restarted(cluster, "m1", 10).info("m1", "master_replid", &"a".repeat(40))
}

#[test]
fn silent_primary_is_replaced_only_as_a_last_resort() {
    let checked = analyze(&healthy().hang("m1").seen_by_all("m1", FailureFlag::Fail));
    let finding = find_json(&checked, "slots_uncovered");
    assert_eq!(finding["situation"], "owner_does_not_reply");
    assert!(!finding["steps"].to_string().contains("FAILOVER"), "{finding:#}");
    let resume = finding["steps"].as_array().unwrap().iter().find(|step| step["action"] == "resume");
    assert_eq!(resume.unwrap()["nodes"], json!(["10.0.0.1:6379"]));
    let promote = &finding["last_resort"]["steps"][0];
    assert!(promote["commands"][0].as_str().unwrap().contains("CLUSTER FAILOVER FORCE"), "{promote:#}");
    assert!(promote["comments"][0].as_str().unwrap().starts_with("Caution:"));
    assert_eq!(promote["procedures"], json!(["give-up-a-shard", "promote-a-replica"]));
    assert_eq!(promote["must_succeed"], true);
}

#[test]
fn silent_primaries_are_resumed_when_the_quorum_is_lost() {
    let lose = |cluster: Cluster, name| cluster.hang(name).seen_by_all(name, FailureFlag::Pfail);
    let checked = analyze(&lose(lose(healthy(), "m1"), "m2"));
    assert!(!has_command(&checked, "quorum_lost", "FAILOVER"));
    assert_order(&checked, "quorum_lost", &["Find out whether `10.0.0.1:6379`, `10.0.0.2:6379` still runs"]);
    assert!(find_json(&checked, "quorum_lost")["last_resort"].to_string().contains("TAKEOVER"));
}

#[test]
fn last_resort_gives_the_slots_of_a_shard_without_a_replica_to_another_primary() {
    let checked = analyze(&failed(Cluster::healthy(3, 0), "m1"));
    let finding = find_json(&checked, "slots_uncovered");
    assert!(finding["last_resort"].to_string().contains("CLUSTER ADDSLOTS $(seq 0 5460)"), "{finding:#}");
    assert!(!finding["commands"].to_string().contains("ADDSLOTS"));
}

#[test]
fn replica_that_is_cut_off_is_saved_and_reconnected_before_its_promotion() {
    let cut_off = refill(healthy()).split(&["r1"]);
    let steps =
        ["Let `10.0.0.1:6379` hold back", "Save `10.0.0.4:6379`", "Open the cluster bus", "Promote", "Allow"];
    for (checked, code) in
        [(analyze_second(&healthy(), &cut_off), "data_lost"), (analyze(&cut_off), "node_failed")]
    {
        assert_order(&checked, code, &steps);
        assert_order(&checked, code, &["Download the keys that `10.0.0.1:6379` has now", steps[0]]);
        let saves = commands(&checked, code).into_iter().filter(|line| line.contains("BGSAVE"));
        assert!(saves.into_iter().all(|line| !line.contains("10.0.0.1")), "the emptied primary is saved");
    }
}

#[test]
fn no_failover_is_forced_without_a_quorum() {
    let lose = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let emptied = refill(healthy()).link("r1", Link::Down { seconds: 5 });
    let checked = analyze_second(&healthy(), &lose(lose(emptied, "m2"), "m3"));
    assert!(
        !has_command(&checked, "data_lost", "FAILOVER") && !has_command(&checked, "data_lost", "MIGRATE")
    );
    assert!(checked.shown_steps("data_lost").last().unwrap().starts_with("Follow [quorum_lost]"));
    assert!(checked.shown_steps("quorum_lost").iter().all(|step| !step.starts_with("Follow")));
}

#[test]
fn silent_replica_is_saved_while_its_primary_holds_back_syncs() {
    let checked = analyze(&healthy().hang("r1").seen_by_all("r1", FailureFlag::Fail));
    let steps =
        ["Let `10.0.0.1:6379` hold back", "Find out whether", "Save `10.0.0.4:6379`", "Allow", "Restore"];
    assert_order(&checked, "node_failed", &steps);
}

#[test]
fn full_syncs_are_allowed_again_with_the_old_values() {
    let own =
        healthy().setting("m1", "repl-diskless-sync", "no").setting("m1", "repl-diskless-sync-delay", "7");
    let checked = analyze(&with_keys(own, &["m1"], 0).link("r1", Link::Down { seconds: 5 }));
    let lines = commands(&checked, "replica_link_down");
    let changes = Vec::from_iter(lines.iter().filter_map(|line| line.split("SET repl-diskless-").nth(1)));
    assert_eq!(changes, ["sync-delay 86400", "sync yes", "sync no", "sync-delay 7"]);
}

#[test]
fn loser_is_paused_only_if_it_will_follow_its_own_replica() {
    let split = healthy().server(Server::Redis84).split(&["m1"]).promote("r1").claims("m1", 0..=5460);
    assert!(has_command(&analyze(&split), "split_brain", "CLIENT PAUSE"));
    let stays =
        ["m1", "r1"].iter().fold(split, |it, name| it.setting(name, "cluster-allow-replica-migration", "no"));
    assert!(!has_command(&analyze(&stays), "split_brain", "CLIENT PAUSE"));

    let one_slot = analyze(&healthy().server(Server::Redis84).epoch("m2", 9).claims("m2", 5460..=10921));
    assert!(!has_command(&one_slot, "split_brain", "CLIENT PAUSE"));
    let steps = one_slot.shown_steps("split_brain").concat();
    assert!(steps.contains("stays a primary") && !steps.contains("becomes a replica"), "{steps}");
}

#[test]
fn setting_is_changed_only_on_nodes_that_reply() {
    for (shards, lines) in [(3, 2), (12, 1)] {
        let checked = analyze(&failed(Cluster::healthy(shards, 0), "m1"));
        let mut changes = commands(&checked, "slots_uncovered");
        changes.retain(|line| line.contains("cluster-require-full-coverage no"));
        assert_eq!(changes.len(), lines, "{changes:#?}");
        assert!(changes.iter().all(|line| !line.contains("10.0.0.1 ") && !line.contains("10.0.0.1:")));
        assert!(changes.concat().contains(&format!("10.0.0.{shards}")));
    }
}

#[test]
fn replica_that_cannot_save_is_repaired_before_its_primary_accepts_writes_again() {
    let full = ["m1", "r1"].iter().fold(healthy(), |it, name| it.info(name, "rdb_last_bgsave_status", "err"));
    let mut timeline = Timeline::new();
    timeline.poll(&full, 1);
    let checked = timeline.poll(&full.info("m1", "errorstat_MISCONF", "count=50"), 1);
    let steps = ["Repair the data directory of `10.0.0.4:6379`", "Save `10.0.0.4:6379`", "Set `stop-writes"];
    assert_order(&checked, "commands_refused", &steps);
}

#[test]
fn disk_of_a_node_that_could_not_save_is_repaired_before_its_start() {
    let mut timeline = Timeline::new();
    timeline.poll(&healthy(), 1);
    timeline.poll(&healthy().info("r1", "rdb_last_bgsave_status", "err"), 1);
    let checked = timeline.poll(&failed(healthy(), "r1"), 2);
    assert_order(&checked, "node_failed", &["Repair the data directory of `10.0.0.4:6379`", "Start"]);
}
