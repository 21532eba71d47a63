//! Moves the keys of open slots with `MIGRATE`.

use std::collections::BTreeSet;
use std::time::Duration;

use super::servers::read_port;
use crate::model::address::Address;
use crate::model::cluster_nodes::NodeId;
use crate::model::reply::Reply;
use crate::model::slots::SlotSet;
use crate::repair::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::repair::error::{RepairError, Result};
use crate::repair::keys::scanner::call_for_keys;
use crate::repair::session::Session;
use crate::repair_plan::key_access::list_databases;
use crate::repair_plan::topology::close_slots::compute_migrate_timeout;
use crate::repair_plan::topology::plan::NodeCommand;

/// The most keys in one `MIGRATE`.
const BATCH_KEYS: usize = 100;

/// The most bytes in one `MIGRATE`, unless one key is larger.
const BATCH_BYTES: u64 = 1 << 20;

/// The name of a key.
pub(super) type Key = Vec<u8>;

/// The two ends of a migration.
pub(super) struct Migration {
    pub(super) owner: Connection,
    pub(super) target: Connection,
    /// Where the owner connects.
    pub(super) address: Address,
    pub(super) timeout: Duration,
    /// The databases in which the owner has keys.
    pub(super) databases: Vec<u32>,
    /// The selected database of both connections.
    database: u32,
    /// The arguments of `MIGRATE` for the login. They contain the password.
    login: Vec<Vec<u8>>,
}

impl Migration {
    pub(super) async fn open(session: &Session, owner_id: NodeId, target_id: NodeId) -> Result<Self> {
        let (mut owner, mut target) =
            (session.connect_to(owner_id).await?, session.connect_to(target_id).await?);
        let member = session.view.member(owner_id);
        let listed = member.and_then(|owner| owner.row_of(target_id)?.address.clone());
        let mut address = listed.ok_or_else(|| {
            RepairError::refuse(format!("{} has no address for {}.", owner.target, target.target))
        })?;
        let uses_tls = owner.read_setting("tls-cluster").await?.as_deref() == Some("yes");
        if uses_tls != session.view.facts.uses_tls {
            address.port = read_port(&mut target, uses_tls).await?;
        }
        let login = find_login(session, &mut target).await?;

        let (timeout, databases) =
            (compute_migrate_timeout(&session.view), list_databases(&owner.read_info().await?));
        owner.patience += timeout;
        Ok(Self { owner, target, address, timeout, databases, database: 0, login })
    }

    /// Selects a database on both nodes. `MIGRATE` would put the keys of a database that the target lacks into another one.
    pub(super) async fn select(&mut self, database: u32) -> Result<()> {
        self.database = database;
        self.target.select(database).await?;
        self.owner.select(database).await
    }

    /// The keys of a slot on the owner, each with its size in bytes.
    pub(super) async fn measure_keys(&mut self, slot: u16) -> Result<Vec<(Key, u64)>> {
        let mut sizes = Vec::new();
        for keys in list_keys(&mut self.owner, slot).await?.chunks(BATCH_KEYS) {
            let names = Vec::from_iter(keys.iter().map(Vec::as_slice));
            let replies =
                call_for_keys(&mut self.owner, &[&["MEMORY", "USAGE"]], &names, &SlotSet::new()).await?;
            sizes.extend(keys.iter().cloned().zip(replies.iter().map(|size| size.unsigned().unwrap_or(0))));
        }
        Ok(sizes)
    }

    /// The keys of a slot that both nodes have.
    pub(super) async fn find_doubles(&mut self, slot: u16) -> Result<BTreeSet<Key>> {
        let arrived = BTreeSet::from_iter(list_keys(&mut self.target, slot).await?);
        if arrived.is_empty() {
            return Ok(arrived);
        }
        Ok(list_keys(&mut self.owner, slot).await?.into_iter().filter(|key| arrived.contains(key)).collect())
    }

    /// Moves the first keys, and returns their number. Only a key in `doubles` overwrites one on the target.
    pub(super) async fn move_batch(&mut self, keys: &[(Key, u64)], doubles: &BTreeSet<Key>) -> Result<usize> {
        let replaces = keys.first().is_some_and(|(key, _)| doubles.contains(key));
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (key, size) in keys.iter().take(BATCH_KEYS) {
            bytes += size;
            if !batch.is_empty() && (bytes > BATCH_BYTES || doubles.contains(key) != replaces) {
                break;
            }
            batch.push(&key[..]);
        }
        let [port, database, timeout] =
            [self.address.port.into(), self.database.into(), self.timeout.as_millis()]
                .map(|number: u128| number.to_string());
        let mut words =
            Vec::from(["MIGRATE", &self.address.host, &port, "", &database, &timeout].map(str::as_bytes));
        words.extend(replaces.then_some(&b"REPLACE"[..]));
        words.extend(self.login.iter().map(Vec::as_slice).chain([&b"KEYS"[..]]).chain(batch.iter().copied()));
        let usual = self.owner.patience;
        if keys.first().is_some_and(|(_, size)| *size > BATCH_BYTES) {
            self.owner.patience = LONG_REPLY_TIMEOUT;
        }
        self.owner.call(&words).await?;
        self.owner.patience = usual;
        Ok(batch.len())
    }

    /// The command as the person reads it.
    pub(super) fn describe(&self) -> NodeCommand {
        let login = if self.login.is_empty() { "" } else { " AUTH2 USER PASSWORD" };
        let Address { host, port } = &self.address;
        let line = format!("DATABASE {}{login} KEYS KEY", self.timeout.as_millis());
        let start = NodeCommand::new(&self.owner.target, "MIGRATE").with(host).with(port).with("");
        line.split(' ').fold(start, NodeCommand::with)
    }
}

/// The names of all keys of a slot in the selected database.
pub(super) async fn list_keys(server: &mut Connection, slot: u16) -> Result<Vec<Key>> {
    let slot = slot.to_string();
    let count = server.call_for_count(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).await?;
    if count == 0 {
        return Ok(Vec::new());
    }
    let reply = server.call(&["CLUSTER", "GETKEYSINSLOT", &slot, &count.to_string()]).await?;
    let keys =
        reply.array().and_then(|keys| keys.iter().map(|key| Reply::bytes(key).map(<[u8]>::to_vec)).collect());
    keys.ok_or_else(|| server.reject_reply("CLUSTER GETKEYSINSLOT"))
}

/// The first login that the target accepts, as arguments of `MIGRATE`; none if it accepts none, and so needs none.
async fn find_login(session: &Session, target: &mut Connection) -> Result<Vec<Vec<u8>>> {
    let logins = session.access.create_connector(&target.target, true).list_login_commands().await;
    for login in logins.map_err(|reason| RepairError::from_query(&target.target, reason))? {
        let simple = login.args_iter().filter_map(|word| match word {
            redis::Arg::Simple(bytes) => Some(bytes.to_vec()),
            _ => None,
        });
        let mut words = Vec::from_iter(simple);
        if target.call(&words).await.is_ok() {
            if let [name, _, _] = &mut words[..] {
                *name = b"AUTH2".to_vec();
            }
            return Ok(words);
        }
    }
    Ok(Vec::new())
}
