//! Clusters of managed services: what replies show about the service, and how checks behave where commands are refused, fields
//! are missing or nodes do not observe each other.

use std::sync::Arc;
use std::time::Duration;

use common::scenario::{Analyzer, CheckedPoll, evidence};
use common::simulated_cluster::Cluster;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::address::Address;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::service::{FactSettings, Service, ServiceSettings};

/// The replies of a cluster, with changed lines in the reply to one command; `None` removes a line.
fn change_lines(
    cluster: &Cluster,
    command: CommandId,
    change: impl Fn(&str) -> Option<String>,
) -> Vec<Replies> {
    let mut replies = cluster.replies();

    let changed = replies.iter_mut().flat_map(|node| &mut node.command_replies);
    for reply in changed.filter(|reply| reply.command == command) {
        let text = reply.reply.text().unwrap();
        let lines = text.lines().filter_map(|line| Some(change(line)? + "\r\n"));
        reply.reply = Arc::new(Reply::Bulk(lines.collect::<String>().into_bytes()));
    }

    replies
}

/// The replies of a cluster whose nodes lack some fields of INFO.
fn without_fields(cluster: &Cluster, names: &[&str]) -> Vec<Replies> {
    let is_missing = |line: &str| line.split_once(':').is_some_and(|(name, _)| names.contains(&name));
    change_lines(cluster, CommandId::Info, |line| (!is_missing(line)).then(|| line.to_owned()))
}

/// The replies of a cluster that has no cluster bus: no pong times and no epochs.
fn without_gossip(cluster: &Cluster) -> Vec<Replies> {
    change_lines(cluster, CommandId::ClusterNodes, |line| {
        let mut columns: Vec<&str> = line.split(' ').collect();
        columns[4..7].fill("0");
        Some(columns.join(" "))
    })
}

fn refuse_everywhere(mut cluster: Cluster, command: CommandId, error: &str) -> Cluster {
    for name in cluster.names() {
        cluster = cluster.refuse(&name, command, error);
    }
    cluster
}

fn judge_service(name: &str) -> Analyzer {
    let mut analyzer = Analyzer::new();
    analyzer.setup.service = ServiceSettings { service: Service::find(name), ..ServiceSettings::default() };
    analyzer
}

fn service(checked: &CheckedPoll) -> &'static str {
    checked.0.view.facts.service.name
}

#[test]
fn silent_owner_leaves_its_slots_uncovered_after_two_polls_where_nodes_do_not_observe_each_other() {
    let healthy = Cluster::healthy(3, 0);
    let silent = healthy.clone().hide("m1");
    let mut analyzer = Analyzer::new();
    let first = analyzer.replies(&without_gossip(&healthy));

    assert_eq!(first.firing(), [""; 0]);
    assert!(first.not_applicable("quorum_lost").contains("do not observe each other"));
    assert!(!first.not_applicable("epoch_collision").is_empty());

    let later = |polls: u64| silent.clone().later(Duration::from_secs(5 * polls));
    assert_eq!(analyzer.replies(&without_gossip(&later(1))).firing(), ["node_unreachable"]);

    let second = analyzer.replies(&without_gossip(&later(2)));
    assert_eq!(second.firing(), ["slots_uncovered", "node_unreachable"]);
    assert_eq!(evidence(second.finding("slots_uncovered"), "reason"), "owner_unreachable");

    let recovered = healthy.clone().later(Duration::from_secs(15));
    assert_eq!(analyzer.replies(&without_gossip(&recovered)).firing(), [""; 0]);

    // On plain Redis the peers report that the owner is alive: only the exporter does not reach it.
    let mut analyzer = Analyzer::new();
    analyzer.poll(&healthy);
    analyzer.poll(&later(1));
    assert_eq!(analyzer.poll(&later(2)).firing(), ["node_unreachable"]);
}

#[test]
fn node_that_rejects_the_exporter_is_not_silent() {
    let healthy = Cluster::healthy(3, 0);
    let wrong_password = QueryError::Auth("WRONGPASS invalid password".to_owned());
    let refusing = refuse_everywhere(healthy.clone(), CommandId::Ping, "NOPERM").silent("m1", wrong_password);

    let mut analyzer = Analyzer::new();
    for poll in 0..3 {
        let checked =
            analyzer.replies(&without_gossip(&refusing.clone().later(Duration::from_secs(5 * poll))));
        assert!(checked.is_clear("slots_uncovered"), "{:?}", checked.check_state("slots_uncovered"));
    }
}

#[test]
fn missing_state_of_replication_links_is_not_a_broken_link() {
    let replies = without_fields(&Cluster::healthy(3, 1), &["master_link_status"]);
    let mut analyzer = Analyzer::new();
    analyzer.replies(&replies);
    let checked = analyzer.replies(&replies);

    assert_eq!(checked.firing(), [""; 0]);
    for code in ["replica_link_down", "failover_not_ready", "replication_lag"] {
        assert_eq!(
            checked.not_applicable(code),
            "this server does not report master_link_status in INFO",
            "{code}"
        );
    }
    assert!(checked.is_clear("replicas_missing"));
}

