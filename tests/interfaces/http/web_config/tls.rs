//! The server over TLS: versions, cipher suites, client certificates, rotation.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair, SanType};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion, version};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use common::authority::Authority;
use common::web::{Answer, HANGS, HOUR, Server, answer, limits, start_with_web_config};
use rce_config::tls_files::crypto_provider;
use rce_daemon::http::ConnectionLimits;

/// Starts a server with a certificate of this authority, and `more` in `tls_server_config`.
pub(crate) async fn serve(authority: &Authority, more: &str) -> Server {
    authority.issue("server", "localhost");
    start_with_web_config(&write(authority, more), limits()).await
}

pub(crate) fn write(authority: &Authority, more: &str) -> PathBuf {
    let path = authority.path("web.yml");
    let certificate = "cert_file: server.pem, key_file: server.key";
    std::fs::write(&path, format!("tls_server_config: {{{certificate}, {more}}}")).unwrap();
    path
}

/// Certificate and key of a client.
pub(crate) type Identity = (PathBuf, PathBuf);

pub(crate) struct Client<'a> {
    authority: &'a Authority,
    provider: CryptoProvider,
    versions: Vec<&'static SupportedProtocolVersion>,
    identity: Option<Identity>,
}

/// A response, and the TLS session that it came over.
struct Scrape {
    answer: Answer,
    certificate: CertificateDer<'static>,
    suite: &'static str,
    curve: String,
}

impl<'a> Client<'a> {
    pub(crate) fn of(authority: &'a Authority) -> Self {
        let versions = vec![&version::TLS13, &version::TLS12];
        Self { authority, provider: crypto_provider(), versions, identity: None }
    }

    fn with(mut self, identity: Option<Identity>) -> Self {
        self.identity = identity;
        self
    }

    pub(crate) fn config(&self) -> ClientConfig {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(self.authority.path("ca.pem")).unwrap()).unwrap();

        let builder = ClientConfig::builder_with_provider(Arc::new(self.provider.clone()));
        let builder = builder.with_protocol_versions(&self.versions).unwrap().with_root_certificates(roots);

        let Some((certificate, key)) = &self.identity else { return builder.with_no_client_auth() };
        let chain = vec![CertificateDer::from_pem_file(certificate).unwrap()];
        builder.with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(key).unwrap()).unwrap()
    }

    /// Scrapes once, on a new connection.
    async fn scrape(&self, address: SocketAddr) -> Result<Scrape, std::io::Error> {
        let connector = TlsConnector::from(Arc::new(self.config()));
        let name = ServerName::try_from("localhost").unwrap();
        let stream = TcpStream::connect(address).await?;
        let mut stream = timeout(HANGS, connector.connect(name, stream)).await.expect("a handshake")?;

        let request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
        stream.write_all(request.as_bytes()).await?;

        let mut bytes = Vec::new();
        // With TLS 1.3, the server refuses a client certificate only after the handshake.
        timeout(HANGS, stream.read_to_end(&mut bytes)).await.expect("a response")?;

        let tls = stream.get_ref().1;
        Ok(Scrape {
            answer: answer(&bytes),
            certificate: tls.peer_certificates().unwrap()[0].clone(),
            suite: tls.negotiated_cipher_suite().unwrap().suite().as_str().unwrap(),
            curve: format!("{:?}", tls.negotiated_key_exchange_group().unwrap().name()),
        })
    }

    pub(crate) async fn is_served(&self, server: &Server) -> bool {
        match self.scrape(server.address).await {
            Ok(scrape) => scrape.answer.code == 200,
            Err(_) => false,
        }
    }

    /// Scrapes until the server responds. On a busy machine, any client may exceed the short timeouts of a test.
    pub(crate) async fn wait_until_served(&self, server: &Server) {
        timeout(HANGS, async { while !self.is_served(server).await {} }).await.expect("a response");
    }
}

