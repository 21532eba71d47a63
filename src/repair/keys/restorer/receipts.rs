//! Remembers which primaries have got keys, to prove at the end that the owners of the slots still have them.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::error::{RepairError, Result};
use crate::key_file::batch::{SavedKey, quote_key};
use crate::replicas::Replicas;
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::slots::SlotSet;
use rce_operations::routes::{Route, Routes};
use rce_operations::server_state::Reliance;

/// How long the end of a restore waits for the replicas. The wait is short, because a restore deletes nothing, so a replica that lags
/// only causes a warning.
const REPLICA_WAIT: Duration = Duration::from_secs(5);

struct Sample {
    receiver: Target,
    database: u32,
    name: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Receipts {
    /// The replicas of each primary that has got keys.
    pub(super) replicas: BTreeMap<Target, Replicas>,
    /// The slots of all keys that were sent.
    slots: SlotSet,
    /// One key without an expiry for each slot. If the slot gets another owner, this key shows whether the restored keys are there,
    /// too.
    samples: BTreeMap<u16, Sample>,
}

impl Receipts {
    /// Records the state and the replicas of a primary before it gets its first key, so that the end of the run can verify them.
    pub(super) async fn watch(&mut self, session: &mut Session, target: &Target) -> Result<()> {
        if !self.replicas.contains_key(target) {
            let replicas = Replicas::find(session, &mut session.connect(target).await?).await?;
            session.watch(target, Reliance::RoleAndKeys).await?;
            self.replicas.insert(target.clone(), replicas);
        }
        Ok(())
    }

    pub(super) fn record(&mut self, slot: u16, receiver: &Target, database: u32, key: &SavedKey) {
        if !self.slots.contains(slot) {
            self.slots.insert(slot);
        }
        if key.expires_at == 0 {
            self.samples.entry(slot).or_insert_with(|| Sample {
                receiver: receiver.clone(),
                database,
                name: key.name.clone(),
            });
        }
    }

    /// Fails unless the slots of all restored keys are served. If a slot has got another owner meanwhile, that owner must have
    /// the sample key of the slot.
    pub(super) async fn verify(self, session: &mut Session) -> Result<()> {
        for mut replicas in self.replicas.into_values() {
            if let Some(text) = replicas.wait(session, REPLICA_WAIT).await? {
                session.print(format!("Caution: {text} Keep the source of the keys."));
            }
        }
        session.check_watched().await?;

        // A poll reads the nodes at different moments, so during a reshard a slot can seem unserved in one poll. So this polls again
        // before it fails.
        let find_obstacle = |routes: &Routes| {
            self.slots.iter().find_map(|slot| match routes.find(slot) {
                Route::Blocked(reason) => Some(reason.clone()),
                _ => None,
            })
        };
        let is_served = |view: &_| find_obstacle(&Routes::from_view(view)).is_none().then_some(());
        session.wait_for("the slots of the keys to be served", REPLICA_WAIT, is_served).await;

        let routes = Routes::from_view(&session.view);
        if let Some(reason) = find_obstacle(&routes) {
            return Err(RepairError::Failed(format!("The keys were sent, but can be lost: {reason}.")));
        }

        for (slot, sample) in &self.samples {
            if let Route::Owner(owner) = routes.find(*slot)
                && *owner != sample.receiver
            {
                require_key(session, owner, sample).await?;
            }
        }
        Ok(())
    }
}

async fn require_key(session: &Session, owner: &Target, sample: &Sample) -> Result<()> {
    let mut server = session.connect(owner).await?;
    server.select(sample.database).await?;
    match server.call_for_count(&[&b"EXISTS"[..], &sample.name]).await {
        Ok(0) => Err(RepairError::Failed(format!(
            "The key {} went to {}, but {owner} has taken its slot without it.",
            quote_key(&sample.name),
            sample.receiver
        ))),
        Err(error) if !error.has_code("ASK") && !error.has_code("MOVED") => Err(error),
        _ => Ok(()),
    }
}
