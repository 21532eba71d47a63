//! The options and addresses in printed commands.

use std::sync::Arc;

use rce_cluster::model::address::Address;
use rce_cluster::model::operator::Operator;
use rce_config::{Sources, load};
use rce_output::status::check_report::render_text;

use crate::checks::polls::healthy;
use crate::checks::timeline::failed;
use common::scenario::{Analyzer, CheckedPoll, analyze, commands};
use common::simulated_cluster::{Cluster, Link};

#[test]
fn commands_for_servers_with_tls_use_tls() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.service.uses_tls = true;

    let checked = analyzer.poll(&healthy().link("r1", Link::Down { seconds: 60 }));

    let command = &commands(&checked, "replica_link_down")[1];
    assert!(command.starts_with("timeout 5 redis-cli --tls -h 10.0.0."), "{command}");
}

#[test]
fn commands_for_the_whole_cluster_have_ipv6_addresses_without_brackets() {
    let cluster = Cluster::healthy(2, 0).assign("m1", 0..=16000).at("m1", &Address::new("2001:db8::1", 6379));
    let cluster = cluster.at("m2", &Address::new("2001:db8::2", 6379));

    let checked = analyze(&cluster);
    let rebalance = commands(&checked, "slots_imbalanced");
    assert_eq!(rebalance, ["redis-cluster-exporter plan rebalance '[2001:db8::1]:6379'"]);

    let alone = analyze(&Cluster::healthy(1, 0).at("m1", &Address::new("2001:db8::1", 6379)));
    let add = commands(&alone, "too_few_primaries");
    assert_eq!(add[0], "timeout 300 redis-cli --cluster add-node NEW_HOST:NEW_PORT 2001:db8::1:6379");
}

fn analyze_for(operator: Operator, cluster: &Cluster) -> CheckedPoll {
    let mut analyzer = Analyzer::new();
    analyzer.setup.operator = Arc::new(operator);
    analyzer.poll(cluster)
}

#[test]
fn people_get_the_configured_calls_and_programs_the_plain_ones() {
    let operator = Operator {
        username: Some("on call".into()),
        redis_cli: Some("docker exec -it cache valkey-cli".into()),
        exporter: Some("kubectl exec -it deploy/monitor --".into()),
        configuration: Some(("/etc/my monitor.yaml".into(), "orders".into())),
        needs_login: true,
        ..Operator::default()
    };
    let cluster = "--config.file '/etc/my monitor.yaml' --cluster.name orders";
    let promote = format!(
        "redis-cluster-exporter repair promote 10.0.0.4:6379 --replaces 10.0.0.1:6379 --user 'on call' {cluster}"
    );

    let outage = analyze_for(operator.clone(), &failed(healthy(), "m1"));

    assert_eq!(
        outage.shown_commands("slots_uncovered")[0],
        format!("kubectl exec -it deploy/monitor -- {promote}")
    );
    assert_eq!(commands(&outage, "slots_uncovered")[0], format!("{promote} --yes"));

    let link = analyze_for(operator.clone(), &healthy().link("r1", Link::Down { seconds: 60 }));
    let ping = "--user 'on call' -h 10.0.0.1 -p 6379 PING";
    assert_eq!(
        link.shown_commands("replica_link_down"),
        [format!("docker exec -it cache valkey-cli {ping}")]
    );
    assert!(commands(&link, "replica_link_down").contains(&format!("timeout 5 redis-cli {ping}")));

    let uneven = analyze_for(operator, &Cluster::healthy(2, 0).assign("m1", 0..=16000));
    assert_eq!(
        commands(&uneven, "slots_imbalanced"),
        [format!("redis-cluster-exporter plan rebalance {cluster}")]
    );
}

#[test]
fn one_line_before_the_commands_says_how_to_log_in_if_the_servers_need_that() {
    for needs_login in [true, false] {
        let checked = analyze_for(Operator { needs_login, ..Operator::default() }, &failed(healthy(), "m1"));

        let text = render_text([&checked.0].into_iter());
        let before_commands = text.split("$ ").next().unwrap();
        assert_eq!(before_commands.matches("REDISCLI_AUTH").count(), usize::from(needs_login), "{text}");
    }
}

#[test]
fn repair_gets_tls_addresses_so_that_no_password_is_sent_as_plain_text() {
    let mut analyzer = Analyzer::new();
    analyzer.setup.service.uses_tls = true;

    let promote = &commands(&analyzer.poll(&failed(healthy(), "m1")), "slots_uncovered")[0];

    assert!(promote.contains(" promote rediss://10.0.0.4:6379 --replaces rediss://"), "{promote}");
}

#[test]
fn reading_call_of_the_exporter_has_the_login_of_the_command_line() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    let flags = [("--cluster.username", "monitor"), ("--cluster.password-file", path)];
    let flags = flags.map(|(flag, value)| (flag.to_owned(), value.to_owned())).into();

    let config = load(&Sources { flags, seeds: vec!["10.0.0.1".into()], ..Sources::default() }).unwrap();
    let operator = Operator::clone(&config.clusters[0].operator);

    let checked = analyze_for(operator, &Cluster::healthy(2, 0).assign("m1", 0..=16000));

    let call =
        format!("plan rebalance 10.0.0.1:6379 --cluster.username monitor --cluster.password-file {path}");
    assert!(commands(&checked, "slots_imbalanced")[0].ends_with(&call));
}
