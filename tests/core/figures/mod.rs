//! The judge of the figures. It draws workloads and faults for a simulated cluster of which it knows the truth, and compares each scrape
//! with that truth.
//!
//! `world.rs` draws what happens to the nodes. Each kind of figure has a file with a [`Figures`], and an entry in [`list_figures`].

mod clients;
mod commands;
mod keyspace;
mod prefix_rules;
mod prefixes;
mod random;
mod workloads;
mod world;

use std::sync::Arc;

use rce_analysis::history::History;
use rce_cluster::model::cluster_view::ClusterView;

use common::analyzed_replies::samples;
use common::samples::Samples;
use common::scenario::Analyzer;
use common::simulated_cluster::Cluster;
use random::Random;
use world::{POLL_INTERVAL, World};

/// The polls of one run: eight minutes.
const POLLS: usize = 32;

/// The polls whose truths are at most two minutes old.
const RECENT_POLLS: u32 = 9;

/// One kind of figure, with its workload and its truth.
trait Figures {
    /// Lets the applications work for the time of one poll.
    fn run_workload(&mut self, world: &World, random: &mut Random);

    /// Adds what the workload shows in the replies to a poll.
    fn add_to_replies(&self, world: &World, cluster: Cluster) -> Cluster;

    /// Does the reads that follow a poll.
    fn read_between_polls(
        &mut self,
        world: &mut World,
        view: &ClusterView,
        history: &mut History,
        random: &mut Random,
    );

    /// Compares a scrape with the truth, and returns what is wrong.
    fn judge(&mut self, world: &World, scrape: &Samples) -> Result<(), String>;

    /// Returns what is wrong with a whole run, such as figures that were hardly ever there.
    fn judge_run(&self) -> Result<(), String>;
}

fn list_figures(world: &World, random: &mut Random) -> Vec<Box<dyn Figures>> {
    vec![
        Box::new(prefixes::Prefixes::new(random)),
        Box::new(commands::Commands::new(world, random)),
        Box::new(clients::Clients::default()),
    ]
}

fn run(seed: u64) -> Result<(), String> {
    let mut random = Random::new(seed);
    let mut world = World::draw(&mut random);
    let mut all_figures = list_figures(&world, &mut random);
    let mut analyzer = Analyzer::new();
    analyzer.setup.interval = POLL_INTERVAL;

    for _ in 0..POLLS {
        world.advance(&mut random);
        let mut cluster = world.to_cluster();
        for figures in &mut all_figures {
            figures.run_workload(&world, &mut random);
            cluster = figures.add_to_replies(&world, cluster);
        }

        let result = Arc::new(analyzer.analyze_without_replays(&cluster.replies()));
        let scrape = samples(&result);
        for figures in &mut all_figures {
            figures.judge(&world, &scrape).map_err(|wrong| format!("{wrong}\n{world}"))?;
            figures.read_between_polls(&mut world, &result.view, &mut analyzer.history, &mut random);
        }
    }
    all_figures.iter().try_for_each(|figures| figures.judge_run())
}

fn assert_true_figures(seeds: std::ops::Range<u64>) {
    let wrong = seeds.filter_map(|seed| Some(format!("seed {seed}: {}", run(seed).err()?)));
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n\n"));
}

#[test]
fn figures_are_true_or_absent_at_each_scrape() {
    assert_true_figures(0..12);
}

#[test]
#[ignore = "takes minutes"]
fn figures_are_true_or_absent_with_many_seeds() {
    assert_true_figures(12..100);
}
