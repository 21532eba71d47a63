//! Nodes that reject the exporter, although they serve their clients.

use rce_cluster::commands::CommandId;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_view::SeedAddress;
use rce_cluster::model::errors::QueryError;

use crate::checks::polls::{POLL, healthy, on_all};
use common::scenario::{Analyzer, analyze, analyze_second};
use common::simulated_cluster::Cluster;

fn locked_out(cluster: Cluster, error: &str) -> Cluster {
    on_all(cluster, |cluster, name| cluster.silent(name, QueryError::Auth(error.to_owned())))
}

#[test]
fn changed_password_of_the_exporter_does_not_page() {
    for error in [
        "WRONGPASS invalid username-password pair or user is disabled.",
        "NOAUTH Authentication required.",
        "cannot read the password from /run/secrets/redis: No such file or directory (os error 2)",
    ] {
        let checked = analyze_second(&healthy(), &locked_out(healthy(), error).later(POLL));

        assert_eq!(checked.firing(), ["view_incomplete"], "{error}");
        let finding = checked.finding("view_incomplete");
        assert!(finding.summary().starts_with("Exporter locked out: 6 of 6 nodes"), "{}", finding.summary());
        assert!(finding.summary().contains("password"), "{}", finding.summary());
    }
}

#[test]
fn user_that_exists_on_some_nodes_only_is_to_be_created_on_the_others() {
    let missing =
        QueryError::Auth("WRONGPASS invalid username-password pair or user is disabled.".to_owned());
    let cluster = healthy().silent("m1", missing.clone()).silent("m2", missing);

    let summary = &analyze(&cluster).finding("view_incomplete").summary();

    assert!(summary.contains("Create the same user"), "{summary}");
}

#[test]
fn exporter_that_starts_with_a_wrong_password_does_not_page() {
    let mut analyzer = Analyzer::new();
    let seed = Address::new("10.0.0.1", 6379);
    analyzer.seeds = Some(vec![SeedAddress { target: Target::Tcp(seed), was_member: false }]);

    let checked = analyzer.poll(&locked_out(healthy(), "WRONGPASS invalid username-password pair"));

    assert_eq!(checked.firing(), ["view_incomplete"]);
    assert!(checked.finding("view_incomplete").summary().starts_with("Exporter locked out"));
}

#[test]
fn dead_cluster_with_a_single_refusal_still_pages() {
    let refusing = locked_out(healthy(), "WRONGPASS invalid username-password pair");
    let dead = refusing.clone().hide("m1").hide("m2").hide("m3").hide("r1");

    let checked = analyze_second(&healthy(), &dead.later(POLL));
    assert_eq!(checked.findings("cluster_unreachable").len(), 1);

    let one = analyze_second(&healthy(), &refusing.hide("m1").later(POLL));
    assert_eq!(one.firing(), ["view_incomplete"], "most nodes reply");
}

#[test]
fn servers_that_reply_without_cluster_commands_do_not_page() {
    let mut analyzer = Analyzer::new();
    let unsupported = QueryError::Unsupported("ERR This instance has cluster support disabled".to_owned());

    let checked =
        analyzer.poll(&on_all(healthy(), |cluster, name| cluster.silent(name, unsupported.clone())));

    assert_eq!(checked.firing(), ["view_incomplete"]);
    let finding = checked.finding("view_incomplete");
    assert!(finding.summary().contains("not in cluster mode"), "{}", finding.summary());
}

#[test]
fn unreachable_cluster_names_the_connection_limit_as_its_cause() {
    let full = QueryError::Rejected("ERR max number of clients reached".to_owned());
    let full = on_all(healthy(), |cluster, name| cluster.silent(name, full.clone()));

    let checked = analyze_second(&healthy(), &full.later(POLL));

    let summary = &checked.finding("cluster_unreachable").summary();
    assert!(summary.ends_with("Error: connection rejected: ERR max number of clients reached."), "{summary}");
    assert_eq!(checked.findings("clients_near_limit").len(), 6);
}

#[test]
fn exporter_without_a_password_gets_the_steps_for_a_first_login() {
    analyze(&locked_out(Cluster::healthy(3, 0), "NOAUTH Authentication required."))
        .assert_steps("view_incomplete", &["Create a user", "Write the password"]);
}

#[test]
fn dead_cluster_pages_although_one_node_denies_a_command() {
    let denied = "NOPERM User monitor has no permissions to run the 'cluster|nodes' command";
    let denying = healthy().refuse("r3", CommandId::ClusterNodes, denied);
    let mut dead = denying.clone();
    for name in ["m1", "m2", "m3", "r1", "r2"] {
        dead = dead.hide(name);
    }

    let serving = analyze_second(&denying, &dead.clone().later(POLL));
    let down = analyze_second(&denying, &dead.cluster_info("r3", "cluster_state", "fail").later(POLL));

    assert!(serving.is_clear("cluster_unreachable"), "the node reports cluster_state:ok");
    let headline = &down.finding("cluster_unreachable").headline;
    assert_eq!(headline, "Cluster unreachable: 5 of 6 known nodes do not reply.");
}
