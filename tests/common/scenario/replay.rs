//! Replays every scenario of the checks as an exporter sees it that starts in the middle: without any history, and with the state
//! that the one before it saved. `Replay::compare` fails if such an exporter takes something for fine or gives harmful advice.

use std::collections::BTreeSet;

use rce_analysis::history::{History, SavedState};
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::finding::{CheckState, Finding, Placeholder};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::advice::{MarkedStep, Reader};
use rce_operations::arguments::Operation;
use rce_operations::nodes::find_node;
use rce_operations::rejoin::list_possible_holders;

use super::evidence;

/// Number of polls for which each exporter that starts is followed. Most checks need two.
const FOLLOWED_POLLS: usize = 3;

/// Number of polls with the same findings after which no more exporters start. The first exporter is followed until the findings
/// change.
const MAX_EQUAL_POLLS: usize = 4;

/// Findings about the past, which no reply shows any more: the check, and the situation if it is only one.
const PAST_EVENTS: [(&str, &str); 22] = [
    // These checks report events.
    ("node_stalled", ""),
    ("keys_flushed", ""),
    ("failover_happened", ""),
    ("failover_traffic_missing", ""),
    ("resync_loop", ""),
    ("slots_flapping", ""),
    ("slots_interrupted", ""),
    // A forecast needs a history. The end of a certificate is the exception, because one poll shows it.
    ("full_within_days", ""),
    ("full_within_hours", "memory_grows"),
    ("full_within_hours", "client_buffers"),
    ("full_within_hours", "bus_buffers"),
    ("full_within_hours", "replica_buffers"),
    ("full_within_hours", "settings"),
    ("full_within_hours", "connections_grow"),
    // Only the history shows that the node was forgotten.
    ("nodes_misplaced", "forgotten_node_is_back"),
    // The counter of rejected clients has grown before the first poll.
    ("clients_rejected", ""),
    // A hit rate is low only in comparison with earlier polls.
    ("eviction_pressure", ""),
    // A value that all nodes have, or that may differ on purpose, is left over only if it was seen to begin in an outage.
    ("config_drift", "emergency_value_left"),
    ("config_drift", "automatic_saves_left_off"),
    // A replica for which another has joined is a failed node instead.
    ("ghost_nodes", "may_return"),
    // A name that has never resolved is a note.
    ("hostname_unresolved", ""),
    // Only `replica_has_the_keys` is left in the replies, and `is_shown` looks at it.
    ("data_lost", ""),
];

/// The checks that report a replication link which does not work.
const LINK_CHECKS: [&str; 3] = ["replica_link_down", "replicas_missing", "failover_not_ready"];

/// An exporter that started in the middle of the scenario.
struct LateExporter {
    history: History,
    /// The checks whose findings about the past its state file contains.
    stored: Vec<&'static str>,
    polls: usize,
    /// Whether the exporter started when the present findings did.
    is_first: bool,
}

/// The exporters that accompany one scenario.
#[derive(Default)]
pub(super) struct Replay {
    exporters: Vec<LateExporter>,
    findings: Vec<(&'static str, &'static str)>,
    equal_polls: usize,
    last_poll: Option<MonotonicTime>,
}

