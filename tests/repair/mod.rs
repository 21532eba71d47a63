//! The operations of `repair` on real servers. `REPAIR=full` adds the long tests.

mod cut_aof;
mod files;
mod harness;
mod holds;
mod logins;
mod orphans;
mod rejoins;
mod restores;
mod saves;
