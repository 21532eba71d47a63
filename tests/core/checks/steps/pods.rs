//! Steps for nodes that run in pods.

use redis_cluster_exporter::advice::{PROCEDURES_PAGE, ShellCommand};

use crate::checks::timeline::failed;
use crate::common::scenario::{analyze, commands, steps};
use crate::common::simulated_cluster::Cluster;

fn in_pods(mut cluster: Cluster) -> Cluster {
    for (index, name) in cluster.names().iter().enumerate() {
        cluster = cluster.hostname(name, &format!("redis-{index}.redis.shop.svc.cluster.local"));
    }
    cluster
}

fn list_commands(cluster: &Cluster, code: &str) -> Vec<ShellCommand> {
    steps(&analyze(cluster), code).into_iter().flat_map(|step| step.commands).collect()
}

#[test]
fn setting_is_kept_in_the_manifest_of_a_pod_and_elsewhere_with_a_caution() {
    let cluster = Cluster::healthy(3, 1);
    let risky =
        cluster.names().iter().fold(cluster, |it, name| it.setting(name, "cluster-node-timeout", "1000"));
    let on_hosts = list_commands(&risky, "config_risky");
    let rewrite = on_hosts.iter().find(|command| command.line.ends_with("CONFIG REWRITE")).unwrap();
    assert!(rewrite.comment.starts_with("Caution: with users in an included file"), "{rewrite:?}");
    let checked = analyze(&in_pods(risky));
    let lines = commands(&checked, "config_risky");
    assert!(!lines.is_empty() && !lines.join(" ").contains("REWRITE"), "{lines:?}");
    let texts = checked.shown_steps("config_risky");
    assert!(texts.len() == 2 && texts[1].starts_with("Write the change into the manifest"), "{texts:#?}");
}

#[test]
fn step_on_a_host_names_the_pod_and_its_volume() {
    let find_place = |cluster| list_commands(&failed(cluster, "r1"), "node_failed").pop().unwrap().comment;
    assert!(find_place(Cluster::healthy(3, 1)).starts_with("on the host of 10.0.0.4:6379"));
    let place = find_place(in_pods(Cluster::healthy(3, 1)));
    assert!(
        place.starts_with("pod redis-3 in namespace shop: Kubernetes starts it with its volume"),
        "{place}"
    );
}

#[test]
fn every_action_has_a_way_in_kubernetes() {
    let (_, table) = PROCEDURES_PAGE.split_once("| action | what to do | in Kubernetes |").unwrap();
    let rows = Vec::from_iter(table.lines().filter(|line| line.starts_with("| `")));
    assert!(rows.len() > 10 && rows.iter().all(|row| row.split(" | ").count() == 3), "{rows:#?}");
}

#[test]
fn step_that_keeps_a_pod_stopped_says_how() {
    let find = |cluster: Cluster| {
        let texts = analyze(&failed(failed(cluster, "m1"), "r1")).shown_steps("slots_uncovered");
        ["Keep `10.0.0.1:6379` (`redis-0`) from starting", "Do not start"]
            .map(|words| texts.iter().position(|text| text.contains(words)))
    };
    let [Some(how), Some(demand)] = find(in_pods(Cluster::healthy(3, 1))) else {
        panic!("a step is missing")
    };
    assert!(how < demand);
    assert_eq!(find(Cluster::healthy(3, 1))[0], None);
}
