//! Checks the results of a soak test against its requirements. These are counts and sizes: no test fails for being slow.

use super::faults::Fault;
use super::load::Tallies;
use super::slow_clients::Slow;
use super::watch::{Poll, Sample};

/// Poll interval in seconds.
pub(crate) const INTERVAL: f64 = 1.0;
/// Seconds for which polls may miss a node after all is well: they query it again by the second poll.
const BACK: f64 = 2.0 * INTERVAL;
/// Highest growth of the median of allocated memory, from the third quarter of a long run to the last. Single samples vary more:
/// the allocator returns the memory of a response to the kernel, and takes it again.
const MAX_GROWTH: f64 = 0.02;
/// Highest deviation of resident memory from its mean in the second half. It includes the pages of the program file, which the
/// kernel drops and loads as it likes.
const MAX_DEVIATION: f64 = 0.15;
/// Allowed difference between the median counts of file descriptors or tasks in both halves: one of each may be in use at
/// the moment of a scrape.
const ON_ITS_WAY: f64 = 2.0;

/// All results.
pub(crate) struct Seen {
    pub(crate) full: bool,
    /// Seconds since the epoch.
    pub(crate) from: f64,
    pub(crate) to: f64,
    pub(crate) nodes: usize,
    pub(crate) faults: Vec<Fault>,
    pub(crate) polls: Vec<Poll>,
    /// Failed scrapes of the threads that watch polls.
    pub(crate) looks_failed: Vec<String>,
    pub(crate) stalls: Vec<(f64, f64)>,
    pub(crate) samples: Vec<Sample>,
    pub(crate) scrapes: Tallies,
    pub(crate) visits: Tallies,
    pub(crate) slow: Slow,
    /// Resource usage with only one client connected, before and after the run.
    pub(crate) quiet: [Sample; 2],
}

/// A node that did not reply in a poll, or a missing poll.
pub(crate) struct Miss {
    pub(crate) at: f64,
    /// Its address; empty for a missing poll.
    pub(crate) node: String,
    pub(crate) why: String,
    /// The fault that explains it, or a stall of the machine; `None` if nothing does.
    pub(crate) because: Option<&'static str>,
}

/// A requirement, and whether the run meets it.
pub(crate) struct Bar {
    pub(crate) what: &'static str,
    pub(crate) found: String,
    pub(crate) holds: bool,
}

/// Explanation of misses while no process of the machine was running.
pub(crate) const STALLED: &str = "machine stalled";

impl Seen {
    /// All misses with their explanations.
    pub(crate) fn misses(&self) -> Vec<Miss> {
        let mut misses = Vec::new();
        for poll in &self.polls {
            let end = poll.at + poll.took;
            for (node, why) in &poll.missed {
                let because = self.reason((poll.at, end), |fault| fault.nodes.contains(node));
                misses.push(Miss { at: poll.at, node: node.clone(), why: why.clone(), because });
            }
        }

        for pair in self.polls.windows(2) {
            let [before, after] = pair else { continue };
            let whole = (before.at, after.at + after.took);
            let nobody = |why: String, because| Miss { at: before.at, node: String::new(), why, because };

            if after.overruns > before.overruns {
                misses.push(nobody(
                    "a poll took longer than the interval".into(),
                    self.reason(whole, |_| false),
                ));
            }

            let polls = after.polls - before.polls;
            // A changed configuration starts with a poll at once: two polls may be closer than the interval.
            if after.at - before.at > INTERVAL * (polls.max(1.0) + 0.5) {
                let why = format!("{:.1} s between two polls", after.at - before.at);
                misses.push(nobody(why, self.reason(whole, |_| false)));
            }

            let hidden = after.errors - before.errors - after.missed.len() as f64;
            if polls > 1.0 && hidden > 0.0 {
                let because = self.reason(whole, |fault| !fault.nodes.is_empty());
                misses.push(nobody(
                    format!("{hidden} failed queries in a poll that no scrape has shown"),
                    because,
                ));
            }
        }

        misses
    }

