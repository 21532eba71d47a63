//! A replica reports that the link to its primary is down (`master_link_status`).
//!
//! The link also counts as down during a full sync. That is no finding while the replica has a grace: see `grace`.
//! `failover_not_ready` reports whether the replica could be promoted meanwhile. A child process that hangs in a full sync is
//! reported here, and not by `persistence_failing`.
//!
//! The check is also clear if the primary has failed or does not reply: no link is
//! possible then, and other checks report the primary.
//!
//! A replica that cannot write the received file blocks for five seconds at each attempt, and replies in between. While it
//! does not reply, its primary reports that it has not acknowledged any data. Once it has failed, `node_failed` reports it.
//!
//! A link also counts as down if the primary refuses `REPLCONF`, and so closes it once a second. So does a link
//! that comes back after each break and does not let the replica catch up: see `trackers::replication`.

use super::grace::{MAX_SYNC_TIME, READS_ARE_OLD, has_grace, has_readers};
use super::unacknowledged::find_refused_replconf;
use crate::checks::data_loss::{find_primary_with_loss, may_have_last_copy};
use crate::checks::failover::describe_incompatible_versions;
use crate::checks::framework::remembered::{find_sync_progress, find_unstable_link};
use crate::checks::node_states::describe_last_work;
use crate::checks::prelude::*;
use rce_cluster::model::cluster_view::calls_old_address;
use rce_cluster::model::errors::ErrorCause;
use rce_cluster::model::finding::NodeGroup;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::node_snapshot::PrimaryLink;
use rce_cluster::shard::{find_key_shortage, is_spare_copy, rank_replicas, replicas_of};
use rce_trackers::replication::{Pace, SyncPhase, SyncProgress};

pub(in crate::checks) static CHECK: Check = check! {
    code: "replica_link_down",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Replication link down: a replica gets no new data from its primary.",
    question: Question::SurvivesNextFailure,
    evaluate: evaluate,
    causes.is_about_own_node: true,
    explains: &["replication_lag", "replication_lag_critical", "replicas_missing", "failover_not_ready"],
    sources: &[Source::ReplicaInfo("master_link_status")],
    inputs.in_paste: Some((Reads::ReplicaInfo, Clearing::Always)),
    causes.is_explained_by: Some(|finding, away| {
        finding.situation == situation::NO_CONNECTION && away.breaks_link(finding)
    }),
    causes.join_findings: Some(join_held_replicas),
    causes.symptom: Symptom::Replication,
    metrics: &["node_replication_link_up"],
};

/// Joins the findings about replicas that wait for full syncs which their primaries hold back, so that one command lets them all rejoin.
fn join_held_replicas(context: &Context<'_>, findings: &mut [Finding]) {
    let view = context.view;
    let mut held =
        findings.iter_mut().filter(|it| !it.nodes_with_role(role::RESCUED).is_empty()).collect_vec();
    let nodes = held.iter().flat_map(|it| it.list_members(view)).collect_vec();
    let [first, _, ..] = &mut held[..] else { return };

    let primaries = nodes.iter().filter_map(|node| view.primary_of(node));
    **first =
        first.clone().with_nodes(role::RESCUED, nodes.iter().copied()).with_nodes(role::PRIMARY, primaries);

    let name = format!("{} replicas", nodes.len());
    let headline = format!("{name} wait for full syncs that their primaries hold back.");
    let details = format!("They are {}.", join_first(&nodes, 4));
    let title = format!("Held full syncs ({name})");
    let nodes = nodes.iter().map(|node| node.id).collect();
    Finding::join(held, NodeGroup { nodes, name, title, ..NodeGroup::default() }, &headline, &details, view);
}

/// Rejected logins per second that show that a replica cannot log in. It tries once per second.
const LOGIN_ATTEMPTS: f64 = 0.5;

fn evaluate(context: &Context<'_>) -> CheckState {
    let replicas = context.replying_nodes().filter(|node| node.member.role != Some(Role::Primary));
    let silent = context.view.members.iter().filter(|member| member.info().is_none() && !member.is_primary());
    let results = replicas.map(|node| evaluate_node(context, node));
    CheckState::combine(results.chain(silent.filter_map(|member| evaluate_silent_replica(context, member))))
}

