//! Access control of the HTTP server by the file of `--web.config.file`: TLS, passwords, a rate limit and response headers.
//!
//! On every connection and request, the file is read again if it has changed, or if a file that it names has changed. A file with errors is
//! logged once and ignored. So is a file that would turn TLS or passwords off, because a file that is being written is empty for a moment.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};

use super::basic_auth::{PasswordChecker, PasswordResult, credentials};
use super::health::{HEALTHY, READY};
use super::rate_limit::TokenBucket;
use rce_cluster::model::log_message;
use rce_config::ConfigErrors;
use rce_config::tls_files::WatchedFiles;
use rce_config::web_config::{self, Reading, WebConfig};
use rce_polling::exporter_metrics::LastReload;
use rce_polling::system_clock::now;

/// Asks a client for user and password.
const CHALLENGE: HeaderValue =
    HeaderValue::from_static("Basic realm=\"redis-cluster-exporter\", charset=\"UTF-8\"");

/// Closes the connection of a client that is refused, so that it does not count against the connection limit.
const CLOSE: (HeaderName, HeaderValue) = (header::CONNECTION, HeaderValue::from_static("close"));

/// Access control by a web configuration file.
pub struct AccessControl {
    file: PathBuf,
    loaded: Mutex<LoadedFile>,
    /// The result of the last time that the file was read.
    pub(super) last_reload: Arc<LastReload>,
    passwords: PasswordChecker,
}

struct LoadedFile {
    /// The state of the files when they were last read, whether or not they had errors.
    watched_files: WatchedFiles,
    /// The settings from the last reading that had no errors.
    config: Arc<WebConfig>,
    /// The tokens of the rate limit; `None` until the first request, and again after the rate limit has changed.
    tokens: Option<TokenBucket>,
}

/// What a request may do.
pub(super) enum Admission {
    /// The request may use every route.
    Full,
    /// The request gets only the status code of a health check. Passwords are configured, but the probes of an orchestrator send none.
    StatusOnly,
    /// The request is refused with this response.
    Refused(Response),
}

impl AccessControl {
    /// Reads the file.
    ///
    /// # Errors
    /// Returns all errors in the file.
    pub fn open(file: &Path) -> Result<Self, ConfigErrors> {
        let Reading { watched_files, outcome } = web_config::read(file);
        let config = Arc::new(outcome.inspect(log_notes)?);
        let loaded = Mutex::new(LoadedFile { watched_files, config, tokens: None });
        let last_reload = Arc::new(LastReload::new(now()));
        Ok(Self { file: file.to_owned(), loaded, last_reload, passwords: PasswordChecker::new() })
    }

    /// TLS for a new connection; `None` for plain HTTP.
    pub(super) fn tls(&self) -> Option<Arc<rustls::ServerConfig>> {
        self.config().tls.clone()
    }

    /// Checks rate limit and password of a request.
    pub(super) async fn check(&self, client: IpAddr, path: &str, headers: &HeaderMap) -> Admission {
        let config = self.config();
        let users = &config.users;
        if [HEALTHY, READY].contains(&path) {
            return if users.is_empty() { Admission::Full } else { Admission::StatusOnly };
        }
        if let Err(wait) = self.take_token() {
            return too_many_requests("429: more requests than rate_limit allows\n", wait);
        }
        if users.is_empty() {
            return Admission::Full;
        }

        let Some((name, password)) = credentials(headers) else {
            return unauthorized();
        };
        match self.passwords.check(users, &name, password, client).await {
            PasswordResult::Correct => Admission::Full,
            PasswordResult::Wrong => unauthorized(),
            PasswordResult::TooManyWaiting => {
                too_many_requests("429: too many passwords are being checked\n", 1)
            }
        }
    }

    /// Adds the headers of the configuration that a response does not have yet.
    pub(super) fn add_headers(&self, headers: &mut HeaderMap) {
        for (name, value) in &self.config().headers {
            headers.entry(name).or_insert_with(|| value.clone());
        }
    }

    /// Takes a token of the rate limit, or returns the seconds until there is one.
    fn take_token(&self) -> Result<(), u64> {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(rate) = loaded.config.rate else { return Ok(()) };
        loaded.tokens.get_or_insert(TokenBucket::new(rate, Instant::now())).take(Instant::now())
    }

    /// The current configuration. Reads the file again if it has changed.
    fn config(&self) -> Arc<WebConfig> {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        if !loaded.watched_files.is_current() {
            self.reload(&mut loaded);
        }
        Arc::clone(&loaded.config)
    }

    fn reload(&self, loaded: &mut LoadedFile) {
        let Reading { watched_files, outcome } = web_config::read(&self.file);
        loaded.watched_files = watched_files;

        let config = match outcome {
            Ok(config) => config,
            Err(errors) => {
                self.report_failed_reload(&errors.to_string());
                return;
            }
        };
        if let Some(protection) = removed_protection(&loaded.config, &config) {
            let error = format!("{}: turning {protection} off needs a restart", self.file.display());
            self.report_failed_reload(&error);
            return;
        }

        log_notes(&config);
        // An unchanged rate limit keeps its tokens: a change of something else must not refill it.
        if loaded.config.rate != config.rate {
            loaded.tokens = None;
        }
        loaded.config = Arc::new(config);
        self.last_reload.record(true, now());
        tracing::info!(event = log_message::WEB_CONFIG_RELOADED, file = %self.file.display(), "web configuration reloaded");
    }

    fn report_failed_reload(&self, error: &str) {
        self.last_reload.record(false, now());
        tracing::error!(event = log_message::WEB_CONFIG_REJECTED, errors = %error, "web configuration not reloaded, the previous one stays in force");
    }
}

/// Logs the settings that have no effect.
fn log_notes(config: &WebConfig) {
    for note in &config.notes {
        tracing::warn!(event = log_message::WEB_CONFIG_IGNORED, "web configuration: {note}");
    }
}

/// Names the protection that the `new` configuration would turn off, "TLS" or "passwords"; `None` if there is none.
fn removed_protection(old: &WebConfig, new: &WebConfig) -> Option<&'static str> {
    if old.tls.is_some() && new.tls.is_none() {
        return Some("TLS");
    }
    (!old.users.is_empty() && new.users.is_empty()).then_some("passwords")
}

fn unauthorized() -> Admission {
    let headers = [CLOSE, (header::WWW_AUTHENTICATE, CHALLENGE)];
    let text = "401: user and password are wanted\n";
    Admission::Refused((StatusCode::UNAUTHORIZED, headers, text).into_response())
}

fn too_many_requests(text: &'static str, retry_after: u64) -> Admission {
    let headers = [CLOSE, (header::RETRY_AFTER, HeaderValue::from(retry_after))];
    Admission::Refused((StatusCode::TOO_MANY_REQUESTS, headers, text).into_response())
}
