//! One run of `repair`: the newest poll, the connections, the consent of the person, and what must be undone.

mod undo;
mod waits;

use std::sync::Arc;

use super::access::Access;
use super::connection::Connection;
use super::error::{RepairError, Result};
use super::terminal::Terminal;
use crate::config::Secret;
use crate::model::address::Target;
use crate::model::cluster_nodes::NodeId;
use crate::model::cluster_view::ClusterView;
use crate::repair_plan::decision::{Announcement, Refusal};
use crate::repair_plan::nodes::{find_node, parse_target, require_target};
use crate::run::output::print_error;
use undo::Leftovers;
pub(super) use waits::{NODE_WAIT, PAUSE};

/// The state of one run.
pub(super) struct Session {
    pub(super) access: Access,
    pub(super) terminal: Terminal,
    /// The newest poll.
    pub(super) view: Arc<ClusterView>,
    /// Whether the person has agreed. An operation that is part of another one then neither prints its commands nor asks.
    has_consent: bool,
    /// Whether anything may have changed. Another login is only asked for before that.
    pub(super) has_changed: bool,
    leftovers: Leftovers,
}

impl Session {
    pub(super) fn new(access: Access, terminal: Terminal) -> Self {
        Self {
            access,
            terminal,
            view: Arc::default(),
            has_consent: false,
            has_changed: false,
            leftovers: Leftovers::default(),
        }
    }

    /// Prints a line.
    pub(super) fn print(&self, text: impl AsRef<str>) {
        self.terminal.print(text.as_ref());
    }

    /// Polls the cluster, with all settings and node tables. The view has no members if no node replies.
    pub(super) async fn look(&mut self) -> Arc<ClusterView> {
        self.view = self.access.poll(&self.view).await;
        Arc::clone(&self.view)
    }

    /// The id of the member with this name. Another name of its host is recognised by the id that the server reports.
    pub(super) async fn find(&self, name: &str) -> Result<NodeId> {
        let refusal = match find_node(&self.view, name) {
            Ok(member) => return Ok(member.id),
            Err(refusal) => refusal,
        };
        let reported = async {
            let mut server = self.connect(&parse_target(name)?).await.ok()?;
            NodeId::parse(server.call(&["CLUSTER", "MYID"]).await.ok()?.bytes()?)
        };
        Ok(reported.await.filter(|id| self.view.member(*id).is_some()).ok_or(refusal)?)
    }

    /// Connects to a server, and logs in.
    pub(super) async fn connect(&self, target: &Target) -> Result<Connection> {
        Connection::open(&self.access.create_connector(target, true), target).await
    }

    /// Connects to a member of the newest poll.
    pub(super) async fn connect_to(&self, id: NodeId) -> Result<Connection> {
        let member = self.view.member(id).ok_or_else(|| Refusal::UnknownNode(id.to_string()))?;
        self.connect(&require_target(member)?).await
    }

    /// Prints an announcement and asks, unless the person has agreed already. Returns whether it has waited for a person, so that
    /// the caller must look again. A dry run ends here.
    pub(super) async fn confirm(&mut self, announcement: &Announcement) -> Result<bool> {
        if self.has_consent {
            return Ok(false);
        }
        self.print(announcement.to_string());
        self.terminal.ask("Go on?").await?;
        self.has_consent = true;
        Ok(self.terminal.is_interactive())
    }

    /// Asks for another login after this error, if a person can answer and nothing has changed. Returns whether there is one.
    pub(super) async fn ask_for_login(&mut self, error: &RepairError) -> bool {
        if self.has_changed || !self.terminal.is_interactive() {
            return false;
        }
        print_error(error.to_string().lines().next().unwrap_or_default());
        let Some((username, password)) = self.terminal.ask_for_login().await else { return false };
        self.access.set_login(username, Secret::Value(password));
        self.has_consent = false;
        true
    }
}
