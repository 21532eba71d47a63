//! Decides which request each node gets next for the watched keys of a cluster, and collects the results.
//!
//! A node has one request at a time, and no node waits for another. It gets the lengths first, and then the consumer groups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::key_request::{Admission, KeyRequest};
use super::key_tracker::{KeyTracker, ReadStage, ReplySource};
use super::node_permissions::NodePermissions;
use super::own_reads::OwnReadCounter;
use crate::per_node::PerNode;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::server_version::Feature;
use rce_cluster::model::sorting::Order;
use rce_cluster::model::time::{MonotonicTime, WallTime};
use rce_cluster::model::watched_keys::key_commands::KeyCall;
use rce_cluster::model::watched_keys::{KeyFailure, MAX_CLUSTER_GROUPS, WatchedKey};

/// What the polls before a reload have seen of the watched keys, by their names.
#[derive(Clone, Debug, Default)]
pub struct KeyHistories(BTreeMap<Arc<str>, KeyTracker>);

#[derive(Debug)]
pub struct ReadPlan {
    keys: Vec<KeyTracker>,
    permissions: PerNode<NodePermissions>,
    /// The indices of the keys that wait for a request to each node.
    queues: BTreeMap<NodeId, Vec<usize>>,
    /// The request to each node whose replies have not arrived yet.
    running: BTreeMap<NodeId, KeyRequest>,
    /// The nodes on which a request has failed since the poll began.
    failed_nodes: BTreeSet<NodeId>,
    /// The nodes on which a request has failed in the previous poll.
    unreliable_nodes: BTreeSet<NodeId>,
    /// The index of the denied key that was retried last. Denied keys are retried in turn, one per slow poll.
    last_retried: usize,
}

impl ReadPlan {
    /// `schedules` are those of the `names` that are sorted sets with the times of jobs.
    pub fn new(
        names: &[Arc<str>],
        schedules: &[Arc<str>],
        KeyHistories(mut histories): KeyHistories,
    ) -> Self {
        let mut keys = Vec::with_capacity(names.len());
        for name in names {
            let mut key = KeyTracker::new(name, schedules.contains(name));
            if let Some(earlier) = histories.remove(name) {
                key.continue_from(earlier);
            }
            keys.push(key);
        }

        Self {
            keys,
            permissions: PerNode::default(),
            queues: BTreeMap::new(),
            running: BTreeMap::new(),
            failed_nodes: BTreeSet::new(),
            unreliable_nodes: BTreeSet::new(),
            last_retried: 0,
        }
    }

    /// Returns what was seen of each key, for the plan that replaces this one after a reload.
    pub fn into_histories(self) -> KeyHistories {
        KeyHistories(self.keys.into_iter().map(|key| (Arc::clone(&key.name), key)).collect())
    }

    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Gives up the reads of the previous poll, and makes all keys due. A slow poll also tries the refused commands again, and one
    /// denied key.
    pub fn start_poll(&mut self, view: &ClusterView, is_slow_poll: bool) {
        self.give_up_reads(view.polled_at);
        self.unreliable_nodes = std::mem::take(&mut self.failed_nodes);
        self.permissions.forget_departed(view);

        if is_slow_poll {
            self.retry_refusals();
        }
        for index in 0..self.keys.len() {
            self.keys[index].start_poll(view);
            self.enqueue(index);
        }
    }

    fn give_up_reads(&mut self, now: MonotonicTime) {
        while let Some((node, request)) = self.running.pop_first() {
            self.fail_request(node, &request, KeyFailure::Late, now);
        }
        for index in std::mem::take(&mut self.queues).into_values().flatten() {
            self.keys[index].fail(KeyFailure::Late);
        }
    }

    fn retry_refusals(&mut self) {
        for permissions in self.permissions.values_mut() {
            permissions.retry_refused_commands();
        }

        let count = self.keys.len();
        let mut in_turn = (1..=count).map(|step| (self.last_retried + step) % count);
        if let Some(index) = in_turn.find(|index| self.keys[*index].is_denied()) {
            self.keys[index].is_on_trial = true;
            self.last_retried = index;
        }
    }

    fn enqueue(&mut self, index: usize) {
        if let Some(due) = self.keys[index].due {
            self.queues.entry(due.target.node).or_default().push(index);
        }
    }

    /// Lists the nodes that have keys waiting to be read, and no request running.
    pub fn list_idle_nodes(&self) -> Vec<NodeId> {
        self.queues.keys().filter(|node| !self.running.contains_key(node)).copied().collect()
    }

    /// Whether a request is still running on a node that had no failed request in the previous poll, so that it is worth waiting for.
    pub fn expects_replies(&self) -> bool {
        self.running.keys().any(|node| !self.unreliable_nodes.contains(node))
    }

    /// The next request to an idle node; `None` if it has nothing left to read. It takes no further key once its replies are expected to
    /// reach `reply_bytes`.
    pub fn take_request(
        &mut self,
        node: &Member,
        server_time: WallTime,
        reply_bytes: u64,
    ) -> Option<Vec<KeyCall>> {
        let mut queue = self.queues.remove(&node.id)?;
        queue.order_by_key(|index| {
            let key = &self.keys[*index];
            (key.due.map(|due| due.stage), key.stream.failures)
        });

        while !queue.is_empty() {
            let mut request = self.fill_request(node, &mut queue, server_time, reply_bytes)?;
            if request.parts.is_empty() {
                continue;
            }

            if !queue.is_empty() {
                self.queues.insert(node.id, queue);
            }
            let calls = request.take_calls();
            self.running.insert(node.id, request);
            return Some(calls);
        }
        None
    }

