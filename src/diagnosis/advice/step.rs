//! A step as people see it, and what programs need to know about it.

use std::sync::Arc;

use super::effects::StepEffect;
use crate::operations::arguments::Repair;
use rce_cluster::model::cluster_nodes::NodeId;

/// One step, which can be followed without the others in view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// What to do, in Markdown.
    pub text: String,
    /// The commands for it, in their order.
    pub commands: Vec<ShellCommand>,
}

/// A command line, ready to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    /// The line; empty if the step is done on a host, and the comment names it.
    pub line: String,
    /// What to know before it is run; can be empty.
    pub comment: String,
}

/// A step, with what the marks in its runbook mean for a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarkedStep {
    /// The step.
    pub step: Step,
    /// The nodes whose keys or files it can delete.
    pub endangered: Vec<NodeId>,
    /// The operations of `repair` from which its commands are printed, also if they are a choice.
    pub calls: Vec<Repair>,
    /// What it does, as far as later polls must follow that.
    pub effect: StepEffect,
    /// What is done by hand before its commands.
    pub action: Option<HostAction>,
    /// Whether the later steps may be followed only if all its commands have succeeded.
    pub must_succeed: bool,
    /// Whether it must still be done when the finding has closed, such as a restore or setting a value back.
    pub outlasts_finding: bool,
    /// The procedures that it belongs to, the outermost first.
    pub procedures: Vec<&'static str>,
    /// The position of the step in the runbook that it comes from. The steps of a procedure are shown or withheld together.
    pub(super) operation: usize,
}

impl MarkedStep {
    /// The name of the action that is done by hand in this step.
    pub fn name_action(&self) -> Option<&'static str> {
        self.action.as_ref().map(|action| action.name)
    }

    pub(super) fn new(step: Step, operation: usize) -> Self {
        Self {
            step,
            endangered: Vec::new(),
            calls: Vec::new(),
            effect: StepEffect::default(),
            action: None,
            must_succeed: false,
            outlasts_finding: false,
            procedures: Vec::new(),
            operation,
        }
    }
}

/// What is done by hand in a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostAction {
    /// A name from the table at the end of the page of procedures.
    pub name: &'static str,
    /// Labels of the nodes that it is done to.
    pub nodes: Vec<Arc<str>>,
}

/// What a [`HostAction`] means for the other steps of its list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ActionEffect {
    /// Afterwards, the node runs and is connected.
    BringsBack,
    /// It may start a server with its own files. Later steps cannot count on that.
    MayStart,
    /// It leaves a copy of the files of a server.
    CopiesFiles,
    /// Afterwards, the server does not run.
    Stops,
    Other,
}

impl ActionEffect {
    pub(super) fn from_name(action: &str) -> Self {
        match action {
            "start" | "resume" | "resume_or_start" | "reconnect" => Self::BringsBack,
            "start_with_old_volume" => Self::MayStart,
            "copy_data_directory" | "copy_rdb_file" | "save_on_host" => Self::CopiesFiles,
            "keep_stopped" => Self::Stops,
            _ => Self::Other,
        }
    }
}

/// The way out if a node or volume is gone permanently. Only a person can know that, so it is a decision and not a step.
#[derive(Clone, Debug)]
pub struct LastResort {
    /// When to choose it and what it loses, in Markdown.
    pub text: String,
    /// Its steps.
    pub steps: Vec<MarkedStep>,
}

/// Whether the comment of a command begins with the mark `Caution:`.
pub fn is_caution(comment: &str) -> bool {
    comment.starts_with("Caution:")
}
