//! The sentences about an incident. Pages, Markdown, JSON and the log have the same ones.

use super::harm::Period;
use super::incident::Incident;
use super::request_sum::Basis;
use rce_cluster::model::formats::{
    format_exact_duration, format_percent, format_rounded_count, format_short_time, format_with_commas,
};
use rce_cluster::model::plural::choose_form;
use rce_cluster::model::time::{MonotonicTime, WallClock};

/// If clients were affected for less than this share of an incident's duration, its description states for how long.
const SHORTER_HARM: f64 = 0.75;

/// If the upper limit of the failed requests exceeds the lower one by more than this factor, the sentence about the cost leaves them
/// out. They then stand only among the figures of the record.
const MAX_FACTOR: f64 = 4.0;

const UNSEEN_TIMEOUTS: &str = "The servers do not show whether requests have timed out.";

impl Incident {
    /// Describes the time of the incident: `2026-11-22, 03:14:58 to 03:17:10 UTC (2 min 12 s)`.
    pub fn describe_time(&self, clock: WallClock) -> String {
        let Some(until) = self.ended_at else {
            let (date, time) = clock.to_wall_time(self.started_at).to_date_and_time();
            let or_earlier = if self.is_start_known { "" } else { " or earlier" };
            return format!("since {date}, {time} UTC{or_earlier}");
        };
        let period = Period { from: self.started_at, until };
        let (date, time) = clock.to_wall_time(period.from).to_date_and_time();
        // The record has an estimate for the time in which the exporter was away. A second duration would contradict it.
        if !self.is_end_known {
            return format!("{date}, from {time} UTC, with an end that the exporter has missed");
        }

        let at_least = if self.is_start_known { "" } else { "at least " };
        format!(
            "{date}, {} ({at_least}{})",
            self.describe_period(period, clock),
            format_exact_duration(period.seconds())
        )
    }

    /// A time of day in UTC, with its date if that is not the one of the start.
    pub fn describe_moment(&self, at: MonotonicTime, clock: WallClock) -> String {
        let (date, time) = clock.to_wall_time(at).to_date_and_time();
        let (first_date, _) = clock.to_wall_time(self.started_at).to_date_and_time();
        if date == first_date { time } else { format!("{date} {time}") }
    }

    /// Describes a period, as in `03:14:58 to 03:17:10 UTC`.
    pub fn describe_period(&self, period: Period, clock: WallClock) -> String {
        format!(
            "{} to {} UTC",
            self.describe_moment(period.from, clock),
            self.describe_moment(period.until, clock)
        )
    }

    /// Describes what the incident has cost: the failed requests and the lost keys.
    pub fn describe_cost(&self) -> String {
        let sum = &self.harm.requests;
        let is_vague = sum.count().is_none() && sum.most().is_some_and(|most| most > sum.least * MAX_FACTOR);
        let count = if is_vague { None } else { self.describe_failed_requests() };

        let requests = if let Some(peak) = self.harm.peak {
            let total = count.map(|count| format!("; {count} in total")).unwrap_or_default();
            let more = if self.may_lack_timeouts() { " More may have timed out." } else { "" };
            format!("At worst {} commands failed{total}.{more}", describe_share(peak.share))
        } else if self.harm.affected.is_none() && self.harm.unserved_seconds >= 1.0 {
            format!(
                "Short gaps in service took {} in total. {UNSEEN_TIMEOUTS}",
                format_exact_duration(self.harm.unserved_seconds)
            )
        } else if self.harm.affected.is_some() {
            self.describe_unserved_slots()
        } else {
            self.describe_service_without_failures()
        };

        format!("{}{requests} {}", self.describe_shorter_harm(), self.describe_lost_keys())
    }

    /// Describes what clients have noticed of an incident in which no request was seen to fail, and all slots were served.
    fn describe_service_without_failures(&self) -> String {
        if self.harm.wait_seconds > 0.0 {
            let wait = format_short_time(self.harm.wait_seconds);
            format!("Clients waited for replies, at times for {wait}. {UNSEEN_TIMEOUTS}")
        } else if self.harm.may_have_timeouts {
            format!("Replies were delayed. {UNSEEN_TIMEOUTS}")
        } else if self.find_basis_of_time() == Basis::Unknown {
            "It is not known whether clients were affected.".to_owned()
        } else {
            "No failed requests were seen.".to_owned()
        }
    }

