//! Tests disks before a change of the topology. A server exits if it cannot write its `nodes.conf`, and loses the keys in its memory.

use futures_util::{StreamExt, stream};

use crate::connection::OPEN_CONNECTIONS;
use crate::error::{RepairError, Result};
use crate::session::Session;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::reply::Reply;

/// The command that tests a disk. It only returns an error if the server cannot write its `nodes.conf`.
pub(crate) const TEST_DISK: [&str; 2] = ["CLUSTER", "SAVECONFIG"];

/// Fails unless each of these servers can write its `nodes.conf`, or the person accepts the risk.
pub(crate) async fn test_disks(session: &Session, servers: &[Target]) -> Result<()> {
    let tests = servers.iter().map(async |target| session.connect(target).await?.call(&TEST_DISK).await);
    let replies: Vec<_> = stream::iter(tests).buffered(OPEN_CONNECTIONS).collect().await;
    for (target, reply) in servers.iter().zip(replies) {
        check_test(session, target, reply)?;
    }
    Ok(())
}

/// Fails if the reply to [`TEST_DISK`] shows that a server would exit, unless the person accepts the risk.
pub(crate) fn check_test(session: &Session, target: &Target, reply: Result<Reply>) -> Result<()> {
    let obstacle = match reply {
        Err(error) if error.is_unavailable() && has_failed_to_save(&session.view, target) => {
            "refuses the test of its disk. Its last save has failed, so it may".to_owned()
        }
        Err(error) if error.is_unavailable() => return Ok(()),
        Err(RepairError::ErrorReply { code, text, .. }) if code == "ERR" => {
            format!("cannot save its nodes.conf ({text}), so it would")
        }
        // A server that has stopped since the poll, or is busy, must not block the repair of the others.
        Ok(_) | Err(RepairError::NoReply { .. } | RepairError::ErrorReply { .. }) => return Ok(()),
        Err(error) => return Err(error),
    };
    session.terminal.accept_risk(format!(
        "{target} {obstacle} exit when the topology changes, and lose the keys in its memory. Repair its disk first."
    ))
}

fn has_failed_to_save(view: &ClusterView, target: &Target) -> bool {
    view.members.iter().any(|node| node.replies_at() == Some(target) && node.has_failed_to_save())
        || view.non_members.iter().any(|node| node.target == *target && node.has_failed_to_save)
}
