//! Logs what a postmortem needs: P1 findings, alerts, the end of incidents, flushes, stalls, restarts and changed settings.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::flood_limit::FloodLimit;
use rce_analysis::alerts::{Alert, AlertPlace};
use rce_analysis::incidents::Incident;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::event_log::restart::RestartSign;
use rce_cluster::model::event_log::setting_event::SettingEvent;
use rce_cluster::model::event_log::{Event, LoggedEvent};
use rce_cluster::model::finding::{Severity, Subject};
use rce_cluster::model::formats::join_first;
use rce_cluster::model::log_message;
use rce_cluster::model::time::WallClock;

/// Number of nodes that one message names.
const MAX_NODES: usize = 20;

enum ProblemMessage {
    Event(LoggedEvent),
    Alert(Alert),
    IncidentEnded(Arc<Incident>),
}

#[derive(Default)]
pub(super) struct ProblemLog {
    due_alerts: Vec<Alert>,
    open_incidents: BTreeSet<u64>,
    limit: FloodLimit<ProblemMessage>,
}

impl ProblemLog {
    pub(super) fn log_changes(&mut self, result: &PollResult) {
        let cluster = &*result.cluster;
        let now = result.view.polled_at;
        let clock = result.view.wall_clock;
        for (message, suppressed) in self.limit.release(now) {
            message.write(cluster, clock, Some(suppressed));
        }

        let events =
            result.history.event_log.list_seen_at(now).into_iter().cloned().map(ProblemMessage::Event);
        let alerts = self.find_changed_alerts(&result.alerts).into_iter().map(ProblemMessage::Alert);
        for message in events.chain(alerts).chain(self.find_ended_incidents(&result.incidents)) {
            let Some(topic) = message.find_topic() else { continue };
            if let Some(message) = self.limit.admit(topic, message, now) {
                message.write(cluster, clock, None);
            }
        }
    }

    /// Returns the alerts that have become due or have ended since the last call. A due alert that is missing in `alerts` stays due, unless
    /// `alerts` reports its check as not due for the whole cluster.
    fn find_changed_alerts(&mut self, alerts: &[Alert]) -> Vec<Alert> {
        let is_same =
            |a: &Alert, b: &Alert| (a.check, a.severity, &a.place) == (b.check, b.severity, &b.place);
        let has_ended = |due: &mut Alert| match alerts.iter().find(|alert| is_same(alert, due)) {
            Some(alert) => !alert.is_due,
            None => alerts
                .iter()
                .any(|it| it.check == due.check && !it.is_due && it.place == AlertPlace::default()),
        };
        let mut changed = Vec::from_iter(self.due_alerts.extract_if(.., has_ended));
        for alert in &mut changed {
            alert.is_due = false;
        }

        for alert in alerts.iter().filter(|alert| alert.is_due) {
            if !self.due_alerts.iter().any(|known| is_same(known, alert)) {
                self.due_alerts.push(Alert { text: None, ..alert.clone() });
                changed.push(Alert { text: None, ..alert.clone() });
            }
        }
        changed
    }

    fn find_ended_incidents(&mut self, incidents: &[Arc<Incident>]) -> Vec<ProblemMessage> {
        let open =
            incidents.iter().filter(|incident| incident.ended_at.is_none() && incident.first_alert.is_some());
        let open = open.map(|incident| incident.id);
        let before = std::mem::replace(&mut self.open_incidents, open.collect());
        let ended =
            incidents.iter().filter(|incident| incident.ended_at.is_some() && before.contains(&incident.id));
        ended.cloned().map(ProblemMessage::IncidentEnded).collect()
    }
}

impl ProblemMessage {
    /// What the message is about, for the limit on messages; `None` for an event that is not logged here.
    fn find_topic(&self) -> Option<String> {
        Some(match self {
            Self::Alert(alert) => format!("alert {} {:?}", alert.check, alert.place),
            Self::IncidentEnded(incident) => format!("incident {}", incident.id),
            Self::Event(LoggedEvent { event, .. }) => match event {
                Event::FindingOpened { check, severity: Severity::P1, subject, .. }
                | Event::FindingClosed { check, severity: Severity::P1, subject, .. } => {
                    format!("finding {check} {:?}", subject.shard)
                }
                Event::FindingOpened { .. }
                | Event::FindingClosed { .. }
                | Event::TopologyChanged(_)
                | Event::TrafficReturned { .. } => return None,
                _ => format!("{} {}", event.kind(), event.topic()),
            },
        })
    }

    /// Writes the message to the log. If it was held back, `suppressed` is the number of messages before it that were left out.
    fn write(&self, cluster: &str, clock: WallClock, suppressed: Option<u64>) {
        match self {
            Self::Event(record) => log_event(cluster, record, suppressed),
            Self::Alert(alert) => log_alert(cluster, alert, suppressed),
            Self::IncidentEnded(incident) => log_incident(cluster, incident, clock, suppressed),
        }
    }
}

