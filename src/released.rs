//! The paths that released versions have offered. A module is listed item by item if its crate shares more with the other crates.

pub use rce_analysis::poll_result;
pub use rce_daemon::{cli, http, log, systemd};
pub use rce_polling::{capture, config, dns, exporter_metrics, schedule, system_clock};

/// What to do about a finding.
pub mod advice {
    #[doc(hidden)]
    pub use rce_diagnosis::advice::{
        AT_THE_END, LastResort, MarkedStep, PROCEDURES_PAGE, find_last_resort, find_marked_steps,
    };
    pub use rce_diagnosis::advice::{Causes, RootCause, ShellCommand, Step, find_steps, to_plain_text};
}

/// The table of checks.
pub mod checks {
    pub use rce_diagnosis::checks::{
        CHECKS, Check, CheckResult, CheckSettings, Context, Redundancy, RequiredReplies, Source,
        evaluate_all, notes,
    };
}

/// The table of commands that the exporter sends to nodes.
pub mod commands {
    #[doc(hidden)]
    pub use rce_cluster::commands::ClassifiedReplies;
    pub use rce_cluster::commands::{
        COMMANDS, Command, CommandId, CommandReply, Frequency, Need, QUERIED_SETTINGS, Replies, ReplyFormat,
    };
}

/// Generates alert rules, Alertmanager's configuration and templates, and ACL rules.
pub mod generated {
    pub use rce_output::generators::{
        ACL_SERVERS, acl_line, alert_name, alertmanager_example, format_duration, health_rules,
    };
    #[doc(hidden)]
    pub use rce_output::generators::{
        ReceiverChoice, acl_line_without_settings, generate_dashboards, list_default_cells,
        notification_templates, operator_config,
    };
}

/// What the exporter remembers of one cluster from poll to poll.
pub mod history {
    pub use rce_analysis::history::History;
    #[doc(hidden)]
    pub use rce_analysis::history::{SavedState, StateError};
}

/// Answers the questions that come before maintenance, from the newest poll.
pub mod maintenance {
    pub use rce_analysis::maintenance::{node_selection, ok_to_stop, slot_moves};

    /// The order in which nodes can be restarted without an error for clients.
    pub mod restart_plan {
        pub use rce_analysis::maintenance::restart_plan::{
            RestartPlan, RestartStep, RestartedNode, plan_restart, plan_restart_below,
        };
    }
}

/// Defines the exported cluster metrics, one table row each.
pub mod metrics {
    #[doc(hidden)]
    pub use rce_output::metrics::SeriesSet;
    pub use rce_output::metrics::{
        ClusterCollector, ExpositionFormat, METRIC_GROUPS, Metric, MetricKind, PREFIX, SampleSource,
        SampleValue, Scale, all_metrics, encode,
    };
}

/// Types that all other modules share.
pub mod model {
    pub use rce_cluster::model::{
        address, clock_offset, cluster_nodes, grouping, impact, migration, persistence, service, shell_quote,
        slots, text_encoding,
    };
    #[doc(hidden)]
    pub use rce_cluster::model::{cluster_labels, operator};

    /// What the configuration sets for checks.
    pub mod check_limits {
        pub use rce_cluster::model::check_limits::{Expect, Limits};
    }

    /// The snapshots of all nodes, joined into one description of the cluster.
    pub mod cluster_view {
        pub use rce_cluster::model::cluster_view::{
            ClusterSeeds, ClusterView, Coverage, DeadEnd, ENDPOINT_TYPE, FailedSeed, Member, NonMember,
            ReportedTable, SeedAddress, build_view,
        };
    }

    /// Replaces control characters in text from outside, such as names that nodes announce.
    pub mod control_characters {
        pub use rce_cluster::model::control_characters::replace_control_characters;
    }

    /// The error codes of the servers.
    pub mod error_codes {
        pub use rce_cluster::model::error_codes::is_server_error_code;
    }

    /// Errors of queries and of single commands.
    pub mod errors {
        #[doc(hidden)]
        pub use rce_cluster::model::errors::ErrorCause;
        pub use rce_cluster::model::errors::{CommandError, CommandResult, ParseError, QueryError};
    }

