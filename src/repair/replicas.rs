//! Waits until the replicas of a primary have its writes. Before that, a failover would lose them, and they fill the buffer
//! at whose limit the primary forces a full sync.

use std::time::{Duration, Instant};

use super::connection::Connection;
use super::error::{RepairError, Result};
use super::pipeline::Pipeline;
use super::session::{NODE_WAIT, Session};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::formats::{format_seconds, join_first};
use rce_cluster::model::info::{Info, sub_value};
use rce_operations::decision::OVERRIDE;

/// The pause between two reads of the replication offsets starts at 1 ms, and doubles up to this length.
const LONGEST_PAUSE: Duration = Duration::from_millis(100);

/// The most bytes that are written between two waits. It is a quarter of the default soft limit of the buffer for a replica.
const WINDOW_BYTES: u64 = 16 << 20;

/// The replicas that were linked to a primary when an operation began.
pub(super) struct Replicas {
    primary: Target,
    linked: Vec<Address>,
    /// One connection reads the offsets, while the other one waits in `WAIT`.
    connections: Option<(Connection, Connection)>,
    /// The hard limit of the buffer for a replica, if it is known.
    hard_limit: Option<u64>,
    /// The most bytes that may be written between two waits.
    pub(super) window: u64,
    /// The bytes that were written since the last wait.
    unconfirmed: u64,
}

impl Replicas {
    /// Lists the online replicas of a primary. Replicas that are flagged as FAIL or have never acknowledged a write are left out,
    /// because they cannot take over anyway.
    pub(super) async fn find(session: &Session, primary: &mut Connection) -> Result<Self> {
        let view = &session.view;
        let info = read_replication(primary).await?;
        let useless = view.members.iter().filter(|node| node.is_failed || view.has_never_acknowledged(node));
        let useless = Vec::from_iter(useless.filter_map(|node| node.announced_address.as_ref()));
        let linked =
            list_offsets(&info).map(|(address, _)| address).filter(|address| !useless.contains(&address));

        let node = view.replying_nodes().find(|node| node.snapshot.target == primary.target);
        let limits = node.and_then(|node| node.replica_buffer_limits());
        let hard_limit = limits.as_ref().and_then(|limits| limits.hard);
        let lowest_limit = limits.and_then(|limits| limits.soft).into_iter().chain(hard_limit).min();
        Ok(Self {
            primary: primary.target.clone(),
            linked: linked.collect(),
            connections: None,
            hard_limit,
            window: lowest_limit.map_or(WINDOW_BYTES, |limit| WINDOW_BYTES.min(limit / 4)),
            unconfirmed: 0,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.linked.is_empty()
    }

    /// Whether a single write of this size makes the primary close the links of its replicas.
    pub(super) fn would_overflow(&self, bytes: u64) -> bool {
        !self.linked.is_empty() && self.hard_limit.is_some_and(|limit| bytes >= limit)
    }

    /// Waits for the replicas if a write of this size would exceed the window. Call it before each write.
    pub(super) async fn make_room(&mut self, session: &Session, bytes: u64) -> Result<()> {
        if self.unconfirmed > 0 && self.unconfirmed + bytes > self.window {
            self.require(session, "More keys could force a full sync.").await?;
        }
        self.unconfirmed += bytes;
        Ok(())
    }

    /// Waits for the replicas before keys are deleted elsewhere.
    pub(super) async fn require_copies(&mut self, session: &Session) -> Result<()> {
        self.require(session, "No further key is deleted.").await
    }

    /// Waits until the replicas have all writes so far, and fails with the sentence `consequence` if that takes too long. With
    /// `--accept-risk`, it warns once instead, and stops waiting for these replicas.
    async fn require(&mut self, session: &Session, consequence: &str) -> Result<()> {
        let Some(text) = self.wait(session, NODE_WAIT).await? else {
            self.unconfirmed = 0;
            return Ok(());
        };
        if !session.terminal.accepts_risk {
            return Err(RepairError::Failed(format!("{text} {consequence} {OVERRIDE}")));
        }

        self.linked.clear();
        session.terminal.accept_risk(text)
    }

    /// Waits until the replicas have all writes so far. Returns a sentence about the replicas that are behind, and have made no
    /// progress for the time of `limit`.
    pub(super) async fn wait(&mut self, session: &Session, limit: Duration) -> Result<Option<String>> {
        if self.linked.is_empty() {
            return Ok(None);
        }

        // After an error, the connections are dropped, because they can have unread replies.
        let (mut reader, mut asker) = match self.connections.take() {
            Some(connections) => connections,
            None => (session.connect(&self.primary).await?, session.connect(&self.primary).await?),
        };

        let written = read_replication(&mut reader).await?.unsigned("master_repl_offset").unwrap_or(0);
        // The reply to `WAIT` is useless here, because it covers only the writes of its own connection. It is sent for its side effect:
        // a `WAIT` that cannot succeed makes the primary request the offsets of all replicas at once. Otherwise they report only once a
        // second.
        asker.send(&Pipeline::from_command(&["WAIT", "1000000", "1"])).await?;

        let mut end = Instant::now() + limit;
        let mut slowest = None;
        let mut pause = Duration::from_millis(1);
        let behind = loop {
            tokio::time::sleep(pause).await;
            let info = read_replication(&mut reader).await?;
            let has_all = |replica: &&Address| {
                list_offsets(&info).any(|(address, offset)| address == **replica && offset >= written)
            };
            let behind = Vec::from_iter(self.linked.iter().filter(|replica| !has_all(replica)));

            let offsets = list_offsets(&info).filter(|(address, _)| behind.contains(&address));
            let lowest = offsets.map(|(_, offset)| offset).min();
            if lowest.zip(slowest).is_some_and(|(now, before)| now > before) {
                end = Instant::now() + limit;
            }
            slowest = lowest;

            if behind.is_empty() || Instant::now() >= end {
                break behind;
            }
            pause = LONGEST_PAUSE.min(2 * pause);
        };

        // An idle server notices the timeout of `WAIT` only at its next command, so `PING` makes it reply at once.
        reader.call(&["PING"]).await?;
        asker.read().await?;
        self.connections = Some((reader, asker));

        if behind.is_empty() {
            return Ok(None);
        }
        let replicas = join_first(behind, 5);
        let time = format_seconds(limit.as_secs_f64());
        Ok(Some(format!(
            "The last writes of {} have not reached {replicas} within {time}, so a failover would lose them.",
            self.primary
        )))
    }
}

async fn read_replication(server: &mut Connection) -> Result<Info> {
    Ok(Info::parse(&server.call_for_text(&["INFO", "replication"]).await?))
}

/// The replicas that are online, each with the offset that it has acknowledged.
fn list_offsets(info: &Info) -> impl Iterator<Item = (Address, u64)> {
    let lines = info
        .with_prefix("slave")
        .map(|(_, line)| line)
        .filter(|line| sub_value(line, "state") == Some("online"));
    lines.filter_map(|line| {
        let address = Address::new(sub_value(line, "ip")?, sub_value(line, "port")?.parse().ok()?);
        Some((address, sub_value(line, "offset")?.parse().ok()?))
    })
}
