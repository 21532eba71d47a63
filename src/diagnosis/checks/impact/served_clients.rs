//! Whether a text may state that clients are served. An owner for each slot is not enough: it may refuse or fail their requests.

use super::client_delays::find_client_delays;
use crate::checks::prelude::*;

/// Share of its requests that a node may fail, and still count as serving.
const MAX_FAILED_SHARE: f64 = 0.05;

/// Whether all slots have an owner that serves its clients.
pub(in crate::checks) fn are_clients_served(context: &Context<'_>) -> bool {
    context.view.coverage.count_uncovered() == 0
        && !find_client_delays(context.view, context.history).may_cause_timeouts()
        && context.view.owners().all(|owner| is_serving_clients(context, owner))
}

/// Whether a node replies, and nothing shows that its requests fail, hang, time out or stay away.
pub(in crate::checks) fn is_serving_clients(context: &Context<'_>, node: &Member) -> bool {
    let Some(index) = context.view.index_of(node.id) else { return false };
    let signs = context.history.signs.get(index).copied().unwrap_or_else(|| context.view.find_signs(node));
    if signs.may_block_clients() || signs.turns_clients_away {
        return false;
    }

    if context.history.loads.get(index).is_some_and(|load| load.delays.may_cause_timeouts()) {
        return false;
    }

    let Some(requests) = context.history.requests.get(index) else { return true };
    if requests.loses_requests || requests.stop.is_some() || requests.redirects.is_some() {
        return false;
    }

    requests
        .recent
        .as_ref()
        .is_none_or(|rates| rates.failed() <= MAX_FAILED_SHARE * (rates.failed() + rates.successful))
}
