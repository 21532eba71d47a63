//! Judges the calls and the durations of the commands by the errors that the manual states.

use std::collections::BTreeMap;

use rce_analysis::history::History;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::parse::latency_histogram::{Bucket, CommandHistogram};

use super::random::Random;
use super::world::{Condition, Shard, World};
use super::{Figures, RECENT_POLLS};
use common::samples::Samples;
use common::simulated_cluster::{Cluster, Server};

const CALLS: &str = "rediscluster_command_calls_total";
const DURATIONS: &str = "rediscluster_command_duration_seconds";

/// The time of a fast and of a slow call, each at a bound of the servers' histograms.
const FAST_MICROS: u64 = 16;
const SLOW_MICROS: u64 = 33_816;

/// The calls of `SCAN` that can be missing for each sample of keys, on servers whose samples use `SCAN`.
const SCANS_PER_SAMPLE: f64 = 30.0;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    /// Primaries and replicas serve it, and some calls are slow.
    Read,
    /// The replica repeats it.
    Write,
    /// Some calls are slow, and each runs a write that the replica repeats.
    Script,
    /// Most calls time out, and are then in no bucket.
    BlockedWorker,
}

const COMMANDS: [(&str, Kind); 9] = [
    ("get", Kind::Read),
    ("keys", Kind::Read),
    ("scan", Kind::Read),
    ("set", Kind::Write),
    ("pfcount", Kind::Write),
    ("VADD", Kind::Write),
    ("JSON.SET", Kind::Write),
    ("evalsha", Kind::Script),
    ("blpop", Kind::BlockedWorker),
];
const WRITE_OF_SCRIPTS: &str = "hincrby";

#[derive(Clone, Copy, Debug, Default)]
struct Calls {
    fast: u64,
    slow: u64,
    timed_out: u64,
}

impl Calls {
    fn add(&mut self, other: Self) {
        self.fast += other.fast;
        self.slow += other.slow;
        self.timed_out += other.timed_out;
    }

    fn count(self) -> u64 {
        self.fast + self.slow + self.timed_out
    }

    fn measure_micros(self) -> u64 {
        (self.fast + self.timed_out) * FAST_MICROS + self.slow * SLOW_MICROS
    }
}

/// An application that sends one command.
#[derive(Debug)]
struct Workload {
    command: &'static str,
    kind: Kind,
    /// The most calls to a node in one poll.
    calls: usize,
    slow_share: f64,
    /// `None` if it uses all shards.
    shard: Option<usize>,
}

/// The calls that applications have sent to one shard before one poll.
struct SentCalls {
    poll: u32,
    shard: usize,
    command: &'static str,
    calls: Calls,
}

#[derive(Default)]
pub(super) struct Commands {
    workloads: Vec<Workload>,
    /// What each node has run, by its name and the command.
    counters: BTreeMap<(String, String), Calls>,
    sent: Vec<SentCalls>,
    /// The polls in which each shard was silent, and those in which it was not read for any reason.
    silent: Vec<(u32, usize)>,
    unread: Vec<(u32, usize)>,
    judged_series: usize,
    changes: Vec<String>,
}

impl Commands {
    pub(super) fn new(world: &World, random: &mut Random) -> Self {
        let mut commands = Self::default();
        for _ in 0..3 {
            commands.start_workload(world, random);
        }
        commands
    }

    fn start_workload(&mut self, world: &World, random: &mut Random) {
        let (command, kind) = random.choose(&COMMANDS);
        let workload = Workload {
            command,
            kind,
            calls: random.choose(&[1, 40, 50_000]),
            slow_share: random.choose(&[0.0, 0.02, 1.0]),
            shard: random.has_chance(0.4).then(|| random.draw(0..=world.shards.len() - 1)),
        };
        self.changes.push(format!("{}: {workload:?}", world.poll));
        self.workloads.push(workload);
    }

    fn run_on_node(&mut self, node: &str, command: &str, calls: Calls) {
        self.counters.entry((node.to_owned(), command.to_owned())).or_default().add(calls);
    }

    fn run_on_shard(&mut self, workload: &Workload, poll: u32, index: usize, shard: &Shard, count: u64) {
        let slow = (count as f64 * workload.slow_share) as u64;
        let mixed = Calls { fast: count - slow, slow, timed_out: 0 };
        let fast = Calls { fast: count, ..Calls::default() };
        let popped = Calls { fast: count / 10, ..Calls::default() };
        let mut send = |node: &str, command, calls| {
            self.run_on_node(node, command, calls);
            self.sent.push(SentCalls { poll, shard: index, command, calls });
        };

        let (command, calls) = match workload.kind {
            Kind::Read => {
                send(&shard.primary, workload.command, mixed);
                return send(&shard.replica, workload.command, mixed);
            }
            Kind::Write => {
                send(&shard.primary, workload.command, fast);
                (workload.command, fast)
            }
            Kind::Script => {
                send(&shard.primary, workload.command, mixed);
                send(&shard.primary, WRITE_OF_SCRIPTS, fast);
                (WRITE_OF_SCRIPTS, fast)
            }
            Kind::BlockedWorker => {
                send(&shard.primary, workload.command, Calls { timed_out: count - popped.fast, ..popped });
                ("lpop", popped)
            }
        };
        self.run_on_node(&shard.replica, command, calls);
    }

