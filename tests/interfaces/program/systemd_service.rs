//! The program as a systemd service: notifications, and the limit of open files.
//!
//! The environment of a process cannot be changed safely from within. Each test therefore runs this test program again,
//! with a socket of the test in `NOTIFY_SOCKET`.

use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use common::exporter::await_written_log;
use common::real_servers::{end, signal};
use common::web::{self, HOUR};
use rce_daemon::http::{Clusters, ServedCluster};
use rce_daemon::systemd::SystemdNotifier;
use tokio::sync::watch;
use tokio::time::sleep;

/// Plays the service: no result yet, a reload that must not be reported yet, the first result, a reload, a stalled poll
/// loop, the end.
#[tokio::test]
#[ignore = "run by the other tests, with a socket in its environment"]
async fn the_service() {
    let (results, receiver) = watch::channel(None);
    let clusters: Clusters =
        Arc::new(ArcSwap::from_pointee(vec![ServedCluster::new("a".into(), HOUR, receiver)]));
    let service = SystemdNotifier::default();
    let served = Arc::clone(&clusters);

    let events = async {
        service.notify_reloading();
        service.notify_reloaded();
        sleep(Duration::from_millis(300)).await;
        results.send_replace(Some(web::result("a", web::now())));
        sleep(Duration::from_millis(600)).await;
        service.notify_reloading();
        service.notify_reloaded();
        served.store(Arc::new(vec![web::stalled("a")]));
        sleep(Duration::from_millis(600)).await;
    };

    service.notify_until(clusters, events).await;
}

fn run_service(socket: &std::path::Path, has_watchdog: bool) -> Child {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--ignored", "--exact", "program::systemd_service::the_service"]).stdout(Stdio::null());
    command.env("NOTIFY_SOCKET", socket).env_remove("WATCHDOG_PID").env_remove("WATCHDOG_USEC");
    if has_watchdog {
        command.env("WATCHDOG_USEC", "200000");
    }
    command.spawn().unwrap()
}

/// All notifications of the service until it ends, one line each.
fn received_messages(has_watchdog: bool) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    let mut child = run_service(&path, has_watchdog);
    assert!(child.wait().unwrap().success());

    socket.set_nonblocking(true).unwrap();
    let mut lines = Vec::new();
    let mut buffer = [0; 256];
    while let Ok(size) = socket.recv(&mut buffer) {
        lines.extend(std::str::from_utf8(&buffer[..size]).unwrap().lines().map(str::to_owned));
    }
    lines
}

#[test]
fn ready_reload_and_stop_are_reported_in_order() {
    let mut lines = received_messages(false);
    assert!(lines.get(2).is_some_and(|line| line.starts_with("MONOTONIC_USEC=")), "{lines:?}");
    lines.remove(2);
    assert_eq!(lines, ["READY=1", "RELOADING=1", "READY=1", "STOPPING=1"]);
}

#[test]
fn watchdog_messages_stop_when_a_poll_loop_stalls() {
    let lines = received_messages(true);

    let stalled = lines.iter().rposition(|line| line == "READY=1").unwrap();
    let (running, after_stall) = lines.split_at(stalled);
    let watchdog_messages = |lines: &[String]| lines.iter().filter(|line| *line == "WATCHDOG=1").count();
    assert!(watchdog_messages(running) >= 2, "{lines:?}");
    // The poll loop stalls right after the second READY=1.
    assert_eq!(watchdog_messages(after_stall), 0, "{lines:?}");
}

/// The program raises its soft limit to the hard limit. Shells set 1024 as the soft limit, often with a much higher hard
/// limit.
#[test]
fn limit_of_open_files_is_raised() {
    let limited = "ulimit -Sn 300 && ulimit -Hn 900 && exec \"$0\" \"$@\"";
    let mut command = Command::new("sh");
    command.args(["-c", limited, env!("CARGO_BIN_EXE_redis-cluster-exporter")]);
    command.args(["--web.listen-address", "127.0.0.1:0", "127.0.0.1:1"]).stderr(Stdio::null());
    let mut exporter = command.spawn().unwrap();

    let limits = || {
        let text = std::fs::read_to_string(format!("/proc/{}/limits", exporter.id())).unwrap();
        let line = text.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap().to_owned();
        line.split_whitespace().take(2).map(|word| word.parse().unwrap()).collect::<Vec<u64>>()
    };
    let until = Instant::now() + Duration::from_secs(20);
    while limits() != [900, 900] && Instant::now() < until {
        std::thread::sleep(Duration::from_millis(10));
    }

    let raised = limits();
    exporter.kill().unwrap();
    exporter.wait().unwrap();

    assert_eq!(raised, [900, 900]);
}

#[test]
fn failed_reload_is_an_error_in_the_journal_and_the_status() {
    let folder = tempfile::tempdir().unwrap();
    let [file, log, socket] = ["config.yaml", "log", "notify"].map(|name| folder.path().join(name));
    std::fs::write(&file, "clusters: [{ name: a, seeds: ['127.0.0.1:1'] }]").unwrap();
    let journal = std::fs::File::create(&log).unwrap();
    let systemd = UnixDatagram::bind(&socket).unwrap();
    let metadata = journal.metadata().unwrap();
    let stream = format!("{}:{}", metadata.dev(), metadata.ino());

    let mut command = Command::new(env!("CARGO_BIN_EXE_redis-cluster-exporter"));
    command.args(["--web.listen-address", "127.0.0.1:0", "--config.file"]).arg(&file).stderr(journal);
    let mut exporter = command.env("JOURNAL_STREAM", stream).env("NOTIFY_SOCKET", socket).spawn().unwrap();
    systemd.set_read_timeout(Some(Duration::from_secs(60))).unwrap();

    let receive = |beginning: &str| loop {
        let mut buffer = [0; 1024];
        let size = systemd.recv(&mut buffer).ok()?;
        let text = String::from_utf8_lossy(&buffer[..size]).into_owned();
        if text.starts_with(beginning) {
            return Some(text);
        }
    };
    receive("READY=1");

    std::fs::write(&file, "pol: {}").unwrap();
    signal(exporter.id(), "HUP");
    let status = receive("STATUS=");
    await_written_log(exporter.id());
    end(&mut exporter);

    let status = status.expect("a status");
    assert!(status.contains("reload has failed"), "{status:?}");
    assert!(status.contains("pol"), "{status:?}");

    let log = std::fs::read_to_string(log).unwrap();
    assert!(log.starts_with("<6>ts="), "{log}");
    assert!(log.lines().any(|it| it.starts_with("<3>") && it.contains("not reloaded")), "{log}");
}
