//! Gets the replies to the requests of a client from the simulated cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Address;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::time::MonotonicTime;

use super::workload::{KEYS_PER_SLOT, Workload};
use super::{Deviation, Shape, now};
use crate::simulated_cluster::{Cluster, Shared};

/// For how many seconds the parts that all nodes share are reused. The pongs in the node tables grow older in that time.
const SHARED_SECONDS: f64 = 1.0;

/// A simulated cluster whose clock runs.
pub(super) struct RunningCluster {
    shape: Shape,
    /// Number of its first node in all clusters.
    first_place: usize,
    started: MonotonicTime,
    pub(super) has_application: bool,
    healthy: Cluster,
    deviations: BTreeMap<usize, Deviation>,
    /// The cluster with all deviations; `None` after a change, until a node has to reply.
    deviating: Option<Cluster>,
    /// The shared parts of the replies of `deviating`, and when they were rendered.
    shared: Option<(Shared, MonotonicTime)>,
    /// The encoded reply to CLUSTER LINKS, which never changes. With 1000 nodes it has 24,000 elements.
    links: Vec<u8>,
}

impl RunningCluster {
    pub(super) fn new(shape: Shape, addresses: &[SocketAddr], first_place: usize) -> Self {
        // Each cluster gets node ids of its own, also among several fleets.
        let seed = (first_place as u64) << 32 | u64::from(addresses[0].port()) << 16;
        let primaries = u16::try_from(shape.primaries).unwrap();
        let replicas = u16::try_from(shape.replicas).unwrap();
        let mut healthy = Cluster::healthy(primaries, replicas).renamed(seed);
        for (number, address) in addresses.iter().enumerate() {
            healthy =
                healthy.at(&shape.name(number), &Address::new(&address.ip().to_string(), address.port()));
        }

        let mut links = Vec::new();
        healthy.reply(&shape.name(0), CommandId::ClusterLinks, &healthy.shared()).write_resp(&mut links);

        Self {
            shape,
            first_place,
            started: now(),
            has_application: false,
            healthy,
            deviations: BTreeMap::new(),
            deviating: None,
            shared: None,
            links,
        }
    }

    pub(super) fn deviate(&mut self, number: usize, deviation: Deviation) {
        self.deviations.insert(number, deviation);
        self.deviating = None;
        self.shared = None;
    }

    pub(super) fn deviation(&self, number: usize) -> Deviation {
        self.deviations.get(&number).copied().unwrap_or(Deviation::None)
    }

    /// Writes the reply of a node to one request.
    pub(super) fn write_reply(&mut self, number: usize, words: &[&str], out: &mut Vec<u8>) {
        let reply = match words {
            ["PING"] => Reply::Status("PONG".to_owned()),
            ["PING", mark] => Reply::Bulk(mark.as_bytes().to_vec()),
            ["AUTH" | "CLIENT", ..] => Reply::Status("OK".to_owned()),
            ["CLUSTER", "COUNTKEYSINSLOT", _] => Reply::Int(KEYS_PER_SLOT as i64),
            ["CLUSTER", "LINKS"] => return out.extend_from_slice(&self.links),
            ["DBSIZE"] => Reply::Int(self.workload(number).keys as i64),
            ["INFO", "commandstats"] => {
                Reply::Bulk(self.workload(number).format_command_stats().into_bytes())
            }
            ["LATENCY", "HISTOGRAM", commands @ ..] => self.workload(number).list_histograms(commands),
            ["SLOWLOG", "GET", _] => Reply::Array(Vec::new()),
            _ => match CommandId::ALL.into_iter().find(|command| command.definition().args == words) {
                Some(command) => return self.write_simulated_reply(number, command, out),
                None => {
                    Reply::error(&format!("ERR unknown command '{}', with args beginning with: ", words[0]))
                }
            },
        };
        reply.write_resp(out);
    }

    fn write_simulated_reply(&mut self, number: usize, command: CommandId, out: &mut Vec<u8>) {
        let workload = self.workload(number);
        let name = self.shape.name(number);
        let mut cluster =
            self.deviating.take().unwrap_or_else(|| self.apply_deviations()).at_time(workload.now);

        if command == CommandId::Info {
            for member in self.shape.list_shard(number) {
                let member = self.shape.name(member);
                let is_primary = cluster.seen(&name, &member).primary.is_none();
                let offset = if is_primary { workload.primary_offset() } else { workload.replica_offset() };
                cluster = cluster.offset(&member, offset);
            }
            cluster = cluster.renew_info(&name, workload.list_info_fields());
        }
        if command == CommandId::ClusterInfo {
            cluster = cluster.renew_cluster_info(&name, &workload.list_bus_fields(self.shape.nodes()));
        }

        self.shared.take_if(|(_, rendered_at)| workload.now.seconds_since(*rendered_at) > SHARED_SECONDS);
        let (shared, _) = self.shared.get_or_insert_with(|| (cluster.shared(), workload.now));
        cluster.reply(&name, command, shared).write_resp(out);
        self.deviating = Some(cluster);
    }

    fn apply_deviations(&self) -> Cluster {
        let mut cluster = self.healthy.clone();
        for (number, deviation) in &self.deviations {
            cluster = deviation.apply(cluster, self.shape, *number);
        }
        cluster
    }

    fn workload(&self, number: usize) -> Workload {
        let primary = self.shape.name(number % self.shape.primaries);
        Workload {
            place: self.first_place + number,
            keys: u64::from(self.healthy.seen(&primary, &primary).slots.len()) * KEYS_PER_SLOT,
            has_application: self.has_application,
            started: self.started,
            now: now(),
        }
    }
}
