//! The pager of the demo: prints each notification that Alertmanager sends to its webhook.
//!
//! `page_printer ADDRESS` serves `/p1`, `/p2` and `/p3`, one for each receiver of `alerts/alertmanager.example.yml`.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    clippy::print_stdout,
    reason = "a stand-in of the demo: it prints the time, and ends where it cannot work"
)]

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdout};
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use serde_json::Value;

/// Whether each alert fires, by fingerprint. Alertmanager repeats the whole group whenever one of its alerts changes.
type AlertStates = Arc<Mutex<BTreeMap<String, bool>>>;

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let address = std::env::args().nth(1).expect("an address to listen on");
    let listener = tokio::net::TcpListener::bind(address).await.expect("the address is free");
    let routes =
        Router::new().route("/{receiver}", post(print_notification)).with_state(AlertStates::default());
    axum::serve(listener, routes).await.expect("it serves");
}

async fn print_notification(State(states): State<AlertStates>, body: Bytes) -> StatusCode {
    let Ok(notification) = serde_json::from_slice::<Value>(&body) else { return StatusCode::BAD_REQUEST };

    let mut states = states.lock().expect("no panic while it is held");
    let mut new = Vec::new();
    let mut resolved = Vec::new();
    for alert in notification["alerts"].as_array().into_iter().flatten() {
        let is_firing = alert["status"] == "firing";
        let was_firing = states.insert(alert["fingerprint"].to_string(), is_firing).unwrap_or(false);
        if is_firing && !was_firing {
            new.push(alert);
        } else if was_firing && !is_firing {
            resolved.push(alert);
        }
    }

    print(&new, true);
    print(&resolved, false);
    StatusCode::OK
}

/// Prints the worst of these alerts, and how many more there are.
fn print(alerts: &[&Value], firing: bool) {
    let worst = alerts.iter().find(|alert| alert["annotations"]["worst"] == "true");
    let Some(alert) = worst.or(alerts.first()) else { return };
    let more = if alerts.len() > 1 { format!(" (and {} more)", alerts.len() - 1) } else { String::new() };

    let text = |kind: &str, name: &str| alert[kind][name].as_str().unwrap_or_default().to_owned();
    let priority = text("labels", "priority");
    let name = text("labels", "alertname");
    let verb = match (firing, &*priority) {
        (false, _) => "resolved",
        (true, "P1") => "PAGE",
        (true, "P2") => "within the hour",
        (true, _) => "ticket",
    };

    // On a terminal, the line has a colour and overwrites the status line, which the demo prints every second.
    let is_terminal = stdout().is_terminal();
    let (line, end) = match (is_terminal, firing, &*priority) {
        (false, ..) => ("", ""),
        (_, false, _) => ("\r\x1b[K\x1b[32m", "\x1b[0m"),
        (_, true, "P1") => ("\r\x1b[K\x1b[1;31m", "\x1b[0m"),
        (_, true, _) => ("\r\x1b[K\x1b[33m", "\x1b[0m"),
    };

    let second_of_day =
        SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs()) % 86400;
    let hour = second_of_day / 3600;
    let minute = second_of_day / 60 % 60;
    let second = second_of_day % 60;

    let summary = text("annotations", "summary");
    println!("{line}{hour:02}:{minute:02}:{second:02} UTC  {verb}: {priority} {name}: {summary}{more}{end}");
    if firing {
        println!("    {}", text("annotations", "description"));
        println!("    {}", text("annotations", "runbook_url"));
    }
}
