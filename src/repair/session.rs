//! One run of `repair`: the newest poll, the connections, the consent of the person, and what must be undone.

mod loads;
mod place;
mod proof;
mod rejoin_group;
mod shared_run;
mod side_files;
mod streams;
mod undo;
mod waits;
mod way_forward;

use std::sync::Arc;

use super::access::Access;
use super::connection::{Connection, Consent};
use super::error::{RepairError, Result};
use super::terminal::Terminal;
pub(super) use loads::Load;
use loads::Loads;
use proof::Watched;
pub(super) use proof::read_state;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::node_snapshot::NodeSnapshot;
use rce_config::Sources;
use rce_operations::arguments::{Operation, Repair};
use rce_operations::decision::{Announcement, Refusal};
use rce_operations::nodes::{find_node, parse_target, require_target};
pub(super) use rejoin_group::{NamedNode, RejoinGroup};
use shared_run::Share;
pub(super) use shared_run::SharedRun;
use side_files::SideFiles;
use undo::Leftovers;
pub(super) use waits::{NODE_WAIT, PAUSE};
use way_forward::write_access_flags;

pub(super) struct Session {
    pub(super) access: Access,
    pub(super) terminal: Terminal,
    /// The newest poll.
    pub(super) view: Arc<ClusterView>,
    /// The first poll in which a node replied. It shows which nodes and roles the arguments referred to, even after a failover.
    first_view: Arc<ClusterView>,
    /// The poll on which the announcement is based.
    pub(super) announced: Arc<ClusterView>,
    /// Whether the person has agreed to changes. Once that is so, a nested operation neither prints its commands nor asks again.
    consent: Consent,
    /// The text of the announcement that the person has agreed to. If the run starts again with another login, the same text is not
    /// asked about again.
    agreed: String,
    /// Whether a server may have changed, or keys have passed through standard input or output. After that, the run cannot start again
    /// with another login.
    pub(super) has_changed: bool,
    leftovers: Leftovers,
    watched: Watched,
    loads: Loads,
    /// Whether a watched server has failed, restarted, changed its role or lost its keys.
    is_disturbed: bool,
    files: SideFiles,
    /// The parsed command line of this run. `way_forward` has the operations that would finish its work if it failed now.
    command: Repair,
    way_forward: Vec<Operation>,
    /// The text that is printed in place of `way_forward`, if a person must do more than run commands.
    manual_way: Option<String>,
    /// The `cluster-node-timeout` in milliseconds that the operations in `way_forward` need, if a huge key demands a higher one.
    needed_node_timeout: Option<u64>,
    /// The flags for the access to the cluster, which the operations in `way_forward` need, too.
    access_flags: Vec<String>,
    /// What connects this call to the other calls of a run with `--each`; `None` for a single call.
    share: Option<Share>,
    /// The nodes of all calls, if this call is a part of `rejoin --each`.
    pub(super) rejoin_group: Option<Arc<RejoinGroup>>,
}

impl Session {
    pub(super) fn new(command: &Repair, sources: &Sources, access: Access) -> Self {
        Self {
            access,
            terminal: Terminal::new(command),
            view: Arc::default(),
            first_view: Arc::default(),
            announced: Arc::default(),
            consent: Consent::default(),
            agreed: String::new(),
            has_changed: false,
            leftovers: Leftovers::default(),
            watched: Watched::new(),
            loads: Loads::default(),
            is_disturbed: false,
            files: SideFiles::default(),
            command: command.clone(),
            way_forward: vec![command.operation.clone()],
            manual_way: None,
            needed_node_timeout: None,
            access_flags: write_access_flags(command, sources),
            share: None,
            rejoin_group: None,
        }
    }

    pub(super) fn print(&self, text: impl AsRef<str>) {
        self.terminal.print(text.as_ref());
    }

    /// Polls the cluster, with all settings and node tables. The view has no members if no node replies.
    pub(super) async fn look(&mut self) -> Arc<ClusterView> {
        self.view = self.poll().await;
        self.follow_loads();
        if self.first_view.count_reachable() == 0 {
            self.first_view = Arc::clone(&self.view);
        }
        Arc::clone(&self.view)
    }

    /// Whether the primary of a node had a hold when the run began.
    pub(super) fn had_hold_for(&self, id: NodeId) -> bool {
        let primary = self.first_view.member(id).and_then(|node| self.first_view.primary_of(node));
        primary.is_some_and(Member::has_hold)
    }

    /// Finds the id of the member with this name. If no member matches, the name may be another address of a member, so the server
    /// there is queried with `CLUSTER MYID`.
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

    /// What the server at this address has replied in the newest poll.
    pub(super) fn find_snapshot(&self, target: &Target) -> Option<&NodeSnapshot> {
        self.view.snapshots().find(|snapshot| snapshot.target == *target)
    }

    pub(super) async fn connect(&self, target: &Target) -> Result<Connection> {
        Connection::open(&self.access.create_connector(target, true), target, self.consent.clone()).await
    }

    /// Connects to a member of the newest poll.
    pub(super) async fn connect_to(&self, id: NodeId) -> Result<Connection> {
        let member = self.view.member(id).ok_or_else(|| Refusal::UnknownNode(id.to_string()))?;
        self.connect(&require_target(member)?).await
    }

    /// Prints an announcement and asks, unless the person has agreed already. Returns whether it has waited for an answer, in which
    /// case the caller must poll again. Returns an error in a dry run, and for a risk that the person has not accepted.
    pub(super) async fn confirm(&mut self, announcement: &Announcement) -> Result<bool> {
        self.check_risks(&announcement.risks)?;
        if self.consent.is_given() {
            return Ok(false);
        }

        self.announced = Arc::clone(&self.view);
        let text = announcement.to_string();
        if text != self.agreed {
            if !self.view.members.is_empty() {
                self.print(format!("Cluster: {}.", self.describe_cluster()));
            }
            self.print(&text);
            self.ask_to_go_on().await?;
            self.agreed = text;
        }

        self.consent.set(true);
        Ok(self.terminal.is_interactive())
    }

    /// Refuses these risks, unless the person has accepted them.
    pub(super) fn check_risks(&self, risks: &[String]) -> Result<()> {
        if risks.is_empty() || self.terminal.accepts_risk {
            return Ok(());
        }
        Err(Refusal::Risk(risks.join(" ")).into())
    }

    /// Replaces the configured login before the announcement if that login may only monitor. Returns whether the login has changed.
    pub(super) async fn log_in_first(&mut self) -> bool {
        let changes_nothing =
            self.terminal.is_dry_run || matches!(self.command.operation, Operation::Wait(_));
        if changes_nothing || !self.terminal.is_interactive() || !self.access.uses_configured_login() {
            return false;
        }
        let Some(member) = self.view.any_replying_member() else { return false };
        let Ok(server) = self.connect_to(member.id).await else { return false };
        let error = RepairError::MonitoringLogin { node: server.target.clone() };
        let can_only_monitor = server.probe_for_monitoring_login().await;
        if !can_only_monitor {
            return false;
        }

        self.change_login(&error).await
    }

    /// Finds another login after this error, if nothing has changed. Returns whether there is one.
    pub(super) async fn find_other_login(&mut self, error: &RepairError) -> bool {
        if self.has_changed || !self.change_login(error).await {
            return false;
        }
        self.consent.set(false);
        self.watched.clear();
        true
    }
}
