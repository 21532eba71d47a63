//! `tls_server_config`: makes the TLS configuration of the server from names and files.

use std::path::Path;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, SupportedKxGroup, ring};
use rustls::server::NoClientAuth;
use rustls::server::danger::ClientCertVerifier;
use rustls::{Error, ServerConfig, SupportedCipherSuite, SupportedProtocolVersion, version};

use super::super::errors::{Section, suggest};
use super::super::tls_files::{self, WatchedFiles};
use super::client_certificates::{self, Verifier, authority_verifier};
use super::raw::{Names, RawServerTls};
use rce_cluster::model::units::{Text, quote_value};

/// HTTP/2 in the list of protocols of a handshake (ALPN).
pub const HTTP2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";

/// HTTP/2 over TLS 1.2 requires one of these; which one depends on the certificate (RFC 9113, 9.2.2).
const HTTP2_SUITES: [&str; 2] =
    ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"];

/// Suites that Go supports and rustls does not, because they have no authenticated encryption.
const NOT_OFFERED_SUITES: [&str; 4] = [
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
];

/// A curve that Go supports and ring does not.
const NOT_OFFERED_CURVE: &str = "CurveP521";

/// The supported curves, in order of preference.
const CURVES: [(&str, &dyn SupportedKxGroup); 3] = [
    ("X25519", ring::kx_group::X25519),
    ("CurveP256", ring::kx_group::SECP256R1),
    ("CurveP384", ring::kx_group::SECP384R1),
];

/// Validates the section and reads the files that it names.
pub(super) struct Validator<'a> {
    pub(super) section: Section<'a>,
    /// Collects the files that the section names, even those that cannot be read.
    pub(super) watched_files: &'a mut WatchedFiles,
    pub(super) notes: &'a mut Vec<String>,
    /// HTTP/2 is offered next to HTTP/1.1.
    pub(super) http2: bool,
}

