//! The counters of a node that show its requests, and their growth between two replies.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::calls::{Calls, list_calls};
use super::facts::divide;
use super::failing_redirects::RedirectRates;
use super::key_reads::{remove_key_reads, remove_rejected_key_reads};
use crate::counters::{Span, count_growth};
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::error_codes::{MOVED, TRYAGAIN, to_public_code};
use rce_cluster::model::impact::COMMANDS_OF_REPLICA;
use rce_cluster::model::node_snapshot::command_counts::CommandCounts;
use rce_cluster::model::node_snapshot::error_counts::ErrorCounts;
use rce_cluster::model::watched_keys::OwnReads;

/// The error code that stands in for all codes in `ignored_error_codes`.
pub(super) const IGNORED: &str = "ignored";

/// Commands that a library sends on each new connection, although the server may lack them: `HELLO`, `CLIENT SETINFO` and others.
const GREETINGS_PER_CONNECTION: f64 = 5.0;
/// Unknown commands per second that are tolerated, because monitoring tools may send them over their open connections.
const UNKNOWN_COMMANDS_OF_TOOLS: f64 = 2.0;
/// Unknown commands that are tolerated for each call of INFO. Many calls of INFO mean many monitoring tools, and each may try commands
/// that the server lacks.
const UNKNOWN_COMMANDS_PER_INFO: f64 = 2.0;

/// The least number of `REPLCONF` that a replica sends with each login.
const MIN_REPLCONFS_PER_LOGIN: f64 = 2.0;

/// Bytes in a full TCP segment. A server may need a separate read for each segment.
const SEGMENT_BYTES: f64 = 1400.0;

/// The counters of plain INFO, without commandstats, from which the number of requests is estimated.
#[derive(Clone, Copy, Debug)]
pub(super) struct Processed {
    pub(super) is_primary: bool,
    commands: u64,
    exporter_commands: u64,
    /// The part of `exporter_commands` that were PINGs between polls.
    exporter_pings: u64,
    replicas: usize,
    lookups: u64,
    moved: u64,
    try_again: u64,
    /// Error replies that are no redirects.
    other_errors: u64,
}

#[derive(Clone, Debug)]
pub(super) struct RequestReading {
    pub(super) processed: Processed,
    /// The counts by command; `None` if the node does not report its commands, or not how many of them failed.
    commands: Option<Arc<CommandCounts>>,
    errors: ErrorCounts,
    exporter_failed_logins: u64,
    exporter_denials: u64,
    own_reads: Option<OwnReads>,
    refuses_pings: bool,
    /// Whether the node has no function library, or fewer libraries than some primary of the cluster.
    lacks_functions: bool,
    own_unknown_commands: usize,
    own_denied_commands: usize,
    connections: u64,
    reads: u64,
    bytes_read: u64,
    imported_bytes: u64,
}

pub(super) struct Growth<'a> {
    pub(super) seconds: f64,
    pub(super) is_primary: bool,
    /// Whether a primary has received keys by an atomic migration.
    pub(super) has_imported: bool,
    pub(super) commands: Option<Vec<Calls<'a>>>,
    pub(super) errors: Option<BTreeMap<&'static str, f64>>,
    /// The requests that ran, as far as INFO alone shows.
    pub(super) estimated_requests: f64,
    /// The commands of this exporter that came in pipelines.
    pub(super) own_commands: f64,
    /// An upper limit of the number of this exporter's PINGs that the node has refused.
    pub(super) own_refused_pings: f64,
    /// Commands that the server lacks, and that this exporter has sent after the earlier INFO.
    own_unknown_commands: f64,
    /// An upper limit of the number of this exporter's commands that the node has denied.
    pub(super) own_denials: f64,
    pub(super) exporter_failed_logins: f64,
    pub(super) lacks_functions: bool,
    /// Failed calls that may have happened inside the scripts whose errors are ignored (`ignored_error_commands`).
    pub(super) in_ignored_scripts: f64,
    connections: f64,
    pub(super) reads: f64,
    /// The least number of commands that came over the network, and not from scripts.
    pub(super) min_direct_commands: f64,
}