    /// Whether the highest share of failing requests may be too low, because the servers do not count the requests that time out in
    /// a client. If that share is an estimate, it already includes the requests that hung in a stall.
    pub fn may_lack_timeouts(&self) -> bool {
        let Some(peak) = self.harm.peak else { return self.harm.may_have_timeouts };
        if peak.share >= 1.0 {
            return false;
        }
        self.harm.requests.has_unlimited_timeouts || (self.harm.may_have_timeouts && !peak.is_estimated)
    }

    /// Describes the harm by the slots without service, for an incident whose share of failing requests is not known.
    fn describe_unserved_slots(&self) -> String {
        let harm = &self.harm;
        let clients = match harm.requests.most() {
            None if !harm.requests.is_any_likely() => UNSEEN_TIMEOUTS,
            None => return "Clients were affected, but the servers do not show how much.".to_owned(),
            Some(1.0..) => "Applications sent no requests just before that, but may have begun meanwhile.",
            Some(_) => "No application was sending requests.",
        };
        let slots = describe_share(harm.unserved_share);
        format!(
            "At worst {slots} slots had no service, for {}. {clients}",
            format_exact_duration(harm.unserved_seconds)
        )
    }

    /// A sentence with a space after it if clients were affected for much less than the whole time; else empty.
    fn describe_shorter_harm(&self) -> String {
        let seconds = self.harm.affected_seconds;
        let whole = self.last_seen.seconds_since(self.started_at);
        if self.harm.peak.is_some() && seconds < SHORTER_HARM * whole {
            format!("Clients were affected for {}. ", format_exact_duration(seconds))
        } else {
            String::new()
        }
    }

    /// Describes the failed requests as `about 16,000 requests`, or by the limits of that number; `None` if nothing is known about them.
    pub fn describe_failed_requests(&self) -> Option<String> {
        let sum = &self.harm.requests;
        let count_requests =
            |text: String| format!("{text} {}", choose_form(u8::from(text == "1"), "request", "requests"));
        let least = format_rounded_count(sum.least);

        match (sum.count(), sum.most()) {
            (Some(count), _) if sum.basis() == Basis::Measured => {
                Some(count_requests(format_with_commas(count.round() as u64)))
            }
            (Some(count), _) => Some(format!("about {}", count_requests(format_rounded_count(count)))),
            (None, Some(most)) => {
                Some(format!("between {least} and {}", count_requests(format_rounded_count(most))))
            }
            (None, None) => (sum.least >= 1.0).then(|| format!("at least {}", count_requests(least))),
        }
    }

    /// Lists why the number of failed requests is only known as a range, apart from the time between polls. Each reason has a name for
    /// JSON, and a sentence.
    pub fn list_reasons_for_limits(&self) -> Vec<(&'static str, &'static str)> {
        let sum = &self.harm.requests;
        let is_unobserved = !self.harm.unobserved.is_empty();
        let all = [
            (
                sum.has_scripts,
                "scripts",
                "Servers count each command inside a script or transaction, and not the requests.",
            ),
            (
                sum.repeats >= 1.0 && !sum.has_scripts,
                "repeats",
                "Clients may have repeated a request after its error.",
            ),
            (
                sum.has_other_load(),
                "load_changed",
                "The load after the fault differs from the load before it.",
            ),
            (is_unobserved, "not_observed", "Requests may have failed while the exporter saw nothing."),
            (
                sum.has_unlimited_timeouts,
                "timeouts",
                "Replies were delayed, and no server counts the requests that time out.",
            ),
        ];

        let reasons = all.into_iter().filter(|(applies, ..)| *applies && sum.count().is_none());
        reasons.map(|(_, name, sentence)| (name, sentence)).collect()
    }

    pub fn describe_lost_keys(&self) -> String {
        match self.lost_keys {
            0 if self.lost_writes > 0 => {
                let verb = choose_form(self.lost_writes, "write was", "writes were");
                format!("At least {} confirmed {verb} lost.", format_with_commas(self.lost_writes))
            }
            0 if self.had_split_brain => {
                "Writes to one of two primaries are lost, unless somebody has restored them.".to_owned()
            }
            0 if self.missing_keys > 0 => {
                let verb = choose_form(self.missing_keys, "key was", "keys were");
                format!(
                    "{} {verb} missing after a restart or a failover.",
                    format_with_commas(self.missing_keys)
                )
            }
            0 if self.has_loss_elsewhere => "Another incident of that time has a loss of data.".to_owned(),
            0 if self.are_keys_compared => "No shard lost most of its keys.".to_owned(),
            0 => "It is not known whether keys were lost.".to_owned(),
            1 => "1 key was lost.".to_owned(),
            keys => format!("About {} keys were lost.", format_rounded_count(keys as f64)),
        }
    }

