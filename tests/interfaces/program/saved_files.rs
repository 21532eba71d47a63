//! Files as people save them, and values as they paste them: each is read as it is meant, or its fault is named.

use std::fs;

use rce_config::{Config, PREFIX, Secret, Sources, load, tls_files};
use rce_polling::capture;
use secrecy::ExposeSecret;
use tempfile::tempdir;

use common::authority::Authority;
use common::simulated_cluster::Cluster;

const YAML: &str = "clusters:\n  - name: köln\n    seeds: [10.0.0.1]\n";

/// A text with each kind of line end in each Unicode encoding.
fn encode(text: &str) -> Vec<Vec<u8>> {
    let mut files = Vec::new();
    for end in ["\n", "\r\n", "\r"] {
        for mark in ["", "\u{feff}"] {
            let text = format!("{mark}{}", text.replace('\n', end));
            files.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
            files.push(text.encode_utf16().flat_map(u16::to_be_bytes).collect());
            files.push(text.into_bytes());
        }
    }

    files.push(format!("\u{feff}{text}").chars().flat_map(|c| u32::from(c).to_le_bytes()).collect());
    files
}

/// Loads a YAML file. Errors are without its name.
fn load_yaml(bytes: impl AsRef<[u8]>) -> Result<Config, String> {
    let directory = tempdir().unwrap();
    let file = directory.path().join("c.yaml");
    fs::write(&file, bytes).unwrap();

    let name = format!("{}:", file.display());
    load(&Sources { file: Some(file), ..Sources::default() })
        .map_err(|errors| errors.to_string().replace(&name, ""))
}

fn load_variable(name: &str, value: &str) -> Option<Config> {
    let environment = [(format!("{PREFIX}{name}"), value.to_owned())].into();
    load(&Sources { environment, seeds: vec!["h".to_owned()], ..Sources::default() }).ok()
}

/// Asserts one warning with this text, or none if it is empty.
fn assert_warning(config: &Config, wanted: &str) {
    let warnings = &config.warnings;
    assert_eq!(warnings.len(), usize::from(!wanted.is_empty()), "{wanted}: {warnings:?}");
    assert!(warnings.concat().contains(wanted), "{wanted}: {warnings:?}");
}

#[test]
fn configuration_is_read_in_every_unicode_encoding() {
    let with_latin1_comment = [b"# K\xf6ln\n", YAML.as_bytes()].concat();
    for bytes in encode(YAML).into_iter().chain([with_latin1_comment]) {
        let config = load_yaml(bytes).unwrap();
        assert_eq!(&*config.clusters[0].name, "köln");
        assert_warning(&config, "");
    }
}

#[test]
fn damaged_line_is_named_with_its_cause() {
    for (line, wanted) in [
        (&b"    password: K\xf6ln"[..], "save the file as UTF-8"),
        (b"    password: 'a #\xf6'", "save the file as UTF-8"),
        (b"\thot_keys: true", "a tab"),
        (b"   hot_keys: true", "wrong indentation"),
        (b"      hot_keys: true", "wrong indentation"),
        (b"hot_keys: true", "belongs to an entry of `clusters`"),
        (b"    HOT_KEYS: true", "did you mean `hot_keys`"),
        (b"    limits: { clients_ratio: '0,8' }", "decimal comma"),
        (b"```", "Markdown"),
        (b"  ```", "Markdown"),
        (b"~~~", "Markdown"),
        ("    hot_keys:\u{a0}true".as_bytes(), "no-break space"),
    ] {
        let errors = load_yaml([YAML.as_bytes(), line, b"\n"].concat()).unwrap_err();
        assert!(errors.starts_with("4:"), "{wanted}: {errors}");
        assert!(errors.contains(wanted), "{wanted}: {errors}");
    }

    for (value, wanted) in [("“a”", "typographic quote"), ("a\u{200b}", "invisible"), ("'“a”' # “b”", "")]
    {
        assert_warning(&load_yaml(format!("{YAML}    password: {value}")).unwrap(), wanted);
    }
}

