//! The items of `poll` and `poll_result` that 0.3.0 had removed.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use redis_cluster_exporter::*;

const _: u32 = poll::PERMIT_TIMEOUT_DIVISOR;
const _: () = { fn f(a: *const poll_result::OtherClusterIds) { let _: *const [(Arc<str>, Arc<BTreeSet<model::cluster_nodes::NodeId>>)] = a; } };
const _: () = { fn f(a: &poll_result::AnalysisSettings, b: model::cluster_view::ClusterView, c: &mut history::History, d: &poll_result::OtherClusterIds) -> poll_result::PollResult { poll_result::run_checks(a, b, c, d) } };
const _: () = { fn f(a: &poll_result::AnalysisSettings, b: &[commands::Replies], c: Option<&model::cluster_view::ClusterSeeds>, d: &mut parse::ParseCache, e: Option<&model::cluster_view::ClusterView>, g: model::time::MonotonicTime, h: Duration) -> model::cluster_view::ClusterView { poll_result::view_from_replies(a, b, c, d, e, g, h) } };

#[test]
fn view_is_built_and_checked_in_two_steps() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.2.0/capture");
    let replies: Vec<_> = capture::read(&directory).unwrap().into_iter().map(|(_, replies)| replies).collect();
    let (settings, mut history) = (poll_result::AnalysisSettings::default(), history::History::default());
    let (at, took) = (replies[0].queried_at, Duration::from_millis(7));
    let view = poll_result::view_from_replies(&settings, &replies, None, &mut history.parse_cache, None, at, took);
    let other = [("other".into(), Arc::new(BTreeSet::from([view.members[0].id])))];
    let result = poll_result::run_checks(&settings, view, &mut history, &other);
    assert_eq!((result.view.polled_at, result.view.members.len()), (at, 3));
    for code in ["slots_uncovered", "clusters_merged"] {
        assert!(result.check_results.iter().any(|it| it.check.code == code && !it.state.findings().is_empty()), "{code}");
    }
}
