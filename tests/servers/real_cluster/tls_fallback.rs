//! `tls` without a value: TLS is tried, and plain text is used only with servers that speak none and without credentials.

use std::path::Path;
use std::process::Command;

use common::authority::Authority;
use common::exporter::Exporter;
use common::real_servers::{Cluster, Shape, available, server};

/// Runs `check` with this file and these variables. Returns the exit code, and all that it printed.
fn check(yaml: &str, variables: &[(&str, &Path)]) -> (i32, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, yaml).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["check", "--poll.interval", "3s", "--config.file"]).arg(file.path());
    let output = command.envs(variables.iter().copied()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stderr, output.stdout].concat()).unwrap())
}

fn yaml(seed: &str, keys: &str) -> String {
    format!("clusters: [{{name: e2e, seeds: ['{seed}'], {keys}}}]")
}

/// Gives all nodes a certificate for their address.
fn with_certificate(shape: Shape, authority: &Authority) -> Shape {
    let (certificate, key) = authority.issue("node", "127.0.0.1");
    shape
        .conf(&format!("tls-ca-cert-file {}", authority.path("ca.pem").display()))
        .conf(&format!("tls-cert-file {}", certificate.display()))
        .conf(&format!("tls-key-file {}", key.display()))
        .conf("tls-auth-clients no")
}

#[test]
fn plain_cluster_is_checked_in_plain_text_with_a_warning() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(3, 1).boot();
    let seed = cluster.primary(0);
    let empty_variable = ("REDIS_CLUSTER_EXPORTER_DEFAULTS__TLS", Path::new(""));
    let no_authorities =
        [("SSL_CERT_FILE", Path::new("/dev/null")), ("SSL_CERT_DIR", Path::new("/dev/null"))];

    for (keys, variables) in [("tls: null", &[][..]), ("", &[empty_variable]), ("tls: ~", &no_authorities)] {
        let (code, printed) = check(&yaml(seed, keys), variables);
        assert!(
            code == 0 && printed.contains("6 of 6") && printed.contains("wanted true or false"),
            "{printed}"
        );
    }

    let (code, printed) = check(&yaml(seed, "tls: true"), &[]);
    assert!(code == 3 && printed.contains("is a plain port"), "{printed}");

    // The differing setting causes a finding with commands, which must not use TLS either.
    assert_eq!(cluster.cli(seed, &["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]), "OK");
    let (_, printed) = check(&yaml(seed, "tls: null"), &[]);
    assert!(printed.contains(" redis-cli -h") && !printed.contains("--tls"), "{printed}");
}

#[test]
fn no_password_is_sent_to_a_plain_cluster_without_tls_false() {
    if !available(&server()) {
        return;
    }

    let cluster = Cluster::of(1, 0).boot();
    let seed = cluster.primary(0);
    cluster.all(&["ACL", "SETUSER", "mon", "on", ">hunter2", "+@all"]);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "hunter2").unwrap();
    let has_got_auth = || cluster.cli(seed, &["INFO", "commandstats"]).contains("cmdstat_auth");

    for (seed, keys) in [
        (seed, "password: hunter2"),
        (seed, &format!("username: mon, password_file: {}", file.path().display())),
        (seed, "username: mon, password_command: [echo, hunter2]"),
        (&format!("redis://mon:hunter2@{seed}"), ""),
    ] {
        let (code, printed) = check(&yaml(seed, &format!("tls: null, {keys}")), &[]);
        assert!(
            code == 3 && printed.contains("set `tls: false`") && !printed.contains("hunter2"),
            "{printed}"
        );
        assert!(!has_got_auth(), "{keys}");
    }

    let (_, printed) = check(&yaml(seed, "tls: false, username: mon, password: hunter2"), &[]);
    assert!(printed.contains("1 of 1") && !printed.contains("warning:") && has_got_auth(), "{printed}");
}

#[test]
fn tls_cluster_is_checked_with_tls_and_its_certificate_must_be_trusted() {
    if !available(&server()) {
        return;
    }

    let authority = Authority::new();
    let other = Authority::new();
    let shape = with_certificate(Cluster::of(3, 0), &authority).conf("tls-cluster yes");
    let ca = authority.path("ca.pem");
    let shape = shape.conf("port 0").conf("tls-port {port}");
    let cluster = shape.cli_options(&format!("--tls --cacert {}", ca.display())).boot();
    let seed = cluster.primary(0);
    assert_eq!(cluster.cli(seed, &["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]), "OK");

    for keys in ["tls: null", "tls: true"] {
        let (_, printed) = check(&yaml(seed, keys), &[("SSL_CERT_FILE", &ca)]);
        assert!(printed.contains("3 of 3") && printed.contains(" redis-cli --tls -h"), "{printed}");
    }

    let (code, printed) = check(&yaml(seed, "tls: null"), &[("SSL_CERT_FILE", &other.path("ca.pem"))]);
    assert!(code == 3 && printed.contains("UnknownIssuer"), "{printed}");
}

#[test]
fn running_exporter_returns_to_tls_when_the_port_speaks_it() {
    if !available(&server()) {
        return;
    }

    let authority = Authority::new();
    let cluster = with_certificate(Cluster::of(1, 0), &authority).boot();
    let seed = cluster.primary(0);
    let ca = authority.path("ca.pem").display().to_string();

    let (exporter, _) = Exporter::with_environment(&yaml(seed, "tls: null"), &[], &[("SSL_CERT_FILE", &ca)]);
    exporter.until("the node replies", |s| s.find("rediscluster_up", &[]) == Some(1.0));
    assert_eq!(exporter.log().matches("event=tls_fallback").count(), 1, "{}", exporter.log());

    cluster.kill(seed);
    exporter.until("the node is down", |s| s.find("rediscluster_up", &[]) == Some(0.0));

    let conf = cluster.file(seed, "conf");
    let port = seed.rsplit_once(':').unwrap().1;
    let text =
        std::fs::read_to_string(&conf).unwrap() + &format!("\nport 0\ntls-port {port}\ntls-cluster yes\n");
    std::fs::write(&conf, text).unwrap();

    let dir = Path::new(&conf).parent().unwrap();
    let mut restarted = Command::new(server());
    restarted.arg(&conf).args(["--daemonize", "no"]).current_dir(dir);
    let _restarted = Server(restarted.stdout(std::process::Stdio::null()).spawn().unwrap());
    exporter.until("the node replies with TLS", |s| s.find("rediscluster_up", &[]) == Some(1.0));
}

/// A server that ends when it is dropped.
struct Server(std::process::Child);

impl Drop for Server {
    fn drop(&mut self) {
        common::real_servers::end(&mut self.0);
    }
}
