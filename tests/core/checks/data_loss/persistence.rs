//! Nodes that cannot save their data.

use std::sync::Arc;
use std::time::Duration;

use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::commands::{CommandId, Replies};
use rce_cluster::model::finding::EvidenceValue;
use rce_cluster::model::reply::Reply;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::polls::{POLL, find_evidence, healthy, poll_all_with, poll_once, setup};
use common::scenario::{Analyzer, analyze};
use common::simulated_cluster::{Cluster, Link, Server};

#[test]
fn failed_persistence_is_reported() {
    let failed = healthy().info("m1", "rdb_last_bgsave_status", "err");

    let checked = poll_once(&failed);

    assert_eq!(checked.firing_of(&NODE_CHECKS), ["persistence_failing"]);
    let finding = checked.finding("persistence_failing");
    assert_eq!(
        finding.summary(),
        "Persistence failing on 10.0.0.1:6379: it refuses writes (MISCONF). The last RDB save failed."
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
    assert!(finding.summary().starts_with(
        "Persistence failing on 10.0.0.1:6379: it refuses writes (MISCONF). The last AOF write and the last AOF rewrite failed"
    ));

    let saving = poll_once(&healthy().info("m1", "rdb_bgsave_in_progress", "1"));
    assert!(saving.is_clear("persistence_failing"), "a save is in progress");

    // The first node reports the status of neither kind of file.
    let cut = |_: &Cluster, replies: &mut Vec<Replies>| {
        let info =
            replies[0].command_replies.iter_mut().find(|answer| answer.command == CommandId::Info).unwrap();
        let Reply::Bulk(text) = &*info.reply else { panic!("INFO is text") };
        let text =
            String::from_utf8(text.clone()).unwrap().replace("rdb_last_", "x_").replace("aof_last_", "x_");
        info.reply = Arc::new(Reply::Bulk(text.into_bytes()));
    };

    let on_one_node = poll_all_with(&setup(), &[healthy()], &cut);
    assert!(on_one_node.is_clear("persistence_failing"), "the other nodes decide");

    let on_all_nodes = poll_all_with(&setup(), &[Cluster::healthy(1, 0)], &cut);
    let reason = on_all_nodes.not_applicable("persistence_failing");
    assert!(reason.ends_with("does not report rdb_last_bgsave_status in INFO"));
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

const CODE: &str = "persistence_failing";

fn saving_for(seconds: &str, previous: &str) -> Cluster {
    let cluster = healthy().info("m1", "rdb_bgsave_in_progress", "1");
    let cluster = cluster.info("m1", "rdb_current_bgsave_time_sec", seconds);
    cluster.info("m1", "rdb_last_bgsave_time_sec", previous)
}

#[test]
fn save_or_rewrite_that_runs_far_longer_than_usual_is_reported() {
    let hung = poll_once(&saving_for("1468800", "11"));

    let summary = &hung.finding(CODE).summary();
    assert!(
        summary.contains("its background save hangs, and has run for 17.0 d. The previous one took 11 s."),
        "{summary}"
    );
    hung.assert_steps(CODE, &["Find the child", "End that child", "Save `10.0.0.1:6379`"]);

    let rewrite = healthy().info("r1", "aof_rewrite_in_progress", "1");
    let rewrite = rewrite.info("r1", "aof_current_rewrite_time_sec", "1300");
    poll_once(&rewrite).assert_steps(CODE, &["Find the child", "End that child", "Rewrite the AOF"]);

    let hung_again = poll_once(&saving_for("20000", "1468800"));
    assert_eq!(hung_again.findings(CODE).len(), 1, "the previous one hung, too");

    let large = saving_for("1300", "0").info("m1", "used_memory", "90000000000");
    for usual in [saving_for("1100", "11"), saving_for("2000", "900"), large] {
        assert!(poll_once(&usual).is_clear(CODE));
    }
}

#[test]
fn child_that_still_writes_keys_is_not_ended() {
    let writing = saving_for("1300", "11").info("m1", "current_save_keys_total", "1000");
    let writing = writing.info("m1", "current_save_keys_processed", "400");

    let slow = poll_once(&writing);

    let summary = &slow.finding(CODE).summary();
    assert!(summary.contains("is too slow, and has run for 22 min. It has written 40 % of the keys"));
    slow.assert_steps(CODE, &["Find out what", "Let the child process finish"]);

    let without_progress = poll_once(&writing.info("m1", "current_cow_size_age", "1200"));
    assert_eq!(without_progress.finding(CODE).situation, "save_hangs");
}

#[test]
fn long_save_is_a_full_sync_only_if_a_replica_of_the_node_reports_one() {
    let long = saving_for("5000", "11");
    assert!(analyze(&long.clone().link("r1", Link::Syncing)).is_clear(CODE));
    assert_eq!(analyze(&long.link("r2", Link::Syncing)).findings(CODE).len(), 1);
}

#[test]
fn child_that_sends_slots_is_no_save() {
    let limit = |mut setup: AnalysisSettings| {
        setup.limits.save_duration_seconds = 15.0;
        setup
    };

    let count = |cluster: Cluster, source| {
        let cluster =
            cluster.server(Server::Redis84).atomic(source, "m3", 6000..=6009, "send-bulk-and-stream");
        poll_all_with(&limit(setup()), &[cluster], &|_, _| ()).findings(CODE).len()
    };

    // The migration began a minute ago.
    assert_eq!(count(saving_for("59", "1"), "m1"), 0);
    assert_eq!(count(saving_for("59", "1"), "m2"), 1, "another node sends the slots");
    assert_eq!(count(saving_for("300", "1"), "m1"), 1, "the migration waits for this save");
}
