//! Waits for the cluster, for a node and for a result. Each wait ends.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Session;
use super::loads::{Load, Loads};
use crate::connection::Connection;
use crate::error::{RepairError, Result};
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::formats::{format_bytes, join_first};
use rce_cluster::model::info::Info;
use rce_operations::decision::Refusal;
use rce_operations::nodes::{find_target, is_host_name, parse_target};

/// How long a server that was just started may take to reply, or to load more of its data.
pub(crate) const NODE_WAIT: Duration = Duration::from_secs(15);

/// Time between two polls while waiting for something.
pub(crate) const PAUSE: Duration = Duration::from_millis(250);

/// What to try if a node that was just started does not reply.
const EXITS_AT_START: &str =
    "If the server exits at its start, read its log. The usual causes are a full disk and a damaged AOF.";

impl Session {
    /// How long to wait for a change of the topology. It covers four node timeouts, after which a failed election is repeated.
    pub(crate) fn topology_wait(&self) -> Duration {
        Duration::from_secs_f64(4.0 * self.view.node_timeout()) + NODE_WAIT
    }

    /// How long nodes may take to flag a dead node, or to clear the flag of one that has returned.
    pub(crate) fn gossip_wait(&self) -> Duration {
        Duration::from_secs_f64(2.0 * self.view.node_timeout()) + NODE_WAIT
    }

    /// Polls until a node replies.
    pub(crate) async fn reach_cluster(&mut self) -> Result<Arc<ClusterView>> {
        let end = Instant::now() + NODE_WAIT;
        let mut progress = Progress::new(self.terminal);
        loop {
            let view = self.look().await;
            if view.has_reply() || view.members.iter().any(|member| member.info().is_some()) {
                return Ok(view);
            }

            if let Some(seed) = view.failed_seeds.iter().find(|seed| is_about_login(&seed.error)) {
                return Err(RepairError::from_query(&seed.target, seed.error.clone()));
            }
            let is_lasting =
                |error: &QueryError| matches!(error, QueryError::Unsupported(_) | QueryError::Tls(_));
            if Instant::now() >= end || view.query_errors.iter().all(is_lasting) {
                let errors = view.failed_seeds.iter().map(|seed| format!("{}: {}", seed.target, seed.error));
                let causes = view.failed_seeds.iter().map(|seed| seed.cause);
                let advice = causes.filter(|cause| cause.is_tls_setup_failure()).find_map(ErrorCause::advice);
                let advice = advice.map(|text| format!("\nTo connect, {text}")).unwrap_or_default();
                return Err(RepairError::Unreachable(join_first(errors, 3) + &advice));
            }

            progress.wait_until(end, || "Waiting for a node to reply".to_owned());
            sleep(PAUSE).await;
        }
    }

    /// Polls until `find` has a result; `None` if it has none within the limit. `what` follows "Waiting for".
    pub(crate) async fn wait_for<T>(
        &mut self,
        what: &str,
        limit: Duration,
        find: impl FnMut(&ClusterView) -> Option<T>,
    ) -> Option<T> {
        self.wait_with_pauses(what, limit, PAUSE, find).await
    }

    /// Polls until `find` has a result, with `pause` between two polls; `None` if there is no result within `limit`.
    pub(crate) async fn wait_with_pauses<T>(
        &mut self,
        what: &str,
        limit: Duration,
        pause: Duration,
        mut find: impl FnMut(&ClusterView) -> Option<T>,
    ) -> Option<T> {
        let start = Instant::now();
        let mut progress = Progress::new(self.terminal);
        loop {
            let found = find(&*self.look().await);
            let end = self.find_deadline(start, limit);
            if found.is_some() || Instant::now() >= end {
                return found;
            }
            progress.wait_until(end, || format!("Waiting for {what}"));
            sleep(pause).await;
        }
    }

