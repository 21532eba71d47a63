//! A person who follows list after list, and says no to every restore. The person knows which hosts are dead, and how old each file is.

use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::finding::{Finding, Subject};
use rce_diagnosis::advice::{MarkedStep, Reader};
use rce_operations::arguments::Operation;

use super::commands::{Failure, run_plain, run_repair};
use super::polls::{find_server, poll};
use super::server::{Id, NAMES, Network, Process, Server};
use super::states::Scene;
use common::scenario::first_operation::is_choice_of_copy;

/// After this number of lists, the person gives up.
const MAX_LISTS: usize = 12;

/// The checks whose steps need what the model lacks, such as single slots.
const UNRELATED_CHECKS: [&str; 1] = ["slots_imbalanced"];

/// The steps of one finding.
struct List {
    name: String,
    subject: Subject,
    steps: Vec<MarkedStep>,
}

/// What happens to the rest of a list after a step.
#[derive(PartialEq, Eq)]
enum Next {
    GoOn,
    /// Only the steps that outlast the finding are left.
    End,
}

pub(super) struct Person {
    pub(super) scene: Scene,
    /// The lists, steps and failures so far, one in each line.
    pub(super) log: Vec<String>,
    /// The first thing that went wrong, with the name of its list.
    pub(super) harm: Option<String>,
    /// Whether a step has left the next decision to the person.
    pub(super) was_asked: bool,
    /// The steps of each list that was followed, with the servers that were connected then.
    followed: Vec<(Vec<MarkedStep>, Vec<Id>)>,
    /// The name of the list that is being followed.
    list_name: String,
    has_met_dead_host: bool,
    /// Whether the present step announces that its command refuses a node without keys.
    may_refuse_empty_node: bool,
}

impl Person {
    pub(super) fn new(scene: Scene) -> Self {
        Self {
            scene,
            log: Vec::new(),
            harm: None,
            was_asked: false,
            followed: Vec::new(),
            list_name: "no list".to_owned(),
            has_met_dead_host: false,
            may_refuse_empty_node: false,
        }
    }

    /// Follows the most urgent list that is new, until none is left.
    pub(super) fn repair(&mut self) {
        while let Some(list) = self.choose_list(None) {
            self.follow(&list);
        }
    }

    pub(super) fn report(&mut self, harm: &str, details: &str) {
        self.log.push(format!("      !! {harm}: {details}"));
        self.harm.get_or_insert(format!("{harm} in {}", self.list_name));
    }

    /// Waits for two polls of the exporter, or runs `check`, which polls twice.
    fn read_findings(&mut self) -> PollResult {
        let mut new_history = History::default();
        let history = self.scene.history.as_mut().unwrap_or(&mut new_history);
        self.scene.world.tick();
        poll(&self.scene.world, history);
        self.scene.world.tick();
        let result = poll(&self.scene.world, history);

        self.look_for_harm();
        result
    }

    /// Chooses the most urgent list that the person has not followed in this state. `check` limits the choice to one check.
    fn choose_list(&mut self, check: Option<&str>) -> Option<List> {
        if self.harm.is_some() || self.followed.len() >= MAX_LISTS {
            return None;
        }

        let result = self.read_findings();
        let connected = self.scene.world.list_connected();
        for open in result.problems.list_unexplained() {
            let code = open.result.check.code;
            if check.is_some_and(|wanted| wanted != code) || UNRELATED_CHECKS.contains(&code) {
                continue;
            }

            let steps = result.problems.find_safe_steps(open, &result.view, Reader::Program);
            let attempt = (steps, connected.clone());
            if !attempt.0.is_empty() && !self.followed.contains(&attempt) {
                self.followed.push(attempt.clone());
                let name = name_list(code, open.finding);
                return Some(List { name, subject: open.finding.subject.clone(), steps: attempt.0 });
            }
        }
        None
    }

    /// Follows a list. If it needs a dead host and its finding stays, the person takes the last resort.
    fn follow(&mut self, list: &List) {
        self.has_met_dead_host = false;
        self.follow_steps(&list.name, &list.steps);
        if !self.has_met_dead_host || self.harm.is_some() {
            return;
        }

        let result = self.read_findings();
        for open in result.problems.list_unexplained() {
            if name_list(open.result.check.code, open.finding) == list.name
                && open.finding.subject == list.subject
                && let Some(last_resort) = open.find_last_resort(&result.view, Reader::Program)
            {
                self.follow_steps(&format!("the last resort of {}", list.name), &last_resort.steps);
            }
        }
    }

