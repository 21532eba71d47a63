//! Judges the figures of the key prefixes by the errors that the manual states.

use std::collections::{BTreeMap, VecDeque};

use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::read_failure::ReadFailure;

use super::keyspace::{Access, Keyspace};
use super::random::Random;
use super::workloads::{FAMILIES, change_keys, import_keys};
use super::world::{Condition, World};
use super::{Figures, RECENT_POLLS};
use common::samples::Samples;
use common::simulated_cluster::Cluster;

const KEYS: &str = "rediscluster_key_prefix_keys";
const BYTES: &str = "rediscluster_key_prefix_memory_bytes";
const WITHOUT_TTL: &str = "rediscluster_key_prefix_memory_without_ttl_bytes";
const UNEXPLAINED: &str = "rediscluster_shard_unexplained_memory_bytes";

/// The keys of each primary on which the manual counts. With long names, they are fewer.
const SAMPLED_KEYS: f64 = 500.0;
const SAMPLED_LONG_NAMES: f64 = 150.0;
/// A figure may be off by this many typical errors, plus [`BASE_ERROR`] of the truth.
const DEVIATIONS: f64 = 4.0;
const BASE_ERROR: f64 = 0.05;
/// If only some keys of a prefix have a TTL, the memory without one may be off by this further share of their memory.
const TTL_ERROR: f64 = 0.3;

/// A true value, and the variance of its estimate.
#[derive(Clone, Copy, Debug, Default)]
struct Amount {
    value: f64,
    variance: f64,
}

impl Amount {
    fn add(&mut self, other: Self) {
        self.value += other.value;
        self.variance += other.variance;
    }

    fn measure_error(self) -> f64 {
        DEVIATIONS * self.variance.sqrt() + BASE_ERROR * self.value + 1.0
    }
}

/// The keys, the memory and the memory without a TTL of each family, by the name of their metric.
type Truth = BTreeMap<(&'static str, &'static str), Amount>;

pub(super) struct Prefixes {
    keyspace: Keyspace,
    may_read_ttls: bool,
    /// The newest last.
    truths: VecDeque<Truth>,
    /// The last poll after which the keys have changed during a sample.
    torn_at: u32,
    scrapes_with_figures: usize,
    changes: Vec<String>,
}

impl Prefixes {
    pub(super) fn new(random: &mut Random) -> Self {
        let mut keyspace = Keyspace::new();
        let changes = (0..random.draw(1..=6)).map(|_| import_keys(&mut keyspace, random)).collect();
        let may_read_ttls = random.has_chance(0.8);
        Self {
            keyspace,
            may_read_ttls,
            truths: VecDeque::new(),
            torn_at: 0,
            scrapes_with_figures: 0,
            changes,
        }
    }

    fn measure_truth(&self, world: &World) -> Truth {
        let owners = world.list_owners();
        let mut populations = vec![0.0; world.shards.len()];
        let mut sampled = vec![SAMPLED_KEYS; world.shards.len()];
        for key in self.keyspace.iter() {
            let shard = owners[usize::from(key.slot)];
            populations[shard] += 1.0;
            if key.family == "query" {
                sampled[shard] = SAMPLED_LONG_NAMES;
            }
        }

        let families = BTreeMap::from_iter(FAMILIES.iter().map(|family| (family.prefix, family)));
        let mut sums = BTreeMap::<_, [Amount; 3]>::new();
        for key in self.keyspace.iter() {
            let shard = owners[usize::from(key.slot)];
            let weight = (populations[shard] / sampled[shard]).max(3.0 * families[key.family].keys_per_tag);
            let bytes = key.bytes as f64;
            let values = [1.0, bytes, if key.has_ttl { 0.0 } else { bytes }];
            for (sum, value) in sums.entry(key.family).or_default().iter_mut().zip(values) {
                sum.add(Amount { value, variance: weight * value * value });
            }
        }

        let mut truth = Truth::new();
        for (family, [keys, bytes, mut without_ttl]) in sums {
            if families[family].expiring.fract() > 0.0 {
                without_ttl.variance += (TTL_ERROR * bytes.value / DEVIATIONS).powi(2);
            }
            truth.extend([
                ((KEYS, family), keys),
                ((BYTES, family), bytes),
                ((WITHOUT_TTL, family), without_ttl),
            ]);
        }
        truth
    }

