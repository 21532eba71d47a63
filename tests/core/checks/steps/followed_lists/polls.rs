//! Turns the servers of the model into replies, and polls them. The exporter learns nothing else of the model.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult, Snapshots};
use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::model::slots::SlotSet;

use super::server::{Id, Link, M1, M3, NAMES, Network, Process, RANGES, Server};
use super::world::{TICK, World};
use common::simulated_cluster::{self, Cluster, Row, START};

/// The slot that a migration has left open.
const OPEN_SLOT: u16 = 7;

/// The seconds for which the servers have run before the model begins.
const UPTIME: u64 = 86_400;

static HEALTHY: LazyLock<Cluster> = LazyLock::new(|| Cluster::healthy(3, 1).join_replica("r1b", "m1"));

static SETTINGS: LazyLock<AnalysisSettings> = LazyLock::new(|| AnalysisSettings {
    cluster: Arc::from("c"),
    interval: Duration::from_secs(TICK),
    ..AnalysisSettings::default()
});

/// Finds the server with an address, a host or the beginning of an id.
pub(super) fn find_server(word: &str) -> Option<Id> {
    NAMES.iter().position(|name| {
        let address = HEALTHY.address(name);
        address.to_string() == word
            || *address.host == *word
            || HEALTHY.id(name).to_string().starts_with(word)
    })
}

pub(super) fn to_slots(ranges: &[usize]) -> SlotSet {
    ranges.iter().map(|range| (*RANGES[*range].start(), *RANGES[*range].end())).collect()
}

/// Polls the servers as an exporter with this history does.
pub(super) fn poll(world: &World, history: &mut History) -> PollResult {
    let cluster = build_cluster(world);
    poll_result::analyze(&SETTINGS, &cluster.replies(), history, cluster.time(), Duration::from_millis(5))
}

/// Polls the servers as `repair` does, without any check.
pub(super) fn read_view(world: &World) -> ClusterView {
    let cluster = build_cluster(world);
    let nodes = poll_result::parse_all_nodes(&cluster.replies(), &mut History::default().parse_cache, None);
    Snapshots { nodes, polled_at: cluster.time(), ..Snapshots::default() }.join(&SETTINGS, None)
}

fn build_cluster(world: &World) -> Cluster {
    let mut cluster = HEALTHY.clone().later(Duration::from_secs(world.now));
    for server in &world.servers {
        let name = NAMES[server.id];
        cluster = match (server.network, server.process) {
            (Network::Unreachable | Network::Dead, _) => cluster.black_hole(name),
            (_, Process::Stopped) => cluster.kill(name),
            (_, Process::Frozen) => cluster.hang(name),
            (_, Process::Running) => {
                let cluster = add_table(cluster, world, server);
                add_settings(add_replication(add_keys(cluster, world, server), world, server), server)
            }
        };

        // The third shard is healthy in every state, so its table decides whether the server is still queried.
        if world.servers[M3].table.rows[server.id].is_forgotten {
            cluster = cluster.remove(name);
        } else if !server.replies() {
            cluster = cluster.link(name, simulated_cluster::Link::NeverUp);
        }
    }
    cluster
}

fn add_table(mut cluster: Cluster, world: &World, server: &Server) -> Cluster {
    let viewer = NAMES[server.id];
    for (peer, known) in server.table.rows.iter().enumerate() {
        if known.is_forgotten {
            cluster = cluster.forget(viewer, NAMES[peer]);
            continue;
        }

        let silence = Duration::from_secs(world.now - server.heard_at[peer]);
        cluster = cluster.told(viewer, NAMES[peer], |row: &mut Row| {
            row.primary = known.primary.map(|primary| NAMES[primary].to_owned());
            row.slots = to_slots(&server.table.list_ranges(peer));
            row.epoch = server.table.rows[known.primary.unwrap_or(peer)].epoch;
            row.link_up = silence.is_zero();
            row.last_pong_ago = silence + Duration::from_millis(500);
            row.unanswered_for = (!silence.is_zero()).then_some(silence);
            row.health = match (known.is_failed, silence.is_zero()) {
                (true, _) => FailureFlag::Fail,
                (false, true) => FailureFlag::NotFlagged,
                (false, false) => FailureFlag::Pfail,
            };
        });
    }

    let highest = server.table.rows.iter().map(|row| row.epoch).max().unwrap();
    cluster = cluster.cluster_info(viewer, "cluster_current_epoch", &highest.to_string());
    match server.open_slot {
        Some(peer) if server.id == M1 => cluster.migrating(viewer, OPEN_SLOT, NAMES[peer]),
        Some(peer) => cluster.importing(viewer, OPEN_SLOT, NAMES[peer]),
        None => cluster,
    }
}

