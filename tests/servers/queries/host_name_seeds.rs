//! Seeds with host names: no poll waits for DNS, and the last known addresses are used while the DNS server fails.

use std::future::pending;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use common::dns_server::{Answer, DnsServer};
use common::fake_cluster::Served;
use common::fake_node::{FakeNode, Fault, answers};
use common::simulated_cluster::Cluster;
use common::web;
use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::QueryError;
use rce_config::{self as config, Credentials, Poll, Secret};
use rce_polling::poll::{Poller, PollerContext};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::time::timeout;

/// Time limit of every step; reached only when something hangs.
const TIMEOUT: Duration = Duration::from_secs(60);

const HOUR: Duration = Duration::from_secs(3600);

/// Poll settings without a time limit that a test could reach. Every poll resolves host names.
const NO_TIME_LIMIT: Poll = Poll {
    interval: HOUR,
    timeout: HOUR,
    slow_interval: Duration::ZERO,
    sweep_interval: HOUR,
    concurrency: 64,
};

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// A single thread for blocking calls, so that the test hangs if one of them blocks.
fn runtime() -> Runtime {
    Builder::new_current_thread().max_blocking_threads(1).enable_all().build().unwrap()
}

/// A poll loop for a cluster with these host names as seeds.
fn poller(server: &DnsServer, name: &str, seeds: &[&str], port: u16, poll: Poll) -> Poller {
    let seeds = seeds.iter().map(|host| Target::Tcp(Address::new(host, port))).collect();
    let password = Some(Secret::Value(Served::password().into()));
    let credentials = Credentials { password, ..Credentials::default() };
    let cluster = config::Cluster { name: name.into(), seeds, credentials, ..common::node_client::cluster() };
    let context = PollerContext { resolver: Some(server.resolver()), ..PollerContext::default() };
    Poller::new(&Arc::new(cluster), poll, History::default(), context)
}

async fn poll(poller: &mut Poller) -> PollResult {
    timeout(TIMEOUT, poller.poll()).await.expect("a poll that waits for nothing")
}

/// Runs the poll loop and sends its results to `publisher`.
fn run(mut poller: Poller, publisher: watch::Sender<Option<Arc<PollResult>>>) {
    let publish = move |result, _: &History| drop(publisher.send_replace(Some(Arc::new(result))));
    tokio::spawn(async move { poller.run(publish, pending()).await });
}

fn port(served: &Served, node: &str) -> u16 {
    served.node(node).address().port
}

