//! Decides after each poll whether the state is saved. It reads no clock.
//!
//! A poll is compared with the last one that was saved, not with the previous one. So a change that has to wait is not forgotten.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::alerts::{Alert, AlertPlace};
use rce_analysis::incidents::Incident;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::event_log::EventLog;
use rce_cluster::model::finding::Severity;
use rce_cluster::model::persistence::Persistence;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::shard::is_loss;
use rce_trackers::HistorySummary;
use rce_trackers::node_states::ChangedSetting;

/// Shortest time between two saves. It is a little less than the default poll interval, because polls start early or late.
const MIN_PAUSE: Duration = Duration::from_millis(4500);

/// Shortest time between two saves, for each node of a cluster. A large cluster has a larger file, which changes more often.
/// Example: 500 nodes give 15 s.
const PAUSE_PER_NODE: Duration = Duration::from_millis(30);

/// Longest time between two saves, unless the poll interval is longer.
const MAX_PAUSE: Duration = Duration::from_secs(180);

/// Time between two saves while client requests fail, so that little of the incident's record is lost if the exporter is killed.
const PAUSE_DURING_HARM: Duration = Duration::from_secs(15);

/// A save that is still running counts as a failure each time this much time has passed.
const MAX_SAVE_TIME: Duration = Duration::from_secs(30);

/// How the last save has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SaveOutcome {
    Running,
    Saved,
    Failed,
}

/// What to do after a poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SaveAction {
    Wait,
    Save,
    /// Report that the last save does not end.
    ReportHang,
}

/// The parts of a poll whose change triggers an early save, because they must not be minutes old if the exporter is killed.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    events: Arc<EventLog>,
    due_alerts: Vec<(&'static str, Severity, AlertPlace)>,
    /// The number of keys of each node. Outdated numbers would hide a loss, or report one that did not happen.
    keys: BTreeMap<NodeId, u64>,
    persistence: BTreeMap<NodeId, Persistence>,
    changed_settings: BTreeMap<(NodeId, String), ChangedSetting>,
    /// Whether the requests of an incident fail now.
    has_failures: bool,
}

impl Facts {
    pub(super) fn new(history: &HistorySummary, alerts: &[Alert], incidents: &[Arc<Incident>]) -> Self {
        let due = alerts.iter().filter(|alert| alert.is_due);
        Self {
            events: Arc::clone(&history.event_log),
            due_alerts: due.map(|alert| (alert.check, alert.severity, alert.place.clone())).collect(),
            keys: history.key_histories.iter().map(|(id, history)| (*id, history.keys)).collect(),
            persistence: history.node_states.persistence.clone(),
            changed_settings: history.node_states.changed_settings.clone(),
            has_failures: incidents.iter().any(|incident| incident.harm.is_ongoing()),
        }
    }

    fn differ_from(&self, saved: &Self) -> bool {
        // Comparing the pointers is enough: `saved` shares the event log, so any change has made a copy of it.
        !Arc::ptr_eq(&self.events, &saved.events)
            || self.due_alerts != saved.due_alerts
            || self.has_failures != saved.has_failures
            || self.persistence != saved.persistence
            || self.changed_settings != saved.changed_settings
            || self.keys.iter().any(|(id, keys)| {
                let before = saved.keys.get(id).copied().unwrap_or(0);
                is_loss(before, *keys) || is_loss(*keys, before)
            })
    }

    fn min_pause(&self) -> Duration {
        (PAUSE_PER_NODE * self.keys.len() as u32).clamp(MIN_PAUSE, MAX_PAUSE)
    }
}

/// When the state of one cluster is saved.
#[derive(Debug, Default)]
pub(super) struct SaveSchedule {
    /// The last poll that was saved.
    last: Option<(MonotonicTime, Facts)>,
    /// When the last save began, or was last reported as hanging.
    waiting_since: MonotonicTime,
}

impl SaveSchedule {
    /// Decides for the poll at `now`. The next one follows after `interval`.
    pub(super) fn decide(
        &mut self,
        now: MonotonicTime,
        interval: Duration,
        facts: &Facts,
        outcome: SaveOutcome,
    ) -> SaveAction {
        let Some((saved_at, saved)) = &self.last else { return SaveAction::Save };
        if matches!(outcome, SaveOutcome::Running) {
            if now.duration_since(self.waiting_since) < MAX_SAVE_TIME {
                return SaveAction::Wait;
            }
            self.waiting_since = now;
            return SaveAction::ReportHang;
        }

        let age = now.duration_since(*saved_at);
        if age < facts.min_pause() {
            return SaveAction::Wait;
        }
        if facts.has_failures && age >= PAUSE_DURING_HARM {
            return SaveAction::Save;
        }
        if matches!(outcome, SaveOutcome::Failed) {
            return SaveAction::Save;
        }

        let is_too_old_at_next_poll = age + interval > MAX_PAUSE;
        if is_too_old_at_next_poll || facts.differ_from(saved) { SaveAction::Save } else { SaveAction::Wait }
    }

