//! Configurations and what `load` makes of them: a valid configuration or exact error messages.

mod credentials;
mod examples;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::model::check_limits::Limits;
use rce_cluster::model::finding::Severity;
use rce_config::{Config, Secret, Sources, load};
use secrecy::ExposeSecret;

fn case(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/config").join(name)
}

fn from_file(path: impl Into<PathBuf>) -> Sources {
    Sources { file: Some(path.into()), ..Sources::default() }
}

fn from_seeds(seeds: &[&str]) -> Sources {
    Sources { seeds: seeds.iter().map(|seed| (*seed).to_owned()).collect(), ..Sources::default() }
}

fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn good(sources: &Sources) -> Config {
    load(sources).unwrap_or_else(|errors| panic!("{sources:?}\n{errors}"))
}

/// Removes the name of the file from each cluster, which keeps it for printed commands.
pub(super) fn without_file_name(mut config: Config) -> Config {
    for cluster in &mut config.clusters {
        Arc::make_mut(&mut Arc::make_mut(cluster).operator).configuration = None;
    }
    config
}

fn bad(sources: &Sources) -> String {
    load(sources).expect_err("should be refused").to_string()
}

fn cases(verdict: &str) -> Vec<PathBuf> {
    let all = std::fs::read_dir(case("")).unwrap().map(|entry| entry.unwrap().path());
    let mut found: Vec<_> = all.filter(|path| path.to_str().unwrap().contains(verdict)).collect();
    found.sort();
    assert!(!found.is_empty());
    found
}

#[test]
fn refuses_bad_files_with_exact_messages() {
    for path in cases(".bad.") {
        let text = std::fs::read_to_string(&path).unwrap();
        let wanted: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("# wanted: ")).collect();

        let prefix = format!("{}:", path.display());
        let found = bad(&from_file(&path)).replace(&prefix, "");
        let found: Vec<&str> = found.lines().map(str::trim_start).collect();

        assert_eq!(found, wanted, "{}", path.display());
        assert!(!found.concat().contains("hunter2"), "a secret in a message: {found:?}");
    }
}

#[test]
fn accepts_good_files() {
    for path in cases(".good.") {
        good(&from_file(path));
    }
}

#[test]
fn reads_toml_like_yaml() {
    let yaml = good(&from_file(case("everything.good.yaml")));
    let toml = good(&from_file(case("everything.good.toml")));

    // Warnings name file and line.
    assert_eq!(yaml.warnings.len(), toml.warnings.len());
    let [yaml, toml] =
        [yaml, toml].map(|config| without_file_name(Config { warnings: Vec::new(), ..config }));
    assert_eq!(format!("{yaml:#?}"), format!("{toml:#?}"));
}

#[test]
fn merges_defaults_under_each_cluster() {
    let config = good(&from_file(case("everything.good.yaml")));
    let [orders, cache] = &config.clusters[..] else { panic!("{config:?}") };
    let here = case("");

    let limits = Limits {
        fragmentation_ratio: 2.0,
        replication_lag_bytes: 64 << 20,
        clock_skew_seconds: 120.0,
        ..Limits::default()
    };
    assert_eq!(orders.limits, limits);
    assert_eq!(
        cache.limits,
        Limits { fragmentation_ratio: 1.7, clock_skew_seconds: 120.0, ..Limits::default() }
    );
    assert_eq!(orders.checks.keys().collect::<Vec<_>>(), ["config_risky", "gossip_rate_high"]);
    assert_eq!(orders.checks["gossip_rate_high"].severity, Some(Severity::P2));
    assert_eq!(cache.checks["config_risky"].enabled, Some(false));

    let tls = orders.tls.as_ref().unwrap();
    assert_eq!(tls.ca_file, Some(here.join("tls/ca.pem")));
    assert_eq!(tls.cert_file, Some(PathBuf::from("/etc/client.pem")));
    assert_eq!(tls.key_file, Some(here.join("tls/client.key")));

    // The first cluster has its own password and the user of the defaults; the seed of the second replaces both.
    let login = |secret: &Option<Secret>| secret.as_ref().unwrap().read().unwrap().expose_secret().to_owned();
    assert_eq!(login(&orders.credentials.username), "monitor");
    assert_eq!(login(&orders.credentials.password), "0123");
    assert_eq!(login(&cache.credentials.username), "bob");
    assert_eq!(login(&cache.credentials.password), "s@crat");
}

