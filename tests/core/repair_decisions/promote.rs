//! When a replica is promoted, and by which method.

use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag::{Fail, Pfail};
use rce_cluster::model::errors::QueryError;
use rce_operations::topology::plan::Stop;
use rce_operations::topology::promote::{self, Method, Request, Threat};

use super::{assert_begins, describe, poll, with_failed_m1, with_keys};
use common::simulated_cluster::{Cluster, Link};

const PLAIN: Request = Request::PLAIN;
const GONE: Request = Request { is_gone: true, ..PLAIN };
const TAKEOVER: Request = Request { skips_election: true, ..GONE };
const EMPTIED: Request = Request { is_emptied: true, ..PLAIN };
const BLOCKED: Request = Request { is_blocked: true, ..PLAIN };

fn decide(cluster: &Cluster, name: &str, request: Request) -> String {
    describe(cluster, promote::decide(&poll(cluster), cluster.id(name), &request))
}

fn stopped() -> Cluster {
    with_failed_m1(Cluster::healthy(3, 1).kill("m1"), &["r1"])
}

#[test]
fn working_primary_gets_only_a_handover_whatever_the_flags_are() {
    let healthy = Cluster::healthy(3, 1);
    assert_eq!(decide(&healthy, "r1", PLAIN), "r1 CLUSTER FAILOVER");

    let unlinked = healthy.clone().link("r1", Link::NeverUp);
    let clusters = [
        healthy.clone(),
        unlinked.clone().everywhere("m1", |row| row.nofailover = true),
        // The primary has just returned, and is still flagged.
        unlinked.clone().seen_by_all("m1", Fail),
        unlinked.clone().seen_by_all("m1", Fail).cluster_info("m1", "cluster_state", "fail"),
        unlinked.clone().seen_by_all("m1", Fail).loading("m1"),
        unlinked.seen_by_all("m1", Fail).silent("m1", QueryError::Auth("WRONGPASS".into())),
        // Only this machine, and perhaps the replica, cannot reach the primary.
        healthy.clone().hide("m1"),
        healthy.hang("m1").seen_from("r1", "m1", Pfail),
    ];

    for (number, cluster) in clusters.iter().enumerate() {
        for flags in 0..16 {
            let [is_gone, is_emptied, is_blocked, skips_election] = [1, 2, 4, 8].map(|bit| flags & bit != 0);
            let text =
                decide(cluster, "r1", Request { is_gone, is_emptied, is_blocked, skips_election, ..PLAIN });
            assert!(!text.contains("FORCE"), "{number} {flags}: {text}");
            assert!(!text.contains("TAKEOVER"), "{number} {flags}: {text}");
        }
    }
}

#[test]
fn primary_that_accepts_no_new_client_hands_over() {
    let hidden = Cluster::healthy(3, 1).hide("m1");
    assert_eq!(decide(&hidden, "r1", PLAIN), "r1 CLUSTER FAILOVER");
    assert_begins(&decide(&hidden.link("r1", Link::NeverUp), "r1", PLAIN), "wait:");
}

#[test]
fn stopped_primary_needs_no_flag_and_silent_one_does() {
    assert_eq!(decide(&stopped(), "r1", PLAIN), "r1 CLUSTER FAILOVER FORCE");
    assert_eq!(decide(&Cluster::healthy(3, 1).kill("m1"), "r1", PLAIN), "r1 CLUSTER FAILOVER FORCE");

    let silent = stopped().hang("m1");
    assert_begins(&decide(&silent, "r1", PLAIN), "refuse: m1 does not reply, but it may still run");
    assert_begins(&decide(&silent, "r1", Request { skips_election: true, ..PLAIN }), "refuse:");
    assert_eq!(decide(&silent, "r1", GONE), "r1 CLUSTER FAILOVER FORCE");
    assert_eq!(decide(&silent, "r1", TAKEOVER), "r1 CLUSTER FAILOVER TAKEOVER");
}

