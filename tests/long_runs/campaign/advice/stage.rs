//! A cluster with its exporter, and a person who follows the steps of a finding.

use std::collections::VecDeque;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use tempfile::TempDir;

use super::Outcome;
use super::client_view::{ClientView, KEYS, write_keys};
use super::decisions::{SHOWN_COMMANDS, add_shown_commands, is_decision, parse_page};
use super::fresh_check::{self, HAD_NODE_DOWN, IS_FRESH};
use super::shell::Ran;
use crate::common::exporter::{CLUSTER, Exporter};
use crate::common::real_servers::{Cluster, HANGS, Shape};

/// Time that a person takes from one step to the next.
const READING_TIME: Duration = Duration::from_secs(2);

/// Settings that steps change for a while only.
const TEMPORARY_SETTINGS: [&str; 8] = [
    "auto-aof-rewrite-percentage",
    "cluster-require-full-coverage",
    "min-replicas-to-write",
    "activedefrag",
    "stop-writes-on-bgsave-error",
    "repl-diskless-sync",
    "repl-diskless-sync-delay",
    "repl-diskless-sync-max-replicas",
];

pub(super) struct Stage {
    pub(super) cluster: Cluster,
    /// The first primary at the start, which owns slot 0.
    pub(super) primary: String,
    /// The replica of the first primary at the start; empty if there is none.
    pub(super) replica: String,
    /// Number of keys that must be there in the end.
    pub(super) keys: usize,
    /// Errors that the steps announce.
    pub(super) expected_errors: &'static [&'static str],
    /// A part of the text of the step whose proof must fail. If that step must succeed, the list ends there.
    pub(super) failing_step: Option<&'static str>,
    /// Whether the person decides for the last resort of the next finding, in place of its steps.
    pub(super) takes_last_resort: bool,
    /// Checks that may still fire in the end.
    pub(super) remaining_checks: &'static [&'static str],
    pub(super) exporter: Exporter,
    /// The check under which `check` reports the first finding, if only the history shows that of the scenario.
    pub(super) check_without_history: Option<&'static str>,
    /// Whether a node that takes no connection is up all the same. `check` cannot tell, so the scenario is not played with it.
    pub(super) serves_old_connections: bool,
    config: String,
    name: &'static str,
    settings: Vec<String>,
    /// What only a person can fill in, each with its values.
    words: Vec<(String, Vec<String>)>,
    steps: VecDeque<Json>,
    /// The state when the finding was read, and the number of P1 and P2 findings then.
    before: Option<(ClientView, usize)>,
    /// Steps, commands and outputs so far.
    transcript: String,
    /// All that the commands have printed.
    output: String,
    /// The current directory of the commands.
    directory: TempDir,
}

/// Starts an exporter, and waits until it knows the cluster.
pub(super) fn watch(seeds: &[String], cluster_keys: &str, poll_keys: &str) -> Exporter {
    let exporter = Exporter::with_file(&write_config(seeds, cluster_keys, poll_keys));
    exporter.fresh();
    exporter.fresh();
    exporter
}

fn write_config(seeds: &[String], cluster_keys: &str, poll_keys: &str) -> String {
    let cluster = format!("{{name: {CLUSTER}, seeds: {seeds:?}, {cluster_keys}}}");
    format!("poll: {{slow_interval: 2s, {poll_keys}}}\nclusters: [{cluster}]")
}

fn read_settings(cluster: &Cluster) -> Vec<String> {
    let node = cluster.nodes().iter().find(|node| !fresh_check::is_down(node)).expect("a node that runs");
    TEMPORARY_SETTINGS.iter().map(|name| cluster.cli(node, &["CONFIG", "GET", name])).collect()
}

impl Stage {
    pub(super) fn new(name: &'static str, shape: Shape) -> Self {
        Self::with_config(name, shape, "")
    }

    /// `config` are keys of the cluster in the exporter's configuration.
    pub(super) fn with_config(name: &'static str, shape: Shape, config: &str) -> Self {
        let cluster = shape.boot();
        write_keys(&cluster);
        Self {
            primary: cluster.primary(0).to_owned(),
            replica: cluster.nodes().get(3).cloned().unwrap_or_default(),
            keys: KEYS,
            expected_errors: &[],
            failing_step: None,
            takes_last_resort: false,
            remaining_checks: &[],
            exporter: watch(cluster.nodes(), config, ""),
            check_without_history: None,
            serves_old_connections: false,
            config: write_config(cluster.nodes(), config, "interval: 2s, timeout: 1s"),
            name,
            settings: read_settings(&cluster),
            words: Vec::new(),
            steps: VecDeque::new(),
            before: None,
            transcript: String::new(),
            output: String::new(),
            directory: TempDir::new().expect("a directory"),
            cluster,
        }
    }

