//! Runs the parsers on every recorded state, and compares the results with an independent, simple parser. CLUSTER NODES
//! and slot migrations are in topology.rs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use common::captures;
use common::recorded_nodes::for_every_node;
use rce_cluster::commands::{CommandId, QUERIED_SETTINGS};
use rce_cluster::model::clock_offset::ClockOffset;
use rce_cluster::model::cluster_nodes::Role;
use rce_cluster::model::errors::{CommandError, CommandResult, QueryError};
use rce_cluster::model::info::Info;
use rce_cluster::model::node_snapshot::{BusDirection, BusLinks, NodeSnapshot};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::{WallClock, WallTime};
use rce_cluster::parse::{self, ParseCache};

/// Every part of a snapshot: the command that it comes from, and the error if it is missing.
fn parts(snapshot: &NodeSnapshot) -> Vec<(CommandId, Option<&CommandError>)> {
    vec![
        (CommandId::Info, snapshot.info.as_ref().err()),
        (CommandId::Info, snapshot.replication.as_ref().err()),
        (CommandId::ClusterInfo, snapshot.cluster_info.as_ref().err()),
        (CommandId::ClusterNodes, snapshot.cluster_nodes.as_ref().err()),
        (CommandId::ShardId, snapshot.shard_id.as_ref().err()),
        (CommandId::ClusterLinks, snapshot.bus_links.as_ref().err()),
        (CommandId::ConfigGet, snapshot.settings.as_ref().err()),
        (CommandId::LastSave, snapshot.last_save.as_ref().err()),
        (CommandId::Time, snapshot.clock_reading.as_ref().err()),
        (CommandId::SlowlogLen, snapshot.slowlog_length.as_ref().err()),
        (CommandId::LatencyLatest, snapshot.latency_events.as_ref().err()),
        (CommandId::CommandStats, snapshot.command_stats.as_ref().err()),
        (CommandId::LatencyStats, snapshot.latency_stats.as_ref().err()),
    ]
}

/// Whether a server has the command. Redis 6.2 replies to the unknown section `latencystats` with an empty text, and also
/// to the recorded `CONFIG GET *`.
fn has_command(server: &str, command: CommandId) -> bool {
    match command {
        CommandId::ClusterLinks => server != "redis-6.2.16",
        CommandId::ShardId => !["redis-6.2.16", "redis-7.0.15"].contains(&server),
        CommandId::SlotMigrations => server == "valkey-9.1.2",
        CommandId::MigrationStatus => server == "redis-8.6.3",
        CommandId::Ping
        | CommandId::Info
        | CommandId::ClusterInfo
        | CommandId::ClusterNodes
        | CommandId::ConfigGet
        | CommandId::LastSave
        | CommandId::Time
        | CommandId::SlowlogLen
        | CommandId::LatencyLatest
        | CommandId::CommandStats
        | CommandId::LatencyStats => true,
        // The replies to the other commands were not recorded.
        _ => false,
    }
}

#[test]
fn parts_of_a_snapshot_exist_exactly_for_valid_replies() {
    for_every_node(|case| {
        for (command, error) in parts(&case.snapshot) {
            let reply = case.replies.reply_to(command).map(|answer| &*answer.reply);
            let wanted = match (reply, &case.replies.error) {
                (Some(Reply::Error { .. }), _) if !has_command(&case.state.server, command) => {
                    Some("unsupported")
                }
                (Some(Reply::Error { .. }), _) | (None, Some(_)) => Some("failed"),
                (Some(_), _) => None,
                (None, None) => Some("not asked"),
            };

            let found = error.map(|error| match error {
                CommandError::Failed(_) => "failed",
                CommandError::Unsupported => "unsupported",
                CommandError::NotQueried => "not asked",
                CommandError::Malformed(_) => "malformed",
            });
            assert_eq!(found, wanted, "{case} {command:?}: {error:?}");
        }
    });
}

#[test]
fn healthy_servers_reply_to_all_commands_that_they_have() {
    let mut servers = BTreeSet::new();
    for state in captures::states().iter().filter(|state| state.name == "healthy") {
        servers.insert(state.server.clone());
        for (name, replies) in state.nodes() {
            let snapshot = parse::parse_replies(&replies, &mut ParseCache::default());
            assert_eq!(snapshot.query_result, Ok(()), "{state}/{name}");

            for command in CommandId::ALL {
                let answer = replies.reply_to(command);
                let succeeded = answer.is_some_and(|a| !matches!(&*a.reply, Reply::Error { .. }));
                assert_eq!(
                    succeeded,
                    has_command(&state.server, command),
                    "{state}/{name} {command:?}: {answer:?}"
                );
                assert!(
                    answer.is_none_or(|a| command.definition().reply_format.matches(&a.reply)),
                    "{state}/{name} {command:?}"
                );
            }

            let migrates = has_command(&state.server, CommandId::SlotMigrations)
                || has_command(&state.server, CommandId::MigrationStatus);
            let expected = if migrates { Ok(()) } else { Err(CommandError::Unsupported) };
            assert_eq!(snapshot.migration_log.map(drop), expected, "{state}/{name}");
        }
    }

    assert_eq!(servers.len(), 11, "{servers:?}");
}

