//! Changes to a simulated cluster.

use std::ops::RangeInclusive;
use std::time::Duration;

use rce_cluster::commands::{CommandId, QUERIED_SETTINGS};
use rce_cluster::model::address::Address;
use rce_cluster::model::cluster_nodes::{FailureFlag, SlotDirection};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::slots::SlotSet;

use super::replies::put;
use super::{Atomic, Cluster, Link, Process, Row, Server};

fn set(slots: RangeInclusive<u16>) -> SlotSet {
    SlotSet::from_iter([(*slots.start(), *slots.end())])
}

impl Cluster {
    // Processes.

    /// Ends a process: connections are refused, the peers' links to it are down. No peer has flagged it yet.
    pub fn kill(self, name: &str) -> Self {
        self.hide(name).everywhere(name, |row| row.link_up = false)
    }

    /// Refuses connections of the exporter only; the peers still reach the node.
    pub fn hide(self, name: &str) -> Self {
        self.silent(name, QueryError::Connect("Connection refused (os error 111)".to_owned()))
    }

    /// Accepts connections and never replies.
    pub fn hang(self, name: &str) -> Self {
        self.silent(name, QueryError::Timeout { during: "reading the replies", after_ms: 2000 })
    }

    /// Drops the packets of the exporter.
    pub fn black_hole(self, name: &str) -> Self {
        self.silent(name, QueryError::Timeout { during: "connecting", after_ms: 2000 })
    }

    /// Rejects the login of the exporter.
    pub fn lock_out(self, name: &str) -> Self {
        self.silent(name, QueryError::Auth("WRONGPASS invalid username-password pair".into()))
    }

    /// Makes queries of the node fail with this error.
    pub fn silent(self, name: &str, why: QueryError) -> Self {
        self.with(name, |node| {
            if node.process != Process::Gone {
                node.process = Process::Silent(why);
            }
        })
    }

    /// Sets a node to loading its dataset. Like Redis, it then refuses the commands that need the dataset.
    pub fn loading(self, name: &str) -> Self {
        self.with(name, |node| node.process = Process::Loading).info(name, "loading", "1")
    }

    /// Starts a node again. It replies, and as a replica it has all data of its primary.
    pub fn started(self, name: &str) -> Self {
        let started = self.with(name, |node| {
            node.process = Process::CannedReplies;
            node.link = Link::Up;
            node.info.retain(|(key, _)| key != "loading");
        });

        started.everywhere(name, |row| {
            row.health = FailureFlag::NotFlagged;
            row.link_up = true;
        })
    }

    /// Sets a node to running a script: it refuses every command.
    pub fn busy(self, name: &str) -> Self {
        self.with(name, |node| node.process = Process::Busy)
    }

    /// Refuses one command with this error: `NOPERM …`, `ERR unknown command …`.
    pub fn refuse(self, name: &str, command: CommandId, error: &str) -> Self {
        self.with(name, |node| {
            node.refused.insert(command, error.to_owned());
        })
    }

    /// Delays the query of a node within the poll.
    pub fn asked_late(self, name: &str, by: Duration) -> Self {
        self.with(name, |node| node.late = by)
    }

    /// Sets a node's clock ahead of the exporter's.
    pub fn clock_ahead(self, name: &str, by: Duration) -> Self {
        self.with(name, |node| node.ahead = by)
    }

    /// Sets a node's clock back. The pongs in its node table are from before that.
    pub fn clock_set_back(self, name: &str, by: Duration) -> Self {
        self.with(name, |node| node.set_back = by)
    }

    // Views.

    /// Sets the flag (none, PFAIL or FAIL) that one node shows for another.
    pub fn seen_from(self, viewer: &str, name: &str, health: FailureFlag) -> Self {
        self.told(viewer, name, |row| {
            row.health = health;
            row.link_up = row.link_up && health == FailureFlag::NotFlagged;
        })
    }

    /// Sets the flag that all other nodes show for a node.
    pub fn seen_by_all(mut self, name: &str, health: FailureFlag) -> Self {
        for viewer in self.names() {
            if viewer != name {
                self = self.seen_from(&viewer, name, health);
            }
        }
        self
    }