#[test]
fn ignores_default_if_key_has_no_value() {
    let config = good(&from_file(case("takes-back-defaults.good.yaml")));

    assert!(!config.clusters.is_empty());
    for plain in &config.clusters {
        let credentials = &plain.credentials;
        assert!(plain.tls.is_none());
        assert!(credentials.username.is_none());
        assert!(credentials.password.is_none());
        assert_eq!(plain.limits, Limits::default());
    }
}

/// All keys below `tls:` may be commented out. Without TLS, the password could be read on its way.
#[test]
fn tls_without_keys_turns_tls_on_unless_it_takes_back_the_default() {
    let folder = tempfile::tempdir().unwrap();

    let tls_of = |name: &str, text: &str, environment: &[(&str, &str)]| {
        let file = folder.path().join(name);
        std::fs::write(&file, text).unwrap();
        let config = good(&Sources { environment: map(environment), ..from_file(file) });
        config.clusters[0].tls.as_ref().map(|tls| tls.server_name.clone().unwrap_or_default())
    };

    let clusters = "clusters: [{ name: a, seeds: [h] }]\n";
    let on = Some(String::new());
    for (text, wanted) in [
        (format!("defaults:\n  tls:\n    #ca_file: ca.pem\n{clusters}"), on.clone()),
        (format!("defaults: {{ tls: {{}} }}\n{clusters}"), on.clone()),
        (format!("defaults: {{ tls: {{ ca_file: }} }}\n{clusters}"), on.clone()),
        ("clusters:\n- name: a\n  seeds: [h]\n  tls:\n    #ca_file: ca.pem\n".to_owned(), on.clone()),
        ("defaults: { password: x }\nclusters: [{ name: a, seeds: [h], tls: }]".to_owned(), on.clone()),
        ("defaults: { tls: {} }\nclusters: [{ name: a, seeds: [h], tls: }]".to_owned(), None),
        ("defaults: { tls: }\nclusters: [{ name: a, seeds: [h], tls: }]".to_owned(), None),
        (clusters.to_owned(), None),
    ] {
        assert_eq!(tls_of("c.yaml", &text, &[]), wanted, "{text}");
    }

    for text in [
        "[defaults.tls]\n[[clusters]]\nname='a'\nseeds=['h']",
        "[[clusters]]\nname='a'\nseeds=['h']\n[clusters.tls]",
    ] {
        assert_eq!(tls_of("c.toml", text, &[]), on, "{text}");
    }

    let named = format!("defaults: {{ tls: {{ server_name: x }} }}\n{clusters}");
    for (text, name, wanted) in [
        (clusters, "DEFAULTS__TLS", on),
        (&named, "DEFAULTS__TLS", Some("x".to_owned())),
        (clusters, "DEFAULTS__TLS__CA_FILE", None),
    ] {
        let name = format!("REDIS_CLUSTER_EXPORTER_{name}");
        assert_eq!(tls_of("c.yaml", text, &[(&name, "")]), wanted, "{name}");
    }
}

/// A flag for one key of a section must not hide that the whole section is wrong in the file.
#[test]
fn reports_text_in_place_of_a_section_also_if_a_flag_sets_a_key_of_it() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    std::fs::write(&file, "poll: interval:7s\nlog: [info]\nclusters: [{ name: a, seeds: [h] }]\n").unwrap();

    let flags = map(&[("--poll.timeout", "1s"), ("--log.level", "warn")]);
    let errors = bad(&Sources { flags, ..from_file(&file) }).replace(&format!("{}:", file.display()), "");

    let wanted = [
        "1:1: poll: found text, wanted a map of keys: a space is missing after `interval:`",
        "2:1: log: found a list, wanted a map of keys",
    ];
    assert_eq!(errors.lines().collect::<Vec<_>>(), wanted);
}

