//! Measures one fault or planned operation: when the servers show it, which findings report it, when they end, and
//! whether there were others.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::thread::sleep;
use std::time::Duration;

use rce_cluster::model::finding::{EvidenceValue, Finding, Severity};
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::{CHECKS, Check};
use rce_polling::system_clock::now;

use super::results::Row;
use super::watched_clusters::{
    FAILOVER_RECENT, FLUSH_RECENT, FindingKey, PollFindings, RESYNCS_WINDOW, STALL_RECENT, WatchedClusters,
    wait_until,
};

/// A finding must appear in the second poll after the servers show the fault at the latest, and end in the second poll
/// after they show that all is well.
const MAX_POLLS: usize = 2;

/// Checks that report past events for some time, and for how many seconds with the limits of the campaign.
const REPORT_PAST_EVENTS: [(&str, u64); 5] = [
    ("failover_happened", FAILOVER_RECENT),
    ("resync_loop", RESYNCS_WINDOW),
    ("keys_flushed", FLUSH_RECENT),
    ("node_stalled", STALL_RECENT),
    // It uses the rates of the last minute, whose samples are some seconds apart.
    ("clients_rejected", 70),
];

/// A P1 finding that an operation may cause for a moment: code of its check, and a condition for the finding.
pub(crate) type AllowedP1 = (&'static str, fn(&Finding) -> bool);

/// Subject of a finding.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Subject<'a> {
    /// A single node.
    Node(&'a str),
    /// A shard, whatever its name.
    Shard,
    /// Several nodes, slots, or the whole cluster.
    Whole,
}

impl Subject<'_> {
    fn matches(self, [_, shard, node]: &[String; 3]) -> bool {
        match self {
            Self::Node(label) => node == label,
            Self::Shard => !shard.is_empty(),
            Self::Whole => node.is_empty() && shard.is_empty(),
        }
    }
}

/// Consecutive polls with the same finding.
struct FiringPeriod {
    key: FindingKey,
    first: MonotonicTime,
    last: MonotonicTime,
    /// The first later poll without the finding; `None` while it fires.
    first_without: Option<MonotonicTime>,
}

/// A fault or operation in progress. When dropped, it adds its rows to the results table.
pub(crate) struct Measurement<'s> {
    stage: &'s WatchedClusters<'s>,
    name: String,
    began: MonotonicTime,
    visible: MonotonicTime,
    healed: Option<MonotonicTime>,
    recovered: Option<MonotonicTime>,
    awaited: BTreeMap<&'static str, MonotonicTime>,
    allowed: BTreeSet<&'static str>,
}

impl<'s> Measurement<'s> {
    pub(super) fn new(stage: &'s WatchedClusters<'s>, what: &str) -> Self {
        let began = now();
        Self {
            stage,
            name: what.to_owned(),
            began,
            visible: began,
            healed: None,
            recovered: None,
            awaited: BTreeMap::new(),
            allowed: BTreeSet::new(),
        }
    }

    /// Waits until the servers show the fault. The time limit of later findings starts here.
    pub(crate) fn wait_until_visible(&mut self, truth: impl FnMut() -> bool) {
        wait_until(&self.name, truth);
        self.visible = now();
    }

    /// Waits for a finding of this check about this subject; it must appear within two polls.
    pub(crate) fn expect_finding(&mut self, code: &'static str, about: Subject<'_>) -> Finding {
        self.expect_finding_within(MAX_POLLS, code, about)
    }

    /// Like [`Self::expect_finding`], for a check that fires only after `seconds`.
    pub(crate) fn expect_finding_after(
        &mut self,
        seconds: u64,
        code: &'static str,
        about: Subject<'_>,
    ) -> Finding {
        let first = self.stage.wait_for_polls(self.visible, 1);
        let before = std::mem::replace(&mut self.visible, first.plus(Duration::from_secs(seconds)));
        let finding = self.expect_finding(code, about);
        self.visible = before;
        finding
    }