impl Replay {
    /// Compares the result of the exporter with `history` with those of exporters that started later. `poll` runs the same poll
    /// with another history.
    pub(super) fn compare(
        &mut self,
        full: &PollResult,
        history: &History,
        poll: impl Fn(&mut History) -> PollResult,
    ) {
        let findings = Vec::from_iter(list_findings(full).map(|(code, finding)| (code, finding.situation)));
        let has_changed = findings != self.findings;
        self.findings.clone_from(&findings);
        self.equal_polls = if has_changed { 0 } else { self.equal_polls + 1 };

        // Some scenarios let no time pass, and then no exporter could measure anything.
        let previous_poll = self.last_poll.replace(full.view.polled_at);
        if previous_poll.is_some_and(|previous| previous >= full.view.polled_at) {
            self.exporters.clear();
        }
        self.exporters.retain(|late| late.polls < FOLLOWED_POLLS || (late.is_first && !has_changed));

        let starts = !findings.is_empty() && self.equal_polls < MAX_EQUAL_POLLS;
        if starts {
            let history = History::default();
            self.exporters.push(LateExporter {
                history,
                stored: Vec::new(),
                polls: 0,
                is_first: has_changed,
            });
        }

        for late in &mut self.exporters {
            late.polls += 1;
            let result = poll(&mut late.history);
            let what =
                format!("poll {} after a start with the stored findings {:?}", late.polls, late.stored);
            assert_nothing_is_taken_for_fine(full, &result, late, &what);
            assert_no_copy_is_given_up(full, &result, &what);
        }

        if starts
            && has_changed
            && let Some(history) = restart(history, full.view.polled_at)
        {
            let stored = findings.iter().filter(|found| is_stored(found)).map(|(code, _)| *code).collect();
            self.exporters.push(LateExporter { history, stored, polls: 0, is_first: false });
        }
    }
}

/// The history of an exporter that starts at this time with the state file of another one; `None` if that has no state to save.
pub fn restart(history: &History, now: MonotonicTime) -> Option<History> {
    let seeds = [Target::Unix("/seed".into())];
    let file = history.to_state(&seeds)?.to_bytes().expect("a file");
    let state = SavedState::from_bytes(&file, Default::default()).expect("a valid file");
    Some(History::from_state(state, &seeds, now))
}

fn list_findings(result: &PollResult) -> impl Iterator<Item = (&'static str, &Finding)> {
    let results = result.problems.check_results().iter();
    results.flat_map(|it| it.state.findings().iter().map(|finding| (it.check.code, finding)))
}

fn assert_nothing_is_taken_for_fine(
    full: &PollResult,
    late: &PollResult,
    exporter: &LateExporter,
    what: &str,
) {
    // One poll cannot show that a link which is up is unstable. The lag is reported or unknown in its place.
    let misses_breaks = exporter.polls == 1 && !full.history.node_states.unstable_links.is_empty();
    let is_linked = late.view.members.iter().all(|node| node.link().is_none_or(|link| link.up));

    for (mut code, finding) in list_findings(full) {
        if misses_breaks && is_linked && LINK_CHECKS.contains(&code) {
            code = "replication_lag";
        }

        let state = &late.problems.find_result(code).expect("the same checks").state;
        let is_expected = is_shown(code, finding, full, late) || exporter.stored.contains(&code);
        assert!(
            *state != CheckState::Clear || !is_expected,
            "{what}: {code} is clear, but: {}",
            finding.summary()
        );
    }
}

