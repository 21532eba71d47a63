//! Documents: links lead to existing files and headings; commands, flags, environment variables, configuration keys, metrics
//! and paths exist; examples of configurations are valid.

pub(crate) mod commands;
pub(crate) mod reader;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use commands::command_problem;
use common::real_servers::available;
use rce_cluster::model::errors::QueryError;
use rce_config::{self as config, PREFIX, Sources};
use rce_generate::config_example::config_keys;
use reader::{Document, absolute, all_documents, files_below};

/// The document about another exporter, whose flags look like ours.
const ABOUT_OTHERS: &str = "migrating-from-redis-exporter.md";

/// Fails with all problems at once.
fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

/// Collects the problems of all documents, each with the path of its document.
fn problems_of<P: IntoIterator<Item = String>>(find: impl Fn(&Document) -> P) -> Vec<String> {
    let mut problems = Vec::new();
    for document in all_documents() {
        for problem in find(document) {
            problems.push(format!("{}: {problem}", document.path.display()));
        }
    }
    problems
}

#[test]
fn links_lead_to_existing_files_and_headings() {
    let documents = all_documents();
    let anchors: BTreeMap<_, _> =
        documents.iter().map(|document| (absolute(&document.path), &document.anchors)).collect();

    assert_no_problems(&problems_of(|document| {
        // The links in the templates of steps are those of the served pages, which have their own test.
        if document.path.starts_with("src") {
            return Vec::new();
        }

        let local =
            document.links.iter().filter(|link| !link.contains("://") && !link.starts_with("mailto:"));

        let is_dead = |link: &&String| {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => absolute(&document.path),
                _ => absolute(&document.path).parent().unwrap().join(file),
            };
            let Ok(target) = target.canonicalize() else { return true };
            !anchor.is_empty() && !anchors.get(&target).is_some_and(|names| names.contains(anchor))
        };

        local.filter(is_dead).map(|link| format!("dead link {link}")).collect::<Vec<_>>()
    }));
}

#[test]
fn commands_can_be_run() {
    assert_no_problems(&problems_of(|document| {
        let mut commands = document.commands();
        commands.retain(|command| !document.path.ends_with(ABOUT_OTHERS) || !command.starts_with("--"));
        commands.iter().filter_map(|command| command_problem(command)).collect::<Vec<_>>()
    }));
}

#[test]
fn keys_and_environment_variables_exist() {
    let keys = config_keys();
    let exists = |path: &str| {
        let is_or_contains = |key: &str| key == path || key.starts_with(&format!("{path}."));
        keys.iter().any(|key| {
            is_or_contains(&key.path) || is_or_contains(&key.path.replace("clusters.", "cluster."))
        })
    };

    assert_no_problems(&problems_of(|document| {
        // The values of the Helm chart have similar names.
        if document.path.starts_with("deploy/helm") {
            return Vec::new();
        }

        let unknown =
            document.inline_code.iter().filter(|code| named_key(code).is_some_and(|key| !exists(&key)));
        unknown.map(|code| format!("no key {code}")).collect::<Vec<_>>()
    }));
}

/// The configuration key that a text in backquotes names, directly or as an environment variable.
fn named_key(code: &str) -> Option<String> {
    const SECTIONS: [&str; 6] = ["defaults.", "log.", "poll.", "shard.", "storage.", "web."];
    if !code.chars().all(|c| c == '_' || c == '.' || c.is_ascii_alphabetic()) {
        return None;
    }

    if let Some(name) = code.strip_prefix(PREFIX) {
        return Some(name.to_lowercase().replace("__", ".")).filter(|key| key != "config.file");
    }

    let is_file = [".rs", ".yaml", ".yml"].iter().any(|ending| code.ends_with(ending));
    (!is_file && SECTIONS.iter().any(|section| code.starts_with(section))).then(|| code.to_owned())
}

#[test]
fn files_of_the_repository_exist() {
    const DIRECTORIES: [&str; 10] = [
        "alerts/",
        "benches/",
        "dashboards/",
        "deploy/",
        "docs/",
        "fuzz/",
        "generate/",
        "scripts/",
        "src/",
        "tests/",
    ];

    assert_no_problems(&problems_of(|document| {
        let is_path = |code: &&String| {
            let is_placeholder =
                |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_uppercase());
            DIRECTORIES.iter().any(|dir| code.starts_with(dir))
                && !code.contains(['*', ' ', '…'])
                && !code.split('/').any(is_placeholder)
        };

        let paths = document.inline_code.iter().filter(is_path);
        let missing = paths.filter(|path| !absolute(path).exists());
        missing.map(|path| format!("no file {path}")).collect::<Vec<_>>()
    }));
}