    /// Like [`Self::expect_finding`], but the finding may take `polls` polls.
    pub(crate) fn expect_finding_within(
        &mut self,
        polls: usize,
        code: &'static str,
        about: Subject<'_>,
    ) -> Finding {
        self.awaited.entry(code).or_insert(self.visible);
        let mut found = None;
        self.stage.wait_for_polls_or(self.visible, polls, || {
            found = self.find_finding(code, about, self.stage.nth_poll_since(self.visible, polls));
            found.is_some()
        });

        let firing = self.stage.firing().into_keys().collect::<Vec<_>>();
        let what = &self.name;
        found.unwrap_or_else(|| {
            panic!("{what}: no finding {code} about {about:?} within {polls} polls; firing: {firing:#?}")
        })
    }

    /// The last such finding since the start of the fault, in a poll that began no later than `due`.
    fn find_finding(&self, code: &str, about: Subject<'_>, due: Option<MonotonicTime>) -> Option<Finding> {
        let notes = self.stage.polls();
        let ours = |note: &&PollFindings| note.at >= self.began && due.is_none_or(|due| note.at <= due);
        notes.iter().rev().filter(ours).find_map(|note| {
            let is = |(key, _): &(&FindingKey, &Finding)| key.0 == code && about.matches(&key.1);
            note.findings.iter().find(is).map(|(_, finding)| finding.clone())
        })
    }

    /// Allows another check to fire; `_why` is the reason.
    pub(crate) fn allow(&mut self, code: &'static str, _why: &str) {
        self.allowed.insert(code);
    }

    /// Marks the time at which the fault is repaired.
    pub(crate) fn mark_repaired(&mut self) {
        self.healed = Some(now());
    }

    /// Waits until the servers show that all is well. Two polls later only checks of past events may still fire, and
    /// these must end in time. Also fails if any unexpected check has fired.
    pub(crate) fn expect_clear(self, truth: impl FnMut() -> bool) {
        self.expect_clear_within(MAX_POLLS, truth);
    }

    /// Like [`Self::expect_clear`], for a fault that the servers themselves report for `seconds` longer.
    pub(crate) fn expect_clear_after(self, seconds: u64, mut truth: impl FnMut() -> bool) {
        wait_until(&format!("all is well again: {}", self.name), &mut truth);
        self.stage.wait_for_polls(now().plus(Duration::from_secs(seconds)), MAX_POLLS);
        self.expect_clear(truth);
    }

    /// Like [`Self::expect_clear`], but the findings may take `polls` polls to end.
    pub(crate) fn expect_clear_within(mut self, polls: usize, truth: impl FnMut() -> bool) {
        self.wait_until_clear(polls, truth);

        let is_known = |code: &str| self.awaited.contains_key(code) || self.allowed.contains(code);
        // The other primaries refuse all commands if such a fault lasts. A node that was frozen shows that as a stall.
        let is_consequence = |code: &str| {
            (code == "commands_refused" && ["slots_uncovered", "quorum_lost"].into_iter().any(is_known))
                || (code == "node_stalled" && ["node_unreachable", "node_failed"].into_iter().any(is_known))
        };
        let unexpected =
            self.fired_keys().into_iter().filter(|key| !is_known(key.0) && !is_consequence(key.0));
        self.fail_if_any("unexpected findings", unexpected.collect());
    }

    /// Waits for the end of one check, where the fault has permanent effects on others.
    pub(crate) fn expect_end_of(mut self, code: &str, truth: impl FnMut() -> bool) {
        wait_until(&format!("{code} ends: {}", self.name), truth);
        let well = now();
        self.recovered = Some(well);
        self.assert_no_findings_after(well, MAX_POLLS, |other| other != code);
    }