#[test]
fn cut_off_primary_is_replaced_only_when_it_refuses_clients() {
    let serving = Cluster::healthy(3, 1).split(&["m1"]).cluster_info("m1", "cluster_state", "ok");
    assert_begins(&decide(&serving, "r1", GONE), "refuse: m1 runs and replies");

    let refusing = Cluster::healthy(3, 1).split(&["m1"]).cluster_info("m1", "cluster_state", "fail");
    assert_begins(&decide(&refusing, "r1", PLAIN), "refuse: m1 runs, but is cut off");
    assert_eq!(decide(&refusing, "r1", GONE), "r1 CLUSTER FAILOVER FORCE");
}

#[test]
fn missing_quorum_never_turns_an_election_into_a_takeover() {
    let cluster =
        Cluster::healthy(3, 1).kill("m1").kill("m2").seen_by_all("m1", Pfail).seen_by_all("m2", Pfail);
    assert_eq!(decide(&cluster, "r1", GONE), "r1 CLUSTER FAILOVER FORCE");

    let votes = |method| promote::require_votes(&poll(&cluster), cluster.id("r1"), method);
    assert!(matches!(votes(Method::Force), Err(Stop::Refuse(_))));
    assert_eq!(votes(Method::Takeover), Ok(()));
}

#[test]
fn empty_replica_needs_min_keys_zero() {
    let empty = with_keys(stopped(), "r1", 0);
    assert_begins(&decide(&empty, "r1", PLAIN), "refuse: r1 has no keys");
    assert_eq!(decide(&empty, "r1", Request { min_keys: Some(0), ..PLAIN }), "r1 CLUSTER FAILOVER FORCE");

    let few = with_keys(stopped(), "r1", 9);
    assert_begins(&decide(&few, "r1", Request { min_keys: Some(10), ..PLAIN }), "refuse: r1 has 9 keys");
}

#[test]
fn replica_that_is_behind_another_one_is_refused() {
    let both = with_failed_m1(Cluster::healthy(3, 2).kill("m1"), &["r1_1", "r1_2"]);
    let stale = both.offset("r1_1", 500).offset("r1_2", 900);

    assert_begins(&decide(&stale, "r1_1", PLAIN), "risk: r1_1 is behind the replica r1_2");
    assert_eq!(decide(&stale, "r1_2", PLAIN), "r1_2 CLUSTER FAILOVER FORCE");

    let fuller = with_keys(with_keys(stale, "r1_1", 300), "r1_2", 50);
    assert_eq!(decide(&fuller, "r1_2", PLAIN), "r1_2 CLUSTER FAILOVER FORCE");
}

#[test]
fn work_is_done_when_the_node_or_its_sibling_has_taken_over() {
    let cluster = Cluster::healthy(3, 2).kill("m1").promote("r1_2");
    let request = Request { replaces: Some(cluster.id("m1")), ..TAKEOVER };

    assert_begins(&decide(&cluster, "r1_2", request), "done: r1_2 is the primary");
    assert_begins(&decide(&cluster, "r1_1", request), "done: r1_2 has taken over from m1");

    let other = Request { replaces: Some(cluster.id("m2")), ..PLAIN };
    assert_begins(&decide(&cluster, "r1_1", other), "refuse: r1_1 is a replica of r1_2, not of m2");
}

#[test]
fn outdated_node_table_takes_no_slots_from_a_working_primary() {
    let cluster = stopped().claims("m2", 0..=9);
    assert_begins(&decide(&cluster, "r1", TAKEOVER), "wait: r1 has not learned yet that m2 has slots of m1");
}

