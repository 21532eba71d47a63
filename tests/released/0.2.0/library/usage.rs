//! The functions that 0.3.0 had removed do what they did.

use std::sync::Arc;

use redis_cluster_exporter::config::strip_newline;
use redis_cluster_exporter::exporter_metrics::{ExporterMetrics, OpenConnection};
use redis_cluster_exporter::model::finding::Severity;
use redis_cluster_exporter::model::info::Info;
use redis_cluster_exporter::model::service::{Action, Service, find_action};
use redis_cluster_exporter::model::time::{MonotonicTime, WallClock};
use redis_cluster_exporter::model::units;
use secrecy::ExposeSecret;

#[test]
fn values_are_read() {
    assert_eq!(strip_newline(&"word \n\r\n".into()).expose_secret(), "word \n");
    assert_eq!(units::severity::<_, Severity>(serde_json::json!("P2")).unwrap(), Severity::P2);
    assert!(units::severity::<_, Severity>(serde_json::json!("P4")).is_err());
    assert_eq!(Info::parse("# Server\r\ntcp_port:6379\r\n").get("tcp_port"), Some("6379"));
}

#[test]
fn commands_have_actions_and_actions_have_instructions() {
    let service = Service::find("elasticache").unwrap();
    for (command, action, name, instruction) in [
        ("CONFIG SET timeout 5", Action::ChangeSetting, "change_setting", service.change_setting),
        ("CONFIG SET maxmemory 1gb", Action::ChangeSize, "change_size", service.change_size),
        ("CLUSTER FAILOVER", Action::StartFailover, "start_failover", service.start_failover),
        ("ACL SETUSER monitor +info", Action::ChangeUser, "change_user", service.change_user),
        ("BGSAVE", Action::SaveData, "save_data", service.save_data),
        ("CLUSTER FAILOVER FORCE", Action::RepairCluster, "repair_cluster", service.repair_cluster),
    ] {
        assert_eq!(find_action(command), Some(action));
        assert_eq!((action.as_str(), service.instruction(action)), (name, instruction));
    }
    assert_eq!(find_action("INFO memory"), None);
}

#[test]
fn exporter_metrics_count() {
    let name: Arc<str> = "c".into();
    let metrics = Arc::new(ExporterMetrics::new([name.clone()], MonotonicTime::default()));
    let counters = metrics.cluster_counters(&name);
    (0..4).for_each(|_| counters.count_poll());
    (0..3).for_each(|_| counters.count_overrun());
    (0..2).for_each(|_| counters.count_panic());
    counters.count_connect();
    metrics.record_reload(false, MonotonicTime::default());
    metrics.set_restart_required(true);
    let _open: OpenConnection = metrics.count_connection();
    let text = metrics.encode(None, WallClock::default());
    for sample in [
        r#"polls_total{redis_cluster="c"} 4"#,
        r#"polls_overrun_total{redis_cluster="c"} 3"#,
        r#"polls_panicked_total{redis_cluster="c"} 2"#,
        r#"connects_total{redis_cluster="c"} 1"#,
        "exporter_config_last_reload_successful 0",
        "config_restart_required 1",
        "http_connections 1",
    ] {
        assert!(text.contains(&format!("{sample}\n")), "{sample} is not in\n{text}");
    }
}