    /// Returns the least and the most that a figure of a command may be. `gaps` are the polls in which the figure could not be read.
    fn find_range(
        &self,
        world: &World,
        command: &str,
        gaps: &[(u32, usize)],
        read: fn(Calls) -> u64,
    ) -> (f64, f64) {
        let mut least = 0;
        let mut most = 0;
        for sent in self.sent.iter().filter(|sent| sent.command == command) {
            let is_in_gap =
                |(poll, shard): &(u32, usize)| *shard == sent.shard && poll.abs_diff(sent.poll) <= 1;
            let is_due = sent.poll > 1 && sent.poll + RECENT_POLLS <= world.poll + 1;
            if is_due && !gaps.iter().any(is_in_gap) {
                least += read(sent.calls);
            }
            most += read(sent.calls);
        }
        (least as f64, most as f64)
    }

    fn judge_command(&self, world: &World, scrape: &Samples, command: &str) -> Result<(), String> {
        let labels = [("command", command)];
        let read = |name: &str| scrape.find(name, &labels).unwrap_or(0.0);
        let count = read(&format!("{DURATIONS}_count"));
        let slow = if count > 0.0 { scrape.count_above(DURATIONS, &labels, "0.016908") } else { 0.0 };
        let micros = read(&format!("{DURATIONS}_sum")) * 1e6;
        if count > read(CALLS) {
            return Err(format!("{command} has {count} durations, and only {} calls", read(CALLS)));
        }

        let may_lack_scans = command == "scan" && world.server == Server::Redis72;
        let samples = world.shards.len() as f64 * f64::from(world.poll) / 2.0;
        let missing = if may_lack_scans { SCANS_PER_SAMPLE * samples } else { 0.0 };
        let check = |name: &str, figure: f64, (least, most): (f64, f64), missing: f64| {
            let rounding = 0.01 * most + 1.0;
            if (least - missing - rounding..=most + rounding).contains(&figure) {
                return Ok(());
            }
            Err(format!("{command} has {figure} {name}, and not {least} to {most}"))
        };

        let find_durations = |read| self.find_range(world, command, &self.unread, read);
        check("calls", read(CALLS), self.find_range(world, command, &self.silent, Calls::count), missing)?;
        check("durations", count, find_durations(|calls| calls.fast + calls.slow), missing)?;
        // The calls of a sample mix with those of the applications.
        if may_lack_scans {
            return Ok(());
        }
        check("slow calls", slow, find_durations(|calls| calls.slow), 0.0)?;
        check("µs", micros, find_durations(|calls| Calls { timed_out: 0, ..calls }.measure_micros()), 0.0)
    }
}

impl Figures for Commands {
    fn run_workload(&mut self, world: &World, random: &mut Random) {
        if random.has_chance(0.2) {
            self.start_workload(world, random);
        }
        if random.has_chance(0.1) && self.workloads.len() > 1 {
            self.changes.push(format!("{}: {} ends", world.poll, self.workloads.remove(0).command));
        }
        for (node, command, count) in &world.sample_calls {
            self.run_on_node(node, command, Calls { fast: *count, ..Calls::default() });
        }

        let workloads = std::mem::take(&mut self.workloads);
        for (index, shard) in world.shards.iter().enumerate() {
            if !shard.is_readable() {
                self.unread.push((world.poll, index));
            }
            if shard.condition == Condition::Silent {
                self.silent.push((world.poll, index));
                continue;
            }

            for workload in workloads.iter().filter(|it| it.shard.is_none_or(|own| own == index)) {
                let count = random.draw(workload.calls / 2..=workload.calls) as u64;
                self.run_on_shard(workload, world.poll, index, shard, count);
            }
        }
        self.workloads = workloads;
    }

    fn add_to_replies(&self, _: &World, mut cluster: Cluster) -> Cluster {
        for ((node, command), calls) in &self.counters {
            let line = format!(
                "calls={},usec={},rejected_calls=0,failed_calls=0",
                calls.count(),
                calls.measure_micros()
            );
            cluster = cluster.info(node, &format!("cmdstat_{command}"), &line);
        }
        cluster
    }

    fn read_between_polls(
        &mut self,
        world: &mut World,
        _: &ClusterView,
        history: &mut History,
        _: &mut Random,
    ) {
        for (node, condition) in world.list_nodes() {
            let id = world.find_id(node);
            let mut histograms = Vec::new();
            for command in history.list_unread_histograms(id) {
                let calls = self.counters[&(node.to_owned(), command.to_string())];
                let buckets = [(FAST_MICROS, calls.fast), (SLOW_MICROS, calls.slow)];
                let buckets = buckets.map(|(max_micros, calls)| Bucket { max_micros, calls }).into();
                histograms.push(CommandHistogram { command: command.to_string(), buckets });
            }
            history.add_histograms(id, if condition == Condition::Unreadable { &[] } else { &histograms });
        }
    }

    fn judge(&mut self, world: &World, scrape: &Samples) -> Result<(), String> {
        let exported = scrape.all(CALLS, &[]).map(|(labels, _)| labels["command"].as_str());
        let commands = exported.chain(COMMANDS.map(|(command, _)| command));
        for command in commands {
            self.judge_command(world, scrape, command)
                .map_err(|wrong| format!("{wrong}\ncommands: {:?}", self.changes))?;
        }
        self.judged_series += scrape.all(CALLS, &[]).count();
        Ok(())
    }

    fn judge_run(&self) -> Result<(), String> {
        if self.judged_series == 0 { Err("no scrape had commands".to_owned()) } else { Ok(()) }
    }
}
