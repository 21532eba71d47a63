//! Runs the program that prints a cluster's password, such as a token that expires, and keeps what it printed.
//!
//! All nodes of the cluster share one run, and only new connections need a password. The program may take longer than a query. The query
//! then times out, but the program keeps running, and a later query uses its output.
//!
//! What the program writes to standard error goes only to the log. It can contain the program's own secrets, and errors of queries are shown
//! on pages that may have no login.

use std::fmt;
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared, try_join};
use secrecy::{ExposeSecret, SecretString};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::deadline::{Deadline, QueryStep};
use rce_cluster::model::control_characters::replace_control_characters;
use rce_cluster::model::errors::{ClassifiedError, ErrorCause, QueryError};
use rce_cluster::model::log_message;
use rce_config::{PasswordProgram, decode_secret};

/// How long a password is used for new connections. The shortest tokens of cloud services are valid for 15 minutes.
const LIFETIME: Duration = Duration::from_secs(600);
/// How long the program may take.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Shortest time from one run to the next, if the program fails or servers refuse what it printed.
const PAUSE: Duration = Duration::from_secs(5);
/// Bytes that the program may print, to standard output and to standard error.
const MAX_OUTPUT: u64 = 64 * 1024;
/// Characters of standard error that the log contains.
const SHOWN_ERROR: usize = 300;
/// Shortest time between two messages about a program that keeps failing with changing errors, such as errors with a timestamp.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The password command of one cluster.
#[derive(Debug)]
pub(super) struct PasswordCommand {
    program: PasswordProgram,
    last_run: Mutex<Option<Run>>,
    log: Arc<FailureLog>,
}

/// Why a run has given no password.
#[derive(Clone, PartialEq)]
struct Failure {
    /// The reason in the exporter's own words.
    reason: String,
    /// The end of what the program wrote to standard error.
    stderr: String,
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self { reason, stderr: String::new() }
    }
}

/// Logs the failures of the program, without repeating them.
struct FailureLog {
    cluster: Arc<str>,
    /// The failure that was logged last, and when. A run that succeeds clears it.
    last: Mutex<Option<(Failure, Instant)>>,
}

impl FailureLog {
    /// Records the end of a run, which has succeeded if there is no `failure`.
    fn record(&self, failure: Option<&Failure>) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(failure) = failure else {
            *last = None;
            return;
        };
        if last.as_ref().is_some_and(|(logged, at)| logged == failure || at.elapsed() < LOG_INTERVAL) {
            return;
        }

        *last = Some((failure.clone(), Instant::now()));
        tracing::warn!(
            event = log_message::PASSWORD_COMMAND_FAILED,
            cluster = &*self.cluster,
            reason = failure.reason,
            stderr = failure.stderr,
            "password_command has failed"
        );
    }
}

/// Leaves out the standard error of the program.
impl fmt::Debug for FailureLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FailureLog").finish_non_exhaustive()
    }
}

#[derive(Clone, Debug)]
struct Run {
    started: Instant,
    output: Shared<BoxFuture<'static, Result<SecretString, String>>>,
    is_refused: bool,
}

impl Run {
    /// Whether the result of this run is still used. If not, the program runs again.
    fn is_current(&self) -> bool {
        let lifetime = match self.output.peek() {
            Some(Err(_)) => PAUSE,
            Some(Ok(_)) if self.is_refused => PAUSE,
            // A run without a result is still running, or has ended while nobody waited for it.
            Some(Ok(_)) | None => LIFETIME,
        };
        self.started.elapsed() < lifetime
    }
}

impl PasswordCommand {
    pub(super) fn new(program: PasswordProgram, cluster: Arc<str>) -> Self {
        let log = Arc::new(FailureLog { cluster, last: Mutex::new(None) });
        Self { program, last_run: Mutex::new(None), log }
    }

    /// Returns the password, and the start time of the run that printed it. Runs the program if there is no current password.
    pub(super) async fn password(
        &self,
        deadline: Deadline,
    ) -> Result<(SecretString, Instant), ClassifiedError> {
        deadline.run(QueryStep::PasswordCommand, self.await_password()).await?
    }

