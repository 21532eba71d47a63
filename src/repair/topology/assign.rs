//! The operation `assign`.

use super::census::take_census;
use super::plans::{find_absent, run_plan};
use super::servers::read_server;
use crate::error::Result;
use crate::session::Session;
use rce_cluster::model::server_version::Feature;
use rce_operations::arguments::Assign;
use rce_operations::nodes::parse_target;
use rce_operations::server_state::Reliance;
use rce_operations::topology::assign::{Request, decide, decide_alone};

const FAILURE: &str = "Not all nodes accept the new owner. Compare CLUSTER NODES on them.";

pub(crate) async fn run(session: &mut Session, arguments: &Assign) -> Result<()> {
    let is_dissolved = session.view.members.len() <= 1 && arguments.from.is_none();
    if is_dissolved && let Some(target) = arguments.to.as_deref().and_then(parse_target) {
        let info = session.wait_for_server(&target, true).await?.read_info().await?;
        let has_ranges = Feature::SlotRanges.is_in(&info) != Some(false);
        if read_server(session, &target).await?.rows.len() == 1 {
            let decide = async |session: &Session| {
                Ok(decide_alone(&read_server(session, &target).await?, &arguments.slots, has_ranges))
            };
            return run_plan(session, FAILURE, Reliance::RoleAndKeys, decide).await;
        }
    }

    let mut request =
        Request { slots: arguments.slots.clone(), is_gone: arguments.owner_is_gone, ..Request::default() };
    if let Some(name) = &arguments.to {
        request.to = Some(session.wait_for_node(name).await?);
    }
    if let Some(name) = &arguments.from {
        request.from = match find_absent(session, name).await {
            Ok(id) => Some(id),
            // An earlier run may have assigned the slots and made the cluster forget the old owner. That is no error if all slots are
            // served.
            Err(_) if arguments.slots.difference(&session.view.coverage.covered).is_empty() => None,
            Err(error) => return Err(error),
        };
    }

    let decide = async |session: &Session| {
        let heir = request.to.and_then(|id| session.view.member(id));
        let is_given = heir.is_some_and(|heir| request.slots.difference(&heir.slots).is_empty());
        let census = take_census(session, |node| !is_given && Some(node.id) != request.from).await?;
        Ok(decide(&session.view, &request, &census))
    };
    run_plan(session, FAILURE, Reliance::RoleAndKeys, decide).await
}
