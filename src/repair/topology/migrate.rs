//! Moves the keys of open slots with `MIGRATE`.

use std::collections::BTreeSet;
use std::time::Duration;

use super::servers::read_port;
use crate::connection::{Connection, LONG_REPLY_TIMEOUT};
use crate::error::{RepairError, Result};
use crate::key_file::batch::SavedKey;
use crate::keys::reads::{MeasuredKey, expect_size, read_keys};
use crate::keys::sizes::measure_keys;
use crate::session::Session;
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::info::Info;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::slots::SlotSet;
use rce_operations::reply_room::ReplyRoom;
use rce_operations::topology::close_slots::compute_migrate_timeout;
use rce_operations::topology::plan::NodeCommand;

/// The most keys in one `MIGRATE`.
pub(super) const BATCH_KEYS: usize = 100;

/// The most bytes of keys in one `MIGRATE`, during which the clients of both nodes wait.
const MIGRATED_BYTES: u64 = 1 << 20;

pub(super) type Key = Vec<u8>;

/// The two ends of a migration.
pub(super) struct Migration {
    pub(super) owner: Connection,
    pub(super) target: Connection,
    /// The address at which the owner reaches the target, for `MIGRATE`.
    pub(super) address: Address,
    pub(super) timeout: Duration,
    /// The reply of the owner to `INFO` at the start.
    pub(super) info: Info,
    /// What limits the replies of the owner.
    pub(super) room: ReplyRoom,
    /// The selected database of both connections.
    pub(super) database: u32,
    /// The arguments of `MIGRATE` for the login. They contain the password.
    login: Vec<Vec<u8>>,
}

impl Migration {
    pub(super) async fn open(session: &Session, owner_id: NodeId, target_id: NodeId) -> Result<Self> {
        let mut owner = session.connect_to(owner_id).await?;
        let mut target = session.connect_to(target_id).await?;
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

        let timeout = compute_migrate_timeout(&session.view);
        let info = owner.read_info().await?;
        let room = ReplyRoom::from_poll(&info, session.find_snapshot(&owner.target));
        owner.patience += timeout;
        Ok(Self { owner, target, address, timeout, info, room, database: 0, login })
    }

    /// Selects a database on both nodes. `MIGRATE` would put the keys of a database that the target lacks into another one.
    pub(super) async fn select(&mut self, database: u32) -> Result<()> {
        self.database = database;
        self.target.select(database).await?;
        self.owner.select(database).await
    }

    /// Lists the first `count` keys of a slot on the owner, each with its size in bytes.
    pub(super) async fn list_keys(&mut self, slot: u16, count: u64) -> Result<Vec<MeasuredKey>> {
        if count == 0 {
            return Ok(Vec::new());
        }

        let reply =
            self.owner.call(&["CLUSTER", "GETKEYSINSLOT", &slot.to_string(), &count.to_string()]).await?;
        let names = reply
            .array()
            .and_then(|keys| keys.iter().map(|key| Reply::bytes(key).map(<[u8]>::to_vec)).collect());
        let names = names.ok_or_else(|| self.owner.reject_reply("CLUSTER GETKEYSINSLOT"))?;
        self.add_sizes(names).await
    }

    /// Adds to each name the size of that key on the owner, in bytes.
    pub(super) async fn add_sizes(&mut self, names: Vec<Key>) -> Result<Vec<MeasuredKey>> {
        let mut sizes = Vec::with_capacity(names.len());
        for batch in names.chunks(BATCH_KEYS) {
            let batch = Vec::from_iter(batch.iter().map(Vec::as_slice));
            sizes.extend(measure_keys(&mut self.owner, &batch, &SlotSet::new()).await?);
        }
        Ok(names.into_iter().zip(sizes).collect())
    }

