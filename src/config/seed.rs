//! Seeds: the addresses where the search for a cluster's nodes begins.

use std::path::PathBuf;
use std::str::FromStr;

use percent_encoding::percent_decode_str;
use secrecy::SecretString;

use super::errors::suggest;
use rce_cluster::model::address::{Address, AddressError, Target};
use rce_cluster::model::text_encoding::trim_pasted;

/// The port of a seed that names none.
const DEFAULT_PORT: u16 = 6379;

/// Schemes of URLs, and whether they mean TLS.
const SCHEMES: [(&str, bool); 4] = [("redis", false), ("rediss", true), ("valkey", false), ("valkeys", true)];

#[derive(Clone)]
pub(super) struct Seed {
    pub(super) target: Target,
    /// Whether the scheme of the URL means TLS; `None` for `host:port` and unix sockets.
    pub(super) tls: Option<bool>,
    /// User name of the URL, decoded.
    pub(super) username: Option<SecretString>,
    /// Password of the URL, decoded.
    pub(super) password: Option<SecretString>,
    /// Whether the URL has one word without a colon before the `@`, as in `redis://word@host`. `redis-cli` and redis_exporter take that
    /// word for the password.
    pub(super) has_lone_word: bool,
}

/// The warning for `redis://word@host` if the word is used as the user name.
pub(super) const LONE_WORD: &str = "the word before the @ is used as the user name, because another password is given. redis-cli would \
                                    use it as the password: remove it from the address, and set username if it is one";

/// Decides whether the word in `redis://word@host` is a password or a user name. It becomes the password, unless any seed has a
/// password or `has_other_password` is set. In these cases it stays the user name, and `has_lone_word` stays set.
pub(super) fn resolve_lone_words(seeds: &mut [Seed], has_other_password: bool) {
    if has_other_password || seeds.iter().any(|seed| seed.password.is_some()) {
        return;
    }
    for seed in seeds.iter_mut().filter(|seed| seed.has_lone_word) {
        seed.password = seed.username.take();
        seed.has_lone_word = false;
    }
}

/// Splits an argument such as `host1:6379,host2:6379` or `redis://host1,redis://host2` into its seeds. A comma before an `@` belongs to
/// the password, unless another URL begins after it.
pub fn split_seeds(argument: &str) -> Vec<&str> {
    let mut seeds = Vec::new();
    for part in split_before_urls(argument) {
        let is_path = part.starts_with('/') || part.starts_with("unix://");
        if is_path || !part.contains(',') || Address::from_node_table(trim_pasted(part)).is_some() {
            seeds.push(part);
            continue;
        }

        let end_of_login = part.rfind('@').unwrap_or(0);
        let commas = part.match_indices(',').map(|(at, _)| at).filter(|at| *at >= end_of_login);
        seeds.extend(split_at_commas(part, commas));
    }
    seeds
}

/// Splits a text at each comma after which a URL begins.
fn split_before_urls(text: &str) -> Vec<&str> {
    let commas = text.match_indices(',').map(|(at, _)| at);
    split_at_commas(text, commas.filter(|at| text.get(at + 1..).is_some_and(starts_with_scheme)))
}

/// Splits a text at the commas with these offsets. No part follows a comma at the end.
fn split_at_commas(text: &str, commas: impl Iterator<Item = usize>) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for comma in commas {
        parts.extend(text.get(start..comma));
        start = comma + 1;
    }
    if start == 0 || start < text.len() {
        parts.extend(text.get(start..));
    }
    parts
}

fn starts_with_scheme(text: &str) -> bool {
    let scheme = text.trim_start().split_once("://").map(|(scheme, _)| scheme.to_lowercase());
    scheme.is_some_and(|scheme| list_schemes().any(|known| known == scheme))
}

fn list_schemes() -> impl Iterator<Item = &'static str> + Clone {
    SCHEMES.iter().map(|row| row.0).chain(["unix"])
}

