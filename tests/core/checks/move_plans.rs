//! Plans of slot moves promise only what was measured, and steps recommend only such plans.

use std::collections::BTreeMap;
use std::time::Duration;

use rce_analysis::maintenance::slot_moves::{Goal, Measure, MovePlan, SlotStatistics, plan_moves};
use rce_cluster::model::errors::CommandError;
use rce_cluster::model::node_snapshot::SlotStat;
use rce_diagnosis::checks::Context;
use rce_output::status::move_plan::{render_json, render_text};
use rce_trackers::previous_poll::PreviousPoll;
use serde_json::json;

use common::scenario::{Analyzer, CheckedPoll, commands};
use common::simulated_cluster::{Cluster, Server};

fn stat(slot: u16, cpu_micros: Option<u64>) -> SlotStat {
    SlotStat { slot, keys: 1, cpu_micros, network_bytes: None, memory_bytes: None }
}

/// Makes two polls, between which the first primary gets `commands` commands. That primary also has most memory.
fn poll(analyzer: &mut Analyzer, commands: u64) -> CheckedPoll {
    let cluster =
        Cluster::healthy(3, 0).server(Server::Valkey9).info("m1", "used_memory_dataset", "90000000");
    analyzer.poll(&cluster.clone().info("m1", "total_commands_processed", "0"));

    let busy = cluster.info("m1", "total_commands_processed", &commands.to_string());
    analyzer.poll(&busy.later(Duration::from_secs(5)))
}

/// Plans with the CPU time that each slot took between the polls.
fn plan(by: Measure, commands: u64, cpu_micros: fn(u16) -> Option<u64>) -> MovePlan {
    plan_with_readings(by, commands, |slot, reading| {
        stat(slot, cpu_micros(slot).map(|micros| micros * reading))
    })
}

/// Plans with the counters of each slot in the readings 0 to 5.
fn plan_with_readings(by: Measure, commands: u64, read: impl Fn(u16, u64) -> SlotStat) -> MovePlan {
    let mut analyzer = Analyzer::new();
    let result = poll(&mut analyzer, commands).0;

    let mut readings = vec![BTreeMap::new(); 6];
    for (number, reading) in (0..).zip(&mut readings) {
        for owner in result.view.owners() {
            let stats = owner.slots.iter().map(|slot| read(slot, number));
            reading.insert(owner.target.clone().unwrap(), stats.collect());
        }
    }
    let first = readings.remove(0);
    let last = readings.pop().unwrap();
    let statistics = SlotStatistics { first, last, between: readings };

    let previous = PreviousPoll::default();
    let limits = Default::default();
    let expect = Default::default();
    let context =
        Context::new(&result.view, &previous, &result.history, &limits, &expect, result.interval, &[]);
    plan_moves(&context, &statistics, Goal::Even(by)).unwrap()
}

#[test]
fn commands_of_a_plan_end_and_prove_their_move() {
    let plan = plan(Measure::Commands, 50_000, |_| None);

    assert!(!plan.commands.is_empty());
    for commands in &plan.commands {
        assert!(commands.iter().all(|line| line.starts_with("timeout ")), "{commands:#?}");
        assert!(commands.last().unwrap().contains("CLUSTER NODES"), "{commands:#?}");
    }
}

#[test]
fn plan_without_measurements_states_its_assumption_and_promises_nothing() {
    for by in [Measure::Commands, Measure::Memory] {
        let plan = plan(by, 50_000, |_| None);
        let text = render_text("c", &plan, &Default::default());
        let json = render_json("c", &plan);

        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].contains("assumes an even load"), "{text}");
        assert!(lines[0].contains("promises no result"), "{text}");
        assert!(lines[1].contains("cluster-slot-stats-enabled"), "{text}");
        assert_eq!(lines[4].matches("-> ?").count(), 2, "memory and commands: {text}");

        assert_eq!(json["assumes_even_load"], json!(true));
        assert_eq!(json["reached"], json!(false));
        assert_eq!(json["unmeasured"], json!(["memory", "commands"]));
        assert!(json["how_to_measure"].as_str().unwrap().contains("cluster-slot-stats-enabled"));

        assert!(!plan.batches.is_empty());
        assert!(json["nodes"][0]["after"]["memory_bytes"].is_u64());
    }
}