#[test]
fn snapshots_have_the_error_of_nodes_that_did_not_reply() {
    let mut kinds = BTreeMap::new();
    for_every_node(|case| {
        let outcome = case.snapshot.query_result.as_ref();
        let kind = outcome.err().map(QueryError::kind);
        *kinds.entry(kind.unwrap_or("ok")).or_insert(0) += 1;

        let only_meta = case.files.names() == ["_meta.json"];
        let truth = &case.state.truth["observed"]["no_usable_topology_from"][&case.name];
        match kind {
            Some("connect") => {
                assert!(only_meta, "{case}: {truth}");
                assert_eq!(truth, "ConnectionRefusedError", "{case}: {truth}");
            }
            Some("timeout") => {
                assert!(only_meta, "{case}: {truth}");
                assert_eq!(truth, "TimeoutError", "{case}: {truth}");
            }
            _ => assert!(!only_meta, "{case}: {outcome:?}"),
        }
    });

    // For 36 nodes of the clusters of 30 and 100 nodes only the topology was recorded.
    let expected = BTreeMap::from([
        ("busy", 4),
        ("connect", 56),
        ("loading", 2),
        ("ok", 2193),
        ("protocol", 36),
        ("timeout", 25),
    ]);
    assert_eq!(kinds, expected);
}

#[test]
fn info_contains_every_line() {
    let mut lines = 0;
    for_every_node(|case| {
        for (stem, info) in [
            ("INFO", case.snapshot.info.as_deref().ok()),
            ("INFO_commandstats", case.snapshot.command_stats.as_deref().ok()),
            ("INFO_latencystats", case.snapshot.latency_stats.as_deref().ok()),
            ("CLUSTER_INFO", case.snapshot.cluster_info.as_ref().ok().map(|cluster| &cluster.lines)),
        ] {
            let Some(info) = info else { continue };
            let naive = case.files.fields(stem);

            assert_eq!(info.iter().collect::<Vec<_>>(), naive.pairs(), "{case} {stem}");
            for (key, value) in naive.pairs() {
                assert_eq!(info.text(key), Some(value), "{case} {stem} {key}");
            }
            lines += naive.pairs().len();
        }
    });
    assert!(lines > 400_000, "{lines} lines");
}

#[test]
fn replication_is_parsed_for_both_roles() {
    let mut acknowledged = 0;
    let mut unsynced = 0;
    for_every_node(|case| {
        let Ok(replication) = &case.snapshot.replication else { return };

        let info = case.files.fields("INFO");
        let number = |key: &str| info.get(key).and_then(|text| text.parse::<u64>().ok());

        let role = if replication.role == Role::Primary { "master" } else { "slave" };
        assert_eq!(info.get("role"), Some(role));
        assert_eq!(Some(replication.replid.as_str()), info.get("master_replid"), "{case}");
        assert_eq!(Some(replication.replid2.as_str()), info.get("master_replid2"), "{case}");
        assert_eq!(replication.second_offset, number("second_repl_offset"), "{case}");
        assert_eq!(replication.server_time.map(|t| t.0), number("server_time_usec"), "{case}");
        assert!(replication.server_time.is_some(), "{case}");

        match (&replication.link, replication.role) {
            (None, Role::Primary) => assert_eq!(replication.offset, number("master_repl_offset"), "{case}"),
            (Some(link), Role::Replica) => {
                let own = number("slave_repl_offset");
                assert_eq!(replication.offset, own, "{case}");
                unsynced += usize::from(own.is_none_or(|offset| offset <= 1));
                assert_eq!(link.up, info.get("master_link_status") == Some("up"), "{case}");
                assert_eq!(link.sync_in_progress, info.get("master_sync_in_progress") == Some("1"), "{case}");
                assert_eq!(link.last_io_seconds, number("master_last_io_seconds_ago"), "{case}");
                assert_eq!(link.down_seconds, number("master_link_down_since_seconds"), "{case}");
            }
            (link, role) => panic!("{case}: {role:?} with {link:?}"),
        }

        let read: Vec<String> = replication
            .replicas
            .iter()
            .map(|r| {
                let ip = &r.ip;
                let port = r.port;
                let state = &r.state;
                format!(
                    "ip={ip},port={port},state={state},offset={},lag={}",
                    r.acked_offset, r.ack_age_seconds
                )
            })
            .collect();

        let lines = info.pairs().into_iter().filter(|(key, _)| {
            key.strip_prefix("slave").is_some_and(|number| number.bytes().all(|b| b.is_ascii_digit()))
        });
        let naive: Vec<String> =
            lines.map(|(_, line)| line.split(',').take(5).collect::<Vec<_>>().join(",")).collect();

        assert_eq!(read, naive, "{case}");
        acknowledged += read.len();
    });

    assert!(acknowledged > 900, "{acknowledged} lines slaveN");
    assert!(unsynced > 0, "no replica before its first sync was recorded");
}

