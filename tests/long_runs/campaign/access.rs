//! The minimal ACL for a real server: it accepts the generated line, allows every command of the exporter, and denies
//! everything else.

use rce_output::generators::{ACL_SERVERS, acl_line};

use common::exporter::Exporter;
use common::real_servers::{Cluster, available, cli, server};

/// Creates the user `monitor` with the password `pw` and the recommended rights on all nodes. Older servers do not know the
/// newer commands, so it tries each ACL line. Returns the name of the servers that the last accepted line is written for.
pub(crate) fn add_monitor(cluster: &Cluster) -> &'static str {
    let mut taken = None;
    for (servers, since) in ACL_SERVERS {
        let line = acl_line(since).replace(">YOUR PASSWORD", ">pw");
        let words: Vec<_> = line.split_whitespace().collect();
        let is_accepted = cluster.nodes().iter().all(|node| cluster.cli(node, &words) == "OK");
        if is_accepted {
            taken = Some(servers);
        }
    }

    taken.expect("the server accepts a line")
}

#[test]
fn minimal_acl_allows_all_commands_of_the_exporter_and_no_others() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 0).boot();
    let first = cluster.primary(0);
    let taken = add_monitor(&cluster);

    let file = format!(
        "poll: {{ slow_interval: 1s, sweep_interval: 1s }}\nclusters: [{{ name: e2e, seeds: [\"redis://monitor:pw@{first}\"] }}]\n"
    );
    let exporter = Exporter::with_file(&file);

    exporter.until("all nodes reply and their keys are counted", |s| {
        s.find("rediscluster_nodes_reachable", &[]) == Some(3.0)
            && s.find("rediscluster_check_unknown", &[("check", "orphaned_keys")]) == Some(0.0)
    });

    // For an open slot the exporter counts the keys.
    let to = cluster.cli(cluster.primary(1), &["CLUSTER", "MYID"]);
    assert_eq!(cluster.cli(first, &["CLUSTER", "SETSLOT", "0", "MIGRATING", &to]), "OK");
    exporter.until("the open slot is reported", |s| {
        s.find("rediscluster_check_firing", &[("check", "migration_stalled")]) == Some(1.0)
    });
    exporter.fresh();

    let log = cluster.cli(first, &["ACL", "LOG"]);
    let refused: Vec<_> = log
        .lines()
        .zip(log.lines().skip(1))
        .filter(|(key, command)| {
            *key == "object" && !["cluster|migration", "acl|users", "slowlog|get"].contains(command)
        })
        .collect();
    assert!(refused.is_empty(), "{taken:?}: {refused:?}");

    for words in [
        &["GET", "{06S}"][..],
        &["SET", "{06S}", "1"],
        &["CONFIG", "SET", "maxmemory", "1"],
        &["CLUSTER", "RESET"],
    ] {
        let login = ["--user", "monitor", "--pass", "pw", "--no-auth-warning"];
        let reply = cli(first, None, &[&login[..], words].concat());
        assert!(reply.starts_with("NOPERM"), "{words:?}: {reply}");
    }
}