#[test]
fn metrics_exist() {
    // The tables with types in this document are generated.
    let reference = fs::read_to_string(absolute("docs/reference/metrics.md")).unwrap();
    let list_names = |kind: &'static str| {
        reference.lines().filter(move |line| line.contains(kind)).filter_map(|line| line.split('`').nth(1))
    };
    let mut names =
        BTreeSet::from_iter(list_names("| gauge |").chain(list_names("| counter |")).map(str::to_owned));
    for histogram in list_names("| histogram |") {
        names.extend(["", "_bucket", "_count", "_sum"].map(|suffix| format!("{histogram}{suffix}")));
    }
    // The changelog has the step for those who have used this metric.
    names.insert("rediscluster_node_probe_duration_seconds".to_owned());
    let exists = |word: &str| match word.strip_suffix('_') {
        Some(_) => names.iter().any(|name| name.starts_with(word)),
        None => names.contains(word),
    };

    assert_no_problems(&problems_of(|document| {
        let blocks = document.code_blocks.iter().map(|(_, code)| code);
        let code: Vec<&String> = blocks.chain(&document.inline_code).collect();
        let words = code
            .iter()
            .flat_map(|code| code.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '_' | ':')));
        let ours = words.filter(|word| word.starts_with("rediscluster_") && !exists(word));
        ours.map(|word| format!("no metric {word}")).collect::<BTreeSet<_>>()
    }));
}

/// Sections at the beginning of an example that are those of the exporter's configuration.
const CONFIG_SECTIONS: [&str; 6] = ["clusters:", "defaults:", "log:", "poll:", "shard:", "web:"];

/// The errors in an example of the exporter's configuration, followed by the example. `None` if it is valid.
fn find_configuration_problem(code: &str) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config.yaml");
    fs::write(&file, code).unwrap();

    let seeds = if code.contains("clusters:") { Vec::new() } else { vec!["127.0.0.1:1".to_owned()] };
    let errors = config::load(&Sources { file: Some(file), seeds, ..Sources::default() }).err()?;

    // Files with certificates do not exist here.
    let errors = errors.to_string();
    let errors: Vec<&str> = errors.lines().filter(|line| !line.contains("cannot be read")).collect();
    (!errors.is_empty()).then(|| format!("{}\n{code}", errors.join("\n")))
}

#[test]
fn configuration_examples_are_valid() {
    let blocks = all_documents().iter().flat_map(|document| &document.code_blocks);
    let examples = blocks.filter(|(_, code)| code.contains("clusters:")).count();
    assert!(examples > 5, "only {examples} examples were found");

    assert_no_problems(&problems_of(|document| {
        let mut problems = Vec::new();
        for (language, code) in &document.code_blocks {
            let first = code.lines().find(|line| !line.starts_with('#')).unwrap_or_default();
            if language == "yaml" && CONFIG_SECTIONS.iter().any(|section| first.starts_with(section)) {
                problems.extend(find_configuration_problem(code));
            }
        }
        problems
    }));
}

#[test]
fn prometheus_examples_are_valid() {
    let promtool = std::env::var("RCE_PROMTOOL").unwrap_or_else(|_| "promtool".to_owned());
    if !available(&promtool) {
        return;
    }

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("prometheus.yml");

    assert_no_problems(&problems_of(|document| {
        let mut problems = Vec::new();
        for (_, code) in &document.code_blocks {
            if !["global:", "rule_files:", "scrape_configs:"].iter().any(|key| code.starts_with(key)) {
                continue;
            }

            fs::write(&file, code).unwrap();
            let output = Command::new(&promtool)
                .args(["check", "config", "--syntax-only"])
                .arg(&file)
                .output()
                .unwrap();

            if !output.status.success() {
                problems.push(format!("{}\n{code}", String::from_utf8_lossy(&output.stderr)));
            }
        }

        problems
    }));
}

/// Comments and texts of the program and its files name documents that exist.
#[test]
fn documents_named_in_other_files_exist() {
    let mut problems = Vec::new();
    for dir in ["alerts", "benches", "deploy", "docs", "generate", "mixin", "scripts", "src", "tests"] {
        for path in files_below(&absolute(dir)) {
            let Ok(text) = fs::read_to_string(&path) else { continue };
            let words =
                text.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '/' | '.' | '_' | '-'));
            let names = words.filter(|word| word.starts_with("docs/") && word.ends_with(".md"));

            for name in names.filter(|name| !absolute(name).exists()) {
                problems.push(format!("{}: no {name}", path.display()));
            }
        }
    }

    assert_no_problems(&problems);
}

#[test]
fn troubleshooting_explains_every_query_error() {
    let text = include_str!("../../docs/troubleshooting.md");
    for kind in QueryError::KINDS {
        assert!(text.contains(&format!("`{kind}`")), "{kind}");
    }
}
