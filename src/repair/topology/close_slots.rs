//! The operation `close-slots`.

use std::collections::BTreeSet;
use std::time::Instant;

use tokio::time::sleep;

use super::census::take_census;
use super::migrate::{BATCH_KEYS, Key, Migration, count_keys};
use super::moving_keys::MovingKeys;
use super::plans::{Attempts, CHANGED, REPEAT, agree, carry_out, run_plan, send};
use crate::connection::LONG_REPLY_TIMEOUT;
use crate::error::{RepairError, Result};
use crate::keys::foreign_keys::count_keys_in;
use crate::keys::reads::{MeasuredKey, read_keys};
use crate::keys::sizes::measure_keys;
use crate::replicas::Replicas;
use crate::session::{NODE_WAIT, PAUSE, Session};
use crate::terminal::Progress;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::formats::{format_bytes, format_keys};
use rce_cluster::model::slots::SlotSet;
use rce_operations::arguments::CloseSlots;
use rce_operations::decision::Harm;
use rce_operations::key_access::list_databases;
use rce_operations::nodes::find_target;
use rce_operations::server_state::Reliance;
use rce_operations::topology::close_slots::{
    decide_keep, decide_move, find_other_target, find_overflow, is_involved,
};
use rce_operations::topology::plan::{NodeCommand, Plan, Stop};

const FAILURE: &str = "Some slots are still open.";

pub(crate) async fn run(session: &mut Session, arguments: &CloseSlots) -> Result<()> {
    let owner = session.wait_for_node(&arguments.owner).await?;
    let Some(name) = &arguments.target else {
        let decide = async |session: &Session| {
            let census = take_census(session, |node| is_involved(&session.view, owner, node)).await?;
            Ok(decide_keep(&session.view, owner, &census))
        };
        return run_plan(session, FAILURE, Reliance::RoleAndKeys, decide).await;
    };

    let target = session.wait_for_node(name).await?;
    let mut server = session.connect_to(owner).await?;
    let info = server.read_info().await?;
    let origin = session.read_origin(&mut server, &info).await?;
    session.open_backup(&owner.to_string(), &origin);

    // This polls again, because only a second poll reads the shard ids, which show the successor of a failed node.
    session.reach_cluster().await?;
    let announce = async |session: &Session| match decide_move(&session.view, owner, target) {
        Ok(plan) if !plan.terms.is_empty() => describe_keys(session, owner, target, plan).await.map(Ok),
        Err(Stop::Done(text)) => {
            session.check_risks(find_other_target(&session.view, owner).as_slice())?;
            Ok(Err(Stop::Done(text)))
        }
        other => Ok(other),
    };
    let Some(plan) = agree(session, &announce).await? else { return Ok(()) };

    // An owner that gives away its last slot becomes a replica.
    let keeps_role =
        session.view.member(owner).is_some_and(|owner| !owner.slots.difference(&plan.terms).is_empty());
    session
        .watch_as_announced(&server.target, if keeps_role { Reliance::Role } else { Reliance::Process })
        .await?;
    session
        .watch_as_announced(&find_target(&session.view, &target.to_string())?, Reliance::RoleAndKeys)
        .await?;

    if !plan.terms.is_empty() {
        // The plan is decided again to get only the commands that open the slots. The printed plan also has commands with placeholders,
        // which cannot be sent.
        let marks = decide_move(&session.view, owner, target).map_err(|_| RepairError::refuse(CHANGED))?;
        send_marks(session, &marks.commands).await?;
        let note = "The remaining slots stay open.";
        session.set_failure_note("slots", Some(note.to_owned()));
        // The migration is opened only now, because it reads which databases have keys. Once the slots are marked, the owner creates no
        // new key in them.
        move_slots(session, Migration::open(session, owner, target).await?, &plan.terms, target).await?;
        session.look().await;
    }

    let decide = async |session: &Session| Ok(decide_move(&session.view, owner, target));
    let attempts = Attempts { interval: REPEAT, limit: session.gossip_wait(), failure: FAILURE };
    carry_out(session, &Plan { terms: SlotSet::new(), ..plan }, attempts, &decide).await
}

/// Opens the slots on both nodes. Valkey refuses that unless the replicas confirm it, so this waits for a replica that catches up.
async fn send_marks(session: &mut Session, commands: &[NodeCommand]) -> Result<()> {
    let end = Instant::now() + NODE_WAIT;
    let mut progress = Progress::new(session.terminal);
    loop {
        match send(session, commands).await {
            Err(error) if error.has_code("NOREPLICAS") && Instant::now() < end => {}
            result => return result,
        }

        progress.wait_until(end, || "Waiting for the replicas to confirm the open slots".to_owned());
        sleep(PAUSE).await;
    }
}

/// Completes a plan for the announcement: the number and size of the keys, the commands that move them, and cautions about huge keys,
/// the target's memory and a missing backup.
async fn describe_keys(
    session: &Session,
    owner: NodeId,
    target: NodeId,
    mut plan: Plan<SlotSet>,
) -> Result<Plan<SlotSet>> {
    let mut migration = Migration::open(session, owner, target).await?;
    let migrate = migration.describe();
    migration.owner.check_permission(&migrate.words).await?;

    let MovingKeys { count: keys, bytes, mut harms } =
        MovingKeys::measure(session, &mut migration, &plan.terms).await?;
    plan.summary += &format!(" Keys to move: {keys} ({}).", format_bytes(bytes));
    plan.commands.push(migrate);
    for server in [&migration.target, &migration.owner] {
        plan.commands.push(NodeCommand::new(&server.target, "CLUSTER SETSLOT SLOT NODE").with(target));
    }
    plan.summary +=
        " A key on both nodes keeps the value of the owner, and the other value is saved to a file first.";

    harms.extend(session.view.member(target).and_then(|target| find_overflow(&session.view, target, bytes)));
    for harm in harms {
        match harm {
            Harm::Caution(text) => plan.cautions.push(text),
            Harm::Risk(text) => plan.risks.push(text),
        }
    }

    if keys > 0 && !session.has_backup() {
        let target = &migration.target.target.clone();
        let replicas = Replicas::find(session, &mut migration.target).await?;
        let endangered = if replicas.is_empty() { keys } else { keys.min(BATCH_KEYS as u64) };
        plan.cautions.push(format!(
            "No file can be written here, so up to {} are lost if {target} fails meanwhile.",
            format_keys(endangered)
        ));
    }
    Ok(plan)
}