fn evaluate_silent_replica(context: &Context<'_>, replica: &Member) -> Option<CheckState> {
    let is_not_queried =
        replica.snapshot.is_none() && (context.view.is_pasted || !context.view.out_of_files.is_empty());
    if is_not_queried || replica.is_failed || replica.error_cause() == Some(ErrorCause::RepliesCutOff) {
        return None;
    }

    let line = context.view.connection_at_primary(replica).filter(|line| line.acked_offset == 0)?;
    let primary = context.view.member(replica.primary?)?;
    let when = if line.state == "online" { "since it connected" } else { "in its full sync" };
    let headline = format!("Replication link down: replica {replica} does not reply.");
    let details =
        format!("It has acknowledged no data to {primary} {when}.{}", describe_last_work(context, replica));

    let finding = Finding::new(Subject::node(replica), headline)
        .with_details(details)
        .with_evidence("primary", &primary.label);
    Some(
        finding
            .with_nodes(role::PRIMARY, [primary])
            .with_nodes(role::UNDECIDED, [])
            .in_situation(situation::NO_CONNECTION)
            .into(),
    )
}

fn evaluate_node(context: &Context<'_>, node: Node<'_>) -> CheckState {
    let Ok(replication) = &node.snapshot.replication else {
        return Unknown(format!("{node} does not report its replication status"));
    };
    if replication.role == Role::Replica && replication.link.is_none() {
        return Unknown(format!("{node} does not report its link to the primary"));
    }

    let unstable = find_refused_replconf(context, node.member);
    if let Some(finding) = unstable.or_else(|| find_link_without_progress(context, node.member)) {
        return finding.into();
    }
    let Some(link) = replication.link.as_ref().filter(|link| !link.up) else { return Clear };

    let primary = context.view.primary_of(node.member);
    if primary.is_some_and(|primary| primary.is_failed || !context.view.is_running(primary)) {
        return Clear;
    }

    let sync = find_sync_progress(context, node.member.id);
    if sync.is_some_and(|sync| has_grace(context, node.member, sync.pace, MAX_SYNC_TIME)) {
        return Clear;
    }

    let versions =
        primary.and_then(|primary| describe_incompatible_versions(node, context.replying_node(primary.id)?));
    let primary_label = primary.map_or("its primary".to_owned(), |primary| primary.label.to_string());
    let duration = describe_duration(link);
    let headline = format!("Replication link down{duration}: replica {node} has no link to {primary_label}.");
    let pace = sync.map(|sync| describe_pace(sync, &primary_label)).unwrap_or_default();
    let is_read = has_readers(context, node.member);

    let keys = node.member.keys();
    let primary_keys = primary.and_then(Member::keys);
    let mut finding = Finding::new(Subject::node(node.member), headline)
        .with_details(describe_sync(node, link))
        .with_details(pace)
        .with_details(if is_read { READS_ARE_OLD } else { "" })
        .with_nodes("STALE", is_read.then_some(node.member))
        .with_magnitude(link.down_seconds.unwrap_or(0) as f64)
        .with_nodes(role::PRIMARY, primary)
        .with_optional_evidence("down", link.down_seconds.map(|down| Seconds(down as f64)))
        .with_evidence("sync_in_progress", link.sync_in_progress)
        .with_evidence("sync_read", Bytes(link.sync_read_bytes))
        .with_evidence("loading", node.snapshot.is_loading())
        .with_optional_evidence("primary", primary.map(|primary| &primary.label))
        .with_optional_evidence("keys", keys.map(Count))
        .with_optional_evidence("primary_keys", primary_keys.map(Count))
        .with_optional_evidence("different_versions", versions);

    finding = match primary {
        Some(primary) if find_primary_with_loss(context, node.member).is_some() => {
            let keepers = replicas_of(context.view, primary)
                .filter(|other| other.id == node.member.id || find_key_shortage(primary, other).is_some());
            let finding =
                finding.with_nodes(role::KEEPER, rank_replicas(context.view, keepers).first().copied());
            finding
                .in_situation("primary_is_empty")
                .with_nodes(role::LOST_KEYS, [primary])
                .guarding_last_copy()
        }
        Some(primary) if primary.has_hold() && primary.has_replica_waiting_for_sync() => {
            // The primary holds back full syncs, so somebody has begun to rescue keys. The replica's keys are saved unless the current
            // replies show that it is only a copy, because `repair release` has no history and refuses in any other case.
            let is_copy = keys == Some(0)
                || primary.has_keys_of(node.member)
                || is_spare_copy(context.view, node.member);
            let rescued = (!is_copy || may_have_last_copy(context, node.member)).then_some(node.member);
            finding.in_situation("primary_holds_back_syncs").with_nodes(role::RESCUED, rescued)
        }
        Some(primary) if calls_old_address(context.view, node.member, primary) => {
            finding.in_situation("primary_has_another_address")
        }
        Some(primary) if is_login_refused(context, primary) => finding.in_situation("login_refused"),
        _ => finding.in_situation(choose_situation(sync)),
    };
    finding.into()
}

