//! The command `repair`: the only code that changes a server, and only when a person runs it.
//!
//! Each operation polls the cluster, prints what it will send, asks, sends it within time limits, and proves the result. Its
//! temporary settings are set back after success, failure and signals, unless they still protect keys or clients. The decisions are in `operations`.
//!
//! All operations use the same layer, which keeps these guarantees:
//!
//! | guarantee | file |
//! |---|---|
//! | A run acts on the cluster that was named. | `session/place.rs` |
//! | Nothing changes before the person has agreed, and nothing in a dry run. | `connection.rs`, `pipeline.rs` |
//! | A loss that the flags do not state is refused. | `session.rs` |
//! | Nothing is deleted before its copy is safe. | `replicas.rs`, `session/side_files.rs` |
//! | Success is read from the servers at the end, and a failure names the way forward. | `session/proof.rs`, `session/way_forward.rs` |

#![warn(clippy::needless_for_each)]
#![allow(clippy::disallowed_methods, reason = "part of the shell: each wait has a time limit")]

mod access;
mod connection;
mod cut_aof;
mod disks;
mod earlier_file;
mod error;
mod hold;
mod key_file;
mod keys;
mod move_orphans;
mod pipeline;
mod rejoin;
mod replicas;
mod restore;
mod save;
mod save_on_server;
mod saved;
mod session;
mod terminal;
mod topology;
mod wait;

use std::sync::Arc;

use futures_util::future::{LocalBoxFuture, join_all};
use itertools::Itertools;
use secrecy::SecretString;
use tokio::signal::unix::{SignalKind, signal};

use access::Access;
use error::{RepairError, Result};
use rce_config::Sources;
use rce_daemon::run::exit_code::FAILED;
use rce_operations::arguments::{Operation, Repair, Save};
use rce_operations::managed::check_command;
use rejoin::arrival;
use session::{Session, SharedRun};
use terminal::Terminal;

/// Runs an operation, and returns the exit code. `password` is that of the environment.
///
/// The future is boxed, because the crate that awaits it would otherwise compile all operations a second time.
pub fn run<'a>(
    command: &'a Repair,
    sources: &'a Sources,
    password: Option<SecretString>,
) -> LocalBoxFuture<'a, u8> {
    Box::pin(run_command(command, sources, password))
}

async fn run_command(command: &Repair, sources: &Sources, password: Option<SecretString>) -> u8 {
    let terminal = Terminal::new(command);
    let calls = match command.split() {
        Ok(calls) => calls,
        Err(text) => return terminal.report(&RepairError::Invalid(text)),
    };

    let without_cluster = match &command.operation {
        Operation::CutAof(arguments) => Some(run_until_signal(cut_aof::run(terminal, arguments)).await),
        Operation::Saved(arguments) => Some(run_until_signal(saved::run(terminal, arguments)).await),
        _ => None,
    };
    if let Some(result) = without_cluster {
        return result.map_or_else(|error| terminal.report(&error), |()| 0);
    }

    let nodes = Vec::from_iter(calls.iter().flat_map(|call| call.operation.list_nodes()));
    match (Access::new(command, &nodes, sources, password), &calls[..]) {
        (Err(error), _) => terminal.report(&error),
        (Ok(access), _) if command.each && matches!(command.operation, Operation::Rejoin(_)) => {
            rejoin_each(command, &calls, sources, access).await
        }
        (Ok(access), [call]) => run_call(Session::new(call, sources, access), call).await,
        (Ok(access), _) => {
            let shared = SharedRun::new(access.clone());
            let start = |call: &Repair| Session::new(call, sources, access.clone()).in_shared_run(&shared);
            report_each(terminal, &calls, &run_each(&calls, &shared, &start).await)
        }
    }
}

/// Runs `rejoin --each`: waits for all nodes to return, and then runs the call for each. Returns the exit code.
async fn rejoin_each(command: &Repair, calls: &[Repair], sources: &Sources, access: Access) -> u8 {
    let mut waiting = Session::new(command, sources, access);
    let group = match run_until_signal(arrival::wait_for_all(&mut waiting, command, calls)).await {
        Ok(group) => Arc::new(group),
        Err(error) => {
            report_error(&waiting, &error);
            return waiting.finish(Err(error)).await;
        }
    };

    let calls = arrival::correct_pairs(&waiting.view, calls);
    let shared = SharedRun::new(waiting.access.clone());
    let start = |call: &Repair| {
        let mut session = Session::new(call, sources, waiting.access.clone()).in_shared_run(&shared);
        session.rejoin_group = Some(Arc::clone(&group));
        session
    };
    report_each(waiting.terminal, &calls, &run_each(&calls, &shared, &start).await)
}

/// Runs the calls of `--each`, and returns their exit codes.
async fn run_each(calls: &[Repair], shared: &SharedRun, start: &dyn Fn(&Repair) -> Session) -> Vec<u8> {
    if Repair::can_run_together(calls) {
        return join_all(calls.iter().map(|call| run_call(start(call), call))).await;
    }
    let mut codes = vec![FAILED; calls.len()];
    for (call, code) in calls.iter().zip(&mut codes).take_while(|_| !shared.is_interrupted()) {
        let mut session = start(call);
        session.ask_separately();
        *code = run_call(session, call).await;
    }
    codes
}