    fn reason(&self, span: (f64, f64), concerns: impl Fn(&Fault) -> bool) -> Option<&'static str> {
        find_explanation(&self.faults, &self.stalls, span, concerns)
    }

    /// The requirements, and whether they are met.
    pub(crate) fn bars(&self) -> Vec<Bar> {
        let misses = self.misses();
        let unexplained: Vec<_> = misses.iter().filter(|miss| miss.because.is_none()).collect();
        let failed: usize = self.tallies().map(|tally| tally.failures.len()).sum();
        let queries: usize = failed + self.tallies().map(|tally| tally.took.len()).sum::<usize>();

        let rss = spread(self.second_half().iter().map(|sample| sample.usage.rss_mb));
        let [before, after] = &self.quiet;
        let same = |of: fn(&Sample) -> f64| of(before) == of(after);
        let check_no_growth = |what, of: fn(&Sample) -> f64| {
            // A busy machine may read the two counters of a sample at different times: one sample proves nothing.
            let first = median(self.first_half(), of);
            let second = median(self.second_half(), of);
            Bar {
                what,
                found: format!("median {first} in the first half, {second} in the second"),
                holds: second <= first + ON_ITS_WAY,
            }
        };

        let mut bars = vec![
            Bar {
                what: "every missed node and every missing poll is explained by a fault",
                found: format!("{} misses, {} of them unexplained", misses.len(), unexplained.len()),
                holds: unexplained.is_empty(),
            },
            Bar {
                what: "no request fails",
                found: format!("{failed} of {} failed", queries + self.looks_failed.len()),
                holds: queries > 0 && failed == 0 && self.looks_failed.is_empty(),
            },
            Bar {
                what: "resident memory within 15 % of its mean in the second half",
                found: format!(
                    "{:.2} MB, from −{:.2} % to +{:.2} %",
                    rss.mean,
                    rss.below * 100.0,
                    rss.above * 100.0
                ),
                holds: rss.below <= MAX_DEVIATION && rss.above <= MAX_DEVIATION,
            },
            check_no_growth("file descriptors without HTTP connections do not grow", |sample| {
                sample.other_fds
            }),
            check_no_growth("tasks without HTTP connections do not grow", |sample| sample.other_tasks),
            Bar {
                what: "the same connections, file descriptors and tasks after the run as before",
                found: format!(
                    "{}, {} and {}; before {}, {} and {}",
                    after.connections,
                    after.usage.fds,
                    after.tasks(),
                    before.connections,
                    before.usage.fds,
                    before.tasks()
                ),
                holds: same(|it| it.connections) && same(|it| it.usage.fds) && same(Sample::tasks),
            },
        ];

        // In a short run, the allocator has not settled yet.
        if self.full {
            bars.push(self.check_memory_growth());
        }
        bars
    }

    fn check_memory_growth(&self) -> Bar {
        let (third, last) = self.second_half().split_at(self.second_half().len() / 2);
        let [third, last] = [third, last].map(|quarter| median(quarter, |it| it.usage.anonymous_mb));
        Bar {
            what: "allocated memory grows by at most 2 % from the third quarter to the last",
            found: format!("median {third:.2} MB, then {last:.2} MB"),
            holds: last <= third * (1.0 + MAX_GROWTH),
        }
    }

    pub(crate) fn first_half(&self) -> &[Sample] {
        &self.samples[..self.samples.len() / 2]
    }

    pub(crate) fn second_half(&self) -> &[Sample] {
        &self.samples[self.samples.len() / 2..]
    }

    fn tallies(&self) -> impl Iterator<Item = &super::load::Tally> {
        self.scrapes.values().chain(self.visits.values())
    }
}

impl Sample {
    /// Number of all tasks.
    pub(crate) fn tasks(&self) -> f64 {
        self.other_tasks + self.connections
    }
}

fn median(samples: &[Sample], of: fn(&Sample) -> f64) -> f64 {
    let mut values: Vec<f64> = samples.iter().map(of).collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// Explains a miss in this time span: by a fault that affects it, or by a stall of the machine.
fn find_explanation(
    faults: &[Fault],
    stalls: &[(f64, f64)],
    (from, to): (f64, f64),
    concerns: impl Fn(&Fault) -> bool,
) -> Option<&'static str> {
    let fault = faults.iter().find(|f| f.from <= to && from <= f.to + BACK && concerns(f));
    let stalled = || stalls.iter().any(|(began, ended)| *began <= to && from <= *ended + INTERVAL);
    fault.map(|fault| fault.what).or_else(|| stalled().then_some(STALLED))
}

/// Range of values around their mean.
pub(crate) struct Spread {
    pub(crate) mean: f64,
    /// Distance of the lowest and of the highest value to the mean, relative to the mean.
    pub(crate) below: f64,
    pub(crate) above: f64,
}

/// Computes the range; the values must not be 0.
pub(crate) fn spread(values: impl Iterator<Item = f64> + Clone) -> Spread {
    let mean = values.clone().sum::<f64>() / values.clone().count() as f64;
    let least = values.clone().fold(f64::MAX, f64::min);
    let most = values.fold(0.0, f64::max);
    Spread { mean, below: (mean - least) / mean, above: (most - mean) / mean }
}

#[test]
fn spread_is_relative_to_the_mean() {
    let Spread { mean, below, above } = spread([98.0, 100.0, 105.0].into_iter());
    assert_eq!((mean, (below * 1000.0).round(), (above * 1000.0).round()), (101.0, 30.0, 40.0));
}

#[test]
fn miss_is_explained_only_by_a_fault_of_its_node_and_time() {
    let fault = Fault { what: "hung", nodes: vec!["a".into()], from: 10.0, to: 20.0 };
    let why = |node: &'static str, span| {
        find_explanation(std::slice::from_ref(&fault), &[(50.0, 50.5)], span, |fault| {
            fault.nodes.iter().any(|of| of == node)
        })
    };

    assert_eq!(why("a", (12.0, 12.7)), Some("hung"));
    assert_eq!(why("a", (9.5, 10.2)), Some("hung"), "a poll that had begun before the fault");
    assert_eq!(why("a", (22.0, 22.1)), Some("hung"), "the second poll after the recovery");
    assert_eq!(why("a", (22.1, 22.2)), None);
    assert_eq!(why("a", (8.0, 9.9)), None);
    assert_eq!(why("b", (12.0, 12.7)), None);
    assert_eq!(why("b", (50.2, 50.3)), Some(STALLED));
}