/// Whether the replies of this poll show a finding, or at least that it may be there.
fn is_shown(code: &str, finding: &Finding, full: &PollResult, late: &PollResult) -> bool {
    // Seeds that lead to no or to several clusters do not show which one was meant.
    let is_same_cluster = full.view.ids().eq(late.view.ids());
    let is_about_identity = ["cluster_unreachable", "seeds_disagree", "view_incomplete"].contains(&code);
    let repeats_earlier_reply = finding.summary().ends_with("It has not replied since.");
    if repeats_earlier_reply || (is_about_identity && !is_same_cluster) {
        return false;
    }
    if is_repeated(finding) {
        return false;
    }

    // Only earlier polls show that an output buffer has overflowed.
    if code == "config_risky" && list_findings(full).any(|(other, _)| other == "resync_loop") {
        return false;
    }

    // Findings about errors cover the last 15 seconds, and errors whose beginning was not seen have a lower priority.
    if finding.evidence.iter().any(|(name, _)| *name == "successful")
        || finding.situation == "replica_refuses_reads"
    {
        return false;
    }

    // Failures that have added up over minutes may have a pause now.
    if finding.covers_hold {
        return false;
    }

    // A load is measured over 15 seconds, and slow replies are compared with earlier ones.
    if finding.evidence.iter().any(|(name, _)| *name == "busy") {
        return false;
    }

    // One reply shows neither that memory grows, nor which keys have grown, nor when writes were refused.
    let compared = ["rss_growth", "size_of_keys_with_ttl", "refused_writes"];
    if code == "memory_exhaustion" && finding.evidence.iter().any(|(name, _)| compared.contains(name)) {
        return false;
    }

    // No node table shows any more that the cluster is meant to have replicas.
    if finding.evidence.iter().any(|(name, _)| *name == "had_replicas") {
        return false;
    }

    // Only hundreds of requests tell heavy loss from light loss.
    if finding.situation == "packets_are_lost" {
        return false;
    }

    // A slow reply shows a clock too roughly, and the exporter with the history knows it from a fast one.
    let is_slow = |member: &Member| member.snapshot.as_ref().is_some_and(|it| it.duration.as_secs() > 0);
    if code == "clock_skew" && full.view.members.iter().any(is_slow) {
        return false;
    }

    // Only the log of the other end showed that the migration was not cancelled, and that node has lost it in a restart.
    let has_lost_log = |member: &Member| {
        let log = member.snapshot.as_ref().and_then(|snapshot| snapshot.migration_log.as_ref().ok());
        log.is_some_and(|log| log.iter().all(|entry| entry.node_of(entry.side) != Some(member.id)))
    };
    let mut ends = finding.subject.nodes.iter().filter_map(|label| full.view.member_by_label(label));
    if code == "migration_stalled"
        && evidence(finding, "reasons").starts_with("failed:")
        && ends.any(has_lost_log)
    {
        return false;
    }

    // An address that the node was not seen to leave may be its second one.
    if finding.situation == "own_address_is_wrong"
        && late.notes.iter().any(|note| note.code == "own_address_differs")
    {
        return false;
    }

    // Nothing shows a pause whose clients cannot be listed.
    if finding.situation == "writes_are_paused"
        && late.notes.iter().any(|note| note.code == "writes_may_be_paused")
    {
        return false;
    }

    if code == "data_lost" && finding.situation == "replica_has_the_keys" {
        // Another check may report the same replica.
        return !list_findings(late).any(|(_, other)| other.guards_last_copy)
            && has_restarted_empty(finding, full);
    }

    let is_past_event = PAST_EVENTS
        .iter()
        .any(|(check, situation)| *check == code && ["", finding.situation].contains(situation));
    !is_past_event
}

/// Whether a finding is open only because it keeps returning, or because its value is not yet far below the limit. The replies of this poll
/// alone do not show it.
pub(super) fn is_repeated(finding: &Finding) -> bool {
    let summary = finding.summary();
    summary.ends_with("the last poll did not show it.")
        || summary.contains("has not fallen far enough to end it.")
}

/// Whether a replica with the keys has had no link since its primary started.
fn has_restarted_empty(finding: &Finding, result: &PollResult) -> bool {
    let Some(owner) = result.view.member_by_label(&finding.subject.nodes[0]) else { return false };
    let uptime = owner.snapshot.as_ref().and_then(|snapshot| snapshot.uptime_seconds());
    let mut down = result.view.followers(owner.id).filter_map(|replica| replica.link()?.down_seconds);
    down.any(|down| uptime.is_none_or(|uptime| down >= uptime))
}

/// Whether a state file has all that a finding about the past needs. Rates are measured again.
fn is_stored((code, situation): &(&str, &str)) -> bool {
    let needs_rates = ["failover_traffic_missing", "clients_rejected"].contains(code)
        || ["writes_grow", "load_grows"].contains(situation);
    let is_present = *code == "config_drift" && !PAST_EVENTS.contains(&(code, situation));
    !needs_rates && !is_present && PAST_EVENTS.iter().any(|(check, _)| check == code)
}