/// A self-signed certificate, of an authority or not.
fn self_signed(authority: &Authority, name: &str, is_ca: bool) -> Identity {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(vec!["self.test".to_owned()]).unwrap();
    if is_ca {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    write_identity(authority, name, &params.self_signed(&key).unwrap().pem(), &key)
}

fn write_identity(authority: &Authority, name: &str, certificate: &str, key: &KeyPair) -> Identity {
    let certificate_file = authority.path(&format!("{name}.pem"));
    let key_file = authority.path(&format!("{name}.key"));
    std::fs::write(&certificate_file, certificate).unwrap();
    std::fs::write(&key_file, key.serialize_pem()).unwrap();
    (certificate_file, key_file)
}

#[tokio::test]
async fn refuses_plain_http() {
    let authority = Authority::new();
    let server = serve(&authority, "").await;

    let scrape = Client::of(&authority).scrape(server.address).await.unwrap();
    assert_eq!(scrape.answer.code, 200);

    let mut plain = TcpStream::connect(server.address).await.unwrap();
    plain.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    let mut bytes = Vec::new();
    // The connection ends with a TLS alert or a reset.
    drop(timeout(HANGS, plain.read_to_end(&mut bytes)).await.expect("an end"));
    assert!(!bytes.starts_with(b"HTTP"), "{bytes:?}");
}

#[tokio::test]
async fn uses_versions_cipher_suites_and_curves_of_the_file() {
    let authority = Authority::new();
    let server = serve(&authority, "min_version: TLS13").await;

    let mut old = Client::of(&authority);
    old.versions = vec![&version::TLS12];
    assert!(!old.is_served(&server).await);
    assert!(Client::of(&authority).is_served(&server).await);

    let aes128 = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
    let aes256 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
    for (list, prefer, wanted) in [
        (format!("{aes128}, {aes256}"), "true", aes128),
        (format!("{aes256}, {aes128}"), "true", aes256),
        // The order of the client decides.
        (format!("{aes128}, {aes256}"), "false", aes256),
        (aes128.to_owned(), "false", aes128),
    ] {
        write(
            &authority,
            &format!("max_version: TLS12, cipher_suites: [{list}], prefer_server_cipher_suites: {prefer}"),
        );
        let scrape = Client::of(&authority).scrape(server.address).await.unwrap();
        assert_eq!(scrape.suite, wanted, "{list} {prefer}");
    }

    for (list, wanted) in [("CurveP384", "secp384r1"), ("CurveP521, CurveP256", "secp256r1")] {
        write(&authority, &format!("curve_preferences: [{list}]"));
        let scrape = Client::of(&authority).scrape(server.address).await.unwrap();
        assert_eq!(scrape.curve, wanted);

        let mut other = Client::of(&authority);
        other.provider.kx_groups = vec![ring::kx_group::X25519];
        assert!(!other.is_served(&server).await);
    }
}

#[tokio::test]
async fn checks_client_certificate_by_client_auth_type() {
    let authority = Authority::new();
    let other_authority = Authority::new();
    let signed = authority.issue("client", "prometheus.test");
    let foreign = other_authority.issue("client", "prometheus.test");
    let server = serve(&authority, "").await;

    // Each row: the type, and whether a client is served without a certificate, with a foreign one, and with a signed one.
    for (kind, wanted) in [
        ("NoClientCert", [true, true, true]),
        ("RequestClientCert", [true, true, true]),
        ("RequireAnyClientCert", [false, true, true]),
        ("RequireClientCert", [false, true, true]),
        ("VerifyClientCertIfGiven", [true, false, true]),
        ("RequireAndVerifyClientCert", [false, false, true]),
    ] {
        let ca = if kind == "NoClientCert" { "" } else { "client_ca_file: ca.pem" };
        write(&authority, &format!("client_auth_type: {kind}, {ca}"));

        for versions in [vec![&version::TLS13], vec![&version::TLS12]] {
            for (identity, wanted) in
                [None, Some(foreign.clone()), Some(signed.clone())].into_iter().zip(wanted)
            {
                let mut client = Client::of(&authority).with(identity.clone());
                client.versions.clone_from(&versions);
                assert_eq!(client.is_served(&server).await, wanted, "{kind} {identity:?} {versions:?}");
            }
        }
    }
}

#[tokio::test]
async fn accepts_self_signed_client_certificate_in_client_ca_file() {
    let authority = Authority::new();
    let server = serve(&authority, "").await;
    let plain = self_signed(&authority, "plain", false);
    let ca = self_signed(&authority, "ca-like", true);

    for (trusted, file) in [(&plain, "plain.pem"), (&ca, "ca-like.pem")] {
        write(&authority, &format!("client_auth_type: RequireAndVerifyClientCert, client_ca_file: {file}"));
        for identity in [&plain, &ca] {
            let client = Client::of(&authority).with(Some(identity.clone()));
            assert_eq!(client.is_served(&server).await, identity == trusted, "{file}");
        }
    }

    // An expired certificate is refused, although the file has it.
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(vec!["old.test".to_owned()]).unwrap();
    params.not_before = rcgen::date_time_ymd(2001, 1, 1);
    params.not_after = rcgen::date_time_ymd(2002, 1, 1);
    let old = write_identity(&authority, "old", &params.self_signed(&key).unwrap().pem(), &key);

    write(&authority, "client_auth_type: RequireAndVerifyClientCert, client_ca_file: old.pem");
    assert!(!Client::of(&authority).with(Some(old)).is_served(&server).await);
}

#[tokio::test]
async fn accepts_only_clients_with_an_allowed_name() {
    let authority = Authority::new();
    let key = KeyPair::generate().unwrap();
    let mut params =
        CertificateParams::new(vec!["a.test".to_owned(), "10.1.2.3".to_owned(), "::1".to_owned()]).unwrap();
    params.subject_alt_names.push(SanType::URI("spiffe://a/b".try_into().unwrap()));
    params.subject_alt_names.push(SanType::Rfc822Name("a@b.test".try_into().unwrap()));
    let certificate = params.signed_by(&key, &authority.issuer).unwrap();
    let identity = write_identity(&authority, "named", &certificate.pem(), &key);

    let server = serve(&authority, "").await;
    for (allowed, wanted) in [
        ("a.test", true),
        ("x, 10.1.2.3", true),
        ("'::1'", true),
        ("'spiffe://a/b'", true),
        ("a@b.test", true),
        ("b.test", false),
        ("A.test", false),
        ("test", false),
        ("", false),
    ] {
        write(
            &authority,
            &format!(
                "client_auth_type: RequireAndVerifyClientCert, client_ca_file: ca.pem, client_allowed_sans: [{allowed}]"
            ),
        );
        let client = Client::of(&authority).with(Some(identity.clone()));
        assert_eq!(client.is_served(&server).await, wanted, "{allowed}");
    }
}

#[tokio::test]
async fn uses_new_certificate_when_the_files_change() {
    let authority = Authority::new();
    let server = serve(&authority, "").await;
    let client = Client::of(&authority);
    let first = client.scrape(server.address).await.unwrap().certificate;

    let (next_certificate, next_key) = authority.issue("next", "localhost");
    // The new certificate does not match the old key: the old pair stays in use.
    std::fs::rename(next_certificate, authority.path("server.pem")).unwrap();
    assert_eq!(client.scrape(server.address).await.unwrap().certificate, first);

    std::fs::rename(next_key, authority.path("server.key")).unwrap();
    let second = client.scrape(server.address).await.unwrap().certificate;
    assert_ne!(second, first);

    // Without the files, the server keeps its certificate until there is a new one.
    std::fs::remove_file(authority.path("server.pem")).unwrap();
    assert_eq!(client.scrape(server.address).await.unwrap().certificate, second);

    authority.issue("server", "localhost");
    assert_ne!(client.scrape(server.address).await.unwrap().certificate, second);

    // A file without a certificate would turn TLS off.
    for open in ["", "tls_server_config: {}", "http_server_config: {http2: false}"] {
        std::fs::write(authority.path("web.yml"), open).unwrap();
        assert!(client.is_served(&server).await, "{open}");
    }
}

/// Opens connections that send nothing, or only the beginning of a handshake.
async fn begin_handshakes(server: &Server) -> Vec<TcpStream> {
    let mut silent = Vec::new();
    for n in 0..60 {
        let mut stream = TcpStream::connect(server.address).await.unwrap();
        if n % 2 == 0 {
            stream.write_all(b"\x16\x03\x01\x02\x00\x01\x00").await.unwrap();
        }
        silent.push(stream);
    }
    silent
}

#[tokio::test]
async fn serves_others_while_handshakes_are_incomplete() {
    let authority = Authority::new();
    authority.issue("server", "localhost");
    let unlimited = ConnectionLimits { header_timeout: HOUR, ..limits() };
    let server = start_with_web_config(&write(&authority, ""), unlimited).await;

    let silent = begin_handshakes(&server).await;
    for _ in 0..5 {
        assert!(Client::of(&authority).is_served(&server).await);
    }
    assert!(server.connections() >= silent.len());
}

#[tokio::test]
async fn closes_incomplete_handshakes_after_the_header_timeout() {
    let authority = Authority::new();
    authority.issue("server", "localhost");
    let short = ConnectionLimits { header_timeout: Duration::from_millis(500), ..limits() };
    let server = start_with_web_config(&write(&authority, ""), short).await;

    for mut stream in begin_handshakes(&server).await {
        drop(timeout(HANGS, stream.read_to_end(&mut Vec::new())).await.expect("the end"));
    }
    Client::of(&authority).wait_until_served(&server).await;
}

#[tokio::test]
async fn closes_incomplete_handshakes_when_limit_is_reached() {
    let authority = Authority::new();
    authority.issue("server", "localhost");
    let limits = ConnectionLimits { max_connections: 3, ..limits() };
    let server = start_with_web_config(&write(&authority, ""), limits).await;

    let client = Client::of(&authority);
    let mut silent = Vec::new();
    for _ in 0..10 {
        silent.push(TcpStream::connect(server.address).await.unwrap());
        assert!(timeout(HANGS / 2, client.is_served(&server)).await.expect("a response"));
    }
}

#[tokio::test]
async fn shutdown_closes_incomplete_handshakes() {
    let authority = Authority::new();
    let mut server = serve(&authority, "").await;
    let mut silent = TcpStream::connect(server.address).await.unwrap();
    assert!(Client::of(&authority).is_served(&server).await);

    server.stop.take().unwrap().send(()).unwrap();
    timeout(HANGS / 2, server.done).await.expect("the server returns").unwrap();
    drop(timeout(HANGS, silent.read_u8()).await.expect("the end"));
}
