//! Undoes temporary changes at the end of a run, and names what has to stay.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use itertools::Itertools;

use super::Session;
use crate::connection::Connection;
use crate::error::{RepairError, Result};
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::shell_quote::quote_for_shell;
use rce_cluster::model::slots::SlotSet;
use rce_cluster::model::sorting::Ordered;
use rce_daemon::run::output::print_error;
use rce_operations::key_access::{find_arriving_slots, find_importing_slots};
use rce_operations::topology::plan::NodeCommand;

/// How often a command that undoes a change is repeated if the server refuses it.
const UNDO_REPEATS: u32 = 15;
/// The pause before each repetition.
const UNDO_PAUSE: Duration = Duration::from_millis(200);

/// The commands in one pipeline. Valkey lets its replicas confirm the removal of each mark, so thousands take long.
const UNDONE_AT_ONCE: usize = 128;

/// What a run has to undo or to name when it ends.
#[derive(Default)]
pub(super) struct Leftovers {
    /// Commands that undo temporary changes, oldest first.
    commands: Vec<NodeCommand>,
    /// The slots that the run has marked as `IMPORTING`, by server.
    marks: BTreeMap<Target, SlotSet>,
    /// Servers whose hold may protect keys.
    holds: BTreeSet<Target>,
    /// Sentences that the person needs if the run fails now, by their subject.
    notes: BTreeMap<&'static str, String>,
}

impl Session {
    /// Changes a setting until [`Self::undo`] or the end of the run. It first prints the command that restores the old value, in case
    /// the run is killed.
    pub(crate) async fn set_temporarily(
        &mut self,
        server: &mut Connection,
        name: &str,
        value: &str,
    ) -> Result<()> {
        let Some(old) = server.read_setting(name).await?.filter(|old| old != value) else { return Ok(()) };
        let back = ["CONFIG", "SET", name, &old];
        self.print(format!(
            "If this run is killed, send: {}> {}",
            server.target,
            back.map(quote_for_shell).join(" ")
        ));

        self.add_undo(&server.target, &back);
        let result = server.call(&["CONFIG", "SET", name, value]).await;
        if matches!(result, Err(RepairError::Denied { .. } | RepairError::ErrorReply { .. })) {
            self.leftovers.commands.pop();
        }
        result.map(drop)
    }

    /// Adds a command that [`Self::undo`] sends. Call it before the change, so that the change is also undone if a signal interrupts
    /// it.
    fn add_undo(&mut self, target: &Target, words: &[&str]) {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        self.leftovers.commands.push(NodeCommand { target: target.clone(), words });
    }

    /// Removes and returns the commands that [`Self::undo`] would send. Their changes then outlast the run.
    pub(crate) fn take_undo(&mut self) -> Vec<NodeCommand> {
        std::mem::take(&mut self.leftovers.commands)
    }

    /// Adds commands that [`Self::undo`] sends, the last one first.
    pub(crate) fn extend_undo(&mut self, commands: impl IntoIterator<Item = NodeCommand>) {
        self.leftovers.commands.extend(commands);
    }

    /// Records `IMPORTING` marks that [`Self::undo`] removes. Call it before they are set, so that they are also removed if a signal
    /// interrupts that.
    pub(crate) fn add_marks(&mut self, target: &Target, slots: &SlotSet) {
        if !slots.is_empty() {
            let known = self.leftovers.marks.entry(target.clone()).or_default();
            *known = known.union(slots);
        }
    }

    /// Adds a `CLUSTER SETSLOT … STABLE` to the undo commands for each recorded `IMPORTING` mark. It skips marks that are gone, and
    /// slots that a real migration now moves to the node.
    async fn prepare_removal_of_marks(&mut self) {
        if self.leftovers.marks.is_empty() {
            return;
        }

        let view = self.look().await;
        for (target, mut slots) in std::mem::take(&mut self.leftovers.marks) {
            let node = view.members.iter().find(|node| node.replies_at() == Some(&target));
            if let Some(table) = node.and_then(Member::cluster_nodes) {
                slots = slots
                    .intersection(&find_importing_slots(table))
                    .difference(&find_arriving_slots(&view, table.myself));
            }
            for slot in slots.iter() {
                self.add_undo(&target, &["CLUSTER", "SETSLOT", &slot.to_string(), "STABLE"]);
            }
        }
    }

