//! One round trip of a scanner. A key takes three of them: it is listed, then measured, and then read. Each round trip does all three
//! things for different keys, so a distant server costs at most one wait for each batch.
//!
//! The values come last in a round trip, because the next one does not depend on them. So it can be on its way while the server works.

use super::KeyScanner;
use crate::error::Result;
use crate::key_file::batch::SavedKey;
use crate::keys::reads::{
    KeyCalls, MeasuredKey, ScanPage, choose_reading_commands, collect_keys, list_names,
};
use crate::keys::sizes::{ESTIMATE, correct_estimates, needs_correction};
use crate::pipeline::Pipeline;
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::compute_slot;

/// A SCAN through one database.
pub(super) struct Scan {
    /// `None` if SCAN has reached the end.
    cursor: Option<u64>,
    /// The keys that SCAN has listed last.
    unmeasured: Vec<Vec<u8>>,
    pub(super) measured_keys: u64,
    measured_bytes: u64,
}

impl Default for Scan {
    fn default() -> Self {
        Self { cursor: Some(0), unmeasured: Vec::new(), measured_keys: 0, measured_bytes: 0 }
    }
}

impl Scan {
    pub(super) fn has_ended(&self) -> bool {
        self.cursor.is_none() && self.unmeasured.is_empty()
    }
}

/// When the values that a round trip requests are read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueTiming {
    Now,
    /// After the next round trip was sent, unless this one fails or needs further calls.
    Later,
}

/// Keys whose values were requested. Their replies are the next ones on the connection.
pub(super) struct RequestedValues {
    keys: Vec<MeasuredKey>,
    calls: KeyCalls,
    /// The milliseconds to add to each expiry.
    start: u64,
}

impl KeyScanner {
    /// Requests the values of the first `count` listed keys, and continues `scan`. Returns the keys that were measured. An error reply
    /// leaves `scan` as it was, and no reply unread.
    pub(super) async fn make_round_trip(
        &mut self,
        count: usize,
        timing: ValueTiming,
        scan: Option<&mut Scan>,
    ) -> Result<Vec<MeasuredKey>> {
        let unmeasured = Vec::from_iter(scan.iter().flat_map(|scan| &scan.unmeasured).map(Vec::as_slice));
        let cursor = scan.as_ref().and_then(|scan| scan.cursor);
        let key_bytes = scan.as_ref().and_then(|scan| scan.measured_bytes.checked_div(scan.measured_keys));
        let (commands, start) = choose_reading_commands(&mut self.server, &self.info).await?;
        let keys = Vec::from_iter(self.listed.drain(..count));

        // The memory is read first, before the other replies count towards it.
        let mut pipeline = Pipeline::default();
        let reads_memory = self.room.has_maxmemory();
        if reads_memory {
            pipeline.push(&["INFO", "memory"]);
        }
        if let Some(cursor) = cursor {
            pipeline.push(&ScanPage::write_command(cursor, self.room.choose_scanned_keys(key_bytes)));
        }
        let estimated = if self.has_sizes { &unmeasured[..] } else { &[] };
        let estimates = KeyCalls::push(&mut pipeline, ESTIMATE, estimated, &self.importing);
        let calls = KeyCalls::push(&mut pipeline, commands, &list_names(&keys), &self.importing);
        self.server.send(&pipeline).await?;

        let earlier_values = self.receive_values().await?;
        let memory = if reads_memory { Some(self.server.read().await?) } else { None };
        let page = if cursor.is_some() { Some(self.server.read().await?) } else { None };
        let estimates = estimates.read(&mut self.server).await?;
        self.requested = Some(RequestedValues { keys, calls, start });

        // Before an error or another call, all replies are read, so that the connection stays usable.
        let page = earlier_values.and_then(|()| self.accept_memory_and_page(memory, page));
        let are_sizes_final = estimates.as_ref().is_ok_and(|replies| !replies.iter().any(needs_correction));
        if timing == ValueTiming::Now || page.is_err() || !are_sizes_final {
            self.receive_values().await??;
        }

        let page = page?;
        let sizes = self.measure(&unmeasured, estimates).await?;
        Ok(scan.map(|scan| self.advance(scan, sizes, page)).unwrap_or_default())
    }

    /// Reads the values that were requested, if any. The inner error is an error reply, after which their keys are listed again.
    pub(super) async fn receive_values(&mut self) -> Result<Result<()>> {
        let Some(RequestedValues { keys, calls, start }) = self.requested.take() else { return Ok(Ok(())) };

        match calls.read(&mut self.server).await? {
            Ok(replies) => {
                for key in collect_keys(&self.server, &keys, replies, start)? {
                    // Without MEMORY USAGE, the sizes were only assumed.
                    let memory = if self.has_sizes { key.memory } else { None };
                    self.received.push(SavedKey { memory, ..key });
                }
                Ok(Ok(()))
            }
            Err(error) => {
                self.listed.extend(keys);
                Ok(Err(error))
            }
        }
    }

    /// Takes the free memory from the reply to `INFO memory`, and parses the reply to `SCAN`.
    fn accept_memory_and_page(
        &mut self,
        memory: Option<Reply>,
        page: Option<Reply>,
    ) -> Result<Option<ScanPage>> {
        if let Some(reply) = memory {
            self.room.update(&Info::parse(self.server.check("INFO", reply)?.text().unwrap_or_default()));
        }
        page.map(|reply| ScanPage::parse(&self.server, &self.server.check("SCAN", reply)?)).transpose()
    }

    /// Pairs the unmeasured keys of a scan with their `sizes`, and lets the wanted keys of the next `page` take their place.
    fn advance(&self, scan: &mut Scan, sizes: Vec<u64>, page: Option<ScanPage>) -> Vec<MeasuredKey> {
        scan.measured_keys += sizes.len() as u64;
        scan.measured_bytes += sizes.iter().sum::<u64>();
        let measured = scan.unmeasured.drain(..).zip(sizes).collect();

        if let Some(ScanPage { next, mut names }) = page {
            names.retain(|name| !self.reads_only_importing || self.importing.contains(compute_slot(name)));
            scan.cursor = next;
            scan.unmeasured = names;
        }
        measured
    }

    /// Returns the memory of each key. If the server refuses `MEMORY USAGE`, each key counts as a whole batch on a server with a
    /// `maxmemory`, and else as a tenth of one.
    async fn measure(&mut self, names: &[&[u8]], estimates: Result<Vec<Reply>>) -> Result<Vec<u64>> {
        if self.has_sizes {
            match estimates {
                Err(error) if error.is_unavailable() => self.has_sizes = false,
                estimates => {
                    return correct_estimates(&mut self.server, names, &estimates?, &self.importing).await;
                }
            }
            if self.room.limit_key().is_some() {
                self.accept_excess("Without MEMORY USAGE, the sizes of the keys are unknown")?;
            }
        }

        let keys_per_batch = if self.room.has_maxmemory() { 1 } else { 10 };
        Ok(vec![self.room.choose_batch_bytes() / keys_per_batch; names.len()])
    }
}
