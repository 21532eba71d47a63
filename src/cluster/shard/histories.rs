//! Whether a node has the writes of a replication history. No other code compares an offset with the offset of a promotion.

use crate::model::cluster_view::Member;
use crate::model::info::Info;
use crate::model::node_snapshot::Replication;

/// The present and the former replication id of a server, each with the last offset that the server has of that history.
#[derive(Clone, Copy, Debug)]
pub struct Histories<'a>([(&'a str, Option<u64>); 2]);

impl<'a> Histories<'a> {
    /// Creates the present and the former history. `next` is INFO `second_repl_offset`: the first offset of the former history that the
    /// server lacks.
    fn new(present: (&'a str, Option<u64>), former_id: &'a str, next: Option<u64>) -> Self {
        Self([present, (former_id, next.and_then(|next| next.checked_sub(1)))])
    }

    pub fn from_replication(own: &'a Replication) -> Self {
        Self::new((&own.replid, own.offset), &own.replid2, own.second_offset)
    }

    pub fn from_info(info: &'a Info) -> Self {
        let id = info.text("master_replid").unwrap_or_default();
        let former_id = info.text("master_replid2").unwrap_or_default();
        Self::new((id, info.unsigned("master_repl_offset")), former_id, info.unsigned("second_repl_offset"))
    }

    /// The last offset that the server has of the history with this replication id; `None` if that is neither its present nor its
    /// former id.
    pub fn find_end(self, id: &str) -> Option<u64> {
        self.0.into_iter().find(|(own, _)| *own == id && !id.is_empty())?.1
    }

    /// How many bytes the server lacks of the history `id` up to `offset`; `None` if `id` is neither its present nor its former
    /// replication id.
    ///
    /// Pings and expiries add to the offset, too. To find out whether writes of clients are missing, pass the offset of the last such
    /// write.
    pub fn measure_missing(self, id: &str, offset: u64) -> Option<u64> {
        Some(offset.saturating_sub(self.find_end(id)?))
    }
}

impl Member {
    /// [`Histories::measure_missing`] for a node; `None` also if it does not reply.
    pub fn measure_missing(&self, id: &str, offset: u64) -> Option<u64> {
        Histories::from_replication(self.replication()?).measure_missing(id, offset)
    }
}
