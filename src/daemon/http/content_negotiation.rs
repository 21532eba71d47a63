//! Content negotiation: what a client accepts by its headers `Accept` and `Accept-Encoding` (RFC 9110 §12.5).

use axum::http::{HeaderMap, HeaderName, header};

use rce_output::metrics::ExpositionFormat;

/// Chooses the format of `/metrics` for a client: OpenMetrics if the client accepts it and does not prefer text, otherwise text.
/// A client that accepts neither gets text, too, which a scraper can use better than an error 406.
pub(super) fn metrics_format(headers: &HeaderMap) -> ExpositionFormat {
    let accept = AcceptHeader::parse(headers, header::ACCEPT);
    let openmetrics = accept.quality(&["application/openmetrics-text", "application/*"], "1.0.0");
    // `*/*` counts only for the text format, because browsers and curl send it, and people read that format more easily.
    let classic = accept.quality(&["text/plain", "text/*", "*/*"], "0.0.4");
    let is_preferred = openmetrics > 0.0 && openmetrics >= classic;
    if is_preferred { ExpositionFormat::OpenMetrics } else { ExpositionFormat::PrometheusText }
}

/// Whether this client prefers HTML to Markdown: browsers name it, `curl` and scripts do not.
pub(super) fn prefers_html(headers: &HeaderMap) -> bool {
    let accept = AcceptHeader::parse(headers, header::ACCEPT);
    let text = accept.quality(&["text/markdown"], "").max(accept.quality(&["text/plain"], ""));
    accept.quality(&["text/html"], "") > text
}

/// Whether this client prefers plain text to JSON. Without a header it gets JSON.
pub(super) fn prefers_text(headers: &HeaderMap) -> bool {
    let accept = AcceptHeader::parse(headers, header::ACCEPT);
    accept.quality(&["text/plain"], "") > accept.quality(&["application/json"], "")
}

/// Whether this client accepts gzip, and does not prefer uncompressed responses.
pub(super) fn accepts_gzip(headers: &HeaderMap) -> bool {
    let accept = AcceptHeader::parse(headers, header::ACCEPT_ENCODING);
    let gzip = accept.quality(&["gzip", "x-gzip", "*"], "");
    gzip > 0.0 && gzip >= accept.quality(&["identity"], "")
}

/// One item of an `Accept` or `Accept-Encoding` header, such as `text/plain;version=0.0.4;q=0.5`.
struct Range<'a> {
    name: &'a str,
    version: Option<&'a str>,
    quality: f32,
}

impl<'a> Range<'a> {
    /// Parses one item of a header; `None` for an empty item, and for one with an invalid weight.
    fn parse(item: &'a str) -> Option<Self> {
        let mut parts = split(item, ';');
        let name = parts.next().filter(|name| !name.is_empty())?;
        let mut range = Self { name, version: None, quality: 1.0 };

        for (key, value) in parts.filter_map(|part| part.split_once('=')) {
            let key = key.trim_end();
            let value = value.trim_start();
            if key.eq_ignore_ascii_case("q") {
                range.quality = value.parse().ok().filter(|q| (0.0..=1.0).contains(q))?;
            } else if key.eq_ignore_ascii_case("version") {
                range.version = Some(value.trim_matches('"'));
            }
        }
        Some(range)
    }
}

/// The items of a header. Repeated header lines are joined into one list (RFC 9110 §5.3).
struct AcceptHeader<'a>(Vec<Range<'a>>);

impl<'a> AcceptHeader<'a> {
    fn parse(headers: &'a HeaderMap, name: HeaderName) -> Self {
        let values = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
        Self(values.flat_map(|value| split(value, ',')).filter_map(Range::parse).collect())
    }

    /// Returns the weight, from 0 to 1, of the first of `names` that the header lists. Items that name another version than `version` are
    /// ignored. With an empty `version`, all items count.
    fn quality(&self, names: &[&str], version: &str) -> f32 {
        for name in names {
            let named = self.0.iter().filter(|range| range.name.eq_ignore_ascii_case(name));
            let fitting =
                named.filter(|range| version.is_empty() || range.version.is_none_or(|it| it == version));
            if let Some(quality) = fitting.map(|range| range.quality).reduce(f32::max) {
                return quality;
            }
        }
        0.0
    }
}

