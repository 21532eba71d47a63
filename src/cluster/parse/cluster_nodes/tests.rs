use super::*;

const A: &str = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
const AT: MonotonicTime = MonotonicTime(7);
const B: &str = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb";

fn parse(text: &str) -> ClusterNodes {
    parse_cluster_nodes(&Reply::Bulk(text.into()), AT, &mut NodeTables::default()).unwrap()
}

#[test]
fn parses_open_slots_host_names_and_ipv6() {
    let reply = parse(&format!(
        "{A} ::1:7000@17000,a.example myself,master - 0 0 3 connected 0-5 7 [5->-{B}] [9-<-{B}]\n\
         {B} :0@0 slave,noaddr,fail? {A} 5 6 3 disconnected\n"
    ));

    let own = reply.own_row().unwrap();
    assert_eq!(own.address.as_ref().unwrap().to_string(), "[::1]:7000");
    assert_eq!(own.hostname.as_deref(), Some("a.example"));
    assert_eq!(own.slots.to_string(), "0-5 7");
    assert_eq!(reply.open_slots.len(), 2);
    assert_eq!(reply.open_slots[0].direction, SlotDirection::Migrating);

    let other = &reply.table.rows[1];
    assert_eq!(other.address.as_ref(), None);
    assert_eq!(other.failure_flag, FailureFlag::Pfail);
    assert_eq!(reply.disconnected_peers, [other.id]);
}

#[test]
fn order_reporting_node_and_times_do_not_change_the_table() {
    let mut tables = NodeTables::default();
    let one = format!("{A} a:1@2 myself,master - 0 0 3 connected 0-5\n{B} b:1@2 slave {A} 5 6 3 connected\n");
    let two =
        format!("{B} b:1@2 myself,slave {A} 0 0 3 connected\n{A} a:1@2 master - 8 9 3 disconnected 0-5\n");

    let one = parse_cluster_nodes(&Reply::Bulk(one.into()), AT, &mut tables).unwrap();
    let two = parse_cluster_nodes(&Reply::Bulk(two.into()), AT, &mut tables).unwrap();

    assert!(Arc::ptr_eq(&one.table, &two.table));
    assert_ne!(one.myself, two.myself);
}

#[test]
fn new_table_shares_memory_of_unchanged_rows() {
    let mut tables = NodeTables::default();
    let text = |epoch: u8, last: u8| {
        format!(
            "{A} a:1@2 myself,master - 0 0 {epoch} connected 0-5\n{B} b:1@2 master - 5 6 7 connected 6-{last}\n"
        )
    };

    let mut parse =
        |text: String| parse_cluster_nodes(&Reply::Bulk(text.into()), AT, &mut tables).unwrap().table;
    let one = parse(text(3, 8));
    let other = parse(text(4, 9));

    assert_eq!([one.rows[0].config_epoch, other.rows[0].config_epoch], [3, 4]);
    assert!(one.rows[0].slots.is_shared_with(&other.rows[0].slots));
    assert_eq!([&one.rows[1].slots, &other.rows[1].slots].map(ToString::to_string), ["6-8", "6-9"]);
    assert_eq!(one.rows[1].address, other.rows[1].address);
}

#[test]
fn ignores_rows_without_id() {
    let reply =
        parse(&format!("{A} a:1@2 myself,slave  0 0 0 connected\n b:1@2 master - 0 0 0 connected 0-5\n"));

    assert_eq!(reply.table.rows.len(), 1);
    assert_eq!(reply.table.rows[0].primary, None);
}

#[test]
fn pong_times_show_whether_nodes_observe_each_other() {
    let receives_pongs = |pong, link| {
        let others = format!("{B} b:1@2 slave {A} 0 {pong} 3 {link}\n");
        parse(&format!("{A} a:1@2 myself,master - 0 0 3 connected 0-5\n{others}")).receives_pongs
    };

    assert_eq!(receives_pongs(1_700_000_000_000u64, "connected"), Some(true));
    assert_eq!(receives_pongs(0, "connected"), Some(false));
    // A node that has just started, while the other one is dead.
    assert_eq!(receives_pongs(0, "disconnected"), None);
}

#[test]
fn finds_spaces_at_every_position() {
    let bytes = [b' ', b'!', 0xa0, 0x1f, b'a', 0];
    for length in 0..40 {
        for start in 0..bytes.len() {
            let line: Vec<u8> =
                (0..length).map(|index| bytes[(start + index * (index + 3) / 2) % bytes.len()]).collect();

            let found = line.iter().enumerate().filter(|(_, byte)| **byte == b' ').map(|(index, _)| index);
            let expected: Vec<usize> = found.chain(std::iter::repeat(length)).take(8).collect();
            assert_eq!(find_spaces(&line).as_slice(), expected, "{line:?}");
        }
    }
}

#[test]
fn error_contains_line_number() {
    let text = format!("{A} a:1@2 myself,master - 0 0 3 connected 0-5\n{B} b:1@2 slave\n");

    let error = parse_cluster_nodes(&Reply::Bulk(text.into()), AT, &mut NodeTables::default()).unwrap_err();

    assert_eq!(error.what, "eight columns");
    assert!(error.at.starts_with("line 2"), "{error}");
}
