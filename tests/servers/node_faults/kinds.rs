//! One node of six has a fault. It is the only configured seed.

use super::fault_test::FaultBegins::{OnNextConnection, OnOpenConnection};
use super::fault_test::{FaultTest, Timing};
use super::many::affect_no_other_node;
use common::fake_node::Fault;
use common::simulated_cluster::Cluster;

/// One test per line: its name, the fault, on which connection it begins, and the error kinds that may report it.
macro_rules! faults {
    ($($name:ident: $fault:expr, $begins:expr, $kinds:expr;)*) => {$(
        #[test]
        fn $name() {
            affect_no_other_node(stringify!($name), Cluster::healthy(3, 1), &["m1"], $fault, $begins, &$kinds);
        }
    )*};
}

faults! {
    hangs: Fault::Hang, OnOpenConnection, ["timeout"];
    is_frozen: Fault::Frozen, OnNextConnection, ["timeout"];
    is_killed: Fault::Refuse, OnOpenConnection, ["connect"];
    knows_another_password: Fault::WrongPass, OnNextConnection, ["auth"];
    wants_a_password: Fault::NoAuth, OnOpenConnection, ["auth"];
    trickles: Fault::Trickle, OnOpenConnection, ["timeout"];
    cuts_mid_reply: Fault::CutMidReply, OnOpenConnection, ["connect"];
    closes_silently: Fault::SilentClose, OnOpenConnection, ["connect"];
    sends_garbage: Fault::Garbage, OnOpenConnection, ["protocol"];
    speaks_http: Fault::Http, OnNextConnection, ["protocol"];
    speaks_tls: Fault::TlsAlert, OnNextConnection, ["tls"];
    sends_an_endless_bulk: Fault::EndlessBulk, OnOpenConnection, FLOOD;
    sends_a_long_text: Fault::LongText, OnOpenConnection, FLOOD;
    counts_endless_error_codes: Fault::EndlessErrorCodes, OnOpenConnection, ["timeout"];
    sends_a_million_elements: Fault::MillionElements, OnOpenConnection, FLOOD;
    nests_without_end: Fault::Nesting, OnOpenConnection, ["protocol"];
    is_loading: Fault::Loading, OnOpenConnection, ["loading"];
    is_busy: Fault::Busy, OnOpenConnection, ["busy"];
    has_no_room_for_clients: Fault::MaxClients, OnNextConnection, ["rejected"];
    is_protected: Fault::ProtectedMode, OnNextConnection, ["rejected"];
    puts_a_reply_before_the_others: Fault::ExtraReply(0), OnOpenConnection, ["protocol"];
    puts_a_reply_among_the_others: Fault::ExtraReply(2), OnOpenConnection, ["protocol"];
}

/// A busy machine reaches the deadline before the size limit.
const FLOOD: [&str; 2] = ["too_large", "timeout"];

/// A connection that is closed once looks like replies that are too long for the server's output buffer.
#[test]
fn commands_with_long_replies_are_soon_sent_again_after_one_closed_connection() {
    let mut test = FaultTest::start(Cluster::healthy(3, 1), "m1");
    let mut timing = Timing::default();
    let label = test.served.label("m1");
    let links = [("redis_node", &*label), ("probe", "cluster_links")];

    test.set_fault(&["m1"], Fault::CloseAt("CLUSTER LINKS"), OnOpenConnection);
    timing.until(&test.exporter, "CLUSTER LINKS is left out", |samples| {
        samples.find("rediscluster_node_probe_up", &links) == Some(0.0)
    });
    test.clear_fault(&["m1"], OnOpenConnection);
    // The next connection must not take the commands that were left out for refused ones.
    test.served.node("m1").close_connections();

    test.assert_recovered(&mut timing);
}
