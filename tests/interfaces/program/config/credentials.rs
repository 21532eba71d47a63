//! Passwords and keys in the configuration: where they are read from, and that they are never printed.

use rce_config::Sources;
use secrecy::ExposeSecret;

use super::{from_file, from_seeds, good, map};

#[test]
fn reads_password_command_as_list_and_replaces_it_with_a_password() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let text = "defaults: { password_command: [/bin/token, --for, 'a, b'] }\n\
                clusters: [{ name: a, seeds: [h] }, { name: b, seeds: [i], password: p }]\n";
    std::fs::write(&file, text).unwrap();

    let config = good(&from_file(file));

    let command = config.clusters[0].credentials.password_command.clone().unwrap();
    assert_eq!(&*command.program, "/bin/token");
    assert_eq!(command.arguments, ["--for", "a, b"]);
    assert!(!format!("{config:?}").contains("--for"), "arguments can hold secrets");
    assert!(config.clusters[1].credentials.password_command.is_none());
}

#[test]
fn never_prints_secrets() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let text = "defaults: { username: hunter2, password: hunter2 }\nclusters: [{ name: a, seeds: [h] }, { name: b, seeds: ['redis://hunter2:hunter2@h'] }]\n";
    std::fs::write(&file, text).unwrap();
    let sources = Sources {
        flags: map(&[("--cluster.username", "hunter2")]),
        environment: map(&[("REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD", "hunter2")]),
        ..from_seeds(&["redis://hunter2:hunter2@h"])
    };

    for sources in [from_file(file), sources] {
        let printed = format!("{:?} {:?}", good(&sources), sources);
        assert!(!printed.contains("hunter2"), "{printed}");
    }
}

#[test]
fn reads_password_file_at_every_use() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    std::fs::write(&file, "clusters: [{ name: a, seeds: [h], password_file: pw, username_file: user }]")
        .unwrap();
    let password = |sources: &Sources| good(sources).clusters[0].credentials.password.clone().unwrap();

    let secret = password(&from_file(&file));
    assert!(secret.read().is_err());
    // Editors for Windows write a byte order mark and another end of line.
    for (text, word) in [("first\n", "first"), ("\u{feff}second\r\n", "second")] {
        std::fs::write(folder.path().join("pw"), text).unwrap();
        assert_eq!(secret.read().unwrap().expose_secret(), word);
    }

    let systemd = tempfile::tempdir().unwrap();
    std::fs::write(systemd.path().join("pw"), "from systemd").unwrap();
    let environment = map(&[("CREDENTIALS_DIRECTORY", systemd.path().to_str().unwrap())]);
    let secret = password(&Sources { environment, ..from_file(&file) });
    assert_eq!(secret.read().unwrap().expose_secret(), "from systemd");
}

#[test]
fn tls_file_is_a_credential_unless_it_is_next_to_the_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let systemd = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let text = "clusters: [{ name: a, seeds: [h], tls: { cert_file: cert, key_file: secret_key } }]";
    std::fs::write(&file, text).unwrap();

    for path in [folder.path().join("cert"), systemd.path().join("cert"), systemd.path().join("secret_key")] {
        std::fs::write(path, "").unwrap();
    }

    let environment = map(&[("CREDENTIALS_DIRECTORY", systemd.path().to_str().unwrap())]);
    let tls = good(&Sources { environment, ..from_file(&file) }).clusters[0].tls.clone().unwrap();

    assert_eq!(tls.cert_file.unwrap(), folder.path().join("cert"));
    assert_eq!(tls.key_file.unwrap(), systemd.path().join("secret_key"));
}
