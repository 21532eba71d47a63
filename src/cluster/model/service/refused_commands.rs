//! The Redis commands that each managed service refuses, according to its documentation. Commands that several services refuse are in
//! shared groups.

/// Changes of roles and slots.
const ROLES_AND_SLOTS: &[&str] = &[
    "CLUSTER ADDSLOTS",
    "CLUSTER DELSLOTS",
    "CLUSTER FAILOVER",
    "CLUSTER FORGET",
    "CLUSTER MEET",
    "CLUSTER REPLICATE",
    "CLUSTER RESET",
    "CLUSTER SETSLOT",
    "MIGRATE",
];

const SLOT_RANGES: &[&str] = &["CLUSTER ADDSLOTSRANGE", "CLUSTER DELSLOTSRANGE"];

/// Control of the server process and its files.
const PROCESS: &[&str] = &["BGREWRITEAOF", "BGSAVE", "DEBUG", "REPLICAOF", "SAVE", "SHUTDOWN"];

const USERS: &[&str] = &["ACL DELUSER", "ACL LOAD", "ACL SAVE", "ACL SETUSER"];

/// Commands that Redis Enterprise and Dragonfly lack: those for details of slots and bus links, and `CONFIG REWRITE`.
const SLOT_DETAILS: &[&str] =
    &["CLUSTER COUNTKEYSINSLOT", "CLUSTER GETKEYSINSLOT", "CLUSTER LINKS", "CONFIG REWRITE"];

/// Commands that services refuse because they administer the nodes themselves.
pub(super) const ADMINISTRATION: &[&[&str]] = &[ROLES_AND_SLOTS, SLOT_RANGES, PROCESS, USERS, &["CONFIG"]];

/// Memorystore has LATENCY and reading subcommands of CLUSTER, and refuses the rest with NOPERM.
pub(super) const MEMORYSTORE: &[&[&str]] =
    &[ROLES_AND_SLOTS, SLOT_RANGES, PROCESS, &["ACL", "CLUSTER MYSHARDID", "CONFIG", "LASTSAVE"]];

/// Redis Enterprise has CONFIG GET for some settings, and few subcommands of CLUSTER.
pub(super) const ENTERPRISE: &[&[&str]] = &[
    ROLES_AND_SLOTS,
    SLOT_RANGES,
    PROCESS,
    USERS,
    SLOT_DETAILS,
    &["CONFIG SET", "LASTSAVE", "LATENCY", "MEMORY DOCTOR"],
];

/// Tair has CONFIG GET and SET for some settings.
pub(super) const TAIR: &[&[&str]] = &[ROLES_AND_SLOTS, PROCESS, &["ACL", "LASTSAVE"]];

/// A Dragonfly cluster is configured by DFLYCLUSTER.
pub(super) const DRAGONFLY: &[&[&str]] = &[ROLES_AND_SLOTS, SLOT_RANGES, SLOT_DETAILS];
