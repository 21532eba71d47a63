//! The states from which the person begins, and how each of them comes about.

use itertools::iproduct;
use rce_analysis::history::History;
use rce_cluster::model::persistence::Persistence;

use super::polls::poll;
use super::server::{Id, M1, M2, M3, Network, Process, R1, R1B, R3, Server};
use super::world::World;

/// What is wrong with one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Works,
    Stopped,
    Frozen,
    /// Only the exporter and clients reach the server.
    CutOff,
    /// The server runs behind a network that drops all packets.
    Unreachable,
    Dead,
}

/// What has happened to the first shard besides the faults of its servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Nothing,
    /// No replica is elected by itself.
    FailoverStalled,
    /// The first replica has missed the last writes.
    ReplicaLagged,
    /// The primary has crashed, and the first replica has taken over.
    FailedOver,
    /// The primary was cut off, and took writes until the first replica was elected.
    SplitBrain,
    /// The first replica has taken over while it was cut off, so only its own table shows that.
    HiddenSuccessor,
    /// The primary has restarted from its files before a replica was elected.
    Restarted,
    /// The same, and somebody has let it hold back full syncs in time.
    RestartedAndHeld,
    /// A third of the slots went to another shard without their keys, after the faults of the replicas.
    SlotsGivenAway,
    /// The same for all slots of the shard, whose nodes then follow the new owner.
    ShardGivenAway,
    SomeSlotsUnassigned,
    AllSlotsUnassigned,
    /// The first replica has taken over, and then lost its slots.
    SuccessorLostItsSlots,
    /// The second replica follows the first.
    Chain,
    ChainLostItsSlots,
    SlotLeftOpen,
    /// The primary of the second shard has deleted its slots only from its own table. Its peers wait for its vote, and it gives none.
    VoterLostItsSlots,
    /// All slots of the shard went to a replica of another shard, after the faults of the replicas. The nodes of the shard then follow that
    /// replica, and only its own table has an owner for the slots.
    ShardGivenToReplica,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Files {
    None,
    Rdb,
    Aof,
    /// The disks of the first shard are full, and its last saves have failed.
    RdbOnFullDisks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub(super) event: Event,
    /// The faults of the primary of the first shard, and of its two replicas.
    pub(super) faults: [Fault; 3],
    /// The fault of the primary of the second shard.
    pub(super) other: Fault,
    pub(super) files: Files,
    /// Whether the exporter has polled since the cluster was healthy. Otherwise the person runs `check` for each list.
    pub(super) is_watched: bool,
}

pub(super) fn list_states() -> Vec<State> {
    use Event::*;
    use Fault::*;
    let events = [
        Nothing,
        FailoverStalled,
        ReplicaLagged,
        FailedOver,
        SplitBrain,
        HiddenSuccessor,
        Restarted,
        RestartedAndHeld,
        SlotsGivenAway,
        ShardGivenAway,
        SomeSlotsUnassigned,
        AllSlotsUnassigned,
        SuccessorLostItsSlots,
        Chain,
        ChainLostItsSlots,
        SlotLeftOpen,
        VoterLostItsSlots,
        ShardGivenToReplica,
    ];
    let faults = [Works, Stopped, Frozen, CutOff, Unreachable, Dead];
    let files = [Files::None, Files::Rdb, Files::Aof, Files::RdbOnFullDisks];

    // The second replica and the primary of the second shard: all is well, the shard has one replica, or the quorum is at risk.
    let others = [(Works, Works), (Dead, Works), (Stopped, Stopped)];

    let to_state = |(event, primary, first, (second, other), files, is_watched)| State {
        event,
        faults: [primary, first, second],
        other,
        files,
        is_watched,
    };
    iproduct!(events, faults, faults, others, files, [true, false])
        .map(to_state)
        .filter(|it| it.is_shown())
        .collect()
}

impl State {
    /// Whether some reply has shown each hazard of the state. No list can protect from a claim or a full disk that the exporter never saw.
    fn is_shown(self) -> bool {
        let replies = self.faults.map(|fault| matches!(fault, Fault::Works | Fault::CutOff));
        let hides_claim = match self.event {
            Event::HiddenSuccessor => !replies[R1],
            Event::SuccessorLostItsSlots => {
                self.faults[R1] == Fault::Stopped || (replies[M1] && !replies[R1])
            }
            _ => false,
        };
        // A primary that has crashed before the disks filled has free space.
        let has_crashed = matches!(self.event, Event::FailedOver | Event::SuccessorLostItsSlots);
        let shows_disks = replies[R1] || replies[R1B] || (replies[M1] && !has_crashed);
        let hides_disks = self.files == Files::RdbOnFullDisks && !shows_disks;
        self.is_watched || !(hides_claim || hides_disks)
    }
}

/// The servers, and the exporter that may watch them.
pub(super) struct Scene {
    pub(super) world: World,
    /// The history of the exporter; `None` if none runs.
    pub(super) history: Option<History>,
}

