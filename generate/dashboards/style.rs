//! How values are shown: their unit, their colours, and words in place of numbers.

use serde_json::{Map, Value, json};

use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::finding::Severity;
use rce_diagnosis::checks::{CHECKS, Check};

/// A value, the text that is shown for it, and its colour.
pub(super) type State = (&'static str, &'static str, &'static str);

/// The values of `rediscluster_verdict`, as they are written in queries and value mappings.
pub(super) const VERDICT_OK: &str = "0";
pub(super) const VERDICT_P3: &str = "1";
pub(super) const VERDICT_P2: &str = "2";
pub(super) const VERDICT_UNKNOWN: &str = "3";
pub(super) const VERDICT_P1: &str = "4";
pub(super) const VERDICT_P1_STATE_UNKNOWN: &str = "5";

/// The value of a firing check in the timeline of the verdict. The metric never has it.
pub(super) const CHECK_FIRES: &str = "6";

#[derive(Clone, Copy)]
struct ColorThreshold {
    value: f64,
    below: &'static str,
    /// The colour of the value itself, and of all higher values.
    above: &'static str,
}

#[derive(Clone, Copy)]
pub(super) struct Style {
    /// A unit of Grafana.
    unit: &'static str,
    decimals: Option<u8>,
    threshold: Option<ColorThreshold>,
    /// The names of the limits whose default values are the colour thresholds, lowest first.
    pub(super) limits: &'static [&'static str],
    states: &'static [State],
    link: &'static str,
    /// Whether the value is a long text, which a table can cut off and then shows on request.
    pub(super) is_prose: bool,
}

pub(super) const COUNT: Style = Style::new("none").decimals(0);
/// A large count, with separators between the thousands.
pub(super) const TOTAL: Style = Style::new("locale");
pub(super) const RATIO: Style = Style::new("none").decimals(2);
pub(super) const PERCENT: Style = Style::new("percentunit");
pub(super) const SECONDS: Style = Style::new("s");
pub(super) const UPTIME: Style = Style::new("dtdurations").decimals(0);
pub(super) const BYTES: Style = Style::new("decbytes");
pub(super) const BYTE_RATE: Style = Style::new("Bps");
pub(super) const RATE: Style = Style::new("ops");
pub(super) const MESSAGE_RATE: Style = Style::new("mps");
pub(super) const TEXT: Style = Style::new("string");
pub(super) const PROSE: Style = Style { is_prose: true, ..TEXT };
pub(super) const TIME: Style = Style::new("time:MMM D, HH:mm");
pub(super) const POLL_AGE: Style = SECONDS.decimals(0).warn_from(120.0, "orange");
/// The style for the share of failing requests. Values above 1 are codes: 2 is an unknown share, and 3 and 4 are
/// `rediscluster_uncounted_harm` plus 2.
pub(super) const FAILING: Style = PERCENT.warn_from(0.0, "red").states(&[
    ("0", "0%", "green"),
    ("2", "unknown", "purple"),
    ("3", "delayed", "orange"),
    ("4", "at risk", "orange"),
]);
/// The style for the time until a limit is reached. The value -1 is the code for no forecast.
pub(super) const TIME_UNTIL_FULL: Style =
    SECONDS.decimals(1).states(&[("-1", "no forecast", ""), ("0", "full", "red")]);
/// The style for used memory as a share of its limit. The value -1 is the code for a full node that evicts keys.
pub(super) const MEMORY_SHARE: Style =
    PERCENT.decimals(0).limits(&["memory_used_ratio"]).states(&[("-1", "full, evicts", "")]);
pub(super) const LAG: Style = BYTES.limits(&["replication_lag_bytes"]);
pub(super) const RESPONSE_TIME: Style = SECONDS.limits(&["node_response_seconds"]);
pub(super) const YES_OR_NO: Style =
    COUNT.states(&[("0", "no", "orange"), ("1", "yes", "green"), ("2", "unknown", "purple")]);
/// The style of `cluster_state`. "ok" is not green, because both sides of a split brain report it.
pub(super) const CLUSTER_STATE: Style = COUNT.states(&[("0", "fail", "red"), ("1", "ok", "transparent")]);
pub(super) const FRAGMENTATION_RATIO: Style =
    RATIO.limits(&["fragmentation_elevated_ratio", "fragmentation_ratio"]).states(&[("0", "low", "")]);
pub(super) const PRIORITY: Style =
    TEXT.states(&[("P1", "P1", "red"), ("P2", "P2", "orange"), ("P3", "P3", "yellow")]);

/// The style of `rediscluster_verdict`, and of the firing checks that a timeline shows below the verdict.
pub(super) const VERDICT: Style = COUNT.states(&[
    (VERDICT_OK, "ok", "green"),
    (VERDICT_P3, "P3", "yellow"),
    (VERDICT_P2, "P2", "orange"),
    (VERDICT_UNKNOWN, "unknown", "purple"),
    (VERDICT_P1, "P1", "red"),
    (VERDICT_P1_STATE_UNKNOWN, "P1, state unknown", "dark-red"),
    (CHECK_FIRES, "fires", "blue"),
]);