#[test]
fn adapts_poll_defaults_to_interval() {
    let ms = Duration::from_millis;
    let s = Duration::from_secs;
    for (interval, timeout, slow, sweep) in [
        ("100ms", ms(80), s(30), s(300)),
        ("1s", ms(800), s(30), s(300)),
        ("5s", s(2), s(30), s(300)),
        ("1m", s(2), s(60), s(300)),
        ("10m", s(2), s(600), s(600)),
    ] {
        let flag = Sources { flags: map(&[("--poll.interval", interval)]), ..from_seeds(&["h:1"]) };
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("c.yaml");
        let text = format!("poll: {{ interval: {interval} }}\nclusters: [{{ name: a, seeds: [h] }}]");
        std::fs::write(&file, text).unwrap();

        for sources in [flag, from_file(&file)] {
            let poll = good(&sources).poll;
            assert_eq!(poll.timeout, timeout, "{interval}");
            assert_eq!(poll.slow_interval, slow, "{interval}");
            assert_eq!(poll.sweep_interval, sweep, "{interval}");
        }
    }

    let given = map(&[("--poll.interval", "1s"), ("--poll.timeout", "2s")]);
    let refused = bad(&Sources { flags: given, ..from_seeds(&["h:1"]) });
    assert_eq!(refused, "--poll.timeout: 2s is not less than the interval of 1s");
}

#[test]
fn prefers_flags_over_environment_over_file_over_defaults() {
    let mut sources = from_seeds(&["h:1"]);
    assert_eq!(good(&sources).poll.interval, Duration::from_secs(5));

    sources = from_file(case("everything.good.yaml"));
    assert_eq!(good(&sources).poll.interval, Duration::from_secs(10));

    sources.environment = map(&[("REDIS_CLUSTER_EXPORTER_POLL__INTERVAL", "11s")]);
    assert_eq!(good(&sources).poll.interval, Duration::from_secs(11));

    sources.flags = map(&[("--poll.interval", "12s")]);
    assert_eq!(good(&sources).poll.interval, Duration::from_secs(12));
    // Other keys of the file still count.
    assert_eq!(good(&sources).poll.concurrency, 8);
}

#[test]
fn describes_one_cluster_without_file() {
    let mut sources = from_seeds(&["h:1", "redis://:a,b@i"]);
    sources.flags = map(&[("--web.listen-address", ":1,127.0.0.1:2"), ("--web.enable-lifecycle", "true")]);

    let config = good(&sources);

    assert_eq!(&*config.clusters[0].name, "default");
    let seeds: Vec<_> = config.clusters[0].seeds.iter().map(ToString::to_string).collect();
    assert_eq!(seeds, ["h:1", "i:6379"]);
    let listen: Vec<_> = config.web.listen.iter().map(ToString::to_string).collect();
    assert_eq!(listen, ["[::]:1", "127.0.0.1:2"]);
    assert!(config.web.enable_lifecycle);

    let environment = map(&[
        ("REDIS_CLUSTER_EXPORTER_CLUSTER__SEEDS", "h:1, i:2"),
        ("REDIS_CLUSTER_EXPORTER_CLUSTER__NAME", "orders"),
        ("REDIS_CLUSTER_EXPORTER_CLUSTER__USERNAME", "monitor"),
        ("REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD", "0123"),
        ("REDIS_CLUSTER_EXPORTER_DEFAULTS__LIMITS__CLOCK_SKEW_SECONDS", "7"),
        ("REDIS_CLUSTER_EXPORTER_DEFAULTS__EXPECT__NODES", "6"),
        ("REDIS_CLUSTER_EXPORTER_DEFAULTS__TLS__INSECURE_SKIP_VERIFY", "true"),
        ("REDIS_CLUSTER_EXPORTER_LOG__LEVEL", ""),
    ]);

    let config = good(&Sources { environment, ..Sources::default() });

    let orders = &config.clusters[0];
    assert_eq!(&*orders.name, "orders");
    assert_eq!(orders.seeds.len(), 2);
    assert_eq!(orders.credentials.password.as_ref().unwrap().read().unwrap().expose_secret(), "0123");
    assert_eq!(orders.limits.clock_skew_seconds, 7.0);
    assert_eq!(orders.expect.nodes, Some(6));
    assert!(orders.tls.as_ref().unwrap().insecure_skip_verify);
}

