//! How busy the main thread of a node is, what it spends its time on, and how fast the node replies.
//! All shares are shares of the elapsed time, so 1 is one thread that never rests.

use std::sync::Arc;

use crate::requests::RequestFall;
use rce_cluster::model::command_kinds::CommandName;
use rce_cluster::model::event_log::stall::Stall;
use rce_cluster::model::info::Number;
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_cluster::model::time::MonotonicTime;
use rce_cluster::parse::slow_log::SlowLog;

/// Seconds for which the main thread of a server has worked since the server started.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ThreadTime {
    /// Time on a processor. Valkey's main thread also spends processor time while it waits for I/O threads.
    pub(crate) cpu: Option<f64>,
    /// All time in which the thread did not wait for clients. It includes waiting for the disk or for a processor.
    pub(crate) elapsed: Option<f64>,
    /// Whether `elapsed` leaves out the waiting for I/O threads.
    pub(crate) is_exact: bool,
}

impl ThreadTime {
    /// Reads the times in a reply; `None` if the node has not replied, or reports neither time.
    pub fn from_snapshot(snapshot: &NodeSnapshot) -> Option<Self> {
        let info = snapshot.info.as_ref().ok()?;
        let number = |field| info.number(field).map(Number::as_f64);
        let cpu = number("used_cpu_user_main_thread").zip(number("used_cpu_sys_main_thread"));
        let active = number("used_active_time_main_thread");
        let time = Self {
            cpu: cpu.map(|(user, system)| user + system),
            elapsed: active.or_else(|| Some(number("eventloop_duration_sum")? / 1e6)),
            is_exact: active.is_some(),
        };
        time.cpu.or(time.elapsed).map(|_| time)
    }

    /// The seconds for which the thread has worked: the elapsed time if the server reports it, or else the CPU time.
    pub fn seconds(&self) -> f64 {
        self.elapsed.or(self.cpu).unwrap_or(0.0)
    }
}

/// How busy a main thread was within some time.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Busy {
    /// The share of the time in which the thread could not have served another client, from 0 to 1.
    pub share: f64,
    /// The share of the time in which the thread ran on a processor; `None` if that is not reported.
    pub cpu: Option<f64>,
    /// Whether `share` includes time in which the thread only waited for I/O threads.
    pub is_overstated: bool,
}

impl Busy {
    /// A thread counts as waiting if it spends less than this share of its busy time on a processor.
    const MIN_CPU_SHARE: f64 = 0.7;

    /// Whether the thread waits for a disk or a processor during a good part of its busy time.
    pub(crate) fn is_waiting(&self) -> bool {
        self.cpu.is_some_and(|cpu| cpu < self.share * Self::MIN_CPU_SHARE)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct CommandTime {
    pub name: CommandName,
    /// The share of the elapsed time that the command takes. The share of a script includes the commands that it calls.
    pub share: f64,
    pub calls_per_second: f64,
}

impl CommandTime {
    pub fn seconds_per_call(&self) -> f64 {
        self.share / self.calls_per_second
    }
}

/// What a main thread does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// The thread runs commands.
    Commands,
    /// The thread looks for expired keys and removes them.
    Expiry,
    /// The thread evicts keys. This time is an estimate.
    Eviction,
    /// The thread starts a child process that writes a snapshot.
    Fork,
    /// The thread defragments memory.
    Defragmentation,
    /// The thread accepts and closes connections. This time is an estimate.
    Connections,
    /// The thread reads requests and writes replies, and does all other work. This time is an estimate.
    Network,
    /// The thread waits for a disk or a processor.
    Waiting,
}

impl Activity {
    pub const ALL: [Self; 8] = [
        Self::Commands,
        Self::Expiry,
        Self::Eviction,
        Self::Fork,
        Self::Defragmentation,
        Self::Connections,
        Self::Network,
        Self::Waiting,
    ];

    /// Value of the label `activity`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Commands => "commands",
            Self::Expiry => "expiry",
            Self::Eviction => "eviction",
            Self::Fork => "fork",
            Self::Defragmentation => "defragmentation",
            Self::Connections => "connections",
            Self::Network => "network",
            Self::Waiting => "waiting",
        }
    }
}

/// What a node handles per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Traffic {
    pub commands: f64,
    pub connections: f64,
    /// Reads from clients.
    pub reads: f64,
    /// Writes to clients.
    pub writes: f64,
    pub bytes_received: f64,
    pub bytes_sent: f64,
    pub expired_keys: f64,
    pub evicted_keys: f64,
}

/// What a main thread has spent its time on, within the last 15 to 45 seconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TimeUse {
    pub busy: Busy,
    /// The shares in the order of [`Activity::ALL`]. They do not overlap.
    pub(crate) activities: [f64; Activity::ALL.len()],
    /// The commands that take most time, longest first, at most `TimeUse::MAX_COMMANDS`. Commands for monitoring and administration, such
    /// as those of this exporter, are listed only if they take at least 5 % of the time.
    pub commands: Vec<CommandTime>,
    pub traffic: Traffic,
}

