//! Why nodes and seeds could not be queried.

use crate::checks::prelude::*;
use rce_cluster::model::errors::{ErrorCause, QueryError};

/// The errors of the members and seeds that could not be queried, each with its label and its cause.
pub(super) fn list_query_errors<'a>(
    context: &Context<'a>,
) -> impl Iterator<Item = (String, &'a QueryError, ErrorCause)> {
    let members = context.view.members.iter().filter_map(|member| {
        let (error, cause) = member.query_error().zip(member.error_cause())?;
        Some((member.to_string(), error, cause))
    });
    let seeds = context.view.failed_seeds.iter();
    members.chain(seeds.map(|seed| (seed.target.to_string(), &seed.error, seed.cause)))
}

/// Whether the exporter is locked out: most of the nodes that could not be queried reject its login. While no node of the cluster is
/// known, one seed that rejects it is enough.
pub(super) fn is_locked_out(context: &Context<'_>) -> bool {
    let causes = context.view.members.iter().filter_map(Member::error_cause);
    let rejecting = causes.clone().filter(|cause| cause.is_login_failure()).count();
    rejecting * 2 > causes.count()
        || context.view.failed_seeds.iter().any(|seed| seed.cause.is_login_failure())
}

/// Whether the seeds are wrong: no node is known, and at least half of the failed seeds lead to a server that is no cluster node. With
/// fewer, the cluster may be down instead.
pub(super) fn has_wrong_seeds(context: &Context<'_>) -> bool {
    let seeds = &context.view.failed_seeds;
    let wrong = seeds.iter().filter(|seed| seed.cause.describe_wrong_server().is_some()).count();
    wrong > 0 && wrong * 2 >= seeds.len()
}