#[test]
fn cluster_info_is_that_of_the_recording() {
    let mut compared = 0;
    for_every_node(|case| {
        let Ok(cluster) = &case.snapshot.cluster_info else { return };
        let observed = &case.state.truth["observed"]["cluster_state"][&case.name];
        let state = if cluster.state_ok { "ok" } else { "fail" };
        let known = cluster.known_nodes;
        let size = cluster.size;
        let read =
            format!("{state} known={known} size={size} epoch={}/{}", cluster.my_epoch, cluster.current_epoch);

        assert_eq!(observed, &read, "{case}");

        let fields = case.files.fields("CLUSTER_INFO");
        let active = fields.get("cluster_slot_migration_active_tasks").map(|n| n.parse().unwrap());
        assert_eq!(cluster.active_migrations, active, "{case}");

        for (way, suffix) in [(BusDirection::Sent, "_sent"), (BusDirection::Received, "_received")] {
            let total: u64 = cluster.bus_messages().filter(|m| m.1 == way).map(|m| m.2).sum();
            let written =
                fields.get(&format!("cluster_stats_messages{suffix}")).map_or(0, |n| n.parse().unwrap());
            assert_eq!(total, written, "{case}{suffix}: the types must add up to the server's own total");
        }

        compared += 1;
    });

    assert!(compared > 2000, "{compared} replies");
}

#[test]
fn cluster_links_are_summed() {
    let mut links = 0;
    for_every_node(|case| {
        let Ok(sums) = &case.snapshot.bus_links else { return };
        let words = case.files.words("CLUSTER_LINKS");
        let values =
            |key: &str| words.windows(2).filter(|w| w[0] == key).map(|w| w[1].clone()).collect::<Vec<_>>();
        let numbers = |key| values(key).iter().map(|n| n.parse::<u64>().unwrap()).collect::<Vec<_>>();
        let ways = values("direction");

        assert_eq!(sums.outbound, ways.iter().filter(|way| *way == "to").count() as u64, "{case}");
        assert_eq!(sums.inbound, ways.iter().filter(|way| *way == "from").count() as u64, "{case}");
        assert_eq!(sums.buffer_allocated, numbers("send-buffer-allocated").iter().sum::<u64>(), "{case}");
        assert_eq!(sums.buffer_used, numbers("send-buffer-used").iter().sum::<u64>(), "{case}");
        let most_used = numbers("send-buffer-used").into_iter().max().unwrap_or(0);
        assert_eq!(sums.buffer_used_max, most_used, "{case}");

        links += ways.len();
    });

    assert!(links > 20_000, "{links} links");
}

#[test]
fn previous_cluster_links_are_kept_unless_their_error_was_temporary_or_the_server_restarted() {
    let mut kept = 0;
    for_every_node(|case| {
        if case.snapshot.bus_links.is_err() || case.state.server != "valkey-8.0.1" {
            return;
        }

        let mut replies = case.replies.clone();
        replies.command_replies.retain(|answer| answer.command != CommandId::ClusterLinks);
        let now = |before| {
            let now = parse::parse_replies_with_previous(&replies, &mut ParseCache::default(), Some(&before));
            let name = CommandId::ClusterLinks.definition().name;
            let is_executed = now.executed_commands.iter().any(|executed| executed.command == name);
            (now.bus_links, is_executed)
        };

        let with =
            |links: CommandResult<BusLinks>| NodeSnapshot { bus_links: links, ..case.snapshot.clone() };
        let failed = |error| Err(CommandError::Failed(error));

        for links in [
            case.snapshot.bus_links.clone(),
            Err(CommandError::Unsupported),
            failed(QueryError::Denied("NOPERM".to_owned())),
        ] {
            assert_eq!(now(with(links.clone())), (links, true), "{case}");
        }

        let not_asked = (Err(CommandError::NotQueried), false);
        for passing in [QueryError::Loading("LOADING".to_owned()), QueryError::Connect("refused".to_owned())]
        {
            assert_eq!(now(with(failed(passing))), not_asked, "{case}");
        }

        let info = Ok(Arc::new(Info::parse("run_id:another\r\n")));
        assert_eq!(now(NodeSnapshot { info, ..case.snapshot.clone() }), not_asked, "{case}");

        kept += 1;
    });

    assert!(kept > 0);
}