impl Growth<'_> {
    /// Returns how many unknown commands do not count as failed requests, because client libraries and monitoring tools may have sent
    /// them.
    pub(super) fn count_tolerated_unknown_commands(&self) -> f64 {
        let info = self.commands.iter().flatten().find(|calls| &**calls.name == "info");
        let of_tools = (UNKNOWN_COMMANDS_OF_TOOLS * self.seconds)
            .max(UNKNOWN_COMMANDS_PER_INFO * info.map_or(0.0, |calls| calls.executed));
        GREETINGS_PER_CONNECTION * self.connections + of_tools.max(self.own_unknown_commands)
    }

    /// Counts the refused logins of replicas. A replica sends one `PING` before its login and several `REPLCONF` after it, and the node
    /// rejects them all.
    pub(super) fn count_logins_of_replicas(&self) -> f64 {
        let count_rejected = |name| {
            let calls = self.commands.iter().flatten().find(|calls| &**calls.name == name);
            calls.map_or(0.0, |calls| calls.rejected)
        };
        count_rejected("ping").min(count_rejected("replconf") / MIN_REPLCONFS_PER_LOGIN)
    }
}

impl Processed {
    /// Estimates the requests since an earlier reply. On a primary, these are all commands except those of this exporter and of the
    /// replicas. On a replica, which also counts replicated writes as commands, they are the key lookups.
    pub(super) fn estimate_requests_since(self, earlier: Self, span: Span) -> f64 {
        self.balance_requests_since(earlier, span).max(0.0)
    }

    /// Like `estimate_requests_since`, but negative if the exporter has counted own commands that the node has not run yet.
    pub(super) fn balance_requests_since(self, earlier: Self, span: Span) -> f64 {
        if !self.is_primary {
            return span.count(self.lookups, earlier.lookups) as f64;
        }
        let of_replicas = self.replicas as f64 * COMMANDS_OF_REPLICA * span.seconds;
        let commands = span.count(self.commands, earlier.commands) as f64;
        commands - self.count_own_commands_since(earlier) - of_replicas
    }

    /// Computes the node's rates of handled commands and of redirects since an earlier reply. `others` is its usual rate of commands that
    /// are not requests.
    pub(super) fn measure_activity_since(self, earlier: Self, span: Span, others: f64) -> RedirectRates {
        let pings_of_pair = self.count_own_pings_since(earlier).min(others * span.seconds);
        let rate = |now, before| divide(span.count(now, before) as f64, span.seconds);
        RedirectRates {
            seconds: span.seconds,
            handled: divide(
                (self.estimate_requests_since(earlier, span) - pings_of_pair).max(0.0),
                span.seconds,
            ) + rate(self.other_errors, earlier.other_errors),
            moved: rate(self.moved, earlier.moved),
            try_again: rate(self.try_again, earlier.try_again),
        }
    }

    fn count_own_pings_since(self, earlier: Self) -> f64 {
        count_growth(self.exporter_pings, earlier.exporter_pings) as f64
    }

    fn count_own_commands_since(self, earlier: Self) -> f64 {
        count_growth(self.exporter_commands, earlier.exporter_commands) as f64
    }
}

impl RequestReading {
    /// Reads the counters of a member; `None` if it has not replied. `libraries` is the most function libraries that a primary has.
    pub(super) fn from_member(member: &Member, libraries: u64) -> Option<Self> {
        let snapshot = member.snapshot_with_info()?;
        let count = |field| snapshot.unsigned(field).unwrap_or(0);
        let mut sent = snapshot.executed_commands.iter();
        let ping = CommandId::Ping.definition().name;

        Some(Self {
            processed: Processed {
                is_primary: member.is_primary(),
                commands: snapshot.count_commands()?,
                exporter_commands: snapshot.exporter_commands,
                exporter_pings: snapshot.pings.sent,
                replicas: member.replication().map_or(0, |replication| replication.replicas.len()),
                lookups: count("keyspace_hits").saturating_add(count("keyspace_misses")),
                moved: snapshot.error_counts.get(MOVED).unwrap_or(0),
                try_again: snapshot.error_counts.get(TRYAGAIN).unwrap_or(0),
                other_errors: snapshot.count_errors_without_redirects(),
            },
            commands: snapshot.command_counts.clone().filter(|counts| counts.has_failures()),
            errors: snapshot.error_counts.clone(),
            exporter_failed_logins: snapshot.exporter_failed_logins,
            exporter_denials: snapshot.exporter_denials,
            own_reads: snapshot.own_reads,
            own_unknown_commands: sent.clone().filter(|sent| sent.succeeded.is_none()).count(),
            own_denied_commands: sent.clone().filter(|sent| sent.succeeded != Some(true)).count(),
            refuses_pings: sent.any(|sent| sent.command == ping && sent.succeeded == Some(false)),
            lacks_functions: member.count_function_libraries().is_some_and(|own| own < libraries.max(1)),
            connections: count("total_connections_received"),
            reads: count("total_reads_processed"),
            bytes_read: count("total_net_input_bytes"),
            imported_bytes: snapshot.count_imported_bytes().unwrap_or(0),
        })
    }