#[test]
fn plan_with_measurements_promises_its_goal() {
    let plan = plan(Measure::Commands, 500_000, |slot| Some(u64::from(slot < 300)));
    let text = render_text("c", &plan, &Default::default());
    let json = render_json("c", &plan);

    assert!(text.starts_with("c: rebalance by commands\n"), "{text}");
    assert_eq!(json["assumes_even_load"], json!(false));
    assert_eq!(json["reached"], json!(true));
    assert_eq!(plan.moved().slots, 200.0);
}

#[test]
fn nothing_moves_for_one_hot_slot() {
    let plan = plan(Measure::Commands, 50_000, |slot| Some(if slot == 3300 { 1_000_000 } else { 1 }));
    let text = render_text("c", &plan, &Default::default());

    assert!(text.contains("No slot moves."), "{text}");
    assert!(text.contains("slot 3300 of 10.0.0.1:6379"), "{text}");
    assert_eq!(render_json("c", &plan)["reached"], false);
}

#[test]
fn slots_that_got_one_command_by_chance_are_no_busy_ones() {
    let plan = plan(Measure::Commands, 550, |slot| Some(u64::from(slot < 5461 && slot % 10 == 0)));

    let moved = plan.moved();
    assert!(moved.slots > 3500.0, "two thirds of the load need two thirds of the slots: {moved:?}");
}

#[test]
fn one_stall_of_the_server_makes_no_hot_slot() {
    let plan = plan_with_readings(Measure::Commands, 500_000, |slot, reading| {
        let stall = if slot == 7 && reading >= 3 { 40_000 } else { 0 };
        stat(slot, Some(u64::from(slot < 300) * 100 * reading + stall))
    });

    assert_eq!(plan.obstacle, None);
    assert!((198.0..=202.0).contains(&plan.moved().slots), "{:?}", plan.moved());
}

#[test]
fn traffic_decides_on_a_nearly_idle_node_unless_one_slot_takes_most_time() {
    let plan = |micros_of_first: u64| {
        plan_with_readings(Measure::Commands, 5000, |slot, reading| {
            let micros = if slot == 0 { micros_of_first } else { 50 };
            let count = u64::from(slot < 30) * reading;
            SlotStat { network_bytes: Some(count * 1000), ..stat(slot, Some(count * micros)) }
        })
    };

    assert_eq!(plan(700).moved().slots, 20.0);
    assert!(plan(7000).obstacle.unwrap().contains("slot 0 of"));
}

#[test]
fn commands_that_belong_to_no_slot_are_not_measured() {
    assert_eq!(render_json("c", &plan(Measure::Commands, 50_000, |_| Some(0)))["assumes_even_load"], true);
}

#[test]
fn hot_shard_gets_a_plan_only_if_its_slots_are_measured() {
    // Returns whether the steps enable the statistics of slots, and whether they recommend a plan.
    let steps = |stats: Option<SlotStat>| {
        let mut analyzer = Analyzer::new();
        let stats = stats.map(|stat| vec![stat]).ok_or(CommandError::NotQueried);
        analyzer.add_to_snapshot = Some(Box::new(move |snapshot| snapshot.slot_stats = stats.clone()));

        let checked = poll(&mut analyzer, 50_000);
        checked.firing();

        let commands = commands(&checked, "load_imbalanced").join("\n");
        (
            commands.contains("SET cluster-slot-stats-enabled"),
            commands.contains("plan rebalance --by commands"),
        )
    };

    assert_eq!(steps(None), (false, false));
    assert_eq!(steps(Some(stat(1, None))), (true, false));
    assert_eq!(steps(Some(stat(1, Some(5)))), (false, true));
}