    /// Waits until the member with this name replies and has loaded its data. The newest poll then shows it. Fails with
    /// [`RepairError::NoReply`] if it stays away.
    pub(crate) async fn wait_for_node(&mut self, name: &str) -> Result<NodeId> {
        let mut wait = LoadingWait::new(self);
        loop {
            let id = match self.find(name).await {
                Ok(id) => id,
                // A server that was just started at a new address is not in the node tables yet.
                Err(RepairError::Refused(Refusal::UnknownNode(_)))
                    if (parse_target(name).is_some() || self.may_be_new_pod(name))
                        && wait.pause_before_retry(&self.loads, name, None).await =>
                {
                    self.look().await;
                    continue;
                }
                Err(error) => return Err(error),
            };

            let view = Arc::clone(&self.view);
            let member = view.member(id);
            if member.is_some_and(|member| member.is_up() && !member.is_loading()) {
                return Ok(id);
            }

            let reason = member.and_then(Member::query_error).cloned();
            if reason.as_ref().is_some_and(is_about_login)
                || !wait.pause_before_retry(&self.loads, name, member.and_then(Member::info)).await
            {
                let target = member.and_then(Member::replies_at).cloned().or(parse_target(name));
                let target = target.unwrap_or_else(|| Target::Unix(name.into()));
                let reason = reason
                    .unwrap_or_else(|| QueryError::Connect("the node is not at its address".to_owned()));
                self.set_failure_note(
                    "start",
                    matches!(reason, QueryError::Connect(_)).then(|| EXITS_AT_START.to_owned()),
                );
                return Err(RepairError::from_query(&target, reason));
            }
            self.look().await;
        }
    }

    /// Whether `name` may be a pod whose member has no known pod name yet. DNS has the name of a pod only when the pod is ready, so
    /// such a name is worth waiting for.
    fn may_be_new_pod(&self, name: &str) -> bool {
        is_host_name(name)
            && self.view.has_pods()
            && !self.view.members.iter().all(|it| self.view.pod_of(it).is_some())
    }

    /// Waits for a server as [`Self::wait_for_server`] does. `name` is an address or the name of a member.
    pub(crate) async fn wait_for_named_server(&mut self, name: &str, needs_data: bool) -> Result<Connection> {
        if parse_target(name).is_none() && !self.view.has_reply() {
            self.reach_cluster().await?;
        }
        self.wait_for_server(&find_target(&self.view, name)?, needs_data).await
    }

    /// Connects to a server that may just have been started, whether or not it is a member. With `needs_data` it also waits until the
    /// server has loaded its data.
    pub(crate) async fn wait_for_server(&self, target: &Target, needs_data: bool) -> Result<Connection> {
        self.wait_for_connection(target, needs_data, async |session| session.connect(target).await).await
    }

    /// Waits for a server as [`Self::wait_for_server`] does, but opens the connection with `connect`.
    pub(crate) async fn wait_for_connection(
        &self,
        target: &Target,
        needs_data: bool,
        connect: impl AsyncFn(&Self) -> Result<Connection>,
    ) -> Result<Connection> {
        let mut wait = LoadingWait::new(self);
        loop {
            let attempt = async {
                let mut server = connect(self).await?;
                Ok((server.read_info().await?, server))
            };
            let (info, error) = match attempt.await {
                Ok((info, server)) if !needs_data || info.text("loading") != Some("1") => return Ok(server),
                Ok((info, _)) => {
                    (Some(info), RepairError::Failed(format!("{target} does not finish loading its data.")))
                }
                Err(error @ RepairError::NoReply { .. }) => (None, error),
                Err(error) => return Err(error),
            };
            if !wait.pause_before_retry(&self.loads, &target.to_string(), info.as_ref()).await {
                return Err(error);
            }
        }
    }
}

fn is_about_login(error: &QueryError) -> bool {
    matches!(error, QueryError::Auth(_) | QueryError::Denied(_))
}

/// The deadline for a server that is starting. It is extended whenever the server has loaded more of its data.
struct LoadingWait {
    end: Instant,
    load: Load,
    progress: Progress,
}

impl LoadingWait {
    fn new(session: &Session) -> Self {
        Self {
            end: Instant::now() + NODE_WAIT,
            load: Load::default(),
            progress: Progress::new(session.terminal),
        }
    }

    /// Pauses, and returns whether to try again. `info` is the reply of the server, if there was one.
    async fn pause_before_retry(&mut self, loads: &Loads, name: &str, info: Option<&Info>) -> bool {
        let has_advanced = info.is_some_and(|info| self.load.advance(info));
        if has_advanced {
            self.end = Instant::now() + NODE_WAIT;
            loads.record_progress();
        }

        match info.and_then(|info| info.unsigned("loading_loaded_bytes")) {
            Some(bytes) => {
                let total = info.and_then(|info| info.unsigned("loading_total_bytes")).unwrap_or(0);
                self.progress.advance(bytes, total, || format!("{name} has loaded {}", format_bytes(bytes)));
            }
            None => self.progress.wait_until(self.end, || format!("Waiting for {name} to reply")),
        }
        sleep(PAUSE).await;
        Instant::now() < self.end
    }
}
