//! The building blocks of the PromQL queries. `@name` stands for the metric `rediscluster_name` with the matchers of its dashboard.
//!
//! Two exporters of a cluster must not be counted twice, so `max` or `min` comes before any `sum`. The argument `by` lists the labels
//! to group by. "The previous point" is the previous point of a graph.

use rce_output::metrics::PREFIX;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DashboardScope {
    Fleet,
    Cluster,
    Node,
}

impl DashboardScope {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Fleet => "fleet",
            Self::Cluster => "cluster",
            Self::Node => "node",
        }
    }

    /// The matcher for the selected cluster. Only the fleet uses a regular expression, because Grafana escapes one only in
    /// variables that can have several values.
    pub(super) fn match_cluster(self) -> &'static str {
        if self == Self::Fleet {
            r#"redis_cluster=~"$redis_cluster""#
        } else {
            r#"redis_cluster="$redis_cluster""#
        }
    }

    /// Replaces each `@name`. On the dashboard of a node, `@node_…` selects that node unless its own matchers mention `redis_node`.
    pub(super) fn expand(self, query: &str) -> String {
        let mut parts = query.split('@');
        let mut text = parts.next().unwrap_or_default().to_owned();

        for part in parts {
            let name_length =
                part.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(part.len());
            let (name, rest) = part.split_at(name_length);
            let in_braces = rest.strip_prefix('{').and_then(|inner| inner.split_once('}'));
            let (own_matchers, rest) = in_braces.unwrap_or(("", rest));

            let mut matchers = vec![r#"job=~"$job""#, self.match_cluster()];
            if self == Self::Node && name.starts_with("node_") && !own_matchers.contains("redis_node") {
                matchers.push(r#"redis_node="$redis_node""#);
            }
            if !own_matchers.is_empty() {
                matchers.push(own_matchers);
            }

            text += &format!("{PREFIX}_{name}{{{}}}{rest}", matchers.join(","));
        }
        text
    }

    /// Filters `series` to the exporters with the highest `rediscluster_view_rank` in their cluster, which are those that reach the
    /// most nodes.
    pub(super) fn keep_best(self, series: &str) -> String {
        self.keep_best_by(series, "@view_rank")
    }

    fn keep_best_by(self, series: &str, rank: &str) -> String {
        match self {
            Self::Fleet => format!(
                "{series} and on (redis_cluster, instance) {rank} == on (redis_cluster) group_left () max by (redis_cluster) ({rank})"
            ),
            Self::Cluster | Self::Node => format!("{series} and on (instance) {rank} == scalar(max({rank}))"),
        }
    }

    /// The highest value since the previous point, according to the exporters that had the best view of the cluster at that time.
    pub(super) fn best_peak(self, by: &str, gauge: &str) -> String {
        format!("max_over_time({}{HALF_MINUTES})", max(by, self.keep_best_of_half_minute(gauge)))
    }

    /// The highest value of the last half minute, from each exporter that had the best view of the cluster.
    pub(super) fn keep_best_of_half_minute(self, gauge: &str) -> String {
        self.keep_best_by(&format!("({})", read_half_minute("max", gauge)), "min_over_time(@view_rank[1m])")
    }

    /// The labels that give one series for each cluster of the dashboard, for the argument `by`.
    pub(super) fn by_cluster(self) -> &'static str {
        if self == Self::Fleet { CLUSTER } else { ALL }
    }
}

/// The labels by which a result is grouped, for the argument `by`. `ALL` gives a single series.
pub(super) const ALL: &str = "";
pub(super) const NODE: &str = "redis_node";
pub(super) const CLUSTER: &str = "redis_cluster";

/// Keeps the series of primaries with slots.
pub(super) const OF_PRIMARIES: &str = " and on (redis_node) @node_slots_owned > 0";

/// A filter that drops the points at which no exporter sees the cluster. The graph then has a gap instead of a misleading rate of 0.
pub(super) const IF_SEEN: &str = " and on () max_over_time(@view_rank[$__rate_interval]) > 0";

pub(super) const GOSSIP: &str = r#"@node_bus_messages_sent_total{type!~"publish.*"}"#;

pub(super) const MEMORY_USAGE: &str = "@node_memory_used_bytes / (@node_memory_limit_bytes > 0)";
pub(super) const PEAK_MEMORY_USAGE: &str =
    "max_over_time(@node_memory_used_bytes[$__rate_interval]) / (@node_memory_limit_bytes > 0)";

/// The fragmentation ratio; 0 for a node that wastes so little that its ratio means nothing.
pub(super) const FRAGMENTATION: &str = "@node_memory_fragmentation_ratio * (@node_memory_fragmentation_bytes > bool @node_memory_fragmentation_limit_bytes)";

/// The range of a subquery. With a shorter step, 30 days would have more points than VictoriaMetrics allows.
pub(super) const HALF_MINUTES: &str = "[$__rate_interval:30s]";

fn aggregate(operator: &str, by: &str, series: &str) -> String {
    if by.is_empty() { format!("{operator}({series})") } else { format!("{operator} by ({by}) ({series})") }
}

pub(super) fn sum(by: &str, series: impl AsRef<str>) -> String {
    aggregate("sum", by, series.as_ref())
}