    /// The reply of a node to a command whose words contain no spaces.
    pub(super) fn send(&self, node: &str, command: &str) -> String {
        self.cluster.cli(node, &command.split(' ').collect::<Vec<_>>())
    }

    /// Sends a command that must succeed.
    pub(super) fn change(&self, node: &str, command: &str) {
        assert_eq!(self.send(node, command), "OK", "{}: {node}: {command}", self.name);
    }

    /// Waits until the reply to a command contains a text.
    pub(super) fn await_reply(&self, node: &str, command: &str, text: &str) {
        self.wait_for(&format!("{text} in {command} of {node}"), || self.send(node, command).contains(text));
    }

    /// Fills in a part of commands that only a person knows.
    pub(super) fn fill_in(&mut self, word: &str, value: &str) {
        self.words.push((word.to_owned(), vec![value.to_owned()]));
    }

    /// Fills in the servers with a role that only a person knows. A command is run for each of them, or not at all.
    pub(super) fn fill_in_servers(&mut self, role: &str, addresses: &[String]) {
        self.words.retain(|(word, _)| !word.starts_with(&format!("{role}_HOST")));
        for separator in [" -p ", ":", " "] {
            let values = addresses.iter().map(|address| address.replace(':', separator));
            self.words.push((format!("{role}_HOST{separator}{role}_PORT"), values.collect()));
        }
    }

    /// Waits for the finding of the scenario, unless that was done.
    pub(super) fn read_finding(&mut self) {
        if self.before.is_none() {
            self.read_steps(self.name);
            let urgent = self.findings().iter().filter(|(_, finding)| finding["severity"] != "P3").count();
            self.before = Some((ClientView::read(&self.cluster), urgent));
        }
    }

    /// Follows the steps up to and including the one that begins with these words. The scenario then does what it says.
    pub(super) fn follow_until(&mut self, words: &str) {
        self.read_finding();
        loop {
            let step = self.steps.pop_front().unwrap_or_else(|| self.fail(&format!("a step `{words}`")));
            self.follow(&step);
            if step["text"].as_str().expect("a text").starts_with(words) {
                return;
            }
        }
    }

    /// Follows the steps before the next one with this action. The scenario then does it, before the commands of that step run.
    pub(super) fn follow_up_to(&mut self, action: &str) {
        self.read_finding();
        while self.steps.front().is_none_or(|step| step["action"] != action) {
            let step = self.steps.pop_front().unwrap_or_else(|| self.fail(&format!("a step `{action}`")));
            self.follow(&step);
        }
    }

    pub(super) fn follow_all(&mut self) {
        self.read_finding();
        while let Some(step) = self.steps.pop_front() {
            self.follow(&step);
        }
    }

    /// Follows the steps before the next decision to restore keys.
    pub(super) fn follow_up_to_decision(&mut self) {
        self.read_finding();
        while !self.steps.front().is_some_and(is_decision) {
            let step = self.steps.pop_front().unwrap_or_else(|| self.fail("a decision to restore keys"));
            self.follow(&step);
        }
    }

    /// Follows the steps up to the next decision to restore keys, and says yes. All other ways to follow steps say no.
    pub(super) fn decide_to_restore(&mut self) {
        self.follow_up_to_decision();
        let mut step = self.steps.pop_front().expect("a decision");

        let mut lines = Vec::new();
        for shown in list_strings(&step[SHOWN_COMMANDS]) {
            // There is no terminal on which the command could ask.
            let mut line = format!("{shown} --yes");

            // For a file that `rejoin` has not written, `restore` asks for a server with the copy.
            let file = shown.split(' ').find(|word| word.ends_with(".resp") && !word.contains(','));
            if let Some(file) = file
                && !self.directory.path().join(file).exists()
            {
                line = line.replace(file, "BACKUP_HOST:BACKUP_PORT");
            }
            lines.extend(self.fill_in_words(&line));
        }
        // A scenario that has started no server from a copy restores only the files of `repair`.
        lines.retain(|line| !line.contains("BACKUP_HOST"));
        if lines.is_empty() {
            self.fail(&format!("a command that restores keys: {step}"));
        }

        step["commands"] = lines.into();
        self.follow(&step);
    }

