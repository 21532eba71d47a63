//! A cluster whose nodes all have new addresses.

use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::FailureFlag;

use common::scenario::{analyze, commands, evidence};
use common::simulated_cluster::Cluster;

/// All nodes have new addresses, and only know their own.
fn moved(cluster: &Cluster) -> Cluster {
    let names = cluster.names();
    let mut moved = cluster.clone();
    for name in &names {
        let old = cluster.address(name);
        let new = Address::new(&old.host.replace("10.0.", "10.7."), 6379);
        moved = moved.at(name, &new);

        for viewer in names.iter().filter(|viewer| *viewer != name) {
            moved = moved.told(viewer, name, |row| {
                row.address = Some(old.clone());
                row.health = FailureFlag::Pfail;
                row.link_up = false;
            });
        }
    }
    moved
}

#[test]
fn cluster_meet_is_recommended_when_all_nodes_have_new_addresses() {
    let before = Cluster::healthy(3, 1);
    let after = moved(&before);

    let checked = analyze(&after);

    let finding = checked.finding("address_lost");
    let old = before.address("m3");
    let new = after.address("m3");
    assert!(evidence(finding, "old_addresses").contains(&format!("{new}: {old} at 5 peers")), "{finding:#?}");
    assert_eq!(
        checked.unknown("quorum_lost"),
        "3 live voting primaries have new addresses: see address_lost"
    );

    let commands = commands(&checked, "address_lost");
    let [meet] = &commands[..] else { panic!("{commands:#?}") };
    assert!(meet.contains(" repair meet "), "{meet}");
    assert!(after.names().iter().all(|name| meet.contains(&format!(" {} ", after.address(name)))), "{meet}");

    let report = rce_output::status::check_report::render_text([&checked.0].into_iter());
    assert!(!report.contains("Repair the network"), "{report}");
    assert!(!report.contains("are cut off from the others"), "{report}");

    // A primary that is really gone counts as missing.
    let two_dead = after.clone().kill("m1").kill("m2");
    assert!(!analyze(&two_dead).findings("quorum_lost").is_empty());

    // Nodes with two addresses that are connected are fine.
    let mut connected = before.clone();
    for viewer in before.names() {
        if viewer != "m1" {
            connected = connected.told(&viewer, "m1", |row| row.address = Some(old.clone()));
        }
    }
    assert!(analyze(&connected).findings("address_lost").is_empty());
}

#[test]
fn node_that_still_lists_its_old_address_is_shown_with_the_new_one() {
    let before = Cluster::healthy(3, 1);
    let mut cluster = moved(&before);
    for name in &before.names() {
        cluster = cluster.told(name, name, |row| row.address = Some(before.address(name)));
    }

    let checked = analyze(&cluster);

    let step = &checked.shown_steps("address_lost")[0];
    assert!(step.contains("`10.7.0."), "{step}");
    assert!(!step.contains("10.0.0."), "{step}");

    let finding = &checked.findings("node_suspected")[0];
    assert!(finding.summary().contains("10.0.0.1:6379 (replies at 10.7.0.1:6379)"), "{finding:#?}");
    assert_eq!(*finding.subject.nodes[0], *"10.0.0.1:6379");
}