    /// Whether the times of failures and of slots without service are measured, estimated or unknown.
    pub fn find_basis_of_time(&self) -> Basis {
        match (self.harm.has_gaps || self.harm.is_undecided, self.harm.affected) {
            (false, _) => Basis::Measured,
            (true, Some(_)) => Basis::Estimated,
            (true, None) => Basis::Unknown,
        }
    }

    /// Whether the time for which clients were affected is measured, estimated or unknown. It is not measured if requests may have timed
    /// out, because no server counts those.
    pub fn find_basis_of_clients(&self) -> Basis {
        if !self.may_lack_timeouts() {
            return self.find_basis_of_time();
        }
        if self.harm.find_affected_clients().is_some() { Basis::Estimated } else { Basis::Unknown }
    }

    pub fn find_basis_of_requests(&self) -> Basis {
        if self.find_basis_of_clients() == Basis::Unknown {
            return Basis::Unknown;
        }

        match self.harm.requests.basis() {
            Basis::Measured if self.harm.may_have_timeouts => Basis::Estimated,
            basis => basis,
        }
    }

    /// The number of failed requests; `None` unless it is known to within a fifth.
    pub fn count_failed_requests(&self) -> Option<u64> {
        if self.find_basis_of_requests() == Basis::Unknown {
            return None;
        }
        self.harm.requests.count().map(|count| count.round() as u64)
    }

    /// The highest share of failing requests, and how it was found.
    pub fn find_peak(&self) -> (Option<f64>, Basis) {
        match self.harm.peak {
            Some(peak) => {
                let is_estimated = peak.is_estimated || self.may_lack_timeouts();
                (Some(peak.share), if is_estimated { Basis::Estimated } else { Basis::Measured })
            }
            None if self.find_basis_of_clients() == Basis::Unknown
                || self.harm.find_affected_clients().is_some() =>
            {
                (None, Basis::Unknown)
            }
            None => (Some(0.0), Basis::Measured),
        }
    }

    /// The number of lost keys, and how it was found.
    pub fn find_lost_keys(&self) -> (Option<u64>, Basis) {
        match self.lost_keys.saturating_add(self.missing_keys) {
            0 if self.had_split_brain || self.lost_writes > 0 || !self.are_keys_compared => {
                (None, Basis::Unknown)
            }
            0 => (Some(0), Basis::Measured),
            keys => (Some(keys), Basis::Estimated),
        }
    }

    /// The whole incident in one line.
    pub fn describe(&self, clock: WallClock) -> String {
        format!(
            "{}, {}. {} {}",
            self.severity.as_str(),
            self.describe_time(clock),
            self.describe_cause(clock),
            self.describe_cost()
        )
    }

    /// Names the cause of the incident. Older records have no title, and use the first sentence of their worst moment.
    pub fn name_cause(&self) -> &str {
        match &self.title {
            Some(title) => &title.text,
            None => self.worst.summary.split(". ").next().unwrap_or_default().trim_end_matches('.'),
        }
    }

    /// Describes the cause of the incident, and when clients were served again.
    pub fn describe_cause(&self, clock: WallClock) -> String {
        let cause = format!("{}.", self.name_cause());
        let Some(period) = self.harm.affected else { return cause };
        if !self.is_end_known || !self.harm.has_ended() {
            return cause;
        }

        let who = if self.harm.find_affected_clients().is_some() { "Clients" } else { "All slots" };
        format!("{cause} {who} were served again at {} UTC.", self.describe_moment(period.until, clock))
    }

    /// A sentence about the time for which clients were affected, for a notification.
    pub(super) fn describe_affected_time(&self) -> String {
        let harm = &self.harm;
        let basis = self.find_basis_of_clients();
        let is_partial = basis != Basis::Measured || !harm.has_ended();
        let time = format!(
            "{}{}",
            if is_partial { "at least " } else { "" },
            format_exact_duration(harm.affected_seconds)
        );

        match (harm.find_affected_clients(), harm.affected) {
            // While failures go on, the text gives no duration, because that would change the text in every poll.
            (_, Some(_)) if harm.is_ongoing() => {
                "The record shows for how long the service was affected.".to_owned()
            }
            (Some(_), _) => format!("Clients were affected for {time}."),
            (None, Some(_)) if basis == Basis::Unknown => format!("Slots had no service for {time}."),
            (None, Some(_)) => format!("Slots had no service for {time}, and no failed requests were seen."),
            (None, None) => self.describe_service_without_failures(),
        }
    }
}

fn describe_share(share: f64) -> String {
    if share >= 1.0 { "all".to_owned() } else { format!("{} of the", format_percent(share)) }
}
