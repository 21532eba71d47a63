//! Joins the items of the pasted texts into parts, which are replies. The limits are checked during reading, so that a text that exceeds
//! one is never kept whole in memory.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::cluster_check::{Report, Reports};
use super::cut_end::CutEnd;
use super::items::{Item, Origin, Statement, build_name, find_items};
use super::other_texts::PastedError;
use super::parts::{Lines, MYSELF, Part, ReplyKind, SkipReason, Skipped};
use super::words::decode;
use super::{MAX_ENTRIES, MAX_NODES, MAX_SKIPPED, PasteError, PastedText, other_texts};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::sorting::Order;

/// The fields of INFO that begin like those of CLUSTER INFO.
const CLUSTER_FIELDS_OF_INFO: [&str; 2] = ["cluster_enabled", "cluster_connections"];

#[derive(Default)]
pub(super) struct TextContents {
    pub(super) parts: Vec<Part>,
    pub(super) reports: Reports,
    pub(super) skipped: Vec<Skipped>,
    /// The error to report if no reply is found, when one of the texts was recognised as a server log or a slot map.
    pub(super) explanation: Option<PasteError>,
    /// The first line of the texts with an error in the place of a reply.
    pub(super) first_error: Option<(Lines, PastedError)>,
    /// The number of rows, fields and statements.
    entries: usize,
}

impl TextContents {
    pub(super) fn read_text(&mut self, text: PastedText) -> Result<(), PasteError> {
        let content = decode(text.bytes);
        let cut_end = CutEnd::find(&content);
        let mut reader = TextReader {
            text: replace_control_characters(&text.name).into(),
            file_name: build_name(&text.name).into(),
            max_skipped: MAX_SKIPPED.saturating_sub(self.skipped.len()),
            reports: std::mem::take(&mut self.reports),
            ..TextReader::default()
        };

        find_items(&content, |number, item| {
            if matches!(item, Item::Row(_) | Item::Field(..) | Item::FieldInSentence(..) | Item::Statement(_))
            {
                self.entries += 1;
            }
            match &cut_end {
                Some(end) if end.line_number == number => reader.add_from_cut_line(end, item),
                _ => reader.add(number, item),
            }

            if self.check_limits(&reader).is_ok() {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        });
        self.check_limits(&reader)?;
        reader.end_text();

        if reader.parts.is_empty() && reader.reports.count == 0 {
            self.explanation = self.explanation.take().or_else(|| other_texts::explain(&content));
        }
        if self.first_error.is_none()
            && let Some((line, error)) = other_texts::find_error(&content)
        {
            self.first_error =
                Some((Lines { text: Arc::clone(&reader.text), first: line, last: line }, error));
        }

        self.parts.append(&mut reader.parts);
        self.reports = reader.reports;
        self.skipped.append(&mut reader.skipped);
        self.check_limits(&TextReader::default())
    }

    fn check_limits(&self, reader: &TextReader) -> Result<(), PasteError> {
        // The last part is not counted, because it may still turn out not to be a reply.
        let replies = self.parts.len()
            + self.reports.count
            + reader.parts.len().saturating_sub(1)
            + reader.reports.count;
        let table = reader.piece.as_ref().filter(|piece| piece.kind.is_table());
        let rows = table.map_or(0, |table| table.entries.len().saturating_sub(1));
        let checked = reader.report.as_ref().map_or(0, Report::count_nodes);
        if replies.max(rows).max(checked) > MAX_NODES {
            return Err(PasteError::TooManyNodes);
        }
        if self.entries > MAX_ENTRIES { Err(PasteError::TooManyEntries) } else { Ok(()) }
    }
}

/// Reads one text. Empty lines and sentences divide it into pieces, and a piece joins the part before it if it fits.
#[derive(Default)]
struct TextReader {
    text: Arc<str>,
    file_name: Arc<str>,
    heading: Origin,
    command: Origin,
    parts: Vec<Part>,
    piece: Option<Part>,
    /// Whether no prompt, heading or `vars` has followed the last part.
    is_last_part_open: bool,
    /// Whether a damaged row or an omission stands before the next piece.
    is_after_gap: bool,
    reports: Reports,
    /// The output of `redis-cli --cluster check` that is being read.
    report: Option<Report>,
    /// Whether the last report is the best one, and no prompt, heading or reply has followed it.
    is_last_report_open: bool,
    skipped: Vec<Skipped>,
    max_skipped: usize,
}

impl TextReader {
    fn add(&mut self, number: usize, item: Item) {
        if matches!(
            item,
            Item::Row(_)
                | Item::Field(..)
                | Item::Section(_)
                | Item::Origin(Origin { may_be_remark: false, .. })
        ) {
            self.end_report();
            self.is_last_report_open = false;
        }

        match item {
            Item::Statement(statement) => self.add_statement(number, statement),
            Item::Row(row) => self.add_row(number, row),
            Item::Field(key, value) => {
                let is_of_cluster = (key.starts_with("cluster_") || key.starts_with("total_cluster_links"))
                    && !CLUSTER_FIELDS_OF_INFO.contains(&&*key);
                // INFO has a line with this key for each module.
                let key = if key == "module" { format!("module_{value}") } else { key };
                self.add_entries(
                    number,
                    if is_of_cluster { ReplyKind::ClusterInfo } else { ReplyKind::Info },
                    vec![(key, value)],
                );
            }
            Item::FieldInSentence(key, value)
                if self.piece.as_ref().is_some_and(|piece| !piece.kind.is_table()) =>
            {
                self.add(number, Item::Field(key, value));
            }
            Item::Section(name) => {
                self.add_entries(number, ReplyKind::Info, vec![(format!("# {name}"), String::new())]);
            }
            Item::EndOfTable => {
                if let Some(table) = self.find_open_table() {
                    table.kind = ReplyKind::NodesConf;
                    table.lines.last = number;
                }
                self.end_part();
            }
            Item::Origin(origin) => {
                if origin.may_be_remark {
                    self.end_piece();
                } else {
                    self.end_part();
                }
                if origin.is_heading {
                    self.heading = origin;
                    self.command = Origin::default();
                } else {
                    self.command = origin;
                }
            }
            Item::DamagedRow => self.add_gap(number, SkipReason::DamagedRow),
            Item::Omission => self.add_gap(number, SkipReason::Omission),
            Item::Blank => self.end_piece(),
            Item::Other | Item::FieldInSentence(..) => self.skip(number, SkipReason::NotRecognised),
        }
    }

