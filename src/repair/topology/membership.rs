//! The operations `forget` and `meet`.

use std::cell::Cell;
use std::time::{Duration, Instant};

use super::plans::{Attempts, REPEAT, agree, carry_out, find_absent, run_plan, wait_for_nodes};
use super::servers::read_server;
use crate::error::{RepairError, Result};
use crate::session::{PAUSE, Session};
use rce_operations::arguments::{Forget, Meet};
use rce_operations::decision::Refusal;
use rce_operations::nodes::find_target;
use rce_operations::server_state::Reliance;
use rce_operations::topology::plan::Stop;
use rce_operations::topology::{forget, meet};

/// How long `meet` keeps trying. It exceeds the minute for which a node ignores a peer after `CLUSTER FORGET`.
const BAN_WAIT: Duration = Duration::from_secs(70);

pub(crate) async fn run_forget(session: &mut Session, arguments: &Forget) -> Result<()> {
    let on = wait_for_nodes(session, &arguments.on).await?;
    let mut ids = Vec::new();
    for name in &arguments.nodes {
        match find_absent(session, name).await {
            Ok(id) => ids.push(id),
            Err(RepairError::Refused(Refusal::UnknownNode(_))) => {
                session.print(format!("No node lists {name}."));
            }
            Err(error) => return Err(error),
        }
    }

    if ids.is_empty() {
        return Ok(());
    }
    let decide = async |session: &Session| Ok(forget::decide(&session.view, &ids, &on));
    run_plan(session, "Some nodes still list the entry.", Reliance::Process, decide).await
}

pub(crate) async fn run_meet(session: &mut Session, arguments: &Meet) -> Result<()> {
    let guide = find_target(&session.view, &arguments.guide)?;
    let mut targets = Vec::new();
    for name in &arguments.nodes {
        targets.push(find_target(&session.view, name)?);
    }

    for target in [&guide].into_iter().chain(&targets) {
        session.wait_for_server(target, true).await?;
    }
    session.look().await;

    let decide = async |session: &Session| {
        let guide = read_server(session, &guide).await?;
        let mut nodes = Vec::new();
        let mut filled = Vec::new();
        for target in &targets {
            nodes.push(read_server(session, target).await?);
        }
        if !arguments.as_replica {
            return Ok(meet::decide(&session.view, &guide, &nodes));
        }

        for node in &nodes {
            let keyspace = session.connect(&node.target).await?.call_for_text(&["INFO", "keyspace"]).await?;
            if keyspace.contains(":keys=") {
                filled.push(node.id);
            }
        }
        Ok(meet::decide_as_replicas(&session.view, &guide, &nodes, &filled))
    };
    let Some(plan) = agree(session, &decide).await? else { return Ok(()) };

    for target in &targets {
        session.watch_as_announced(target, Reliance::Process).await?;
    }
    session
        .watch_as_announced(
            &guide,
            if arguments.as_replica { Reliance::RoleAndKeys } else { Reliance::Process },
        )
        .await?;

    let failure = "Not all nodes reach each other. Check that their cluster bus ports are open, and announced correctly.";
    // Since Redis 7.2, pings spread the ban on a forgotten node, so the cluster can drop a node again just after it has joined. A new
    // node must therefore stay known for half the node timeout, within which each peer pings.
    let table = read_server(session, &guide).await?.rows;
    let is_new = |target| {
        let member = session.view.members.iter().find(|member| member.replies_at() == Some(target));
        member.is_some_and(|member| table.iter().all(|row| row.id != member.id))
            || session.view.non_members.iter().any(|node| node.target == *target)
    };
    // For known nodes, one short pause is enough. It forces one more poll, which shows replicas that still connect to an old address.
    let ping_time = Duration::from_secs_f64(session.view.node_timeout() / 2.0 + 1.0);
    let proof = if targets.iter().any(is_new) { ping_time } else { PAUSE };

    let met_at = Cell::new(None);
    let decide_lastingly = async |session: &Session| {
        let decision = decide(session).await?;
        if !matches!(decision, Err(Stop::Done(_))) {
            met_at.set(None);
        } else if met_at.get().is_none() {
            met_at.set(Some(Instant::now()));
        }

        let is_recent = met_at.get().is_some_and(|at| at.elapsed() < proof);
        Ok(if is_recent { Err(Stop::Wait(failure.to_owned())) } else { decision })
    };

    carry_out(
        session,
        &plan,
        Attempts { interval: REPEAT, limit: BAN_WAIT + proof, failure },
        &decide_lastingly,
    )
    .await
}