impl Seed {
    /// The seed as text, without user name and password.
    pub(super) fn without_login(&self) -> String {
        format!("{}{}", if self.tls == Some(true) { "rediss://" } else { "" }, self.target)
    }
}

impl From<Target> for Seed {
    fn from(target: Target) -> Self {
        Self { target, tls: None, username: None, password: None, has_lone_word: false }
    }
}

impl FromStr for Seed {
    type Err = String;

    /// Parses `redis://[[user:]password@]host[:port]` (or `rediss`, `valkey`, `valkeys`), `host[:port]`, `[v6][:port]`
    /// or `unix:///path`. Errors do not repeat the text: without the `@`, a password is taken for the host or the port.
    fn from_str(text: &str) -> Result<Self, String> {
        let text = trim_pasted(text);
        if let Some(address) = Address::from_node_table(text) {
            return Ok(Target::Tcp(address).into());
        }

        let Some((scheme, rest)) = text.split_once("://") else {
            if text.contains(is_separator) {
                return Err(
                    "found several words, wanted one address: a list is written [host:port, host:port]"
                        .to_owned(),
                );
            }
            if text.starts_with('/') {
                return unix(text).map(Self::from);
            }
            if text.contains('@') {
                return Err(
                    "a user or password needs a scheme, as in redis://user:password@host:port, and a \
                            comma in it is written %2C"
                        .to_owned(),
                );
            }
            return tcp(text).map(Self::from);
        };

        let scheme = &*scheme.to_lowercase();
        if scheme == "unix" {
            return unix(rest).map(Self::from);
        }
        let Some((_, tls)) = SCHEMES.iter().find(|row| row.0 == scheme) else {
            return Err(format!("unknown scheme, {}", suggest(scheme, list_schemes())));
        };
        if rest.split(is_separator).skip(1).any(starts_with_scheme) {
            return Err("found several URLs, wanted one: give each as an argument, or as an item of a list"
                .to_owned());
        }

        // The crate `url` is not used, because it takes a / in a password for the end of the host.
        let (login, host) = rest.rsplit_once('@').unwrap_or(("", rest));
        let (username, password) = login.split_once(':').unwrap_or((login, ""));
        let host = host.strip_suffix("/0").or_else(|| host.strip_suffix('/')).unwrap_or(host);
        if host.contains(['/', '?', '#']) {
            return Err("wanted nothing after the port: a cluster is polled, not one database".to_owned());
        }

        Ok(Self {
            target: tcp(host)?,
            tls: Some(*tls),
            username: decode(username, if login.contains(':') { "user" } else { "word before the @" })?,
            password: decode(password, "password")?,
            has_lone_word: !login.is_empty() && !login.contains(':'),
        })
    }
}

/// Whether people write this character between two addresses.
fn is_separator(c: char) -> bool {
    c.is_whitespace() || matches!(c, ',' | ';')
}

/// Parses a TCP address whose port may be absent.
fn tcp(text: &str) -> Result<Target, String> {
    let with_port = match text.parse::<Address>() {
        Err(AddressError::NoPort) => format!("{text}:{DEFAULT_PORT}").parse(),
        // `[::1]`: the last colon is part of the address.
        Err(_) if text.starts_with('[') && text.ends_with(']') => format!("{text}:{DEFAULT_PORT}").parse(),
        other => other,
    };
    with_port.map(Target::Tcp).map_err(|error| error.to_string())
}

fn unix(path: &str) -> Result<Target, String> {
    if path.starts_with('/') && !path.contains('?') {
        Ok(Target::Unix(PathBuf::from(path)))
    } else {
        Err("wanted only an absolute path, as in unix:///run/redis.sock".to_owned())
    }
}

/// Parses a value of `address_map`: `host:port` or `unix:///path`.
pub(super) fn target(text: &str) -> Result<Target, String> {
    if let Some(path) = text.strip_prefix("unix://") {
        return unix(path);
    }
    address(text).map(Target::Tcp).map_err(|error| error.to_string())
}

