//! The exporter sees too little of the cluster: fewer than a majority of the voting primaries replied to CLUSTER NODES, so
//! results about the cluster are unknown; or nodes refuse a required command and count as not replying, because the
//! exporter's user lacks a permission (ACL) or the command was renamed. If most nodes that are missing reject the exporter's
//! password or certificate, the finding says so: then the cluster may be healthy. So it does if the exporter does not trust
//! their certificates, or if something else than a cluster node replies at the seeds. Nodes for which the exporter has no file
//! descriptor are not queried: that is a finding, however few they are.
//!
//! A refused optional command is no finding but a note (`checks/results/notes.rs`).

use super::missing_rights::MissingRights;
use super::query_errors::{is_locked_out, list_query_errors};
use crate::checks::addresses::InternalAddresses;
use crate::checks::prelude::*;
use rce_cluster::commands::Need;
use rce_cluster::model::errors::{ErrorCause, QueryError};
use rce_cluster::model::formats::join_first;
use rce_cluster::shard::Votes;

/// The situation in which the exporter does not get the complete replies of some nodes.
const REPLIES_ARE_CUT_OFF: &str = "replies_are_cut_off";

pub(in crate::checks) static CHECK: Check = check! {
    code: "view_incomplete",
    severity: Severity::P2,
    hold: minutes(2),
    summary: "Incomplete view: the exporter cannot query enough nodes, so problems may go unnoticed.",
    question: Question::MonitoringWorks,
    evaluate: evaluate,
    required_replies: RequiredReplies::Nothing,
    metrics: &["nodes_reachable", "node_ask_error"],
};

fn evaluate(context: &Context<'_>) -> CheckState {
    let mut findings = Vec::from_iter(build_out_of_files_finding(context));
    if context.view.has_only_single_nodes() {
        return CheckState::from_findings(findings);
    }

    findings.extend(build_wrong_seeds_finding(context));
    let lacks_command =
        context.view.failed_seeds.iter().any(|seed| matches!(seed.error, QueryError::Unsupported(_)));
    let is_explained = (lacks_command || !findings.is_empty()) && !is_locked_out(context);
    let no_majority = context.find_no_majority();
    if let Some(why) = &no_majority
        && !is_explained
        && !may_reach_majority(context)
    {
        findings.push(build_lockout_finding(context).unwrap_or_else(|| build_minority_finding(context, why)));
    }

    if findings.iter().all(|finding| finding.situation != REPLIES_ARE_CUT_OFF) {
        findings.extend(build_cut_off_finding(context));
    }

    let missing = MissingRights::find(context, Need::Required);
    findings.extend(missing.iter().map(build_missing_rights_finding));
    for (label, error, cause) in list_query_errors(context) {
        let is_wrong_seed = context.view.members.is_empty() && cause.describe_wrong_server().is_some();
        if matches!(error, QueryError::Unsupported(_)) && !is_wrong_seed {
            let silent = is_explained.then(|| list_silent_voters(context));
            findings.push(
                build_missing_command_finding(label, error).with_optional_evidence("silent_voters", silent),
            );
        }
    }

    let why_unknown = no_majority.map(|why| format!("{why}, and others have not been queried yet"));
    CheckState::from_findings(findings).or_unknown(why_unknown)
}

/// Whether the voters that have not been queried (just discovered, or not in a capture) could still complete a majority:
/// then there is no finding yet.
fn may_reach_majority(context: &Context<'_>) -> bool {
    let may_reply = context.view.voting_members().filter(|voter| {
        voter.cluster_nodes().is_some() || (voter.snapshot.is_none() && voter.target.is_some())
    });
    context.view.count_reachable() > 0 && Votes::from_nodes(context.view, may_reply).has_quorum()
}

fn build_minority_finding(context: &Context<'_>, why: &str) -> Finding {
    let is_denied = context.view.failed_seeds.iter().any(|seed| matches!(seed.error, QueryError::Denied(_)));
    let headline = format!("Incomplete view: {why}, so the state of the cluster is unknown.");
    let finding = Finding::new(Subject::cluster(), headline)
        .with_evidence("silent_voters", list_silent_voters(context));

    let limited = list_nodes_with_cut_off_replies(context);
    if !limited.is_empty() {
        return finding
            .with_details("Nodes reply to a single PING, and close the connection for longer replies.")
            .in_situation(REPLIES_ARE_CUT_OFF)
            .with_nodes("LIMITED", limited);
    }

    match InternalAddresses::find(context) {
        Some(internal) if internal.concerns_all => internal.describe(finding),
        _ if is_denied => finding
            .with_details("A seed refuses the commands of the exporter's user.")
            .in_situation("seeds_deny_commands"),
        _ => finding.in_situation("too_few_replies"),
    }
}

fn list_nodes_with_cut_off_replies<'a>(context: &Context<'a>) -> Vec<&'a Member> {
    context.view.members.iter().filter(|node| node.error_cause() == Some(ErrorCause::RepliesCutOff)).collect()
}

/// The finding if nodes reply only to a single PING, and the others are enough to judge the cluster.
fn build_cut_off_finding(context: &Context<'_>) -> Option<Finding> {
    let limited = list_nodes_with_cut_off_replies(context);
    let error = limited.first()?.query_error()?.to_string();
    let headline = format!("Replies cut off by {}.", join_first(&limited, 3));
    let details = "A single PING gets a reply, and longer replies close the connection.";
    let finding = Finding::new(Subject::nodes(&limited), headline)
        .with_details(details)
        .in_situation(REPLIES_ARE_CUT_OFF);
    Some(finding.with_evidence("error", error).with_nodes("LIMITED", limited))
}

