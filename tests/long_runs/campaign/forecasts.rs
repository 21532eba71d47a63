//! Memory and connections that grow on real servers. A forecast needs half an hour, so each poll counts as a minute.

use std::net::TcpStream;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{Snapshots, analyze_snapshots};
use rce_polling::poll::{Poller, PollerContext, analysis_settings};
use rce_polling::system_clock::now;
use rce_trackers::forecasts::Resource;

use super::results::Results;
use super::watched_clusters::load_config;
use common::real_servers::Cluster;

const MINUTE: Duration = Duration::from_secs(60);

/// The minute in which the forecast is taken that the test compares with what happens.
const FORECAST_AT: u32 = 36;

pub(crate) fn scenario(_: &Results) {
    let cluster = Cluster::of(3, 0).conf("maxmemory 64mb\nmaxclients 200").boot();
    let first = cluster.primary(0);
    let second = cluster.primary(1);

    let config = load_config(&format!("clusters: [{{ name: e2e, seeds: [\"{first}\"] }}]"));
    let settings = analysis_settings(&config.clusters[0], MINUTE);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let _entered = runtime.enter();

    let mut history = History::default();
    let start = now();
    let mut clients = Vec::new();
    let mut last = None;
    let write = |minute: u32| cluster.cli(first, &["SETRANGE", &format!("{{06S}}{minute}"), "1300000", "x"]);

    for minute in 0..=FORECAST_AT {
        write(minute);
        for _ in 0..4 {
            clients.push(TcpStream::connect(second).expect("a connection"));
        }

        let mut poller =
            Poller::new(&config.clusters[0], config.poll, History::default(), PollerContext::default());
        let (_, poll) = runtime.block_on(poller.query_cluster());
        let poll = Snapshots { polled_at: start.plus(MINUTE * minute), joined: None, ..poll };
        last = Some(analyze_snapshots(&settings, poll, &mut history));
    }

    let result = last.expect("polls");
    let check = result.problems.find_result("full_within_hours");
    let findings = check.expect("the check").state.findings();
    assert_eq!(findings.len(), 2, "{findings:#?}");
    for (node, cause) in
        [(first, "more keys, in this shard only"), (second, "more clients, in this shard only")]
    {
        assert!(
            findings.iter().any(|it| it.summary().contains(node) && it.summary().contains(cause)),
            "{findings:#?}"
        );
    }

    let memory = result.history.forecasts.all.iter().find(|it| it.usage.resource == Resource::Memory);
    let forecast = memory.expect("a forecast").seconds_left() / 60.0;
    let mut refused = None;
    for later in 1..60 {
        let reply = write(FORECAST_AT + later);
        if reply.contains("OOM") {
            refused = Some(later);
            break;
        }
    }
    let refused = refused.expect("memory is full");
    assert!((f64::from(refused) - forecast).abs() <= 2.0, "full after {refused} minutes, not {forecast}");
}
