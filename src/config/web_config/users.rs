//! Users with the bcrypt hashes of their passwords.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bcrypt::HashParts;
use secrecy::SecretString;

use super::super::errors::Section;
use rce_cluster::model::units::Text;

/// Costs that bcrypt supports.
const COSTS: std::ops::RangeInclusive<u32> = 4..=31;

/// Users with the hashes of their passwords, all of them valid. Prints only the number of users.
#[derive(Clone, Default)]
pub struct Users(BTreeMap<String, Arc<SecretString>>);

impl fmt::Debug for Users {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} users", self.0.len())
    }
}

impl Users {
    /// Whether there are no users: then no request needs a password.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The hash of this user's password.
    pub fn hash(&self, name: &str) -> Option<&Arc<SecretString>> {
        self.0.get(name)
    }

    /// Picks the hash of some user, always the same for the same `seed`. The password of an unknown user is checked against this hash, so
    /// that the response time does not reveal which users exist.
    pub fn some_hash(&self, seed: u64) -> Option<&Arc<SecretString>> {
        let at = seed.checked_rem(self.0.len() as u64)?;
        self.0.values().nth(usize::try_from(at).ok()?)
    }

    /// Validates users and hashes. Errors do not repeat the hash.
    pub(super) fn validate(raw: BTreeMap<String, Option<Text>>, section: &mut Section<'_>) -> Self {
        let mut users = BTreeMap::new();
        for (name, hash) in raw {
            let hash = hash.map_or_else(String::new, |Text(hash)| hash);
            if let Some(found) = fault(&hash) {
                let wanted = "wanted a bcrypt hash, as `htpasswd -nBC 10 USER` prints it";
                section.invalid(&name, format!("found {found}, {wanted}"));
            }
            if name.contains(':') {
                section.invalid(&name, "found a colon in the name: no client can send it");
            }
            users.insert(name, Arc::new(hash.into()));
        }
        Self(users)
    }
}

fn fault(hash: &str) -> Option<String> {
    match HashParts::from_str(hash) {
        Ok(parts) if COSTS.contains(&parts.get_cost()) => None,
        Ok(parts) => Some(format!("a cost of {}", parts.get_cost())),
        Err(_) if hash.is_empty() => Some("nothing".to_owned()),
        Err(_) => Some("something else".to_owned()),
    }
}
