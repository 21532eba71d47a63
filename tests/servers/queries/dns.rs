//! Host names are resolved as resolv.conf and the hosts file say, also when DNS servers fail or do not respond.

use std::net::{IpAddr, Ipv4Addr};

use common::dns_server::{Answer, DnsServer};
use rce_cluster::model::address::Address;
use rce_cluster::model::errors::QueryError;
use rce_polling::dns::Resolver;

/// The addresses of a host, or the text of the error.
async fn resolve(resolver: &Resolver, host: &str) -> Result<Vec<String>, String> {
    let found = resolver.resolve(&Address::new(host, 7000)).await;
    let text = |error| match error {
        QueryError::Resolve { host: named, text } if named == host => text,
        other => panic!("{other:?}"),
    };
    let found = found.map_err(text)?;
    assert!(found.iter().all(|address| address.port() == 7000));
    Ok(found.iter().map(|address| address.ip().to_string()).collect())
}

fn addresses(ips: &[&str]) -> Result<Vec<String>, String> {
    Ok(ips.iter().map(|ip| (*ip).to_owned()).collect())
}

#[tokio::test]
async fn finds_the_addresses_of_both_ip_versions() {
    let server = DnsServer::start().await;
    let ips = ["fd00::1", "10.0.0.1", "10.0.0.2", "10.0.0.1"];
    server.answer("redis.example", Answer::Addresses(ips.map(|ip| ip.parse().unwrap()).to_vec()));
    let resolver = server.resolver();

    assert_eq!(resolve(&resolver, "redis.example").await, addresses(&["10.0.0.1", "10.0.0.2", "fd00::1"]));
    assert_eq!(
        resolve(&resolver, "10.9.9.9").await,
        addresses(&["10.9.9.9"]),
        "an IP address needs no query"
    );
}

#[tokio::test]
async fn tries_search_domains_in_the_order_of_resolv_conf() {
    let server = DnsServer::start().await;
    server.write_resolv_conf("nameserver 127.0.0.1\nsearch prod.svc svc\noptions ndots:2\n");
    server.point("redis-0.svc", "10.0.0.1");
    server.point("a.b.example", "10.0.0.2");
    let resolver = server.resolver();

    assert_eq!(resolve(&resolver, "redis-0").await, addresses(&["10.0.0.1"]));
    assert_eq!(server.questions(), ["redis-0.prod.svc", "redis-0.svc"]);

    assert_eq!(resolve(&resolver, "a.b.example").await, addresses(&["10.0.0.2"]));
    assert_eq!(
        server.questions(),
        ["a.b.example"],
        "a name with enough dots is queried first without a search domain"
    );

    assert_eq!(resolve(&resolver, "redis-0.svc.").await, addresses(&["10.0.0.1"]));
    assert_eq!(server.questions(), ["redis-0.svc"], "a name that ends with a dot has no search domain");

    assert!(resolve(&resolver, "x.y").await.is_err());
    assert_eq!(server.questions(), ["x.y.prod.svc", "x.y.svc", "x.y"]);
}

#[tokio::test]
async fn tries_the_next_search_domain_after_a_server_failure() {
    let server = DnsServer::start().await;
    server.write_resolv_conf("nameserver 127.0.0.1\nsearch broken svc\n");
    server.answer("redis-0.broken", Answer::ServFail);
    server.point("redis-0.svc", "10.0.0.1");

    assert_eq!(resolve(&server.resolver(), "redis-0").await, addresses(&["10.0.0.1"]));
}

#[tokio::test]
async fn reports_why_a_name_has_no_address() {
    let server = DnsServer::start().await;
    server.write_resolv_conf("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n");
    server.answer("broken", Answer::ServFail);
    server.answer("silent", Answer::Silent);
    server.answer("empty", Answer::Addresses(Vec::new()));
    let resolver = server.resolver();

    for (name, reason) in [
        ("unknown", "the name does not exist"),
        ("empty", "has no address"),
        ("broken", "Server Failure"),
        ("silent", "timed out"),
    ] {
        let text = resolve(&resolver, name).await.unwrap_err();
        assert!(text.contains(reason), "{name}: {text}");
    }
}

