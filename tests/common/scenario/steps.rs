//! Checks the steps and the last resort of every finding in every poll of a scenario, and records which situations were reached.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Mutex;

use rce_analysis::poll_result::PollResult;
use rce_cluster::model::cluster_view::{ClusterView, Member};
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::finding::{Finding, Placeholder};
use rce_diagnosis::advice::{self, Reader, Step};
use rce_diagnosis::problems::OpenFinding;

use super::first_operation::find_refusal;
use super::five_rules::{find_early_change_of_slots, list_broken_rules};
use super::step_rules::{find_placeholder, find_shell_syntax, remove_code, remove_quoted};

/// The programs of managed services. Only the reader knows the names of the resources in their commands.
const PROVIDERS: [&str; 3] = ["aws ", "az ", "gcloud "];

/// Number of findings of one check and situation in a poll whose steps are built. Large clusters have hundreds.
const MAX_FINDINGS: usize = 10;

/// Hashes of what the steps depend on, for the findings that have passed. Most polls repeat the findings of an earlier one.
static PASSED: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

/// The checks and situations of the findings that have passed.
static REACHED: Mutex<BTreeSet<(&str, &str)>> = Mutex::new(BTreeSet::new());

/// Returns the checks and situations whose steps have been checked in this process.
pub fn list_reached_situations() -> BTreeSet<(&'static str, &'static str)> {
    REACHED.lock().unwrap().clone()
}

/// Fails unless each finding has steps that can be followed, and each command of a note is one program.
pub fn assert_steps_can_be_followed(result: &PollResult) {
    for line in result.notes.iter().flat_map(|note| &note.shell_commands) {
        assert_eq!(find_shell_syntax(line), None, "not one program: {line}");
    }

    let mut cluster = None;
    for check_result in result.problems.check_results() {
        let findings = Vec::from_iter(result.problems.list_findings_of(check_result.check));
        for situation in BTreeSet::from_iter(findings.iter().map(|open| open.finding.situation)) {
            for open in findings.iter().filter(|open| open.finding.situation == situation).take(MAX_FINDINGS)
            {
                let cluster = *cluster.get_or_insert_with(|| hash_cluster(&result.view));
                assert_finding_has_steps(result, *open, cluster);
            }
        }
    }
}

fn assert_finding_has_steps(result: &PollResult, open: OpenFinding<'_>, cluster: u64) {
    let OpenFinding { result: check_result, finding, .. } = open;
    let code = check_result.check.code;
    let view = &result.view;
    let hash = hash_finding(code, finding, cluster);
    if PASSED.lock().unwrap().contains(&hash) {
        return;
    }

    let is_replaced = result.problems.find_replacement(open, view).is_some();
    let marked = advice::find_marked_steps(check_result, finding, view);

    let mut faults = Vec::new();
    if !is_replaced {
        faults.extend(find_refusal(&marked, view));
    }
    faults.extend(list_broken_rules(&marked, view));
    faults.extend(find_early_change_of_slots(&marked, finding, view));

    let mut steps = Vec::from_iter(marked.into_iter().map(|marked| marked.step));
    if steps.is_empty() {
        if is_replaced {
            return;
        }
        faults.push("it has no steps, and names no finding that has".to_owned());
    }

    if let Some(last_resort) = open.find_last_resort(view, Reader::Program) {
        let left = find_placeholder(&remove_code(&last_resort.text), finding);
        faults.extend(left.map(|word| format!("{word} is not filled in: {}", last_resort.text)));
        if !is_replaced {
            faults.extend(find_refusal(&last_resort.steps, view));
        }
        faults.extend(list_broken_rules(&last_resort.steps, view));
        steps.extend(last_resort.steps.into_iter().map(|marked| marked.step));
    }

    for step in &steps {
        faults.extend(find_placeholders(step, finding));
        faults.extend(find_faults_of_form(step));
    }
    assert!(faults.is_empty(), "{code} {:?}: {}\n{faults:#?}", finding.situation, finding.summary());

    PASSED.lock().unwrap().insert(hash);
    let has_own_steps = list_group_roles(finding).is_empty();
    let reached =
        if has_own_steps { (code, finding.situation) } else { ("node_failed", "nodes_are_away_together") };
    REACHED.lock().unwrap().insert(reached);
}

fn list_group_roles(finding: &Finding) -> &[(&'static str, Placeholder)] {
    match &finding.group {
        Some(group) if finding.carries_group => group.roles.entries(),
        _ => &[],
    }
}

fn find_placeholders(step: &Step, finding: &Finding) -> Vec<String> {
    let mut parts = vec![(remove_code(&step.text), &step.text)];
    for command in step.commands.iter().filter(|it| !PROVIDERS.iter().any(|name| it.line.starts_with(name))) {
        parts.push((remove_quoted(&command.line), &command.line));
        parts.push((command.comment.clone(), &command.comment));
    }

    let left = parts.iter().filter_map(|(words, whole)| Some((find_placeholder(words, finding)?, whole)));
    left.map(|(word, whole)| format!("{word} is not filled in: {whole}")).collect()
}

fn find_faults_of_form(step: &Step) -> Vec<String> {
    let mut faults = Vec::new();
    for line in step.commands.iter().map(|command| &command.line) {
        faults.extend(find_shell_syntax(line).map(|syntax| format!("not one program, but {syntax}: {line}")));
    }
    faults
}

/// Hashes what the steps depend on in a cluster: the state of the nodes, without their counters.
fn hash_cluster(view: &ClusterView) -> u64 {
    let mut hasher = DefaultHasher::new();
    (view.facts.service.name, view.facts.uses_tls, &view.facts.absent_commands).hash(&mut hasher);
    view.coverage.conflicting.is_empty().hash(&mut hasher);

    for node in &view.members {
        (&node.label, node.primary, node.owns_slots(), node.is_failed, node.is_up()).hash(&mut hasher);
        (node.is_link_up(), node.is_loading(), node.keys().map(u64::checked_ilog2)).hash(&mut hasher);

        // The decisions of `repair` also depend on how the offsets of a shard compare, and on its limits.
        let read_offset = |node: &Member| node.replication()?.offset;
        let siblings = node.primary.into_iter().flat_map(|primary| view.followers(primary));
        for sibling in siblings {
            read_offset(sibling).cmp(&read_offset(node)).hash(&mut hasher);
        }
        for field in ["maxmemory", "maxmemory_policy", "rdb_last_bgsave_status"] {
            node.info().and_then(|info| info.text(field)).hash(&mut hasher);
        }
        node.query_error().map(QueryError::kind).hash(&mut hasher);
    }

    hasher.finish()
}

/// Hashes a finding without its measured values.
fn hash_finding(code: &str, finding: &Finding, cluster: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    (cluster, code, finding.situation, &finding.subject.nodes).hash(&mut hasher);

    for (name, placeholder) in finding.roles.entries().iter().chain(list_group_roles(finding)) {
        name.hash(&mut hasher);
        match placeholder {
            Placeholder::Nodes(ids) => ids.hash(&mut hasher),
            Placeholder::Servers(targets) => targets.len().hash(&mut hasher),
            Placeholder::Words(words) => {
                for word in words {
                    let is_number = word.parse::<u64>().is_ok();
                    let hashed = if is_number { "0" } else { word.as_str() };
                    hashed.hash(&mut hasher);
                }
            }
        }
    }

    hasher.finish()
}
