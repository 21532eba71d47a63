//! Which copy serves a shard whose primary has stopped, and when a person chooses it.

use std::time::Duration;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_output::status::check_report::render_json;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed, restarted, with_keys};
use common::scenario::{CheckedPoll, analyze, commands};
use common::simulated_cluster::{Cluster, Link, START};

const CHECK: &str = "slots_uncovered";
const CHOICE: &str = "Decide which copy is newer";

/// What happens to the first shard, and to which node. Four polls follow each event.
#[derive(Clone, Copy, Debug)]
enum Event {
    Save(&'static str),
    Kill(&'static str),
    KillBoth,
    /// The primary starts from its file.
    Load,
    Unlink,
    Freeze,
    /// More than a minute passes.
    Wait,
    RestartExporter,
}
use Event::{Freeze, Kill, KillBoth, Load, RestartExporter, Save, Unlink, Wait};

fn save(cluster: Cluster, name: &str, second: u64) -> Cluster {
    cluster.info(name, "rdb_last_save_time", &second.to_string()).info(name, "rdb_saves", "1")
}

/// Each node has saved its 1000 keys ten minutes ago.
fn with_rdb_files() -> Cluster {
    on_all(Cluster::healthy(3, 1), |it, name| {
        save(with_keys(it, &[name], 1000), name, START.0 / 1_000_000 - 600).setting(name, "save", "3600 1")
    })
}

fn play(mut cluster: Cluster, events: &[Event]) -> CheckedPoll {
    let mut timeline = Timeline::new();
    let mut checked = timeline.poll(&cluster, 2);
    let mut unlinked_at = None;
    let mut frozen_at = None;

    for event in events {
        cluster = match *event {
            Save(name) => save(cluster, name, checked.0.view.polled_at.0 / 1_000_000),
            Kill(name) => failed(cluster, name),
            KillBoth => failed(failed(cluster, "m1"), "r1"),
            Unlink => {
                unlinked_at = Some(checked.0.view.polled_at);
                cluster
            }
            Load => {
                restarted(cluster, "m1", 1000).offset("m1", 5000).info("m1", "second_repl_offset", "5001")
            }
            Wait => cluster,
            Freeze => {
                frozen_at = Some(checked.0.view.polled_at);
                cluster.hang("r1").seen_by_all("r1", FailureFlag::Fail)
            }
            RestartExporter => {
                timeline.restart(5);
                cluster
            }
        };

        let polls = if matches!(event, Wait) { 14 } else { 4 };
        for _ in 0..polls {
            if let Some(at) = unlinked_at {
                let seconds = checked.0.view.polled_at.duration_since(at).as_secs() + 4;
                cluster = cluster.link("r1", Link::Down { seconds });
            }
            if let Some(at) = frozen_at {
                let silence = checked.0.view.polled_at.duration_since(at) + Duration::from_secs(4);
                cluster = on_all(cluster, |it, name| it.told(name, "r1", |row| row.last_pong_ago = silence));
            }

            checked = timeline.poll(&cluster, 1);
        }
    }

    checked
}

/// The steps that copy, start, promote or decide, each up to its first node.
fn list_actions(checked: &CheckedPoll) -> Vec<String> {
    let mut steps = checked.shown_steps(CHECK);
    steps.retain(|step| !step.starts_with("Set ") && !step.starts_with("Make sure"));

    let mut actions = Vec::new();
    for step in steps {
        let verb = if step.starts_with(CHOICE) { "Choose" } else { step.split(' ').next().unwrap() };
        let node = if step.split('`').nth(1) == Some("10.0.0.1:6379") { "m1" } else { "r1" };
        actions.push(format!("{verb} {node}"));
    }
    actions
}

/// The text of the step in which the person chooses a copy.
fn find_choice(checked: &CheckedPoll, code: &str) -> Option<String> {
    checked.shown_steps(code).into_iter().find(|step| step.starts_with(CHOICE))
}

#[test]
fn primary_starts_first_after_a_choice_between_two_files() {
    let cases: [&[Event]; 5] = [
        &[Save("r1"), Save("m1"), KillBoth],
        &[Save("m1"), Save("r1"), KillBoth],
        &[Save("m1"), Save("r1"), KillBoth, RestartExporter],
        &[Save("r1"), Kill("r1"), Kill("m1")],
        &[Save("m1"), Kill("m1"), Kill("r1")],
    ];
    let unseen = analyze(&failed(failed(with_rdb_files(), "m1"), "r1"));

    let watched = cases.map(|events| play(with_rdb_files(), events));

    for checked in watched.into_iter().chain([unseen]) {
        assert_eq!(list_actions(&checked), ["Copy m1", "Choose m1", "Start m1", "Start r1", "Decide r1"]);
        assert!(checked.shown_steps(CHECK)[1].contains("`10.0.0.1:6379`, `10.0.0.4:6379` to a safe place"));
    }
}

#[test]
fn replica_that_stopped_before_a_primary_with_an_aof_is_copied_and_not_offered_for_a_restore() {
    let with_aof = on_all(with_rdb_files(), |it, name| it.info(name, "aof_enabled", "1"));

    let one_by_one = play(with_aof.clone(), &[Freeze, Kill("r1"), Kill("m1")]);
    let together = play(with_aof, &[KillBoth]);

    assert_eq!(list_actions(&one_by_one), ["Copy m1", "Start m1", "Start r1"]);
    assert!(one_by_one.shown_steps(CHECK)[1].contains("`10.0.0.4:6379` to a safe place"));
    assert_eq!(list_actions(&together).last().unwrap(), "Decide r1");
}

#[test]
fn offer_for_the_replica_of_a_stopped_primary_states_what_the_files_of_that_primary_lack() {
    let with_aof = on_all(with_rdb_files(), |it, name| it.info(name, "aof_enabled", "1"));
    let cases = [
        (with_rdb_files(), "Its primary was last seen with a file of 08:43:20 UTC"),
        (with_aof, "Its primary has an AOF, which can lack only its last writes"),
    ];

    for (cluster, figures) in cases {
        let decision = play(cluster, &[KillBoth]).shown_steps(CHECK).pop().unwrap();

        assert!(decision.contains(figures), "{decision}");
    }
}

#[test]
fn disks_get_free_space_before_a_choice_that_starts_a_node() {
    let with_failed_save = |name| with_rdb_files().info(name, "rdb_last_bgsave_status", "err");
    let cases = [
        ("never seen", analyze(&failed(failed(with_rdb_files(), "m1"), "r1"))),
        ("two files", play(with_failed_save("r1"), &[KillBoth])),
        ("silent replica", play(with_failed_save("m1"), &[Freeze, Kill("m1")])),
    ];

    for (name, checked) in cases {
        let steps = checked.shown_steps(CHECK);

        let choice = steps.iter().position(|step| step.starts_with(CHOICE));
        let (before, after) = steps.split_at(choice.unwrap_or_else(|| panic!("{name}: {steps:#?}")));
        let is_about_disk = |step: &String| step.contains("A server with a full disk exits");
        assert!(before.iter().any(is_about_disk), "{name}: {steps:#?}");
        assert!(!after.iter().any(is_about_disk), "{name}: {steps:#?}");
    }
}

#[test]
fn choice_between_two_files_has_both_ages_and_no_command_for_programs() {
    let checked = play(with_rdb_files(), &[Save("r1"), KillBoth, RestartExporter]);

    let choice = find_choice(&checked, CHECK).unwrap();
    assert!(choice.contains("`10.0.0.1:6379` was last seen with a file of 08:43:20 UTC"), "{choice}");
    assert!(choice.contains("`10.0.0.4:6379` was last seen with a file of 08:53:30 UTC"), "{choice}");
    assert!(checked.shown_commands(CHECK).concat().contains("repair promote"));
    assert!(!commands(&checked, CHECK).concat().contains("repair promote"));
}

#[test]
fn start_of_a_server_that_has_never_saved_is_not_the_time_of_its_file() {
    let mut timeline = Timeline::new();
    timeline.poll(&with_rdb_files().info("m1", "uptime_in_seconds", "605"), 1);

    let checked = timeline.poll(&failed(failed(with_rdb_files(), "m1"), "r1"), 4);

    let choice = find_choice(&checked, CHECK).unwrap();
    assert!(
        choice.contains("`10.0.0.1:6379` was last seen with a file of 08:43:20 UTC or earlier"),
        "{choice}"
    );
}

#[test]
fn primary_starts_without_a_choice_if_it_was_seen_to_save_after_its_replica_had_left() {
    let stopped = play(with_rdb_files(), &[Freeze, Wait, Kill("r1"), Save("m1"), Kill("m1")]);
    let unlinked = play(with_rdb_files(), &[Unlink, Save("m1"), Kill("m1")]);
    let silent = play(with_rdb_files(), &[Freeze, Wait, Save("m1"), Kill("m1")]);

    assert_eq!(list_actions(&stopped), ["Copy m1", "Start m1", "Start r1"]);
    assert_eq!(list_actions(&unlinked), ["Save r1", "Copy m1", "Start m1"]);
    assert_eq!(list_actions(&silent), ["Copy m1", "Start m1"]);
}

#[test]
fn primary_with_an_aof_starts_without_a_choice() {
    let with_aof = on_all(with_rdb_files(), |it, name| it.info(name, "aof_enabled", "1"));
    let cases: [&[Event]; 3] = [&[KillBoth], &[Unlink, Wait, Kill("m1")], &[Freeze, Wait, Kill("m1")]];

    for events in cases {
        let checked = play(with_aof.clone(), events);

        assert_eq!(checked.finding(CHECK).situation, "owner_has_the_keys", "{events:?}");
        assert_eq!(find_choice(&checked, CHECK), None, "{events:?}");
    }
}

#[test]
fn replica_that_had_its_link_until_the_failure_is_promoted_without_a_choice() {
    assert_eq!(list_actions(&play(with_rdb_files(), &[Kill("m1")]))[0], "Promote r1");
}

#[test]
fn replica_that_lost_its_link_after_the_last_save_is_promoted_after_a_choice() {
    let checked = play(with_rdb_files(), &[Unlink, Wait, Kill("m1")]);

    assert_eq!(list_actions(&checked)[..5], ["Save r1", "Copy m1", "Choose m1", "Promote r1", "Start m1"]);
    let choice = find_choice(&checked, CHECK).unwrap();
    assert!(choice.contains("`10.0.0.1:6379` was last seen with a file of 08:43:20 UTC ("), "{choice}");
    assert!(choice.contains("`10.0.0.4:6379` has the writes until about 08:53:"), "{choice}");
}

#[test]
fn replica_that_lost_its_link_is_promoted_if_its_primary_would_start_empty() {
    let in_memory = on_all(with_keys(Cluster::healthy(3, 1), &["m1", "r1"], 1000), |it, name| {
        it.setting(name, "save", "")
    });

    let checked = play(in_memory, &[Unlink, Wait, Kill("m1")]);

    assert_eq!(list_actions(&checked), ["Promote r1", "Start m1"]);
}

#[test]
fn silent_replica_comes_back_before_an_older_file_is_served() {
    let earlier = play(with_rdb_files(), &[Freeze, Wait, Kill("m1")]);
    let together = analyze(&failed(with_rdb_files(), "m1").hang("r1").seen_by_all("r1", FailureFlag::Fail));

    assert_eq!(list_actions(&earlier), ["Copy m1", "Save r1", "Choose m1", "Bring r1", "Read m1"]);
    assert!(find_choice(&earlier, CHECK).unwrap().contains("`10.0.0.4:6379` last replied at 08:53:"));
    assert_eq!(list_actions(&together), ["Bring r1", "Read m1"]);
}

/// Stops some primaries. The replica of each has been silent for ten minutes.
fn stop_after_replicas(mut cluster: Cluster, shards: &[(&str, &str)]) -> Cluster {
    for (primary, replica) in shards {
        cluster = failed(cluster, primary).hang(replica).seen_by_all(replica, FailureFlag::Fail);
        cluster = cluster.everywhere(replica, |row| row.last_pong_ago = Duration::from_secs(600));
    }
    cluster
}

/// The beginnings of the steps of the last resort that start a node or promote one.
fn list_last_resort(checked: &CheckedPoll) -> Vec<String> {
    let json = render_json([&checked.0].into_iter());
    let steps = json["clusters"][0]["findings"][0]["last_resort"]["steps"].as_array().unwrap();

    let texts = steps.iter().map(|step| step["text"].as_str().unwrap());
    let changes = texts.filter(|text| text.starts_with("Start") || text.starts_with("Promote"));
    changes.map(|text| text.split(':').next().unwrap().replace('`', "")).collect()
}

#[test]
fn lost_quorum_has_one_choice_and_a_last_resort_that_starts_the_primaries() {
    let checked = analyze(&stop_after_replicas(with_rdb_files(), &[("m1", "r1"), ("m2", "r2")]));

    let choice = find_choice(&checked, "quorum_lost").unwrap();
    assert_eq!(choice.matches("has a file of unknown age").count(), 2, "{choice}");
    assert!(checked.shown_steps("quorum_lost").iter().all(|step| !step.starts_with("Start")));
    assert_eq!(list_last_resort(&checked)[0], "Start 10.0.0.1");
}

#[test]
fn primaries_that_stop_together_get_one_choice_before_their_replicas_are_promoted() {
    let mut cluster = on_all(Cluster::healthy(5, 1), |it, name| it.setting(name, "save", "3600 1"));
    for (primary, replica) in [("m1", "r1"), ("m2", "r2")] {
        cluster = with_keys(failed(cluster, primary), &[replica], 1000);
        cluster = cluster.link(replica, Link::Down { seconds: 3000 });
    }

    let json = render_json([&analyze(&cluster).0].into_iter());

    let steps = json["clusters"][0]["findings"][0]["steps"].as_array().unwrap();
    let texts = Vec::from_iter(steps.iter().map(|step| step["text"].as_str().unwrap()));
    let choice = texts.iter().position(|text| text.starts_with(CHOICE)).unwrap();
    assert_eq!(texts[choice].matches("has the writes until about").count(), 2, "{texts:#?}");
    assert!(texts[choice + 1].starts_with("Promote"), "{texts:#?}");
}

#[test]
fn older_replica_that_replies_is_the_last_resort_if_the_newer_one_stays_silent() {
    let cluster = with_keys(with_rdb_files().join_replica("older", "m1"), &["older"], 1000);
    let cluster = cluster.link("older", Link::Down { seconds: 3000 });

    let checked = analyze(&stop_after_replicas(cluster.clone(), &[("m1", "r1")]));

    assert_eq!(checked.finding(CHECK).situation, "silent_replica_may_have_the_keys");
    let promotion = format!("Promote {}", cluster.address("older").host);
    assert_eq!(list_last_resort(&checked), [promotion.as_str(), "Start 10.0.0.1"]);
}

#[test]
fn file_of_a_replica_is_a_decision_after_its_primary_has_loaded_a_file() {
    for (first, last) in [("r1", "m1"), ("m1", "r1")] {
        let checked = play(with_rdb_files(), &[Save(first), Save(last), Kill("r1"), Load]);

        checked
            .assert_steps("node_failed", &["Let", "Copy", "Start", "Let `10.0.0.4:6379` rejoin", "Decide"]);
    }
}

#[test]
fn replica_of_a_replica_is_saved_before_the_primary_starts() {
    let chain = with_keys(with_rdb_files().join_replica("last", "r1"), &["last"], 1000);
    let cluster = failed(failed(chain, "m1"), "r1").link("last", Link::NeverUp);
    let steps = analyze(&cluster).shown_steps(CHECK);

    assert!(steps[1].starts_with(&format!("Save `{}` to disk", cluster.address("last"))), "{steps:#?}");
}

#[test]
fn other_shards_get_no_hold_for_a_replica_whose_slots_are_unassigned() {
    let cut_off = with_rdb_files().unassign(0..=5460).split(&["r1"]).link("r1", Link::Down { seconds: 30 });

    let checked = analyze(&failed(cut_off, "m1"));

    assert_eq!(checked.finding(CHECK).situation, "replica_of_a_replica_has_the_keys");
    let steps = checked.shown_steps(CHECK);
    assert!(steps[0].starts_with("Save `10.0.0.4:6379`"), "{steps:#?}");
    assert!(steps.iter().all(|step| !step.contains("hold back")), "{steps:#?}");
}
