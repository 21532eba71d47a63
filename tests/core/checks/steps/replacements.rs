//! What stands in place of a step that the servers do not allow.

use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::service::Service;

use crate::checks::polls::{healthy, on_all};
use crate::checks::timeline::failed;
use common::scenario::{Analyzer, analyze, commands};
use common::simulated_cluster::Cluster;

fn without_config(cluster: Cluster) -> Cluster {
    let error = "ERR unknown command 'CONFIG', with args beginning with: 'GET'";
    on_all(cluster, |cluster, name| cluster.refuse(name, CommandId::ConfigGet, error))
}

#[test]
fn outage_of_a_managed_service_is_left_to_the_provider_and_is_no_test_failover() {
    let lose = |cluster: Cluster, name| cluster.kill(name).seen_by_all(name, FailureFlag::Pfail);
    let outages =
        [(lose(lose(healthy(), "m1"), "m2"), "quorum_lost"), (failed(healthy(), "m1"), "slots_uncovered")];

    for (cluster, code) in outages {
        let mut analyzer = Analyzer::new();
        analyzer.setup.service.service = Service::find("elasticache");

        let checked = analyzer.poll(&cluster);

        checked.assert_steps(code, &["AWS repairs the nodes."]);
        assert!(commands(&checked, code).is_empty());
    }
}

#[test]
fn setting_of_a_server_without_config_is_changed_in_its_file() {
    for (field, value) in [("maxmemory", "2147483648"), ("maxmemory_policy", "allkeys-lru")] {
        let checked = analyze(&without_config(healthy().info("r1", field, value)));

        let steps = checked.shown_steps("config_drift").concat();
        assert!(steps.contains(&format!("Write `{} ", field.replace('_', "-"))), "{steps}");
        let lines = commands(&checked, "config_drift").concat();
        assert!(!lines.contains("CONFIG"), "{lines}");
        assert!(!lines.contains("add-node"), "{lines}");
    }
}

#[test]
fn no_server_without_config_is_restarted_for_a_temporary_setting() {
    analyze(&without_config(failed(Cluster::healthy(3, 0), "m1")))
        .assert_steps("slots_uncovered", &["Copy the data directory", "Start"]);
}
