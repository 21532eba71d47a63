//! Chooses the server for a scenario whose fault does not exist on every server.

use std::process::Command;

use crate::campaign::version;
use crate::common::real_servers::{Programs, THREAD_PROGRAMS};

/// A server by its name in `scripts/servers`.
#[derive(Clone, Copy)]
pub(super) struct Server(pub(super) &'static str);

/// A server with faults that newer ones repair themselves, such as chains of replicas and lost addresses.
pub(super) const REDIS_7_0: Server = Server("redis-7.0");
/// This build of conda-forge can defragment, which those of Debian cannot.
pub(super) const REDIS_7_2: Server = Server("redis-7.2");
/// A server that hides the keys of slots that it does not own.
pub(super) const REDIS_8_6: Server = Server("redis-8.6");
pub(super) const VALKEY_9: Server = Server("valkey-9");

/// Lets the scenario on this thread use the first of these servers, unless the configured server is one of them.
///
/// The error is the server that the machine lacks.
pub(super) fn play_on(servers: &[Server]) -> Result<(), Server> {
    let configured = version().to_lowercase().replace(' ', "-");
    if servers.iter().any(|Server(name)| configured.starts_with(&format!("{name}."))) {
        return Ok(());
    }

    let server = find_program(servers[0], "server")?;
    let cli = find_program(servers[0], "cli")?;
    THREAD_PROGRAMS.set(Some(Programs { server, cli }));
    Ok(())
}

fn find_program(server: Server, kind: &str) -> Result<String, Server> {
    /// The exit code of `scripts/servers path` for a server that was not fetched.
    const MISSING: i32 = 3;

    let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/servers"));
    let output = script.args(["path", server.0, kind]).output().expect("scripts/servers");
    if output.status.code() == Some(MISSING) {
        return Err(server);
    }

    assert!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout).expect("UTF-8").trim_end().to_owned())
}
