//! Checks for polls of a whole cluster: from the replies of its nodes to everything that is served.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rce_analysis::history::History;
use rce_analysis::poll_result::{self, AnalysisSettings, PollResult};
use rce_cluster::commands::{CommandId, CommandReply, Replies};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::errors::{CommandError, QueryError};
use rce_cluster::model::node_snapshot::{CertificateExpiry, KeyCount};
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SLOT_COUNT;
use rce_cluster::model::time::MonotonicTime;
use rce_diagnosis::checks::CHECKS;
use rce_output::metrics::{self, ExpositionFormat};
use rce_output::status::{self, ClusterStatus, api, check_report};

use super::Outcome;
use super::markup::Page;
use super::samples::Samples;

const START: MonotonicTime = MonotonicTime(1_760_000_000_000_000);
const INTERVAL: Duration = Duration::from_secs(5);
const TOOK: Duration = Duration::from_millis(40);

/// Maximum number of polls in one input.
const MOST_POLLS: usize = 4;

/// Keys in the map of a node, in addition to the command names.
pub mod key {
    /// The address of the node.
    pub const ADDRESS: &str = "address";
    /// `CLUSTER COUNTKEYSINSLOT`: slot, reply, slot, reply, …
    pub const KEY_COUNTS: &str = "key_counts";
    /// A count of all keys: the `DBSIZE` reply, then slots and replies as above.
    pub const ALL_KEYS: &str = "all_keys";
    /// An error: the query of this node failed.
    pub const FAILURE: &str = "failure";
}

/// The replies of all nodes in one poll.
#[derive(Clone, Debug)]
pub struct Poll {
    /// Milliseconds since the previous poll. Negative if the clock was set back.
    after_ms: i64,
    nodes: Vec<Replies>,
}

impl Poll {
    /// A poll of one node, one interval after the previous poll.
    pub fn of(replies: Replies) -> Self {
        Self { after_ms: INTERVAL.as_millis() as i64, nodes: vec![replies] }
    }

    /// Parses a poll from RESP: an array of the milliseconds and a map for each node.
    fn read(reply: &Reply) -> Option<Self> {
        let (after, nodes) = reply.array()?.split_first()?;
        let nodes = nodes.iter().map(|map| {
            let address =
                map.pairs().find(|(name, _)| *name == key::ADDRESS).and_then(|(_, text)| text.text());
            node(address.unwrap_or_default(), map.pairs())
        });

        // Unique targets in sorted order, as the poll loop keeps them.
        let nodes: BTreeMap<_, _> = nodes.map(|replies| (replies.target.clone(), replies)).collect();
        Some(Self { after_ms: after.int()?, nodes: nodes.into_values().collect() })
    }
}

/// Analyzes several polls, given as one RESP array, and checks all pages for the last one.
pub fn polls(bytes: &[u8]) -> Outcome {
    let Some(Reply::Array(polls)) = Reply::from_resp(bytes) else { return Outcome::Refused };
    let polls: Vec<_> = polls.iter().take(MOST_POLLS).filter_map(Poll::read).collect();
    if polls.is_empty() {
        return Outcome::Refused;
    }

    let result = judged(&polls);
    sound(&result);
    presentable(&result);

    let has_parsed_node = result.view.members.iter().any(|node| node.info().is_some());
    if has_parsed_node { Outcome::Accepted } else { Outcome::Refused }
}

/// The replies of a node, from pairs of command name and reply. The first pair counts if a name is repeated.
pub fn node<'a>(address: &str, replies: impl Iterator<Item = (&'a str, &'a Reply)>) -> Replies {
    let mut map = BTreeMap::new();
    for (name, reply) in replies {
        map.entry(name).or_insert(reply);
    }

    let target = Target::Tcp(address.parse().unwrap_or_else(|_| Address::new(address, 0)));
    let asked = CommandId::ALL.into_iter().filter(|command_id| !command_id.definition().is_on_demand());
    let answers = asked.filter_map(|command_id| {
        let reply = Arc::new((*map.get(command_id.definition().name)?).clone());
        Some(CommandReply { command: command_id, sent_at: START, duration: TOOK, reply })
    });

    let list = |name: &str| map.get(name).and_then(|reply| reply.array()).unwrap_or_default();
    let failure = match map.get(key::FAILURE) {
        Some(Reply::Error { code, text }) => Some(QueryError::from_error_reply(code, text)),
        _ => None,
    };

    Replies {
        target,
        queried_at: START,
        response_time: Some(TOOK),
        duration: TOOK,
        error: failure,
        error_cause: None,
        command_replies: answers.collect(),
        slot_key_counts: counts(list(key::KEY_COUNTS)),
        full_key_count: key_count(list(key::ALL_KEYS)).ok_or(CommandError::NotQueried),
        certificate_expiry: CertificateExpiry::default(),
        exporter_commands: 1,
    }
}

/// Parses slots and their key counts. Numbers that are not slots are skipped, since the exporter only queries valid
/// slots.
fn counts(list: &[Reply]) -> Vec<(u16, Reply)> {
    let slot = |reply: &Reply| u16::try_from(reply.int()?).ok().filter(|slot| *slot < SLOT_COUNT);
    list.chunks_exact(2).filter_map(|pair| Some((slot(&pair[0])?, pair[1].clone()))).collect()
}

