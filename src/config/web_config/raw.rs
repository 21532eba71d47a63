//! The web configuration as it is written. docs/reference/http.md explains every key.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Deserializer};

use super::super::read::Keys;
use rce_cluster::model::units::{self, Text};

/// The whole web configuration. It holds hashes and keys, so none of the types in this file implements `Debug`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawWebConfig {
    pub(super) tls_server_config: Keys<RawServerTls>,
    pub(super) http_server_config: Keys<RawHttp>,
    /// Hashes of passwords by name of the user.
    pub(super) basic_auth_users: BTreeMap<String, Option<Text>>,
    pub(super) rate_limit: Keys<RawRateLimit>,
}

/// A list of names, with `None` for one that could not be read.
pub(super) type Names = Option<Vec<Option<Text>>>;

#[derive(Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawServerTls {
    pub(super) cert: Option<Text>,
    pub(super) key: Option<Text>,
    pub(super) client_ca: Option<Text>,
    pub(super) cert_file: Option<Text>,
    pub(super) key_file: Option<Text>,
    pub(super) client_auth_type: Option<Text>,
    pub(super) client_ca_file: Option<Text>,
    pub(super) client_allowed_sans: Names,
    pub(super) min_version: Option<Text>,
    pub(super) max_version: Option<Text>,
    pub(super) cipher_suites: Names,
    #[serde(deserialize_with = "units::switch")]
    pub(super) prefer_server_cipher_suites: Option<bool>,
    pub(super) curve_preferences: Names,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawHttp {
    #[serde(deserialize_with = "units::switch")]
    pub(super) http2: Option<bool>,
    pub(super) headers: Keys<RawHeaders>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawHeaders {
    #[serde(rename = "Content-Security-Policy", deserialize_with = "header")]
    pub(super) content_security_policy: Option<String>,
    #[serde(rename = "X-Frame-Options", deserialize_with = "header")]
    pub(super) x_frame_options: Option<String>,
    #[serde(rename = "X-Content-Type-Options", deserialize_with = "header")]
    pub(super) x_content_type_options: Option<String>,
    #[serde(rename = "X-XSS-Protection", deserialize_with = "header")]
    pub(super) x_xss_protection: Option<String>,
    #[serde(rename = "Strict-Transport-Security", deserialize_with = "header")]
    pub(super) strict_transport_security: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RawRateLimit {
    #[serde(deserialize_with = "interval")]
    pub(super) interval: Duration,
    #[serde(deserialize_with = "units::count")]
    pub(super) burst: u32,
}

/// Reads the value of a header as text or as a number, because people write `X-XSS-Protection: 1`.
fn header<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    units::parsed(from, |text| Some(text.to_owned()), "no header")
}

/// A duration; 0 needs no unit.
fn interval<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    units::parsed(
        from,
        |text| units::parse_duration(if text == "0" { "0s" } else { text }),
        units::NO_DURATION,
    )
}