pub(super) const RUNBOOK_LINK: Style = TEXT.link("${exporter}/runbooks/${__value.raw}");
pub(super) const CLUSTER_LINK: Style = TEXT.link("/d/rediscluster-cluster?var-redis_cluster=${__value.raw}");
pub(super) const NODE_LINK: Style =
    TEXT.link("/d/rediscluster-node?var-redis_cluster=${redis_cluster}&var-redis_node=${__value.raw}");

impl Style {
    const fn new(unit: &'static str) -> Self {
        Self { unit, decimals: None, threshold: None, limits: &[], states: &[], link: "", is_prose: false }
    }

    pub(super) const fn decimals(self, decimals: u8) -> Self {
        Self { decimals: Some(decimals), ..self }
    }

    pub(super) const fn warn_from(self, value: f64, color: &'static str) -> Self {
        Self { threshold: Some(ColorThreshold { value, below: "green", above: color }), ..self }
    }

    pub(super) const fn warn_below(self, value: f64, color: &'static str) -> Self {
        Self { threshold: Some(ColorThreshold { value, below: color, above: "green" }), ..self }
    }

    pub(super) const fn limits(self, limits: &'static [&'static str]) -> Self {
        Self { limits, ..self }
    }

    pub(super) const fn states(self, states: &'static [State]) -> Self {
        Self { states, ..self }
    }

    pub(super) const fn link(self, link: &'static str) -> Self {
        Self { link, ..self }
    }

    /// Whether the colours of the style tell good from bad, whatever limits are configured.
    pub(super) fn is_judged(&self) -> bool {
        self.threshold.is_some() || self.states.iter().any(|(.., color)| !color.is_empty())
    }

    /// Whether each value has such a colour. Only then may it fill a tile, because a value without one would fill it with the colour of text.
    pub(super) fn is_always_judged(&self) -> bool {
        self.is_judged() && self.states.iter().all(|(.., color)| !color.is_empty())
    }

    /// Converts the style to Grafana's field options. In a table cell (`is_cell`), a value below the threshold has no colour, so that
    /// the problems stand out.
    pub(super) fn to_options(self, is_cell: bool) -> Value {
        let neutral = if is_cell { "transparent" } else { "text" };
        let mut steps = match self.threshold {
            Some(ColorThreshold { value, below, above }) => vec![
                json!({ "color": if is_cell { neutral } else { below }, "value": null }),
                json!({ "color": above, "value": to_number(value) }),
            ],
            None => vec![json!({ "color": neutral, "value": null })],
        };
        for key in self.limits {
            let default = json!(Limits::default())[key].as_f64().map(to_number);
            steps.push(json!({ "color": find_color(key), "value": default }));
        }

        let mut options = json!({ "unit": self.unit, "thresholds": { "mode": "absolute", "steps": steps } });
        if let Some(decimals) = self.decimals {
            options["decimals"] = decimals.into();
        }
        if !self.states.is_empty() {
            options["mappings"] = map_states(self.states.iter().copied());
        }

        if !self.link.is_empty() {
            let is_dashboard = self.link.starts_with('/');
            let kept = if is_dashboard {
                "&${datasource:queryparam}&${job:queryparam}&${__url_time_range}"
            } else {
                ""
            };
            options["links"] = json!([{ "title": "Open", "targetBlank": !is_dashboard, "url": format!("{}{kept}", self.link) }]);
        }
        options
    }
}

/// Converts a number to JSON. A whole number gets no decimals, as in the files that Grafana and jsonnet write.
pub(super) fn to_number(value: f64) -> Value {
    if value.fract() == 0.0 { (value as i64).into() } else { value.into() }
}

fn map_states(states: impl Iterator<Item = State>) -> Value {
    let mut options = Map::new();
    for (index, (value, text, color)) in states.enumerate() {
        let mut shown = json!({ "index": index, "text": text });
        if !color.is_empty() {
            shown["color"] = color.into();
        }
        options.insert(value.to_owned(), shown);
    }
    json!([{ "type": "value", "options": options }])
}

/// The most urgent check that reads a limit.
///
/// # Panics
/// No check reads this key. The panels are fixed, so `make docs` shows this mistake.
pub(super) fn find_check_of_limit(key: &str) -> &'static Check {
    let Some(check) = CHECKS.into_iter().find(|check| check.limits.contains(&key)) else {
        panic!("a panel shows the limit `{key}`, which no check reads");
    };
    check
}

/// The colour of a limit, which shows the priority of the most urgent check that reads the limit.
pub(super) fn find_color(key: &str) -> &'static str {
    match find_check_of_limit(key).severity {
        Severity::P1 => "red",
        Severity::P2 => "orange",
        Severity::P3 => "yellow",
    }
}
