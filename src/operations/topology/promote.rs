//! Decides whether and how a replica is promoted. The method follows from the flags and the state of the primary. If it does not work, no
//! stronger method, such as a takeover, is tried.

mod epochs;
mod risks;

use super::addresses::find_correcting_meeting;
use super::plan::{Decision, NodeCommand, Plan, Stop, find_member, find_replying};
use super::requirements::{require_agreement, require_connected, require_gone};
use epochs::{find_tied_primary, write_bumps};
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::plural::format_count;
use rce_cluster::shard::{
    KeyShortage, Liveness, Votes, find_key_shortage, find_liveness, find_root, has_missed_promotion,
    is_serving,
};
use risks::{judge_handover, judge_replacement};

/// The arguments of `repair promote`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request {
    /// `--replaces`
    pub replaces: Option<NodeId>,
    /// `--min-keys`
    pub min_keys: Option<u64>,
    /// `--primary-is-gone`
    pub is_gone: bool,
    /// `--primary-is-emptied`
    pub is_emptied: bool,
    /// `--primary-is-blocked`
    pub is_blocked: bool,
    /// `--without-election`
    pub skips_election: bool,
    /// `--accept-risk`
    pub accepts_risk: bool,
}

impl Request {
    pub const PLAIN: Self = Self {
        replaces: None,
        min_keys: None,
        is_gone: false,
        is_emptied: false,
        is_blocked: false,
        skips_election: false,
        accepts_risk: false,
    };

    /// Whether the request asks for more than a handover.
    pub(crate) fn claims_fault(&self) -> bool {
        self.replaces.is_some() || self.is_gone || self.is_emptied || self.is_blocked || self.skips_election
    }

    /// The flags of the request as words, except for flags that name a node or belong to all operations.
    pub fn to_flags(self) -> Vec<String> {
        let flags = [
            ("--primary-is-gone", self.is_gone),
            ("--without-election", self.skips_election),
            ("--primary-is-emptied", self.is_emptied),
            ("--primary-is-blocked", self.is_blocked),
        ];
        let set = flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned());
        set.chain(self.min_keys.map(|keys| format!("--min-keys {keys}"))).collect()
    }
}

/// The form of `CLUSTER FAILOVER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// The primary takes part, so no write is lost.
    Handover,
    /// An election without the primary.
    Force,
    /// No election.
    Takeover,
}

/// A server from which the replica could get a full sync before its promotion, and so lose its keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Threat {
    /// The replica's primary, which has lost its keys.
    Emptied,
    /// Whichever server replies at this former address of the replica's primary.
    Newcomer(Address),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Promotion {
    pub primary: NodeId,
    pub method: Method,
    /// The server whose full syncs are held back first.
    pub threat: Option<Threat>,
}

/// Decides how to promote a node. It is done when all connected nodes list the node as the owner of its slots.
pub fn decide(view: &ClusterView, id: NodeId, request: &Request) -> Decision<Promotion> {
    let (node, target) = find_replying(view, id)?;
    if node.is_primary() {
        return match find_tied_primary(view, node) {
            Some(primary) if find_newer_owner(view, node, node).is_none() => {
                finish_takeover(view, node, primary, request)
            }
            _ => Err(examine_primary(view, node, request)),
        };
    }

    let primary = find_replaced(view, node, request)?;
    let (method, threat) = choose_method(view, node, primary, request)?;
    require_keys(node, method, request)?;
    if has_missed_promotion(node, primary) {
        return Err(Stop::Refuse(format!(
            "{node} has missed the promotion of {primary}, and so cannot replace it. Keep its keys with `repair save {node} FILE`, \
             and then start {primary}."
        )));
    }

    let mut commands = Vec::new();
    if node.primary != Some(primary.id) {
        commands.push(NodeCommand::new(target, "CLUSTER REPLICATE").with(primary.id));
    }
    let (line, how) = match method {
        Method::Handover => ("CLUSTER FAILOVER", "by a handover"),
        Method::Force => ("CLUSTER FAILOVER FORCE", "by an election"),
        Method::Takeover => ("CLUSTER FAILOVER TAKEOVER", "without an election"),
    };

    // After a restart at a new address, the promoted node would send new clients to its old address. A `CLUSTER MEET` corrects that first.
    if method == Method::Handover {
        commands.extend(find_correcting_meeting(view, node));
    }
    commands.push(NodeCommand::new(target, line));

    let keys = format_count(node.count_shard_keys().unwrap_or(0), "key");
    let effect = match method {
        Method::Handover => " Writes wait for about a second.",
        Method::Force => "",
        Method::Takeover => " If both then have the same epoch, up to three nodes get CLUSTER BUMPEPOCH.",
    };
    let summary = format!("{node} ({keys}) replaces {primary} {how}.{effect}");
    let mut plan = Plan::new(summary, commands, Promotion { primary: primary.id, method, threat });
    match method {
        Method::Handover => judge_handover(view, node, primary, request, &mut plan)?,
        Method::Force | Method::Takeover => judge_replacement(view, node, primary, &mut plan)?,
    }
    Ok(plan)
}