#[test]
fn settings_are_read_from_info_where_config_get_does_not_exist() {
    let unknown = "ERR unknown command 'CONFIG', with args beginning with: 'GET'";
    let same = refuse_everywhere(Cluster::healthy(3, 1), CommandId::ConfigGet, unknown);
    let checked = Analyzer::new().poll(&same);

    for code in ["config_drift", "config_risky"] {
        assert!(checked.unknown(code).starts_with("CONFIG is disabled"), "{code}");
        assert!(judge_service("elasticache").poll(&same).is_clear(code), "{code}");
    }
    assert!(checked.0.view.facts.refuses("CONFIG SET maxmemory 1gb"));

    let different = same.info("m1", "maxmemory_policy", "allkeys-lru");
    let summary = &Analyzer::new().poll(&different).finding("config_drift").summary();
    assert!(summary.contains("maxmemory-policy (allkeys-lru on 10.0.0.1:6379"), "{summary}");
}

#[test]
fn right_that_nobody_can_grant_is_neither_advised_nor_a_gap() {
    let noperm = "NOPERM User default has no permissions to run the 'config|get' command";
    let cluster = refuse_everywhere(Cluster::healthy(3, 1), CommandId::ConfigGet, noperm);

    let own = Analyzer::new().poll(&cluster);
    assert!(own.unknown("config_drift").contains("settings"));
    assert_eq!(own.0.notes.len(), 1);

    let managed = judge_service("memorystore").poll(&cluster);
    assert!(managed.is_clear("config_drift"));
    assert!(managed.0.notes.is_empty());
}

#[test]
fn service_is_recognised_by_replies_and_by_announced_host_names() {
    let healthy = Cluster::healthy(3, 0);
    let by_info =
        |name: &str, value: &str| service(&Analyzer::new().poll(&healthy.clone().info("m2", name, value)));
    assert_eq!(by_info("os", "Amazon ElastiCache"), "elasticache");
    assert_eq!(by_info("os", "Amazon MemoryDB"), "memorydb");
    assert_eq!(by_info("dragonfly_version", "df-v1.40.0"), "dragonfly");
    assert_eq!(by_info("os", "Linux 6.1 x86_64"), "self_hosted");

    let named = healthy.clone().hostname("m1", "orders-0001-001.orders.abc123.use1.cache.amazonaws.com");
    assert_eq!(service(&Analyzer::new().poll(&named)), "elasticache");

    let denied = "NOPERM User default has no permissions to run the 'config|get' command";
    let refusing = refuse_everywhere(healthy.clone(), CommandId::ConfigGet, denied);
    assert_eq!(service(&Analyzer::new().poll(&refusing)), "self_hosted");
    let address = Address::new("10.142.0.14", 11_000);
    assert_eq!(service(&Analyzer::new().poll(&refusing.at("m1", &address))), "memorystore");

    // While no node replies, the service stays known.
    let mut analyzer = Analyzer::new();
    analyzer.poll(&named);
    let dead = named.hide("m1").hide("m2").hide("m3");
    assert_eq!(service(&analyzer.poll(&dead)), "elasticache");

    let like_memorydb = healthy.info("m2", "os", "Amazon MemoryDB");
    assert_eq!(service(&judge_service("self_hosted").poll(&like_memorydb)), "self_hosted");
}

#[test]
fn memory_of_a_node_follows_from_maxmemory_where_info_does_not_show_it() {
    let with_memory = |resident: &str| {
        let mut cluster = Cluster::healthy(3, 0);
        for name in &cluster.names() {
            cluster =
                cluster.info(name, "maxmemory", "750000000").info(name, "maxmemory_policy", "allkeys-lru");
            cluster = cluster.info(name, "used_memory", "740000000").info(name, "used_memory_rss", resident);
        }
        without_fields(&cluster, &["total_system_memory"])
    };

    let checked = judge_service("elasticache").replies(&with_memory("760000000"));
    assert!(checked.is_clear("memory_exhaustion"), "{:?}", checked.check_state("memory_exhaustion"));

    let full = judge_service("elasticache").replies(&with_memory("960000000"));
    assert_eq!(evidence(&full.findings("memory_exhaustion")[0], "host_memory"), "1.0 GB");

    // Elsewhere the size of the machine is not known, and maxmemory alone is judged.
    assert!(Analyzer::new().replies(&with_memory("960000000")).is_clear("memory_exhaustion"));
}

#[test]
fn configured_facts_win_over_those_of_the_service_and_these_over_replies() {
    let mut analyzer = judge_service("redis_enterprise");
    analyzer.setup.service.facts = FactSettings { has_gossip: Some(true), ..FactSettings::default() };
    let facts = analyzer.replies(&without_gossip(&Cluster::healthy(3, 0))).0.view.facts.clone();

    assert!(facts.has_gossip);
    assert!(!facts.can_grant_rights);
    assert!(!facts.shows_replicas);

    assert!(!judge_service("redis_enterprise").poll(&Cluster::healthy(3, 0)).0.view.facts.has_gossip);
}

#[test]
fn rates_are_measured_where_info_has_no_run_id() {
    let mut analyzer = Analyzer::new();
    let mut poll = |seconds, count: &str| {
        let cluster = Cluster::healthy(3, 0).info("m3", "total_commands_processed", count);
        analyzer.replies(&without_fields(&cluster.later(Duration::from_secs(seconds)), &["run_id"]))
    };

    poll(0, "0");
    let busy = poll(5, "50000");
    assert!(busy.finding("load_imbalanced").summary().contains("commands 10000.0/s"));

    // After a restart the count begins again.
    assert!(poll(10, "100").unknown("load_imbalanced").contains("has reset its counters"));
    assert!(poll(15, "105").is_clear("load_imbalanced"));
}