/// What the steps that an exporter shows do to the copies of the keys.
#[derive(Default)]
struct Effects {
    /// Nodes whose copy a finding guards, or a step saves or promotes.
    protected: BTreeSet<NodeId>,
    /// Nodes whose copy a step can delete before any has saved it, each with that step.
    given_up: Vec<(NodeId, String)>,
}

fn assert_no_copy_is_given_up(full: &PollResult, late: &PollResult, what: &str) {
    let with_history = find_effects(full);
    let without = find_effects(late);

    for (node, step) in &without.given_up {
        let is_warned =
            with_history.protected.contains(node) && !with_history.given_up.iter().any(|(id, _)| id == node);
        let label = late.view.member(*node).map(|member| &member.label);
        assert!(
            !is_warned,
            "{what}: with its history, the exporter protects the keys of {label:?} from this step: {step}"
        );
    }
}

fn find_effects(result: &PollResult) -> Effects {
    let view = &result.view;

    let mut effects = Effects::default();
    for check_result in result.problems.check_results() {
        for open in result.problems.list_findings_of(check_result.check) {
            if result.problems.find_replacement(open, view).is_some() {
                continue;
            }

            let mut saved = BTreeSet::new();
            let steps = result.problems.find_safe_steps(open, view, Reader::Person);
            for marked in &steps {
                if marked.step.text.contains("hold back full syncs") {
                    saved.extend(list_rejoining_nodes(&steps, view));
                }
                let protected = view.members.iter().filter(|node| protects(marked, node, view));
                saved.extend(protected.map(|node| node.id));

                let step = format!("{}: {}", check_result.check.code, marked.step.text);
                let given_up = marked.endangered.iter().filter(|id| !saved.contains(id));
                effects.given_up.extend(given_up.map(|id| (*id, step.clone())));
            }

            effects.protected.extend(saved);
            effects.protected.extend(list_silent_copies(open.finding));
        }
    }
    effects
}

/// The nodes whose keys a list takes from behind a hold.
fn list_rejoining_nodes(steps: &[MarkedStep], view: &ClusterView) -> Vec<NodeId> {
    let mut nodes = Vec::new();
    for call in steps.iter().flat_map(|step| &step.calls).flat_map(|call| call.split().unwrap()) {
        if let Operation::Rejoin(rejoin) = call.operation {
            let Ok(named) = find_node(view, &rejoin.node) else { continue };

            // One call saves all nodes that wait at the same hold.
            let holders = list_possible_holders(view, named);
            let same = view.members.iter().filter(|it| {
                !it.is_up()
                    && (it.is_primary() || !holders.is_empty())
                    && list_possible_holders(view, it) == holders
            });
            nodes.extend(same.chain([named]).map(|node| node.id));
        }
    }
    nodes
}

/// The nodes of which a finding says that they may have the last copy.
fn list_silent_copies(finding: &Finding) -> Vec<NodeId> {
    match finding.roles.entries().iter().find(|(role, _)| *role == "SILENT") {
        Some((_, Placeholder::Nodes(ids))) => ids.clone(),
        _ => Vec::new(),
    }
}

/// Whether a step saves the keys of a node, makes them the keys of its shard, or lets the person find out whether to do that.
fn protects(marked: &MarkedStep, node: &Member, view: &ClusterView) -> bool {
    let text = &marked.step.text;
    // A text names only the first of many nodes.
    let arguments = marked
        .step
        .commands
        .iter()
        .filter(|it| it.line.contains(" --each "))
        .flat_map(|it| it.line.split([' ', ',']));
    let is_named =
        |node: &Member| text.contains(&format!("`{node}`")) || arguments.clone().any(|it| *it == *node.label);

    if text.contains("hold back full syncs") {
        return view.primary_of(node).is_some_and(is_named)
            || (is_named(node) && !text.starts_with(&format!("Let `{node}`")));
    }

    let saves = ["Save `", "Save the keys", "Copy the data director", "Compare the RDB files"];
    let promotes_keys = text.contains("Promote `") && node.keys() != Some(0);
    (promotes_keys || saves.iter().any(|words| text.contains(words))) && is_named(node)
}