/// Splits at separators outside quotes, and trims the parts.
fn split(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut quoted = false;
    text.split(move |c: char| {
        quoted ^= c == '"';
        c == separator && !quoted
    })
    .map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(name: HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, value.parse().unwrap())])
    }

    #[test]
    fn metrics_format_follows_the_weights() {
        use ExpositionFormat::{OpenMetrics, PrometheusText};

        for (accept, expected) in [
            ("", PrometheusText),
            ("*/*", PrometheusText),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", PrometheusText),
            ("text/plain", PrometheusText),
            ("application/json", PrometheusText),
            ("application/openmetrics-text", OpenMetrics),
            ("application/*", OpenMetrics),
            ("Application/OpenMetrics-Text; Version=1.0.0", OpenMetrics),
            ("application/openmetrics-text; version=\"1.0.0\"; charset=utf-8", OpenMetrics),
            ("application/openmetrics-text;version=0.0.1", PrometheusText),
            ("application/openmetrics-text;version=2.0.0,text/plain;q=0.1", PrometheusText),
            ("application/openmetrics-text;q=0", PrometheusText),
            ("application/openmetrics-text;q=0,application/*", PrometheusText),
            ("application/openmetrics-text,text/plain", OpenMetrics),
            ("text/plain;q=0.9,application/openmetrics-text;q=0.8", PrometheusText),
            ("text/plain;q=0.8 , application/openmetrics-text; q=0.9", OpenMetrics),
            ("text/plain; q = 0.8,application/openmetrics-text; q = 0.3", PrometheusText),
            ("application/openmetrics-text;q=0.5,*/*;q=0.6", PrometheusText),
            ("application/openmetrics-text;q=0.5,text/*;q=0.5", OpenMetrics),
            ("application/openmetrics-text;q=2", PrometheusText),
            ("application/openmetrics-text;q=NaN", PrometheusText),
            ("application/openmetrics-text;q=high,text/plain;q=0.1", PrometheusText),
            ("application/x;note=\"a,application/openmetrics-text;q=1\",text/plain", PrometheusText),
            (",,;q=1,;", PrometheusText),
            // Prometheus 2.42
            (
                "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,\
                 text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
                OpenMetrics,
            ),
            // Prometheus 3.5
            (
                "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,\
                 application/openmetrics-text;version=0.0.1;q=0.5,text/plain;version=1.0.0;\
                 escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2",
                OpenMetrics,
            ),
            // Prometheus 3 with scrape_protocols: [PrometheusText1.0.0, PrometheusText0.0.4]
            (
                "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;version=0.0.4;q=0.5",
                PrometheusText,
            ),
        ] {
            assert_eq!(metrics_format(&headers(header::ACCEPT, accept)), expected, "{accept}");
        }
    }

    #[test]
    fn html_is_preferred_only_if_it_is_named() {
        for (accept, expected) in [
            ("", false),
            ("*/*", false),
            ("text/*", false),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", true),
            ("text/markdown, text/html;q=0.5", false),
            ("text/markdown;q=0.5, text/html", true),
            ("text/html;q=0", false),
        ] {
            assert_eq!(prefers_html(&headers(header::ACCEPT, accept)), expected, "{accept}");
        }
    }

    #[test]
    fn gzip_is_accepted_only_if_plain_is_not_preferred() {
        for (accept, expected) in [
            ("", false),
            ("gzip", true),
            ("GZIP", true),
            ("x-gzip", true),
            ("deflate, br", false),
            ("deflate, gzip;q=1.0, *;q=0.5", true),
            ("gzip;q=0", false),
            ("gzip;q=0.000", false),
            ("gzip;q=0, *", false),
            ("*", true),
            ("*;q=0", false),
            ("identity", false),
            ("identity, gzip;q=0.5", false),
            ("identity;q=0.5, gzip", true),
            ("identity;q=0", false),
            ("gzip;q=x", false),
            ("gzipped", false),
        ] {
            assert_eq!(accepts_gzip(&headers(header::ACCEPT_ENCODING, accept)), expected, "{accept}");
        }
    }
}
