//! Pasted text: its forms, its findings, and what must not be concluded from a part of a reply.

mod addresses;
mod cluster_check;
mod findings;
mod forms;
mod incomplete;
mod nodes_conf;
mod refusals;

use rce_analysis::paste::{PasteResult, PastedText, judge_texts};
use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::commands::CommandId;
use rce_output::status::check_report::{TextOptions, render_paste_json, render_paste_text};
use serde_json::Value as Json;

use common::captures;
use common::plurals::assert_singular_after_one;
use common::scenario::headlines::assert_headlines_follow_the_rules;
use common::scenario::transcript;

/// The rows of a healthy cluster, with letters for ids: the primaries `a`, `b`, `c` and their replicas `d`, `e`, `f`.
const HEALTHY: [&str; 6] = [
    "a 192.0.2.1:6379@16379 master - 0 1700000000000 1 connected 0-5460",
    "d 192.0.2.4:6379@16379 slave a 0 1700000000000 1 connected",
    "b 192.0.2.2:6379@16379 master - 0 1700000000000 2 connected 5461-10922",
    "e 192.0.2.5:6379@16379 slave b 0 1700000000000 2 connected",
    "f 192.0.2.6:6379@16379 slave c 0 1700000000000 3 connected",
    "c 192.0.2.3:6379@16379 master - 0 1700000000000 3 connected 10923-16383",
];

/// The node table of the node `own`. Each change replaces a text in the row of a node.
fn table(own: char, changes: &[(char, &str, &str)]) -> String {
    let mut text = String::new();
    for row in HEALTHY {
        let mut row = row.to_owned();
        for (node, old, new) in changes {
            if row.starts_with(*node) {
                assert!(row.contains(old), "{row}");
                row = row.replacen(old, new, 1);
            }
        }
        if row.starts_with(own) {
            row = row.replacen("@16379 ", "@16379 myself,", 1);
        }

        let words = row.split(' ').map(|word| match word {
            "a" | "b" | "c" | "d" | "e" | "f" => word.repeat(40),
            _ => word.to_owned(),
        });
        text += &(words.collect::<Vec<_>>().join(" ") + "\n");
    }
    text
}

/// The table of `e` after the shard of `a` has failed.
fn dead_shard() -> String {
    table('e', &[('a', "master", "master,fail"), ('d', "slave", "slave,fail")])
}

fn cluster_info(state: &str, [assigned, suspected, failed]: [u32; 3], nodes: u32) -> String {
    let ok = assigned - suspected - failed;
    format!(
        "cluster_state:{state}\ncluster_slots_assigned:{assigned}\ncluster_slots_ok:{ok}\ncluster_slots_pfail:{suspected}\n\
         cluster_slots_fail:{failed}\ncluster_known_nodes:{nodes}\ncluster_size:3\ncluster_current_epoch:6\ncluster_my_epoch:1\n"
    )
}

/// The recorded replies of each node to these commands.
fn recorded(state: &captures::State, commands: &[CommandId]) -> Vec<String> {
    let nodes = state.nodes().into_iter().filter(|(_, replies)| replies.error.is_none());
    let texts = nodes.map(|(_, replies)| {
        commands.iter().filter_map(|command| replies.reply_to(*command)?.reply.text()).collect::<String>()
    });
    texts.filter(|text| !text.is_empty()).collect()
}

/// The report on a text.
struct Report {
    /// The first cluster of the report in JSON.
    json: Json,
    text: String,
}

fn try_to_judge(text: &str) -> Option<PasteResult> {
    let text = PastedText { name: "paste".to_owned(), bytes: text.into() };
    let judged = judge_texts(&AnalysisSettings::default(), vec![text]).ok()?;

    assert_headlines_follow_the_rules(&judged.result);
    Some(judged)
}

fn judge(text: &str) -> Report {
    Report::new(&try_to_judge(text).unwrap_or_else(|| panic!("no reply in:\n{text}")))
}

impl Report {
    fn new(paste: &PasteResult) -> Self {
        let text = render_paste_text(paste, &TextOptions::default());
        for line in text.lines() {
            assert_singular_after_one(line);
        }

        let json = render_paste_json(paste)["clusters"][0].take();
        transcript::add_entry([("check", text.clone()), ("JSON", format!("{json:#}"))]);
        Self { json, text }
    }

    fn findings(&self) -> &[Json] {
        self.json["findings"].as_array().unwrap()
    }

    /// The verdict, and then the codes of the checks that fire.
    fn outline(&self) -> String {
        let mut words = vec![self.json["verdict"].as_str().unwrap()];
        words.extend(self.findings().iter().map(|finding| finding["check"].as_str().unwrap()));
        words.dedup();
        words.join(" ")
    }

    #[track_caller]
    fn assert_outline(&self, wanted: &str) -> &Self {
        assert_eq!(self.outline(), wanted, "{}", self.text);
        self
    }

    #[track_caller]
    fn assert_says(&self, wanted: &str) -> &Self {
        assert!(self.text.contains(wanted), "wanted `{wanted}` in:\n{}", self.text);
        self
    }
}
