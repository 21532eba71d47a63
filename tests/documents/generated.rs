//! Generated tables of the documents are up to date.
//!
//! `UPDATE=1` writes the tables. The text around them is written by hand.

pub(crate) mod alerts;
pub(crate) mod blocks;
pub(crate) mod configuration;
pub(crate) mod metrics;
pub(crate) mod permissions;
pub(crate) mod questions;

use std::fs;
use std::path::Path;

use common::golden::golden;
use common::tools::run;
use rce_diagnosis::advice::host_actions::ACTION_KINDS;
use rce_diagnosis::checks::NOTE_CODES;

#[test]
fn generated_tables_are_up_to_date() {
    for (name, update) in [
        ("reference/alerts", alerts::update as fn(&str) -> String),
        ("reference/commands", configuration::update_commands),
        ("reference/configuration", configuration::update),
        ("reference/metrics", metrics::update),
        ("reference/redis-acl", permissions::update),
        ("reference/watched-keys", permissions::update_watched_keys),
        ("get-started", permissions::update_first_steps),
        ("what-pages-you", alerts::update_pages),
    ] {
        let path = format!("docs/{name}.md");
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(&path)).unwrap();
        golden(&path, &update(&text));
    }
}

#[test]
fn table_of_actions_is_up_to_date() {
    let rows = ACTION_KINDS
        .iter()
        .map(|it| [blocks::codes([it.name]), it.meaning.to_owned(), it.in_kubernetes.to_owned()]);
    let table = blocks::table(["action", "what to do", "in Kubernetes"], rows);

    let page = include_str!("../../src/diagnosis/advice/procedures.steps.md");
    let updated = blocks::replace_block(page, "## Actions on a host", &table);
    golden("src/diagnosis/advice/procedures.steps.md", &updated);
}

#[test]
fn notes_of_the_schema_are_up_to_date() {
    const PATH: &str = "docs/openapi.yaml";
    const START: &str = "note: { enum: [";
    let schema = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(PATH)).unwrap();
    let (before, rest) = schema.split_once(START).unwrap();
    let (_, after) = rest.split_once(']').unwrap();

    golden(PATH, &format!("{before}{START}{}]{after}", NOTE_CODES.join(", ")));
}

#[test]
fn bash_completes_commands_flags_and_values() {
    for (line, wanted) in [
        ("ok-", "ok-to-stop"),
        ("plan restart --config.f", "--config.file"),
        ("ok-to-stop --format j", "json"),
    ] {
        let script = format!(
            "source <($0 completions bash); COMP_WORDS=(redis-cluster-exporter {line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
             read -ra spec < <(complete -p redis-cluster-exporter)
             ${{spec[-2]}} $COMP_WORDS ${{COMP_WORDS[-1]}} ${{COMP_WORDS[-2]}}; echo ${{COMPREPLY[*]}}"
        );

        let completed = run("bash", &["-c", &script, env!("CARGO_BIN_EXE_redis-cluster-exporter")]);

        assert_eq!(completed.trim(), wanted);
    }
}