impl Scene {
    pub(super) fn new(state: State) -> Self {
        let persistence = match state.files {
            Files::None => Persistence::Nothing,
            Files::Rdb | Files::RdbOnFullDisks => Persistence::Snapshots,
            Files::Aof => Persistence::EveryWrite,
        };
        let mut scene =
            Self { world: World::new(persistence), history: state.is_watched.then(History::default) };
        scene.wait(2);
        scene.begin_event(state.event);

        if state.files == Files::RdbOnFullDisks {
            for server in scene.world.servers[M1..=R1B].iter_mut().filter(|server| server.is_running()) {
                server.is_disk_full = true;
                // The primary notices that first, so a replica can fail before it has reported its disk.
                server.has_failed_to_save = server.primary().is_none();
            }
            scene.wait(1);
        }

        let [primary, first, second] = state.faults;
        scene.cause(R1, first);
        scene.cause(R1B, second);
        scene.end_event(state.event);
        scene.cause(M1, primary);
        scene.cause(M2, state.other);
        // A server that has restarted on a full disk fails at its next save.
        for server in &mut scene.world.servers {
            server.has_failed_to_save = server.is_disk_full;
        }
        scene.wait(2);

        // What the faults have destroyed is not the fault of the steps.
        let world = &mut scene.world;
        world.confirmed = world.servers.iter().flat_map(Server::list_writes).collect();
        world.is_disk_fatal = true;
        scene
    }

    /// Lets the servers work for a number of polls.
    pub(super) fn wait(&mut self, polls: usize) {
        for _ in 0..polls {
            self.world.tick();
            if let Some(history) = &mut self.history {
                poll(&self.world, history);
            }
        }
    }

    /// Does the part of an event that comes before all faults.
    fn begin_event(&mut self, event: Event) {
        match event {
            Event::FailoverStalled => self.world.has_elections = false,
            Event::ReplicaLagged => self.cause_and_wait(R1, Fault::CutOff),
            Event::FailedOver | Event::SuccessorLostItsSlots => self.cause_and_wait(M1, Fault::Stopped),
            Event::SplitBrain => self.cause_and_wait(M1, Fault::CutOff),
            Event::HiddenSuccessor => {
                self.cause(R1, Fault::CutOff);
                self.world.promote(R1);
                self.wait(2);
            }
            Event::Chain | Event::ChainLostItsSlots => {
                self.world.servers[R1B].follow(R1);
                self.wait(2);
            }
            Event::VoterLostItsSlots => {
                self.world.servers[M2].table.remove_owner(M2);
                self.wait(1);
            }
            Event::SlotLeftOpen => {
                self.world.servers[M1].open_slot = Some(M3);
                self.world.servers[M3].open_slot = Some(M1);
                self.wait(1);
            }
            _ => {}
        }

        match event {
            Event::SomeSlotsUnassigned => self.unassign(&[0]),
            Event::AllSlotsUnassigned | Event::SuccessorLostItsSlots | Event::ChainLostItsSlots => {
                self.unassign(&[0, 1]);
            }
            _ => {}
        }
    }

    /// Does the part of an event that comes after the faults of the replicas.
    fn end_event(&mut self, event: Event) {
        match event {
            Event::Restarted | Event::RestartedAndHeld => {
                self.wait(1);
                self.world.servers[M1].stop();
                self.world.start(M1);
                let primary = &mut self.world.servers[M1];
                primary.has_hold = event == Event::RestartedAndHeld;
                primary.has_failed_to_save = primary.is_disk_full;
                self.wait(1);
            }
            Event::SlotsGivenAway | Event::ShardGivenAway | Event::ShardGivenToReplica => {
                self.wait(1);
                let receiver = if event == Event::ShardGivenToReplica { R3 } else { M3 };
                self.world.claim(receiver, if event == Event::SlotsGivenAway { &[0] } else { &[0, 1] });
                self.wait(2);
                // Only the nodes that were away still have the deleted keys.
                let now = self.world.now;
                for server in
                    self.world.servers.iter_mut().filter(|it| it.is_connected() && it.file.is_some())
                {
                    server.write_file(now);
                }
            }
            _ => {}
        }
    }

    /// Runs `CLUSTER DELSLOTS` on all servers that run.
    fn unassign(&mut self, ranges: &[usize]) {
        for (id, range) in iproduct!(self.world.list_connected(), ranges) {
            self.world.servers[id].table.owners[*range] = None;
        }
        self.wait(1);
    }

    fn cause_and_wait(&mut self, id: Id, fault: Fault) {
        self.cause(id, fault);
        self.wait(2);
    }

    /// Replaces the earlier fault of a server.
    fn cause(&mut self, id: Id, fault: Fault) {
        let (network, process) = match fault {
            Fault::Works => (Network::Works, Process::Running),
            Fault::Stopped => (Network::Works, Process::Stopped),
            Fault::Frozen => (Network::Works, Process::Frozen),
            Fault::CutOff => (Network::CutOff, Process::Running),
            Fault::Unreachable => (Network::Unreachable, Process::Running),
            Fault::Dead => (Network::Dead, Process::Stopped),
        };

        if process == Process::Stopped {
            self.world.servers[id].stop();
        } else {
            self.world.start(id);
        }
        self.world.servers[id].network = network;
        self.world.servers[id].process = process;
    }
}
