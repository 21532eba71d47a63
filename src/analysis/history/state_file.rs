//! The content of a state file: one JSON object with the version of the format, a checksum, and the state.
//!
//! Version 1 is frozen in `tests/released`. Its files must keep opening, so a new field needs `#[serde(default)]`. A change that
//! they do not fit needs a new version, and a migration in [`SavedState::from_bytes`].

use std::io::{self, BufWriter, Write};
use std::time::Duration;

use flate2::CrcWriter;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use serde_json::value::RawValue;

use super::stored_events::{AddedEvents, StoredEvents};
use crate::alerts::Alerts;
use crate::incidents::Incidents;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::model::stored::shift_times;
use rce_cluster::model::time::{MonotonicTime, WallClock, WallTime};
use rce_trackers::Trackers;

/// The version of the format that this program writes.
const VERSION: u64 = 1;

/// What a later process needs of the history of one cluster. It contains no secrets, and no names of keys or clients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SavedState {
    pub(super) polled_at: MonotonicTime,
    /// Microseconds by which the wall clock was ahead of the times in this state.
    pub(super) wall_clock_ahead: i64,
    pub(super) seeds: Vec<Target>,
    /// The members in the last poll, without their replies.
    pub(super) members: Vec<Member>,
    pub(super) trackers: Trackers,
    pub(super) alerts: Alerts,
    pub(super) events: StoredEvents,
    #[serde(default, skip_serializing_if = "AddedEvents::is_empty")]
    pub(super) added_events: AddedEvents,
    #[serde(default)]
    pub(super) incidents: Incidents,
}

/// Why a state file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateError {
    /// The file is cut off, was changed, or is no state file.
    #[error("it is damaged: {0}")]
    Damaged(String),
    /// A later version of the program has written the file.
    #[error("it has version {0} of the format, and this program reads up to version {VERSION}")]
    Newer(u64),
}

/// Keeps only the position of a JSON error. Its message is left out, because it may quote a file that is no state file.
impl From<serde_json::Error> for StateError {
    fn from(error: serde_json::Error) -> Self {
        Self::Damaged(format!("unexpected content in line {}, column {}", error.line(), error.column()))
    }
}

#[derive(Deserialize)]
struct Head {
    version: u64,
}

#[derive(Deserialize)]
struct File<'a> {
    /// The checksum of the JSON text of `state`. Without it, one wrong digit in the state could be reported as a loss of keys.
    crc32: u32,
    #[serde(borrow)]
    state: &'a RawValue,
}

/// Which cluster a state file is about, and how new it is.
pub struct StateIdentity {
    pub seeds: Vec<Target>,
    /// The ids of the members, ascending.
    pub node_ids: Vec<NodeId>,
    pub polled_at: WallTime,
}

impl StateIdentity {
    /// Reads only the values that identify a state, and verifies neither the other values nor the checksum. Returns `None` if the bytes are
    /// not a state file.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        #[derive(Deserialize)]
        struct PartialFile {
            state: PartialState,
        }
        #[derive(Deserialize)]
        struct PartialState {
            polled_at: MonotonicTime,
            wall_clock_ahead: i64,
            seeds: Vec<Target>,
            members: Vec<PartialMember>,
        }
        #[derive(Deserialize)]
        struct PartialMember {
            id: NodeId,
        }
        let PartialFile { state } = serde_json::from_slice(bytes).ok()?;
        Some(Self {
            seeds: state.seeds,
            node_ids: state.members.iter().map(|member| member.id).ordered().collect(),
            polled_at: WallClock::ahead_by(state.wall_clock_ahead).to_wall_time(state.polled_at),
        })
    }
}

impl SavedState {
    /// The ids of the members, ascending.
    pub fn list_node_ids(&self) -> Vec<NodeId> {
        self.members.iter().map(|member| member.id).ordered().collect()
    }

    /// Returns the content of the file.
    ///
    /// # Errors
    /// None that is known: all maps have texts as keys.
    pub fn to_bytes(&self) -> serde_json::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.write_to(&mut bytes).map_err(serde_json::Error::io)?;
        Ok(bytes)
    }

    /// Streams the content of the file to `out`, with the checksum at its end. The text is not built in memory first, because the allocator
    /// would keep that memory afterwards.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        write!(out, r#"{{"version":{VERSION},"state":"#)?;
        let mut state = BufWriter::new(CrcWriter::new(&mut *out));
        serde_json::to_writer(&mut state, self)?;
        let crc32 = state.into_inner()?.crc().sum();
        write!(out, r#","crc32":{crc32}}}"#)
    }

    /// Reads the content of a file, and converts its times to the monotonic clock of this process.
    ///
    /// # Errors
    /// The file is damaged, or has a newer format.
    pub fn from_bytes(bytes: &[u8], wall_clock: WallClock) -> Result<Self, StateError> {
        let Head { version } = serde_json::from_slice(bytes)?;
        if version > VERSION {
            return Err(StateError::Newer(version));
        }

        let file: File<'_> = serde_json::from_slice(bytes)?;
        if file.crc32 != checksum(file.state) {
            return Err(StateError::Damaged("its checksum does not match".to_owned()));
        }

        let state: Self = serde_json::from_str(file.state.get())?;
        let shift = state.wall_clock_ahead.saturating_sub(wall_clock.micros_ahead());
        if shift == 0 {
            return Ok(state);
        }
        Ok(Self {
            wall_clock_ahead: wall_clock.micros_ahead(),
            ..Self::from_shifted_text(file.state, shift)?
        })
    }

    /// The same state with all times earlier by this duration.
    pub(super) fn move_back(&self, by: Duration) -> serde_json::Result<Self> {
        let bytes = self.to_bytes()?;
        let file: File<'_> = serde_json::from_slice(&bytes)?;
        Self::from_shifted_text(file.state, -i64::try_from(by.as_micros()).unwrap_or(i64::MAX))
    }

    /// Parses a state with `micros` microseconds added to all its times. The shifted JSON is turned into text before it is parsed, because
    /// deserializing from a `Json` value would compile the serde code of all types a second time.
    fn from_shifted_text(state: &RawValue, micros: i64) -> serde_json::Result<Self> {
        let mut json: Json = serde_json::from_str(state.get())?;
        shift_times(&mut json, micros);
        let text = std::mem::take(&mut json).to_string();
        serde_json::from_str(&text)
    }
}

fn checksum(state: &RawValue) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(state.get().as_bytes());
    crc.sum()
}