/// Parses `host:port`, also as CLUSTER NODES writes it.
pub(super) fn address(text: &str) -> Result<Address, AddressError> {
    let text = trim_pasted(text);
    Address::from_node_table(text).map_or_else(|| text.parse(), Ok)
}

fn decode(text: &str, what: &str) -> Result<Option<SecretString>, String> {
    match percent_decode_str(text).decode_utf8() {
        Ok(plain) if text.split('%').skip(1).all(is_escape) => {
            Ok((!plain.is_empty()).then(|| plain.into_owned().into()))
        }
        _ => Err(format!("the {what} is not percent-encoded UTF-8: a % is written %25, an @ %40, a / %2F")),
    }
}

/// Whether the text after a `%` begins with two hexadecimal digits.
fn is_escape(rest: &str) -> bool {
    rest.get(..2).is_some_and(|digits| digits.bytes().all(|b| b.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use secrecy::ExposeSecret;

    fn shown(text: &str) -> String {
        let seed = match text.parse::<Seed>() {
            Ok(seed) => seed,
            Err(error) => return error,
        };

        let plain = |secret: Option<SecretString>| secret.map(|s| s.expose_secret().to_owned());
        format!("{} {:?} {:?} {:?}", seed.target, seed.tls, plain(seed.username), plain(seed.password))
    }

    #[test]
    fn parses_every_form_of_a_seed() {
        for (text, wanted) in [
            ("10.0.0.1:7000", "10.0.0.1:7000 None None None"),
            ("redis-0.redis.svc", "redis-0.redis.svc:6379 None None None"),
            ("[::1]:7000", "[::1]:7000 None None None"),
            ("[::1]", "[::1]:6379 None None None"),
            ("redis://h", "h:6379 Some(false) None None"),
            ("redis://h:1/", "h:1 Some(false) None None"),
            ("valkey://h:1/0", "h:1 Some(false) None None"),
            ("rediss://u:p@h:1", r#"h:1 Some(true) Some("u") Some("p")"#),
            ("valkeys://:p@[::1]", r#"[::1]:6379 Some(true) None Some("p")"#),
            ("redis://u%40x:p%3Aq%2F%C3%A4@h", r#"h:6379 Some(false) Some("u@x") Some("p:q/ä")"#),
            ("redis://u:p@ss@h", r#"h:6379 Some(false) Some("u") Some("p@ss")"#),
            ("unix:///run/r.sock", "unix:///run/r.sock None None None"),
        ] {
            assert_eq!(shown(text), wanted, "{text}");
        }
    }

    #[test]
    fn explains_a_bad_seed_without_repeating_it() {
        for (text, wanted) in [
            ("redis://u:hunter2@h:0", "the port is not a number from 1 to 65535"),
            ("redis://u:hunter2", "the port is not a number from 1 to 65535"),
            (
                "redis://u:hunter2%zz@h",
                "the password is not percent-encoded UTF-8: a % is written %25, an @ %40, a / %2F",
            ),
            (
                "u:hunter2@h:1",
                "a user or password needs a scheme, as in redis://user:password@host:port, and a comma in it is \
                 written %2C",
            ),
            ("redi://h", "unknown scheme, did you mean `redis`?"),
            (
                "redis://h:1?password=hunter2",
                "wanted nothing after the port: a cluster is polled, not one database",
            ),
            (
                "unix:///run/r.sock?password=hunter2",
                "wanted only an absolute path, as in unix:///run/redis.sock",
            ),
            ("::1:7000", "the host is missing, or no host name, IPv4 address or bracketed IPv6 address"),
            ("", "the host is missing, or no host name, IPv4 address or bracketed IPv6 address"),
        ] {
            assert_eq!(shown(text), wanted, "{text}");
        }
    }
}