#[tokio::test]
async fn queries_the_next_server_only_after_a_failure() {
    let first = DnsServer::start().await;
    let second = DnsServer::start_beside(&first, "127.0.0.2").await;
    first.write_resolv_conf("nameserver 127.0.0.1\nnameserver 127.0.0.2\noptions timeout:1\n");
    for name in ["inside", "broken", "silent"] {
        second.point(name, "10.0.0.2");
    }
    first.point("inside", "10.0.0.1");
    first.answer("broken", Answer::ServFail);
    first.answer("silent", Answer::Silent);
    let resolver = first.resolver();

    // An internal and a public server may have different addresses for the same name.
    assert_eq!(resolve(&resolver, "inside").await, addresses(&["10.0.0.1"]));
    assert_eq!(second.questions(), [""; 0]);

    assert_eq!(resolve(&resolver, "broken").await, addresses(&["10.0.0.2"]));
    assert_eq!(resolve(&resolver, "silent").await, addresses(&["10.0.0.2"]));
}

#[tokio::test]
async fn repeats_a_truncated_query_over_tcp() {
    let server = DnsServer::start().await;
    let pods: Vec<IpAddr> = (1..=100).map(|pod| Ipv4Addr::new(10, 0, 0, pod).into()).collect();
    server.answer("headless", Answer::Addresses(pods));

    assert_eq!(resolve(&server.resolver(), "headless").await.unwrap().len(), 100);
    assert_eq!(server.over_tcp(), 1);
}

#[tokio::test]
async fn finds_ipv4_addresses_when_ipv6_queries_are_dropped() {
    let server = DnsServer::start().await;
    server.write_resolv_conf("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n");
    server.answer("redis", Answer::OnlyIpv4(vec![Ipv4Addr::new(10, 0, 0, 1).into()]));

    assert_eq!(resolve(&server.resolver(), "redis").await, addresses(&["10.0.0.1"]));
}

#[tokio::test]
async fn hosts_file_precedes_dns_and_changes_apply_immediately() {
    let server = DnsServer::start().await;
    server.point("redis", "10.0.0.1");
    server.write_hosts("# redis\n127.0.0.9 Redis.prod redis # ours\n::9 redis\nx redis\n");
    let resolver = server.resolver();

    assert_eq!(resolve(&resolver, "redis").await, addresses(&["127.0.0.9", "::9"]));
    assert_eq!(resolve(&resolver, "redis.PROD.").await, addresses(&["127.0.0.9"]));
    assert_eq!(server.questions(), [""; 0]);

    std::fs::write(server.path("hosts"), b"# K\xf6ln\r\n127.0.0.8 redis\r\n").unwrap();
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["127.0.0.8"]));

    std::fs::remove_file(server.path("hosts")).unwrap();
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.1"]));
    assert_eq!(resolve(&resolver, "localhost").await, addresses(&["127.0.0.1", "::1"]));
}

#[tokio::test]
async fn changes_of_dns_and_resolv_conf_apply_immediately() {
    let server = DnsServer::start().await;
    let other = DnsServer::start_beside(&server, "127.0.0.2").await;
    let resolver = server.resolver();

    assert!(resolve(&resolver, "redis").await.is_err());

    server.point("redis", "10.0.0.1");
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.1"]), "a missing name was cached");

    server.point("redis", "10.0.0.2");
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.2"]));

    other.point("redis", "10.0.0.3");
    server.write_resolv_conf("nameserver 127.0.0.2\n");
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.3"]));

    for broken in ["nameserver x\nnonsense\noptions ndots:x\n", ""] {
        server.write_resolv_conf(broken);
        assert_eq!(
            resolve(&resolver, "redis").await,
            addresses(&["10.0.0.2"]),
            "without a valid nameserver the default is 127.0.0.1: {broken:?}"
        );
    }

    std::fs::remove_file(server.path("resolv.conf")).unwrap();
    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.2"]));
}

#[tokio::test]
async fn unanswered_queries_do_not_delay_other_names() {
    let server = DnsServer::start().await;
    server.point("redis", "10.0.0.1");
    let resolver = server.resolver();

    let mut dead = tokio::task::JoinSet::new();
    for number in 0..200 {
        let name = format!("dead-{number}");
        server.answer(&name, Answer::Held(vec![Ipv4Addr::LOCALHOST.into()]));
        let resolver = std::sync::Arc::clone(&resolver);
        dead.spawn(async move { resolve(&resolver, &name).await });
    }
    tokio::task::yield_now().await;

    assert_eq!(resolve(&resolver, "redis").await, addresses(&["10.0.0.1"]));
}
