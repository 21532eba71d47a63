//! Access control of the HTTP server: the file of `--web.config.file`, in the format of Prometheus' exporter-toolkit.
//! docs/reference/http.md explains every key, and where this server differs.

mod client_certificates;
mod raw;
mod tls;
mod users;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderName, HeaderValue, header};

use super::errors::{ConfigErrors, Report, Section};
use super::file::ConfigFile;
use super::origins::locate_errors;
use super::read::{Directories, read as read_values};
use super::tls_files::WatchedFiles;
use raw::{RawHeaders, RawWebConfig};
use rce_cluster::model::units::quote_value;
pub use tls::HTTP2;
pub use users::Users;

/// A validated web configuration, with the keys and certificates that it names.
pub struct WebConfig {
    /// If present, all connections use TLS.
    pub tls: Option<Arc<rustls::ServerConfig>>,
    /// Users that may send requests. If there are none, everybody may.
    pub users: Users,
    /// Headers that are added to every response that does not set them.
    pub headers: Vec<(HeaderName, HeaderValue)>,
    /// The rate limit of requests.
    pub rate: Option<Rate>,
    /// Messages for the log about settings that this server ignores, or that probably do not have the intended effect.
    pub notes: Vec<String>,
}

impl WebConfig {
    /// A warning if the file sets nothing. It is often a Secret or a template that was not filled in.
    pub(super) fn warn_if_empty(&self, path: &Path) -> Option<String> {
        let is_empty =
            self.tls.is_none() && self.users.is_empty() && self.headers.is_empty() && self.rate.is_none();
        is_empty.then(|| {
            format!(
                "{}: the web configuration is empty, so everybody can use the port without a login: add basic_auth_users or \
                 tls_server_config",
                path.display()
            )
        })
    }
}

impl fmt::Debug for WebConfig {
    /// Prints no keys and no hashes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WebConfig")
            .field("tls", &self.tls.is_some())
            .field("users", &self.users)
            .field("headers", &self.headers)
            .field("rate", &self.rate)
            .finish_non_exhaustive()
    }
}

/// A rate limit: one more request every `interval`, up to `burst` at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// Average time between requests. Not zero.
    pub interval: Duration,
    /// Number of requests that may come at once. With 0, all requests are refused.
    pub burst: u32,
}

/// A web configuration as it was read.
#[derive(Debug)]
pub struct Reading {
    /// The configuration file and the files that it names. They are listed even if the configuration is invalid, because a change of any of
    /// them may correct it.
    pub watched_files: WatchedFiles,
    /// The web configuration, or all its errors.
    pub outcome: Result<WebConfig, ConfigErrors>,
}

/// Reads and validates a web configuration. Relative paths in it begin in its own directory.
pub fn read(path: &Path) -> Reading {
    let mut watched_files = WatchedFiles::default();
    watched_files.add(path);
    let outcome = validate(path, &mut watched_files);
    Reading { watched_files, outcome }
}

fn validate(path: &Path, watched_files: &mut WatchedFiles) -> Result<WebConfig, ConfigErrors> {
    let file = ConfigFile::open(path)?;
    let mut report = Report::default();
    let mut values = file.parse()?;
    #[allow(
        clippy::disallowed_methods,
        reason = "the file is read again whenever it changes, without the sources"
    )]
    let credentials = std::env::var_os("CREDENTIALS_DIRECTORY").map(Into::into);
    Directories { file: file.directory(), credentials, state: None }.normalize(
        "",
        "",
        &mut values,
        &mut report,
    );

    let raw: RawWebConfig = read_values(&mut values, "", &mut report);
    let mut notes = Vec::new();
    let http2 = raw.http_server_config.0.http2.unwrap_or(true);
    let section = report.section("tls_server_config");
    let tls = tls::Validator { section, watched_files, notes: &mut notes, http2 }
        .validate(&raw.tls_server_config.0);
    let users = Users::validate(raw.basic_auth_users, &mut report.section("basic_auth_users"));
    let headers =
        headers(raw.http_server_config.0.headers.0, &mut report.section("http_server_config.headers"));
    notes.extend(locate_errors(report, Some(&file), BTreeMap::new())?);

    let limit = raw.rate_limit.0;
    let rate = (!limit.interval.is_zero()).then_some(Rate { interval: limit.interval, burst: limit.burst });
    Ok(WebConfig { tls, users, headers, rate, notes })
}

/// Validates the configured response headers. A header with an empty value is left out, unless the header allows only certain values: then
/// the empty value is an error.
fn headers(raw: RawHeaders, section: &mut Section<'_>) -> Vec<(HeaderName, HeaderValue)> {
    let any: &[&str] = &[];
    let given = [
        (header::CONTENT_SECURITY_POLICY, "Content-Security-Policy", raw.content_security_policy, any),
        (header::X_FRAME_OPTIONS, "X-Frame-Options", raw.x_frame_options, &["deny", "sameorigin"]),
        (header::X_CONTENT_TYPE_OPTIONS, "X-Content-Type-Options", raw.x_content_type_options, &["nosniff"]),
        (header::X_XSS_PROTECTION, "X-XSS-Protection", raw.x_xss_protection, any),
        (header::STRICT_TRANSPORT_SECURITY, "Strict-Transport-Security", raw.strict_transport_security, any),
    ];

    let mut headers = Vec::new();
    for (name, key, text, allowed) in given {
        let Some(text) = text else { continue };
        if !allowed.is_empty() && !allowed.contains(&text.as_str()) {
            section.invalid(key, format!("found {}, wanted {}", quote_value(&text), allowed.join(" or ")));
            continue;
        }

        match HeaderValue::from_str(&text) {
            Ok(_) if text.is_empty() => {}
            Ok(value) => headers.push((name, value)),
            Err(_) => section.invalid(key, "cannot be sent: wanted visible characters"),
        }
    }
    headers
}
