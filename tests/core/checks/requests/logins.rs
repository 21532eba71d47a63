//! Refused logins: a locked-out application, or a forgotten client.

use super::traffic::Each::{self, Failed, Ok, Rejected};
use super::{Traffic, USUAL, change, describe, priority, usual_and, worst_priority};
use common::simulated_cluster::Link;

const FORGOTTEN: Each = Failed("auth", "WRONGPASS", 2.0);

#[test]
fn application_whose_user_is_deleted_pages() {
    for logins in [100.0, 0.2] {
        let mut traffic = Traffic::after(&USUAL, 5);
        traffic.set("m1", "connected_clients", "2");

        let checked = traffic.poll(&[Failed("hello", "WRONGPASS", logins)], 30);

        assert_eq!(priority(&checked), "P1", "{logins}");
        assert!(describe(&checked).1.starts_with("Applications are locked out on 10.0.0.1:6379 ("));
        assert_eq!(checked.is_due("commands_refused"), Some(true));
    }
}

#[test]
fn application_that_also_tries_a_replica_stays_locked_out() {
    let refused = [Failed("auth", "WRONGPASS", 5.0)];
    let mut traffic = Traffic::after(&USUAL, 20);
    traffic.set("m1", "connected_clients", "2");

    for poll in 0..40 {
        traffic.count_on("r1", &refused);
        let checked = traffic.poll(&refused, 1);
        if poll >= 4 {
            assert_eq!(checked.findings("commands_refused").len(), 1, "poll {poll}");
        }
    }
}

#[test]
fn requests_without_a_login_page_if_they_replace_the_others() {
    let refused = Rejected("get", "NOAUTH", 100.0);
    assert_eq!(priority(&change(&USUAL, &[refused])), "P1");
    assert_eq!(priority(&change(&USUAL, &usual_and(&[refused]))), "P3");
}

#[test]
fn disabled_user_is_urgent_while_old_connections_still_work() {
    let checked = change(&usual_and(&[Ok("auth", 2.0)]), &usual_and(&[FORGOTTEN]));
    assert_eq!(priority(&checked), "P2");
    assert_eq!(describe(&checked).0, "logins_are_refused");
}

#[test]
fn forgotten_client_is_a_ticket_whatever_the_application_does() {
    let mut traffic = Traffic::after(&USUAL, 20);
    // A deployment with the new password, after which the old one is removed.
    traffic.poll(&usual_and(&[Ok("auth", 10.0)]), 12);

    let mut expect_ticket = |load: &[Each], clients: &str| {
        traffic.set("m1", "connected_clients", clients);
        for _ in 0..20 {
            assert!(["", "P3"].contains(&priority(&traffic.poll(load, 1))));
        }
        assert_eq!(priority(&traffic.poll(load, 1)), "P3");
    };

    expect_ticket(&usual_and(&[FORGOTTEN]), "50");

    // The application pauses, and keeps its connections.
    expect_ticket(&[FORGOTTEN], "50");

    // The application is stopped for the night.
    expect_ticket(&[FORGOTTEN], "2");
}

#[test]
fn logins_of_a_replica_are_no_finding() {
    let mut traffic = Traffic::after(&USUAL, 5);
    traffic.cluster = traffic.cluster.clone().link("r1", Link::NeverUp);

    let handshakes = [FORGOTTEN, Rejected("ping", "NOAUTH", 2.0), Rejected("replconf", "NOAUTH", 6.0)];
    assert_eq!(priority(&traffic.poll(&usual_and(&handshakes), 6)), "");
    assert_eq!(priority(&traffic.poll(&usual_and(&[Failed("auth", "WRONGPASS", 50.0)]), 6)), "P3");
}

#[test]
fn logins_of_a_replica_page_only_together_with_others_when_the_requests_end() {
    for (logins, is_locked_out) in [(1.0, false), (1.4, true), (50.0, true)] {
        let mut traffic = Traffic::after(&USUAL, 20);
        traffic.cluster = traffic.cluster.clone().link("r1", Link::NeverUp);
        traffic.set("m1", "connected_clients", "2");

        let refused = Failed("auth", "WRONGPASS", logins);
        let handshakes = [refused, Rejected("ping", "NOAUTH", 1.0), Rejected("replconf", "NOAUTH", 4.0)];
        let checked = traffic.poll(&handshakes, 30);

        assert_eq!(checked.is_due("commands_refused") == Some(true), is_locked_out, "{logins}");
    }
}

#[test]
fn logins_that_failed_from_the_start_name_the_doubt() {
    let checked = Traffic::after(&[FORGOTTEN], 1).poll(&[FORGOTTEN], 1);

    let summary = &checked.finding("client_errors").summary();
    assert!(summary.contains("the applications are idle, or they are locked out"));
}

#[test]
fn logins_that_begin_when_the_requests_collapse_stay_a_p1_with_as_many_connections_as_before() {
    let mut traffic = Traffic::after(&USUAL, 20);
    traffic.poll(&[FORGOTTEN], 4);

    for poll in 0..40 {
        if poll == 20 {
            traffic.timeline.restart(5);
            traffic.poll(&[FORGOTTEN], 2);
        }
        assert_eq!(priority(&traffic.poll(&[FORGOTTEN], 1)), "P1", "poll {poll}");
    }
}

#[test]
fn logins_that_begin_after_the_application_has_gone_quiet_are_a_ticket() {
    let mut traffic = Traffic::after(&USUAL, 40);
    traffic.poll(&[], 14);

    let polls = traffic.poll_shards(&[FORGOTTEN], &[], 8);

    assert_eq!(worst_priority(&polls), "P3");
}

#[test]
fn logins_that_grow_as_the_old_connections_close_page() {
    let mut traffic = Traffic::after(&USUAL, 20);
    assert_eq!(priority(&traffic.poll(&usual_and(&[FORGOTTEN]), 30)), "P3");

    let checked = traffic.poll(&[Failed("auth", "WRONGPASS", 100.0)], 10);
    assert_eq!(priority(&checked), "P1");
}

#[test]
fn lockout_is_no_ticket_next_to_a_forgotten_client_with_more_refusals() {
    let forgotten = [Failed("auth", "WRONGPASS", 10.0)];
    for (logins, is_on_same_node) in [(0.6, true), (6.0, true), (1.0, false)] {
        let mut traffic = Traffic::with_past(&[]);
        let (here, elsewhere) =
            if is_on_same_node { (&forgotten[..], &[][..]) } else { (&[][..], &forgotten[..]) };
        traffic.poll_shards(&usual_and(here), &usual_and(elsewhere), 80);

        let locked_out = [here, &[Failed("auth", "WRONGPASS", logins)]].concat();
        let polls = traffic.poll_shards(&locked_out, elsewhere, 60);

        assert_eq!(polls[59].is_due("requests_failing"), Some(true), "{logins}");
    }
}

#[test]
fn lockout_pages_on_a_node_whose_requests_have_only_just_risen() {
    let mut traffic = Traffic::with_past(&[]);
    traffic.poll_shards(&[Ok("set", 1.0)], &USUAL, 30);
    traffic.poll_shards(&[Ok("set", 8.0)], &USUAL, 5);

    let polls = traffic.poll_shards(&[Failed("auth", "WRONGPASS", 8.0)], &USUAL, 160);

    assert!(polls[5..].iter().all(|checked| priority(checked) == "P1"));
}