    fn follow_steps(&mut self, name: &str, steps: &[MarkedStep]) {
        self.log.push(format!("  {name}"));
        let mut next = Next::GoOn;
        for step in steps {
            if self.harm.is_some() {
                return;
            }
            if next == Next::End {
                self.log.push(format!("    (not reached) {}", step.step.text));
                continue;
            }

            name.clone_into(&mut self.list_name);
            self.log.push(format!("    - {}", step.step.text));
            let before = self.describe_servers();
            next = self.take(step);
            self.look_for_harm();
            if self.describe_servers() != before {
                self.scene.wait(1);
                self.look_for_harm();
                self.log.push(format!("      = {}", self.describe_servers()));
            }
        }
    }

    fn look_for_harm(&mut self) {
        for exit in std::mem::take(&mut self.scene.world.exits) {
            self.report("an exit", &exit);
        }

        // Until the end, the old file of a running server can still be copied.
        let world = &self.scene.world;
        let mut lost = world.list_lost_writes();
        lost.retain(|write| {
            world.servers.iter().all(|it| it.is_dead() || !it.list_filed_writes().contains(write))
        });
        if !lost.is_empty() && self.harm.is_none() {
            self.report("a lost write", &format!("{lost:?}"));
        }
    }

    fn take(&mut self, step: &MarkedStep) -> Next {
        let text = &step.step.text;
        self.may_refuse_empty_node = text.contains("come back without keys");
        let operations = Vec::from_iter(
            step.calls.iter().flat_map(|call| call.split().unwrap()).map(|call| call.operation),
        );
        let nodes =
            step.action.iter().flat_map(|action| &action.nodes).filter_map(|label| find_server(label));
        let nodes = Vec::from_iter(nodes);

        if step.action.is_none() && step.step.commands.is_empty() && operations.is_empty() {
            return self.read_text(text);
        }
        if is_choice_of_copy(step) && step.name_action() == Some("inspect") {
            return self.choose_copy(&nodes, operations);
        }
        if text.contains("only if they never had keys") || self.skips_promotion(text, &operations) {
            return Next::GoOn;
        }

        if let Some(action) = step.name_action() {
            self.act(action, &nodes);
        }

        let is_choice = step.step.commands.iter().all(|command| command.line.is_empty());
        let has_succeeded = if is_choice {
            self.promote_for_dead_hosts(operations)
        } else if operations.is_empty() {
            let outcomes =
                step.step.commands.iter().map(|command| run_plain(&mut self.scene.world, &command.line));
            let outcome = Vec::from_iter(outcomes).into_iter().collect();
            self.accept(outcome)
        } else {
            self.run(&operations)
        };
        if has_succeeded || !step.must_succeed { Next::GoOn } else { Next::End }
    }

    /// Follows a step that has only a text. It may lead to another list.
    fn read_text(&mut self, text: &str) -> Next {
        let linked = text.split_once("ollow [").and_then(|(_, rest)| rest.split_once(']'));
        let named = text.strip_prefix("Follow the steps of `").and_then(|rest| rest.split_once('`'));
        if let Some((check, _)) = linked.or(named) {
            let has_met_dead_host = self.has_met_dead_host;
            if let Some(list) = self.choose_list(Some(check)) {
                self.follow(&list);
            }
            self.has_met_dead_host = has_met_dead_host;
        }

        self.was_asked |= text.contains("ask a person") || text.starts_with("Find out which node");
        Next::GoOn
    }

    /// Compares the file of each stopped primary with the best copy of its replicas.
    fn choose_copy(&mut self, nodes: &[Id], mut promotions: Vec<Operation>) -> Next {
        let servers = self.scene.world.servers.clone();
        let is_replica_newer = |primary: Id| {
            let mut replicas = servers.iter().filter(|it| it.primary() == Some(primary));
            replicas.any(|replica| has_newer_copy(replica, &servers[primary]))
        };

        if promotions.is_empty() {
            let newer = Vec::from_iter(nodes.iter().copied().filter(|primary| !is_replica_newer(*primary)));
            self.act("start", &newer);
            return if newer.is_empty() { Next::GoOn } else { Next::End };
        }

        promotions.retain(|it| {
            find_pair(it)
                .is_some_and(|(replica, primary)| has_newer_copy(&servers[replica], &servers[primary]))
        });
        if !promotions.is_empty() {
            self.act("start", &Vec::from_iter(promotions.iter().filter_map(|it| Some(find_pair(it)?.0))));
            self.scene.wait(1);
            self.run(&promotions);
        }
        Next::GoOn
    }

