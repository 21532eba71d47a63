//! Prints messages and progress on the terminal, and asks the person for confirmation and for a login.

mod progress;

use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};
use secrecy::SecretString;

use super::error::{RepairError, Result};
use progress::BARS;
pub(super) use progress::Progress;
use rce_cluster::model::control_characters::replace_in_lines;
use rce_cluster::model::formats::format_seconds;
use rce_daemon::run::output::print_error;
use rce_operations::arguments::{Operation, Repair};
use rce_operations::decision::Refusal;

/// How long a question waits for an answer. Without a limit, a process in a pod would wait forever, because it gets no signal when its
/// `kubectl` is gone.
const ANSWER_WAIT: Duration = Duration::from_secs(300);

/// The longest password, in bytes. It is long enough for the tokens of managed services.
const MAX_PASSWORD_BYTES: usize = 16 << 10;

/// Whether a question has timed out. Later questions then fail at once, because nobody is there to answer.
static HAS_EXPIRED: AtomicBool = AtomicBool::new(false);

/// Only one question at a time may wait for an answer.
static INPUT: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

#[derive(Clone, Copy)]
pub(super) struct Terminal {
    pub(super) is_dry_run: bool,
    pub(super) accepts_risk: bool,
    answers_yes: bool,
    /// Whether standard output has the saved keys, so that messages go to standard error.
    prints_keys: bool,
    /// The prefix of each line, such as `[NODE] `, if several calls print at the same time.
    label: &'static str,
}

impl Terminal {
    pub(super) fn new(command: &Repair) -> Self {
        let prints_keys = matches!(&command.operation, Operation::Save(save) if save.file.as_deref() == Some(Path::new("-")));
        Self {
            is_dry_run: command.dry_run,
            accepts_risk: command.accept_risk,
            answers_yes: command.yes,
            prints_keys,
            label: "",
        }
    }

    /// Begins each line with this name. The name stays in memory until the process ends.
    pub(super) fn with_label(self, name: &str) -> Self {
        Self { label: format!("[{name}] ").leak(), ..self }
    }

    pub(super) fn without_label(self) -> Self {
        Self { label: "", ..self }
    }

    fn add_label(self, text: &str) -> String {
        Vec::from_iter(text.split('\n').map(|line| format!("{}{line}", self.label))).join("\n")
    }

    pub(super) fn print_error(self, text: &str) {
        BARS.suspend(|| print_error(&self.add_label(text)));
    }

    /// Prints a line. Write errors are ignored, so that a closed pipe does not stop the operation.
    pub(super) fn print(self, text: &str) {
        if self.prints_keys {
            return BARS.suspend(|| print_error(text));
        }
        BARS.suspend(|| {
            writeln!(io::stdout(), "{}", replace_in_lines(&self.add_label(text))).unwrap_or_default();
        });
    }

    /// Prints why an operation has ended, and returns the exit code.
    pub(super) fn report(self, error: &RepairError) -> u8 {
        match error {
            RepairError::DryRun => self.print(&error.to_string()),
            _ => self.print_error(&error.to_string()),
        }
        error.exit_code()
    }

    /// Refuses a risk that shows only during the work, or prints it as a caution if the person has accepted risks.
    pub(super) fn accept_risk(self, text: String) -> Result<()> {
        if !self.accepts_risk {
            return Err(Refusal::Risk(text).into());
        }
        self.print(&format!("Caution: {text}"));
        Ok(())
    }

    /// Whether a question waits for a person.
    pub(super) fn is_interactive(self) -> bool {
        !self.answers_yes && io::stdin().is_terminal()
    }

    /// Whether somebody reads the announcement before the work begins. Only then is a long search for harms in advance worth its time.
    pub(super) fn can_stop_at_announcement(self) -> bool {
        self.is_dry_run || self.is_interactive()
    }

    /// Asks a question, and fails unless the answer is yes. A dry run ends here.
    pub(super) async fn ask(self, question: &str) -> Result<()> {
        if self.is_dry_run {
            return Err(RepairError::DryRun);
        }
        if self.answers_yes {
            return Ok(());
        }
        if !self.is_interactive() {
            return Err(RepairError::Invalid(
                "There is no terminal to ask on. Add --yes to go on.".to_owned(),
            ));
        }

        let _input = INPUT.lock().await;
        match read_answer(&self.add_label(&format!("{question} [y/N] "))).await.trim().to_lowercase().as_str()
        {
            "y" | "yes" => Ok(()),
            _ => Err(RepairError::Cancelled),
        }
    }

    /// Asks for a user name and its password; `None` if the person enters no password.
    pub(super) async fn ask_for_login(self, usual_name: &str) -> Option<(String, SecretString)> {
        let _input = INPUT.lock().await;
        let username = read_answer(&format!("Log in as another user. Name [{usual_name}]: ")).await;
        let username = Some(username.trim()).filter(|name| !name.is_empty()).unwrap_or(usual_name);
        let hidden = HiddenInput::start()?;
        let password = read_answer("Password (none to give up): ").await;
        drop(hidden);
        let password = password.trim_end_matches(['\r', '\n']);
        (!password.is_empty()).then(|| (username.to_owned(), password.into()))
    }
}

/// Reads a line on another thread, so that signals are still handled. It is empty if the input has ended, or nobody answers.
async fn read_answer(prompt: &str) -> String {
    if HAS_EXPIRED.load(Ordering::Relaxed) {
        return String::new();
    }
    BARS.clear().unwrap_or_default();
    write!(io::stderr(), "{}", replace_in_lines(prompt)).unwrap_or_default();
    let line = tokio::task::spawn_blocking(|| io::stdin().lines().next()?.ok());
    let Ok(line) = tokio::time::timeout(ANSWER_WAIT, line).await else {
        HAS_EXPIRED.store(true, Ordering::Relaxed);
        print_error(&format!("\nNo answer within {}.", format_seconds(ANSWER_WAIT.as_secs_f64())));
        return String::new();
    };
    line.ok().flatten().unwrap_or_default()
}

/// Reads the password from the first line of standard input. It reads byte by byte, because a buffer would swallow the keys that can
/// follow.
pub(super) fn read_password_line() -> Result<SecretString> {
    let mut line = Vec::new();
    let mut byte = [0];
    let is_readable = !io::stdin().is_terminal();
    while is_readable
        && line.len() <= MAX_PASSWORD_BYTES
        && rustix::io::read(io::stdin(), &mut byte) == Ok(1)
        && byte != *b"\n"
    {
        line.extend(byte);
    }

    match String::from_utf8(line) {
        Ok(line) if (1..=MAX_PASSWORD_BYTES).contains(&line.len()) => Ok(line.trim_end_matches('\r').into()),
        _ => Err(RepairError::Invalid(
            "The first line of standard input is no password. Send it through a pipe, and use kubectl exec with -i and without -t.".to_owned(),
        )),
    }
}

/// Keeps the terminal from showing what is typed, until this value is dropped.
struct HiddenInput(Termios);

impl HiddenInput {
    fn start() -> Option<Self> {
        let shown = tcgetattr(io::stdin()).ok()?;
        let mut hidden = shown.clone();
        hidden.local_modes.remove(LocalModes::ECHO);
        hidden.local_modes.insert(LocalModes::ECHONL);
        tcsetattr(io::stdin(), OptionalActions::Now, &hidden).ok()?;
        Some(Self(shown))
    }
}

impl Drop for HiddenInput {
    fn drop(&mut self) {
        tcsetattr(io::stdin(), OptionalActions::Now, &self.0).unwrap_or_default();
    }
}
