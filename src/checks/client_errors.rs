//! Some client keeps getting errors, but applications may not suffer: the errors were there from the exporter's first polls, are a
//! small share from a command that never worked, or are refused logins next to the usual traffic. See `trackers::requests`.
//!
//! A replica with a wrong password tries to log in every second. `replica_link_down` reports that.

use crate::checks::prelude::*;
use crate::model::requests::{Failure, Harm};

pub(super) static CHECK: Check = check! {
    code: "client_errors",
    severity: Severity::P3,
    hold: minutes(30),
    summary: "Client errors: some client keeps sending requests or logins that fail.",
    evaluate: |context| context.evaluate_nodes(evaluate_node).or_unknown(context.find_unjudged_errors()),
    sources: &[Source::Info("total_error_replies")],
    shares_steps_of: Some("requests_failing"),
};

fn evaluate_node<'a>(context: &Context<'a>, node: Node<'a>) -> CheckState {
    let trouble = context.requests(node).and_then(|requests| requests.trouble.as_ref());
    let has_waiting_replica = || context.view.followers(node.member.id).any(|replica| !replica.is_link_up());
    if trouble.is_some_and(|trouble| trouble.failure == Failure::Logins) && has_waiting_replica() {
        return Clear;
    }
    context.evaluate_requests(node, |harm| harm == Harm::Tolerated)
}