    /// The recent truths of a metric, each added up over some families.
    fn list_truths(&self, metric: &str, is_counted: impl Fn(&str) -> bool) -> Vec<Amount> {
        let sums = self.truths.iter().map(|truth| {
            let mut sum = Amount::default();
            for (_, amount) in
                truth.iter().filter(|((name, family), _)| *name == metric && is_counted(family))
            {
                sum.add(*amount);
            }
            sum
        });
        sums.collect()
    }

    fn judge_parts(&self, world: &World, scrape: &Samples) -> Result<(), String> {
        // Keys that were written during a sample can count as if they had the TTLs of the earlier ones.
        let is_torn = self.torn_at > 0 && world.poll <= self.torn_at + 2;
        let metrics: &[_] = if is_torn { &[KEYS, BYTES] } else { &[KEYS, BYTES, WITHOUT_TTL] };

        let labels = Vec::from_iter(scrape.all(KEYS, &[]).map(|(labels, _)| labels["prefix"].as_str()));
        for label in labels.iter().copied() {
            if label != "other" && !FAMILIES.iter().any(|family| begins_with(family.prefix, label)) {
                return Err(format!("the label {label:?} is no prefix of an application"));
            }

            for metric in metrics.iter().copied() {
                let Some(figure) = scrape.find(metric, &[("prefix", label)]) else { continue };
                let truths = self.list_truths(metric, |family| find_label(family, &labels) == label);
                check_range(&format!("{metric} of {label}"), figure, &truths, Amount::measure_error)?;
            }

            let read = |metric| scrape.find(metric, &[("prefix", label)]).unwrap_or(0.0);
            if read(WITHOUT_TTL) > read(BYTES) {
                return Err(format!("{label} has more memory without a TTL than in all"));
            }
        }

        // A prefix with a tenth of the keys for two minutes has a label of its own.
        let all = self.list_truths(KEYS, |_| true);
        for family in FAMILIES.iter().filter(|family| !family.prefix.is_empty()) {
            let mut shares = self.list_truths(KEYS, |it| it == family.prefix).into_iter().zip(&all);
            if shares.all(|(own, all)| own.value > 500.0 + all.value / 10.0)
                && !labels.contains(&family.prefix)
            {
                return Err(format!("{} is not among the labels {labels:?}", family.prefix));
            }
        }
        Ok(())
    }

    /// The parts add up to the whole, which has no error of a sample.
    fn judge_sums(&self, scrape: &Samples) -> Result<(), String> {
        let add_up = |metric| scrape.all(metric, &[]).map(|(_, value)| value).sum::<f64>();
        let keys = self.list_truths(KEYS, |_| true);
        let bytes = self.list_truths(BYTES, |_| true);
        let measure_error = |whole: Amount| BASE_ERROR * whole.value + 100.0;
        check_range("the sum of the keys", add_up(KEYS), &keys, measure_error)?;

        // The memory of a node's keys is known only to 24 bytes for each.
        let uncertain = 24.0 * keys.iter().map(|keys| keys.value).fold(0.0, f64::max);
        let memory = add_up(BYTES) + add_up(UNEXPLAINED);
        check_range("the sum of the memory", memory, &bytes, |whole| measure_error(whole) + uncertain)
    }

    fn judge_presence(&self, world: &World, scrape: &Samples) -> Result<(), String> {
        let count = |metric| scrape.all(metric, &[]).count();
        let is_calm = world.poll > 3 + world.disturbed_at.max(self.torn_at);
        if count(KEYS) == 0 {
            let has_rest = [BYTES, WITHOUT_TTL, UNEXPLAINED].into_iter().any(|metric| count(metric) > 0);
            return if is_calm || has_rest { Err("the figures are absent".to_owned()) } else { Ok(()) };
        }

        if self.may_read_ttls && count(WITHOUT_TTL) != count(KEYS) {
            return Err("the memory without a TTL is absent".to_owned());
        }
        if count(UNEXPLAINED) != world.shards.len() {
            return Err("not each shard has its unexplained memory".to_owned());
        }
        Ok(())
    }
}

