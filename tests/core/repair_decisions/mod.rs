//! The decisions of the operations of `repair`, on simulated clusters.

mod absent;
mod disks;
mod incidents;
mod keys;
mod losses;
mod membership;
mod promote;
mod risks;
mod slots;

use rce_cluster::model::cluster_nodes::FailureFlag;
use rce_cluster::model::cluster_view::ClusterView;
use rce_operations::topology::plan::{Decision, Stop};

use common::scenario::Analyzer;
use common::simulated_cluster::{Cluster, Link};

fn poll(cluster: &Cluster) -> ClusterView {
    ClusterView::clone(&Analyzer::new().analyze_without_replays(&cluster.replies()).view)
}

fn with_keys(cluster: Cluster, name: &str, keys: u64) -> Cluster {
    cluster.info(name, "db0", &format!("keys={keys},expires=0,avg_ttl=0"))
}

/// Flags m1 as FAIL, and takes down the links of these replicas.
fn with_failed_m1(cluster: Cluster, replicas: &[&str]) -> Cluster {
    let mut cluster = cluster.seen_by_all("m1", FailureFlag::Fail);
    for name in replicas {
        cluster = cluster.link(name, Link::Down { seconds: 20 });
    }
    cluster
}

/// The commands of a plan with the names of the nodes, or `risk`, `done`, `wait` or `refuse` with the reason.
fn describe<T>(cluster: &Cluster, decision: Decision<T>) -> String {
    let mut text = match decision {
        Ok(plan) if !plan.risks.is_empty() => format!("risk: {}", plan.risks.join(" ")),
        Ok(plan) => {
            let lines = plan.commands.iter().map(|it| format!("{} {}", it.target, it.words.join(" ")));
            lines.collect::<Vec<_>>().join("; ")
        }
        Err(Stop::Done(text)) => format!("done: {text}"),
        Err(Stop::Wait(text)) => format!("wait: {text}"),
        Err(Stop::Refuse(text)) => format!("refuse: {text}"),
    };

    for name in cluster.names() {
        text = text.replace(&cluster.address(&name).to_string(), &name);
        text = text.replace(&cluster.id(&name).to_string(), &name);
    }
    text
}

#[track_caller]
fn assert_begins(text: &str, start: &str) {
    assert!(text.starts_with(start), "{text}");
}
