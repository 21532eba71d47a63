//! A step as people see it, and what programs need to know about it.

use std::sync::Arc;

use super::effects::StepEffect;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_operations::arguments::Repair;

/// One step of a repair. A person can follow the step without reading the other steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// What to do, in Markdown.
    pub text: String,
    /// The commands of the step, in their order.
    pub commands: Vec<ShellCommand>,
}

/// A command line, ready to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    /// The command line. It is empty if the step is done on a host; `comment` then names that host.
    pub line: String,
    /// What to know before the command is run; can be empty.
    pub comment: String,
}

/// A step with the metadata that follows from the marks in its template, such as `*[must succeed]*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarkedStep {
    pub step: Step,
    /// The nodes whose keys or files the step can delete.
    pub endangered: Vec<NodeId>,
    /// The parsed `repair` calls of the step. They are kept even if the commands are left out because a person must decide on them.
    pub calls: Vec<Repair>,
    /// What the step does to the cluster, as far as later polls must track that.
    pub effect: StepEffect,
    /// What a person does on a host before the commands of the step.
    pub action: Option<HostAction>,
    /// Whether the later steps may be followed only if all commands of this step have succeeded.
    pub must_succeed: bool,
    /// Whether the step must still be done when the finding has closed, such as a restore or setting a value back.
    pub outlasts_finding: bool,
    /// The procedures that the step belongs to, the outermost first.
    pub procedures: Vec<&'static str>,
    /// The index of the runbook step that produced this step. The steps of one procedure share it, so they are shown or withheld together.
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
    /// The name of the action, as in `ACTION_KINDS`, such as `start`.
    pub name: &'static str,
    /// Labels of the nodes that the action is done to.
    pub nodes: Vec<Arc<str>>,
}

/// What a [`HostAction`] means for the other steps of its list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ActionEffect {
    /// Afterwards, the node runs and is connected.
    BringsBack,
    /// The action may start a server with its own files. Later steps cannot rely on that start.
    MayStart,
    /// The action leaves a copy of the files of a server.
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
    /// When to choose the last resort and what is lost by it, in Markdown.
    pub text: String,
    pub steps: Vec<MarkedStep>,
}

/// Whether the comment of a command begins with the mark `Caution:`.
pub fn is_caution(comment: &str) -> bool {
    comment.starts_with("Caution:")
}
