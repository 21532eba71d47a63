//! Injects faults into the exporter and its environment, all at the same time.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::soak_run::Over;
use common::dns_server::{Answer, DnsServer};
use common::exporter::Exporter;
use common::simulated_servers::{Deviation, Fleet, Shape};

/// Number of primaries of the healthy cluster; each has one replica.
const PRIMARIES: usize = 30;
/// Number of clusters whose seeds never resolve.
pub(crate) const UNRESOLVED: usize = 60;
/// Number of seeds of each of them.
pub(crate) const SEEDS: usize = 3;
/// Number of nodes of each of the other clusters.
const FEW: usize = 3;
/// Delay of the replies of the slow node.
pub(crate) const LATENCY: Duration = Duration::from_secs(1);
/// Time between two reloads; every second one also changes the wall clock.
pub(crate) const RELOADED_EVERY: Duration = Duration::from_secs(3);
/// Offsets of the wall clock to the machine's clock, set in turn.
const CLOCKS: [&str; 4] = ["+60", "-3600", "+86400", "+0"];

/// The name of the healthy cluster.
pub(crate) const HEALTHY: &str = "healthy";
/// The name of the cluster whose poll loop panics.
pub(crate) const PANICS: &str = "panics";

/// The simulated clusters that the exporter watches.
pub(crate) struct Clusters {
    healthy: Fleet,
    /// Three clusters: one with a slow node, one whose poll loop panics, one that every second reload removes.
    others: Fleet,
}

/// Counts of the injected faults.
pub(crate) struct FaultCounts {
    pub(crate) reloads: usize,
    /// Responses to failed reloads.
    pub(crate) reloads_failed: Vec<String>,
    pub(crate) clock_steps: usize,
}

impl Clusters {
    pub(crate) fn start() -> Self {
        let start = |clusters, primaries, replicas| {
            Fleet::start(Shape { clusters, primaries, replicas }, 0).expect("free addresses")
        };
        Self { healthy: start(1, PRIMARIES, 1), others: start(3, FEW, 0) }
    }

    /// Number of nodes of the healthy cluster.
    pub(crate) fn nodes(&self) -> usize {
        self.healthy.shape().nodes()
    }

    /// The configuration, with or without the last of the other clusters.
    pub(crate) fn yaml(&self, with_last: bool) -> String {
        let entry = |name: &str, seeds: &str| format!("  - {{name: {name}, seeds: [{seeds}]}}\n");
        let address = |fleet: &Fleet, node| format!("\"{}\"", fleet.address(node));
        let mut yaml = format!("clusters:\n{}", entry(HEALTHY, &address(&self.healthy, 0)));

        let names = ["slow", PANICS, "added-and-removed"];
        for (at, name) in names.iter().take(if with_last { 3 } else { 2 }).enumerate() {
            yaml += &entry(name, &address(&self.others, at * FEW));
        }

        for cluster in 0..UNRESOLVED {
            let seeds = host_names(cluster).map(|name| format!("\"{name}:6379\""));
            yaml += &entry(&format!("unresolved-{cluster}"), &seeds.join(", "));
        }
        yaml
    }

    /// Injects all faults until `over` is set.
    pub(crate) fn inject(
        &self,
        exporter: &Exporter,
        has_clock: bool,
        dns: &DnsServer,
        over: &Over,
    ) -> FaultCounts {
        for name in (0..UNRESOLVED).flat_map(host_names) {
            dns.answer(&name, Answer::Silent);
        }
        self.others.deviate(1, Deviation::Delayed(LATENCY));
        // After a panic the loop starts without history and gets one result, so that the pause before the next start
        // stays short.
        exporter.panic_in(&[&format!("{PANICS} with history")]);

        let mut faults = FaultCounts { reloads: 0, reloads_failed: Vec::new(), clock_steps: 0 };
        let mut due = Instant::now();
        for turn in 0.. {
            while !over.is() && Instant::now() < due {
                sleep(Duration::from_millis(50));
            }
            if over.is() {
                break;
            }

            due += RELOADED_EVERY;
            if has_clock && turn % 2 == 0 {
                exporter.set_wall_clock(CLOCKS[turn / 2 % CLOCKS.len()]);
                faults.clock_steps += 1;
            }

            exporter.write_file(&self.yaml(turn % 2 == 1));
            match exporter.ask("POST", "/-/reload", "") {
                Some(response) if response.code == 200 => faults.reloads += 1,
                Some(response) => faults.reloads_failed.push(response.body),
                None => faults.reloads_failed.push("no response".to_owned()),
            }
        }
        faults
    }
}

/// Seeds of a cluster whose names never resolve.
pub(crate) fn host_names(cluster: usize) -> [String; SEEDS] {
    std::array::from_fn(|seed| format!("unresolved-{cluster}-{seed}"))
}
