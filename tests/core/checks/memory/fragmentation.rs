//! Fragmented memory.

use rce_cluster::commands::CommandId;
use rce_cluster::model::finding::EvidenceValue;
use rce_output::status::render_cluster_page;

use crate::checks::check_groups::NODE_CHECKS;
use crate::checks::incidents::to_status;
use crate::checks::polls::{find_evidence, healthy, poll_once};
use crate::checks::timeline::Timeline;
use common::html_page::Page;
use common::scenario::{CheckedPoll, commands};
use common::simulated_cluster::Cluster;

fn with_fragmentation(ratio: &str, bytes: &str) -> Cluster {
    healthy().info("m1", "mem_fragmentation_ratio", ratio).info("m1", "mem_fragmentation_bytes", bytes)
}

#[test]
fn fragmented_memory_is_reported() {
    let outside = with_fragmentation("2.50", "300000000").info("m1", "rss_overhead_bytes", "290000000");
    let checked = poll_once(&outside);
    assert_eq!(checked.firing_of(&NODE_CHECKS), ["fragmentation_high", "fragmentation_elevated"]);

    let finding = checked.finding("fragmentation_high");
    assert_eq!(
        finding.headline,
        "10.0.0.1:6379 wastes 300.0 MB through fragmentation, with 200.0 MB in use."
    );
    let end = "and no defragmentation frees them. The ratio is 2.50 (more than 1.50).";
    assert!(finding.details.starts_with("290.0 MB are outside the allocator, "));
    assert!(finding.summary().ends_with(end), "{}", finding.summary());
    assert_eq!(*find_evidence(finding, "lost_limit"), EvidenceValue::Bytes(100_000_000));

    let inside = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "280000000");
    let remedy = "between objects: active defragmentation helps";
    assert_eq!(
        *find_evidence(poll_once(&inside).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );

    let blind = inside.info("m1", "allocator_frag_bytes", "0").info("m1", "allocator_active", "299000000");
    let remedy = "between objects; this build cannot defragment: fail over, then restart it";
    assert_eq!(
        *find_evidence(poll_once(&blind).finding("fragmentation_high"), "remedy"),
        EvidenceValue::from(remedy)
    );

    let split = with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "300000000");
    let libc = poll_once(&split.clone().info("m1", "mem_allocator", "libc"));
    assert_eq!(*find_evidence(libc.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));

    let running = poll_once(&split.info("m1", "active_defrag_running", "12"));
    let remedy = "between objects: active defragmentation is reducing it";
    assert_eq!(*find_evidence(running.finding("fragmentation_high"), "remedy"), EvidenceValue::from(remedy));

    let elevated = with_fragmentation("1.40", "110000000");
    assert_eq!(poll_once(&elevated).firing_of(&NODE_CHECKS), ["fragmentation_elevated"]);

    let empty = with_fragmentation("4.60", "15000000");
    assert_eq!(poll_once(&empty).firing_of(&NODE_CHECKS), [""; 0], "an empty node");

    let large = with_fragmentation("1.60", "150000000").info("m1", "used_memory", "1600000000");
    let large = large.info("m1", "maxmemory", "0");
    assert_eq!(poll_once(&large).firing_of(&NODE_CHECKS), [""; 0], "less than 10 % of the used memory");

    for busy in ["rdb_bgsave_in_progress", "aof_rewrite_in_progress", "slot_migration_fork_in_progress"] {
        let forking = with_fragmentation("2.50", "300000000").info("m1", busy, "1");
        assert_eq!(poll_once(&forking).firing_of(&NODE_CHECKS), [""; 0], "{busy}");
    }

    let saving = Cluster::healthy(1, 0).info("m1", "rdb_bgsave_in_progress", "1");
    assert!(poll_once(&saving).unknown("fragmentation_high").contains("child process"));
    assert!(poll_once(&saving).unknown("fragmentation_elevated").contains("child process"));
}

const CODE: &str = "fragmentation_high";

fn with_gaps() -> Cluster {
    with_fragmentation("2.50", "300000000").info("m1", "allocator_frag_bytes", "280000000")
}