#[test]
fn emptied_primary_is_verified_and_held() {
    let shrunk = with_keys(Cluster::healthy(3, 1).link("r1", Link::NeverUp), "m1", 20);
    // The primary has all writes of its replica, so clients have deleted the keys. Only a person can call that a loss.
    assert_begins(&decide(&shrunk, "r1", PLAIN), "refuse: m1 runs and replies, and r1 has no link");
    assert_eq!(decide(&shrunk, "r1", EMPTIED), "r1 CLUSTER FAILOVER FORCE");

    let emptied = shrunk.info("m1", "master_replid", &"f".repeat(40));
    assert_begins(&decide(&emptied, "r1", PLAIN), "refuse: The primary runs with few keys");
    let terms = promote::decide(&poll(&emptied), emptied.id("r1"), &EMPTIED).unwrap().terms;
    assert_eq!(terms.method, Method::Force);
    assert_eq!(terms.threat, Some(Threat::Emptied));

    let unnoticed = emptied.link("r1", Link::Up);
    assert_eq!(decide(&unnoticed, "r1", EMPTIED), "r1 CLUSTER FAILOVER FORCE");

    assert!(decide(&Cluster::healthy(3, 1), "r1", EMPTIED).contains("repair rejoin r1"));
}

#[test]
fn server_at_a_lost_address_is_held() {
    let cluster = Cluster::healthy(3, 1).replace("m1", "new").link("r1", Link::Down { seconds: 1 });
    let terms = promote::decide(&poll(&cluster), cluster.id("r1"), &PLAIN).unwrap().terms;

    assert_eq!(terms.threat, Some(Threat::Newcomer(cluster.address("m1"))));
}

#[test]
fn blocked_primary_is_verified() {
    let busy = Cluster::healthy(3, 1).busy("m1");
    assert_begins(&decide(&busy, "r1", GONE), "refuse: m1 runs, and a script blocks it");
    assert_eq!(decide(&busy, "r1", BLOCKED), "r1 CLUSTER FAILOVER FORCE");

    let refusing = Cluster::healthy(3, 1).cluster_info("m1", "cluster_state", "fail");
    assert_eq!(decide(&refusing, "r1", BLOCKED), "r1 CLUSTER FAILOVER FORCE");
    assert_begins(&decide(&refusing.unassign(16000..=16383), "r1", BLOCKED), "refuse: m1 is not blocked");
}

#[test]
fn indirect_replica_first_follows_the_stopped_owner() {
    let chain = Cluster::healthy(3, 1).join_replica("far", "r1");
    assert_begins(&decide(&chain, "far", PLAIN), "refuse: far is no direct replica of m1");

    let cluster = with_keys(with_failed_m1(chain.kill("m1"), &["r1"]), "r1", 0);
    assert_eq!(decide(&cluster, "far", PLAIN), "far CLUSTER REPLICATE m1; far CLUSTER FAILOVER FORCE");
}

#[test]
fn container_that_calls_itself_by_its_old_address_is_corrected_before_a_handover() {
    let old = Some(Address::new("10.0.9.9", 6379));
    let moved = Cluster::healthy(3, 1).told("r1", "r1", |row| row.address.clone_from(&old));
    assert_eq!(decide(&moved, "r1", PLAIN), "r1 CLUSTER FAILOVER");

    let commands = decide(&moved.info("r1", "process_id", "1"), "r1", PLAIN);
    assert!(commands.contains("CLUSTER MEET 10.0.0.4 6379 16379"), "{commands}");
    assert!(commands.ends_with("r1 CLUSTER FAILOVER"), "{commands}");
}

#[test]
fn indirect_replica_may_name_the_node_in_between() {
    let chain = Cluster::healthy(3, 1).join_replica("far", "r1");
    let cluster = with_keys(with_failed_m1(chain.kill("m1"), &["r1"]), "r1", 0);
    let request = Request { replaces: Some(cluster.id("r1")), ..PLAIN };

    assert_eq!(decide(&cluster, "far", request), "far CLUSTER REPLICATE m1; far CLUSTER FAILOVER FORCE");
}

#[test]
fn tie_with_a_failed_primary_is_ended_only_without_an_election() {
    let tied = stopped().claims("m2", 0..=9).epoch("m1", 50).epoch("m2", 50);
    assert_begins(&decide(&tied, "m2", PLAIN), "refuse: m2 has the same epoch as m1");

    let commands = decide(&tied, "m2", TAKEOVER);
    assert!(commands.ends_with("m2 CLUSTER BUMPEPOCH"), "{commands}");
    assert!(!commands.contains("m3"), "{commands}");
}