fn add_keys(mut cluster: Cluster, world: &World, server: &Server) -> Cluster {
    let name = NAMES[server.id];
    cluster = cluster.info(name, "db0", &format!("keys={},expires=0,avg_ttl=0", server.count_keys()));

    // The exporter counts the keys of primaries in the slots that have no owner.
    for (range, slots) in RANGES.iter().enumerate() {
        if server.primary().is_none() && server.table.owners[range].is_none() {
            let keys =
                server.memory.iter().filter(|write| write.range == range).map(|write| write.count_keys());
            cluster = cluster.key_count(name, *slots.start(), keys.sum());
        }
    }

    let has_aof = server.persistence == Persistence::EveryWrite;
    let has_saved = server.started_at.is_none_or(|start| server.saved_at > start);
    let fields = [
        ("uptime_in_seconds", server.started_at.map_or(UPTIME + world.now, |start| world.now - start)),
        ("rdb_last_save_time", START.0 / 1_000_000 + server.saved_at),
        ("rdb_saves", u64::from(has_saved && server.persistence == Persistence::Snapshots)),
        ("rdb_changes_since_last_save", server.unsaved_changes),
        ("rdb_last_load_keys_loaded", server.loaded_keys),
        ("total_commands_processed", server.commands),
        ("aof_enabled", u64::from(has_aof)),
        ("sync_full", server.full_syncs),
    ];
    for (key, value) in fields {
        cluster = cluster.info(name, key, &value.to_string());
    }

    if has_aof {
        let size = (server.count_keys() * 60).to_string();
        cluster = cluster.info(name, "aof_base_size", &(server.loaded_keys * 60).to_string());
        cluster = cluster.info(name, "aof_current_size", &size);
    }
    if server.epoch_bumps > 0 {
        cluster =
            cluster.info(name, "cmdstat_cluster|bumpepoch", &format!("calls={},usec=9", server.epoch_bumps));
    }
    if let Some(start) = server.started_at {
        cluster = cluster.info(name, "run_id", &format!("{start:038}{:02}", server.id));
    }
    cluster.info(name, "rdb_last_bgsave_status", if server.has_failed_to_save { "err" } else { "ok" })
}

fn add_replication(mut cluster: Cluster, world: &World, server: &Server) -> Cluster {
    let name = NAMES[server.id];
    let link = match server.link {
        Link::Up => simulated_cluster::Link::Up,
        Link::Down { since } => simulated_cluster::Link::Down { seconds: world.now - since },
        Link::NeverUp => simulated_cluster::Link::NeverUp,
    };
    cluster = cluster.link(name, link).offset(name, server.position.offset);
    cluster = cluster.info(name, "master_replid", &format!("{:040}", server.position.history));
    if let Some(former) = server.former_position {
        cluster = cluster.info(name, "master_replid2", &format!("{:040}", former.history));
        cluster = cluster.info(name, "second_repl_offset", &(former.offset + 1).to_string());
    }

    let replicas = world.servers.iter().filter(|it| it.primary() == Some(server.id) && it.is_running());
    let online = BTreeSet::from_iter(replicas.clone().filter(|it| it.link == Link::Up).map(|it| it.id));
    let mut count = online.len();
    for waiting in replicas.filter(|it| world.is_held(it.id)) {
        let host = cluster.address(NAMES[waiting.id]).host;
        let line = format!("ip={host},port=6379,state=wait_bgsave,offset=0,lag=0");
        cluster = cluster.info(name, &format!("slave{count}"), &line);
        count += 1;
    }
    cluster.info(name, "connected_slaves", &count.to_string())
}

fn add_settings(mut cluster: Cluster, server: &Server) -> Cluster {
    let name = NAMES[server.id];
    let changes = [
        (server.has_hold, "repl-diskless-sync-delay", "861000005"),
        (!server.needs_full_coverage, "cluster-require-full-coverage", "no"),
        (!server.has_save_points, "save", ""),
        (server.persistence == Persistence::EveryWrite, "appendonly", "yes"),
    ];
    for (is_changed, setting, value) in changes {
        if is_changed {
            cluster = cluster.setting(name, setting, value);
        }
    }
    cluster
}
