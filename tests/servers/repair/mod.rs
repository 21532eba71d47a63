//! The operations of `repair` on real servers. With `REPAIR=full`, a node is away in each way, and not only in one, and
//! each operation meets each hard node.

/// Ends a test with a message if no server is installed. In CI, the test fails instead.
macro_rules! skip_without_server {
    () => {
        if !common::real_servers::available(&common::real_servers::server()) {
            return;
        }
    };
}

mod backups;
mod bystanders;
mod cut_aof;
mod disturbances;
mod each;
mod files;
mod foreign_slots;
mod full_disks;
mod guarantees;
mod harness;
mod holds;
mod huge_keys;
mod if_lost;
mod incidents;
mod logins;
mod membership;
mod orphans;
mod pods;
mod printed_steps;
mod promote;
mod reads;
mod rejoins;
mod restarts;
mod restores;
mod saves;
mod slots;