/// The finding for an unstable link, whether that is up or down in this poll.
fn find_link_without_progress(context: &Context<'_>, replica: &Member) -> Option<Finding> {
    let link = find_unstable_link(context, replica.id)?;
    let primary = context.view.primary_of(replica)?;

    let mut state = "has reconnected, and receives nothing";
    let mut details = format!("It is {} behind {primary}.", format_bytes(link.lag));
    if let Some(resyncs) = link.resyncs {
        let count = format_count(resyncs.count, "partial resync");
        let time = format_seconds(context.view.polled_at.seconds_since(resyncs.after));
        state = "loses its link again and again";
        details +=
            &format!(" That primary has accepted {count} in {time}, and the replica has not caught up.");
    }

    let headline = format!("Replication link unstable: replica {replica} {state}.");
    let finding = Finding::new(Subject::node(replica), headline)
        .with_details(details)
        .with_evidence("primary", &primary.label)
        .with_evidence("lag", Bytes(link.lag))
        .with_optional_evidence("partial_resyncs", link.resyncs.map(|resyncs| Count(resyncs.count)))
        .with_nodes(role::PRIMARY, [primary]);
    Some(finding.in_situation("link_is_unstable"))
}

fn is_login_refused(context: &Context<'_>, primary: &Member) -> bool {
    let errors = context.replying_node(primary.id).and_then(|node| context.new_errors(node, "NOAUTH"));
    errors.is_some_and(|(count, seconds)| count as f64 / seconds >= LOGIN_ATTEMPTS)
}

fn describe_duration(link: &PrimaryLink) -> String {
    link.down_seconds.map_or_else(String::new, |down| format!(" for {}", format_seconds(down as f64)))
}

fn describe_sync(node: Node<'_>, link: &PrimaryLink) -> String {
    if node.snapshot.is_loading() {
        return "It is loading the received dataset.".to_owned();
    }
    match (link.sync_in_progress, link.sync_read_bytes) {
        (true, 0) => "It has requested a full sync and received nothing yet.".to_owned(),
        (true, read) => format!("A full sync is in progress, {} received.", format_bytes(read)),
        (false, _) => String::new(),
    }
}

/// A sentence about the pace of a full sync; empty if there is nothing to tell.
fn describe_pace(sync: SyncProgress, primary: &str) -> String {
    let child = format!("It waits for a child process of {primary}");
    match (sync.phase, sync.pace) {
        (SyncPhase::Save, Pace::Stalled { seconds }) => {
            let time = format_seconds(seconds);
            format!("{child}, which has reported no progress for {time}. No save can start there meanwhile.")
        }
        (SyncPhase::Save, Pace::Advancing { seconds_left: Some(seconds) }) => {
            format!("{child}. {}", describe_time_left(seconds))
        }
        (SyncPhase::Save, _) => format!("{child}."),
        (_, Pace::Stalled { seconds }) => {
            format!("The sync has made no progress for {}.", format_seconds(seconds))
        }
        (_, Pace::Advancing { seconds_left: Some(seconds) }) => describe_time_left(seconds),
        _ => String::new(),
    }
}

fn describe_time_left(seconds: f64) -> String {
    format!("At the present rate, this phase takes about {} more.", format_seconds(seconds.max(1.0)))
}

/// Chooses the steps for a replica whose primary neither lacks keys, holds back syncs nor refuses it.
fn choose_situation(sync: Option<SyncProgress>) -> &'static str {
    let Some(sync) = sync else { return situation::NO_CONNECTION };
    match (sync.phase, sync.pace) {
        (SyncPhase::Save, Pace::Stalled { .. }) => "sync_hangs",
        (_, Pace::Stalled { .. }) => situation::NO_CONNECTION,
        _ => "sync_is_slow",
    }
}
