//! Generates the alert rules, the dashboards, the schema of the chart and the tables in the documents. The exporter does not depend on
//! this crate: it includes some of the committed files.
//!
//! No generator may read the generated part of another file, not even through a crate that includes it. Otherwise one run would not be
//! enough after a change.

pub mod alerts;
mod chart_values;
pub mod config_example;
mod dashboards;
mod documents;
pub mod migration;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use Generator::{Parts, RunbookHeader, Whole};
use rce_diagnosis::checks::{CHECKS, Check};
use rce_output::generators::notification_templates;

/// How the content of a file is made.
#[derive(Clone, Copy)]
enum Generator {
    /// The function returns the whole file.
    Whole(fn() -> Result<String>),
    /// The function gets the present file, and replaces its generated parts. The rest is written by hand.
    Parts(fn(&str) -> Result<String>),
    /// The file is the runbook of this check, and only its header is generated.
    RunbookHeader(&'static Check),
}

/// The generated files, by their paths in the repository. [`list_outdated_files`] adds the runbook of each check.
const FILES: &[(&str, Generator)] = &[
    ("alerts/alertmanager.example.yml", Whole(|| Ok(alerts::generate_alertmanager_example()))),
    ("alerts/chart-routes.json", Whole(alerts::generate_operator_config)),
    ("alerts/health.rules.yml", Whole(|| Ok(alerts::generate_health_rules()))),
    (migration::RULES_PATH, Whole(|| Ok(migration::generate_rules()))),
    ("alerts/notifications.tmpl", Whole(|| Ok(notification_templates()))),
    ("alerts/prometheusrule.json", Whole(alerts::generate_prometheus_rule)),
    ("alerts/tests/health.test.yml", Whole(|| Ok(alerts::generate_health_tests()))),
    ("dashboards/cluster.json", Whole(|| Ok(dashboards::generate_cluster()))),
    ("dashboards/fleet.json", Whole(|| Ok(dashboards::generate_fleet()))),
    ("dashboards/node.json", Whole(|| Ok(dashboards::generate_node()))),
    ("deploy/helm/redis-cluster-exporter/README.md", Parts(chart_values::update_readme)),
    ("deploy/helm/redis-cluster-exporter/values.schema.json", Whole(chart_values::generate_schema)),
    ("docs/get-started.md", Parts(documents::permissions::update_first_steps)),
    ("docs/openapi.yaml", Parts(documents::update_note_codes)),
    ("docs/reference/alerts.md", Parts(documents::alerts::update_reference)),
    ("docs/reference/commands.md", Parts(documents::configuration::update_commands)),
    ("docs/reference/configuration.md", Parts(documents::configuration::update_reference)),
    ("docs/reference/kubernetes.md", Parts(documents::permissions::update_recipes)),
    ("docs/reference/metrics.md", Parts(documents::metrics::update_reference)),
    ("docs/reference/redis-acl.md", Parts(documents::permissions::update_reference)),
    ("docs/reference/redis-exporter.md", Parts(migration::update_guide)),
    ("docs/reference/watched-keys.md", Parts(documents::permissions::update_watched_keys)),
    ("docs/what-pages-you.md", Parts(documents::alerts::update_pages)),
    ("src/diagnosis/advice/procedures.steps.md", Parts(documents::update_host_actions)),
];

/// A file that is missing, or differs from what its generator makes.
pub struct OutdatedFile {
    /// The path in the repository.
    pub path: String,
    new_content: String,
}

impl OutdatedFile {
    /// Writes the new content, and creates the directory if it is missing.
    pub fn write(&self) -> Result<()> {
        let file = locate(&self.path);
        if let Some(directory) = file.parent() {
            fs::create_dir_all(directory)
                .with_context(|| format!("cannot create {}", directory.display()))?;
        }
        fs::write(&file, &self.new_content).with_context(|| format!("cannot write {}", self.path))
    }
}

/// Runs all generators, and compares their results with the files. It writes nothing.
///
/// # Errors
/// A file with parts that are written by hand is missing, or lacks the place for a generated part. Or an input is invalid.
pub fn list_outdated_files() -> Result<Vec<OutdatedFile>> {
    let files = FILES.iter().map(|(path, generator)| ((*path).to_owned(), *generator));
    let runbooks = CHECKS.map(|check| (format!("docs/runbooks/{}.md", check.code), RunbookHeader(check)));

    let mut outdated = Vec::new();
    for (path, generator) in files.chain(runbooks) {
        let file = locate(&path);
        let new_content = generator.run(&file).with_context(|| format!("cannot generate {path}"))?;

        let is_current = fs::read_to_string(&file).is_ok_and(|content| content == new_content);
        if !is_current {
            outdated.push(OutdatedFile { path, new_content });
        }
    }
    Ok(outdated)
}

impl Generator {
    /// Returns the content that `file` should have.
    fn run(self, file: &Path) -> Result<String> {
        match self {
            Whole(generate) => generate(),
            Parts(update) => update(&fs::read_to_string(file)?),
            RunbookHeader(check) => documents::update_runbook_header(&fs::read_to_string(file)?, check),
        }
    }
}

/// Turns a path in the repository into an absolute one.
fn locate(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}