#[test]
fn shares_take_percentages() {
    for (text, ratio, warning) in [
        ("70%", 0.7, ""),
        ("70 %", 0.7, ""),
        ("70", 0.7, "70 percent"),
        ("1.5", 1.5, ""),
        ("200", 200.0, "factor"),
    ] {
        let limits = format!("{{ memory_used_ratio: {text}, fragmentation_ratio: 3 }}");
        let config = load_yaml(format!("{YAML}defaults: {{ limits: {limits} }}")).unwrap();

        let limits = &config.clusters[0].limits;
        assert_eq!(limits.memory_used_ratio, ratio);
        assert_eq!(limits.fragmentation_ratio, 3.0);
        assert_warning(&config, warning);
    }
}

#[test]
fn backlog_ratio_below_ten_is_a_factor() {
    for (text, ratio, warning) in [
        ("1.5", 1.5, ""),
        ("2", 2.0, "2 is read as a factor of 2: write 200%, or 2% for percent"),
        ("9.9", 9.9, "write 990%"),
        ("10", 0.1, "10 percent"),
        ("2%", 0.02, ""),
        ("200%", 2.0, ""),
    ] {
        let limits = format!("{{ replication_lag_backlog_ratio: {text} }}");
        let config = load_yaml(format!("{YAML}defaults: {{ limits: {limits} }}")).unwrap();
        assert_eq!(config.clusters[0].limits.replication_lag_backlog_ratio, ratio);
        assert_warning(&config, warning);
    }
}

#[test]
fn anchor_without_a_value_is_refused_only_in_place_of_a_secret() {
    for (keys, is_refused) in [
        ("limits: &usual", false),
        ("password: secret\n  limits: &usual\n    # clients_ratio: 0.9", false),
        ("password: password\n  limits: &usual", false),
        ("password_file: &file", false),
        ("password: &word", true),
        ("password: &word # a comment", true),
        ("password: # a comment\n    &word", true),
        ("'password': &word", true),
        ("limits: &usual\n  username: &word", true),
        ("{ password: &word , hot_keys: true }", true),
    ] {
        let errors = load_yaml(format!("{YAML}defaults:\n  {keys}\n")).err();
        assert_eq!(errors.is_some(), is_refused, "{keys}: {errors:?}");
        if let Some(errors) = errors {
            assert!(errors.contains("names an anchor"));
            assert!(!errors.contains("word"));
        }
    }
}

#[test]
fn pasted_addresses_are_seeds() {
    for (text, wanted, warning) in [
        ("10.0.0.1:6379@16379", "10.0.0.1:6379", ""),
        ("10.0.0.1:6379@16379,redis-0", "10.0.0.1:6379", ""),
        ("::1:7000@17000", "[::1]:7000", ""),
        (" REDIS://h:1\u{a0}", "h:1", ""),
        ("h:1, i:2", "h:1 i:2", ""),
        ("redis://h:1,redis://i:2", "h:1 i:2", ""),
        ("redis://u:p@h:1, VALKEY://u:p@i:2,", "h:1 i:2", ""),
        ("redis://u:p,w@h:1,redis://u:p,w@i:2,j:3", "h:1 i:2 j:3", ""),
        ("h:1,redis://i:2,unix:///run/a,b", "h:1 i:2 unix:///run/a,b", ""),
        ("redis://u:p,w@h:1", "h:1", ""),
        ("10.0.0.300", "10.0.0.300:6379", "no IPv4 address and no valid host name"),
    ] {
        let config = load(&Sources { seeds: vec![text.to_owned()], ..Sources::default() }).unwrap();
        let seeds: Vec<_> = config.clusters[0].seeds.iter().map(ToString::to_string).collect();
        assert_eq!(seeds.join(" "), wanted);
        assert_warning(&config, warning);
    }
}

