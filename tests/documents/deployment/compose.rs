//! `deploy/docker`: the files and services that `compose.yml` refers to exist, and the exporter accepts its
//! configuration.

use std::collections::BTreeSet;

use clap::Parser;
use rce_config as config;
use rce_daemon::cli::Cli;

use super::{absolute, as_text, at, list, program_name, run, text, yaml};
use common::real_servers::available;
use common::tools::tool;

const COMPOSE: &str = "deploy/docker/compose.yml";

/// The keys of a map or the items of a list: compose accepts both.
fn names(value: &serde_json::Value) -> Vec<&str> {
    match value.as_object() {
        Some(map) => map.keys().map(String::as_str).collect(),
        None => list(value).iter().map(as_text).collect(),
    }
}

#[test]
fn services_refer_to_existing_services_networks_and_files() {
    let compose = yaml(COMPOSE);
    let services: BTreeSet<&str> = names(&compose["services"]).into_iter().collect();
    let networks: BTreeSet<&str> = names(&compose["networks"]).into_iter().collect();

    for name in &services {
        let service = &compose["services"][*name];
        let needed = names(&service["depends_on"]);
        assert!(needed.iter().all(|other| services.contains(other)), "{name} waits for {needed:?}");

        let joined = names(&service["networks"]);
        assert!(!joined.is_empty(), "{name} is in {joined:?}");
        assert!(joined.iter().all(|net| networks.contains(net)), "{name} is in {joined:?}");

        for volume in list(&service["volumes"]) {
            let (from, _) = as_text(volume).split_once(':').unwrap();
            if names(&compose["volumes"]).contains(&from) {
                continue;
            }
            assert!(as_text(volume).ends_with(":ro"), "{name}: {volume}");
            assert!(absolute("deploy/docker").join(from).exists(), "{name} mounts {from}");
        }

        for port in list(&service["ports"]) {
            assert!(as_text(port).starts_with("127.0.0.1:"), "{name} is reachable from other hosts: {port}");
        }
    }
}

#[test]
fn exporter_seeds_are_nodes_of_the_cluster() {
    let compose = yaml(COMPOSE);
    let arguments = list(at(&compose, "/services/exporter/command")).iter().map(as_text);
    let cli = Cli::try_parse_from(std::iter::once("exporter").chain(arguments)).unwrap();
    let config = config::load(&cli.sources(std::collections::BTreeMap::new())).unwrap();

    let mut nodes: BTreeSet<String> = BTreeSet::new();
    for service in compose["services"].as_object().unwrap().values() {
        if let Some(address) = service["networks"]["cluster"]["ipv4_address"].as_str() {
            nodes.insert(format!("{address}:6379"));
        }
    }
    assert_eq!(nodes.len(), 6);

    let seeds: Vec<String> = config.clusters[0].seeds.iter().map(ToString::to_string).collect();
    assert!(!seeds.is_empty(), "{seeds:?} of {nodes:?}");
    assert!(seeds.iter().all(|seed| nodes.contains(seed)), "{seeds:?} of {nodes:?}");

    let script = as_text(&list(at(&compose, "/services/form-cluster/command"))[0]).to_owned();
    assert!(nodes.iter().all(|node| script.contains(node.as_str())), "{script}");
}

#[test]
fn exporter_stores_its_state_on_a_volume_that_its_user_can_write() {
    let exporter = &yaml(COMPOSE)["services"]["exporter"];
    let (_, path) = as_text(at(exporter, "/volumes/0")).split_once(':').unwrap();
    assert!(list(&exporter["command"]).contains(&format!("--storage.path={path}").into()), "{exporter}");

    // Docker gives a new volume the mode of the directory in the image.
    let folder = tempfile::tempdir().unwrap();
    let root = format!("{}/root", folder.path().display());
    run("bash", &["scripts/rootfs", "/bin/true", &root]);
    assert_eq!(run("stat", &["--format=%a", &format!("{root}{path}")]), "1777\n");
}

#[test]
fn containers_connect_to_existing_names_and_ports() {
    let prometheus = yaml("deploy/docker/prometheus.yml");
    let scraped = as_text(at(&prometheus, "/scrape_configs/0/static_configs/0/targets/0"));
    let alerts = as_text(at(&prometheus, "/alerting/alertmanagers/0/static_configs/0/targets/0"));

    let source = yaml("deploy/docker/grafana-datasource.yml");
    let source = at(&source, "/datasources/0");
    let queried = as_text(&source["url"]).strip_prefix("http://").unwrap();

    let compose = yaml(COMPOSE);
    for (name, target) in [("exporter", scraped), ("alertmanager", alerts), ("prometheus", queried)] {
        let (host, port) = target.split_once(':').unwrap();
        let published = as_text(at(&compose, &format!("/services/{name}/ports/0")));
        assert_eq!(host, name, "{target}: {published}");
        assert!(published.ends_with(&format!(":{port}")), "{target}: {published}");
    }

    assert_eq!(source["jsonData"]["timeInterval"], prometheus["scrape_configs"][0]["scrape_interval"]);

    // The dashboards refer to this uid.
    let provisioned = yaml("deploy/grafana/provisioning/datasources/prometheus.yml");
    assert_eq!(source["uid"], provisioned["datasources"][0]["uid"]);
}

#[test]
fn promtool_accepts_the_prometheus_configuration() {
    let promtool = program_name("RCE_PROMTOOL", "promtool");
    if available(&promtool) {
        // Syntax only, because the container has the rules at another path.
        run(&promtool, &["check", "config", "--syntax-only", "deploy/docker/prometheus.yml"]);
    }
}

#[test]
fn docker_compose_accepts_the_file() {
    let compose = tool("RCE_COMPOSE", "docker-compose");
    if available(&compose) {
        run(&compose, &["--file", COMPOSE, "config", "--quiet"]);
    }
}

#[test]
fn build_context_contains_all_files_of_the_image() {
    let ignore = text(".dockerignore");
    let kept: Vec<&str> = ignore.lines().filter_map(|line| line.strip_prefix('!')).collect();
    assert!(ignore.lines().any(|line| line == "*"));
    for path in &kept {
        assert!(absolute(path).exists(), "{path}");
    }

    for included in text("src/main.rs").split("include_str!(\"../").skip(1) {
        assert!(kept.iter().any(|path| included.starts_with(path)), "not in the context: {included:.40}");
    }

    let dockerfile = text("deploy/docker/Dockerfile");
    assert!(dockerfile.contains("scripts/rootfs "));
    assert!(kept.contains(&"scripts/rootfs"));

    let health = dockerfile.lines().find_map(|line| line.trim().strip_prefix("CMD ")).unwrap();
    let health: Vec<String> = serde_json::from_str(health).unwrap();
    Cli::try_parse_from(health).unwrap();

    // The compiler of the image must not be older than the program requires.
    let minor = |text: &str, before: &str| -> u32 {
        let version = text.split_once(before).unwrap().1;
        version.split(['.', '"', '-']).next().unwrap().parse().unwrap()
    };
    assert!(minor(&dockerfile, "rust:1.") >= minor(&text("Cargo.toml"), "rust-version = \"1."));
}
