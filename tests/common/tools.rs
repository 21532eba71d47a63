//! Lists files, and runs the programs that read manifests, charts and alert rules.

use std::fs;
use std::process::Command;

use serde_json::Value;

use super::paths::{repository_root, target_directory};
use super::real_servers::{available, skip};

/// The program that this environment variable names, else the installed one.
pub fn program_name(variable: &str, installed: &str) -> String {
    std::env::var(variable).unwrap_or_else(|_| installed.to_owned())
}

/// Like [`program_name`], for a program that `scripts/setup` installs below the target directory. That copy goes before another
/// version in `PATH`.
pub fn tool(variable: &str, name: &str) -> String {
    let own = target_directory().join("tools/bin").join(name);
    let installed = if own.exists() { own.to_str().unwrap() } else { name };
    program_name(variable, installed)
}

/// The installed helm.
pub fn helm() -> Option<String> {
    let program = tool("RCE_HELM", "helm");
    available(&program).then_some(program)
}

/// The first minor version of kubectl whose kustomize supports `labels` and patches with targets. Debian 12 has an older
/// one.
const OLDEST_KUBECTL: u64 = 22;

/// The installed kubectl, unless it is too old.
pub fn kubectl() -> Option<String> {
    let program = tool("RCE_KUBECTL", "kubectl");
    if !available(&program) {
        return None;
    }

    let output = Command::new(&program).args(["version", "--client", "--output=json"]).output().unwrap();
    let version: Value = serde_json::from_slice(&output.stdout).expect("the version of kubectl");
    let minor = version["clientVersion"]["minor"].as_str().unwrap().trim_end_matches('+');
    if minor.parse::<u64>().unwrap() < OLDEST_KUBECTL {
        skip(&format!("kubectl 1.{OLDEST_KUBECTL} or later"));
        return None;
    }
    Some(program)
}

/// Runs a program in the top directory of the repository and returns its output; fails with the output if the program fails.
pub fn run(program: &str, words: &[&str]) -> String {
    let output = Command::new(program).args(words).current_dir(repository_root()).output().unwrap();
    let output_text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{program} {words:?}: {}\n{output_text}", output.status);
    output_text.into_owned()
}

/// Paths of all files below a directory, relative to the repository.
pub fn files(dir: &str) -> Vec<String> {
    let root = repository_root();
    let mut found = Vec::new();
    for entry in fs::read_dir(root.join(dir)).unwrap_or_else(|error| panic!("{dir}: {error}")) {
        let name = entry.unwrap().file_name().into_string().unwrap();
        let path = format!("{dir}/{name}");
        if root.join(&path).is_dir() { found.extend(files(&path)) } else { found.push(path) }
    }

    found.sort();
    found
}
