//! Carries out a plan: waits for one, asks, sends its commands, and decides again until the work is done.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use itertools::Itertools;
use tokio::time::sleep;

use crate::connection::OPEN_CONNECTIONS;
use crate::disks::{announce_tests, leave_out_tolerant, test_disks};
use crate::error::{RepairError, Result};
use crate::session::{PAUSE, Session};
use crate::terminal::Progress;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::formats::format_seconds;
use rce_operations::server_state::Reliance;
use rce_operations::topology::addresses::find_former_holder;
use rce_operations::topology::plan::{Decision, NodeCommand, Plan, Stop};
use rce_operations::topology::writers::{DiskTests, choose_tests, is_serving_primary, list_writers};

/// Time after which the commands of a plan are sent again. It is shorter than the five seconds after which a `CLUSTER FAILOVER`
/// expires.
pub(super) const REPEAT: Duration = Duration::from_secs(3);

/// The message if a later poll leads to another plan than the one that the person has agreed to.
pub(super) const CHANGED: &str = "The cluster has changed. Run the command again.";

/// How many polls in a row must show an obstacle before a plan fails. One is not enough, because a poll reads the nodes at different
/// moments and can show half of a change. It is also the number of failed sends after which a plan fails.
const CONFIRMATIONS: u32 = 3;

/// The most lines of commands that are printed, except in a dry run.
const PRINTED_COMMANDS: usize = 12;

/// Finds the id of a node that is expected to be down. The node that formerly had this address is preferred, because another server may
/// reply there by now.
pub(super) async fn find_absent(session: &Session, name: &str) -> Result<NodeId> {
    match find_former_holder(&session.view, name) {
        Some(id) => Ok(id),
        None => session.find(name).await,
    }
}

/// Waits for these nodes, and returns their ids.
pub(super) async fn wait_for_nodes(session: &mut Session, names: &[String]) -> Result<Vec<NodeId>> {
    let mut ids = Vec::new();
    for name in names {
        ids.push(session.wait_for_node(name).await?);
    }
    Ok(ids)
}

/// Waits for a plan, prints it, and asks the person. After an answer, it polls and decides again, because the cluster may have
/// changed. At last it tests the disks. Returns `None` if the work is done already.
pub(super) async fn agree<T: PartialEq>(
    session: &mut Session,
    decide: &impl AsyncFn(&Session) -> Result<Decision<T>>,
) -> Result<Option<Plan<T>>> {
    let Some(mut plan) = wait_for_plan(session, decide).await? else { return Ok(None) };

    let samples = plan
        .commands
        .iter()
        .dedup_by(|one, other| one.target == other.target && one.words[..2] == other.words[..2]);
    for command in samples.take(PRINTED_COMMANDS) {
        session.connect(&command.target).await?.check_permission(&command.words).await?;
    }

    let limit = if session.terminal.is_dry_run { usize::MAX } else { PRINTED_COMMANDS };
    let mut tests = plan_tests(session, &plan).await;
    let announcement = announce_tests(plan.announce(limit), &session.view, &tests);

    let has_asked = session.confirm(&announcement).await?;
    if has_asked {
        session.reach_cluster().await?;
        let Some(new) = wait_for_plan(session, decide).await? else { return Ok(None) };
        if new.terms != plan.terms {
            return Err(RepairError::refuse(CHANGED));
        }
        session.check_risks(&new.risks)?;
        plan = new;

        let announced = tests;
        tests = plan_tests(session, &plan).await;
        let mut further = tests.tested.iter().filter(|target| !announced.tested.contains(target));
        if further.any(|target| is_serving_primary(&session.view, target)) {
            return Err(RepairError::refuse(CHANGED));
        }
    }

    test_disks(session, &tests.tested).await?;
    for target in &tests.spared {
        session.watch_as_announced(target, Reliance::Process).await?;
    }
    Ok(Some(plan))
}

async fn plan_tests<T>(session: &Session, plan: &Plan<T>) -> DiskTests {
    let writers = leave_out_tolerant(session, list_writers(&session.view, plan)).await;
    choose_tests(&session.view, plan, writers)
}

/// Watches the servers that get these commands, so that the run fails if one of them does not keep what `reliance` names.
pub(super) async fn watch_receivers(
    session: &mut Session,
    commands: &[NodeCommand],
    reliance: Reliance,
) -> Result<()> {
    for command in commands {
        session.watch_as_announced(&command.target, reliance).await?;
    }
    Ok(())
}