#[test]
fn polls_do_not_wait_for_unanswered_host_names() {
    let served = Served::start(Cluster::healthy(3, 1));
    runtime().block_on(async {
        let server = DnsServer::start().await;
        // The resolver asks a silent server again, by default after five seconds.
        server.write_resolv_conf("nameserver 127.0.0.1\noptions timeout:30\n");
        let dead = ["dead-1", "dead-2", "dead-3", "dead-4"];
        for name in &dead {
            server.answer(name, Answer::Held(vec![LOOPBACK]));
        }
        server.point("redis", "127.0.0.1");
        let seeds = [&dead[..], &["redis"]].concat();
        let mut poller = poller(&server, "test", &seeds, port(&served, "m1"), NO_TIME_LIMIT);

        let polls = async {
            while server.count_lookups("redis") < 5 {
                assert_eq!(poll(&mut poller).await.view.count_reachable(), 6);
                // Long enough in all for the resolver to send its datagrams again.
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        };
        timeout(TIMEOUT, polls).await.expect("the name is resolved again");

        assert_eq!(server.count_lookups("dead-1"), 1, "queried again while unanswered");
    });
}

#[test]
fn unresolved_host_name_is_reported_with_the_reason() {
    runtime().block_on(async {
        let server = DnsServer::start().await;
        server.answer("silent", Answer::Silent);
        server.write_resolv_conf("nameserver 127.0.0.1\noptions timeout:30\n");
        // The poll waits so long for the silent name; the other one has to be answered meanwhile.
        let limited = Poll { timeout: Duration::from_secs(5), ..NO_TIME_LIMIT };
        let mut poller =
            poller(&server, "test", &["unknown", "silent"], 7000, limited).with_complete_first_poll();

        let result = poll(&mut poller).await;

        let errors: Vec<_> =
            result.view.failed_seeds.iter().map(|it| (it.target.to_string(), &it.error)).collect();
        let is = |at: usize, seed: &str, reason: &str| {
            let QueryError::Resolve { text, .. } = errors[at].1 else { return false };
            errors[at].0 == seed && text.contains(reason)
        };
        assert!(
            is(0, "unknown:7000", "does not exist") && is(1, "silent:7000", "no answer yet"),
            "{errors:?}"
        );
        assert_eq!(result.view.query_errors.len(), 2, "failures are counted by kind");
    });
}

#[test]
fn last_known_addresses_are_used_while_dns_fails() {
    let served = Served::start(Cluster::healthy(3, 1));
    runtime().block_on(async {
        let server = DnsServer::start().await;
        server.point("redis", "127.0.0.1");
        let mut poller = poller(&server, "test", &["redis"], port(&served, "m1"), NO_TIME_LIMIT);
        assert_eq!(poll(&mut poller).await.view.count_reachable(), 6);

        server.answer("redis", Answer::ServFail);
        for name in served.names() {
            served.node(&name).set_fault(Fault::Refuse);
        }
        for _ in 0..3 {
            assert_eq!(poll(&mut poller).await.view.count_reachable(), 0);
        }

        for name in &served.names() {
            served.node(name).clear_fault();
        }
        // The fake nodes need a moment to listen again.
        while poll(&mut poller).await.view.count_reachable() < 6 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
}

#[test]
fn changed_address_of_a_host_name_is_used_when_no_node_replies() {
    runtime().block_on(async {
        let server = DnsServer::start().await;
        let old = FakeNode::healthy().password(Served::password()).spawn().await;
        let port = old.address().port;
        let new = FakeNode::healthy().password(Served::password());
        let new = new.spawn_at(&format!("127.0.0.2:{port}")).await;
        server.point("redis", "127.0.0.1");
        // A cluster of one node, which goes on announcing its old address.
        let replies = answers(&Cluster::healthy(1, 0).at("m1", &old.address()).replies()[0]);
        old.set_replies(replies.clone());
        new.set_replies(replies);

        let mut poller = poller(&server, "test", &["redis"], port, NO_TIME_LIMIT);
        assert_eq!(poll(&mut poller).await.view.count_reachable(), 1);

        old.set_fault(Fault::Refuse);
        assert_eq!(poll(&mut poller).await.view.count_reachable(), 0);

        server.point("redis", "127.0.0.2");
        while poll(&mut poller).await.view.count_reachable() == 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        assert!(new.connections() > 0);
    });
}

#[test]
fn clusters_with_unresolved_names_do_not_delay_others() {
    let served = Served::start(Cluster::healthy(3, 1));
    let runtime = runtime();
    runtime.block_on(async {
        let server = DnsServer::start().await;
        let often =
            Poll { interval: Duration::from_millis(200), timeout: Duration::from_secs(2), ..NO_TIME_LIMIT };
        let mut publishers = Vec::new();
        for cluster in 0..60 {
            let name = format!("dead-{cluster}");
            let seeds = [1, 2, 3].map(|seed| format!("{name}-{seed}"));
            for seed in &seeds {
                server.answer(seed, Answer::Silent);
            }
            let poller = poller(&server, &name, &seeds.each_ref().map(|seed| &**seed), 7000, often);
            let publisher = watch::Sender::new(None);
            publishers.push(publisher.subscribe());
            run(poller, publisher);
        }

        server.point("redis", "127.0.0.1");
        let mut http = web::start(&["test"], web::limits(), false).await;
        let publisher = http.results.remove(0);
        let mut results = publisher.subscribe();
        let patient = Poll { timeout: TIMEOUT, ..often };
        let poller = poller(&server, "test", &["redis"], port(&served, "m1"), patient);
        run(poller, publisher);

        for _ in 0..20 {
            timeout(TIMEOUT, results.changed()).await.expect("the next result").unwrap();
            assert_eq!(results.borrow_and_update().as_ref().unwrap().view.count_reachable(), 6);
            let one = timeout(TIMEOUT, tokio::task::spawn_blocking(|| 1)).await.expect("a free thread");
            assert_eq!(one.unwrap(), 1);
            assert!(web::get(&http, "/metrics").await.text().contains("rediscluster_up{"));
        }

        for mut results in publishers {
            let first = timeout(TIMEOUT, results.wait_for(Option::is_some)).await;
            let result = first.expect("a result without any node").unwrap().clone().unwrap();
            assert_eq!(result.view.failed_seeds.len(), 3);
            assert!(result.view.failed_seeds.iter().all(|it| it.error.kind() == "resolve"));
        }
    });
    runtime.shutdown_background();
}
