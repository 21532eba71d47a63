//! The operation `promote`.

use std::sync::Arc;
use std::time::Duration;

use super::plans::{Attempts, REPEAT, agree, carry_out, find_absent};
use crate::error::{RepairError, Result};
use crate::hold::{ask_and_release, hold, release};
use crate::rejoin;
use crate::session::{NODE_WAIT, Session};
use rce_cluster::model::address::{Address, Target};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::Member;
use rce_cluster::model::plural::format_count;
use rce_operations::arguments::{Operation, Promote, Rejoin};
use rce_operations::holds::SyncSettings;
use rce_operations::nodes::parse_target;
use rce_operations::server_state::Reliance;
use rce_operations::topology::plan::{Decision, NodeCommand, Plan};
use rce_operations::topology::promote::{self, Method, Promotion, Request, Threat, require_votes};

pub(crate) async fn run(session: &mut Session, arguments: &Promote) -> Result<()> {
    let id = session.wait_for_node(&arguments.node).await?;
    let request = read_request(session, arguments, id).await?;
    let view = Arc::clone(&session.view);
    let primary = view.member(id).and_then(|node| view.primary_of(node));
    if let Some(target) = primary.filter(|primary| primary.has_hold()).and_then(Member::replies_at) {
        session.record_hold(target, true);
    }

    let decide = async |session: &Session| Ok(announce(session, id, &request));
    let plan = agree(session, &decide).await?;
    let newcomer = match &plan {
        Some(plan) => promote(session, id, &request, plan).await?,
        // The node is promoted already. But an earlier run or step may have left a hold on the server at the old primary's address.
        None => {
            let target = arguments.replaces.as_deref().and_then(parse_target);
            target.filter(|target| view.non_members.iter().any(|node| node.target == *target))
        }
    };

    if let Some(target) = newcomer {
        ask_and_release(session, &target, false).await?;
    }
    if request.is_emptied {
        let emptied =
            plan.filter(|plan| plan.terms.threat == Some(Threat::Emptied)).map(|plan| plan.terms.primary);
        merge_keys(session, id, emptied.or(request.replaces)).await?;
        session.watch_as_announced(&find_address(session, id)?, Reliance::Keys).await?;
    }

    if let slots @ 1.. = session.view.coverage.count_uncovered() {
        session.print(format!(
            "The cluster still has {} without a working primary.",
            format_count(slots, "slot")
        ));
    }
    Ok(())
}

async fn read_request(session: &Session, arguments: &Promote, id: NodeId) -> Result<Request> {
    let replaces = match &arguments.replaces {
        None => None,
        Some(name) => match find_absent(session, name).await {
            Ok(replaced) => Some(replaced),
            // The replaced primary may be forgotten by now, or have lost its address.
            Err(_) if session.view.member(id).is_some_and(Member::owns_slots) => None,
            Err(error) => return Err(error),
        },
    };
    Ok(Request { accepts_risk: session.terminal.accepts_risk, ..arguments.to_request(replaces) })
}

/// Decides on the promotion, and adds the holds, which the announcement must also show.
fn announce(session: &Session, id: NodeId, request: &Request) -> Decision<Promotion> {
    let view = &session.view;
    let mut plan = promote::decide(view, id, request)?;

    match &plan.terms.threat {
        None => require_votes(view, id, plan.terms.method)?,
        Some(Threat::Newcomer(address)) => {
            plan.summary += &format!(" Meanwhile, a server at {address} gets `repair hold`.");
        }
        Some(Threat::Emptied) => {
            for node in [id, plan.terms.primary].into_iter().filter_map(|id| view.member(id)) {
                let Some((target, now)) = node.replies_at().zip(SyncSettings::from_member(node)) else {
                    continue;
                };
                let commands = now.to_commands(now.to_held(view)).into_iter();
                plan.commands
                    .splice(0..0, commands.map(|words| NodeCommand { target: target.clone(), words }));
            }
            plan.summary +=
                " Both hold back their full syncs until `repair rejoin`, which this command runs, too.";
        }
    }
    Ok(plan)
}