    /// Adds an item from a last line that may be cut off. A field loses the number in which the text ends. A row whose slots may be cut off
    /// marks its table as incomplete.
    fn add_from_cut_line(&mut self, end: &CutEnd, item: Item) {
        let number = end.line_number;
        match item {
            Item::Field(key, value) => match end.keep_whole_part(&key, &value) {
                Some(whole) => self.add(number, Item::Field(key, whole.to_owned())),
                None => self.skip(number, SkipReason::MayBeCutOff),
            },
            Item::Row(row) if end.may_shorten_slots(&row) => {
                self.add(number, Item::Row(row));
                if let Some(table) = self.find_open_table() {
                    table.has_gap = true;
                }
            }
            item => self.add(number, item),
        }
    }

    fn add_statement(&mut self, number: usize, statement: Statement) {
        self.end_piece();
        if self.report.as_ref().is_some_and(|report| !report.is_continued_by(&statement)) {
            self.end_report();
        }
        let lines = Lines { text: Arc::clone(&self.text), first: number, last: number };
        let report = self.report.get_or_insert_with(|| Report::new(lines, self.command.is_filtered));
        report.lines.last = number;
        report.add(statement);
    }

    fn end_report(&mut self) {
        let Some(report) = self.report.take() else { return };
        if report.is_report() {
            let lines = report.lines.clone();
            let other = self.reports.add(report).map(Skipped::from);
            self.is_last_report_open = self.reports.best.as_ref().is_some_and(|best| best.lines == lines);
            self.skipped.extend(other);
        } else if self.is_last_report_open
            && let Some(last) = &mut self.reports.best
        {
            last.take_errors(report);
        } else {
            self.skip_lines(report.lines, SkipReason::NotRecognised);
        }
    }

