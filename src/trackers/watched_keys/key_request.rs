//! Puts the reads of several watched keys into one request of a limited size.

use super::key_tracker::{KeyTracker, ReadStage};
use super::node_permissions::NodePermissions;
use rce_cluster::model::time::WallTime;
use rce_cluster::model::watched_keys::RefusalReason;
use rce_cluster::model::watched_keys::key_commands::{KeyCall, KeyCommand};

/// The largest size of a request. Each read counts as 1, and so does each consumer group that the reads are expected to list.
const MAX_SIZE: usize = 1000;

/// The bytes that one unit of the size takes in the replies. A consumer group is the largest unit.
const UNIT_BYTES: u64 = 200;

#[derive(Clone, Debug)]
pub(super) struct KeyRequest {
    pub(super) stage: ReadStage,
    pub(super) calls: Vec<KeyCall>,
    /// The keys, in the order of their reads.
    pub(super) parts: Vec<RequestPart>,
    size: usize,
    max_size: usize,
    /// The commands in this request that test a permission. Each is sent for only one key.
    trials: Vec<KeyCommand>,
    /// The number of `ASKING` commands at the end of the request.
    marks: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct RequestPart {
    /// The index of the key in the configuration.
    pub(super) index: usize,
    pub(super) reads: usize,
}

pub(super) enum Admission {
    Added,
    /// The key has nothing to read that the node allows.
    Skipped,
    /// The key needs a command whose permission this request already tests, so it waits for the result. Other keys may still fit.
    Postponed,
    /// The request takes no further key.
    Full,
}

impl KeyRequest {
    pub(super) fn new(
        stage: ReadStage,
        has_no_touch: bool,
        permissions: &NodePermissions,
        reply_bytes: u64,
    ) -> Self {
        let mut calls = Vec::new();
        if has_no_touch && !permissions.is_refused(KeyCommand::NoTouch) {
            calls.push(KeyCall::without_key(KeyCommand::NoTouch));
        }

        let max_size = (reply_bytes / UNIT_BYTES).min(MAX_SIZE as u64) as usize;
        Self { stage, calls, parts: Vec::new(), size: 0, max_size, trials: Vec::new(), marks: 0 }
    }

    /// Adds the reads that are due for a key, if they fit.
    pub(super) fn offer(
        &mut self,
        index: usize,
        key: &KeyTracker,
        permissions: &NodePermissions,
        server_time: WallTime,
    ) -> Admission {
        let Some(due) = key.due else { return Admission::Skipped };
        if due.stage != self.stage {
            return Admission::Full;
        }

        let mut reads = key.list_reads(due.stage, permissions, server_time);
        reads.dedup_by(|read, earlier| {
            read.command == earlier.command && permissions.is_on_trial(read.command)
        });
        if reads.is_empty() {
            return Admission::Skipped;
        }
        if reads.iter().any(|read| self.trials.contains(&read.command)) {
            return Admission::Postponed;
        }

        // A stream whose last request has failed gets a request of its own, so that a second failure shows the cause.
        let size = match due.stage {
            ReadStage::Length => reads.len(),
            ReadStage::Groups if key.stream.failures > 0 => MAX_SIZE,
            ReadStage::Groups => reads.len() + key.stream.estimate_groups(),
        };
        if self.size > 0 && self.size + size > self.max_size {
            return Admission::Full;
        }

        self.size += size;
        self.parts.push(RequestPart { index, reads: reads.len() });
        for read in reads {
            if permissions.is_on_trial(read.command) {
                self.trials.push(read.command);
            }
            if due.target.needs_asking {
                self.calls.push(KeyCall::without_key(KeyCommand::Asking));
            } else if self.needs_mark(key, permissions) {
                self.marks += 1;
            }
            self.calls.push(read);
        }
        Admission::Added
    }

    /// Whether the next read of a key needs an extra `ASKING` as a mark. Other exporters count the `ASKING` calls on a node to tell the
    /// reads of exporters from those of applications.
    ///
    /// A server also counts an `ASKING` that it denies. So a read that may be denied gets a mark even if the node denies `ASKING`.
    fn needs_mark(&self, key: &KeyTracker, permissions: &NodePermissions) -> bool {
        let Some(refusal) = permissions.find_refusal(KeyCommand::Asking) else { return true };
        let is_retry = self.marks == 0 && permissions.is_on_trial(KeyCommand::Asking);
        is_retry || (key.is_on_trial && refusal.reason == RefusalReason::DeniedCommand)
    }

    /// Takes the calls of the request, and appends the `ASKING` marks. They come last, because there `ASKING` affects no read.
    pub(super) fn take_calls(&mut self) -> Vec<KeyCall> {
        let mut calls = std::mem::take(&mut self.calls);
        calls.resize(calls.len() + self.marks, KeyCall::without_key(KeyCommand::Asking));
        calls
    }
}