    /// Log of the latest events of a cluster.
    pub mod event_log {
        pub use rce_cluster::model::event_log::{
            CloseReason, Event, EventLog, LoggedEvent, NodeChange, TopologyChange,
        };
    }

    /// Results of checks.
    pub mod finding {
        #[doc(hidden)]
        pub use rce_cluster::model::finding::{Change, Fluctuation, NodeGroup, Planning};
        pub use rce_cluster::model::finding::{
            CheckState, EvidenceValue, Finding, Placeholder, Severity, Subject, format_bytes, format_seconds,
        };
    }

    /// Lines `key:value` of INFO and CLUSTER INFO.
    pub mod info {
        pub use rce_cluster::model::info::{Info, InfoLayout, Number, parse_number, sub_value};
    }

    /// Names of the messages in the log.
    pub mod log_message {
        pub use rce_cluster::model::log_message::{
            ADDRESS_CHANGED, CLUSTER_DOWN, CLUSTER_REPLACED, CLUSTER_UP, CONFIG_REJECTED, CONFIG_RELOADED,
            CONFIG_RESTART_REQUIRED, CONFIG_WARNING, FAILED, FAILOVER, HTTP_ACCEPT_FAILED,
            HTTP_CONNECTIONS_CLOSED, HTTP_SERVER_PANICKED, JOINED, LEFT, LISTEN_FAILED, LISTENING,
            LOG_LEVEL_UNCHANGED, LOG_MESSAGES, NODE_DOWN, NODE_UP, OUT_OF_FILES, PANIC, POLL_LOOP_PANICKED,
            ROLE_CHANGED, SLOTS_MOVED, STATE_NOT_READ, STATE_READ, STATE_SAVE_FAILED, STATE_SAVED,
            STATE_SET_ASIDE, STOPPED, STOPPING, SYSTEMD_NOT_NOTIFIED, TLS_FALLBACK, WEB_CONFIG_IGNORED,
            WEB_CONFIG_REJECTED, WEB_CONFIG_RELOADED,
        };
    }

    /// The parsed replies of one node.
    pub mod node_snapshot {
        pub use rce_cluster::model::node_snapshot::{
            BusDirection, BusLinks, CertificateExpiry, ClusterInfo, CommandExecution, ConnectedReplica,
            Database, DeniedCommand, HotKey, KeyCount, KeyLoad, LatencyEvent, NodeSnapshot, PrimaryLink,
            Replication, Settings, SlotStat,
        };
    }

    /// A reply in RESP2, the Redis protocol, before its content is parsed.
    pub mod reply {
        pub use rce_cluster::model::reply::{DecodeError, Reply, ReplyDecoder};
    }

    /// Versions of servers, and the few features that only the version shows.
    pub mod server_version {
        pub use rce_cluster::model::server_version::{ServerVersion, VersionError};
    }

    /// Times on two clocks.
    pub mod time {
        #[doc(hidden)]
        pub use rce_cluster::model::time::OwnPause;
        pub use rce_cluster::model::time::{MonotonicTime, Now, WallClock, WallTime};
    }

    /// Reads configuration values.
    pub mod units {
        #[doc(hidden)]
        pub use rce_cluster::model::units::severity;
        pub use rce_cluster::model::units::{
            NO_DURATION, Text, bytes, count, duration, number, ordinal, parse_duration, parsed, quote_value,
            seconds, switch, text,
        };
    }

    /// Whether the alert of a check is due.
    pub mod alert {
        pub use rce_analysis::alerts::{Alert, AlertPlace};
    }

    /// How many of a shard's commands reach its new primary after a failover.
    pub mod failover_traffic {
        pub use rce_cluster::parse::client_list::RedirectedClients;
        pub use rce_trackers::failover::{ClientListResult, FailoverTraffic, MIN_REDIRECTS};
    }

    /// When a node will reach a limit.
    pub mod forecast {
        pub use rce_trackers::forecasts::{Forecast, Resource, Usage, UsageDetail};
    }