impl Validator<'_> {
    /// Makes the TLS configuration of the server. Returns `None` if the section is empty, or if it is wrong. A wrong section adds errors.
    pub(super) fn validate(mut self, raw: &RawServerTls) -> Option<Arc<ServerConfig>> {
        // Any key in the section turns TLS on, so that a section with only `min_version` is an error and does not lead to plain HTTP.
        if *raw == RawServerTls::default() {
            return None;
        }

        let chain = self.pem("cert", &raw.cert, &raw.cert_file, tls_files::parse_certificates);
        let key = self.pem("key", &raw.key, &raw.key_file, tls_files::parse_key);
        for (what, text, file) in [("cert", &raw.cert, &raw.cert_file), ("key", &raw.key, &raw.key_file)] {
            if given(text).or(given(file)).is_none() {
                let message = format!("neither {what} nor {what}_file is given: TLS takes one of them");
                self.section.inconsistent(&format!("{what}_file"), message);
            }
        }

        let provider = self.provider(raw);
        let verifier = self.client_verifier(raw);
        let versions = self.versions(raw)?;
        let provider = provider?;
        let verifier = verifier?;
        let chain = chain?;
        let key = key?;

        let builder = ServerConfig::builder_with_provider(provider.into()).with_protocol_versions(&versions);
        // This call fails only if all suites are for TLS 1.3, and that version is not allowed.
        let builder = builder
            .map_err(|error| {
                self.section.inconsistent("cipher_suites", format!("for these versions: {error}"));
            })
            .ok()?;
        if self.http2 && versions.contains(&&version::TLS12) && !has_suite_for_http2(&raw.cipher_suites) {
            self.report_missing_http2_suite();
            return None;
        }

        let mut config = match builder.with_client_cert_verifier(verifier).with_single_cert(chain, key) {
            Ok(config) => config,
            Err(error) => {
                self.report_unusable_identity(raw, &error);
                return None;
            }
        };
        config.alpn_protocols =
            if self.http2 { vec![HTTP2.to_vec(), HTTP1.to_vec()] } else { vec![HTTP1.to_vec()] };
        config.ignore_client_order = raw.prefer_server_cipher_suites.unwrap_or(true);
        Some(Arc::new(config))
    }

    /// Reports why rustls refuses the certificate with its key, at the setting that has to change.
    fn report_unusable_identity(&mut self, raw: &RawServerTls, error: &Error) {
        let Error::InvalidCertificate(reason) = error else {
            let name = if raw.key_file.is_some() { "key_file" } else { "key" };
            self.section.invalid(name, format!("does not go with the certificate: {error}"));
            return;
        };

        let name = if raw.cert_file.is_some() { "cert_file" } else { "cert" };
        let message = if tls_files::is_old_version(reason) {
            "found X.509 version 1, wanted version 3: issue the certificate again with a subject alternative name".to_owned()
        } else {
            format!("the certificate cannot be used: {reason}")
        };
        self.section.invalid(name, message);
    }

    /// Reports that HTTP/2 can use none of the listed cipher suites. As in Go, such a list is refused, whatever clients support.
    fn report_missing_http2_suite(&mut self) {
        let wanted = HTTP2_SUITES.join(" or ");
        let message =
            format!("wanted {wanted} among them: HTTP/2 demands it; or http_server_config.http2: false");
        self.section.inconsistent("cipher_suites", message);
    }

    /// Parses the PEM text in `key`, or in the file that `key` with the suffix `_file` names. Returns `None` if neither is given, or after
    /// it has reported an error.
    fn pem<T>(
        &mut self,
        key: &str,
        text: &Option<Text>,
        path: &Option<Text>,
        parse: impl Fn(&[u8]) -> Result<T, String>,
    ) -> Option<T> {
        let file_key = format!("{key}_file");
        let (key, parsed) = match (given(text), given(path).map(Path::new)) {
            (None, None) => return None,
            (Some(_), Some(_)) => (key, Err(format!("{key} and {file_key} are both given: wanted one"))),
            (Some(text), None) => (key, parse(text.as_bytes())),
            (None, Some(path)) => {
                self.watched_files.add(path);
                (&*file_key, tls_files::read_pem(path, parse))
            }
        };

        parsed.map_err(|message| self.section.invalid(key, message)).ok()
    }

    fn versions(&mut self, raw: &RawServerTls) -> Option<Vec<&'static SupportedProtocolVersion>> {
        let min = self.version("min_version", raw.min_version.as_ref(), 2);
        let max = self.version("max_version", raw.max_version.as_ref(), 3);
        let min = min?;
        let max = max?;
        if min > max {
            self.section.inconsistent("min_version", "is higher than max_version");
            return None;
        }
        let all = [(3, &version::TLS13), (2, &version::TLS12)];
        Some(all.into_iter().filter(|(n, _)| (min..=max).contains(n)).map(|(_, version)| version).collect())
    }

    /// Parses `min_version` or `max_version`. Returns 2 for TLS 1.2 and 3 for TLS 1.3, or `None` after it has reported an error.
    fn version(&mut self, key: &str, text: Option<&Text>, default: u8) -> Option<u8> {
        let message = match text.map(|Text(text)| text.as_str()) {
            None => return Some(default),
            Some("TLS12") => return Some(2),
            Some("TLS13") => return Some(3),
            Some(old @ ("TLS10" | "TLS11")) => {
                format!("{old} is not spoken: it is broken; wanted TLS12 or TLS13")
            }
            Some(other) => format!("{} is no version of TLS: wanted TLS12 or TLS13", quote_value(other)),
        };
        self.section.invalid(key, message);
        None
    }

    fn provider(&mut self, raw: &RawServerTls) -> Option<CryptoProvider> {
        let mut provider = tls_files::crypto_provider();
        let suites = raw.cipher_suites.as_ref().filter(|names| !names.is_empty());
        if let Some(names) = suites {
            let chosen =
                self.choose("cipher_suites", "cipher suite", names, suites_by_name(), &NOT_OFFERED_SUITES)?;
            // As in Go, the list is only about TLS 1.2: the suites of TLS 1.3 are always offered.
            provider.cipher_suites.retain(|suite| suite.tls13().is_some());
            provider.cipher_suites.extend(chosen.into_iter().filter(|suite| suite.tls13().is_none()));
        }

        if let Some(names) = raw.curve_preferences.as_ref().filter(|names| !names.is_empty()) {
            let chosen =
                self.choose("curve_preferences", "curve", names, CURVES.to_vec(), &[NOT_OFFERED_CURVE])?;
            provider.kx_groups = chosen;
        }
        Some(provider)
    }

    /// Looks up the listed cipher suites or curves in `known`, and keeps their order. Names in `not_offered`, which Go supports and this
    /// server does not, are skipped with a note. It is an error if nothing is left.
    fn choose<T: Copy>(
        &mut self,
        key: &str,
        kind: &str,
        names: &[Option<Text>],
        known: Vec<(&str, T)>,
        not_offered: &[&str],
    ) -> Option<Vec<T>> {
        let mut chosen = Vec::new();
        let mut skipped = Vec::new();
        let mut has_unknown = false;

        for (n, name) in names.iter().enumerate() {
            let Some(name) = name.as_ref().map(|Text(name)| name.as_str()) else {
                has_unknown = true;
                continue;
            };
            if let Some((_, found)) = known.iter().find(|(known, _)| *known == name) {
                chosen.push(*found);
            } else if not_offered.contains(&name) {
                skipped.push(name);
            } else {
                let hint = suggest(name, known.iter().map(|(known, _)| *known));
                self.section
                    .invalid(&format!("{key}[{n}]"), format!("{} is no {kind}, {hint}", quote_value(name)));
                has_unknown = true;
            }
        }

        if chosen.is_empty() && !has_unknown {
            let offered: Vec<&str> = known.iter().map(|(known, _)| *known).collect();
            let message = format!("no {kind} of these is offered: wanted one of {}", offered.join(", "));
            self.section.invalid(key, message);
        } else if !skipped.is_empty() {
            self.notes.push(format!("tls_server_config.{key}: not offered: {}", skipped.join(", ")));
        }
        (!chosen.is_empty()).then_some(chosen)
    }

    fn client_verifier(&mut self, raw: &RawServerTls) -> Option<Arc<dyn ClientCertVerifier>> {
        let authorities =
            self.pem("client_ca", &raw.client_ca, &raw.client_ca_file, tls_files::parse_certificates);
        let names_authorities = given(&raw.client_ca).or(given(&raw.client_ca_file)).is_some();

        let text = given(&raw.client_auth_type).unwrap_or_default();
        let Some(policy) = client_certificates::parse_auth_type(text) else {
            let wanted = client_certificates::AUTH_TYPES.join(", ");
            let message = format!("{} is no such type: wanted one of {wanted}", quote_value(text));
            self.section.invalid("client_auth_type", message);
            return None;
        };

        if !policy.requested && (names_authorities || raw.client_allowed_sans.is_some()) {
            let key = if given(&raw.client_ca).is_some() {
                "client_ca"
            } else if given(&raw.client_ca_file).is_some() {
                "client_ca_file"
            } else {
                "client_allowed_sans"
            };
            let message = "no client is asked for a certificate: it takes a client_auth_type such as RequireAndVerifyClientCert";
            self.section.inconsistent(key, message);
            return None;
        }
        if names_authorities && authorities.is_none() {
            return None;
        }
        if !policy.requested {
            return Some(Arc::new(NoClientAuth));
        }

        let by_authority = if policy.verified {
            match authority_verifier(authorities.as_deref()) {
                Ok(verifier) => Some(verifier),
                Err((key, message)) => {
                    self.section.invalid(key, message);
                    return None;
                }
            }
        } else {
            None
        };

        let names = raw.client_allowed_sans.clone();
        let allowed_names = names.map(|names| names.into_iter().flatten().map(|Text(name)| name).collect());
        let trusted = authorities.unwrap_or_default();
        let provider = tls_files::crypto_provider();
        Some(Arc::new(Verifier {
            by_authority,
            trusted,
            mandatory: policy.mandatory,
            allowed_names,
            provider,
        }))
    }
}