/// Whether a label is a prefix, or one of its ancestors.
fn begins_with(prefix: &str, label: &str) -> bool {
    prefix.strip_prefix(label).is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
}

/// The label for which the keys of a family count.
fn find_label<'a>(family: &str, labels: &[&'a str]) -> &'a str {
    let fitting = labels.iter().filter(|label| begins_with(family, label));
    fitting.max_by_key(|label| label.len()).copied().unwrap_or("other")
}

/// Checks that a figure is within its error of a recent truth. A value that has changed between two polls has passed all values between.
fn check_range(
    name: &str,
    figure: f64,
    truths: &[Amount],
    measure_error: impl Fn(Amount) -> f64,
) -> Result<(), String> {
    let is_above_one = truths.iter().any(|truth| figure >= truth.value - measure_error(*truth));
    let is_below_one = truths.iter().any(|truth| figure <= truth.value + measure_error(*truth));
    if is_above_one && is_below_one {
        return Ok(());
    }

    let values = Vec::from_iter(truths.iter().map(|truth| truth.value));
    Err(format!("{name} is {figure}, and was {values:?}"))
}

impl Figures for Prefixes {
    fn run_workload(&mut self, world: &World, random: &mut Random) {
        if random.has_chance(0.15) {
            self.changes.push(format!("{}: {}", world.poll, change_keys(&mut self.keyspace, random)));
        }

        self.truths.push_back(self.measure_truth(world));
        if self.truths.len() > RECENT_POLLS as usize {
            self.truths.pop_front();
        }
    }

    fn add_to_replies(&self, world: &World, mut cluster: Cluster) -> Cluster {
        for shard in &world.shards {
            cluster = self.keyspace.add_to_info(cluster, world.server, &shard.primary, &shard.slots);
        }
        cluster
    }

    fn read_between_polls(
        &mut self,
        world: &mut World,
        view: &ClusterView,
        history: &mut History,
        random: &mut Random,
    ) {
        world.sample_calls.clear();
        if !world.is_slow_poll() {
            return;
        }

        if random.has_chance(0.1) {
            self.changes.push(format!("after {}: {}", world.poll, change_keys(&mut self.keyspace, random)));
            self.torn_at = world.poll;
        }

        let refused = (!self.may_read_ttls).then_some((CommandId::ExpiryTime, ReadFailure::Denied));
        let find_shard = |id| world.shards.iter().find(|shard| world.find_id(&shard.primary) == id).unwrap();
        let calls = self.keyspace.take_samples(view, history, random, |id| match find_shard(id).condition {
            Condition::Healthy => Access { refused, ..Access::FREE },
            Condition::Full => Access { refused, reply_limit: 32 << 10 },
            _ => Access { refused: Some((CommandId::DbSize, ReadFailure::Failed)), ..Access::FREE },
        });

        let name_calls = |((node, command), count): ((_, CommandId), _)| {
            (find_shard(node).primary.clone(), command.definition().args.join("|").to_lowercase(), count)
        };
        world.sample_calls = calls.into_iter().map(name_calls).collect();
    }

    fn judge(&mut self, world: &World, scrape: &Samples) -> Result<(), String> {
        let mut result = self.judge_presence(world, scrape);
        if scrape.all(KEYS, &[]).count() > 0 {
            self.scrapes_with_figures += 1;
            result =
                result.and_then(|()| self.judge_sums(scrape)).and_then(|()| self.judge_parts(world, scrape));
        }
        result.map_err(|wrong| format!("{wrong}\nkeys: {:?}", self.changes))
    }

    fn judge_run(&self) -> Result<(), String> {
        if self.scrapes_with_figures == 0 { Err("no scrape had key prefixes".to_owned()) } else { Ok(()) }
    }
}
