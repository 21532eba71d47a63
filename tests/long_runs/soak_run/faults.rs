//! Plays the faults of the soak test one after the other, and records which nodes may be missed because of them.

use std::io::Write;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rce_output::generators::{ACL_SERVERS, acl_line};

use super::{Over, now};
use crate::campaign::server_state::{ServerState, last_problem};
use common::exporter::Exporter;
use common::naive_parser::NaiveRow;
use common::real_servers::{Cluster, id};

/// Time limit for a cluster to recover. After it the test continues, but later misses have no explanation.
const PATIENCE: Duration = Duration::from_secs(120);
/// Time between two checks of a recovering cluster.
const LOOK: Duration = Duration::from_millis(500);

/// A fault that was played.
pub(crate) struct Fault {
    pub(crate) what: &'static str,
    /// Nodes that polls may miss because of it.
    pub(crate) nodes: Vec<String>,
    /// Start, and time at which all nodes reported a healthy cluster, in seconds since the epoch.
    pub(crate) from: f64,
    pub(crate) to: f64,
}

/// A cluster and an exporter, and the faults that can be played on them.
pub(crate) struct Troubles<'s> {
    pub(crate) cluster: &'s Cluster,
    pub(crate) exporter: &'s Exporter,
    /// The configuration, and the file with the password.
    pub(crate) yaml: &'s str,
    pub(crate) password: &'s Path,
    /// Duration of a fault, and of the pause after it.
    pub(crate) hold: Duration,
    pub(crate) calm: Duration,
    pub(crate) truth: ServerState,
}

