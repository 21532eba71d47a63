//! Scripts that save to the same name each night, and that restore all shards into a new cluster.

use super::harness::{Client, Fault, Operator, await_info, boot, count_keys, write_keys};
use common::real_servers::{Cluster, await_that, set};
use common::released::unpack_release;

#[test]
fn files_of_all_shards_go_into_a_rebuilt_cluster() {
    skip_without_server!();
    let lost = boot(Cluster::of(3, 0));
    let rebuilt = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    let node = rebuilt.primary(0);
    let names = ["b", "c", "a"];

    for (shard, name) in names.into_iter().enumerate() {
        write_keys(&lost, lost.primary(shard), name, "", 5000);
        operator.run(&format!("save {} {name} --yes", lost.primary(shard))).expect(0, "Saved");
    }

    // The first shard owned this slot, and had no key in it.
    write_keys(&rebuilt, node, "f", "", 7);
    operator.run(&format!("restore b {node} --yes")).expect(1, "the 7 keys of this one");

    for is_old in [false, true] {
        if is_old {
            for name in names {
                operator.downgrade(name);
            }
        }
        for sources in [&names[..], &["-"; 3], &["b", "--each c,a"]] {
            rebuilt.all(&["FLUSHALL"]);
            for (source, name) in sources.iter().zip(names) {
                let call = format!("restore {source} {node} --yes");
                operator.run_with_input(&call, name).expect(0, "5,000 keys restored");
                operator.run_with_input(&call, name).expect(1, "the 5,000 keys of this one");
            }
            assert_eq!(count_keys(&rebuilt, node), 15_000);
        }
    }
}

#[test]
fn stream_without_stated_slots_stops_before_a_slot_with_keys() {
    skip_without_server!();
    let lost = boot(Cluster::of(3, 0));
    let other = boot(Cluster::of(1, 0));
    let operator = Operator::new();
    let node = other.primary(0);
    let mut client = Client::new(lost.primary(0));
    // Each key fills a batch.
    for command in ["CONFIG SET rdbcompression no", "SETRANGE {b} 2000000 x", "SETRANGE {f} 2000000 x"] {
        client.send(command);
    }

    operator.run(&format!("save {} keys --yes", lost.primary(0))).expect(0, "Saved 2 keys");
    operator.downgrade("keys");

    for tag in ["b", "f"] {
        other.all(&["FLUSHALL"]);
        write_keys(&other, node, tag, "", 7);

        let restore = operator.run_with_input(&format!("restore - {node} --yes"), "keys");

        restore.expect(1, "the 7 keys of this one");
        assert_eq!(other.cli(node, &["EXISTS", &format!("{{{tag}}}")]), "0");
    }
}

#[test]
fn save_takes_its_name_after_restarts_unless_the_keys_are_lost() {
    skip_without_server!();
    let cluster = boot(Cluster::of(3, 1).conf("appendonly yes\nappendfsync always"));
    let node = cluster.primary(0);
    let replica = cluster.replica(0);
    let operator = Operator::new();
    set(&cluster, replica, "cluster-replica-no-failover", "yes");
    write_keys(&cluster, node, "b", "", 10);
    await_that("the replica has the keys", || count_keys(&cluster, replica) == 10);
    await_info(&cluster, replica, "master_link_status", "up");

    let released = unpack_release("0.6.0").join("keys.resp");
    std::fs::copy(released, operator.path("primary")).unwrap();
    let save = format!("save --each {node},{replica} primary,replica --yes");
    operator.run(&save).expect(0, "kept as primary.earlier-");

    let broken = Fault::Killed.apply(&cluster, node);
    await_info(&cluster, replica, "master_link_status", "down");
    broken.bring_back();
    await_info(&cluster, replica, "master_link_status", "up");
    operator.run(&save).expect(0, "kept as replica.earlier-");

    let before = std::fs::read(operator.path("primary")).unwrap();
    Client::new(node).send("FLUSHALL");
    operator.run(&format!("save {node} primary --yes")).expect(1, "may have lost keys");
    assert_eq!(std::fs::read(operator.path("primary")).unwrap(), before);
    assert_eq!(std::fs::read_dir(operator.path("")).unwrap().count(), 6);
}