    /// Cuts the cluster bus between these nodes and the rest. The side with the majority of voting primaries flags the
    /// other FAIL; the minority can only flag PFAIL.
    pub fn split(mut self, side: &[&str]) -> Self {
        let voters = |inside: bool| {
            let voter = |(name, row): &(&String, &Row)| {
                side.contains(&name.as_str()) == inside && row.primary.is_none() && !row.slots.is_empty()
            };
            self.rows.iter().filter(voter).count()
        };
        let all_voters = voters(true) + voters(false);
        let verdict = |own: usize| if own * 2 > all_voters { FailureFlag::Fail } else { FailureFlag::Pfail };
        let inside = verdict(voters(true));
        let outside = verdict(voters(false));

        for viewer in self.names() {
            let is_inside = side.contains(&viewer.as_str());
            let flag = if is_inside { inside } else { outside };
            for name in self.names().iter().filter(|name| side.contains(&name.as_str()) != is_inside) {
                self = self.seen_from(&viewer, name, flag);
            }
        }
        self
    }

    /// Removes a node from the node table of another.
    pub fn forget(self, viewer: &str, name: &str) -> Self {
        self.with(viewer, |node| {
            node.unknown.insert(name.to_owned());
        })
    }

    /// Splits the cluster in two: these nodes and the others do not know each other.
    pub fn strangers(mut self, side: &[&str]) -> Self {
        for viewer in self.names() {
            for name in self.names() {
                if side.contains(&viewer.as_str()) != side.contains(&name.as_str()) {
                    self = self.forget(&viewer, &name);
                }
            }
        }
        self
    }

    /// Ends a process; its address is missing in all node tables (`noaddr`).
    pub fn noaddr(self, name: &str) -> Self {
        self.kill(name).everywhere(name, |row| row.address = None)
    }

    /// Starts a new node `by` at the address of a node that lost its files. The new one knows no other node. The peers
    /// have not noticed yet; once they have, the old node is [`Cluster::noaddr`].
    pub fn replace(mut self, name: &str, by: &str) -> Self {
        let address = self.address(name);
        self.insert(by, None, 0);
        self.at(by, &address).strangers(&[by]).kill(name).remove(name)
    }

    /// Stops querying a node, as the exporter does when no node table has it any more.
    pub fn remove(self, name: &str) -> Self {
        self.with(name, |node| node.process = Process::Gone)
    }

    /// Adds a primary without slots, known to all nodes.
    pub fn join(mut self, name: &str) -> Self {
        self.insert(name, None, 0);
        self
    }

    /// Adds a replica of `primary`, known to all nodes.
    pub fn join_replica(mut self, name: &str, primary: &str) -> Self {
        let epoch = self.row(primary).epoch;
        self.insert(name, Some(primary.to_owned()), epoch);
        self
    }

    /// Moves a node to another address, which all node tables have.
    pub fn at(self, name: &str, address: &Address) -> Self {
        self.with(name, |node| node.address = address.clone())
            .everywhere(name, |row| row.address = Some(address.clone()))
    }

    /// Sets the host name that a node announces.
    pub fn hostname(self, name: &str, host: &str) -> Self {
        self.everywhere(name, |row| row.hostname = Some(host.to_owned()))
    }

    // Slots, roles, epochs.

    /// Fails over to a replica, in all node tables. The old primary becomes its replica, or a failed primary without
    /// slots if its process does not reply.
    pub fn promote(self, name: &str) -> Self {
        let old = self.rows[name].primary.clone().unwrap_or_else(|| panic!("{name} is no replica"));
        let row = self.rows[&old].clone();
        let gone = matches!(self.nodes[&old].process, Process::Silent(_) | Process::Gone);
        let epoch = self.current_epoch + 1;
        let names = self.names();
        let followers: Vec<_> =
            names.into_iter().filter(|n| n != name && self.rows[n].primary.as_ref() == Some(&old)).collect();

        let cluster = self.epoch(name, epoch).everywhere(name, |own| {
            own.primary = None;
            own.slots = row.slots.clone();
        });
        let mut cluster = cluster.everywhere(&old, |row| {
            row.slots = SlotSet::new();
            row.primary = (!gone).then(|| name.to_owned());
            row.health = if gone { FailureFlag::Fail } else { row.health };
        });
        for follower in &followers {
            cluster = cluster.everywhere(follower, |row| row.primary = Some(name.to_owned()));
        }

        cluster
    }

    /// Makes a node claim slots as a primary with a new epoch, in its own node table only.
    pub fn claims(mut self, name: &str, slots: RangeInclusive<u16>) -> Self {
        self.current_epoch += 1;
        let epoch = self.current_epoch;
        self.told(name, name, |row| {
            row.primary = None;
            row.slots = row.slots.union(&set(slots));
            row.epoch = epoch;
        })
    }