    /// Sends each server its undo commands, newest first. If that fails for a server, its commands are kept for another attempt.
    pub(crate) async fn undo(&mut self) -> Result<()> {
        self.prepare_removal_of_marks().await;
        let mut result = Ok(());
        let targets = self.leftovers.commands.iter().rev().map(|command| command.target.clone());
        for target in targets.ordered().dedup().collect_vec() {
            let commands = self.leftovers.commands.iter().rev().filter(|command| command.target == target);
            let commands = commands.map(|command| &command.words).collect_vec();
            match self.send_until_accepted(&target, &commands).await {
                Ok(()) => self.leftovers.commands.retain(|command| command.target != target),
                Err(error) => result = Err(error),
            }
        }
        result
    }

    /// Sends commands, and repeats them while the server replies with an error. Some errors are brief, such as that for
    /// `CLUSTER REPLICATE` during the handshake with the primary.
    async fn send_until_accepted(&self, target: &Target, commands: &[&Vec<String>]) -> Result<()> {
        let mut server = self.connect(target).await?;
        for _ in 0..UNDO_REPEATS {
            match self.send_in_parts(&mut server, commands).await {
                Err(RepairError::ErrorReply { .. }) => tokio::time::sleep(UNDO_PAUSE).await,
                result => return result,
            }
        }
        self.send_in_parts(&mut server, commands).await
    }

    /// Sends all commands, also after an error reply, and shows the progress.
    async fn send_in_parts(&self, server: &mut Connection, commands: &[&Vec<String>]) -> Result<()> {
        let mut progress = Progress::new(self.terminal);
        let mut result = Ok(());
        let mut sent = 0;
        for part in commands.chunks(UNDONE_AT_ONCE) {
            match server.call_all(part).await {
                Err(error @ RepairError::NoReply { .. }) => return Err(error),
                replies => result = result.and(replies.map(drop)),
            }
            sent += part.len() as u64;
            let describe = || format!("Undoing the temporary changes on {}", server.target);
            progress.advance(sent, commands.len() as u64, describe);
        }
        result
    }

    /// Records whether a server has a hold that must be named if the run fails.
    pub(crate) fn record_hold(&mut self, target: &Target, is_held: bool) {
        if is_held {
            self.leftovers.holds.insert(target.clone());
        } else {
            self.leftovers.holds.remove(target);
        }
    }

    /// Sets or removes the sentence about a subject that is printed if the run fails, such as what it has done so far.
    pub(crate) fn set_failure_note(&mut self, subject: &'static str, text: Option<String>) {
        match text {
            Some(text) => self.leftovers.notes.insert(subject, text),
            None => self.leftovers.notes.remove(subject),
        };
    }

    /// Undoes the temporary changes. If that fails, it prints the commands that the person must send.
    pub(crate) async fn undo_at_the_end(&mut self) -> Result<()> {
        // A change of the login withdraws the consent. It is given again here, so that the changes of the first attempt can be undone.
        self.consent.set(self.consent.is_given() || !self.leftovers.commands.is_empty());
        let Err(error) = self.undo().await else { return Ok(()) };
        print_error(&error.to_string());
        print_error("Temporary changes are left. Send these commands when the node replies:");
        for NodeCommand { target, words } in self.leftovers.commands.iter().rev() {
            print_error(&format!("  {target}> {}", words.iter().map(|word| quote_for_shell(word)).join(" ")));
        }
        Err(error)
    }

    /// Ends a run whose error was printed: completes its files, and names what stays and what to do. Returns the exit code.
    pub(crate) async fn finish(&mut self, result: Result<()>) -> u8 {
        let closed =
            self.close_files(result.is_ok()).await.inspect_err(|error| print_error(&error.to_string()));
        let Some(error) = result.and(closed).err().filter(|error| error.exit_code() != 0) else { return 0 };

        for note in self.leftovers.notes.values() {
            self.terminal.print_error(note);
        }
        for target in &self.leftovers.holds {
            let name = quote_for_shell(&target.to_string()).into_owned();
            print_error(&format!(
                "{target} still holds back its full syncs, which protects the keys of its replicas. `repair rejoin {name} --no-restore` saves them \
                 and ends the hold. `repair release {name}` only ends it."
            ));
        }

        if let Some(text) = &self.manual_way {
            self.terminal.print_error(text);
        } else if self.leaves_work(&error) {
            self.print_way_forward();
        } else {
            self.print_next_step(&error);
        }
        error.exit_code()
    }
}