/// Moves the keys of each slot in all databases, and then the slot. It stops at the first error.
async fn move_slots(
    session: &mut Session,
    mut migration: Migration,
    slots: &SlotSet,
    target: NodeId,
) -> Result<()> {
    let databases = list_databases(&migration.info);
    let mut replicas = Replicas::find(session, &mut migration.target).await?;
    // This check comes before the first `MIGRATE`, so that a lagging replica stops the run before any key is deleted.
    replicas.require_copies(session).await?;

    let total = count_keys_in(&mut migration.owner, &migration.info, slots).await?;
    let mut moved = 0;
    let mut progress = Progress::new(session.terminal);
    for slot in slots.iter() {
        for database in &databases {
            migration.select(*database).await?;

            // The keys that have moved are gone from the owner, so each list has the next ones. The count ends the loop even if some stay.
            let mut unlisted = count_keys(&mut migration.owner, slot).await?;
            while unlisted > 0 {
                let count = unlisted.min(migration.room.choose_listed_keys());
                unlisted -= count;
                let keys = migration.list_keys(slot, count).await?;
                let doubles = migration.find_doubles(slot, &keys).await?;
                save_doubles(session, &mut migration, &doubles, target).await?;

                let mut rest = &keys[..];
                while !rest.is_empty() {
                    let batch = migration.choose_batch(rest, &doubles);
                    let replaces = doubles.contains(&batch[0].0);
                    move_batch(session, &mut migration, &mut replicas, batch, replaces).await?;
                    rest = &rest[batch.len()..];
                    moved += batch.len();
                    progress.advance(moved as u64, total, || format!("Moved {}", format_keys(moved as u64)));
                }
            }

            // The slot must be empty before it changes owner, because the old owner then deletes the keys that it still has in it.
            if count_keys(&mut migration.owner, slot).await? > 0 {
                return Err(RepairError::Failed(format!(
                    "{} still has keys in slot {slot}.",
                    migration.owner.target
                )));
            }
        }

        let words = ["CLUSTER", "SETSLOT", &slot.to_string(), "NODE", &target.to_string()];
        migration.target.call(&words).await?;
        // An owner that has lost its last slot is a replica by now, and refuses this. The next poll shows the result.
        match migration.owner.call(&words).await {
            Ok(_) | Err(RepairError::ErrorReply { .. }) => {}
            Err(error) => return Err(error),
        }
    }

    session.print(format!("Moved {}.", format_keys(moved as u64)));
    Ok(())
}

/// Migrates a batch of keys, and waits for the target's replicas. The keys are written to the backup first, because `MIGRATE` deletes
/// them from the owner before any replica of the target has them.
async fn move_batch(
    session: &mut Session,
    migration: &mut Migration,
    replicas: &mut Replicas,
    keys: &[MeasuredKey],
    replaces: bool,
) -> Result<()> {
    if session.has_backup() {
        match migration.read_batch(keys).await {
            Ok(values) => session.back_up(migration.database, &values).await,
            Err(RepairError::Denied { text, .. }) => session.give_up_backup(&text),
            Err(error) => return Err(error),
        }
    }

    // Keys that both nodes have are sent with `COPY` first, so that the target's replicas get the new value while the owner still has
    // it. The backup would not help after a failover, because a restore never overwrites the old value.
    let passes: &[&[&str]] = if replaces { &[&["COPY", "REPLACE"], &["REPLACE"]] } else { &[&[]] };
    for options in passes {
        migration.send_batch(keys, options).await.map_err(|error| explain(error, migration))?;
        replicas.require_copies(session).await?;
    }
    Ok(())
}

fn explain(error: RepairError, migration: &Migration) -> RepairError {
    if !error.has_code("IOERR") {
        return error;
    }
    RepairError::Failed(format!(
        "MIGRATE has timed out. Either {} cannot connect to {}, or a key is too large: split or delete that key.",
        migration.owner.target, migration.address
    ))
}

/// Saves the values that the target has for keys of the selected database which the owner has, too.
async fn save_doubles(
    session: &mut Session,
    migration: &mut Migration,
    doubles: &BTreeSet<Key>,
    target: NodeId,
) -> Result<()> {
    if doubles.is_empty() {
        return Ok(());
    }

    let info = migration.target.read_info().await?;
    let origin = session.read_origin(&mut migration.target, &info).await?;
    migration.target.patience = LONG_REPLY_TIMEOUT;

    // The keys are read one at a time, because a key is usually on both nodes when it was too large for MIGRATE.
    for name in doubles {
        let sizes = measure_keys(&mut migration.target, &[name], &SlotSet::all()).await?;
        let measured = Vec::from_iter(sizes.into_iter().map(|bytes| (name.clone(), bytes)));
        let keys = read_keys(&mut migration.target, &info, &measured, &SlotSet::all()).await?;
        session.save_dropped(&target.to_string(), &origin, migration.database, &keys).await?;
    }
    Ok(())
}