fn suites_by_name() -> Vec<(&'static str, SupportedCipherSuite)> {
    ring::ALL_CIPHER_SUITES.iter().map(|suite| (iana_name(*suite), *suite)).collect()
}

/// The name of a cipher suite in the registry of IANA. rustls marks the suites of TLS 1.3 in their names, and the registry does not.
fn iana_name(suite: SupportedCipherSuite) -> &'static str {
    match suite.suite().as_str().unwrap_or_default() {
        "TLS13_AES_128_GCM_SHA256" => "TLS_AES_128_GCM_SHA256",
        "TLS13_AES_256_GCM_SHA384" => "TLS_AES_256_GCM_SHA384",
        "TLS13_CHACHA20_POLY1305_SHA256" => "TLS_CHACHA20_POLY1305_SHA256",
        other => other,
    }
}

/// The text of a key, unless it is empty.
fn given(text: &Option<Text>) -> Option<&str> {
    text.as_ref().map(|Text(text)| text.as_str()).filter(|text| !text.is_empty())
}

/// Whether the cipher suites are not listed, or include one that HTTP/2 needs.
fn has_suite_for_http2(suites: &Names) -> bool {
    let names: Vec<&str> = suites.iter().flatten().flatten().map(|Text(name)| name.as_str()).collect();
    names.is_empty() || names.iter().any(|name| HTTP2_SUITES.contains(name))
}
