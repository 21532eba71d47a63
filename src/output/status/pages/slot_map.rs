//! Section "Slots" of a cluster's page: the 16384 slots as a grid of 64 rows of 256, coloured by shard. Uncovered slots,
//! slot conflicts and open migrations are drawn on top, with a border that makes even a single slot visible.

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::html::{render_foldable_section, truncate};
use crate::status::facts::node_facts::node_label;
use crate::status::facts::shards::Shard;
use crate::status::facts::text::format_covered_slots;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::migration::OpenMigration;
use rce_cluster::model::plural::format_count;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};

/// Number of slots per row of the grid.
const SLOTS_PER_ROW: u16 = 256;

/// Maximum number of areas with their own tooltip. In a more fragmented map all slots of a shard are one area, which keeps
/// the page small.
const MAX_AREAS: usize = 1500;

/// Why slots are highlighted on the map, with a text for the tooltip; worst last.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Highlight {
    /// An open migration.
    Migrating(String),
    /// Two or more primaries claim the slots.
    Conflict(String),
    /// The slots have no live owner.
    Uncovered(String),
}

impl Highlight {
    /// CSS class and text.
    fn parts(&self) -> (&'static str, &str) {
        match self {
            Self::Migrating(text) => ("open", text),
            Self::Conflict(text) => ("contested", text),
            Self::Uncovered(text) => ("uncovered", text),
        }
    }
}

/// Renders the section: the highlighted slots as a list, then the map. It is folded unless slots are open, claimed twice or
/// unassigned, because the table of the shards shows the slots of a dead primary.
pub(super) fn render_section(result: &PollResult, shards: &[Shard]) -> Markup {
    let marks = find_highlights(result);
    let coverage = match format_covered_slots(result) {
        Some(covered) => format!("{covered} slots covered."),
        None => "Too few nodes reply, so it is unknown which slots are covered.".to_owned(),
    };
    let has_only_dead_owners = result.view.coverage.unassigned.is_empty()
        && marks.iter().all(|(mark, _)| matches!(mark, Highlight::Uncovered(_)));
    let is_folded = has_only_dead_owners && result.has_majority && result.uncovered.is_some();
    let gist = is_folded.then(|| format!("{coverage} No slot conflicts, no open migrations."));

    let content = html! {
        @if !is_folded { p.bad[result.view.coverage.count_uncovered() > 0] { (coverage) } }
        ul.marks {
            @for (mark, slots) in marks.iter().rev() {
                @let (class, text) = mark.parts();
                li { span.swatch.(class) {} " " b { (format_count(slots.len(), "slot")) } ", " bdi { (truncate(text)) } ": " code { (truncate(&slots.to_string())) } }
            }
        }
        div.map {
            ol.axis aria-hidden="true" { @for slot in [0, 4096, 8192, 12288] { li { (slot) } } }
            svg viewBox={ "0 0 " (SLOTS_PER_ROW) " " (SLOT_COUNT / SLOTS_PER_ROW) } preserveAspectRatio="none" role="img"
                aria-labelledby="slots-title" {
                (render_shards(&result.view, shards))
                (render_highlights(&marks))
            }
        }
        p #slot-info .quiet aria-live="off" { "Point at a slot to see its range and owner. One row is " (SLOTS_PER_ROW) " slots." }
    };
    render_foldable_section("slots", "Slot map", gist.as_deref(), &content)
}

fn render_shards(view: &ClusterView, shards: &[Shard]) -> Markup {
    let areas: usize = shards.iter().map(|shard| shard.slots.ranges().len()).sum();
    html! {
        @for shard in shards.iter().filter(|shard| !shard.slots.is_empty()) {
            @let owner = list_owners(view, shard);
            g.{ "s" (shard.colour) } { (render_ranges(&shard.slots, &owner, areas <= MAX_AREAS)) }
        }
    }
}

/// The labels of the primaries of a shard that own slots.
fn list_owners(view: &ClusterView, shard: &Shard) -> String {
    let members = shard.members.iter().map(|index| &view.members[*index]);
    let owners = members.filter(|member| member.is_primary() && !member.slots.is_empty());
    owners.map(|member| &*member.label).collect::<Vec<_>>().join(" and ")
}

/// Draws the highlighted slots over those of the shards.
fn render_highlights(marks: &BTreeMap<Highlight, SlotSet>) -> Markup {
    let areas: usize = marks.values().map(|slots| slots.ranges().len()).sum();
    html! {
        @for (mark, slots) in marks {
            @let (class, text) = mark.parts();
            g.(class) { (render_ranges(slots, text, areas <= MAX_AREAS)) }
        }
    }
}

