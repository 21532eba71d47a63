//! One round trip of a scanner. A key takes three of them: it is listed, then measured, and then read. Each round trip does all three
//! things for different keys, so a distant server costs one wait for each batch.

use super::{KeyScanner, Listed};
use crate::error::Result;
use crate::key_file::batch::SavedKey;
use crate::keys::reads::{KeyCalls, ScanPage, choose_reading_commands, collect_keys};
use crate::keys::sizes::{ESTIMATE, correct_estimates};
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

impl KeyScanner {
    /// Reads the keys `names`, and continues `scan`. Returns these keys, and those that were measured. An error reply leaves `scan`
    /// as it was.
    pub(super) async fn make_round_trip(
        &mut self,
        names: &[&[u8]],
        scan: Option<&mut Scan>,
    ) -> Result<(Vec<SavedKey>, Vec<Listed>)> {
        let unmeasured = Vec::from_iter(scan.iter().flat_map(|scan| &scan.unmeasured).map(Vec::as_slice));
        let cursor = scan.as_ref().and_then(|scan| scan.cursor);
        let key_bytes = scan.as_ref().and_then(|scan| scan.measured_bytes.checked_div(scan.measured_keys));
        let (commands, start) = choose_reading_commands(&mut self.server, &self.info).await?;

        // The memory is read first, before the other replies count towards it.
        let mut pipeline = Pipeline::default();
        let reads_memory = self.room.has_limit();
        if reads_memory {
            pipeline.push(&["INFO", "memory"]);
        }
        let reads = KeyCalls::push(&mut pipeline, commands, names, &self.importing);
        let estimated = if self.has_sizes { &unmeasured[..] } else { &[] };
        let estimates = KeyCalls::push(&mut pipeline, ESTIMATE, estimated, &self.importing);
        if let Some(cursor) = cursor {
            pipeline.push(&ScanPage::write_command(cursor, self.room.choose_scanned_keys(key_bytes)));
        }
        self.server.send(&pipeline).await?;

        // All replies are read before any is judged, so that the connection stays usable after an error reply.
        let memory = if reads_memory { Some(self.server.read().await?) } else { None };
        let values = reads.read(&mut self.server).await?;
        let estimates = estimates.read(&mut self.server).await?;
        let page = if cursor.is_some() { Some(self.server.read().await?) } else { None };

        if let Some(reply) = memory {
            self.room.update(&Info::parse(self.server.check("INFO", reply)?.text().unwrap_or_default()));
        }
        let keys = collect_keys(&self.server, names, values?, start)?;
        let page = page
            .map(|reply| ScanPage::parse(&self.server, &self.server.check("SCAN", reply)?))
            .transpose()?;
        let sizes = self.measure(&unmeasured, estimates).await?;

        let measured = scan.map(|scan| self.advance(scan, sizes, page)).unwrap_or_default();
        Ok((keys, measured))
    }

    /// Pairs the unmeasured keys of a scan with their `sizes`, and lets the wanted keys of the next `page` take their place.
    fn advance(&self, scan: &mut Scan, sizes: Vec<u64>, page: Option<ScanPage>) -> Vec<Listed> {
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

        let keys_per_batch = if self.room.has_limit() { 1 } else { 10 };
        Ok(vec![self.room.choose_batch_bytes() / keys_per_batch; names.len()])
    }
}
