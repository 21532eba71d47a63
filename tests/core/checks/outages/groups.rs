//! Nodes that fail together are one problem, with one list of steps.

use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag::Pfail;
use rce_cluster::model::errors::QueryError;
use rce_output::status;
use rce_output::status::check_report::render_text;

use super::{Zones, failed_earlier, find_only_problem, find_zone, list_problems, list_work};
use crate::checks::incidents::to_status;
use crate::checks::timeline::failed;
use common::html_page::Page;
use common::scenario::{CheckedPoll, analyze};
use common::simulated_cluster::{Cluster, Link};

fn read_summary(checked: &CheckedPoll) -> String {
    find_only_problem(checked)["summary"].as_str().unwrap().to_owned()
}

/// All nodes of a zone run on one host.
fn on_host(cluster: Cluster, name: &str, host: usize) -> Cluster {
    let port = 7000 + cluster.names().iter().position(|other| other == name).unwrap() as u16;
    cluster.at(name, &Address::new(&format!("10.1.0.{host}"), port))
}

#[test]
fn page_report_and_message_name_the_lost_zone_also_after_a_restart() {
    let mut zones = Zones::new(6);
    let lost = zones.lose_zone(zones.healthy.clone());

    zones.poll(&lost, 2);
    zones.timeline.restart(5);
    let checked = zones.wait(&lost, 70).pop().unwrap();

    let summary = read_summary(&checked);
    assert!(
        summary.starts_with(
            "Zone b is down (4 of 12 nodes). Replicas have taken over 2 shards. Clients are served."
        ),
        "{summary}"
    );
    assert_eq!(checked.findings("node_failed").len(), 4);

    assert!(render_text([&checked.0].into_iter()).contains(&summary));
    let page = Page::read(&status::render_cluster_page(&to_status(&checked)));
    assert!(page.class("headline").next().unwrap().text.contains("Zone b is down"));

    let alerts = Vec::from_iter(checked.0.alerts.iter().filter(|it| it.is_due && it.check == "node_failed"));
    assert_eq!(alerts.len(), 4);
    assert!(alerts.iter().all(|it| it.text.as_ref().unwrap().starts_with(&summary)));
}

#[test]
fn group_without_zones_is_named_by_its_host_or_its_size() {
    let plain = Zones::with(6, |it, name| it.refuse(name, CommandId::ShardId, "ERR unknown subcommand"));
    let hosts = Zones::with(6, |it, name| on_host(it, name, find_zone(name)));

    for (mut zones, start) in
        [(plain, "4 of 12 nodes went down within 5 s."), (hosts, "Host 10.1.0.1 is down")]
    {
        let lost = zones.lose_zone(zones.healthy.clone());
        for summary in [read_summary(&zones.poll(&lost, 2)), read_summary(&analyze(&lost))] {
            assert!(summary.starts_with(start), "{summary}");
        }
    }
}

#[test]
fn zone_in_which_a_node_still_works_names_no_group() {
    let mut zones = Zones::new(6);
    let down = failed(failed(zones.healthy.clone(), "r3"), "r6");

    let summary = read_summary(&zones.poll(&down, 2));

    assert!(summary.starts_with("2 of 12 nodes went down"), "{summary}");
}

#[test]
fn node_that_failed_earlier_keeps_its_own_list() {
    let mut zones = Zones::new(6);
    let before = failed_earlier(zones.healthy.clone(), "r2");
    zones.poll(&before, 4);
    let lost = zones.lose_zone(before);

    for checked in [zones.poll(&lost, 2), analyze(&lost)] {
        let problems =
            Vec::from_iter(list_problems(&checked).into_iter().filter(|it| it["severity"] == "P2"));
        assert!(problems[0]["summary"].as_str().unwrap().contains("4 of 12 nodes"));
        assert_eq!(problems.len(), 2);
        assert_eq!(problems[1]["subject"]["nodes"][0], zones.list_addresses(&["r2"]));
    }
}

#[test]
fn unrelated_problem_keeps_its_list_and_the_headline() {
    let mut zones = Zones::new(6);
    let lost = zones.lose_zone(zones.healthy.clone());
    let full = lost.info("m3", "maxmemory", "1000").info("m3", "maxmemory_policy", "noeviction");

    let problems = list_problems(&zones.poll(&full, 6));

    assert_eq!([&problems[0]["check"], &problems[1]["check"]], ["memory_exhaustion", "node_failed"]);
}

