//! Checks the release profile, and the sources in `Cargo.lock`. cargo-deny accepts a library from a local path or without a checksum, and with `deny.toml`
//! it leaves out the libraries of the tests and of other platforms.

use super::links_and_commands::reader::absolute;

#[test]
fn every_library_comes_from_the_registry() {
    let deny: toml::Value = toml::from_str(include_str!("../../deny.toml")).unwrap();
    let registries = deny["sources"]["allow-registry"].as_array().unwrap().iter();
    let registries: Vec<_> = registries.map(|url| format!("registry+{}", url.as_str().unwrap())).collect();
    let lock: toml::Value = toml::from_str(include_str!("../../Cargo.lock")).unwrap();

    let mut own = Vec::new();
    for package in lock["package"].as_array().unwrap() {
        let name = package["name"].as_str().unwrap();
        match package.get("source") {
            None => own.push(name),
            Some(source) => {
                let source = source.as_str().unwrap();
                assert!(registries.iter().any(|registry| registry == source), "{name} comes from {source}");
                assert!(package.get("checksum").is_some(), "{name} has no checksum");
            }
        }
    }

    let is_workspace_crate =
        |name: &str| name.strip_prefix("rce_").is_some_and(|folder| absolute("src").join(folder).is_dir());
    own.retain(|name| !is_workspace_crate(name));
    assert_eq!(own, ["common", "rce_generate", env!("CARGO_PKG_NAME")]);
}

/// Cargo resets `strip` for a package that has settings of its own.
#[test]
fn release_program_is_stripped() {
    let manifest: toml::Value = toml::from_str(include_str!("../../Cargo.toml")).unwrap();
    let release = &manifest["profile"]["release"];
    let own = release.get("package").and_then(|packages| packages.get(env!("CARGO_PKG_NAME")));

    assert_eq!(own.unwrap_or(release).get("strip"), Some(&toml::Value::Boolean(true)));
}
