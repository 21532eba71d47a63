//! `hold` and `release`.

use super::harness::{Fault, Operator, all_settings, boot, setting};
use common::exporter::{CLUSTER, Exporter};
use common::real_servers::{Cluster, Standalone, await_that, cli, id, set};

const DELAY: &str = "repl-diskless-sync-delay";

#[test]
fn release_sets_back_what_hold_has_changed() {
    skip_without_server!();
    for fault in Fault::Killed.or_all() {
        let cluster = boot(Cluster::of(3, 0));
        let node = cluster.primary(0);
        let operator = Operator::new();
        set(&cluster, node, "repl-diskless-sync", "no");
        set(&cluster, node, DELAY, "7");
        set(&cluster, node, "repl-diskless-sync-max-replicas", "2");
        let before = all_settings(&cluster, node);
        let _broken = fault.apply(&cluster, cluster.primary(1));

        operator.run(&format!("hold {node}")).expect(4, "Add --yes");
        operator
            .run(&format!("hold {node} --dry-run"))
            .expect(0, "> CONFIG SET repl-diskless-sync-delay 860020007");
        assert_eq!(all_settings(&cluster, node), before);

        operator.run(&format!("hold {node} --yes")).expect(0, "holds back");
        let short_id = &id(&cluster, node)[..8];
        operator.run(&format!("hold {short_id} --seed {} --yes", cluster.primary(2))).expect(0, "holds back");
        assert_eq!(setting(&cluster, node, DELAY), "860020007");
        assert_eq!(setting(&cluster, node, "repl-diskless-sync"), "yes");

        operator.run(&format!("release {node} --yes")).expect(0, "allows full syncs again");
        assert_eq!(all_settings(&cluster, node), before);
        operator.run(&format!("release {node}")).expect(0, "does not hold back");

        // The hold of version 0.5.0 does not contain the old values.
        set(&cluster, node, DELAY, "86400");
        operator.run(&format!("release {node} --yes")).expect(0, "allows full syncs again");
        assert_eq!(setting(&cluster, node, DELAY), setting(&cluster, cluster.primary(2), DELAY));
    }
}

/// An exporter that waited for its slow poll would first show the steps for a broken link, and later ask to end a hold that is over.
#[test]
fn running_exporter_follows_a_hold_without_a_slow_poll() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1));
    let primary = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    await_that("the replica is in sync", || cluster.cli(replica, &["INFO"]).contains("link_status:up"));

    let exporter = Exporter::with_file(&format!(
        "poll: {{ slow_interval: 1h }}\nclusters: [{{ name: {CLUSTER}, seeds: ['{primary}'] }}]"
    ));
    exporter.fresh();
    let shows = |text: &str| exporter.get("/api/v1/clusters", "").unwrap().body.contains(text);

    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");
    // A replica that has followed another primary needs a full sync.
    let other = cluster.primary(1);
    set(&cluster, other, DELAY, "0");
    assert_eq!(cluster.cli(replica, &["CLUSTER", "REPLICATE", &id(&cluster, other)]), "OK");
    await_that("it has copied the other", || cluster.cli(replica, &["INFO"]).contains("link_status:up"));
    assert_eq!(cluster.cli(replica, &["CLUSTER", "REPLICATE", &id(&cluster, primary)]), "OK");
    await_that("the exporter names the hold", || shows("primary_holds_back_syncs"));

    operator.run(&format!("release {primary} --discard-keys --yes")).expect(0, "allows full syncs again");
    await_that("no finding names the hold", || !shows("holds_back_syncs") && !shows("syncs_held"));
}

#[test]
fn holds_a_server_that_is_in_no_cluster() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 0));
    let server = Standalone::start();
    let operator = Operator::new().with("REDISCLI_AUTH", "unused");
    let read_delay = || cli(&server.address, None, &["CONFIG", "GET", DELAY]);

    operator.run(&format!("hold {} --yes", server.address)).expect(0, "holds back");
    assert!(read_delay().ends_with("\n861000005"));

    let replica = Standalone::start();
    let (host, port) = server.address.split_once(':').unwrap();
    assert_eq!(cli(&replica.address, None, &["REPLICAOF", host, port]), "OK");
    await_that("the replica waits", || cli(&server.address, None, &["INFO"]).contains("wait_bgsave"));
    operator.run(&format!("release {} --yes", server.address)).expect(1, "its keys cannot be seen");

    let seed = cluster.primary(0);
    let release = format!("release {} --seed {seed} --user nobody --discard-keys --yes", server.address);
    operator.run(&release).expect(0, "again");
    assert!(read_delay().ends_with("\n5"));
}

#[test]
fn new_replica_of_a_holding_primary_is_announced_to_wait() {
    skip_without_server!();
    let mut cluster = boot(Cluster::of(3, 0));
    let new = cluster.add();
    let primary = cluster.primary(0);
    let operator = Operator::new();
    operator.run(&format!("hold {primary} --yes")).expect(0, "holds back");

    let added = operator.run(&format!("meet {primary} {new} --as-replica --yes"));

    added.expect(0, &format!("gets no keys until `repair release {primary}`"));
}
