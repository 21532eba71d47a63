//! The names of the situations that code reads. A situation selects the section of a runbook with the steps for a finding. Situations
//! that only select steps have no constant here.

/// The situation of `node_failed` that has the steps for nodes which are away together.
pub const AWAY_TOGETHER: &str = "nodes_are_away_together";

/// The situation in which nothing explains the load of a node.
pub const CAUSE_IS_UNKNOWN: &str = "cause_is_unknown";

/// The situation in which a setting keeps a replica from starting a failover.
pub const FAILOVER_IS_DISABLED: &str = "failover_is_disabled";

/// The situation in which a node rejects the login of the exporter.
pub const LOGIN_REJECTED: &str = "login_rejected";

/// The situation in which a replica follows its primary, and lacks most of its keys.
pub const REPLICA_LACKS_KEYS: &str = "replica_lacks_keys";

/// The situation in which a node refuses writes because its memory is full.
pub const MEMORY_IS_FULL: &str = "memory_is_full";

/// The situation in which the exporter cannot connect to a node, or a replica cannot connect to its primary.
pub const NO_CONNECTION: &str = "no_connection";

/// The situation in which no seed replies and no node is known.
pub const NO_SEED_REPLIES: &str = "no_seed_replies";

/// The situation of a finding from pasted text that shows too little to choose any step.
pub const NO_SITUATION: &str = "unknown";

/// The situation in which only a backup can have the keys of uncovered slots.
pub const ONLY_A_BACKUP_HAS_THE_KEYS: &str = "only_a_backup_has_the_keys";

/// The situation in which the owner of uncovered slots does not reply, but may still run.
pub const OWNER_DOES_NOT_REPLY: &str = "owner_does_not_reply";

/// The situation in which the keys of uncovered slots are expected in the files of their failed owner.
pub const OWNER_HAS_THE_KEYS: &str = "owner_has_the_keys";

/// The situation in which the owner of slots runs, but is cut off from its peers.
pub const OWNER_IS_CUT_OFF: &str = "owner_is_cut_off";

/// The situation in which primaries refuse commands because they are cut off from the majority.
pub const PRIMARIES_ARE_CUT_OFF: &str = "primaries_are_cut_off";

/// The situation in which the replica of a failed owner has only an old copy of the keys.
pub const REPLICA_HAS_OLD_KEYS: &str = "replica_has_old_keys";

/// The situation in which a replica has the keys of a failed or emptied primary.
pub const REPLICA_HAS_THE_KEYS: &str = "replica_has_the_keys";

/// The situation in which no running node has the keys that a shard has lost.
pub const ONLY_FILES_HAVE_THE_KEYS: &str = "only_files_have_the_keys";

/// The situation in which a node refuses writes because it cannot save.
pub const SAVING_FAILS: &str = "saving_fails";

/// The situation in which a replica that does not reply may have the keys of its shard.
pub const SILENT_REPLICA_MAY_HAVE_THE_KEYS: &str = "silent_replica_may_have_the_keys";

/// The situation in which nodes refuse commands because some slots have no working owner.
pub const SLOTS_HAVE_NO_LIVE_OWNER: &str = "slots_have_no_live_owner";

/// The situation in which a primary pauses writes.
pub const WRITES_ARE_PAUSED: &str = "writes_are_paused";

/// The situation in which a node announces a cluster bus port on which it does not listen.
pub const WRONG_BUS_PORT: &str = "wrong_bus_port";