    fn wait_until_clear(&mut self, polls: usize, truth: impl FnMut() -> bool) {
        wait_until(&format!("all is well again: {}", self.name), truth);
        let well = now();
        self.recovered = Some(well);

        self.assert_no_findings_after(well, polls, |code| {
            REPORT_PAST_EVENTS.iter().any(|(known, _)| *known == code)
        });

        for (code, seconds) in REPORT_PAST_EVENTS {
            if self.stage.firing().keys().any(|key| key.0 == code) {
                let faded = well.plus(Duration::from_secs(seconds));
                self.assert_no_findings_after(faded, MAX_POLLS, |other| other != code);
            }
        }
    }

    /// Fails if anything but the excepted checks fires `polls` polls after `since`.
    fn assert_no_findings_after(&self, since: MonotonicTime, polls: usize, excepted: impl Fn(&str) -> bool) {
        let due = self.stage.wait_for_polls(since, polls);
        let notes = self.stage.polls();
        let fires = notes.iter().filter(|note| note.at == due).flat_map(|note| &note.findings);
        let left: Vec<_> = fires.filter(|(key, _)| !excepted(key.0)).collect();

        if !left.is_empty() {
            self.add_failure(&format!(
                "still firing {polls} polls after all is well: {}",
                format_findings(left)
            ));
        }
    }

    /// Checks that an operation alerted nobody: no P1 finding, and no P2 finding for longer than the `for` of its alert.
    pub(crate) fn assert_no_alerts(self, truth: impl FnMut() -> bool) {
        self.assert_no_alerts_except(&[], truth);
    }

    /// Like [`Self::assert_no_alerts`], but allows the P1 findings in `moments`, for no longer than the `for` of their alerts.
    pub(crate) fn assert_no_alerts_except(mut self, moments: &[AllowedP1], truth: impl FnMut() -> bool) {
        self.mark_repaired();
        wait_until(&format!("all is well again: {}", self.name), truth);
        let well = now();
        self.recovered = Some(well);

        let wakes = |code: &str| check(code).severity < Severity::P3;
        self.assert_no_findings_after(well, MAX_POLLS, |code| !wakes(code));

        let wakes = |stretch: &FiringPeriod| {
            let check = check(stretch.key.0);
            let lasted = stretch.last.duration_since(stretch.first);
            let too_long = check.hold.is_zero() || lasted > check.hold;
            let is_true =
                |(code, holds): &AllowedP1| *code == check.code && self.holds_for_all(&stretch.key, holds);
            let page = check.severity == Severity::P1 && !moments.iter().any(is_true);
            page || (check.severity < Severity::P3 && too_long)
        };

        let paging = self.firing_periods().into_iter().filter(wakes).map(|stretch| stretch.key);
        self.fail_if_any("unexpected alerts", paging.collect());
    }

    /// Whether a condition holds for every finding with this key since the start.
    fn holds_for_all(&self, key: &FindingKey, holds: impl Fn(&Finding) -> bool) -> bool {
        let notes = self.stage.polls();
        notes.iter().filter(|note| note.at >= self.began).filter_map(|note| note.findings.get(key)).all(holds)
    }

    /// Waits for `time`; fails if anything fires.
    pub(crate) fn assert_no_findings_for(self, time: Duration) {
        sleep(time);
        self.stage.wait_for_polls(now(), MAX_POLLS);
        self.fail_if_any("findings about a healthy cluster", self.fired_keys().into_iter().collect());
    }

    /// Fails if there are such findings.
    fn fail_if_any(&self, what: &str, keys: Vec<FindingKey>) {
        if keys.is_empty() {
            return;
        }

        let findings: Vec<_> =
            keys.iter().map(|key| (key, self.find_finding(key.0, Subject::of(key), None))).collect();
        let findings = findings.iter().filter_map(|(key, finding)| Some((*key, finding.as_ref()?)));
        self.add_failure(&format!("{what}: {}", format_findings(findings)));
    }

    /// Records a failure without a panic, so that one run shows all of them.
    fn add_failure(&self, why: &str) {
        self.stage.table.add_failure(format!("{}: {why}", self.name));
    }