fn key_count(list: &[Reply]) -> Option<KeyCount> {
    let number = |reply: &Reply| u64::try_from(reply.int()?).ok();
    let (keys, rest) = list.split_first()?;

    let counts = counts(rest).into_iter().filter_map(|(slot, keys)| Some((slot, number(&keys)?)));
    let counts: Vec<(u16, u64)> = counts.collect();

    let slots = counts.iter().map(|(slot, _)| (*slot, *slot)).collect();
    Some(KeyCount { total_keys: number(keys)?, slots, keys_by_slot: counts })
}

/// Analyzes these polls one after the other and returns the last result.
pub fn judged(polls: &[Poll]) -> Arc<PollResult> {
    let setup =
        AnalysisSettings { cluster: Arc::from("fuzzed"), interval: INTERVAL, ..AnalysisSettings::default() };
    let mut history = History::default();
    let mut at = START;
    let mut last = None;
    let mut previous = BTreeMap::new();

    for poll in polls {
        at = MonotonicTime(at.0.saturating_add_signed(poll.after_ms.saturating_mul(1000)));
        let mut nodes = poll.nodes.clone();
        for replies in &mut nodes {
            replies.queried_at = at;
            for answer in &mut replies.command_replies {
                answer.sent_at = at;
            }
            repeat(replies, &mut previous);
        }
        last = Some(poll_result::analyze(&setup, &nodes, &mut history, at, TOOK));
    }

    Arc::new(last.expect("at least one poll"))
}

type Replied = BTreeMap<(Target, CommandId), Arc<Reply>>;

/// Shares a reply with the previous poll if it is the same, as happens with the replies to slow commands.
fn repeat(replies: &mut Replies, previous: &mut Replied) {
    for answer in &mut replies.command_replies {
        let before =
            previous.entry((replies.target.clone(), answer.command)).or_insert_with(|| answer.reply.clone());
        if *before == answer.reply {
            answer.reply = Arc::clone(before);
        } else {
            *before = Arc::clone(&answer.reply);
        }
    }
}

/// Checks the exported metrics.
pub fn sound(result: &Arc<PollResult>) {
    let text =
        metrics::encode(&[Arc::clone(result)], result.view.polled_at, ExpositionFormat::PrometheusText);
    let samples = Samples::parse(&text).unwrap_or_else(|error| panic!("{error}"));

    let mut slots = 0.0;
    let mut dropped = 0.0;
    let mut checks: BTreeMap<&str, CheckSeries> = BTreeMap::new();
    for (name, labels, value) in samples.iter() {
        assert!(value.is_finite(), "{name} {labels:?} {value}");
        assert!(name.starts_with("rediscluster_"), "{name} {labels:?}");
        assert!(labels["redis_cluster"] == "fuzzed", "{name} {labels:?}");

        match name {
            "rediscluster_slots_covered" | "rediscluster_slots_uncovered" => slots += value,
            "rediscluster_check_firing" => checks.entry(&labels["check"]).or_default().firing += value,
            "rediscluster_check_unknown" => checks.entry(&labels["check"]).or_default().unknown += value,
            "rediscluster_finding" => checks.entry(&labels["check"]).or_default().subjects += value,
            "rediscluster_findings_dropped" => dropped = value,
            _ => {}
        }
    }

    let known = if result.uncovered.is_some() { SLOT_COUNT } else { 0 };
    assert_eq!(slots, f64::from(known), "slots that are neither covered nor uncovered");

    assert_eq!(checks.len(), CHECKS.len(), "a check is missing");
    for (code, series) in checks {
        assert!(series.firing + series.unknown <= 1.0, "{code} is both firing and unknown");
        assert!(
            (series.subjects > 0.0) == (series.firing == 1.0) || dropped > 0.0,
            "{code} fires without a finding"
        );
    }
}

/// The series of one check.
#[derive(Default)]
struct CheckSeries {
    firing: f64,
    unknown: f64,
    subjects: f64,
}

/// Checks all pages, reports and responses of the API.
fn presentable(result: &Arc<PollResult>) {
    let polled = ClusterStatus {
        name: &result.cluster,
        labels: &result.labels,
        result: Some(result),
        now: result.view.polled_at.plus(TOOK).into(),
    };

    Page::read_with_any_words(&status::render_cluster_page(&polled));
    Page::read_with_any_words(&status::render_start_page(&[polled], &Default::default(), true));

    let answers =
        [api::render_clusters(&[polled]), api::render_cluster(&polled), api::render_events(&polled)];
    for answer in answers.into_iter().chain([check_report::render_json(std::iter::once(&**result))]) {
        let text = answer.to_string();
        let read: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        assert!(read.is_object() || read.is_array(), "{text}");
    }

    let text = check_report::render_text(std::iter::once(&**result));
    for check_result in result.problems.check_results() {
        let code = check_result.check.code;
        if !check_result.state.findings().is_empty() {
            assert!(text.contains(code), "{code} is missing in the report");
        }
    }
}
