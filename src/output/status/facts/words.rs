//! Words about plans and pasted text that are the same in JSON and on a terminal.

use rce_analysis::maintenance::slot_moves::{Goal, Measure, MovePlan};
use rce_analysis::paste::SkipReason;

pub(in crate::status) fn describe_goal(plan: &MovePlan) -> String {
    match plan.goal {
        Goal::Even(measure) => format!("rebalance by {}", measure.as_str()),
        Goal::Drain(id) => {
            let node = plan.before.iter().find(|node| node.id == id);
            format!("drain {}", node.map_or_else(|| id.to_string(), |node| node.label.to_string()))
        }
    }
}

pub(in crate::status) fn describe_assumption(measure: Measure) -> String {
    format!("assumes an even load ({}) and promises no result", describe_even_load(measure))
}

pub(in crate::status) fn describe_skip_reason(reason: SkipReason) -> &'static str {
    match reason {
        SkipReason::NotRecognised => "not recognised as a part of a reply",
        SkipReason::DamagedRow => {
            "damaged: a line of a node table needs its id of 40 digits and all eight columns"
        }
        SkipReason::Omission => "something is left out here",
        SkipReason::MayBeCutOff => "the text ends in this value, which may be cut off",
        SkipReason::Repeated => {
            "not judged: the text has this reply of the same node again; check these lines alone to judge them"
        }
    }
}

/// What a plan assumes if the load of this measure is not known per slot, as part of a sentence.
fn describe_even_load(measure: Measure) -> &'static str {
    match measure {
        Measure::Memory => "all keys of a node have the same size",
        Measure::Keys => "all slots of a node have the same number of keys",
        Measure::Slots | Measure::Commands => "all slots of a node get the same number of commands",
    }
}
