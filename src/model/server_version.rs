//! Versions of servers, to be compared.

use std::fmt;
use std::str::FromStr;

/// A version such as 8.6.3. Numbers that are left out count as 0.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServerVersion([u32; 3]);

impl ServerVersion {
    pub(crate) const fn new(major: u32, minor: u32) -> Self {
        Self([major, minor, 0])
    }
}

/// The text is not a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("wanted one to three numbers with dots between them, such as 8.6.3")]
pub struct VersionError;

impl FromStr for ServerVersion {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let mut numbers = [0; 3];
        for (place, part) in text.split('.').enumerate() {
            *numbers.get_mut(place).ok_or(VersionError)? = part.parse().map_err(|_| VersionError)?;
        }
        Ok(Self(numbers))
    }
}

impl fmt::Display for ServerVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compares_numbers_and_not_digits() {
        let version = |text: &str| text.parse::<ServerVersion>().unwrap();
        assert!(version("7.0.15") > version("7.0.9"));
        assert!(version("8.6") == version("8.6.0"));
        for text in ["", "8.", "8.6.3.1", "redis 8", "-1"] {
            assert_eq!(text.parse::<ServerVersion>(), Err(VersionError), "{text}");
        }
    }
}