    /// Finds those of the owner's `keys` in a slot that the target has, too. If one were missed, `MIGRATE` would refuse to overwrite it.
    pub(super) async fn find_doubles(&mut self, slot: u16, keys: &[MeasuredKey]) -> Result<BTreeSet<Key>> {
        let mut doubles = BTreeSet::new();
        if count_keys(&mut self.target, slot).await? == 0 {
            return Ok(doubles);
        }

        let importing = SlotSet::from_slots([slot]);
        for batch in keys.chunks(BATCH_KEYS) {
            let names = Vec::from_iter(batch.iter().map(|(name, _)| name.as_slice()));
            // `EXISTS` would count a miss for each key, and lower the hit rate of the target.
            let sizes = measure_keys(&mut self.target, &names, &importing).await?;
            let found = names.into_iter().zip(sizes).filter(|(_, bytes)| *bytes > 0);
            doubles.extend(found.map(|(name, _)| name.to_vec()));
        }
        Ok(doubles)
    }

    /// Returns the leading `keys` that fit into one `MIGRATE`. Either all or none of them are in `doubles`, because only those keys are
    /// sent with `REPLACE`.
    pub(super) fn choose_batch<'a>(
        &self,
        keys: &'a [MeasuredKey],
        doubles: &BTreeSet<Key>,
    ) -> &'a [MeasuredKey] {
        let replaces = keys.first().is_some_and(|(key, _)| doubles.contains(key));
        let limit = self.room.choose_batch_bytes().min(MIGRATED_BYTES);
        let mut bytes = 0;
        let fitting = keys.iter().take(BATCH_KEYS).take_while(|(key, size)| {
            bytes += size;
            bytes <= limit && doubles.contains(key) == replaces
        });
        &keys[..fitting.count().max(1).min(keys.len())]
    }

    /// Reads keys of the owner.
    pub(super) async fn read_batch(&mut self, keys: &[MeasuredKey]) -> Result<Vec<SavedKey>> {
        let usual = self.allow_time(keys);
        expect_size(&mut self.owner, keys.first().map_or(0, |(_, size)| *size));
        let values = read_keys(&mut self.owner, &self.info, keys, &SlotSet::new()).await;
        self.owner.patience = usual;
        values
    }

    /// Raises the timeout of the owner's connection if the first key is large. Returns the previous timeout, which the caller restores.
    fn allow_time(&mut self, keys: &[MeasuredKey]) -> Duration {
        let usual = self.owner.patience;
        if keys.first().is_some_and(|(_, size)| *size > MIGRATED_BYTES) {
            self.owner.patience = LONG_REPLY_TIMEOUT;
        }
        usual
    }

    /// Sends `MIGRATE` for these keys, with options such as `REPLACE`.
    pub(super) async fn send_batch(&mut self, keys: &[MeasuredKey], options: &[&str]) -> Result<()> {
        let usual = self.allow_time(keys);
        let port = self.address.port.to_string();
        let database = self.database.to_string();
        let timeout = self.timeout.as_millis().to_string();

        let mut words =
            Vec::from(["MIGRATE", &self.address.host, &port, "", &database, &timeout].map(str::as_bytes));
        words.extend(options.iter().map(|option| option.as_bytes()));
        words.extend(self.login.iter().map(Vec::as_slice));
        words.push(b"KEYS");
        words.extend(keys.iter().map(|(key, _)| &key[..]));

        self.owner.call(&words).await?;
        self.owner.patience = usual;
        Ok(())
    }

    /// The `MIGRATE` command for the announcement, with placeholders for the database, the login and the keys.
    pub(super) fn describe(&self) -> NodeCommand {
        let login = if self.login.is_empty() { "" } else { " AUTH2 USER PASSWORD" };
        let Address { host, port } = &self.address;
        let line = format!("DATABASE {}{login} KEYS KEY", self.timeout.as_millis());
        let start = NodeCommand::new(&self.owner.target, "MIGRATE").with(host).with(port).with("");
        line.split(' ').fold(start, NodeCommand::with)
    }
}

/// Counts the keys of a slot in the selected database.
pub(super) async fn count_keys(server: &mut Connection, slot: u16) -> Result<u64> {
    server.call_for_count(&["CLUSTER", "COUNTKEYSINSLOT", &slot.to_string()]).await
}

/// Returns the first login that the target accepts, as arguments of `MIGRATE`. If it accepts none, the result is empty: our connection
/// works, so the target needs no login.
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
