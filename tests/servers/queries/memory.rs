//! How much memory a hostile node can make a query use.

use std::process::Command;
use std::time::Duration;

use common::fake_node::{FakeNode, Fault};
use common::node_client::{TestClient, cluster, kind};

/// Peak of resident memory, in KiB.
fn peak() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[test]
fn endless_replies_use_less_than_forty_megabytes() {
    let mut alone = Command::new(std::env::current_exe().unwrap());
    alone.args(["--ignored", "--exact", "queries::memory::endless_replies"]);

    let output = alone.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

#[tokio::test]
#[ignore = "reads the peak of its process: the test above runs it in one of its own"]
async fn endless_replies() {
    let node = FakeNode::healthy().spawn().await;
    TestClient::new(node.target()).query().await;

    for fault in [
        Fault::EndlessBulk,
        Fault::LongText,
        Fault::EndlessLine,
        Fault::EndlessErrorCodes,
        Fault::MillionElements,
        Fault::Nesting,
    ] {
        let before = peak();
        let node = FakeNode::healthy().fault(fault).spawn().await;
        let timeout = Duration::from_secs(if fault == Fault::EndlessErrorCodes { 2 } else { 20 });
        let replies = TestClient::with_timeout(cluster(), node.target(), timeout).query().await;

        assert_ne!(kind(&replies), "none");
        let grown = peak() - before;
        println!("{fault:?}: {grown} KiB, {}", replies.error.unwrap());
        assert!(grown < 40 << 10, "{fault:?} used {grown} KiB");
    }
}
