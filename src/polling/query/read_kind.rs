//! The kinds of reads between the polls, and the pauses that follow their refusals.

use std::time::Duration;

use crate::schedule::RETRY_AFTER_REFUSAL;
use rce_cluster::commands::CommandId;
use rce_cluster::model::read_failure::ReadFailure;
use rce_cluster::model::time::MonotonicTime;

/// The pause after key samples were refused. It is short, because the person who has turned them on usually adds the permissions next.
const RETRY_KEY_SAMPLES: Duration = Duration::from_secs(300);

/// The pause after a node has first closed the connection in the place of a long reply. A restart looks the same.
const RETRY_AFTER_CUT_OFF: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadKind {
    KeyCount,
    SlotStatistics,
    SlowLog,
    Histograms,
    /// The list of all clients, for `client_stats`.
    AllClients,
    /// The list of the normal clients, to find those that are paused or redirected.
    NormalClients,
    KeySample,
    /// The TTLs of a sample. They are read with the sample, which goes on without them after a refusal.
    KeyTtls,
    WatchedKeys,
}

impl ReadKind {
    /// The command of a read that follows each slow poll on the connection of the polls. That connection keeps a refusal of the command,
    /// so that the polls report the missing permission.
    pub(super) fn find_regular_command(self) -> Option<CommandId> {
        match self {
            Self::Histograms => Some(CommandId::LatencyHistogram),
            Self::AllClients => Some(CommandId::AllClients),
            _ => None,
        }
    }
}

/// A kind of read that a node does not get for a while.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadPause {
    kind: ReadKind,
    pub(super) failure: ReadFailure,
    pub(super) until: MonotonicTime,
}

/// The last pause of each kind of read on one node, unless a long reply of that kind has arrived since.
#[derive(Default)]
pub(super) struct ReadPauses(Vec<ReadPause>);

impl ReadPauses {
    pub(super) fn find(&self, kind: ReadKind) -> Option<ReadPause> {
        self.0.iter().find(|pause| pause.kind == kind).copied()
    }

    pub(super) fn remove(&mut self, kind: ReadKind) {
        self.0.retain(|pause| pause.kind != kind);
    }

    /// Pauses a read that the node has refused, because the node logs each refusal.
    pub(super) fn add_refusal(&mut self, kind: ReadKind, failure: ReadFailure, now: MonotonicTime) {
        let is_of_sample = matches!(kind, ReadKind::KeySample | ReadKind::KeyTtls);
        let pause = if is_of_sample { RETRY_KEY_SAMPLES } else { RETRY_AFTER_REFUSAL };
        self.replace(ReadPause { kind, failure, until: now.plus(pause) });
    }

    /// Pauses a read whose long reply was cut off. If that happens twice in a row, the node has a limit that the exporter cannot see.
    pub(super) fn add_cut_off(&mut self, kind: ReadKind, now: MonotonicTime) {
        let is_repeated = self.find(kind).is_some_and(|pause| pause.failure == ReadFailure::Failed);
        let pause = if is_repeated { RETRY_AFTER_REFUSAL } else { RETRY_AFTER_CUT_OFF };
        self.replace(ReadPause { kind, failure: ReadFailure::Failed, until: now.plus(pause) });
    }

    fn replace(&mut self, pause: ReadPause) {
        self.remove(pause.kind);
        self.0.push(pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_is_long_only_after_two_cut_off_replies_in_a_row() {
        let kind = ReadKind::NormalClients;
        let now = MonotonicTime::default();
        let mut pauses = ReadPauses::default();
        let cut_off = |pauses: &mut ReadPauses| {
            pauses.add_cut_off(kind, now);
            pauses.find(kind).unwrap().until.duration_since(now)
        };

        assert_eq!(cut_off(&mut pauses), RETRY_AFTER_CUT_OFF);
        assert_eq!(cut_off(&mut pauses), RETRY_AFTER_REFUSAL);
        assert!(pauses.find(ReadKind::SlowLog).is_none());

        pauses.remove(kind);
        assert_eq!(cut_off(&mut pauses), RETRY_AFTER_CUT_OFF);
    }
}