    /// Follows all steps, and goes on with a finding that the first one has explained so far.
    pub(super) fn continue_with(&mut self, name: &str) {
        self.follow_all();
        self.read_steps(name);
    }

    /// Follows the remaining steps, and waits until the cluster is well.
    pub(super) fn finish(mut self) -> Outcome {
        self.follow_all();
        if let Some(text) = self.failing_step {
            self.fail(&format!("the step with `{text}` fails"));
        }

        self.wait_for("all keys can be written and are replicated", || {
            let after = ClientView::read(&self.cluster);
            after.writable.len() == self.keys && after.replicas_in_sync == after.replicas
        });

        let mut open = Vec::new();
        self.wait_for("the findings end", || {
            sleep(Duration::from_secs(1));
            open = self.findings();
            open.retain(|(_, finding)| finding["severity"] != "P3" || name_of(finding) == self.name);
            // These two checks count past gaps for ten minutes or an hour, which no step can change.
            open.retain(|(_, finding)| {
                finding["check"] != "slots_flapping" && finding["check"] != "slots_interrupted"
            });
            open.iter().all(|(_, finding)| self.remaining_checks.iter().any(|code| finding["check"] == *code))
        });

        let after = ClientView::read(&self.cluster);
        let (before, urgent) = self.before.as_ref().expect("read with the finding");
        assert!(before.readable.is_subset(&after.readable), "{}: keys were lost", self.name);
        assert_eq!(read_settings(&self.cluster), self.settings, "{}", self.name);

        let cells = [
            (before.readable.len(), after.readable.len()),
            (before.writable.len(), after.writable.len()),
            (before.replicas_in_sync, after.replicas_in_sync),
            (*urgent, open.len()),
        ];
        Ok(cells.map(|(before, after)| format!("{before} → {after}")).join(" | "))
    }

    /// Whether the finding of the scenario is open.
    pub(super) fn is_firing(&self) -> bool {
        self.findings().iter().any(|(_, finding)| name_of(finding) == self.name)
    }

    /// Whether the summary of a finding contains a text.
    pub(super) fn has_summary(&self, text: &str) -> bool {
        self.findings().iter().any(|(_, finding)| finding["summary"].to_string().contains(text))
    }

    /// Fails unless a command of the steps has printed a text.
    pub(super) fn assert_printed(&self, text: &str) {
        assert!(self.output.contains(text), "{}: no {text:?} in\n{}", self.name, self.output);
    }

    /// All findings, each with the name of its cluster.
    fn findings(&self) -> Vec<(String, Json)> {
        let response = self.exporter.get("/api/v1/clusters", "").expect("a response");
        let json: Json = serde_json::from_str(&response.body).expect("JSON");
        let mut findings = Vec::new();
        for cluster in json["clusters"].as_array().expect("clusters") {
            let name = cluster["name"].as_str().expect("a name");
            let own = cluster["findings"].as_array().expect("findings");
            findings.extend(own.iter().map(|finding| (name.to_owned(), finding.clone())));
        }
        findings
    }

    /// Waits until a finding shows steps three times in a row, and takes those of the first such finding of each cluster.
    fn read_steps(&mut self, name: &str) {
        let mut found = Vec::new();
        let mut polls = 0;
        self.wait_for(&format!("steps for {name}"), || {
            sleep(Duration::from_secs(1));
            found = self.find_with_steps(name).unwrap_or_default();
            polls = if found.is_empty() { 0 } else { polls + 1 };
            polls == 3
        });

        let has_node_down = !self.serves_old_connections
            && self.cluster.nodes().iter().any(|node| fresh_check::is_down(node));
        if has_node_down {
            HAD_NODE_DOWN.set(true);
            if IS_FRESH.get() {
                found = vec![self.read_fresh_finding(name)];
            }
        }

        let takes_last_resort = std::mem::take(&mut self.takes_last_resort);
        for finding in found {
            let list = if takes_last_resort { &finding["last_resort"] } else { &finding };
            self.steps.extend(list["steps"].as_array().expect("steps").iter().cloned());
        }
    }

