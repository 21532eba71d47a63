//! Writes down what the polls of a test produce, so that `make compare-results` can compare two commits.
//!
//! If the variable `TRANSCRIPTS` names a directory, each test appends to the file with its name. The entry of a poll has several parts, such
//! as the JSON or the alerts. Each part is written as its hash, followed by the lines that the part did not have in the previous poll.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::File;
use std::hash::{DefaultHasher, Hasher};
use std::io::Write as _;
use std::iter::once;
use std::path::PathBuf;
use std::sync::LazyLock;

use rce_analysis::history::History;
use rce_analysis::poll_result::PollResult;
use rce_cluster::model::address::Target;
use rce_cluster::model::time::Now;
use rce_output::status::check_report::render_text;
use rce_output::status::{ClusterFilter, ClusterStatus, api, render_cluster_page, render_start_page};

static DIRECTORY: LazyLock<Option<PathBuf>> =
    LazyLock::new(|| std::env::var_os("TRANSCRIPTS").map(PathBuf::from));

thread_local! {
    /// The last text of each part. Each test runs on a thread of its own.
    static PREVIOUS: RefCell<BTreeMap<&'static str, String>> = RefCell::default();
}

/// Adds the result of a poll to the transcript of the running test, with the state file that `history` would give.
pub fn add_poll(result: &PollResult, history: &History) {
    if DIRECTORY.is_none() {
        return;
    }

    let now = Now { monotonic: result.view.polled_at, wall_clock: result.view.wall_clock };
    let status = ClusterStatus { name: "c", labels: &result.labels, result: Some(result), now };
    let start_page = render_start_page(&[status], &ClusterFilter::default(), false);
    let state = history.to_state(&[Target::Unix("/seed".into())]).map(|state| state.to_bytes().unwrap());

    add_entry([
        ("check", render_text(once(result))),
        ("JSON", format!("{:#}", api::render_cluster(&status))),
        ("events", format!("{:#}", api::render_events(&status))),
        ("incidents", format!("{:#}", api::render_incidents(&status))),
        ("alerts", list_rows(&result.alerts)),
        ("open problems", list_rows(&result.open_problems)),
        ("findings of nodes", list_rows(&result.node_findings)),
        ("page", render_cluster_page(&status).replace("><", ">\n<")),
        ("start page", start_page.replace("><", ">\n<")),
        ("state file", format!("{:x}", hash(&state.unwrap_or_default()))),
    ]);
}

/// Adds texts with their names to the transcript of the running test.
pub fn add_entry(parts: impl IntoIterator<Item = (&'static str, String)>) {
    let Some(directory) = &*DIRECTORY else { return };

    let mut entry = String::from("==== entry\n");
    for (name, text) in parts {
        let text = hide_temporary_names(&text);
        let previous = PREVIOUS.with_borrow_mut(|all| all.insert(name, text.clone())).unwrap_or_default();
        if text == previous {
            continue;
        }

        let known = BTreeSet::from_iter(previous.lines());
        writeln!(entry, "== {name} {:x}", hash(text.as_bytes())).unwrap();
        for line in text.lines().filter(|line| !known.contains(line)) {
            writeln!(entry, "{}", line.trim_start()).unwrap();
        }
    }

    let thread = std::thread::current();
    let path = directory.join(thread.name().expect("the thread of a test"));
    File::options().create(true).append(true).open(path).unwrap().write_all(entry.as_bytes()).unwrap();
}

/// Removes the random letters from the names of temporary files, such as `/tmp/.tmpUQkOsU`, because they differ from run to run.
fn hide_temporary_names(text: &str) -> String {
    const START: &str = "/.tmp";

    let mut parts = text.split(START);
    let mut hidden = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        hidden += START;
        hidden += part.trim_start_matches(|character: char| character.is_ascii_alphanumeric());
    }
    hidden
}

fn list_rows(rows: &[impl std::fmt::Debug]) -> String {
    rows.iter().map(|row| format!("{row:?}\n")).collect()
}

fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}
