//! Steps for nodes that run in pods.

use rce_cluster::model::cluster_nodes::FailureFlag::Fail;
use rce_diagnosis::advice::{PROCEDURES_PAGE, ShellCommand};
use rce_output::status::check_report::render_text;

use crate::checks::polls::on_all;
use crate::checks::timeline::{Timeline, failed};
use common::scenario::{CheckedPoll, analyze, commands, steps};
use common::simulated_cluster::Cluster;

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
    let risky = on_all(Cluster::healthy(3, 1), |it, name| it.setting(name, "cluster-node-timeout", "1000"));

    let on_hosts = list_commands(&risky, "config_risky");
    let rewrite = on_hosts.iter().find(|command| command.line.ends_with("CONFIG REWRITE")).unwrap();
    assert!(rewrite.comment.starts_with("Caution: with users in an included file"), "{rewrite:?}");

    let checked = analyze(&in_pods(risky));
    let lines = commands(&checked, "config_risky");
    assert!(!lines.is_empty(), "{lines:?}");
    assert!(!lines.join(" ").contains("REWRITE"), "{lines:?}");

    let texts = checked.shown_steps("config_risky");
    assert_eq!(texts.len(), 2, "{texts:#?}");
    assert!(texts[1].starts_with("Write the change into the manifest"), "{texts:#?}");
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
fn start_of_a_pod_names_the_log_of_its_previous_container() {
    let texts = analyze(&failed(in_pods(Cluster::healthy(3, 1)), "r1")).shown_steps("node_failed");

    let start = texts.iter().find(|text| text.starts_with("Start")).unwrap();
    assert!(start.contains("If the server exits again, read `kubectl logs --previous`"), "{start}");
}

#[test]
fn every_action_has_a_way_in_kubernetes() {
    let (_, table) = PROCEDURES_PAGE.split_once("| action | what to do | in Kubernetes |").unwrap();
    let rows = Vec::from_iter(table.lines().filter(|line| line.starts_with("| `")));

    assert!(rows.len() > 10, "{rows:#?}");
    assert!(rows.iter().all(|row| row.split(" | ").count() == 3), "{rows:#?}");
}

#[test]
fn step_that_keeps_a_pod_stopped_says_how() {
    let find = |cluster: Cluster| {
        let cluster = on_all(cluster, |it, name| {
            it.setting(name, "save", if name.starts_with('r') { "3600 1" } else { "" })
        });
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

fn print_report(checked: &CheckedPoll) -> String {
    let text = render_text([&checked.0].into_iter());
    println!("{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn remove_pods(mut cluster: Cluster, names: &[&str]) -> Cluster {
    for name in names {
        cluster = cluster.hang(name).seen_by_all(name, Fail);
    }
    cluster
}

#[test]
fn stateful_set_is_scaled_up_only_if_its_last_pods_are_silent() {
    let scale = "kubectl scale statefulset redis --namespace shop --current-replicas";
    // The silent nodes, and the end of the command if there is one.
    let cases =
        [(&["r3"][..], Some("5 --replicas 6")), (&["r2", "r3"], Some("4 --replicas 6")), (&["r2"], None)];

    for (names, sizes) in cases {
        let text = print_report(&analyze(&remove_pods(in_pods(Cluster::healthy(3, 1)), names)));

        let command = format!("{scale} {}", sizes.unwrap_or_default());
        assert_eq!(text.matches(&command).count(), usize::from(sizes.is_some()));
    }

    let stopped = failed(in_pods(Cluster::healthy(3, 1)), "r3");
    assert!(!print_report(&analyze(&stopped)).contains(scale));
}

#[test]
fn shard_that_was_scaled_away_comes_back_although_its_pods_have_no_names() {
    let mut cluster = Cluster::healthy(3, 1);
    for (index, name) in ["m1", "m2", "r1", "r2"].into_iter().enumerate() {
        cluster = cluster.hostname(name, &format!("redis-{index}.redis.shop.svc"));
    }

    let text = print_report(&analyze(&remove_pods(cluster, &["m3", "r3"])));

    let (regular, last_resort) = text.split_once("Last resort").unwrap();
    assert!(regular.contains("--current-replicas 4 --replicas 6"));
    assert!(last_resort.contains("keep its volume claims"));
}

#[test]
fn empty_server_replaces_a_failed_node_only_if_it_runs_in_its_pod() {
    // The node that is gone, the pod of the empty server, and the command that lets it join.
    for (gone, pod, command) in [
        ("r1", "redis-3", Some("repair meet 10.0.0.1:6379 redis-3 --as-replica")),
        ("m1", "redis-0", Some("repair meet 10.0.0.4:6379 redis-0 --as-replica")),
        ("r1", "redis-6", None),
    ] {
        let mut timeline = Timeline::new();
        let healthy = in_pods(Cluster::healthy(3, 1));
        timeline.poll(&healthy, 2);

        let lost = remove_pods(healthy, &[gone]);
        let lost = if gone == "m1" { lost.promote("r1") } else { lost };
        let cluster = lost.join("new").strangers(&["new"]);
        let replies = timeline.advance(&cluster).replies();
        let host_name = format!("{pod}.redis.shop.svc.cluster.local");
        timeline.analyzer.history.add_host_names(cluster.id("new"), vec![host_name]);

        let text = print_report(&CheckedPoll(timeline.analyzer.analyze_without_replays(&replies)));

        assert_eq!(text.contains("Bring back"), command.is_none());
        if let Some(line) = command {
            assert!(text.contains(line));
            assert!(text.contains(&format!("repair forget {}", cluster.id(gone))));
        }
    }
}

#[test]
fn pods_that_are_all_gone_get_time_to_come_back() {
    let mut timeline = Timeline::new();
    let healthy = in_pods(Cluster::healthy(3, 1));
    timeline.poll(&healthy, 2);
    let gone = on_all(healthy, Cluster::hang);

    let texts = timeline.poll(&gone, 2).shown_steps("cluster_unreachable");

    assert!(texts[1].starts_with("Wait for the pods"), "{texts:#?}");
    assert!(!texts.concat().contains("kubectl delete"), "{texts:#?}");
}