    fn add_row(&mut self, number: usize, row: String) {
        let mut columns = row.split(' ');
        let id = columns.next().unwrap_or_default().to_lowercase();
        let is_own = columns.nth(1).is_some_and(|flags| flags.starts_with(MYSELF));
        let mut entries = Vec::from_iter(is_own.then(|| (MYSELF.to_owned(), id.clone())));
        entries.push((id, row));
        self.add_entries(number, ReplyKind::ClusterNodes, entries);
    }

    fn add_entries(&mut self, number: usize, kind: ReplyKind, entries: Vec<(String, String)>) {
        let fits =
            |piece: &Part| piece.kind == kind && entries.iter().all(|(key, _)| piece.get(key).is_none());
        if !self.piece.as_ref().is_some_and(fits) {
            self.end_piece();
        }

        let piece = self.piece.get_or_insert_with(|| Part {
            kind,
            lines: Lines { text: Arc::clone(&self.text), first: number, last: number },
            name: [&self.file_name, &self.heading.name, &self.command.name].map(Arc::clone),
            address: self.heading.address.clone().or_else(|| self.command.address.clone()),
            is_filtered: self.command.is_filtered,
            has_gap: std::mem::take(&mut self.is_after_gap),
            entries: BTreeMap::new(),
        });
        piece.lines.last = number;
        piece.entries.extend(entries);
    }

    fn add_gap(&mut self, number: usize, reason: SkipReason) {
        if let Some(table) = self.find_open_table() {
            table.has_gap = true;
        }
        if let Some(report) = &mut self.report {
            report.is_partial = true;
        }
        self.is_after_gap = true;
        self.skip(number, reason);
    }

    /// The node table that the current line follows.
    fn find_open_table(&mut self) -> Option<&mut Part> {
        self.end_piece();
        self.parts.last_mut().filter(|part| self.is_last_part_open && part.kind.is_table())
    }

    fn skip(&mut self, number: usize, reason: SkipReason) {
        self.end_piece();
        self.skip_lines(Lines { text: Arc::clone(&self.text), first: number, last: number }, reason);
    }

    fn skip_lines(&mut self, lines: Lines, reason: SkipReason) {
        let has_room = self.skipped.len() < self.max_skipped;
        match self.skipped.last_mut() {
            Some(Skipped { lines: last, reason: known })
                if *known == reason && (last.first..=last.last + 1).contains(&lines.first) =>
            {
                last.last = last.last.max(lines.last);
            }
            _ if has_room => self.skipped.push(Skipped { lines, reason }),
            _ => {}
        }
    }

    fn end_piece(&mut self) {
        let Some(piece) = self.piece.take() else { return };
        match self.parts.last_mut().filter(|last| self.is_last_part_open && last.can_join(&piece)) {
            Some(last) => {
                last.lines.last = piece.lines.last;
                last.has_gap |= piece.has_gap;
                last.entries.extend(piece.entries);
            }
            None => {
                self.skip_last_part_unless_reply();
                self.parts.push(piece);
            }
        }
        self.is_last_part_open = true;
    }

    fn skip_last_part_unless_reply(&mut self) {
        if let Some(part) = self.parts.pop_if(|part| !part.is_reply()) {
            self.skip_lines(part.lines, SkipReason::NotRecognised);
        }
    }

    fn end_text(&mut self) {
        self.end_piece();
        self.end_report();
        self.skip_last_part_unless_reply();
        // If the text has a longer CLUSTER INFO, a single field of CLUSTER INFO elsewhere is skipped as a mere quotation.
        let count_fields =
            |part: &Part| if part.kind == ReplyKind::ClusterInfo { part.entries.len() } else { 0 };
        if self.parts.iter().any(|part| count_fields(part) > 2) {
            let quoted = self.parts.extract_if(.., |part| count_fields(part) == 1 && !part.is_filtered);
            self.skipped
                .extend(quoted.map(|part| Skipped { lines: part.lines, reason: SkipReason::NotRecognised }));
        }
        self.skipped.order_by_key(|skipped| skipped.lines.first);
    }

    fn end_part(&mut self) {
        self.end_piece();
        self.is_last_part_open = false;
        self.is_after_gap = false;
    }
}
