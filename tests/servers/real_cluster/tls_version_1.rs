//! Certificates of X.509 version 1, as OpenSSL before 3.2 writes them. Later versions write version 3 without names.

use std::path::Path;
use std::process::Command;

use common::real_servers::{Cluster, available, server};

/// Returns the output of a script, in which `$0` is the exporter.
fn run_in(directory: &Path, script: &str) -> String {
    let arguments = ["-c", &format!("exec 2>&1; {script}"), env!("CARGO_BIN_EXE_redis-cluster-exporter")];
    let output = Command::new("sh").args(arguments).current_dir(directory).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn certificate_works_without_verification_and_the_advice_issues_it_again() {
    if !available(&server()) {
        return;
    }

    let directory = tempfile::tempdir().unwrap();
    let run = |script: &str| run_in(directory.path(), script);
    let path = directory.path().display();
    run("openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=authority -days 900
         openssl req -newkey rsa:2048 -nodes -keyout redis.key -subj /CN=cache |
         openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -out redis.crt");

    let mut shape = Cluster::of(3, 0).conf("port 0").conf("tls-port {port}").conf("tls-cluster yes");
    for (setting, file) in [("ca-cert", "ca.crt"), ("cert", "redis.crt"), ("key", "redis.key")] {
        shape = shape.conf(&format!("tls-{setting}-file {path}/{file}"));
    }
    let options = format!("--tls --cacert {path}/ca.crt --cert {path}/redis.crt --key {path}/redis.key");
    let cluster = shape.cli_options(&options).boot();

    let call = |command: &str, flag: &str| {
        let files =
            "--cluster.tls.ca-file ca.crt --cluster.tls.cert-file redis.crt --cluster.tls.key-file redis.key";
        run(&format!("\"$0\" {command} {} {files} {flag}; echo exit $?", cluster.primary(0)))
    };

    for protocol in ["TLSv1.2", "TLSv1.3"] {
        cluster.all(&["CONFIG", "SET", "tls-protocols", protocol]);
        for (command, expected) in [("check", "3 of 3 nodes"), ("repair close-slots", "exit 0")] {
            let output = call(command, "--cluster.tls.insecure-skip-verify");
            assert!(output.contains(expected), "{protocol}: {output}");
        }
    }

    let [report, refusal] = ["check", "repair close-slots"].map(|command| call(command, ""));
    assert!(!report.contains("server_name"), "{report}");
    let command = &report[report.find("echo subjectAltName").expect(&report)..].lines().next().unwrap();
    assert!(refusal.contains(command), "{refusal}");

    run(&command.replace("10.0.0.1", "127.0.0.1"));
    cluster.all(&["CONFIG", "SET", "tls-cert-file", &format!("{path}/new.crt")]);
    let verified = call("check", "");
    assert!(verified.contains("3 of 3 nodes"), "{verified}");

    // The foreign authority has the same name as the trusted one.
    run("openssl req -x509 -newkey rsa:2048 -nodes -keyout other.key -out other.crt -subj /CN=authority");
    cluster.all(&["CONFIG", "SET", "tls-cert-file", &format!("{path}/redis.crt")]);
    let foreign = run(&format!("\"$0\" check {} --cluster.tls.ca-file other.crt", cluster.primary(0)));
    assert!(foreign.contains("`ca_file` must contain") && !foreign.contains("insecure"), "{foreign}");
}

#[test]
fn web_certificate_is_refused_for_its_version() {
    let directory = tempfile::tempdir().unwrap();
    // Only OpenSSL 3.2 and later know `-x509v1`, and need it.
    let output = run_in(
        directory.path(),
        "openssl req -newkey rsa:2048 -nodes -keyout web.key -subj /CN=exporter -out web.csr
         openssl req -x509v1 -config /dev/null -in web.csr -key web.key -out web.crt ||
         openssl x509 -req -in web.csr -signkey web.key -out web.crt
         echo 'tls_server_config: {cert_file: web.crt, key_file: web.key}' > web.yml
         echo 'clusters: [{name: e2e, seeds: [127.0.0.1]}]' > config.yaml
         \"$0\" config check --config.file config.yaml --web.config.file web.yml",
    );
    assert!(output.contains("cert_file: found X.509 version 1"), "{output}");
}
