//! Tests disks before a change of the topology. A server exits if it cannot write its `nodes.conf`, and loses the keys in its memory.
//!
//! The test syncs the file, and the server serves nobody meanwhile. So as few servers as possible get it.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};

use crate::connection::OPEN_CONNECTIONS;
use crate::error::{RepairError, Result};
use crate::session::Session;
use crate::terminal::Progress;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::reply::Reply;
use rce_cluster::model::sorting::Ordered;
use rce_operations::decision::Announcement;
use rce_operations::topology::plan::list_nodes;
use rce_operations::topology::writers::{DiskTests, is_serving_primary};

/// The command that tests a disk. It only returns an error if the server cannot write its `nodes.conf`.
pub(crate) const TEST_DISK: [&str; 2] = ["CLUSTER", "SAVECONFIG"];

/// A disk is slow if its test takes this long. The other disks of a cluster are then often slow, too.
pub(crate) const SLOW_TEST: Duration = Duration::from_secs(2);

/// Leaves out the servers that go on if they cannot write the file, as Valkey can since 9.1.
pub(crate) async fn leave_out_tolerant(session: &Session, servers: Vec<Target>) -> Vec<Target> {
    let reads = servers.iter().map(async |target| {
        session.connect(target).await?.read_setting("cluster-config-save-behavior").await
    });
    let behaviors: Vec<_> = stream::iter(reads).buffered(OPEN_CONNECTIONS).collect().await;

    let mut tested = Vec::new();
    for (target, behavior) in servers.into_iter().zip(behaviors) {
        if !matches!(behavior, Ok(Some(value)) if value == "best-effort") {
            tested.push(target);
        }
    }
    tested
}

/// Puts the test before the other commands of an announcement, and names what it does to the clients of these servers.
pub(crate) fn announce_test(
    mut announcement: Announcement,
    view: &ClusterView,
    servers: &[Target],
) -> Announcement {
    if servers.is_empty() {
        return announcement;
    }

    let command = TEST_DISK.join(" ");
    announcement.commands.insert(0, (Vec::from_iter(servers.iter().map(Target::to_string)), command.clone()));
    let primaries = Vec::from_iter(servers.iter().filter(|target| is_serving_primary(view, target)));
    let announcement = announcement.note(format!("{command} blocks a node until its disk has the file."));
    if primaries.is_empty() {
        return announcement;
    }

    announcement.caution(format!(
        "With a slow disk, that test stalls the clients of {}, and can cause a failover.",
        list_nodes(primaries)
    ))
}

/// Adds the test to the announcement of a plan, and names the primaries that get none.
pub(crate) fn announce_tests(
    announcement: Announcement,
    view: &ClusterView,
    tests: &DiskTests,
) -> Announcement {
    let announcement = announce_test(announcement, view, &tests.tested);
    if tests.spared.is_empty() {
        return announcement;
    }

    announcement.caution(format!(
        "A primary without that test exits if its disk is full, and its replica then takes over: {}.",
        list_nodes(&tests.spared)
    ))
}

/// Fails unless each of these servers can write its `nodes.conf`, or the person accepts the risk. The servers are tested one at a time,
/// so that slow disks never block several of them. Serving primaries come last, and a slow disk ends their tests, which is a risk.
/// Returns whether a disk was slow.
pub(crate) async fn test_disks(session: &Session, servers: &[Target]) -> Result<bool> {
    let is_serving = |target: &&Target| is_serving_primary(&session.view, target);
    let mut waiting = VecDeque::from_iter(servers.iter().ordered_by_key(is_serving));
    let mut progress = Progress::new(session.terminal);
    let mut has_slow_disk = false;

    while let Some(target) = waiting.pop_front() {
        let duration = test_disk(session, target).await?;
        let done = servers.len() - waiting.len();
        progress.advance(done as u64, servers.len() as u64, || "Testing the disks".to_owned());
        if duration < SLOW_TEST {
            continue;
        }

        has_slow_disk = true;
        let primaries = waiting.split_off(waiting.partition_point(|target| !is_serving(target)));
        if !primaries.is_empty() {
            session.terminal.accept_risk(format!(
                "The disk of {target} is slow, so these primaries get no test: {}. If their disks are full, they exit, and the cluster \
                 can stay down.",
                list_nodes(primaries)
            ))?;
        }
    }
    Ok(has_slow_disk)
}

/// Tests one server, and returns how long that took.
async fn test_disk(session: &Session, target: &Target) -> Result<Duration> {
    let mut start = Instant::now();
    let reply = match session.connect(target).await {
        Ok(mut server) => {
            // A slow login is no slow disk.
            start = Instant::now();
            server.call(&TEST_DISK).await
        }
        Err(error) => Err(error),
    };

    check_test(session, target, reply)?;
    Ok(start.elapsed())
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