    /// The first finding with this name and with steps in each cluster. `None` if a status page lacks one of their decisions.
    fn find_with_steps(&self, name: &str) -> Option<Vec<Json>> {
        let mut findings = self.findings();
        findings.retain(|(_, finding)| name_of(finding) == name && finding["cause"].is_null());
        findings.dedup_by_key(|(cluster, _)| cluster.clone());

        let code = name.split(' ').next().expect("a code");
        let mut found = Vec::new();
        for (cluster, finding) in findings {
            let read_page = || self.exporter.get(&format!("/clusters/{cluster}"), "").expect("a page").body;
            found.push(add_shown_commands(finding, || parse_page(&read_page(), code))?);
        }
        Some(found)
    }

    /// Waits until `check` has steps for the check of a finding. Its situation may be another one.
    fn read_fresh_finding(&mut self, name: &str) -> Json {
        let code = self.check_without_history.take().or(name.split(' ').next()).expect("a code");
        let config = self.directory.path().join("config.yaml");
        std::fs::write(&config, &self.config).expect("written");

        let mut finding = None;
        self.wait_for(&format!("steps for {code} from check"), || {
            finding = fresh_check::find(&config, code);
            finding.is_some()
        });
        finding.expect("waited for")
    }

    /// Does the action of a step, and runs its commands.
    fn follow(&mut self, step: &Json) {
        let text = step["text"].as_str().expect("a text");
        let action = step["action"].as_str();
        let lines = list_strings(&step["commands"]).flat_map(|line| self.fill_in_words(line));
        let lines = Vec::from_iter(lines);
        self.transcript += &format!("{text}\n");

        for node in list_strings(&step["nodes"]) {
            self.control_process(action.expect("nodes belong to an action"), node);
        }

        let must_succeed = step["must_succeed"] == true;
        for line in lines {
            let ran = self.execute(&line);
            if !ran.has_failed(must_succeed) {
                continue;
            }

            let expected_failure = self.failing_step.take_if(|part| text.contains(*part));
            if expected_failure.is_none() {
                self.fail("the command succeeds");
            }
            if must_succeed {
                self.steps.clear();
                return;
            }
        }

        sleep(READING_TIME);
    }

    fn fill_in_words(&self, line: &str) -> Vec<String> {
        let mut lines = vec![line.to_owned()];
        for (word, values) in self.words.iter().filter(|(word, _)| line.contains(word)) {
            let filled = lines.iter().flat_map(|line| values.iter().map(|value| line.replace(word, value)));
            lines = filled.collect();
        }
        lines
    }

    /// Runs a command line of the scenario, which must succeed.
    pub(super) fn run(&mut self, line: &str) {
        let ran = self.execute(line);
        if ran.has_failed(true) {
            self.fail("the command succeeds");
        }
    }

    /// Runs a command line, which may print only the errors that the scenario expects.
    fn execute(&mut self, line: &str) -> Ran {
        assert!(!line.contains("HOST"), "{}: not filled in: {line}", self.name);
        assert!(!line.contains("_PORT"), "{}: not filled in: {line}", self.name);

        let ran = Ran::run(line, self.directory.path(), self.cluster.password());
        let output = ran.output.replace(['\r', '\n'], " ");
        self.transcript += &format!("  $ {line}\n    exit {}: {output:.900}\n", ran.code.unwrap_or(-1));
        self.output += &ran.output;

        if let Some(error) = ran.find_error(self.expected_errors) {
            self.fail(&format!("no error: {error}"));
        }
        ran
    }

    pub(super) fn wait_for(&self, what: &str, mut holds: impl FnMut() -> bool) {
        let until = Instant::now() + HANGS;
        while !holds() {
            if Instant::now() > until {
                self.fail(what);
            }
            sleep(Duration::from_millis(300));
        }
    }

    pub(super) fn fail(&self, expected: &str) -> ! {
        let mut text = format!("{}: expected: {expected}\n{}", self.name, self.transcript);
        for (_, finding) in self.findings() {
            let name = name_of(&finding);
            text += &format!("open: {name} (cause: {}): {}\n", finding["cause"], finding["summary"]);
        }

        let view = ClientView::read(&self.cluster);
        panic!("{text}{} keys readable, {} writable", view.readable.len(), view.writable.len());
    }
}

fn list_strings(array: &Json) -> impl Iterator<Item = &str> {
    array.as_array().expect("an array").iter().map(|item| item.as_str().expect("a string"))
}

fn name_of(finding: &Json) -> String {
    let parts = [&finding["check"], &finding["situation"]].map(|part| part.as_str().unwrap_or_default());
    parts.join(" ").trim_end().to_owned()
}
