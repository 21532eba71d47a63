//! One call with `--each` works on several nodes.

use super::harness::{Fault, Operator, boot, count_keys, setting, write_keys};
use common::real_servers::{Cluster, await_that};

const DELAY: &str = "repl-diskless-sync-delay";

fn boot_filled() -> Cluster {
    let cluster = boot(Cluster::of(3, 0));
    for (shard, tag) in ["b", "c", "a"].into_iter().enumerate() {
        write_keys(&cluster, cluster.primary(shard), tag, "", 500);
    }
    cluster
}

#[test]
fn node_that_fails_is_named_and_the_others_do_not_wait_for_it() {
    skip_without_server!();
    let cluster = boot_filled();
    let operator = Operator::new();
    let [dead, one, other] = [0, 1, 2].map(|shard| cluster.primary(shard));
    let _broken = Fault::Killed.apply(&cluster, dead);
    await_that("the cluster is down", || {
        [one, other].iter().all(|node| cluster.cli(node, &["CLUSTER", "INFO"]).contains("state:fail"))
    });

    let printed = operator
        .run(&format!("save --each {dead},{one},{other} a,b,c --yes"))
        .expect(1, &format!("Done for 2 of 3. Failed: {dead}."));
    let last_success = printed.rfind("Saved 500 keys").unwrap();
    let failure = printed.find(&format!("[{dead}] Failed")).unwrap();
    assert!(last_success < failure, "{printed}");

    for node in [one, other] {
        assert_eq!(cluster.cli(node, &["FLUSHALL"]), "OK");
    }
    // Both restores need the same temporary setting.
    operator.run(&format!("restore --each a,b,c {one} --yes")).expect(1, "Done for 2 of 3. Failed: a.");

    assert_eq!([one, other].map(|node| count_keys(&cluster, node)), [500; 2]);
    assert_eq!([one, other].map(|node| setting(&cluster, node, "cluster-require-full-coverage")), ["yes"; 2]);
}

#[test]
fn only_three_restores_send_keys_at_once() {
    skip_without_server!();
    let cluster = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    let node = cluster.primary(0);
    let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
    for name in names {
        write_keys(&cluster, node, name, "", 10);
        operator.run(&format!("save {node} {name} --yes")).expect(0, "Saved 10 keys");
        cluster.all(&["FLUSHALL"]);
    }

    cluster.all(&["CLIENT", "PAUSE", "600000", "WRITE"]);
    let running = operator.start(&format!("restore --each {} {node} --yes", names.join(",")));
    let count_blocked = || cluster.number(node, &["INFO"], "blocked_clients");
    await_that("restores wait for the server", || count_blocked() >= 3.0);
    let mut most = 0.0;
    for _ in 0..20 {
        most = f64::max(most, count_blocked());
    }

    cluster.all(&["CLIENT", "UNPAUSE"]);
    running.wait().expect(0, "Done for 8 of 8.");
    assert_eq!(most, 3.0);
    assert_eq!(count_keys(&cluster, node), 80);
}

#[test]
fn one_answer_decides_for_all_nodes() {
    skip_without_server!();
    let cluster = boot_filled();
    let operator = Operator::new();
    let nodes = [0, 1, 2].map(|shard| cluster.primary(shard));
    let list = nodes.join(",");
    let read_delays = || nodes.map(|node| setting(&cluster, node, DELAY));
    let call = format!("hold --each {list}");
    let before = read_delays();

    operator.run(&format!("{call} --dry-run")).expect(0, "Would go on for 3 of 3.");
    operator.run(&call).expect(4, "Add --yes");

    let mut question = operator.start_until_question(&call);
    question.answer("n");
    question.wait().expect(1, "Done for 0 of 3.");
    assert_eq!(read_delays(), before);

    let printed = operator.start_until_question(&call).agree().expect(0, "Done for 3 of 3.");
    let last_plan = printed.rfind("Hold back the").unwrap();
    let prompt = printed.find("[y/N]").unwrap();
    assert!(last_plan < prompt, "{printed}");
    assert!(read_delays().iter().all(|delay| delay.len() == 9));

    operator.run(&format!("release --each {list} --yes")).expect(0, "Done for 3 of 3.");
    assert_eq!(read_delays(), before);
}

#[test]
fn node_of_another_cluster_is_refused() {
    skip_without_server!();
    let cluster = boot_filled();
    let other = boot_filled();
    let operator = Operator::new();
    let own = cluster.primary(0);
    let foreign = other.primary(0);
    let before = setting(&other, foreign, DELAY);

    operator.run(&format!("hold --each {own},{foreign} --yes")).expect(1, &format!("Failed: {foreign}."));
    assert_eq!(setting(&other, foreign, DELAY), before);
}
