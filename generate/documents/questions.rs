//! The sections of `docs/reference/alerts.md`. Each has the checks that answer one question.

use rce_diagnosis::checks::{CHECKS, Check, Question};

/// The section about one question.
pub(super) struct Section {
    question: Question,
    /// The question in words.
    pub(super) heading: &'static str,
    /// What its checks look for, in a few words.
    pub(super) topics: &'static str,
}

pub(super) static SECTIONS: [Section; 8] = [
    Section {
        question: Question::ApplicationsServed,
        heading: "Are applications served?",
        topics: "failing requests, refused connections, wrong addresses, repeated short outages",
    },
    Section {
        question: Question::OnePrimaryPerSlot,
        heading: "Does every slot have exactly one primary?",
        topics: "slots without a live primary, split brain, failovers, unfinished slot migrations",
    },
    Section {
        question: Question::DataSafe,
        heading: "Is the data safe?",
        topics: "lost or flushed keys, failing saves, replication lag, wrong clocks",
    },
    Section {
        question: Question::SurvivesNextFailure,
        heading: "Would the cluster survive the next failure?",
        topics: "lost quorum, missing or unusable replicas, shared hosts and zones, risky or differing settings",
    },
    Section {
        question: Question::NodesConnected,
        heading: "Are the right nodes up and connected?",
        topics: "failed nodes, network partitions, missing or foreign nodes, an overloaded cluster bus",
    },
    Section {
        question: Question::RepliesFast,
        heading: "Are replies fast?",
        topics: "busy or blocked nodes, swapping, many redirects, big keys",
    },
    Section {
        question: Question::FarFromLimits,
        heading: "Is every node far from its limits?",
        topics: "memory, connections, unbalanced shards, expiring certificates, forecasts",
    },
    Section {
        question: Question::MonitoringWorks,
        heading: "Does the monitoring work?",
        topics: "nodes that the exporter cannot query, wrong seed addresses, problems of the exporter itself",
    },
];

impl Section {
    /// The checks of the section, the most urgent first.
    pub(super) fn list_checks(&self) -> Vec<&'static Check> {
        CHECKS.into_iter().filter(|check| check.question == self.question).collect()
    }

    pub(super) fn format_link(&self) -> String {
        let anchor = self.heading.trim_end_matches('?').to_lowercase().replace(' ', "-");
        format!("[{}](#{anchor})", self.heading)
    }
}
