//! Follows list after list in a model of a cluster whose servers can lose writes. The model produces replies, and reads the printed steps.
//! It never reads the code that chooses them.

mod commands;
mod person;
mod polls;
mod server;
mod states;
mod world;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use rce_cluster::model::persistence::Persistence;

use person::Person;
use server::NAMES;
use states::{Event, Fault, Files, Scene, State, list_states};

/// For how many states with the same harm a failure prints the lists.
const EXAMPLES: usize = 3;

/// Follows all lists from a state, and returns the person with what went wrong.
fn repair(state: State) -> Person {
    let mut person = Person::new(Scene::new(state));
    person.log.push(format!("  = {}", person.describe_servers()));
    person.repair();
    if person.harm.is_some() {
        return person;
    }

    let world = person.scene.world.clone();
    let lost = world.list_lost_writes();
    if !lost.is_empty() {
        person.report("a write that only an old file has", &format!("{lost:?}"));
    }

    let unserved = world.list_unserved_ranges();
    if !unserved.is_empty() && !person.was_asked {
        person.report("slots without one owner", &format!("{unserved:?}"));
    }

    for server in world.servers.iter().filter(|server| server.is_connected() && unserved.is_empty()) {
        let has_lost_save_points = server.persistence == Persistence::Snapshots && !server.has_save_points;
        if server.has_hold || !server.needs_full_coverage || has_lost_save_points {
            person.report("a setting that is left", NAMES[server.id]);
        }
    }
    person
}

/// Repairs each of the states, and describes those that went wrong: their number for each kind of harm, and a few examples.
fn describe_failures(states: &[State]) -> String {
    let threads = std::thread::available_parallelism().unwrap().get();
    let mut failures: BTreeMap<String, Vec<String>> = BTreeMap::new();
    std::thread::scope(|scope| {
        let repair_part = |first: usize| {
            let part = states.iter().skip(first).step_by(threads).map(|state| (state, repair(*state)));
            Vec::from_iter(
                part.filter_map(|(state, it)| Some((it.harm?, format!("{state:?}\n{}", it.log.join("\n"))))),
            )
        };
        let parts = Vec::from_iter((0..threads).map(|first| scope.spawn(move || repair_part(first))));
        for (harm, story) in parts.into_iter().flat_map(|part| part.join().unwrap()) {
            failures.entry(harm).or_default().push(story);
        }
    });

    let mut text = String::new();
    for (harm, stories) in failures {
        writeln!(text, "## {} of {} states have {harm}", stories.len(), states.len()).unwrap();
        for story in stories.iter().take(EXAMPLES) {
            writeln!(text, "{story}").unwrap();
        }
    }
    text
}

#[track_caller]
fn assert_repaired(states: &[State]) {
    let failures = describe_failures(states);
    assert!(failures.is_empty(), "{failures}");
}

#[test]
#[ignore = "computes for a long time: make long RUN=model"]
fn lists_repair_every_state() {
    assert_repaired(&list_states());
}

#[test]
fn lists_repair_a_sample_of_the_states() {
    // The distance is a prime number, so the sample has each value of each dimension.
    let sample = Vec::from_iter(list_states().into_iter().step_by(151));

    assert_repaired(&sample);
}

/// Each of these states needs another precaution.
#[test]
fn lists_repair_the_hard_states() {
    use Event::*;
    use Fault::*;
    let watched = |event, faults, other, files| State { event, faults, other, files, is_watched: true };
    let unwatched = |event, faults, other, files| State { event, faults, other, files, is_watched: false };

    assert_repaired(&[
        // A successor that its peers never heard of has own writes, or would displace its primary.
        watched(HiddenSuccessor, [Frozen, Frozen, Works], Works, Files::None),
        watched(HiddenSuccessor, [Stopped, Stopped, Dead], Works, Files::Aof),
        watched(HiddenSuccessor, [Stopped, Stopped, Dead], Works, Files::None),
        watched(HiddenSuccessor, [Stopped, Unreachable, Dead], Works, Files::None),
        watched(HiddenSuccessor, [Dead, Stopped, Stopped], Stopped, Files::Aof),
        watched(HiddenSuccessor, [Dead, Frozen, Stopped], Stopped, Files::Aof),
        watched(HiddenSuccessor, [Stopped, Frozen, Stopped], Stopped, Files::None),
        watched(SuccessorLostItsSlots, [Works, Stopped, Dead], Works, Files::Aof),
        // The loser of a split brain waits for its first sync.
        watched(SplitBrain, [Works, Stopped, Stopped], Stopped, Files::Aof),
        unwatched(SplitBrain, [Works, Frozen, Dead], Works, Files::None),
        // The winner of a split brain loses to a third claimant.
        watched(SplitBrain, [CutOff, CutOff, Works], Works, Files::RdbOnFullDisks),
        // The last owner of the unassigned slots would empty its replica.
        unwatched(ChainLostItsSlots, [Stopped, Frozen, Dead], Works, Files::None),
        // A replica has keys of slots that its shard has lost.
        unwatched(SlotsGivenAway, [Frozen, CutOff, Works], Works, Files::RdbOnFullDisks),
        watched(SlotsGivenAway, [Stopped, Frozen, Works], Works, Files::Rdb),
        unwatched(SomeSlotsUnassigned, [Stopped, CutOff, Stopped], Stopped, Files::Aof),
        // A full disk is needed for a save, a return or the next write.
        watched(SplitBrain, [Unreachable, Dead, Dead], Works, Files::RdbOnFullDisks),
        watched(FailoverStalled, [Unreachable, Dead, Works], Works, Files::RdbOnFullDisks),
        unwatched(HiddenSuccessor, [Unreachable, CutOff, Dead], Works, Files::RdbOnFullDisks),
        watched(Nothing, [Stopped, Frozen, Dead], Works, Files::RdbOnFullDisks),
        watched(ShardGivenAway, [Works, Works, Works], Works, Files::RdbOnFullDisks),
        unwatched(ShardGivenAway, [Stopped, CutOff, Dead], Works, Files::RdbOnFullDisks),
        // The repair of a disk lets a replica with writes of its own sync.
        watched(SplitBrain, [Works, Works, Stopped], Stopped, Files::RdbOnFullDisks),
        unwatched(Restarted, [Frozen, Works, Stopped], Stopped, Files::RdbOnFullDisks),
        // Only a replica that was not promoted had the last writes.
        watched(HiddenSuccessor, [Stopped, Works, Works], Works, Files::Aof),
        // A restart hides which primary has won a split brain.
        unwatched(SplitBrain, [Frozen, Stopped, Stopped], Stopped, Files::None),
        // An election would wait for a primary that does not vote.
        watched(VoterLostItsSlots, [Dead, Works, Dead], Works, Files::Aof),
        unwatched(VoterLostItsSlots, [Stopped, Works, Works], Works, Files::None),
        // An old hold would keep a new replica empty.
        watched(RestartedAndHeld, [Frozen, Dead, Dead], Works, Files::Aof),
        // A node that returns would copy a replica, which no hold delays.
        unwatched(ShardGivenToReplica, [Works, CutOff, Dead], Works, Files::Rdb),
        watched(ShardGivenToReplica, [Works, Unreachable, Works], Works, Files::None),
    ]);
}