/// Names the calls of `--each` that have failed, and returns the exit code of the whole run.
fn report_each(terminal: Terminal, calls: &[Repair], codes: &[u8]) -> u8 {
    let failed = calls.iter().zip(codes).filter(|(_, code)| **code != 0);
    let failed = Vec::from_iter(failed.map(|(call, _)| call.name_subject()));
    let result = if terminal.is_dry_run { "Would go on" } else { "Done" };
    let count = format!("{result} for {} of {}.", calls.len() - failed.len(), calls.len());
    if failed.is_empty() {
        terminal.print(&count);
    } else {
        terminal.print_error(&format!("{count} Failed: {}. The reasons are above.", failed.join(", ")));
    }
    codes.iter().copied().all_equal_value().unwrap_or(FAILED)
}

/// Runs one call to its end, and returns its exit code.
async fn run_call(mut session: Session, command: &Repair) -> u8 {
    let result = run_until_signal(run_with_logins(&mut session, command)).await;
    if let Err(error) = &result {
        report_error(&session, error);
    }

    let left = session.undo_at_the_end().await;
    if result
        .as_ref()
        .is_err_and(|error| session.leaves_work(error) && !matches!(error, RepairError::Interrupted))
    {
        let examination = async {
            session.examine_failure().await;
            Ok(())
        };
        let examined = run_until_signal(examination).await;
        session.record_interruption(&examined);
    }

    session.record_interruption(&result);
    session.finish(result.and(left)).await
}

fn report_error(session: &Session, error: &RepairError) {
    session.terminal.report(error);
    if error.needs_other_login() {
        session.terminal.print_error(session.access.advise_login());
    }
}

/// Runs the operation until it ends or a signal arrives. Later signals are ignored, so that they cannot interrupt the undoing of
/// temporary changes.
async fn run_until_signal<T>(operation: impl Future<Output = Result<T>>) -> Result<T> {
    let listen =
        |kind| signal(kind).map_err(|error| RepairError::Failed(format!("cannot handle signals: {error}")));
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let mut hangup = (!ignores_hangups()).then(|| listen(SignalKind::hangup())).transpose()?;
    tokio::select! {
        biased;
        _ = interrupt.recv() => Err(RepairError::Interrupted),
        _ = terminate.recv() => Err(RepairError::Interrupted),
        Some(()) = async { hangup.as_mut()?.recv().await } => Err(RepairError::Interrupted),
        result = Box::pin(operation) => result,
    }
}

/// Whether SIGHUP is ignored, as under `nohup`. No handler may be installed then, because it would make a hangup end the run. It reads
/// `/proc`, because other systems show this only to unsafe code.
fn ignores_hangups() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask =
        status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_some_and(|mask| mask & 1 << (SignalKind::hangup().as_raw_value() - 1) != 0)
}

/// Runs the operation. If the login is refused before anything has changed, it starts again with another login, if there is one.
async fn run_with_logins(session: &mut Session, command: &Repair) -> Result<()> {
    loop {
        match run_operation(session, command).await {
            Err(error) if error.needs_other_login() && session.find_other_login(&error).await => {}
            Err(error) => return Err(error),
            Ok(()) => return session.conclude("").await,
        }
    }
}

async fn run_operation(session: &mut Session, command: &Repair) -> Result<()> {
    let operation = &command.operation;
    let view = loop {
        // `hold`, `release` and `save` also work on a server that is in no cluster.
        let view = match operation {
            Operation::Hold(_) | Operation::Release(_) | Operation::Save(_) => session.look().await,
            _ => session.reach_cluster().await?,
        };
        if !session.log_in_first().await {
            break view;
        }
    };

    session.check_place(command).await?;
    check_command(&view.facts, operation.name_main_command())?;
    match operation {
        Operation::Hold(arguments) => hold::run_hold(session, arguments).await,
        Operation::Release(arguments) => hold::run_release(session, arguments).await,
        Operation::Rejoin(arguments) => rejoin::run(session, arguments).await,
        Operation::Save(Save { node, file: Some(file), .. }) => save::run(session, node, file).await,
        Operation::Save(arguments) => save_on_server::run(session, arguments).await,
        Operation::Restore(arguments) => restore::run(session, arguments).await,
        Operation::MoveOrphans(arguments) => move_orphans::run(session, arguments).await,
        Operation::CutAof(arguments) => cut_aof::run(session.terminal, arguments).await,
        Operation::Saved(arguments) => saved::run(session.terminal, arguments).await,
        Operation::Promote(arguments) => topology::promote::run(session, arguments).await,
        Operation::Assign(arguments) => topology::assign::run(session, arguments).await,
        Operation::CloseSlots(arguments) => topology::close_slots::run(session, arguments).await,
        Operation::Set(arguments) => topology::set::run(session, arguments).await,
        Operation::Forget(arguments) => topology::membership::run_forget(session, arguments).await,
        Operation::Meet(arguments) => topology::membership::run_meet(session, arguments).await,
        Operation::Resync(arguments) => topology::resync::run(session, arguments).await,
        Operation::CopyFunctions(arguments) => topology::functions::run(session, arguments).await,
        Operation::Wait(arguments) => wait::run(session, arguments).await,
    }
}