    /// Assigns slots to one primary, in all node tables.
    pub fn assign(self, name: &str, slots: RangeInclusive<u16>) -> Self {
        self.unassign(slots.clone()).everywhere(name, |row| row.slots = row.slots.union(&set(slots.clone())))
    }

    /// Removes slots from their primaries, in all node tables.
    pub fn unassign(mut self, slots: RangeInclusive<u16>) -> Self {
        let slots = set(slots);
        for name in self.names() {
            self = self.everywhere(&name, |row| row.slots = row.slots.difference(&slots));
        }
        self
    }

    /// Sets the configuration epoch of a node, in all node tables.
    pub fn epoch(mut self, name: &str, epoch: u64) -> Self {
        self.current_epoch = self.current_epoch.max(epoch);
        self.everywhere(name, |row| row.epoch = epoch)
    }

    // Migrations.

    /// Opens a slot with SETSLOT on both ends of the migration.
    pub fn open_slot(self, slot: u16, source: &str, target: &str) -> Self {
        self.migrating(source, slot, target).importing(target, slot, source)
    }

    /// Opens a slot with SETSLOT on the source only.
    pub fn migrating(self, name: &str, slot: u16, target: &str) -> Self {
        self.with(name, |node| node.open.push((slot, SlotDirection::Migrating, target.to_owned())))
    }

    /// Opens a slot with SETSLOT on the target only.
    pub fn importing(self, name: &str, slot: u16, source: &str) -> Self {
        self.with(name, |node| node.open.push((slot, SlotDirection::Importing, source.to_owned())))
    }

    /// Adds an atomic slot migration to the log of both ends; `state` as the server writes it.
    pub fn atomic(self, source: &str, target: &str, slots: RangeInclusive<u16>, state: &str) -> Self {
        assert!(self.server != Server::Redis72, "Redis 7.2 has no atomic migration: call server() first");

        let entry = Atomic {
            source: source.to_owned(),
            target: target.to_owned(),
            slots: set(slots),
            state: state.to_owned(),
        };
        self.with(source, |node| node.migrations.push(entry.clone()))
            .with(target, |node| node.migrations.push(entry.clone()))
    }

    /// Changes the state of all atomic migrations in the log of one node; without a state the log is empty, as after a
    /// restart.
    pub fn migration_log(self, name: &str, state: Option<&str>) -> Self {
        self.with(name, |node| match state {
            Some(state) => {
                for entry in &mut node.migrations {
                    state.clone_into(&mut entry.state);
                }
            }
            None => node.migrations.clear(),
        })
    }

    /// Sets the reply of a node to COUNTKEYSINSLOT.
    pub fn key_count(self, name: &str, slot: u16, keys: u64) -> Self {
        self.with(name, |node| {
            node.key_counts.insert(slot, keys);
        })
    }

    // Values.

    /// Sets the replication offset of a node.
    pub fn offset(self, name: &str, offset: u64) -> Self {
        self.with(name, |node| node.offset = offset)
    }

    /// Sets the state of a replica's replication link.
    pub fn link(self, name: &str, link: Link) -> Self {
        self.with(name, |node| node.link = link)
    }

    /// Sets a field of INFO; adds it if it does not exist.
    pub fn info(self, name: &str, key: &str, value: &str) -> Self {
        self.with(name, |node| node.info.push((key.to_owned(), value.to_owned())))
    }

    /// Sets a field of CLUSTER INFO; adds it if it does not exist.
    pub fn cluster_info(self, name: &str, key: &str, value: &str) -> Self {
        self.with(name, |node| node.cluster_info.push((key.to_owned(), value.to_owned())))
    }

    /// Replaces all changed fields of INFO.
    pub fn renew_info(self, name: &str, fields: Vec<(String, String)>) -> Self {
        self.with(name, |node| node.info = fields)
    }

    /// Sets fields of CLUSTER INFO, and drops their earlier values.
    pub fn renew_cluster_info(self, name: &str, fields: &[(String, String)]) -> Self {
        self.with(name, |node| put(&mut node.cluster_info, fields))
    }

    /// Adds a user to a node. All nodes have the user `default`.
    pub fn user(self, name: &str, user: &str) -> Self {
        self.with(name, |node| node.users.push(user.to_owned()))
    }

    /// Changes a setting of a node.
    pub fn setting(self, name: &str, key: &str, value: &str) -> Self {
        assert!(QUERIED_SETTINGS.contains(&key), "{key} is not a setting that the exporter reads");
        self.with(name, |node| {
            node.settings.insert(key.to_owned(), value.to_owned());
        })
    }
}
