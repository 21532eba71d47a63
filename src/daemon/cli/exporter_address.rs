//! Parses the value of `--exporter`.

use url::Url;

use rce_config::DEFAULT_WEB_PORT;

const WANTED: &str = "wanted the address of an exporter, such as monitor1:19121 or https://monitor1:19121";

/// Parses a URL, or `HOST:PORT` or `HOST` for plain HTTP. A host without a scheme and a port gets the default port of the exporter.
pub(super) fn parse_exporter_address(text: &str) -> Result<Url, &'static str> {
    let text = text.trim();
    if text.contains("://") {
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        return url.ok_or(WANTED);
    }

    // A URL forgets a port that is the default of its scheme, such as 80. So the port is read with a scheme that has no default.
    let written = Url::parse(&format!("tcp://{text}")).ok().filter(Url::has_host).ok_or(WANTED)?;
    let mut url = Url::parse(&format!("http://{text}")).map_err(|_| WANTED)?;
    url.set_port(written.port().or(Some(DEFAULT_WEB_PORT))).map_err(|()| WANTED)?;
    Ok(url)
}
