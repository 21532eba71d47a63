//! User names and passwords. A password is never printed, and a user name only in commands for that user. Those in files are
//! read at every use, so that a rotation needs no restart.

use std::fmt;
use std::path::{Path, PathBuf};

use secrecy::{ExposeSecret, SecretString};

use super::pipes::read_file_or_pipe;
use crate::bounded_read::MIB;
use rce_cluster::model::text_encoding::{NO_UTF8, convert_to_utf8, is_invisible};

/// Maximum size of a file with a user name or password.
const MAX_SECRET_BYTES: u64 = MIB;

/// The ACL user that the server assumes if no user name is sent.
pub const DEFAULT_USER: &str = "default";

/// Where a secret comes from.
#[derive(Clone)]
pub enum Secret {
    /// Given in the configuration, the environment or a seed; prints redacted.
    Value(SecretString),
    /// The content of a file, without a byte order mark and one line end behind it.
    File(PathBuf),
}

impl fmt::Debug for Secret {
    /// Prints neither the value nor the path. A path may be a password in the wrong place.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if matches!(self, Self::Value(_)) { "Value([REDACTED])" } else { "File([REDACTED])" })
    }
}

impl Secret {
    /// Reads the current secret.
    ///
    /// # Errors
    /// The file cannot be read, is too large, or is in no Unicode encoding.
    pub fn read(&self) -> std::io::Result<SecretString> {
        match self {
            Self::Value(value) => Ok(value.clone()),
            Self::File(path) => decode_secret(read_file_or_pipe(path, MAX_SECRET_BYTES)?)
                .ok_or_else(|| std::io::Error::other(NO_UTF8)),
        }
    }
}

/// The secret in the content of a file or the output of a program; `None` if that is in no Unicode encoding.
pub fn decode_secret(bytes: Vec<u8>) -> Option<SecretString> {
    // The bytes are moved, not copied: the secret's type erases them.
    let text = SecretString::from(String::from_utf8(convert_to_utf8(bytes)).ok()?);
    Some(strip_newline(&text))
}

/// Removes one line end from the end of a secret.
pub(crate) fn strip_newline(text: &SecretString) -> SecretString {
    let line = text.expose_secret();
    let line = line.strip_suffix('\n').unwrap_or(line);
    line.strip_suffix('\r').unwrap_or(line).into()
}

/// Removes what editors and programs add to a line: a byte order mark, its end, and blank lines after it. Spaces in the line
/// stay, because a password may end in one.
pub fn trim_line(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}');
    let (visible, blank) = text.split_at(text.trim_end().len());
    text.split_at(visible.len() + blank.find(['\r', '\n']).unwrap_or(blank.len())).0
}

/// Looks for a typical mistake in a user name or password, and describes it as the end of a sentence: "has spaces at the end: remove them".
/// The secret may still be right, so the text is shown only after a server has refused the login.
pub fn find_secret_mistake(secret: &SecretString) -> Option<&'static str> {
    const QUOTES: [char; 7] = ['"', '\'', '“', '”', '„', '‘', '’'];
    let text = secret.expose_secret();
    let name = text.split_once(['=', ':', ' ']).map(|(name, _)| name.to_lowercase()).unwrap_or_default();

    Some(if text.is_empty() {
        "is empty"
    } else if text.trim_start().starts_with('{') && text.trim_end().ends_with('}') {
        "is JSON, like the password file of redis_exporter: write only the password into the file, or convert the settings with \
         `redis-cluster-exporter config from-redis-exporter`"
    } else if text.contains(['\r', '\n']) {
        "contains a line break: remove all other lines"
    } else if text.contains(is_invisible) {
        "contains a no-break space or an invisible character: type it again"
    } else if text.ends_with(char::is_whitespace) {
        "has spaces at the end: remove them"
    } else if text.starts_with(char::is_whitespace) {
        "has spaces at the beginning: remove them"
    } else if text.starts_with(QUOTES) && text.ends_with(QUOTES) {
        "is in quotes, which count as part of it: remove them"
    } else if text.starts_with("${") {
        "looks like the name of a variable, and those are not replaced"
    } else if ["pass", "password", "auth", "export"].iter().any(|word| name.ends_with(word)) {
        "begins with the name of a setting: leave only its value"
    } else {
        return None;
    })
}

/// A program that prints a password, with its arguments, which can hold secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswordProgram {
    /// The absolute path of the program, or a name to find in `PATH`.
    pub program: String,
    /// The arguments of the program. No shell interprets them.
    pub arguments: Vec<String>,
}

impl PasswordProgram {
    /// The text that names the program in messages. Only a path is shown, because any other text may be a password in the wrong place.
    pub fn shown_path(&self) -> &str {
        let is_path = self.program.starts_with('/') && !self.program.contains(char::is_whitespace);
        if is_path { &self.program } else { "…" }
    }
}

/// Whether the name of a program is in fact a command line, with arguments that can hold secrets.
pub(super) fn is_command_line(program: &str) -> bool {
    program.contains(char::is_whitespace) && !Path::new(program).is_file()
}

/// Whether two secrets are the same, apart from spaces and line ends around them.
pub(super) fn is_same_secret(one: &str, other: &SecretString) -> bool {
    one.trim() == other.expose_secret().trim()
}

impl fmt::Debug for PasswordProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PasswordProgram").field("program", &self.shown_path()).finish_non_exhaustive()
    }
}

/// Whether both have the same source: contents of files are not compared.
impl PartialEq for Secret {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Value(one), Self::Value(other)) => one.expose_secret() == other.expose_secret(),
            (Self::File(one), Self::File(other)) => one == other,
            _ => false,
        }
    }
}

/// User name and password for AUTH. Without a password no AUTH is sent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Credentials {
    /// ACL user; if absent, the server's `default` user.
    pub username: Option<Secret>,
    /// The password of the user.
    pub password: Option<Secret>,
    /// A program that prints the password, in place of `password`.
    pub password_command: Option<PasswordProgram>,
}

impl Credentials {
    /// Reads the name of the ACL user, to show it in printed commands. Returns `None` if the name is in a pipe or an unreadable file, or if
    /// it equals a password that is given directly, which must not be printed.
    pub fn read_user_name(&self) -> Option<String> {
        let Some(name) = &self.username else { return Some(DEFAULT_USER.to_owned()) };
        // Commands that do not log in must leave a pipe unread.
        if matches!(name, Secret::File(path) if !path.is_file()) {
            return None;
        }

        let name = trim_line(name.read().ok()?.expose_secret()).to_owned();
        let is_password =
            matches!(&self.password, Some(Secret::Value(password)) if is_same_secret(&name, password));
        if is_password { None } else { Some(name) }
    }
}