    pub(super) fn has_commands(&self) -> bool {
        self.commands.is_some()
    }

    /// Whether this reading counts the same things as an earlier one. The role matters, because a replica also counts the writes of
    /// its primary.
    pub(super) fn is_comparable(&self, earlier: &Self) -> bool {
        self.processed.is_primary == earlier.processed.is_primary
            && self.has_commands() == earlier.has_commands()
    }

    /// What the node has counted since its start or its last `CONFIG RESETSTAT`, as if that had taken a second.
    pub(super) fn measure_lifetime(&self) -> Growth<'_> {
        self.measure_growth_since(self, Span { seconds: 1.0, was_reset: true }, &[])
    }

    /// What the node has counted since an earlier reply. Errors with the `ignored` codes count as [`IGNORED`].
    pub(super) fn measure_growth_since<'a>(
        &'a self,
        earlier: &Self,
        span: Span,
        ignored: &[String],
    ) -> Growth<'a> {
        let own_commands = self.processed.count_own_commands_since(earlier.processed);
        let connections = span.count(self.connections, earlier.connections) as f64;
        let reads = span.count(self.reads, earlier.reads) as f64;
        // A connection that is closed takes one read, and a long command takes several.
        let further_reads =
            connections + span.count(self.bytes_read, earlier.bytes_read) as f64 / SEGMENT_BYTES;

        let counts = self.commands.as_deref().zip(earlier.commands.as_deref());
        let mut commands = counts.map(|(now, before)| list_calls(now, before, span));
        let mut errors = count_errors(&self.errors, &earlier.errors, span, ignored);
        if let Some(commands) = &mut commands {
            let of_other_exporters = match self.own_reads {
                Some(own_reads) => {
                    remove_key_reads(commands, own_reads, earlier.own_reads.unwrap_or_default())
                }
                None => remove_rejected_key_reads(commands),
            };
            if let Some(errors) = &mut errors {
                of_other_exporters.remove_from(errors);
            }
        }

        Growth {
            seconds: span.seconds,
            is_primary: self.processed.is_primary,
            has_imported: self.imported_bytes > earlier.imported_bytes,
            commands,
            errors,
            estimated_requests: self.processed.estimate_requests_since(earlier.processed, span),
            own_commands: own_commands - self.processed.count_own_pings_since(earlier.processed),
            own_refused_pings: if self.refuses_pings { own_commands.max(1.0) } else { 0.0 },
            own_unknown_commands: earlier.own_unknown_commands as f64,
            // The denied commands of the earlier poll are added, because those that followed INFO in its pipeline were not yet in that
            // reply.
            own_denials: count_growth(self.exporter_denials, earlier.exporter_denials) as f64
                + earlier.own_denied_commands as f64,
            exporter_failed_logins: count_growth(self.exporter_failed_logins, earlier.exporter_failed_logins)
                as f64,
            lacks_functions: self.lacks_functions,
            in_ignored_scripts: 0.0,
            connections,
            reads,
            min_direct_commands: (reads - further_reads).max(0.0),
        }
    }
}

/// Counts the errors between two replies by their code, after mapping each code to one that may be published. Returns `None` if the node
/// does not count errors by code, or its counts are incomplete.
fn count_errors(
    now: &ErrorCounts,
    before: &ErrorCounts,
    span: Span,
    ignored: &[String],
) -> Option<BTreeMap<&'static str, f64>> {
    if !now.is_complete() || !(before.is_complete() || span.was_reset) {
        return None;
    }

    let mut errors = BTreeMap::new();
    for (code, count) in now.iter() {
        let public = to_public_code(code);
        let is_ignored = ignored.iter().any(|ignored| ignored == code || ignored == public);
        let sum: &mut f64 = errors.entry(if is_ignored { IGNORED } else { public }).or_default();
        *sum += span.count(count, before.get(code).unwrap_or(0)) as f64;
    }
    Some(errors)
}