#[test]
fn settings_are_those_that_were_requested() {
    let mut compared = 0;
    for_every_node(|case| {
        let Ok(settings) = &case.snapshot.settings else { return };
        let words = case.files.words("CONFIG_GET_all");
        let mut naive: Vec<_> = words.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())).collect();
        naive.sort();

        assert_eq!(settings.0, naive, "{case}");
        assert!(naive.iter().all(|(name, _)| QUERIED_SETTINGS.contains(&name.as_str())), "{case}");

        // 35 of the queried settings were not recorded; 6.2 lacks three more.
        let missing = if case.state.server == "redis-6.2.16" { 38 } else { 35 };
        assert!(naive.len() >= QUERIED_SETTINGS.len() - missing, "{case}: {} settings", naive.len());

        compared += 1;
    });

    assert!(compared > 2000, "{compared} replies");
}

#[test]
fn single_values_are_parsed() {
    let mut counts = 0;
    let mut compared = 0;
    for_every_node(|case| {
        let snapshot = &case.snapshot;
        let integer = |stem: &str| case.files.integer(stem);
        let seconds = |seconds: u64| WallTime(seconds * 1_000_000);

        assert_eq!(snapshot.last_save.clone().ok(), integer("LASTSAVE").map(seconds), "{case}");
        assert_eq!(snapshot.slowlog_length.clone().ok(), integer("SLOWLOG_LEN"), "{case}");

        if let Ok(clock) = snapshot.clock_reading {
            let words: Vec<u64> = case.files.words("TIME").iter().map(|n| n.parse().unwrap()).collect();
            assert_eq!(clock.server.0, words[0] * 1_000_000 + words[1], "{case}");
            // Recorder and server used the same clock, recorded in milliseconds.
            let (low, high) = ClockOffset::from_reading(&clock).bounds(WallClock::default());
            assert!(low < 0.002, "{case}: {low} to {high}");
            assert!(high > -0.002, "{case}: {low} to {high}");
        }

        if let Ok(id) = &snapshot.shard_id {
            assert_eq!(**id, *case.files.text("CLUSTER_MYSHARDID").unwrap(), "{case}");
        }

        for (slot, keys) in &snapshot.slot_key_counts {
            assert_eq!(Some(*keys), integer(&format!("CLUSTER_COUNTKEYSINSLOT_{slot}")), "{case}");
            counts += 1;
        }

        let Ok(latency) = &snapshot.latency_events else { return };
        let read: BTreeSet<Vec<String>> = latency
            .iter()
            .map(|e| {
                let at = e.happened_at.0 / 1_000_000;
                vec![e.event.clone(), at.to_string(), e.latest_ms.to_string(), e.max_ms.to_string()]
            })
            .collect();

        let naive = case.files.arrays("LATENCY_LATEST").into_iter();
        assert_eq!(read, naive.map(|words| words[..4].to_vec()).collect(), "{case}");

        compared += 1;
    });

    assert!(compared > 2000, "{compared} replies to LATENCY LATEST");
    assert!(counts > 500, "{counts} key counts");
}

/// Error replies have the right kind, which this test derives from the name of the recorded situation.
#[test]
fn error_replies_have_the_right_kind() {
    let kind_of = |situation: &str| match situation {
        s if s.starts_with("noauth_") || s.contains("wrongpass") => "auth",
        "auth2_unknown_user" | "auth_disabled_user" => "auth",
        s if s.starts_with("noperm_") => "denied",
        s if s.starts_with("loading_") => "loading",
        s if s.starts_with("busy_") => "busy",
        "maxclients" | "protected_mode_denied" => "rejected",
        s if s.starts_with("standalone_") || s.starts_with("unknown_") => "unsupported",
        "client_no_touch" | "client_setinfo" | "wrong_arity" => "unsupported",
        _ => "protocol",
    };

    let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
    for (server, situation, bytes) in captures::errors() {
        if bytes.first() != Some(&b'-') {
            continue;
        }

        // A server that rejects a connection sends one line, and some send more.
        let end = bytes.windows(2).position(|pair| pair == b"\r\n").unwrap() + 2;
        let Some(Reply::Error { code, text }) = Reply::from_resp(&bytes[..end]) else {
            panic!("{server}/{situation} is not an error reply")
        };

        let kind = QueryError::from_error_reply(&code, &text).kind();
        assert_eq!(kind, kind_of(&situation), "{server}/{situation}: {code} {text}");
        *kinds.entry(kind).or_default() += 1;
    }

    let found: Vec<_> = kinds.keys().copied().collect();
    let all = ["auth", "busy", "denied", "loading", "protocol", "rejected", "unsupported"];
    assert_eq!(found, all, "{kinds:?}");
}