impl TimeUse {
    pub(crate) const MAX_COMMANDS: usize = 12;

    pub fn share_of(&self, activity: Activity) -> f64 {
        self.activities[activity as usize]
    }

    /// The sum of the shares of all activities. It can exceed the busy share on a server that reports only CPU time, because the time of
    /// a command includes waiting.
    pub fn total(&self) -> f64 {
        self.activities.iter().sum()
    }

    pub fn find_command(&self, name: &str) -> Option<&CommandTime> {
        self.commands.iter().find(|command| *command.name == *name)
    }

    /// The calls of a command per second; `None` if it may have been left out of the list.
    pub fn count_calls(&self, name: &str) -> Option<f64> {
        let is_complete = self.commands.len() < Self::MAX_COMMANDS;
        self.find_command(name).map(|command| command.calls_per_second).or(is_complete.then_some(0.0))
    }
}

/// Replies of a node that are much slower than usual.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SlowReplies {
    /// The share of slow replies among all replies since the first slow one.
    pub share: f64,
    /// The median seconds of the slow replies.
    pub seconds: f64,
    /// The node's usual response time in seconds. If the node has never replied fast, it is the longest usual time of the other nodes.
    pub usual_seconds: f64,
    /// When the first slow reply came.
    pub since: MonotonicTime,
    /// The fall of the node's successful requests that began with the slow replies.
    pub fall: Option<RequestFall>,
    /// Whether most of the slow replies came in polls in which most nodes were late.
    pub are_most_nodes_late: bool,
}

/// Requests of the exporter to one node, and how many of them have lost a packet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PacketLoss {
    pub requests: u64,
    pub lost: u64,
}

/// The time for which the network has held up the exporter's requests between two replies of a node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LinkDelay {
    pub at: MonotonicTime,
    pub seconds: f64,
    /// Bytes per second that the node has sent and received between the two replies.
    pub bytes: f64,
    /// Bytes per second that the node has sent and received in the times without a delay; `None` if there was no such time.
    pub calm_bytes: Option<f64>,
}

/// What holds up requests, so that they may time out although no server counts an error.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Delays {
    /// Whether this poll has found a stall.
    pub has_new_stall: bool,
    /// Whether there was a stall within the last minute.
    pub has_recent_stall: bool,
    /// Whether replies are slow, or the network keeps losing or delaying packets. Unlike a stall, that has no measured length.
    pub is_lasting: bool,
    /// The seconds that clients wait for the node itself: for its longest new stall, or for a typical slow reply. It is 0 without these.
    pub wait_seconds: f64,
}

impl Delays {
    /// Whether requests may time out at present.
    pub fn may_cause_timeouts(self) -> bool {
        self.has_recent_stall || self.is_lasting
    }
}

/// The load of one node.
#[derive(Clone, Debug, Default)]
pub struct NodeLoad {
    /// How busy the main thread was in the last 15 seconds; `None` until the node has replied twice, and while it loads its data.
    pub busy: Option<Busy>,
    pub time_use: Option<Arc<TimeUse>>,
    /// `time_use` from up to ten minutes before the node became saturated or slow, for comparison.
    pub usual_time_use: Option<Arc<TimeUse>>,
    /// Whether the main thread has no time left.
    pub is_saturated: bool,
    pub slow_replies: Option<SlowReplies>,
    /// The packet loss between the exporter and the node; `None` unless the loss is heavy.
    pub packet_loss: Option<PacketLoss>,
    /// What holds up requests to the node. It is also known in a poll without a reply.
    pub delays: Delays,
    /// The times in which the network held up the exporter's requests to the node, within the last five minutes, oldest first.
    pub link_delays: Arc<[LinkDelay]>,
    /// Seconds of the node's fastest recent reply.
    pub usual_response: Option<f64>,
    /// The stalls that this poll has added.
    pub(crate) new_stalls: Vec<Stall>,
    /// The commands that have entered the node's slow log since the exporter started; `None` if they cannot be counted.
    pub slow_commands: Option<u64>,
    /// The node's recent stalls, oldest first, the short ones included.
    pub stalls: Arc<[Stall]>,
    /// The number and the seconds of the node's stalls since the exporter started; `None` if the node does not report its commands.
    pub stall_totals: Option<(u64, f64)>,
    /// Whether the node's slow log is to be read now, to explain a stall or its load.
    pub needs_slow_log: bool,
    /// Whether the node's slow log may have entries that were not read yet.
    pub is_slow_log_outdated: bool,
    /// The slow log of the node; `None` if it was not read.
    pub slow_log: Option<SlowLog>,
}

impl NodeLoad {
    /// The busy share over the same time as the shares of the commands, so that no command exceeds it. Without these, it is `busy`.
    pub fn measure_busy_with_commands(&self) -> Option<f64> {
        let Some(time) = &self.time_use else { return Some(self.busy?.share) };
        self.busy.map(|_| time.busy.share.max(time.total()).min(1.0))
    }
}