fn log_event(cluster: &str, record: &LoggedEvent, suppressed: Option<u64>) {
    let node = record.event.topic();
    let text = record.event.to_phrase(None).map(|phrase| phrase.to_string());
    let text = text.unwrap_or_default();

    match &record.event {
        Event::FindingOpened { check, severity, subject, summary } => {
            let priority = severity.as_str();
            let shard = subject.shard.as_deref();
            tracing::warn!(
                event = log_message::FINDING_OPENED,
                cluster,
                check,
                priority,
                shard,
                subject = describe_subject(subject),
                summary,
                suppressed,
                "finding opened"
            );
        }
        Event::FindingClosed { check, severity, subject, since, reason } => {
            let priority = severity.as_str();
            let shard = subject.shard.as_deref();
            let ending = reason.as_str();
            let seconds = record.seen_at.seconds_since(*since).round() as u64;
            tracing::info!(
                event = log_message::FINDING_CLOSED,
                cluster,
                check,
                priority,
                shard,
                subject = describe_subject(subject),
                seconds,
                ending,
                suppressed,
                "finding closed"
            );
        }
        Event::KeysFlushed { command, keys, .. } => {
            tracing::warn!(
                event = log_message::KEYS_FLUSHED,
                cluster,
                node,
                command = command.name(),
                keys,
                suppressed,
                "{text}"
            );
        }
        Event::KeysEvicted(eviction) => {
            let share = round(eviction.share.into());
            let cause = eviction.cause.as_str();
            tracing::warn!(
                event = log_message::KEYS_EVICTED,
                cluster,
                node,
                share,
                cause,
                suppressed,
                "{text}"
            );
        }
        Event::NodeStalled(stall) => {
            let command = stall.command();
            let seconds = round(stall.seconds);
            tracing::warn!(
                event = log_message::NODE_STALLED,
                cluster,
                node,
                command,
                seconds,
                suppressed,
                "{text}"
            );
        }
        Event::NodeRestarted(restart) => {
            let sign = restart.sign.map(RestartSign::as_str);
            let memory_bytes = restart.last_seen.memory;
            tracing::warn!(
                event = log_message::NODE_RESTARTED,
                cluster,
                node,
                sign,
                memory_bytes,
                suppressed,
                "{text}"
            );
        }
        Event::SettingChanged(SettingEvent { setting, before, now: value, nodes }) => {
            let nodes = join_first(nodes, MAX_NODES);
            tracing::info!(
                event = log_message::SETTING_CHANGED,
                cluster,
                setting,
                before,
                value,
                nodes,
                suppressed,
                "setting changed"
            );
        }
        Event::TopologyChanged(_) | Event::TrafficReturned { .. } => {}
    }
}

/// Describes the subject of a finding with at most `MAX_NODES` nodes, because a finding can name all nodes of a large cluster.
fn describe_subject(subject: &Subject) -> String {
    let mut shortened = subject.clone();
    shortened.nodes.truncate(MAX_NODES);
    match subject.nodes.len() - shortened.nodes.len() {
        0 => shortened.to_string(),
        more => format!("{shortened} and {more} more"),
    }
}

fn log_alert(cluster: &str, alert: &Alert, suppressed: Option<u64>) {
    let check = alert.check;
    let priority = alert.severity.as_str();
    let shard = Some(&*alert.place.shard).filter(|name| !name.is_empty());
    let node = Some(&*alert.place.node).filter(|name| !name.is_empty());

    if alert.is_due {
        tracing::warn!(
            event = log_message::ALERT_DUE,
            cluster,
            check,
            priority,
            shard,
            node,
            suppressed,
            "alert is due"
        );
    } else {
        tracing::info!(
            event = log_message::ALERT_ENDED,
            cluster,
            check,
            priority,
            shard,
            node,
            suppressed,
            "alert ended"
        );
    }
}

fn log_incident(cluster: &str, incident: &Incident, clock: WallClock, suppressed: Option<u64>) {
    tracing::warn!(
        event = log_message::INCIDENT_ENDED,
        cluster,
        id = incident.id,
        priority = incident.severity.as_str(),
        check = &*incident.worst.check,
        started_at = clock.to_wall_time(incident.started_at).to_rfc3339(),
        seconds = incident.ended_at.map(|end| end.seconds_since(incident.started_at).round() as u64),
        affected_seconds =
            incident.harm.find_affected_clients().map(|_| incident.harm.affected_seconds.round() as u64),
        peak_failed_ratio = incident.find_peak().0.map(round),
        failed_requests = incident.count_failed_requests(),
        lost_keys = incident.find_lost_keys().0,
        summary = incident.describe(clock),
        suppressed,
        "incident ended"
    );
}

fn round(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subject_names_at_most_twenty_nodes() {
        let describe = |count: usize| {
            let nodes = (1..=count).map(|port| format!("a:{port}").into()).collect();
            describe_subject(&Subject { nodes, ..Subject::default() })
        };

        assert!(describe(20).ends_with("a:19, a:20"));
        assert_eq!(describe(1000), format!("{} and 980 more", describe(20)));
    }

    #[test]
    fn alert_ends_only_when_a_poll_decides_that() {
        let alert = |shard: &str, is_due| {
            let place = AlertPlace { shard: shard.into(), ..AlertPlace::default() };
            Alert {
                check: "data_lost",
                severity: Severity::P1,
                place,
                is_due,
                text: None,
                is_planned: None,
                message: None,
            }
        };
        let mut log = ProblemLog::default();

        // The alerts of a poll, and those of them that have changed.
        for (alerts, changed) in [
            (vec![alert("a", true), alert("b", true)], vec![alert("a", true), alert("b", true)]),
            (vec![], vec![]),
            (vec![alert("a", true), alert("b", true), alert("", false)], vec![]),
            (vec![alert("a", true), alert("b", false)], vec![alert("b", false)]),
            (vec![alert("b", false), alert("", false)], vec![alert("a", false)]),
            (vec![alert("", false)], vec![]),
        ] {
            assert_eq!(log.find_changed_alerts(&alerts), changed, "{alerts:?}");
        }
    }
}
