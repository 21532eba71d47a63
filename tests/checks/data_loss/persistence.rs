//! Nodes that cannot save their data.

use std::sync::Arc;
use std::time::Duration;

use redis_cluster_exporter::commands::{CommandId, Replies};
use redis_cluster_exporter::model::finding::EvidenceValue;
use redis_cluster_exporter::model::reply::Reply;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{POLL, find_evidence, healthy, poll_all_with, poll_once, setup};
use crate::common::scenario::{Analyzer, analyze};
use crate::common::simulated_cluster::Cluster;

#[test]
fn failed_persistence_is_reported() {
    let failed = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let checked = poll_once(&failed);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["persistence_failing"]);
    let finding = checked.finding("persistence_failing");
    assert_eq!(
        finding.summary,
        "Persistence failing on 10.0.0.1:6379: the last RDB save failed, so it refuses writes (MISCONF)."
    );
    assert_eq!(*find_evidence(finding, "failed"), EvidenceValue::List(vec![EvidenceValue::from("RDB save")]));
    let tolerant = poll_once(&failed.setting("m1", "stop-writes-on-bgsave-error", "no"));
    assert_eq!(
        *find_evidence(tolerant.finding("persistence_failing"), "refuses_writes"),
        EvidenceValue::Flag(false)
    );
    let replica = poll_once(&healthy().info("r1", "rdb_last_bgsave_status", "err"));
    assert_eq!(
        *find_evidence(replica.finding("persistence_failing"), "refuses_writes"),
        EvidenceValue::Flag(false)
    );

    let aof = healthy().info("m1", "aof_last_write_status", "err");
    assert!(poll_once(&aof).is_clear("persistence_failing"), "the AOF is off");
    let checked =
        poll_once(&aof.info("m1", "aof_enabled", "1").info("m1", "aof_last_bgrewrite_status", "err"));
    let finding = checked.finding("persistence_failing");
    assert!(finding.summary.starts_with(
        "Persistence failing on 10.0.0.1:6379: the last AOF write and the last AOF rewrite failed"
    ));
    let saving = poll_once(&healthy().info("m1", "rdb_bgsave_in_progress", "1"));
    assert!(saving.is_clear("persistence_failing"), "a save is in progress");
    let cut = |_: &Cluster, replies: &mut Vec<Replies>| {
        let info =
            replies[0].command_replies.iter_mut().find(|answer| answer.command == CommandId::Info).unwrap();
        let Reply::Bulk(text) = &*info.reply else { panic!("INFO is text") };
        let text =
            String::from_utf8(text.clone()).unwrap().replace("rdb_last_", "x_").replace("aof_last_", "x_");
        info.reply = Arc::new(Reply::Bulk(text.into_bytes()));
    };
    poll_all_with(&setup(), &[Cluster::healthy(1, 0)], &cut).unknown("persistence_failing");
}

#[test]
fn failed_save_does_not_matter_without_persistence() {
    let failed = |save: &str, aof: &str| {
        let cluster = healthy().info("m1", "rdb_last_bgsave_status", "err").info("m1", "aof_enabled", aof);
        analyze(&cluster.setting("m1", "save", save))
    };
    // Nothing is meant to be saved, or the AOF is fine. The save may have been a backup of today.
    for aof in ["0", "1"] {
        assert!(failed("", aof).unknown("persistence_failing").ends_with("has not seen when"));
    }
    assert_eq!(failed("3600 1", "0").findings("persistence_failing").len(), 1);
    let backup =
        |status: &str| healthy().setting("m1", "save", "").info("m1", "rdb_last_bgsave_status", status);
    let mut watch = Analyzer::new();
    watch.poll(&backup("ok"));
    let day = Duration::from_secs(86_400);
    assert_eq!(watch.poll(&backup("err").later(POLL)).findings("persistence_failing").len(), 1, "a backup");
    assert!(watch.poll(&backup("err").later(POLL + day)).is_clear("persistence_failing"), "a day ago");
    let unknown = healthy().info("m1", "rdb_last_bgsave_status", "err");
    let unknown = unknown.refuse("m1", CommandId::ConfigGet, "NOPERM no permissions");
    assert_eq!(analyze(&unknown).findings("persistence_failing").len(), 1, "save points are not known");
}