/// Checks that the node is connected and, unless the method is a takeover, that enough primaries can vote for it. This is separate from
/// [`decide`], because the keys of a replica must be protected even if it cannot be promoted yet.
pub fn require_votes(view: &ClusterView, id: NodeId, method: Method) -> Result<(), Stop> {
    let node = find_member(view, id)?;
    require_connected(view, node)?;
    if method == Method::Takeover || Votes::for_replica(view, node).has_quorum() {
        return Ok(());
    }
    Err(Stop::Refuse(format!(
        "Too few primaries can vote for {node}. Bring them back, or add --without-election if its primary is gone."
    )))
}

/// Decides how to finish the promotion of a node that has the same epoch as the primary which it replaces.
fn finish_takeover(
    view: &ClusterView,
    node: &Member,
    primary: &Member,
    request: &Request,
) -> Decision<Promotion> {
    let tie =
        format!("{node} has the same epoch as {primary}, so other nodes do not accept it as the owner.");
    if !request.skips_election || request.replaces.is_some_and(|id| id != primary.id) {
        return Err(Stop::Refuse(format!(
            "{tie} Run `repair promote {node} --replaces {primary} --without-election`."
        )));
    }
    if !(request.is_blocked && primary.is_busy()) {
        require_gone(view, primary, request.is_gone, "--primary-is-gone")?;
    }
    require_keys(node, Method::Takeover, request)?;

    let terms = Promotion { primary: primary.id, method: Method::Takeover, threat: None };
    let mut plan = Plan::new(format!("{tie} It gets a higher epoch."), write_bumps(view, node)?, terms);
    plan.cautions
        .push(format!("Writes that only {primary} has are lost: it deletes its keys when it rejoins."));
    Ok(plan)
}

fn examine_primary(view: &ClusterView, node: &Member, request: &Request) -> Stop {
    if let Some(successor) = find_newer_owner(view, node, node) {
        return Stop::Wait(format!("{node} has not learned yet that {successor} has its slots."));
    }
    let replaced = request.replaces.filter(|id| *id != node.id).and_then(|id| view.member(id));
    if let Some(other) = replaced.filter(|other| other.owns_slots() && !node.owns_slots()) {
        return Stop::Refuse(format!("{node} is a primary without slots, and no replica of {other}."));
    }
    match require_connected(view, node).and_then(|()| require_agreement(view, node, &node.slots)) {
        Ok(()) => Stop::Done(format!("{node} is the primary of {}.", format_count(node.slots.len(), "slot"))),
        Err(stop) => stop,
    }
}

/// Finds a primary with a higher epoch that owns slots which the node table of `viewer` still lists under `primary`.
fn find_newer_owner<'a>(view: &'a ClusterView, viewer: &Member, primary: &Member) -> Option<&'a Member> {
    let row = viewer.row_of(primary.id)?;
    let mut others = view.owners().filter(|other| other.id != primary.id);
    others.find(|other| other.config_epoch > row.config_epoch && !other.slots.is_disjoint(&row.slots))
}

/// Finds the primary that `node` would replace. Stops if the node table of `node` is outdated, because the promotion would then take slots
/// from a working primary.
fn find_replaced<'a>(view: &'a ClusterView, node: &'a Member, request: &Request) -> Result<&'a Member, Stop> {
    let Some(primary) = find_root(view, node).filter(|root| root.owns_slots()).or(view.primary_of(node))
    else {
        return Err(Stop::Refuse(format!("{node} does not know its primary.")));
    };
    if let Some(successor) = find_newer_owner(view, node, primary) {
        return Err(Stop::Wait(format!(
            "{node} has not learned yet that {successor} has slots of {primary}."
        )));
    }

    let Some(named) = request.replaces.filter(|id| *id != primary.id) else { return Ok(primary) };
    let named = find_member(view, named)?;
    if named.owns_slots() || !primary.owns_slots() {
        return Err(Stop::Refuse(format!("{node} is a replica of {primary}, not of {named}.")));
    }

    // For the replica of a replica, a call can name either the owner or the node in between.
    if node.primary == Some(named.id) && find_liveness(view, primary) != Liveness::Replying {
        return Ok(primary);
    }

    let is_emptied = find_key_shortage(primary, node) == Some(KeyShortage::Emptied);
    Err(match find_liveness(view, primary) {
        Liveness::Replying if is_emptied => Stop::Refuse(format!(
            "{primary} has taken over from {named}, but has far fewer keys than {node}. Run `repair hold {primary}` now."
        )),
        Liveness::Replying => {
            Stop::Done(format!("{primary} has taken over from {named}. {node} is its replica."))
        }
        _ => Stop::Refuse(format!(
            "{primary} has taken over from {named}, and does not work either. Name it with --replaces."
        )),
    })
}