async fn wait_for_plan<T>(
    session: &mut Session,
    decide: &impl AsyncFn(&Session) -> Result<Decision<T>>,
) -> Result<Option<Plan<T>>> {
    let limit = session.gossip_wait();
    let start = Instant::now();
    let mut printed = None;
    loop {
        let decision = decide(session).await?;
        let left = session.find_deadline(start, limit).saturating_duration_since(Instant::now());
        match decision {
            Ok(plan) => return Ok(Some(plan)),
            Err(Stop::Done(text)) => {
                session.print(text);
                return Ok(None);
            }
            Err(Stop::Wait(text)) if !left.is_zero() => {
                if printed.as_ref() != Some(&text) {
                    let left = format_seconds(left.as_secs_f64().ceil());
                    session.print(format!("Waiting up to {left}: {text}"));
                }
                printed = Some(text);
            }
            Err(Stop::Wait(text) | Stop::Refuse(text)) => return Err(RepairError::refuse(text)),
        }

        sleep(PAUSE).await;
        session.reach_cluster().await?;
    }
}

/// Sends commands in their order, and stops at the first error.
pub(super) async fn send(session: &mut Session, commands: &[NodeCommand]) -> Result<()> {
    let mut connections = BTreeMap::new();
    for command in commands {
        if connections.len() == OPEN_CONNECTIONS {
            connections.clear();
        }
        let server = match connections.entry(&command.target) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(place) => place.insert(session.connect(&command.target).await?),
        };
        server.call(&command.words).await?;
        session.has_changed = true;
    }
    Ok(())
}

/// How a plan is carried out.
pub(super) struct Attempts<'a> {
    /// Time after which the commands of the plan are sent again.
    pub(super) interval: Duration,
    /// Time after which the plan has failed. It begins again while a server loads its data.
    pub(super) limit: Duration,
    /// The sentences that are printed if the plan has not succeeded within `limit`.
    pub(super) failure: &'a str,
}

/// Sends the commands of a plan, and polls until the decision is that the work is done. Commands are sent again only if the
/// newest poll gives the same terms.
pub(super) async fn carry_out<T: PartialEq>(
    session: &mut Session,
    plan: &Plan<T>,
    attempts: Attempts<'_>,
    decide: &impl AsyncFn(&Session) -> Result<Decision<T>>,
) -> Result<()> {
    let mut start = Instant::now();
    let mut progress = Progress::new(session.terminal);
    let mut sent_at = None;
    let mut obstacles = 0;
    let mut errors = 0;

    loop {
        let mut reason = attempts.failure.to_owned();
        let mut obstacle = None;
        match decide(session).await? {
            Ok(new) if new.terms != plan.terms => obstacle = Some(CHANGED.to_owned()),
            Ok(new) if sent_at.is_none_or(|at: Instant| at.elapsed() >= attempts.interval) => {
                session.check_risks(&new.risks)?;
                if sent_at.is_none() {
                    // The time limit starts with the first send, because deciding can take long when keys are counted.
                    start = Instant::now();
                }
                sent_at = Some(Instant::now());
                match send_to_each(session, &new.commands).await {
                    Ok(()) => {}
                    Err(error) if error.needs_other_login() || attempts.interval >= attempts.limit => {
                        return Err(error);
                    }
                    Err(RepairError::ErrorReply { node, code, .. }) if code == "LOADING" => {
                        session.wait_for_server(&node, true).await?;
                    }
                    Err(error) if errors + 1 == CONFIRMATIONS => return Err(error),
                    Err(_) => errors += 1,
                }
            }
            Ok(_) => {}
            Err(Stop::Done(text)) => return session.conclude(text).await,
            Err(Stop::Wait(text)) => reason = text,
            Err(Stop::Refuse(text)) => obstacle = Some(text),
        }

        obstacles = if obstacle.is_some() { obstacles + 1 } else { 0 };
        let end = session.find_deadline(start, attempts.limit);
        if obstacles == CONFIRMATIONS || Instant::now() >= end {
            return Err(RepairError::Failed(obstacle.unwrap_or(reason)));
        }

        progress.wait_until(end, || "Waiting for the result".to_owned());
        sleep(PAUSE).await;
        session.look().await;
    }
}

/// Sends each server its commands, up to its first error. An error does not keep the other servers from getting theirs.
pub(super) async fn send_to_each(session: &mut Session, commands: &[NodeCommand]) -> Result<()> {
    let mut result = Ok(());
    for own in commands.chunk_by(|one, other| one.target == other.target) {
        result = result.and(send(session, own).await);
    }
    result
}

/// Agrees on a plan and carries it out, with the usual time limits. `reliance` is what its receivers must keep.
pub(super) async fn run_plan<T: PartialEq>(
    session: &mut Session,
    failure: &str,
    reliance: Reliance,
    decide: impl AsyncFn(&Session) -> Result<Decision<T>>,
) -> Result<()> {
    let Some(plan) = agree(session, &decide).await? else { return Ok(()) };
    watch_receivers(session, &plan.commands, reliance).await?;
    let attempts = Attempts { interval: REPEAT, limit: session.gossip_wait(), failure };
    carry_out(session, &plan, attempts, &decide).await
}