#[test]
fn replaces_clusters_of_file_by_seeds_on_command_line() {
    let sources = Sources { seeds: vec!["h:1".to_owned()], ..from_file(case("everything.good.yaml")) };
    let config = good(&sources);

    assert_eq!(config.clusters.len(), 1);
    // The defaults of the file also apply to the cluster from the command line.
    assert_eq!(config.clusters[0].limits.fragmentation_ratio, 1.7);
}

#[test]
fn names_flag_or_variable_in_errors() {
    let sources = Sources {
        flags: map(&[("--poll.timeout", "soon"), ("--log.level", "loud")]),
        environment: map(&[
            ("REDIS_CLUSTER_EXPORTER_POLL__INTERVALL", "5s"),
            ("REDIS_CLUSTER_EXPORTER_LOG__LEVEL__", "info"),
            ("REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD", "a"),
            ("REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD_FILE", "b"),
        ]),
        ..from_seeds(&["h:x"])
    };
    let wanted = [
        "environment variable REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD: password and password_file are both given: wanted one",
        "environment variable REDIS_CLUSTER_EXPORTER_POLL__…: unknown key, did you mean `interval`?",
        "environment variable REDIS_CLUSTER_EXPORTER_…: unknown key: wanted names of keys with __ between them",
        "--log.level: \"loud\" is no level: wanted error, warn, info, debug or trace",
        "--poll.timeout: \"soon\" is not a duration: wanted numbers with units, such as 500ms, 5s or 1m30s",
        "seed: value 1: the port is not a number from 1 to 65535",
    ];
    assert_eq!(bad(&sources).lines().collect::<Vec<_>>(), wanted);
}

#[test]
fn refuses_missing_clusters_and_cluster_without_seed() {
    let none = "Give the address of any node, as in `redis-cluster-exporter check 10.0.0.1:6379`, or a configuration with --config.file.";
    assert_eq!(bad(&Sources::default()), none);

    let sources =
        Sources { flags: map(&[("--cluster.name", "a")]), ..from_file(case("everything.good.yaml")) };
    let half =
        "--cluster.name: given without a seed: it belongs to the cluster whose seeds are on the command line";
    assert_eq!(bad(&sources), half);

    assert!(bad(&from_file("/nonexistent.yaml")).starts_with("/nonexistent.yaml: cannot be read: "));
}

#[test]
fn takes_file_name_from_environment() {
    let path = case("everything.good.yaml");
    let environment = map(&[("REDIS_CLUSTER_EXPORTER_CONFIG__FILE", path.to_str().unwrap())]);
    assert_eq!(good(&Sources { environment, ..Sources::default() }).clusters.len(), 2);
}

