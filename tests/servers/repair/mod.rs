//! The operations of `repair` on real servers, and their decisions. `REPAIR=full` adds the long tests.

mod cut_aof;
mod decisions;
mod files;
mod harness;
mod holds;
mod key_decisions;
mod logins;
mod membership;
mod orphans;
mod promote;
mod rejoins;
mod restarts;
mod restores;
mod saves;
mod slots;
