//! Generates the files in `alerts/`, except the recording rules of the migration.

mod alertmanager_example;
mod annotations;
mod expressions;
mod health_rules;
mod health_tests;
mod operator_config;

use anyhow::{Context, Result};
use serde_json::{Value, json};

pub use alertmanager_example::generate_alertmanager_example;
pub(crate) use health_rules::generate_health_rules;
pub(crate) use health_tests::generate_health_tests;
pub(crate) use operator_config::generate_operator_config;

/// The alerts about the exporter itself, which are written by hand.
pub(crate) const EXPORTER_RULES: &str = include_str!("../alerts/exporter.rules.yml");

/// Joins the two rule files into one PrometheusRule. kustomize, the Helm chart and the mixin read it.
pub(crate) fn generate_prometheus_rule() -> Result<String> {
    let mut groups = Vec::new();
    for file in [&generate_health_rules(), EXPORTER_RULES] {
        let rules: Value = serde_saphyr::from_str(file)?;
        groups.extend_from_slice(rules["groups"].as_array().context("a rule file has no list `groups`")?);
    }

    let object = json!({
        "apiVersion": "monitoring.coreos.com/v1",
        "kind": "PrometheusRule",
        "metadata": { "name": "redis-cluster-exporter" },
        "spec": { "groups": groups },
    });
    Ok(format!("{object:#}\n"))
}