/// The voting primaries without a node table, each with the reason.
fn list_silent_voters(context: &Context<'_>) -> EvidenceValue {
    let mut silent = Vec::new();
    for voter in context.view.voting_members().filter(|voter| voter.cluster_nodes().is_none()) {
        silent.push((voter, voter.query_error().map_or("not queried yet".to_owned(), ToString::to_string)));
    }
    EvidenceValue::map(silent)
}

/// The finding if the exporter could not open a connection to some nodes because of its limit of open files.
fn build_out_of_files_finding(context: &Context<'_>) -> Option<Finding> {
    let errors = &context.view.out_of_files;
    let error = errors.first()?.to_string();
    let nodes = format_count(errors.len(), "node");
    let headline = format!("Too few open files: the exporter cannot query {nodes}.");
    let details = "The cluster may be healthy.";
    let finding =
        Finding::new(Subject::cluster(), headline).with_details(details).in_situation("too_few_open_files");
    Some(finding.with_evidence("error", error).with_evidence("not_queried", Count(errors.len() as u64)))
}

/// The finding if something else than a cluster node replies at a seed, and no other seed has led to the cluster.
fn build_wrong_seeds_finding(context: &Context<'_>) -> Option<Finding> {
    let seeds = &context.view.failed_seeds;
    let (seed, what) = seeds.iter().find_map(|seed| Some((seed, seed.cause.describe_wrong_server()?)))?;
    let finding = Finding::new(Subject::cluster(), format!("Wrong seed: {} is {what}.", seed.target))
        .in_situation(if matches!(seed.error, QueryError::Tls(_)) {
            "wrong_scheme"
        } else {
            "no_cluster_node"
        })
        .with_evidence("error", seed.error.to_string())
        .with_optional_evidence("advice", seed.cause.advice())
        .with_evidence("silent_voters", list_silent_voters(context));
    Some(finding)
}

fn build_lockout_finding(context: &Context<'_>) -> Option<Finding> {
    if !is_locked_out(context) {
        return None;
    }

    let nodes = format_count(context.view.members.len() + context.view.failed_seeds.len(), "node");
    let rejecting = list_query_errors(context).filter(|(.., cause)| cause.is_login_failure()).collect_vec();
    let (_, error, cause) = rejecting.first()?;
    let reason = error.to_string();
    let reason = reason.trim_end_matches('.');

    let (situation, action) = match context.view.count_reachable() {
        _ if matches!(error, QueryError::Tls(_)) => (
            "client_certificate_rejected",
            choose_form(
                rejecting.len(),
                "Give the exporter a client certificate that this node accepts",
                "Give the exporter a client certificate that they accept",
            ),
        ),
        0 if *cause == ErrorCause::PasswordRequired => {
            ("login_required", "The exporter has no password: give it a user and a password")
        }
        0 => (
            situation::LOGIN_REJECTED,
            "Correct the user and password of this cluster in the exporter's configuration",
        ),
        _ => (
            "login_missing_on_some_nodes",
            choose_form(
                rejecting.len(),
                "Other nodes accept the login. Create the same user with the same password on this node",
                "Other nodes accept the login. Create the same user with the same password on these nodes",
            ),
        ),
    };

    let share = format!("{} of {nodes}", rejecting.len());
    let untrusted = format!("Certificate not trusted: the exporter rejects the certificate of {share}.");
    let mut details = format!("The state of the cluster is unknown ({reason}).");
    let (situation, headline) = match cause {
        ErrorCause::UnusableTlsFile => {
            ("unusable_tls_file", "TLS file unusable: the exporter cannot connect.".to_owned())
        }
        ErrorCause::UnreadableSecret => (
            "unreadable_login_file",
            format!("Exporter locked out: {share} cannot be queried without its login file."),
        ),
        ErrorCause::AuthorityAsCertificate => ("authority_as_certificate", untrusted),
        ErrorCause::CertificateWithoutNames => ("certificate_without_names", untrusted),
        _ if cause.is_tls_setup_failure() => ("certificate_not_trusted", untrusted),
        _ => {
            details += &format!(" {action}.");
            let verb = choose_form(rejecting.len(), "does", "do");
            (situation, format!("Exporter locked out: {share} {verb} not accept its login."))
        }
    };

    let errors = rejecting.iter().map(|(node, error, _)| (node, error.to_string()));
    let finding = Finding::new(Subject::cluster(), headline)
        .with_details(details)
        .in_situation(situation)
        .with_map("errors", errors)
        .with_optional_evidence("advice", cause.advice())
        .with_optional_evidence(
            "silent_voters",
            cause.is_tls_setup_failure().then(|| list_silent_voters(context)),
        );
    Some(finding)
}

fn build_missing_rights_finding(missing: &MissingRights<'_>) -> Finding {
    let rules = missing.rules();
    let headline = format!("Required commands refused by {}.", join_first(&missing.members, 3));
    let details = format!("There, {} lacks {}.", missing.describe_user(), rules.join(" "));
    let subject = Subject::nodes(&missing.members);
    Finding::new(subject, headline)
        .with_details(details)
        .in_situation("missing_permissions")
        .with_nodes("DENYING", missing.members.iter().copied())
        .with_word("ACL_LINE", missing.quoted_acl_line())
        .with_list("missing_rights", rules)
        .with_optional_evidence("error", missing.error())
        .with_evidence("acl", missing.acl_line())
}

fn build_missing_command_finding(label: String, error: &QueryError) -> Finding {
    let error = error.to_string();
    let headline = format!("Required command missing on {label}.");
    let details = format!("It is renamed, hidden by a proxy, or not in cluster mode ({error}).");
    Finding::new(Subject::nodes([label]), headline)
        .with_details(details)
        .in_situation("missing_command")
        .with_evidence("error", error)
}