    /// Moves keys from the front of the queue into a request.
    fn fill_request(
        &mut self,
        node: &Member,
        queue: &mut Vec<usize>,
        server_time: WallTime,
        reply_bytes: u64,
    ) -> Option<KeyRequest> {
        let stage = self.keys[*queue.first()?].due?.stage;
        let permissions = self.permissions.entry(node.id).or_default();
        let mut request = KeyRequest::new(
            stage,
            node.has_feature(Feature::SafeNoTouch) == Some(true),
            permissions,
            reply_bytes,
        );

        let mut waiting = std::mem::take(queue).into_iter();
        for index in waiting.by_ref() {
            match request.offer(index, &self.keys[index], permissions, server_time) {
                Admission::Added => {}
                Admission::Skipped => self.keys[index].skip_read(),
                Admission::Postponed => queue.push(index),
                Admission::Full => {
                    queue.push(index);
                    break;
                }
            }
        }
        queue.extend(waiting);
        Some(request)
    }

    /// Adds the replies of a node to its request, each with its call.
    pub fn add_replies(
        &mut self,
        node: NodeId,
        mut replies: Vec<(KeyCall, Reply)>,
        view: &ClusterView,
        server_time: WallTime,
        own_reads: &mut OwnReadCounter,
    ) {
        let Some(request) = self.running.remove(&node) else { return };
        let permissions = self.permissions.entry(node).or_default();
        for (call, reply) in &replies {
            permissions.add_reply(call.command, reply);
            if !call.command.reads_key() {
                own_reads.add_other_reply(node, reply);
            }
        }

        replies.retain(|(call, _)| call.command.reads_key());
        let source = ReplySource { view, permissions, server_time };
        let mut rest = &replies[..];
        let mut has_new_permission = false;
        for part in &request.parts {
            let reads = rest.split_off(..part.reads).unwrap_or_default();
            let key = &mut self.keys[part.index];
            let was_hidden = key.is_hidden();
            own_reads.add_reads(node, reads);
            key.add_replies(reads, &source);
            has_new_permission |= was_hidden && !key.is_hidden();
        }

        for part in &request.parts {
            self.enqueue(part.index);
        }
        if has_new_permission {
            self.retry_denied_keys();
        }
        if request.stage == ReadStage::Groups {
            self.limit_groups(view.polled_at);
        }
    }

    /// Makes the next poll retry all denied keys. Once one key is allowed, the same ACL change has probably allowed the others.
    fn retry_denied_keys(&mut self) {
        for key in &mut self.keys {
            key.is_on_trial |= key.is_denied();
        }
    }

    /// Leaves out the streams with the most groups until the cluster is within its limit. A stream with thousands of abandoned groups thus
    /// does not displace the small streams.
    fn limit_groups(&mut self, now: MonotonicTime) {
        let mut total: usize = self.keys.iter().filter_map(|key| key.stream.count).sum();
        while total > MAX_CLUSTER_GROUPS {
            let Some(largest) = self.keys.iter_mut().max_by_key(|key| key.stream.count) else { return };
            total -= largest.stream.count.unwrap_or(0);
            largest.stream.leave_out(now);
        }
    }

    pub fn add_failure(
        &mut self,
        node: NodeId,
        error: &QueryError,
        now: MonotonicTime,
        own_reads: &mut OwnReadCounter,
    ) {
        let Some(request) = self.running.remove(&node) else { return };
        if request.stage == ReadStage::Groups && matches!(error, QueryError::Connect(_)) {
            own_reads.add_closed_request(node, request.parts.len());
        }

        let has_too_many_groups =
            request.stage == ReadStage::Groups && matches!(error, QueryError::TooLarge { .. });
        if !has_too_many_groups {
            self.fail_request(node, &request, KeyFailure::Query(error.kind()), now);
            return;
        }

        for part in &request.parts {
            self.keys[part.index].stream.add_failure(request.parts.len() == 1, true, now);
            self.enqueue(part.index);
        }
    }

    /// Marks all keys of a failed request as failed for this poll, and also the keys that still wait for that node.
    fn fail_request(&mut self, node: NodeId, request: &KeyRequest, failure: KeyFailure, now: MonotonicTime) {
        self.failed_nodes.insert(node);
        for part in &request.parts {
            let key = &mut self.keys[part.index];
            if request.stage == ReadStage::Groups {
                key.stream.add_failure(request.parts.len() == 1, false, now);
            }
            key.fail(failure);
        }

        for index in self.queues.remove(&node).unwrap_or_default() {
            self.keys[index].fail(failure);
        }
    }

    /// What is known of all keys now. A key whose replies are still missing has the values of the previous poll.
    pub fn summarize(&mut self) -> Vec<WatchedKey> {
        let mut keys = Vec::with_capacity(self.keys.len());
        for key in &mut self.keys {
            let permissions = key.owner.and_then(|owner| self.permissions.get(&owner));
            keys.push(key.summarize(permissions));
        }
        keys
    }
}
