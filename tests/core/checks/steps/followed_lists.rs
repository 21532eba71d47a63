//! Follows the steps and the last resort of each finding in a model of one shard. Each call of `repair` is decided in the state that
//! the earlier steps have left, and none may be refused.

mod shard;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rce_diagnosis::advice::{Causes, MarkedStep, find_last_resort, find_marked_steps};
use rce_diagnosis::operations::arguments::Operation;

use crate::common::scenario::first_operation::{decide, is_choice_of_copy};
use shard::{EVENTS, Event, Shard, State};

/// The states of the nodes in the shard, and those of a primary in another shard.
const STATES: [State; 5] = [State::Works, State::Stopped, State::Silent, State::CutOff, State::JustReturned];
const OTHER_STATES: [State; 4] = [State::Works, State::Works, State::Stopped, State::Silent];

/// Follows a list of steps, and returns its first refusal. Adds the number of calls that it has decided to `decided_calls`.
fn follow(steps: &[MarkedStep], mut shard: Shard, decided_calls: &mut usize) -> Option<String> {
    // The state of the shard if the hosts that a step asks about are dead.
    let mut if_dead = shard.clone();

    for step in steps {
        let is_choice = step.step.commands.iter().all(|command| command.line.is_empty());
        if step.action.is_none() && step.calls.is_empty() && is_choice {
            // The step leads to another list.
            return None;
        }

        for call in step.calls.iter().flat_map(|call| call.split().unwrap()) {
            let operation = &call.operation;
            if matches!(operation, Operation::Restore(_) | Operation::Set(_) | Operation::Meet(_)) {
                continue;
            }

            let state = match operation {
                Operation::Promote(call) if is_choice_of_copy(step) => shard.with_started_node(&call.node),
                Operation::Promote(_) if is_choice => if_dead.clone(),
                _ => shard.clone(),
            };

            *decided_calls += 1;
            if let Err(reason) = decide(operation, &state.poll(false).view) {
                return Some(format!("{}: {reason}", step.step.text));
            }

            if !is_choice {
                shard.run(operation);
                if_dead.run(operation);
            }
        }

        shard.act(step);
        if step.name_action() != Some("resume") {
            if_dead.act(step);
        }
    }
    None
}

/// What has happened when all lists of a shard were followed.
struct Outcome {
    refusals: Vec<String>,
    decided_calls: usize,
}

fn follow_all_lists(shard: &Shard, has_history: bool) -> Outcome {
    let result = shard.poll(has_history);
    let causes = Causes::new(&result.check_results, &result.view);

    let mut refusals = Vec::new();
    let mut decided_calls = 0;
    for check_result in &result.check_results {
        for finding in check_result.state.findings() {
            if causes.find_replacement(check_result, finding).is_some() {
                continue;
            }

            let name = format!("{} {}", check_result.check.code, finding.situation);
            let steps = find_marked_steps(check_result, finding, &result.view);
            let refusal = follow(&steps, shard.clone(), &mut decided_calls);
            refusals.extend(refusal.map(|text| format!("{name}: {text}")));

            let Some(last_resort) = find_last_resort(check_result, finding, &result.view) else { continue };
            let refusal = follow(&last_resort.steps, shard.clone(), &mut decided_calls);
            refusals.extend(refusal.map(|text| format!("last resort of {name}: {text}")));
        }
    }

    Outcome { refusals, decided_calls }
}

/// Keeps the property below from passing only because no list has a call.
#[test]
fn lists_for_a_stopped_primary_have_calls_to_decide() {
    let shard = Shard::new(Event::Nothing, [State::Stopped, State::Works, State::Works, State::Works]);

    assert!(follow_all_lists(&shard, false).decided_calls > 0);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(75) })]

    #[test]
    fn no_call_is_refused_in_the_state_that_the_earlier_steps_leave(
        event in prop::sample::select(&EVENTS[..]),
        [primary, first, second] in prop::array::uniform3(prop::sample::select(&STATES[..])),
        other in prop::sample::select(&OTHER_STATES[..]),
        has_history in any::<bool>(),
    ) {
        // A former primary that returns takes unassigned slots back. The model would make it a replica.
        prop_assume!(event != Event::SuccessorLostItsSlots || primary != State::CutOff);
        let shard = Shard::new(event, [primary, first, second, other]);

        prop_assert_eq!(follow_all_lists(&shard, has_history).refusals, [""; 0]);
    }
}