/// Plays a fault in this round, and returns the nodes that may be missed.
type Play = fn(&Troubles<'_>, usize) -> Vec<String>;

/// All faults in the order of each round, short ones first.
pub(crate) const PLAYS: [(&str, Play); 9] = [
    ("the exporter's connections killed", |it, _| it.connections_killed()),
    ("configuration reloaded, after an invalid one", |it, _| it.read_again()),
    ("replica hung, resumed", |it, round| it.hung("slave", round)),
    ("password rotated, connections killed", |it, round| it.password_rotated(round)),
    ("replica killed, restarted", |it, round| it.killed("slave", round)),
    ("slot opened, closed", |it, round| it.slot_opened(round)),
    ("primary killed, failed over, restarted", |it, round| it.killed("master", round)),
    ("node left, rejoined under a new id", |it, round| it.left(round)),
    ("primary hung, failed over, resumed", |it, round| it.hung("master", round)),
];

/// Creates the exporter's user on every node with the minimal ACL, and stores it in their configuration files.
pub(crate) fn create_user(cluster: &Cluster, password: &str) {
    let mut accepted = None;
    for (_, since) in ACL_SERVERS.iter().rev() {
        let line = acl_line(since).replace(">YOUR PASSWORD", &format!(">{password}"));
        let reply = cluster.cli(cluster.primary(0), &Vec::from_iter(line.split_whitespace()));
        if reply == "OK" {
            accepted = Some(line);
            break;
        }
    }
    let line = accepted.expect("an ACL line that the server accepts");

    cluster.all(&Vec::from_iter(line.split_whitespace()));
    cluster.all(&["CONFIG", "REWRITE"]);
}

impl Troubles<'_> {
    /// Plays the faults one after the other until `over` is set; every round affects other nodes.
    pub(crate) fn play(&self, over: &Over) -> Vec<Fault> {
        let begun = now();
        let mut faults = Vec::new();
        for (round, (what, play)) in PLAYS.iter().cycle().enumerate() {
            if over.is() {
                break;
            }

            let from = now();
            let nodes = play(self, round / PLAYS.len());
            let has_recovered = within(PATIENCE, || self.truth.is_healthy());
            if !has_recovered {
                eprintln!("not healthy after {what}: {:?}", last_problem());
            }
            let to = now();

            let progress = format!("{:>6.0} s: {what}: {:.1} s\n", to - begun, to - from);
            std::io::stderr().write_all(progress.as_bytes()).expect("stderr");
            faults.push(Fault { what, nodes, from, to });
            sleep(self.calm);
        }
        faults
    }

    fn connections_killed(&self) -> Vec<String> {
        for node in self.cluster.nodes() {
            self.cluster.cli(node, &["CLIENT", "KILL", "USER", "monitor"]);
        }
        self.cluster.nodes().to_vec()
    }

    fn read_again(&self) -> Vec<String> {
        const SUCCESSFUL: &str = "rediscluster_exporter_config_last_reload_successful";
        self.exporter.reload("clusters: [{name: soak, seedz: []}]");
        self.exporter.until("the invalid file is refused", |samples| samples.value(SUCCESSFUL, &[]) == 0.0);
        self.exporter.reload(self.yaml);
        self.exporter.until("the valid file is loaded", |samples| samples.value(SUCCESSFUL, &[]) == 1.0);
        Vec::new()
    }

    /// Every node accepts both passwords while the exporter's file changes, and only then rejects the old one.
    fn password_rotated(&self, round: usize) -> Vec<String> {
        let old = std::fs::read_to_string(self.password).expect("the password");
        let new = format!("secret-{round}");

        self.cluster.all(&["ACL", "SETUSER", "monitor", &format!(">{new}")]);
        let fresh = self.password.with_extension("fresh");
        std::fs::write(&fresh, &new).and_then(|()| std::fs::rename(&fresh, self.password)).expect("replaced");

        self.cluster.all(&["ACL", "SETUSER", "monitor", &format!("<{old}")]);
        // A node that restarts later reads the password from its configuration.
        self.cluster.all(&["CONFIG", "REWRITE"]);
        self.connections_killed()
    }

    fn killed(&self, role: &str, round: usize) -> Vec<String> {
        let node = self.pick(role, round).address;
        self.cluster.kill(&node);
        self.outlast(role, &node);
        self.cluster.start(&node);
        vec![node]
    }

    fn hung(&self, role: &str, round: usize) -> Vec<String> {
        let node = self.pick(role, round).address;
        self.cluster.stop(&node);
        self.outlast(role, &node);
        self.cluster.resume(&node);
        vec![node]
    }

    /// Waits while a replica is away, or until another node has the slots of a primary.
    fn outlast(&self, role: &str, node: &str) {
        sleep(self.hold);
        if role == "master" {
            let is_bare = |row: &Node| row.address == node && row.slots.is_empty();
            let replaced = within(PATIENCE, || self.members(node).iter().any(is_bare));
            assert!(replaced, "{node} was not failed over");
        }
    }

    fn slot_opened(&self, round: usize) -> Vec<String> {
        let source = self.pick("master", round);
        let target = self.pick("master", round + 1);
        let slot = source.slots[0].to_string();

        let set = |node: &Node, words: &[&str]| {
            let reply = self.cluster.cli(&node.address, &[&["CLUSTER", "SETSLOT", &slot], words].concat());
            assert_eq!(reply, "OK", "{}", node.address);
        };

        set(&target, &["IMPORTING", &source.id]);
        set(&source, &["MIGRATING", &target.id]);
        sleep(self.hold);

        set(&source, &["STABLE"]);
        set(&target, &["STABLE"]);
        Vec::new()
    }

    fn left(&self, round: usize) -> Vec<String> {
        let first = &self.cluster.nodes()[0];
        let replicas: Vec<_> =
            self.all_of("slave").into_iter().filter(|node| node.address != *first).collect();
        let leaving = &replicas[(round * STRIDE) % replicas.len()];
        let primary = leaving.primary.as_deref().expect("a replica has a primary");

        for other in self.cluster.nodes().iter().filter(|node| **node != leaving.address) {
            assert_eq!(self.cluster.cli(other, &["CLUSTER", "FORGET", &leaving.id]), "OK", "{other}");
        }
        assert_eq!(self.cluster.cli(&leaving.address, &["CLUSTER", "RESET", "HARD"]), "OK");
        assert_ne!(id(self.cluster, &leaving.address), leaving.id);
        sleep(self.hold);

        self.cluster.meet(&leaving.address);
        let follows = within(PATIENCE, || {
            self.cluster.cli(&leaving.address, &["CLUSTER", "REPLICATE", primary]) == "OK"
        });
        assert!(follows, "{} does not find its primary", leaving.address);
        vec![leaving.address.clone()]
    }

    fn pick(&self, role: &str, round: usize) -> Node {
        let mut all = self.all_of(role);
        let at = (round * STRIDE) % all.len();
        all.swap_remove(at)
    }

    /// All nodes with this role, sorted by address.
    fn all_of(&self, role: &str) -> Vec<Node> {
        let mut all = self.members("");
        all.retain(|node| node.flags.iter().any(|flag| flag == role));
        all.sort_by(|a, b| a.address.cmp(&b.address));
        all
    }

    /// All rows in the node table of another node than `but`.
    fn members(&self, but: &str) -> Vec<Node> {
        let viewer = self.cluster.nodes().iter().find(|node| *node != but).expect("another node");
        self.truth.rows(viewer).into_iter().filter_map(Node::of).collect()
    }
}

/// Distance between the nodes of two rounds, so that all are affected in turn, but no neighbours in a row.
const STRIDE: usize = 4;

/// A node according to the node table of another.
struct Node {
    id: String,
    address: String,
    flags: Vec<String>,
    primary: Option<String>,
    slots: Vec<u16>,
}

impl Node {
    fn of(row: NaiveRow) -> Option<Self> {
        let (host, port) = row.address?;
        let NaiveRow { id, flags, primary, slots, .. } = row;
        Some(Self { id, address: format!("{host}:{port}"), flags, primary, slots })
    }
}

/// Waits until `holds` returns true; returns false after the time limit.
fn within(patience: Duration, mut holds: impl FnMut() -> bool) -> bool {
    let end = Instant::now() + patience;
    while !holds() {
        if Instant::now() > end {
            return false;
        }
        sleep(LOOK);
    }
    true
}