/// Sets the holds, and promotes the node. If a new server at the old primary's address has got a hold, returns its address.
async fn promote(
    session: &mut Session,
    id: NodeId,
    request: &Request,
    plan: &Plan<Promotion>,
) -> Result<Option<Target>> {
    let terms = &plan.terms;
    let target = find_address(session, id)?;
    let mut newcomer = None;

    session.watch_as_announced(&target, Reliance::Keys).await?;
    if terms.method == Method::Handover && session.view.member(terms.primary).is_some_and(Member::is_up) {
        // If the primary fails during a handover, the replica is elected without the last writes.
        session.watch_as_announced(&find_address(session, terms.primary)?, Reliance::Process).await?;
    }
    session.check_watched().await?;

    match &terms.threat {
        None => {}
        Some(Threat::Newcomer(address)) => newcomer = hold_newcomer(session, address).await,
        Some(Threat::Emptied) => {
            for node in [terms.primary, id] {
                hold(session, &find_address(session, node)?).await?;
            }
        }
    }

    let decide = async |session: &Session| {
        Ok(promote::decide(&session.view, id, request).and_then(|mut new| {
            require_votes(&session.view, id, new.terms.method)?;
            // A server may have taken or left the old primary's address since the announcement. The announced threat is kept, so that
            // this does not count as a changed plan and stop the promotion.
            if new.terms.threat != Some(Threat::Emptied) {
                new.terms.threat.clone_from(&terms.threat);
            }
            Ok(new)
        }))
    };

    let attempts = match terms.method {
        // A handover is requested only once, because each request pauses the writes.
        Method::Handover => Attempts {
            interval: Duration::MAX,
            limit: NODE_WAIT,
            failure: "The handover has not happened, and the old primary still serves. The log of the replica has the reason.",
        },
        Method::Force | Method::Takeover => Attempts {
            interval: REPEAT,
            limit: session.topology_wait(),
            failure: "The replica was not elected. The logs of the other primaries have the reason, after \"Failover auth denied\".",
        },
    };

    session.set_failure_note(
        "failover",
        Some("A failover that was requested can still happen within five seconds.".to_owned()),
    );
    let result = carry_out(session, plan, attempts, &decide).await;
    session.set_failure_note("failover", None);

    if result.is_err() && terms.threat == Some(Threat::Emptied) {
        release_replica(session, id).await?;
    }
    result.map(|()| newcomer)
}

fn find_address(session: &Session, id: NodeId) -> Result<Target> {
    let target = session.view.member(id).and_then(Member::replies_at).cloned();
    target.ok_or_else(|| RepairError::Failed(format!("The cluster has no address for the node {id}.")))
}

/// Holds back the full syncs of the server at the former address of the primary, and returns that server. If the hold fails, the
/// run goes on without it, because the promotion is what saves the keys.
async fn hold_newcomer(session: &mut Session, address: &Address) -> Option<Target> {
    let target = session.access.translate(Target::Tcp(address.clone()));
    match hold(session, &target).await {
        Ok(()) => return Some(target),
        Err(RepairError::NoReply { .. }) => {}
        Err(error) => session.print(format!("Going on without a hold on {target}. {error}")),
    }
    None
}

/// Ends the hold of a node whose promotion has failed. It first waits until the last `CLUSTER FAILOVER` has expired, and keeps the hold
/// if the node is elected meanwhile.
async fn release_replica(session: &mut Session, id: NodeId) -> Result<()> {
    let late = session.wait_for("a late election", 2 * REPEAT, |view| {
        view.member(id).filter(|it| it.is_primary()).map(drop)
    });
    if late.await.is_none() && session.view.member(id).is_some_and(Member::is_up) {
        release(session, &find_address(session, id)?).await?;
    }
    Ok(())
}

/// Runs `rejoin` to save and restore the keys that clients have written to the emptied primary, and ends the holds of the shard. If
/// that node has failed meanwhile, the hold stays, so that no full sync deletes the keys in its files when it returns.
async fn merge_keys(session: &mut Session, id: NodeId, emptied: Option<NodeId>) -> Result<()> {
    let view = Arc::clone(&session.view);
    let Some(node) = view.member(id) else { return Ok(()) };
    let primary = view.primary_of(node).unwrap_or(node);
    let held = Vec::from_iter(view.followers(primary.id).filter(|replica| replica.has_hold()));

    if primary.has_hold() {
        let node = emptied.unwrap_or(held.first().unwrap_or(&primary).id);
        let rejoin = Rejoin {
            node: node.to_string(),
            file: None,
            primary: Some(primary.id.to_string()),
            no_restore: false,
        };
        session.set_way_forward([Operation::Rejoin(rejoin.clone())]);
        session.watch_as_announced(&find_address(session, node)?, Reliance::Keys).await?;
        session.conclude("").await?;
        rejoin::run(session, &rejoin).await?;
    }

    for target in held.into_iter().filter_map(Member::replies_at) {
        ask_and_release(session, target, false).await?;
    }
    Ok(())
}