    /// What earlier polls contribute to the results of the current one.
    pub mod history_summary {
        #[doc(hidden)]
        pub use rce_cluster::model::event_log::{NodeChange, TopologyChange};
        pub use rce_trackers::HistorySummary;
        pub use rce_trackers::counter_rates::{Counter, CounterRates};
        pub use rce_trackers::data_loss::OrphanedKeys;
        #[doc(hidden)]
        pub use rce_trackers::data_loss::{DataLoss, KeyHistory, KeyLoss, LossCause};
        pub use rce_trackers::failover::{ChangeTotals, Failover};
        pub use rce_trackers::node_states::StateFailure;
        pub use rce_trackers::replication::{FullSyncs, LagSource, ReplicationLag};
        pub use rce_trackers::requests::OwnerRate;
        pub use rce_trackers::slots::SlotConflicts;
    }

    /// The slots that keep a node busy.
    pub mod hot_slots {
        #[doc(hidden)]
        pub use rce_cluster::model::node_snapshot::{HotKey, KeyLoad};
        pub use rce_trackers::load::{HotSlot, find_hot_slots};
    }

    /// Keys that were lost.
    pub mod key_loss {
        pub use rce_cluster::shard::{MIN_LOST_KEYS, is_loss, is_most_lost};
        pub use rce_trackers::data_loss::{DataLoss, KeyHistory, KeyLoss, LossCause, MovedLoss};
    }

    /// Remarks on the result of a poll that are not problems of the cluster.
    pub mod note {
        pub use rce_diagnosis::checks::framework::note::Note;
    }

    /// The previous poll, with which checks compare the current one.
    pub mod previous_poll {
        pub use rce_trackers::previous_poll::PreviousPoll;
    }

    /// The times in which slots were not served.
    pub mod service_gaps {
        pub use rce_cluster::model::gap_reason::GapReason;
        pub use rce_trackers::slots::{Gap, MAX_GAP_AGE, ServiceRecord};
    }

    /// The speed and the progress of slots that move.
    pub mod slot_transfer {
        pub use rce_trackers::migrations::{Reshard, SlotTransfer, TransferTotals};
    }

    /// The growth of a resource over hours and days.
    pub mod usage_series {
        pub use rce_trackers::forecasts::{SAMPLE_SECONDS, Trend, UsageSeries, WITHIN_HOURS};
    }

    // The tests of released versions use these paths.
    #[doc(hidden)]
    pub mod new_connections {
        pub use rce_cluster::model::node_snapshot::new_connections::ConnectionProbe;
    }

    #[doc(hidden)]
    pub mod stall {
        pub use rce_cluster::parse::slow_log::SlowLogFailure;
    }

    #[doc(hidden)]
    pub mod write_pause {
        pub use rce_cluster::parse::blocked_clients::ListFailure;
    }
}

/// Parses the replies of a node into a snapshot, with one file per command.
pub mod parse {
    pub use rce_cluster::parse::{
        ParseCache, parse_redirected_clients, parse_replies, parse_replies_with_previous, parse_slot_stats,
    };
    #[doc(hidden)]
    pub use rce_cluster::parse::{parse_blocked_clients, parse_slow_log};
}

/// The poll loop of one cluster.
pub mod poll {
    #[doc(hidden)]
    pub use rce_polling::poll::PERMIT_TIMEOUT_DIVISOR;
    pub use rce_polling::poll::{ConcurrencyLimit, OtherClusters, Poller, PollerContext, analysis_settings};
}

/// Queries one node.
pub mod query {
    #[doc(hidden)]
    pub use rce_polling::query::QueryOptions;
    pub use rce_polling::query::{Connector, KeyCountError, NodeClient};
}

/// Runs the exporter.
pub mod run {
    pub use rce_daemon::run::{
        capture, check, exit_code, export, healthcheck, maintenance, open_files_limit, output, run,
        slot_moves,
    };
    #[doc(hidden)]
    pub use rce_daemon::run::{pasted_files, reference};
}

/// Renders poll results.
pub mod status {
    pub use rce_output::status::{
        ClusterStatus, FAVICON, SCRIPT, STYLESHEET, api, check_report, move_plan, render_cluster_page,
        render_runbook, render_runbook_index, render_start_page, restart_plan, stop_answer,
    };
    #[doc(hidden)]
    pub use rce_output::status::{render_incident_markdown, render_incident_page};
}