pub(super) fn max(by: &str, series: impl AsRef<str>) -> String {
    aggregate("max", by, series.as_ref())
}

pub(super) fn min(by: &str, series: impl AsRef<str>) -> String {
    aggregate("min", by, series.as_ref())
}

/// Adds the label `name` to series of nodes.
pub(super) fn add_names(series: impl AsRef<str>) -> String {
    let names = "topk by (redis_node) (1, last_over_time(@node_name_info[$__rate_interval]))";
    format!("({}) * on (redis_node) group_left (name) {names}", series.as_ref())
}

/// The highest value since the previous point.
pub(super) fn peak(by: &str, gauge: &str) -> String {
    max(by, format!("max_over_time({gauge}[$__rate_interval])"))
}

/// The lowest value since the previous point.
pub(super) fn dip(by: &str, gauge: &str) -> String {
    min(by, format!("min_over_time({gauge}[$__rate_interval])"))
}

/// Like [`peak`], but a value counts only if all exporters report it in the same half minute. It is for gauges that are too high in an
/// exporter that cannot reach some nodes.
pub(super) fn agreed_peak(by: &str, gauge: &str) -> String {
    format!("max_over_time({}{HALF_MINUTES})", min(by, read_half_minute("max", gauge)))
}

/// Like [`dip`], but a value counts only if all exporters report it in the same half minute. It is for gauges that are too low in an
/// exporter that cannot reach some nodes. An exporter that does not see the cluster at all is ignored.
pub(super) fn agreed_dip(by: &str, gauge: &str) -> String {
    let seen = format!(
        "({}) and on (redis_cluster, instance) min_over_time(@view_rank[1m]) > 0",
        read_half_minute("min", gauge)
    );
    format!("min_over_time({}{HALF_MINUTES})", max(by, seen))
}

/// The `extreme` (`min` or `max`) of a gauge in the last half minute. It falls back to the last sample, because with one scrape a
/// minute, half a minute can have none.
fn read_half_minute(extreme: &str, gauge: &str) -> String {
    format!("{extreme}_over_time({gauge}[30s]) or {gauge}")
}

/// The rate since the previous point, so that no burst falls between two points.
pub(super) fn rate(by: &str, counter: &str) -> String {
    max(by, read_rate("$__rate_interval", counter))
}

/// The rate of the last 60 seconds, for a tile or a table.
pub(super) fn present_rate(by: &str, counter: &str) -> String {
    max(by, read_rate("1m", counter))
}

/// The rate of a counter in a `window`. With slow scrapes, the window has only one sample, and the last two samples give the rate
/// instead. The series must still exist for that: otherwise a dead node would get its last rate back.
fn read_rate(window: &str, counter: &str) -> String {
    format!("rate({counter}[{window}]) or irate({counter}[3m]) and {counter}")
}

/// The rate of a counter since the previous point, and in at least two minutes, for a ratio or a quantile. It reads each series once,
/// whereas [`rate`] reads it three times.
pub(super) fn read_slow_rate(counter: &str) -> String {
    format!("rate({counter}[$__rate_interval])")
}

/// Whether a query has a rate as that of [`read_slow_rate`], which has no other result if its window is too short for the scrapes.
pub(super) fn needs_long_window(query: &str) -> bool {
    query.contains("rate(") && !query.contains("irate(")
}

/// The rate of a counter that grows in steps, once per `poll.slow_interval`. A window of `rate` has one step more or less, depending on
/// the scrapes. Two samples that are a minute apart always have two steps between them.
pub(super) fn stepped_rate(by: &str, counter: &str) -> String {
    let of_last_minute = max(by, format!("({counter} - {counter} offset 1m) / 60 >= 0"));
    format!("avg_over_time({of_last_minute}{HALF_MINUTES})")
}

/// The increase of an event counter since the previous point. The exporters are merged before the subtraction, so an event is drawn
/// once even if two exporters count it at different times.
pub(super) fn count_events(by: &str, counter: &str) -> String {
    let before = format!("{counter} offset $__interval");
    format!("clamp_min({} - {}, 0)", max(by, format!("{counter} and {before}")), max(by, before))
}

/// The mean length of the stalls since the previous point.
pub(super) fn stall_length(by: &str) -> String {
    let seconds =
        "rate(@node_stalled_seconds_total[$__rate_interval]) or irate(@node_stalled_seconds_total[3m])";
    format!("{} / ({} > 0)", max(by, seconds), rate(by, "@node_stalls_total"))
}

/// A quantile of the wait for a PING in a `window`. Each exporter has a quantile of its own. The lowest one counts, because a slow network
/// path of one exporter is no fault of the node.
pub(super) fn client_wait(quantile: f64, window: &str, by: &str) -> String {
    min(by, format!("histogram_quantile({quantile}, rate(@node_ping_seconds_bucket[{window}]))")) + " >= 0"
}

/// The memory of the script engines. Older servers report only that of Lua.
pub(super) fn script_engines(by: &str) -> String {
    format!("{} or {}", peak(by, "@node_memory_script_engines_bytes"), peak(by, "@node_memory_lua_bytes"))
}