#[test]
fn divides_clusters_among_exporters() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let list: String = (0..40).map(|n| format!("  - {{ name: c{n}, seeds: [h] }}\n")).collect();
    std::fs::write(&file, format!("shard: {{ count: 4 }}\nclusters:\n{list}")).unwrap();

    let mut watched = Vec::new();
    for index in ["0", "1", "redis-cluster-exporter-2", "3"] {
        let environment = map(&[("REDIS_CLUSTER_EXPORTER_SHARD__INDEX", index)]);
        let share = good(&Sources { environment, ..from_file(&file) }).clusters;
        assert!((1..20).contains(&share.len()), "{index} has {} of 40", share.len());
        watched.extend(share.iter().map(|cluster| cluster.name.to_string()));
    }

    watched.sort();
    let mut all: Vec<_> = (0..40).map(|n| format!("c{n}")).collect();
    all.sort();
    assert_eq!(watched, all);
}

#[test]
fn validates_clusters_of_other_exporters() {
    let share = |index: &str, seed: &str| {
        let flags = map(&[("--shard.index", index), ("--shard.count", "2")]);
        load(&Sources { flags, ..from_seeds(&[seed]) })
    };

    let sizes: usize = ["0", "1"].iter().map(|index| share(index, "h:1").unwrap().clusters.len()).sum();
    assert_eq!(sizes, 1);
    assert!(share("0", "h:x").is_err());
    assert!(share("1", "h:x").is_err());
}

/// Kubernetes adds these variables to every pod in the namespace of a service with the exporter's name.
#[test]
fn ignores_variables_of_kubernetes_services() {
    let environment = map(&[
        ("REDIS_CLUSTER_EXPORTER_SERVICE_HOST", "10.0.0.1"),
        ("REDIS_CLUSTER_EXPORTER_SERVICE_PORT", "19121"),
        ("REDIS_CLUSTER_EXPORTER_SERVICE_PORT_METRICS", "19121"),
        ("REDIS_CLUSTER_EXPORTER_PORT", "tcp://10.0.0.1:19121"),
        ("REDIS_CLUSTER_EXPORTER_PORT_19121_TCP", "tcp://10.0.0.1:19121"),
        ("REDIS_CLUSTER_EXPORTER_PORT_19121_TCP_ADDR", "10.0.0.1"),
    ]);
    good(&Sources { environment, ..from_seeds(&["h:1"]) });
}

#[test]
fn reads_file_again_on_reload() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("c.yaml");
    let sources = from_file(&file);
    for seconds in [7, 9] {
        let text = format!("poll: {{ interval: {seconds}s }}\nclusters: [{{ name: a, seeds: [h] }}]");
        std::fs::write(&file, text).unwrap();

        assert_eq!(good(&sources).poll.interval, Duration::from_secs(seconds));
    }
}

#[test]
fn service_and_its_facts_are_set_for_all_clusters_or_for_one() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("config.yaml");
    let write = |text: &str| std::fs::write(&path, text).unwrap();
    write(
        "defaults: {service: memorystore, service_facts: {has_gossip: false, node_timeout_seconds: 5s}}\n\
         clusters:\n- {name: a, seeds: [h]}\n- {name: b, seeds: [h], service: auto, service_facts: {has_gossip: true}}\n",
    );

    let config = good(&from_file(&path));
    let a = &config.clusters[0].service;
    assert_eq!(a.service.map(|service| service.name), Some("memorystore"));
    assert_eq!(a.facts.has_gossip, Some(false));
    assert_eq!(a.facts.node_timeout_seconds, Some(5.0));

    let b = &config.clusters[1].service;
    assert_eq!(b.service.map(|service| service.name), None);
    assert_eq!(b.facts.has_gossip, Some(true));
    assert_eq!(b.facts.node_timeout_seconds, Some(5.0));

    write("clusters: [{name: a, seeds: [h], service: elasticash, service_facts: {maxmemory_ratio: 75}}]");
    let errors = bad(&from_file(&path));
    assert!(errors.contains("\"elasticash\" is no service: wanted auto, self_hosted, "), "{errors}");

    write("clusters: [{name: a, seeds: [h], service_facts: {maxmemory_ratio: 75}}]");
    assert!(bad(&from_file(&path)).contains("75: wanted more than 0 and at most 1"));
}
