//! Primaries that own the slots in turn have thousands of ranges. Sentences count such slots, and only commands and JSON list them.

use common::scenario::analyze;
use common::simulated_cluster::Cluster;
use rce_analysis::maintenance::ok_to_stop::StopSimulation;
use rce_cluster::model::slots::{SLOT_COUNT, SlotSet};
use rce_output::status::check_report::{TextOptions, render_json};
use rce_output::status::stop_answer;

fn take_every_third(first: u16) -> SlotSet {
    SlotSet::from_slots((first..SLOT_COUNT).step_by(3))
}

fn scatter(replicas: u16) -> Cluster {
    let mut cluster = Cluster::healthy(3, replicas);
    for (first, name) in (0..).zip(["m1", "m2", "m3"]) {
        cluster = cluster.everywhere(name, |row| row.slots = take_every_third(first));
    }
    cluster
}

#[test]
fn few_ranges_are_listed_and_many_are_counted() {
    assert_eq!(SlotSet::from_iter([(0, 5460), (7000, 7000)]).abbreviate(), "0-5460 7000");
    assert_eq!(take_every_third(0).abbreviate(), "0 3 6 9 12 … (5462 in all)");
}

#[test]
fn no_answer_and_no_report_lists_all_ranges_outside_of_a_command() {
    let unassigned = scatter(0).everywhere("m1", |row| row.slots = SlotSet::new());
    for cluster in [scatter(0), scatter(1), scatter(0).kill("m1"), unassigned] {
        let result = analyze(&cluster).0;

        let mut texts = vec![TextOptions::default().render([&result].into_iter())];
        for member in 0..result.view.members.len() {
            texts.push(stop_answer::render_text("orders", &StopSimulation::new(&result).stop(&[member])));
        }

        for text in texts {
            let sentences = text.lines().filter(|line| !line.trim_start().starts_with("$ "));
            let numbers =
                sentences.flat_map(str::split_whitespace).filter(|word| word.parse::<u16>().is_ok());
            assert!(numbers.count() < 200, "{text:.3000}");
        }
    }
}

#[test]
fn json_has_all_ranges() {
    let result = analyze(&scatter(0).everywhere("m1", |row| row.slots = SlotSet::new())).0;

    let report = render_json([&result].into_iter()).to_string();

    assert!(report.contains(&format!("\"{}\"", take_every_third(0))));
}
