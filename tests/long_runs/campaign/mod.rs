//! Plays every fault on real clusters and checks which findings appear. The right check must report it, with the right
//! evidence, by the second poll after the servers themselves show the fault; the finding must end by the second poll
//! after they show that it is over. Planned operations must not page anybody. All limits are numbers of polls, none is
//! a time. Other checks that may fire as well are listed with each fault, with the reason; any further finding is a
//! failure.
//!
//! `RCE_SERVER` and `RCE_CLI` choose another server than the installed one, `CAMPAIGN=full` watches a healthy cluster
//! for ten minutes, and `UPDATE=1` writes the results to `docs/development/results.md`.
//!
//! | fault or operation | scenario |
//! |---|---|
//! | primary killed with and without a replica; replica killed; replica or primary hung; all nodes gone | `failures_with_replicas`, `failures_without_replicas` |
//! | two of three voting primaries killed; slot unassigned under full coverage yes and no; one node missing in one node table | `failures_without_replicas` |
//! | true split brain with writes on both sides, healed; partition without overlap | `network_partitions` |
//! | slot opened on one end only, on both ends without progress; keys orphaned | `open_slots` |
//! | atomic migration running, done, silent, failed (Valkey 9, Redis 8.4) | `atomic_migrations_with_all_rights` |
//! | the same with the recommended rights; cancelled, into a full node, source stopped | `atomic_migrations_with_few_rights` |
//! | two clusters merged by one MEET, what remains, and how they are separated | `merged_clusters` |
//! | replica link down; lag over 10 MB and over 50 MB; full-resync loop by a tiny output buffer | `replication_faults` |
//! | memory above 80 % with noeviction and with allkeys-lru; fragmentation on an empty node | `exhausted_resources` |
//! | bgsave failing; maxclients reached; a setting that differs on one node; an ACL that hides CONFIG | `exhausted_resources` |
//! | everything that `redis-cli --cluster check` reports, and what only our `check` reports | `check_command` |
//! | clients that stay at the old primary, with and without the right to list them | `stuck_clients` |
//! | memory and connections that grow, until writes are refused | `forecasts` |
//! | the least rights, on a real server | `access` |
//! | healthy for ten minutes, planned failover, rolling restart, reshard of 1000 slots with keys, rebalance, node added and removed | `planned_operations_under_load` |
//! | the same with a cluster that has never received a write | `planned_operations_without_writes` |

pub(crate) mod access;
pub(crate) mod atomic_migrations;
pub(crate) mod bus;
pub(crate) mod check_command;
pub(crate) mod forecasts;
pub(crate) mod load;
pub(crate) mod measurement;
pub(crate) mod merged_clusters;
pub(crate) mod node_failures;
pub(crate) mod partitions;
pub(crate) mod planned_operations;
pub(crate) mod replication;
pub(crate) mod resources;
pub(crate) mod results;
pub(crate) mod server_state;
pub(crate) mod slots;
pub(crate) mod stuck_clients;
pub(crate) mod watched_clusters;

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use self::planned_operations::is_full_run;
use self::results::{COMPARED_HEAD, HEAD, Results, summary_cells};
use crate::results_page::Table;
use common::real_servers::{available, server};

/// Number of clusters that run at the same time.
const MAX_CLUSTERS: usize = 4;

type Scenario = fn(&Results);

/// Defines the list of the scenarios, and a test for each.
macro_rules! scenarios {
    ($($name:ident: $run:path,)*) => {
        const SCENARIOS: &[(&str, Scenario)] = &[$((stringify!($name), $run)),*];

        mod detection {
            use super::*;

            $(#[test]
            fn $name() {
                run_scenarios(&[(stringify!($name), $run)]);
            })*
        }
    };
}

// The longest come first.
scenarios! {
    planned_operations_under_load: planned_operations::under_load,
    planned_operations_without_writes: planned_operations::never_written,
    failures_with_replicas: node_failures::with_replicas,
    failures_without_replicas: node_failures::without_replicas,
    failures_without_persistence: node_failures::without_persistence,
    network_partitions: partitions::scenario,
    replication_faults: replication::scenario,
    open_slots: slots::scenario,
    atomic_migrations_with_all_rights: atomic_migrations::scenario,
    atomic_migrations_with_few_rights: atomic_migrations::with_recommended_rights,
    exhausted_resources: resources::scenario,
    stuck_clients: stuck_clients::scenario,
    merged_clusters: merged_clusters::scenario,
    check_command: check_command::scenario,
    failures_without_full_coverage: node_failures::without_full_coverage,
    forecasts: forecasts::scenario,
}

#[test]
#[ignore = "`make long RUN=campaign` runs it in place of the tests of `detection`, and adds up their results"]
fn every_fault_is_reported_and_no_planned_operation_pages() {
    run_scenarios(SCENARIOS);
}

fn run_scenarios(scenarios: &[(&str, Scenario)]) {
    if !available(&server()) {
        return;
    }

    let tables: Vec<Results> = scenarios.iter().map(|_| Results::default()).collect();
    let next = AtomicUsize::new(0);
    let ended = Mutex::new(Vec::new());
    let began = Instant::now();
    std::thread::scope(|scope| {
        for _ in 0..MAX_CLUSTERS {
            // A skip is reported with the name of its thread.
            let test = std::thread::current().name().unwrap_or("campaign").to_owned();
            let worker = std::thread::Builder::new().name(test).spawn_scoped(scope, || {
                loop {
                    let at = next.fetch_add(1, Ordering::Relaxed);
                    let Some(&(name, play)) = scenarios.get(at) else { break };

                    // A scenario that fails ends its own cluster; the others continue.
                    let outcome = catch_unwind(AssertUnwindSafe(|| play(&tables[at])));
                    if outcome.is_err() {
                        ended.lock().expect("no panic while it is held").push(name);
                    }
                }
            });
            worker.expect("a thread");
        }
    });

    let rows: String = tables.iter().map(Results::text).collect();
    let how = if is_full_run() { "full" } else { "short" };
    let took = began.elapsed().as_secs();
    let compared: String = tables.iter().map(Results::compared).collect();
    let section = format!(
        "{} scenarios in {took} s ({how} run).\n\n{HEAD}{rows}\n{COMPARED_HEAD}{compared}",
        scenarios.len()
    );
    let version = version();
    std::io::stderr().write_all(format!("\n{version}\n\n{section}\n").as_bytes()).expect("stderr");

    let ended = ended.into_inner().expect("no panic while it was held");
    let failures: Vec<_> = tables.iter().flat_map(Results::failures).collect();
    let all = failures.join("\n");
    assert!(failures.is_empty() && ended.is_empty(), "{all}\nscenarios that panicked: {ended:?}");

    if is_full_run() && scenarios.len() == SCENARIOS.len() {
        Table::Detection.update(&format!("| {version} | {} |", summary_cells(&tables)));
    }
}

/// Name and version of the server.
pub(crate) fn version() -> String {
    let output = Command::new(server()).arg("--version").output().expect("the server");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let name = if text.to_lowercase().contains("valkey") { "Valkey" } else { "Redis" };
    let number = text.split_whitespace().find_map(|word| word.strip_prefix("v="));
    format!("{name} {}", number.unwrap_or("of unknown version"))
}