    fn fired_keys(&self) -> BTreeSet<FindingKey> {
        self.firing_periods().into_iter().map(|stretch| stretch.key).collect()
    }

    /// All findings since the start, in the order of the polls.
    fn firing_periods(&self) -> Vec<FiringPeriod> {
        let notes = self.stage.polls();
        let mut stretches: Vec<FiringPeriod> = Vec::new();
        for note in notes.iter().filter(|note| note.at >= self.began) {
            let open =
                stretches.iter_mut().filter(|it| it.first_without.is_none() && it.key.1[0] == note.cluster);
            let mut fires: BTreeSet<&FindingKey> = note.findings.keys().collect();
            for stretch in open {
                let still_fires = fires.remove(&stretch.key);
                if still_fires {
                    stretch.last = note.at;
                } else {
                    stretch.first_without = Some(note.at);
                }
            }

            let begin = |key: &FindingKey| FiringPeriod {
                key: key.clone(),
                first: note.at,
                last: note.at,
                first_without: None,
            };
            stretches.extend(fires.into_iter().map(begin));
        }
        stretches
    }

    /// Number of polls that began between two points in time.
    fn poll_count(&self, after: MonotonicTime, until: MonotonicTime) -> usize {
        let notes = self.stage.polls();
        let name = notes.first().map(|note| note.cluster.clone());
        let ours = notes.iter().filter(|note| Some(&note.cluster) == name.as_ref());
        ours.filter(|note| note.at >= after && note.at <= until).count()
    }

    fn results_row(&self, code: &'static str, stretches: &[FiringPeriod]) -> Row {
        let of = || stretches.iter().filter(|it| it.key.0 == code);
        let subjects = of().map(|it| &it.key).collect::<BTreeSet<_>>().len();
        let first = of().map(|it| it.first).min().unwrap_or(self.began);
        let visible = self.awaited.get(code);
        let gone = of().map(|it| it.first_without).collect::<Option<Vec<_>>>();
        let gone = gone.and_then(|all| all.into_iter().max());
        let healed = self.healed.unwrap_or(self.began);

        Row {
            code,
            subjects,
            seen_after: first.seconds_since(self.began),
            seen_polls: visible.map(|visible| self.poll_count(*visible, first)),
            gone_after: gone.map(|gone| gone.seconds_since(healed)),
            gone_polls: gone.zip(self.recovered).map(|(gone, well)| self.poll_count(well, gone)),
        }
    }
}

impl Subject<'_> {
    fn of(key: &FindingKey) -> Subject<'_> {
        match key.1.each_ref().map(String::as_str) {
            [_, "", ""] => Subject::Whole,
            [_, _, ""] => Subject::Shard,
            [_, _, node] => Subject::Node(node),
        }
    }
}

fn format_findings<'a>(findings: impl IntoIterator<Item = (&'a FindingKey, &'a Finding)>) -> String {
    let lines = findings.into_iter().map(|(key, finding)| format!("\n    {}: {}", key.0, finding.summary()));
    lines.collect()
}

fn check(code: &str) -> &'static Check {
    CHECKS.into_iter().find(|check| check.code == code).expect("a known check")
}

impl Drop for Measurement<'_> {
    fn drop(&mut self) {
        let stretches = self.firing_periods();
        let mut codes: Vec<&'static str> = Vec::new();
        for stretch in &stretches {
            if !codes.contains(&stretch.key.0) {
                codes.push(stretch.key.0);
            }
        }

        let rows = codes.into_iter().map(|code| self.results_row(code, &stretches)).collect();
        self.stage.table.add(&self.name, rows);
    }
}

/// A piece of evidence as text.
pub(crate) fn evidence(finding: &Finding, name: &str) -> String {
    let found = finding.evidence.iter().find(|(known, _)| *known == name);
    found.map_or_else(|| panic!("no {name} in {finding:#?}"), |(_, value)| EvidenceValue::to_string(value))
}