#[track_caller]
fn assert_cause(checked: &CheckedPoll, words: &str, first_step: &str) {
    let details = &checked.finding(CODE).details;
    let steps = checked.shown_steps(CODE);
    assert!(details.contains(words), "{details}\n{steps:#?}");
    assert!(steps[0].starts_with(first_step), "{details}\n{steps:#?}");
    assert!(checked.firing().contains(&CODE));
}

/// Polls a node with gaps for three minutes. In each poll, defragmentation moves so many of 1,000 objects and closes so many bytes.
fn defragment(cluster: Cluster, hits: u64, closed: u64) -> CheckedPoll {
    let cluster = cluster.setting("m1", "activedefrag", "yes");
    let mut timeline = Timeline::new();

    let mut last = None;
    for poll in 1..=36 {
        let cluster = cluster
            .clone()
            .info("m1", "active_defrag_hits", &(9_000_000 + poll * hits).to_string())
            .info("m1", "active_defrag_misses", &(poll * (1000 - hits)).to_string())
            .info("m1", "allocator_frag_bytes", &(280_000_000 - poll * closed).to_string());
        last = Some(timeline.poll(&cluster, 1));
    }
    last.unwrap()
}

#[test]
fn details_name_the_place_of_the_memory_and_why_it_stays() {
    let lost = |field| with_fragmentation("2.50", "300000000").info("m1", field, "490000000");
    let with_scripts = |count| lost("rss_overhead_bytes").info("m1", "number_of_cached_scripts", count);
    let fallen = with_gaps().info("m1", "used_memory_peak", "480000000");
    let on = with_gaps().setting("m1", "activedefrag", "yes");
    let futile = on.clone().info("m1", "active_defrag_misses", "900000");
    let futile = futile.info("m1", "active_defrag_key_misses", "90000");

    for (cluster, words, first_step) in [
        (with_gaps(), "gaps between objects stay. Probably values were replaced", "Turn on"),
        (
            on.setting("m1", "active-defrag-ignore-bytes", "1000000000"),
            "below active-defrag-ignore-bytes (1.0 GB)",
            "Lower",
        ),
        (futile, "runs without effect", "Find the memory"),
        (
            with_gaps().refuse("m1", CommandId::ConfigGet, "NOPERM no permissions"),
            "is off, or its thresholds",
            "Change the setting",
        ),
        (with_gaps().info("m1", "mem_allocator", "libc"), "libc cannot defragment", "Check that"),
        (lost("allocator_rss_bytes"), "has not returned 490.0 MB of free pages", "Return"),
        (
            lost("allocator_rss_bytes").setting("m1", "jemalloc-bg-thread", "no"),
            "jemalloc-bg-thread is off",
            "Return",
        ),
        (
            with_scripts("0"),
            "outside the allocator, probably in transparent huge pages",
            "Read `AnonHugePages`",
        ),
        (
            with_scripts("3"),
            "outside the allocator, in scripts or transparent huge pages",
            "Read `AnonHugePages`",
        ),
        (
            fallen.clone().info("m1", "expired_keys", "9000000"),
            "MB, probably because keys expired.",
            "Turn on",
        ),
        (fallen.info("m1", "expired_keys", "9"), "fell from a peak of 480.0 MB.", "Turn on"),
        (lost("allocator_allocated"), "MB that the server does not count", "Find out what holds"),
        (with_fragmentation("2.50", "300000000"), "does not report whether", "Return"),
    ] {
        assert_cause(&poll_once(&cluster), words, first_step);
    }
}

#[test]
fn running_defragmentation_is_judged_by_its_last_minute() {
    let running = |percent| with_gaps().info("m1", "active_defrag_running", percent);

    assert_cause(
        &defragment(running("25"), 300, 1_000_000),
        "is closing 244.0 MB of gaps between objects at 200.0 kB/s",
        "Let",
    );
    assert_cause(&defragment(running("25"), 1, 0), "runs without effect", "Find the memory");
    assert_cause(&defragment(running("0"), 1, 0), "runs without effect", "Find the memory");
    assert_cause(&defragment(running("25"), 300, 0), "have not shrunk in", "Let");

    let slow = defragment(running("2"), 300, 1000);
    assert_cause(&slow, "runs with 2 % of the CPU time, but is too slow", "Give");
    let raise = "redis-cli -h 10.0.0.1 -p 6379 CONFIG SET active-defrag-cycle-min 25";
    let set_back = "timeout 5 redis-cli -h 10.0.0.1 -p 6379 -e CONFIG SET active-defrag-cycle-min 1";
    assert_eq!(commands(&slow, CODE), [raise, set_back]);
}