#[test]
fn every_loser_is_saved_and_held_before_the_network_returns_with_as_many_commands_as_one() {
    for shards in [3, 6, 45] {
        let mut zones = Zones::new(shards);
        let cut = zones.cut_zone();

        let checked = if shards > 6 { zones.wait(&cut, 15).pop().unwrap() } else { zones.poll(&cut, 3) };

        let problem = find_only_problem(&checked);
        assert_eq!(list_work(&problem), ["save", "hold", "reconnect", "rejoin"]);
        for shard in (1..=shards).step_by(3) {
            for (step, name) in [(0, "m"), (1, "r"), (3, "m")] {
                let line = problem["steps"][step]["commands"][0].as_str().unwrap();
                assert!(line.contains(&zones.list_addresses(&[&format!("{name}{shard}")])), "{line}");
            }
        }
        assert!(checked.findings("node_suspected").iter().all(|it| !it.summary().contains("open to")));
    }
}

#[test]
fn losers_are_saved_before_a_second_poll_confirms_the_split_brain() {
    let mut zones = Zones::new(6);
    let problem = find_only_problem(&zones.poll(&zones.cut_zone(), 1));

    assert_eq!(list_work(&problem)[..3], ["save", "hold", "reconnect"]);
}

#[test]
fn replicas_are_promoted_before_their_stopped_primaries_are_started() {
    let mut zones = Zones::new(6);
    let down = Link::Down { seconds: 2 };
    let stopped = zones.stop_zone(zones.healthy.clone()).link("r1", down).link("r4", down);

    let problem = find_only_problem(&zones.poll(&stopped, 2));

    assert_eq!(list_work(&problem), vec!["promote", "start"]);
    assert_eq!(problem["check"], "slots_uncovered");
}

#[test]
fn last_resort_brings_back_no_replica_of_the_dead_host() {
    let mut zones = Zones::with(6, |it, name| {
        let shard: usize = name.trim_start_matches(['m', 'r']).parse().unwrap();
        on_host(it, name, shard.div_ceil(2))
    });
    let mut dead = zones.healthy.clone();
    for name in ["m1", "r1", "m2", "r2"] {
        dead = failed(dead, name).hang(name);
    }

    let problem = find_only_problem(&zones.poll(&dead, 2));

    assert_eq!(list_work(&problem), ["set", "resume", "set"]);
    assert_eq!(list_work(&problem["last_resort"]), ["keep_stopped", "assign", "assign", "set"]);
}

#[test]
fn no_step_after_a_promotion_calls_all_keys_lost() {
    let mut zones = Zones::new(3);
    let dead = failed(failed(zones.healthy.clone(), "m1").hang("m1"), "r1");

    let last_resort = &find_only_problem(&zones.poll(&dead, 2))["last_resort"];

    assert!(list_work(last_resort).contains(&"promote"));
    assert!(!last_resort["steps"].to_string().contains("All keys"));
}

#[test]
fn silent_primary_that_was_replaced_by_force_is_not_simply_brought_back() {
    for (calls, start) in [(0, "Bring back"), (1, "Leave ")] {
        let mut zones = Zones::new(3);
        let stats = format!("calls={calls},usec=9,rejected_calls=0,failed_calls=0");
        let promoted = failed(zones.healthy.clone(), "m1").hang("m1").promote("r1");
        let replaced = promoted.info("r1", "cmdstat_cluster|failover", &stats);

        assert!(zones.poll(&replaced, 2).shown_steps("node_failed")[0].starts_with(start), "{calls}");
    }
}

#[test]
fn refused_login_is_not_folded_below_a_failed_node_of_its_shard() {
    let cluster = failed(Cluster::healthy(3, 2), "r1_1").silent("r1_2", QueryError::Auth("WRONGPASS".into()));
    assert!(list_problems(&analyze(&cluster)).iter().any(|it| it["situation"] == "login_rejected"));
}

#[test]
fn partition_that_is_forming_has_one_list() {
    let mut zones = Zones::new(6);
    let mut forming = zones.healthy.clone();
    for (inside, outside) in [("m1", "m2"), ("m1", "m3"), ("m4", "m2"), ("m4", "m3")] {
        forming = forming.seen_from(inside, outside, Pfail).seen_from(outside, inside, Pfail);
    }

    assert!(read_summary(&zones.poll(&forming, 2)).contains("A partition may be forming"));
}

#[test]
fn split_brains_have_one_list_before_any_node_is_flagged() {
    let mut zones = Zones::new(4);
    let split = zones.healthy.clone().claims("r1", 0..=4095).claims("r2", 4096..=8191);

    let problems = list_problems(&zones.poll(&split, 3));

    assert_eq!(list_work(&problems[0]), ["save", "hold", "reconnect", "rejoin"]);
    assert_eq!(problems.iter().filter(|it| it["check"] == "split_brain").count(), 1);
}
