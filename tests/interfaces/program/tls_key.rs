//! What the key `tls` means, in all its forms and places.

use rce_config::{Config, PREFIX, Sources, load, render_annotated};

/// Loads a file, with variables given as `NAME=VALUE` without their prefix.
fn load_text(name: &str, text: &str, variables: &str) -> Result<(Config, String), String> {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join(name), text).unwrap();

    let variables = variables.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let environment = variables.map(|(name, value)| (format!("{PREFIX}{name}"), value.to_owned())).collect();
    let sources = Sources { file: Some(dir.path().join(name)), environment, ..Sources::default() };

    let config = load(&sources).map_err(|errors| errors.to_string())?;
    Ok((config, render_annotated(&sources).unwrap().0))
}

/// Returns `off`, `ambiguous`, or `on` and the server name.
/// Fails unless exactly the ambiguous forms give a warning, and the file that `export` writes means the same.
fn find_meaning(name: &str, text: &str, variables: &str) -> String {
    let (config, exported) =
        load_text(name, text, variables).unwrap_or_else(|errors| panic!("{text}: {errors}"));
    let tls = &config.clusters[0].tls;
    assert_eq!(&load_text("c.yaml", &exported, "").unwrap().0.clusters[0].tls, tls, "{exported}");

    let meaning = match tls {
        None => "off".to_owned(),
        Some(tls) if tls.is_ambiguous => "ambiguous".to_owned(),
        Some(tls) => format!("on {}", tls.server_name.as_deref().unwrap_or_default()).trim_end().to_owned(),
    };

    let warnings = config.warnings.iter().filter(|warning| warning.contains("wanted true or false"));
    assert_eq!(warnings.count(), usize::from(meaning == "ambiguous"), "{text}: {:?}", config.warnings);
    meaning
}

fn yaml(defaults: &str, cluster: &str, seed: &str) -> String {
    format!("defaults:\n  {defaults}\nclusters:\n- name: a\n  seeds: ['{seed}']\n  {cluster}\n")
}

const NAMED: &str = "tls: {server_name: x}";

#[test]
fn cluster_overrides_defaults() {
    let of_cluster = ["", "tls:", "tls: false", "tls: true", "tls: {server_name: y}"];
    // Each row: the defaults, and the meaning with each entry of `of_cluster`.
    for (defaults, wanted) in [
        ("", ["off", "ambiguous", "off", "on", "on y"]),
        ("tls: false", ["off", "ambiguous", "off", "on", "on y"]),
        ("tls:", ["ambiguous", "off", "off", "on", "on y"]),
        ("tls: null", ["ambiguous", "off", "off", "on", "on y"]),
        ("tls: ~", ["ambiguous", "off", "off", "on", "on y"]),
        ("tls: true", ["on", "off", "off", "on", "on y"]),
        (NAMED, ["on x", "off", "off", "on x", "on y"]),
    ] {
        let found = of_cluster.map(|cluster| find_meaning("c.yaml", &yaml(defaults, cluster, "h"), ""));
        assert_eq!(found, wanted, "{defaults}");
    }
}

#[test]
fn toml_takes_true_and_false() {
    for (defaults, cluster, wanted) in
        [("true", "", "on"), ("true", "tls=false", "off"), ("false", "tls=true", "on")]
    {
        let text = format!("defaults.tls={defaults}\n[[clusters]]\nname='a'\nseeds=['h']\n{cluster}");
        assert_eq!(find_meaning("c.toml", &text, ""), wanted, "{text}");
    }
}

#[test]
fn variables_override_the_file_unless_they_are_empty() {
    let in_file = ["", "tls:", "tls: false", "tls: true", NAMED];
    // Each row: the variables, and the meaning with each entry of `in_file`.
    for (variables, wanted) in [
        ("DEFAULTS__TLS=", ["ambiguous", "ambiguous", "off", "on", "on x"]),
        ("CLUSTER__TLS=", ["ambiguous", "ambiguous", "off", "on", "on x"]),
        ("CLUSTER__TLS= CLUSTER__SEEDS=h", ["ambiguous", "ambiguous", "off", "on", "on x"]),
        ("DEFAULTS__TLS=true", ["on", "on", "on", "on", "on x"]),
        ("CLUSTER__TLS=True CLUSTER__SEEDS=h", ["on", "on", "on", "on", "on x"]),
        ("DEFAULTS__TLS=false", ["off"; 5]),
        ("CLUSTER__TLS=false CLUSTER__SEEDS=h", ["off"; 5]),
        ("DEFAULTS__TLS__SERVER_NAME=y", ["on y"; 5]),
        ("DEFAULTS__TLS__SERVER_NAME=y DEFAULTS__TLS=", ["on y"; 5]),
        ("DEFAULTS__TLS__SERVER_NAME=y DEFAULTS__TLS=true", ["on y"; 5]),
        ("DEFAULTS__TLS__SERVER_NAME=y DEFAULTS__TLS=false", ["off"; 5]),
    ] {
        let found = in_file.map(|defaults| find_meaning("c.yaml", &yaml(defaults, "", "h"), variables));
        assert_eq!(found, wanted, "{variables}");
    }
}

#[test]
fn scheme_of_the_seeds_must_fit() {
    for (defaults, cluster, seed, wanted) in [
        ("tls:", "", "rediss://h", "on"),
        ("tls: false", "", "rediss://h", "on"),
        (NAMED, "tls:", "rediss://h", "on"),
        ("tls:", "", "redis://h", "ambiguous"),
        (NAMED, "tls: false", "redis://h", "off"),
    ] {
        assert_eq!(find_meaning("c.yaml", &yaml(defaults, cluster, seed), ""), wanted, "{defaults} {seed}");
    }

    for (cluster, seed, wanted) in [
        ("tls: false", "rediss://h", "wanted one of both"),
        ("tls: true", "redis://h", "wanted one of both"),
        ("tls: off", "h", "wanted true, false or a map"),
    ] {
        let errors = load_text("c.yaml", &yaml("", cluster, seed), "").unwrap_err();
        assert!(errors.contains(wanted), "{errors}");
    }
}