    /// Records that the save of the poll at `now` has begun.
    pub(super) fn record_save(&mut self, now: MonotonicTime, facts: Facts) {
        *self = Self { last: Some((now, facts)), waiting_since: now };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rce_trackers::data_loss::KeyHistory;

    fn id(node: u16) -> NodeId {
        NodeId::parse(format!("{node:040x}").as_bytes()).unwrap()
    }

    fn set_keys(history: &mut HistorySummary, node: u16, keys: u64) {
        let keys = KeyHistory { keys, replied_at: MonotonicTime::default(), loss: None };
        history.key_histories.insert(id(node), keys);
    }

    fn alert(is_due: bool, text: &str) -> Alert {
        let place = AlertPlace::default();
        let text = Some(text.into());
        Alert {
            check: "data_lost",
            severity: Severity::P1,
            place,
            is_due,
            text,
            is_planned: None,
            message: None,
        }
    }

    /// Polls once a second for 400 s. `change` gets the second before each poll. Returns the seconds with this action.
    fn run(
        wanted: SaveAction,
        outcome: impl Fn(u64) -> SaveOutcome,
        change: impl Fn(u64, &mut HistorySummary, &mut Vec<Alert>),
    ) -> Vec<u64> {
        let mut schedule = SaveSchedule::default();
        let mut history = HistorySummary::default();
        let mut alerts = Vec::new();
        set_keys(&mut history, 0, 1000);

        let mut seconds = Vec::new();
        for second in 0..400 {
            change(second, &mut history, &mut alerts);
            let now = MonotonicTime::from_seconds(second as f64);
            let facts = Facts::new(&history, &alerts, &[]);

            let action = schedule.decide(now, Duration::from_secs(1), &facts, outcome(second));
            if action == SaveAction::Save {
                schedule.record_save(now, facts);
            }
            if action == wanted {
                seconds.push(second);
            }
        }
        seconds
    }

    fn saves(change: impl Fn(u64, &mut HistorySummary, &mut Vec<Alert>)) -> Vec<u64> {
        run(SaveAction::Save, |_| SaveOutcome::Saved, change)
    }

    type Change = fn(&mut HistorySummary, &mut Vec<Alert>);

    fn saves_with_change_at(at: u64, change: Change) -> Vec<u64> {
        saves(|second, history, alerts| {
            if second == at {
                change(history, alerts);
            }
        })
    }

    #[test]
    fn saves_after_the_first_poll_and_every_three_minutes() {
        assert_eq!(saves(|_, _, _| {}), [0, 180, 360]);
    }

    #[test]
    fn saves_each_kind_of_change_at_once_or_after_the_pause() {
        let changes: [Change; 7] = [
            |history, _| _ = Arc::make_mut(&mut history.event_log),
            |_, alerts| alerts.push(alert(true, "")),
            |history, _| set_keys(history, 0, 499),
            |history, _| set_keys(history, 0, 2001),
            |history, _| set_keys(history, 1, 100),
            |history, _| _ = history.node_states.persistence.insert(id(0), Persistence::Nothing),
            |history, _| {
                let setting = ChangedSetting {
                    before: "yes".to_owned(),
                    seen_at: MonotonicTime::default(),
                    is_in_outage: false,
                };
                history.node_states.changed_settings.insert((id(0), "appendonly".to_owned()), setting);
            },
        ];

        for (index, change) in changes.into_iter().enumerate() {
            assert_eq!(saves_with_change_at(60, change), [0, 60, 240], "change {index}");
            assert_eq!(saves_with_change_at(1, change), [0, 5, 185, 365], "change {index}");
        }
    }

    #[test]
    fn ignores_small_changes_of_keys_and_alerts_that_are_not_due() {
        let changes: [Change; 4] = [
            |history, _| set_keys(history, 0, 500),
            |history, _| set_keys(history, 0, 2000),
            |history, _| set_keys(history, 1, 99),
            |_, alerts| alerts.push(alert(false, "")),
        ];

        for (index, change) in changes.into_iter().enumerate() {
            assert_eq!(saves_with_change_at(60, change), [0, 180, 360], "change {index}");
        }

        assert_eq!(
            saves(|second, _, alerts| *alerts = vec![alert(true, &second.to_string())]),
            [0, 180, 360]
        );
    }

    #[test]
    fn saves_every_fifteen_seconds_while_requests_fail() {
        let facts = Facts { has_failures: true, ..Facts::new(&HistorySummary::default(), &[], &[]) };
        let mut schedule = SaveSchedule::default();
        schedule.record_save(MonotonicTime::default(), facts.clone());

        let mut decide_at = |second| {
            let now = MonotonicTime::from_seconds(second);
            schedule.decide(now, Duration::from_secs(1), &facts, SaveOutcome::Saved)
        };
        assert_eq!(decide_at(14.0), SaveAction::Wait);
        assert_eq!(decide_at(15.0), SaveAction::Save);
    }

    #[test]
    fn saves_keys_that_double_over_many_polls() {
        assert_eq!(saves(|second, history, _| set_keys(history, 0, 1000 + 10 * second))[..2], [0, 101]);
    }

    #[test]
    fn saves_large_clusters_less_often() {
        for (nodes, expected) in [(6, [0, 5, 10]), (100, [0, 5, 10]), (1000, [0, 30, 60])] {
            let seconds = saves(|_, history, _| {
                for node in history.key_histories.len() as u16..nodes {
                    set_keys(history, node, 0);
                }
                history.event_log = Arc::default();
            });

            assert_eq!(seconds[..3], expected, "{nodes} nodes");
        }
    }

    #[test]
    fn repeats_a_failed_save_without_a_change() {
        let outcome = |second| if second <= 12 { SaveOutcome::Failed } else { SaveOutcome::Saved };
        assert_eq!(run(SaveAction::Save, outcome, |_, _, _| {}), [0, 5, 10, 190, 370]);
    }

    #[test]
    fn reports_a_save_that_hangs_and_saves_the_change_afterwards() {
        let outcome = |second| if second < 100 { SaveOutcome::Running } else { SaveOutcome::Saved };
        let change =
            |second, history: &mut _, _: &mut _| set_keys(history, 0, if second < 9 { 1000 } else { 0 });

        assert_eq!(run(SaveAction::ReportHang, outcome, change), [30, 60, 90]);
        assert_eq!(run(SaveAction::Save, outcome, change), [0, 100, 280]);
    }
}