#[test]
fn saves_that_never_pause_are_the_cause_where_defragmentation_is_on() {
    let saving = Cluster::healthy(1, 0)
        .info("m1", "rdb_bgsave_in_progress", "1")
        .info("m1", "mem_fragmentation_ratio", "2.50")
        .info("m1", "mem_fragmentation_bytes", "300000000")
        .info("m1", "allocator_frag_bytes", "280000000");
    assert!(Timeline::new().poll(&saving, 36).findings(CODE).is_empty());

    let on = saving.setting("m1", "activedefrag", "yes");
    let mut timeline = Timeline::new();
    assert!(timeline.poll(&on, 20).findings(CODE).is_empty());
    assert_cause(&timeline.poll(&on, 16), "pauses while a child process saves", "Find out what starts");
}

#[test]
fn elevated_fragmentation_has_the_steps_of_its_cause_except_a_restart() {
    let gaps = with_fragmentation("1.40", "110000000").info("m1", "allocator_frag_bytes", "100000000");
    poll_once(&gaps).assert_steps("fragmentation_elevated", &["Turn on", "Set `activedefrag` to `no`"]);
    poll_once(&gaps.info("m1", "mem_allocator", "libc"))
        .assert_steps("fragmentation_elevated", &["Do nothing"]);
}

#[test]
fn free_pages_are_returned_to_the_host() {
    let kept = with_fragmentation("2.50", "300000000").info("m1", "allocator_rss_bytes", "290000000");
    let checked = poll_once(&kept.setting("m1", "jemalloc-bg-thread", "no"));
    checked.assert_steps(
        "fragmentation_high",
        &["Return the free memory pages", "Turn on the background thread"],
    );
}

/// The text of the section "Work that may remain" on the status page.
fn read_remaining_work(checked: &CheckedPoll) -> Option<String> {
    let page = Page::read(&render_cluster_page(&to_status(checked)));
    Some(page.id("remaining")?.text.clone())
}

#[test]
fn step_that_turns_defragmentation_off_stays_until_it_is_done() {
    // A P2 whose alert has fired, a P2 that ends within its hold, and a P3.
    for (ratio, polls) in [("2.50", 190), ("2.50", 6), ("1.40", 6)] {
        let fragmented = with_gaps().info("m1", "mem_fragmentation_ratio", ratio);
        let turn_on = |cluster: Cluster| cluster.setting("m1", "activedefrag", "yes");
        let mut timeline = Timeline::new();
        timeline.poll(&fragmented.clone().setting("m1", "activedefrag", "no"), polls);

        let working = timeline.poll(&turn_on(fragmented).info("m1", "active_defrag_running", "12"), 6);
        timeline.poll(&turn_on(healthy()), 2);
        timeline.restart(10);
        let finished = timeline.poll(&turn_on(healthy()), 80);
        for checked in [working, finished] {
            let work = read_remaining_work(&checked).unwrap_or_default();
            assert!(work.contains("CONFIG SET activedefrag no"), "{ratio} {polls}: {work}");
        }

        let turned_off = timeline.poll(&healthy().setting("m1", "activedefrag", "no"), 2);
        assert_eq!(read_remaining_work(&turned_off), None);
        assert_eq!(turned_off.0.incidents.len(), usize::from(polls > 6));
    }
}

#[test]
fn fragmentation_that_ends_without_defragmentation_leaves_no_work() {
    for ratio in ["2.50", "1.40"] {
        let turn_off = |cluster: Cluster| cluster.setting("m1", "activedefrag", "no");
        let mut timeline = Timeline::new();
        timeline.poll(&turn_off(with_gaps()).info("m1", "mem_fragmentation_ratio", ratio), 6);

        assert_eq!(read_remaining_work(&timeline.poll(&turn_off(healthy()), 2)), None);
    }
}