fn choose_method(
    view: &ClusterView,
    node: &Member,
    primary: &Member,
    request: &Request,
) -> Result<(Method, Option<Threat>), Stop> {
    let forced = if request.skips_election { Method::Takeover } else { Method::Force };
    if !primary.owns_slots() {
        let refusal = format!("{primary} owns no slots, so {node} gets no votes. Add --without-election.");
        return if request.skips_election { Ok((forced, None)) } else { Err(Stop::Refuse(refusal)) };
    }

    match find_liveness(view, primary) {
        Liveness::Busy if request.is_blocked => Ok((forced, None)),
        Liveness::Replying if node.primary != Some(primary.id) => Err(Stop::Refuse(format!(
            "{node} is no direct replica of {primary}, which works. Keep its keys with `repair save {node} FILE`. Then send it \
                 `CLUSTER REPLICATE {}`, which replaces its keys by those of {primary}.",
            primary.id
        ))),
        Liveness::Replying | Liveness::CutOff
            if request.is_emptied && find_key_shortage(primary, node).is_some() =>
        {
            Ok((forced, Some(Threat::Emptied)))
        }
        Liveness::Replying if request.is_blocked && refuses_without_reason(view, node, primary) => {
            Ok((forced, None))
        }
        Liveness::Replying => require_handover(node, primary, request).map(|()| (Method::Handover, None)),
        // A handover needs no connection from here to the primary. It fails without harm if the primary does not take part.
        Liveness::SeenByPeers | Liveness::Unreadable if node.is_link_up() && !request.claims_fault() => {
            Ok((Method::Handover, None))
        }
        _ => {
            require_gone(view, primary, request.is_gone, "--primary-is-gone")?;
            let address = if primary.has_its_address() { None } else { node.called_address() };
            Ok((forced, address.map(Threat::Newcomer)))
        }
    }
}

/// Whether a primary refuses commands although all slots have a working owner and its replica is linked. If a slot had no owner,
/// the replica would refuse commands after its promotion, too.
fn refuses_without_reason(view: &ClusterView, node: &Member, primary: &Member) -> bool {
    !is_serving(primary) && node.is_link_up() && view.coverage.count_uncovered() == 0
}

/// Succeeds if a primary that replies can hand over, and no flag claims that it is broken.
fn require_handover(node: &Member, primary: &Member, request: &Request) -> Result<(), Stop> {
    let counts = format!(
        "{primary} has {}, and {node} has {}",
        format_count(primary.keys().unwrap_or(0), "key"),
        node.keys().unwrap_or(0)
    );

    let refusal = if request.is_emptied {
        format!(
            "The primary is not emptied: {counts}. If a hold is set, `repair rejoin {node} --no-restore` saves the keys and ends it."
        )
    } else if find_key_shortage(primary, node) == Some(KeyShortage::Emptied) {
        format!(
            "The primary runs with few keys: {counts}. Add --primary-is-emptied now, unless clients have deleted the keys."
        )
    } else if request.is_blocked {
        format!("{primary} is not blocked, so it is not replaced.")
    } else if request.is_gone || request.skips_election {
        format!("{primary} runs and replies, so it is not replaced.")
    } else if !node.is_link_up() {
        format!("{primary} runs and replies, and {node} has no link to it. A handover needs that link.")
    } else {
        return Ok(());
    };
    Err(Stop::Refuse(refusal))
}

fn require_keys(node: &Member, method: Method, request: &Request) -> Result<(), Stop> {
    let refusal = match (node.count_shard_keys(), request.min_keys) {
        (None, _) => format!("{node} does not report its keys."),
        (Some(keys), Some(least)) if keys < least => {
            format!("{node} has {}, fewer than the {least} of --min-keys.", format_count(keys, "key"))
        }
        (Some(0), None) if method != Method::Handover => {
            let keys = if node.has_foreign_keys() { "only keys of another shard" } else { "no keys" };
            format!("{node} has {keys}. To serve the slots without their keys, add --min-keys 0.")
        }
        _ => return Ok(()),
    };
    Err(Stop::Refuse(refusal))
}