#[test]
fn several_urls_in_one_seed_are_not_taken_for_a_password() {
    for separator in [",", " ", ";"] {
        let seed = format!("redis://u:hunter2@h:1{separator}redis://u:hunter2@i:2");

        let error = load_yaml(format!("clusters: [{{name: a, seeds: ['{seed}']}}]")).unwrap_err();

        assert!(error.contains("found several URLs") && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn toml_file_is_refused_before_it_is_parsed_if_it_is_too_large() {
    let file = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
    let load_toml = |text: String| {
        fs::write(&file, text).unwrap();
        load(&Sources { file: Some(file.path().into()), ..Sources::default() })
            .map_err(|errors| errors.to_string())
    };

    for (text, wanted) in [
        (format!("a = [{}]", "1,".repeat(4_000_000)), "larger than 1 MiB"),
        ("[[a]]\nb = 1\n".repeat(50_000), "wanted at most 100000 keys"),
        (format!("a = [{}]", "{},".repeat(200_000)), "wanted at most 100000 keys"),
    ] {
        let error = load_toml(text).unwrap_err();
        assert!(error.contains(wanted), "{error}");
    }

    let clusters = (0..5000).map(|n| format!("[[clusters]]\nname = 'c{n}'\nseeds = ['10.0.0.1:6379']\n"));
    assert_eq!(load_toml(clusters.collect()).unwrap().clusters.len(), 5000);
}

#[test]
fn links_of_kubernetes_services_are_ignored_and_guessed_keys_are_not() {
    for name in ["SERVICE_HOST", "SERVICE_PORT_HTTP", "PORT", "PORT_80_TCP_ADDR"] {
        assert!(load_variable(&format!("METRICS_{name}"), "tcp://10.0.0.1:80").is_some(), "{name}");
    }

    assert!(load_variable("WEB_PORT", "80").is_none());
}

#[test]
fn only_the_first_of_many_errors_are_shown() {
    // Each row: the start of a section, a wrong line that is repeated below it, and the line number of the first error.
    for (start, line, first) in
        [("poll:\n", "  kN: 1\n", 5), ("  - name: b\n    seeds:\n", "    - h:xN\n", 6)]
    {
        let lines: String = (0..1000).map(|n| line.replace('N', &n.to_string())).collect();
        let errors = load_yaml(format!("{YAML}{start}{lines}")).unwrap_err();

        let numbers: Vec<u32> =
            errors.lines().filter_map(|line| line.split(':').next()?.parse().ok()).collect();
        assert_eq!(numbers, Vec::from_iter(first..first + 50));
        assert!(errors.ends_with(" more"), "{errors}");
    }
}

#[test]
fn password_loses_its_line_end_and_keeps_spaces() {
    let directory = tempdir().unwrap();
    let file = directory.path().join("password");
    for bytes in encode("pä ss \n") {
        fs::write(&file, bytes).unwrap();
        assert_eq!(Secret::File(file.clone()).read().unwrap().expose_secret(), "pä ss ");
    }

    let config = load_variable("CLUSTER__PASSWORD", "pass\n").unwrap();
    assert_eq!(
        config.clusters[0].credentials.password,
        Some(Secret::Value("pass\n".into())),
        "the login decides"
    );
}

#[test]
fn certificates_and_keys_are_read_in_every_layout() {
    let authority = Authority::new();
    let (cert_file, key_file) = authority.issue("client", "exporter");
    let read = || (tls_files::certificates(&cert_file).unwrap(), tls_files::key(&key_file).unwrap());
    let wanted = read();

    for (file, der) in [(&cert_file, wanted.0[0].as_ref()), (&key_file, wanted.1.secret_der())] {
        let text = fs::read_to_string(file).unwrap();
        let layouts = ["", " ", "\\n", "  \n    "].map(|end| text.replace('\n', end).into_bytes());
        let commented =
            fs::read_to_string(authority.path("ca.pem")).unwrap().replace("-----B", "# -----B") + &text;

        for bytes in encode(&text).into_iter().chain(layouts).chain([commented.into_bytes(), der.to_vec()]) {
            fs::write(file, bytes).unwrap();
            assert_eq!(read(), wanted);
        }
    }
}

#[test]
fn unusable_tls_file_is_a_warning_with_line_and_cause() {
    let authority = Authority::new();
    let (cert_file, key_file) = authority.issue("a", "exporter");
    authority.issue("b", "exporter");
    fs::write(authority.path("cut.pem"), &fs::read(cert_file).unwrap()[..200]).unwrap();
    let encrypted = fs::read_to_string(key_file).unwrap().replace("PRIVATE", "ENCRYPTED PRIVATE");
    fs::write(authority.path("locked.key"), encrypted).unwrap();

    for (files, place, cause) in [
        (["ca.pem", "a.pem", "a.key"], "", ""),
        (["none.pem", "a.pem", "a.key"], ":5:7:", "No such file"),
        (["a.key", "a.pem", "a.key"], ":5:7:", "but a private key"),
        (["ca.pem", "cut.pem", "a.key"], ":6:7:", "incomplete"),
        (["ca.pem", "a.pem", "locked.key"], ":7:7:", "encrypted"),
        (["ca.pem", "a.pem", "b.key"], ":7:7:", "does not match"),
    ] {
        let [ca, cert, key] = files.map(|name| authority.path(name).display().to_string());
        let text =
            format!("{YAML}    tls:\n      ca_file: {ca}\n      cert_file: {cert}\n      key_file: {key}\n");
        let config = load_yaml(text).unwrap();

        assert_warning(&config, place);
        assert_warning(&config, cause);
    }
}

#[test]
fn capture_with_a_lost_file_is_incomplete() {
    for (name, renamed, wanted) in [
        ("INFO.resp", "info.resp", "INFO.resp is missing: restore the letter case"),
        ("TIME.resp", "other", "TIME.resp is missing"),
        ("_meta.json", "other", "_meta.json is missing"),
    ] {
        let directory = tempdir().unwrap();
        capture::write(directory.path(), &Cluster::healthy(3, 0).replies()).unwrap();
        let node = directory.path().join("10.0.0.1_6379");
        fs::rename(node.join(name), node.join(renamed)).unwrap();

        let error = capture::read(directory.path()).unwrap_err().to_string();
        assert!(error.contains(&format!("incomplete capture: {wanted}")), "{error}");
    }
}

#[test]
fn one_anchor_serves_a_thousand_clusters_and_multiplying_aliases_are_refused() {
    let mut text =
        "clusters:\n  - &usual {name: first, seeds: [h], expect: &size {primaries: 3}}\n".to_owned();
    text.extend((1..1000).map(|n| format!("  - {{<<: *usual, name: c{n}, expect: *size}}\n")));

    let config = load_yaml(text).unwrap();
    assert_eq!(config.clusters.len(), 1000);
    assert_eq!(config.clusters[999].expect.primaries, Some(3));

    let levels = (1..12).map(|n| format!("a{n}: &a{n} [{}]\n", vec![format!("*a{}", n - 1); 9].join(", ")));
    let error = load_yaml(format!("a0: &a0 [x]\n{}", levels.collect::<String>())).unwrap_err();
    assert!(error.contains("with those that aliases repeat"), "{error}");
}

#[test]
fn huge_file_is_refused_without_being_read() {
    let huge = tempfile::NamedTempFile::new().unwrap();
    huge.as_file().set_len(1 << 36).unwrap();
    let path = huge.path().display();

    for (keys, wanted) in [
        (format!("tls: {{ca_file: {path}}}"), "larger than 8 MiB"),
        (format!("password_file: {path}"), "larger than 1 MiB"),
    ] {
        assert_warning(&load_yaml(format!("clusters: [{{name: a, seeds: [h], {keys}}}]")).unwrap(), wanted);
    }

    let error = load_yaml(format!("{YAML}web: {{config_file: {path}}}")).unwrap_err();
    assert!(error.contains("larger than 16 MiB"), "{error}");

    let endless = load(&Sources { file: Some("/dev/zero".into()), ..Sources::default() });
    assert!(endless.unwrap_err().to_string().contains("larger than 16 MiB"));
}

#[test]
fn web_configuration_that_sets_nothing_has_a_warning() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (text, wanted) in [
        ("", "without a login"),
        ("# to do\nbasic_auth_users:\n", "without a login"),
        ("rate_limit: {interval: 1s, burst: 5}", ""),
    ] {
        fs::write(&file, text).unwrap();
        let config = load_yaml(format!("{YAML}web: {{config_file: {}}}", file.path().display())).unwrap();
        assert_warning(&config, wanted);
    }
}

#[test]
fn no_break_space_in_toml_is_the_only_error() {
    let directory = tempdir().unwrap();
    let file = directory.path().join("c.toml");
    fs::write(&file, "[[clusters]]\nname\u{a0}= 'a'\nseeds = ['10.0.0.1']\n").unwrap();

    let errors = load(&Sources { file: Some(file), ..Sources::default() }).unwrap_err().to_string();

    assert!(errors.contains("c.toml:2"), "{errors}");
    assert!(errors.contains("no-break space"), "{errors}");
    assert_eq!(errors.lines().count(), 1, "{errors}");
}