    /// Returns the password and the start of its run, without a deadline. The program has a timeout of its own.
    pub(super) async fn await_password(&self) -> Result<(SecretString, Instant), ClassifiedError> {
        let Run { started, output, .. } = self.current_run();
        let password = output
            .await
            .map_err(|text| QueryError::Auth(text).with_cause(ErrorCause::PasswordCommandFailed))?;
        Ok((password, started))
    }

    /// Gets a new password after a server has refused the one from the run that started at `refused`. If that run is less than `PAUSE` ago,
    /// it waits first.
    pub(super) async fn renew(&self, refused: Instant) -> Result<SecretString, ClassifiedError> {
        if !self.refuse(refused) {
            sleep(PAUSE.saturating_sub(refused.elapsed())).await;
        }
        Ok(self.await_password().await?.0)
    }

    fn current_run(&self) -> Run {
        let mut last_run = self.last_run.lock().unwrap_or_else(PoisonError::into_inner);
        let run = last_run.take().filter(Run::is_current).unwrap_or_else(|| {
            let output = print_password(self.program.clone(), Arc::clone(&self.log)).boxed().shared();
            Run { started: Instant::now(), output, is_refused: false }
        });
        last_run.insert(run).clone()
    }

    /// Records that a server has refused the password from the run that began at `started`. Returns whether another password is available
    /// without waiting for `PAUSE`.
    pub(super) fn refuse(&self, started: Instant) -> bool {
        let mut last_run = self.last_run.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut *last_run {
            Some(run) if run.started == started => {
                run.is_refused = true;
                !run.is_current()
            }
            _ => true,
        }
    }
}

/// Runs the program and returns its standard output without the last newline.
async fn print_password(program: PasswordProgram, log: Arc<FailureLog>) -> Result<SecretString, String> {
    let result = timeout(TIMEOUT, run(&program)).await;
    let result = result.unwrap_or_else(|_| Err(format!("not finished after {} s", TIMEOUT.as_secs()).into()));
    log.record(result.as_ref().err());

    result.map_err(|Failure { reason, stderr }| {
        let hint = if stderr.is_empty() { "" } else { "; for its errors, run it yourself or see the log" };
        format!("password_command {}: {reason}{hint}", program.shown_path())
    })
}

async fn run(program: &PasswordProgram) -> Result<SecretString, Failure> {
    let mut command = Command::new(&program.program);
    command.args(&program.arguments).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = command.spawn().map_err(|error| format!("cannot be run: {error}"))?;

    let output = process.stdout.take();
    let errors = process.stderr.take();
    let (output, errors) = try_join(read_output(output), read_output(errors)).await?;
    let status = process.wait().await.map_err(|error| error.to_string())?;

    let password = decode_secret(output).ok_or_else(|| "the output is not UTF-8".to_owned());
    if !status.success() {
        let stderr = describe_errors(&errors, password.as_ref().ok());
        return Err(Failure { reason: status.to_string(), stderr });
    }

    let password = password?;
    if password.expose_secret().is_empty() {
        return Err(Failure {
            reason: "printed no password".to_owned(),
            stderr: describe_errors(&errors, None),
        });
    }
    Ok(password)
}

async fn read_output(pipe: Option<impl AsyncRead + Unpin>) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        let read = pipe.take(MAX_OUTPUT).read_to_end(&mut bytes).await;
        read.map_err(|error| format!("its output cannot be read: {error}"))?;
    }
    if bytes.len() as u64 == MAX_OUTPUT {
        return Err(format!("printed more than {} KiB", MAX_OUTPUT / 1024));
    }
    Ok(bytes)
}

/// The end of what the program wrote to standard error, on one line and without the password.
fn describe_errors(errors: &[u8], password: Option<&SecretString>) -> String {
    let mut text = join_words(&String::from_utf8_lossy(errors));
    let lines = password.into_iter().flat_map(|password| password.expose_secret().lines());
    for secret in lines.map(join_words).filter(|line| !line.is_empty()) {
        text = text.replace(&secret, "[REDACTED]");
    }
    let length = text.chars().count();
    let end: String = text.chars().skip(length.saturating_sub(SHOWN_ERROR)).collect();
    replace_control_characters(&end).to_string()
}

fn join_words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
