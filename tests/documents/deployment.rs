//! Deployment files: systemd unit, container image, Kubernetes manifests. Each is checked against the program, against
//! the files that it refers to, and with the tools for its format, where those are installed.
//!
//! `RCE_HELM`, `RCE_KUBECTL`, `RCE_KUBERNETES_VALIDATE` and `RCE_PROMTOOL` choose other programs than the installed ones.

mod chart;
mod chart_alerting;
mod chart_persistence;
mod chart_scrapes;
mod compose;
mod kubernetes;
mod operator;
mod package;
mod rendered;
mod systemd;

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use common::tools::{files, program_name, run, tool};

fn absolute(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn text(path: &str) -> String {
    fs::read_to_string(absolute(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn yaml(path: &str) -> Value {
    serde_saphyr::from_str(&text(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// A value at a pointer such as `/spec/replicas`.
fn at<'a>(value: &'a Value, pointer: &str) -> &'a Value {
    value.pointer(pointer).unwrap_or_else(|| panic!("no {pointer} in {value:#}"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn as_text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a string"))
}

#[test]
fn every_yaml_file_is_valid() {
    // Helm's templates are YAML only when rendered.
    let is_template = |path: &&String| path.contains("/templates/");

    let mut seen = 0;
    for path in files("deploy").iter().chain(&files("dashboards")).filter(|path| !is_template(path)) {
        if path.ends_with(".yaml") || path.ends_with(".yml") {
            yaml(path);
            seen += 1;
        }
    }

    assert!(seen > 20, "{seen} files");
}
