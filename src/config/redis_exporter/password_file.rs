//! The password file of redis_exporter: JSON with the password of each address. Helm charts name a file with one plain password
//! in the same variable.

use std::collections::BTreeMap;
use std::path::PathBuf;

use secrecy::ExposeSecret;

use crate::config::seed::Seed;
use crate::model::text_encoding::convert_to_utf8;

/// What a password file contains.
pub(super) enum PasswordFile {
    /// Unknown: it is on another machine, or belongs to another user.
    Unreadable,
    /// One password; with the absolute path of the file.
    Plain(PathBuf),
    /// Nodes, in groups that have the same scheme, user and password.
    Nodes(Vec<Vec<Seed>>),
}

impl PasswordFile {
    /// Reads the file. Errors repeat nothing of its content.
    pub(super) fn read(path: &str) -> Result<Self, String> {
        let text = std::fs::read(path).map(convert_to_utf8).map(String::from_utf8);
        let (Ok(Ok(text)), Ok(path)) = (text, std::path::absolute(path)) else {
            return Ok(Self::Unreadable);
        };
        let text = text.trim_start();
        let passwords: BTreeMap<String, String> = match serde_json::from_str(text) {
            Ok(passwords) => passwords,
            Err(error) if text.starts_with('{') && text.contains("://") => {
                return Err(format!("line {}: wanted JSON with a password for each address", error.line()));
            }
            Err(_) => return Ok(Self::Plain(path)),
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

    /// Whether the file gives this node an empty password.
    pub(super) fn lists_without_password(&self, seed: &Seed) -> bool {
        let Self::Nodes(groups) = self else { return false };
        groups.iter().flatten().any(|node| node.target == seed.target && node.password.is_none())
    }
}

/// What all seeds of one cluster must have in common.
fn login(seed: &Seed) -> (bool, [Option<&str>; 2]) {
    let secrets = [&seed.username, &seed.password];
    (seed.tls == Some(true), secrets.map(|secret| secret.as_ref().map(ExposeSecret::expose_secret)))
}
