//! Runs the fuzz targets with the inputs that `make long RUN=fuzz` starts with, and with every input that once failed.
//!
//! `FUZZ_CORPUS=DIR` writes these inputs to `DIR` instead, one folder per target.

use std::fs;
use std::path::Path;

use super::fuzz_seeds::{self, Seed};
use crate::fuzz::{Outcome, files, mutate, nodes, paste, polls};
use rce_cluster::model::reply::Reply;

/// Runs a target with its initial inputs and with those that once failed, or writes them to `FUZZ_CORPUS`.
fn run_inputs(target: &str, mut seeds: Vec<Seed>, run: fn(&[u8]) -> Outcome) {
    assert!(seeds.len() > 5, "{} seeds", seeds.len());
    seeds.extend(fuzz_seeds::kept("found", target));

    if let Ok(corpus) = std::env::var("FUZZ_CORPUS") {
        let dir = Path::new(&corpus).join(target);
        fs::create_dir_all(&dir).unwrap();
        for seed in &seeds {
            fs::write(dir.join(&seed.name), &seed.bytes).unwrap();
        }
        return;
    }

    let mut outcomes = Vec::new();
    for Seed { name, bytes } in &seeds {
        // The test runner shows this only for a failed test.
        println!("{target}: {name}");
        outcomes.push(run(bytes));
    }

    assert!(outcomes.contains(&Outcome::Accepted), "{target} has refused all inputs");
}

#[test]
fn info_inputs_pass() {
    run_inputs("info", fuzz_seeds::info(), nodes::info);
}

#[test]
fn cluster_nodes_inputs_pass() {
    run_inputs("cluster_nodes", fuzz_seeds::cluster_nodes(), nodes::cluster_nodes);
}

#[test]
fn array_inputs_pass() {
    run_inputs("arrays", fuzz_seeds::arrays(), nodes::arrays);
}

#[test]
fn poll_inputs_pass() {
    run_inputs("polls", fuzz_seeds::polls(), polls::polls);
}

#[test]
fn config_inputs_pass() {
    run_inputs("config", fuzz_seeds::config(), files::config);
}

#[test]
fn web_config_inputs_pass() {
    run_inputs("web_config", fuzz_seeds::web_config(), files::web_config);
}

#[test]
fn paste_inputs_pass() {
    run_inputs("paste", fuzz_seeds::paste(), paste::paste);
}

/// Without valid RESP, the parsers behind it would never run during fuzzing.
#[test]
fn mutated_resp_is_valid_resp() {
    let reverse: mutate::Bytes = |bytes, size, _| {
        bytes[..size].reverse();
        size
    };
    let seed = fuzz_seeds::arrays().swap_remove(0).bytes;
    let mut seen = std::collections::BTreeSet::new();

    for number in 0..500 {
        let mut data = seed.clone();
        data.resize(seed.len() * 2, 0);
        let most = data.len();
        let size = mutate::resp(&mut data, seed.len(), most, number, reverse);
        Reply::from_resp(&data[..size]).unwrap();
        seen.insert(data[..size].to_vec());
    }

    assert!(seen.len() > 250, "{} of 500 differ", seen.len());
}
