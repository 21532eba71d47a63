//! Serves simulated clusters until standard input ends, and changes single nodes on command.

use std::io::{BufRead, stdin};

use common::simulated_servers::{Deviation, Fleet, Shape};

const USAGE: &str = "serve CLUSTERS PRIMARIES REPLICAS PORT, then lines on standard input:
  NODE healthy | flags OTHER | lacks OTHER | old-epoch OTHER | promoted | silent
  requests
NODE is a number in all clusters, OTHER a number in the same cluster; both start at 0.";

/// Serves the clusters, and runs the commands from standard input.
pub(crate) fn serve(arguments: &[String]) {
    let numbers: Option<Vec<usize>> = arguments.iter().map(|word| word.parse().ok()).collect();
    let Some(&[clusters, primaries, replicas, port]) = numbers.as_deref() else { panic!("{USAGE}") };
    let shape = Shape { clusters, primaries, replicas };
    let port = u16::try_from(port).expect("a port");

    let fleet =
        Fleet::start(shape, port).expect("sockets for all nodes; a higher `ulimit -Hn` may be needed");
    fleet.add_application();
    for cluster in 0..clusters {
        println!("cluster-{cluster}: {}", fleet.address(cluster * shape.nodes()));
    }

    for line in stdin().lock().lines() {
        let line = line.expect("text");
        let words: Vec<&str> = line.split_whitespace().collect();
        if words == ["requests"] {
            println!("{:?}", fleet.heard_by_all());
        } else if let Some((node, deviation)) = parse_command(&words) {
            fleet.deviate(node, deviation);
            println!("{} {deviation:?}", fleet.address(node));
        } else {
            println!("{USAGE}");
        }
    }
}

fn parse_command(words: &[&str]) -> Option<(usize, Deviation)> {
    let (node, what) = words.split_first()?;
    let deviation = match what {
        ["healthy"] => Deviation::None,
        ["flags", other] => Deviation::Suspects(other.parse().ok()?),
        ["lacks", other] => Deviation::Forgets(other.parse().ok()?),
        ["old-epoch", other] => Deviation::Outdated(other.parse().ok()?),
        ["promoted"] => Deviation::Promoted,
        ["silent"] => Deviation::Silent,
        _ => return None,
    };
    Some((node.parse().ok()?, deviation))
}
