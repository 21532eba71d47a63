//! A client that follows the cluster's directions arrives.

use proptest::prelude::*;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_view::ENDPOINT_TYPE;

use super::Timeline;
use common::simulated_cluster::{Cluster, Link};

const OWNERS: [&str; 3] = ["m1", "m2", "m3"];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn address_is_lost_exactly_if_an_endpoint_leads_nowhere(
        endpoint_type in prop::sample::select(&["ip", "hostname", "unknown-endpoint"][..]),
        has_name in prop::array::uniform3(prop::bool::weighted(0.8)),
        ports in prop::array::uniform3(7000..7005_u16),
    ) {
        let mut cluster = Cluster::healthy(3, 0);
        for (index, name) in OWNERS.into_iter().enumerate() {
            let address = Address::new(&cluster.address(name).host, ports[index]);
            cluster = cluster.at(name, &address).setting(name, ENDPOINT_TYPE, endpoint_type);
            if has_name[index] {
                cluster = cluster.hostname(name, name);
            }
        }

        let is_lost = match endpoint_type {
            "hostname" => has_name.contains(&false),
            "unknown-endpoint" => ports[0] == ports[1] || ports[..2].contains(&ports[2]),
            _ => false,
        };

        let checked = Timeline::new().poll(&cluster, 1);

        prop_assert_eq!(checked.firing().contains(&"address_lost"), is_lost);
    }
}

#[test]
fn announced_address_that_replicas_do_not_reach_is_lost_although_a_peer_has_the_old_one() {
    let cluster =
        Cluster::healthy(3, 1)
            .setting("m1", "cluster-announce-ip", "10.9.9.9")
            .told("m1", "m1", |row| row.address = Some(Address::new("10.9.9.9", 6379)));
    assert!(Timeline::new().poll(&cluster, 1).is_clear("address_lost"));

    let checked = Timeline::new().poll(&cluster.link("r1", Link::Down { seconds: 9 }), 1);
    assert_eq!(checked.finding("address_lost").situation, "wrong_announced_address");
}