/// Draws slots as one area per range, or as a single area, with `text` as tooltip.
fn render_ranges(slots: &SlotSet, text: &str, per_range: bool) -> Markup {
    let ranges = slots.ranges();
    let text = truncate(text);
    html! {
        @if per_range {
            @for range in &ranges {
                path d=(outline_path(*range)) {
                    title {
                        @if range.0 == range.1 { "slot " (range.0) } @else { "slots " (range.0) "-" (range.1) }
                        ": " (text)
                    }
                }
            }
        } @else {
            path d=(ranges.iter().copied().map(outline_path).collect::<String>()) {
                title { (format_count(slots.len(), "slot")) " in " (format_count(ranges.len(), "range")) ": " (text) }
            }
        }
    }
}

/// Returns the SVG path around a range of slots, which may span several rows of the grid.
fn outline_path((first, last): (u16, u16)) -> String {
    let x = first % SLOTS_PER_ROW;
    let y = first / SLOTS_PER_ROW;
    let right = last % SLOTS_PER_ROW + 1;
    let bottom = last / SLOTS_PER_ROW + 1;
    if bottom == y + 1 {
        return format!("M{x} {y}H{right}V{bottom}H{x}z");
    }
    let second = y + 1;
    let before_last = bottom - 1;
    format!("M{x} {y}H{SLOTS_PER_ROW}V{before_last}H{right}V{bottom}H0V{second}H{x}z")
}

/// Returns the slots to highlight, by reason, worst last.
fn find_highlights(result: &PollResult) -> BTreeMap<Highlight, SlotSet> {
    let view = &result.view;
    let mut marks = BTreeMap::new();
    for migration in &result.history.migrations {
        add_slots(&mut marks, Highlight::Migrating(describe_migration(view, migration)), &migration.slots);
    }
    for (slots, claimants) in find_conflicts(view) {
        add_slots(&mut marks, Highlight::Conflict(format!("claimed by {}", claimants.join(" and "))), &slots);
    }

    for (reason, slots) in result.uncovered.iter().flatten() {
        let reason = reason.replace('_', " ");
        let mut rest = slots.clone();
        for member in view.members.iter().filter(|member| member.is_primary()) {
            let owned = rest.intersection(&member.slots);
            add_slots(&mut marks, Highlight::Uncovered(format!("{reason} ({})", member.label)), &owned);
            rest = rest.difference(&member.slots);
        }
        add_slots(&mut marks, Highlight::Uncovered(reason), &rest);
    }
    marks
}

fn add_slots(marks: &mut BTreeMap<Highlight, SlotSet>, mark: Highlight, slots: &SlotSet) {
    if !slots.is_empty() {
        let all = marks.entry(mark).or_default();
        *all = all.union(slots);
    }
}

fn describe_migration(view: &ClusterView, migration: &OpenMigration) -> String {
    let [source, target] = [migration.source, migration.target]
        .map(|id| id.map_or("an unknown node".to_owned(), |id| node_label(view, id)));
    let keys = migration
        .keys_remaining
        .map_or(String::new(), |keys| format!(", {} left at the source", format_count(keys, "key")));
    format!("migrating from {source} to {target}{keys}")
}

/// Returns the slots in conflict, each set with the labels of the primaries that claim it in their own node tables.
fn find_conflicts(view: &ClusterView) -> Vec<(SlotSet, Vec<&str>)> {
    if view.coverage.conflicting.is_empty() {
        return Vec::new();
    }

    let mut sets: Vec<(SlotSet, Vec<&str>)> = vec![(view.coverage.conflicting.clone(), Vec::new())];
    for member in &view.members {
        let Some(claim) = member.claimed_slots() else { continue };
        let split = sets.into_iter().flat_map(|(slots, claimants)| {
            let with = [&claimants[..], &[&*member.label]].concat();
            [(slots.intersection(claim), with), (slots.difference(claim), claimants)]
        });
        sets = split.filter(|(slots, _)| !slots.is_empty()).collect();
    }
    sets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outline_encloses_exactly_the_slots_of_the_range() {
        for (range, path) in [
            ((0, 0), "M0 0H1V1H0z"),
            ((255, 255), "M255 0H256V1H255z"),
            ((10, 20), "M10 0H21V1H10z"),
            ((0, 16383), "M0 0H256V63H256V64H0V1H0z"),
            ((255, 256), "M255 0H256V1H1V2H0V1H255z"),
            ((5460, 10922), "M84 21H256V42H171V43H0V22H84z"),
        ] {
            assert_eq!(outline_path(range), path, "{range:?}");
        }
    }
}
