//! The password file of redis_exporter: JSON with the password of each address. Helm charts name a file with one plain password
//! in the same variable.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;

use secrecy::{ExposeSecret, SecretString};

use crate::bounded_read::read_file;
use crate::file::MAX_BYTES;
use crate::seed::Seed;
use rce_cluster::model::text_encoding::convert_to_utf8;

/// What a password file contains.
pub(super) enum PasswordFile {
    /// The content is unknown, because the file is on another machine, or belongs to another user.
    Unreadable,
    /// The absolute path of the file, and the one password in it.
    Plain(PathBuf, SecretString),
    /// Nodes, in groups that have the same scheme, user and password.
    Nodes(Vec<Vec<Seed>>),
}

impl PasswordFile {
    /// Reads the file. Errors repeat nothing of its content.
    pub(super) fn read(path: &str) -> Result<Self, String> {
        let text = match read_file(path, MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::FileTooLarge => return Err(error.to_string()),
            read => read.map(convert_to_utf8).map(String::from_utf8),
        };
        let (Ok(Ok(text)), Ok(path)) = (text, std::path::absolute(path)) else {
            return Ok(Self::Unreadable);
        };

        let text = text.trim_start();
        let passwords: BTreeMap<String, String> = match serde_json::from_str(text) {
            Ok(passwords) => passwords,
            Err(error) if is_more_than_a_password(text) => {
                return Err(format!(
                    "line {}: wanted JSON with a password for each address and without comments, or one line with a password",
                    error.line()
                ));
            }
            Err(_) => return Ok(Self::Plain(path, text.into())),
        };

        let mut groups: Vec<Vec<Seed>> = Vec::new();
        for (address, password) in passwords {
            let mut seed: Seed =
                address.parse().map_err(|error| format!("an address in the file: {error}"))?;
            seed.password = (!password.is_empty()).then(|| password.into());
            match groups.iter_mut().find(|group| login(&group[0]) == login(&seed)) {
                Some(group) => group.push(seed),
                None => groups.push(vec![seed]),
            }
        }
        Ok(Self::Nodes(groups))
    }

    pub(super) fn list_passwords(&self) -> Vec<&SecretString> {
        match self {
            Self::Unreadable => Vec::new(),
            Self::Plain(_, password) => vec![password],
            Self::Nodes(groups) => groups.iter().flatten().flat_map(|seed| &seed.password).collect(),
        }
    }

    /// Whether the file gives this node an empty password.
    pub(super) fn lists_without_password(&self, seed: &Seed) -> bool {
        let Self::Nodes(groups) = self else { return false };
        groups.iter().flatten().any(|node| node.target == seed.target && node.password.is_none())
    }
}

/// Whether a text that is not valid JSON is still unlikely to be a plain password: it has several lines, or looks like damaged JSON.
fn is_more_than_a_password(text: &str) -> bool {
    text.trim().contains(['\r', '\n'])
        || (text.contains('{') && (text.contains("://") || text.contains("\":")))
}

/// Whether a seed uses TLS, and its user name and password. All seeds of one cluster must agree in these.
fn login(seed: &Seed) -> (bool, [Option<&str>; 2]) {
    let secrets = [&seed.username, &seed.password];
    (seed.tls == Some(true), secrets.map(|secret| secret.as_ref().map(ExposeSecret::expose_secret)))
}