    /// Whether a step leaves its promotion out for a primary with a newer file, and the primary has such a file.
    fn skips_promotion(&self, text: &str, operations: &[Operation]) -> bool {
        let servers = &self.scene.world.servers;
        let mut pairs = operations.iter().filter_map(find_pair);
        text.contains("Skip this step if the RDB file")
            && pairs.any(|(replica, primary)| !has_newer_copy(&servers[replica], &servers[primary]))
    }

    /// Runs those commands of a choice that replace a primary on a dead host.
    fn promote_for_dead_hosts(&mut self, mut operations: Vec<Operation>) -> bool {
        operations.retain(|it| {
            find_pair(it).is_some_and(|(_, primary)| self.scene.world.servers[primary].is_dead())
        });
        operations.is_empty() || self.run(&operations)
    }

    fn run(&mut self, operations: &[Operation]) -> bool {
        let mut outcome = run_repair(&mut self.scene.world, operations);
        // An operation waits until the peers of a returned node have removed their flags.
        if matches!(outcome, Err(Failure::Refused(_))) {
            self.scene.wait(2);
            outcome = run_repair(&mut self.scene.world, operations);
        }

        match outcome {
            Err(Failure::Refused(reason))
                if self.may_refuse_empty_node && reason.contains(" has no keys.") =>
            {
                false
            }
            _ => self.accept(outcome),
        }
    }

    /// Records why a command has failed, and returns whether it has succeeded.
    fn accept(&mut self, outcome: Result<(), Failure>) -> bool {
        match &outcome {
            Ok(()) => {}
            Err(Failure::DeadHost) => self.has_met_dead_host = true,
            Err(Failure::Refused(reason)) => self.report("a refusal", reason),
        }
        outcome.is_ok()
    }

    /// Does the work of a step on the hosts of its nodes.
    fn act(&mut self, action: &str, nodes: &[Id]) {
        let world = &mut self.scene.world;
        for &id in nodes {
            let gets_deletions = world.gets_deletions_on_return(id);
            let server = &mut world.servers[id];
            if server.is_dead() {
                self.has_met_dead_host |= action != "keep_stopped";
                continue;
            }

            if matches!(action, "resume" | "resume_or_start" | "reconnect") {
                server.network = Network::Works;
            }
            if matches!(action, "resume" | "resume_or_start") && server.process == Process::Frozen {
                server.process = Process::Running;
            }

            match action {
                "start" | "resume_or_start" => world.start(id),
                "keep_stopped" => server.stop(),
                "repair_disk" => {
                    server.is_disk_full = false;
                    // No command reaches a silent server. It saves again by itself, as it does when a save point is due.
                    server.has_failed_to_save &= server.replies();
                }
                "copy_data_directory" | "copy_rdb_file" => world.copied.extend(server.list_filed_writes()),
                "save_on_host" if server.is_running() && !server.memory.is_empty() => {
                    server.save(world.now);
                    world.copied.extend(server.list_filed_writes());
                }
                // A frozen process cannot save, and applies the deletions of its primary when it continues. The runbook states that limit.
                "save_on_host" if server.process == Process::Frozen && gets_deletions => {
                    world.copied.extend(&server.memory);
                }
                _ => {}
            }
        }
    }

    /// Describes each server whose state may differ from that of a healthy cluster.
    pub(super) fn describe_servers(&self) -> String {
        let describe = |server: &Server| {
            let role = server
                .primary()
                .map_or(format!("{:?}", server.own_ranges()), |it| format!("of {}", NAMES[it]));
            let hold = if server.has_hold { " hold" } else { "" };
            let writes = server.list_writes().len();
            format!(
                "{} {:?} {:?} {role} {writes} writes{hold}",
                NAMES[server.id], server.process, server.network
            )
        };
        Vec::from_iter(self.scene.world.servers.iter().take(5).map(describe)).join("; ")
    }
}

/// The replica that a call promotes, and the primary that it replaces.
fn find_pair(operation: &Operation) -> Option<(Id, Id)> {
    let Operation::Promote(call) = operation else { return None };
    Some((find_server(&call.node)?, find_server(call.replaces.as_ref()?)?))
}

fn has_newer_copy(replica: &Server, primary: &Server) -> bool {
    replica.list_writes().last().map(|write| write.at) > primary.list_writes().last().map(|write| write.at)
}

fn name_list(check: &str, finding: &Finding) -> String {
    format!("{check} {}", if finding.carries_group { "group" } else { finding.situation })
}
