//! Protects servers whose last save has failed. A server exits if it cannot write its `nodes.conf`, and loses the keys in its memory.

use crate::error::{RepairError, Result};
use crate::session::Session;
use rce_cluster::model::address::Target;

/// The command that tests a disk. It only returns an error if the server cannot write its `nodes.conf`.
pub(crate) const TEST_DISK: [&str; 2] = ["CLUSTER", "SAVECONFIG"];

/// Fails unless each of these servers can write its `nodes.conf`, or the person accepts the risk.
pub(crate) async fn test_disks(session: &Session, servers: &[Target]) -> Result<()> {
    for target in servers {
        let reply = match session.connect(target).await {
            Ok(mut server) => server.call(&TEST_DISK).await,
            Err(error) => Err(error),
        };

        let obstacle = match reply {
            Err(RepairError::ErrorReply { text, .. }) => {
                format!("cannot save its nodes.conf ({text}), so it would")
            }
            Err(RepairError::Denied { .. }) => {
                "denies the test of its disk. Its last save has failed, so it may".to_owned()
            }
            // A server that has stopped since the poll must not block the repair of the others.
            Ok(_) | Err(RepairError::NoReply { .. }) => continue,
            Err(error) => return Err(error),
        };
        session.terminal.accept_risk(format!(
            "{target} {obstacle} exit when the topology changes, and lose the keys in its memory. Repair its disk first."
        ))?;
    }
    Ok(())
}

/// Fails if the last save of a server has failed, unless the person accepts the risk. This comes before its keys in the slots of other
/// shards are read. That makes its `nodes.conf` grow, so a test with the present file would prove too little.
pub(crate) fn require_working_disk(session: &Session, target: &Target) -> Result<()> {
    let mut members = session.view.members.iter();
    if !members.any(|node| node.replies_at() == Some(target) && node.has_failed_to_save()) {
        return Ok(());
    }

    session.terminal.accept_risk(format!(
        "{target} has keys outside the slots of its shard. Reading them makes it write its nodes.conf, and it exits if it cannot. \
         Its last save has failed, so repair its disk first."
    ))
}
