//! `XINFO GROUPS` and `XPENDING`: the consumer groups of a stream, and their oldest pending entries.

use crate::model::reply::Reply;
use crate::model::time::WallTime;
use crate::model::watched_keys::{
    ConsumerGroup, EntryId, MAX_GROUPS, MAX_LISTED_GROUPS, MAX_NAME_BYTES, StreamGroups,
};

/// Seconds by which an id may lie in the future, because the clock of a former primary was ahead.
const MAX_CLOCK_LEAD: f64 = 60.0;

/// Parses the reply to `XINFO GROUPS`. For a group with pending entries, `oldest_pending_age` stays `None`, because it needs
/// `XPENDING`.
pub fn parse_stream_groups(reply: &Reply) -> StreamGroups {
    let Some(all) = reply.array() else { return StreamGroups::Unknown };
    if all.len() > MAX_LISTED_GROUPS {
        return StreamGroups::TooMany;
    }

    let exported = all.iter().filter_map(parse_group).take(MAX_GROUPS).collect();
    StreamGroups::Listed { count: all.len(), exported }
}

/// Parses one group in the reply; `None` if it has no name, or the name is too long for a label value.
fn parse_group(group: &Reply) -> Option<ConsumerGroup> {
    let name = group.get("name")?.text()?;
    if name.len() > MAX_NAME_BYTES {
        return None;
    }

    let count = |field| group.get(field).and_then(Reply::unsigned);
    let pending = count("pending");
    Some(ConsumerGroup {
        name: name.into(),
        consumers: count("consumers"),
        pending,
        lag: count("lag"),
        has_uncounted_lag: group.get("lag").is_some_and(|lag| lag.unsigned().is_none()),
        oldest_pending_age: (pending == Some(0)).then_some(0.0),
        last_delivered: group.get("last-delivered-id").and_then(Reply::text).and_then(EntryId::parse),
        entries_read: count("entries-read"),
        ..ConsumerGroup::default()
    })
}

/// The age of the entry in a reply to `XPENDING key group - + 1`, in seconds; 0 if there is none, and `None` if its id is no time.
pub fn parse_pending_age(reply: &Reply, server_time: WallTime) -> Option<f64> {
    let Some(entry) = reply.array()?.first() else { return Some(0.0) };
    let id = entry.array()?.first()?.text()?;
    let added_at = EntryId::parse(id)?.to_seconds()?;

    let age = server_time.as_seconds() - added_at;
    if age < -MAX_CLOCK_LEAD {
        return None;
    }
    Some((age.max(0.0) * 1e3).round() / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> Reply {
        Reply::Bulk(text.into())
    }

    fn group(name: &[u8]) -> Reply {
        Reply::Array(vec![text("name"), Reply::Bulk(name.into()), text("lag"), Reply::Nil])
    }

    #[test]
    fn only_an_id_that_is_a_time_gives_an_age() {
        let age = |id| {
            let reply = Reply::Array(vec![Reply::Array(vec![text(id), text("consumer")])]);
            parse_pending_age(&reply, WallTime::from_seconds(1.8e9))
        };

        assert_eq!(age("1799999987500-3"), Some(12.5));
        assert_eq!(age("1800000002000-0"), Some(0.0));
        for id in ["1-1", "1799999987-0", "1800000061000-0", "1541815603606036480-0", "x"] {
            assert_eq!(age(id), None, "{id}");
        }
    }

    #[test]
    fn exports_the_first_groups_whose_names_are_label_values() {
        let mut groups = vec![group(b"\xff"), group(&[b'x'; MAX_NAME_BYTES + 1])];
        groups.extend((0..=MAX_GROUPS).map(|number| group(number.to_string().as_bytes())));

        let StreamGroups::Listed { count, exported } = parse_stream_groups(&Reply::Array(groups)) else {
            panic!("not listed");
        };

        assert_eq!(count, MAX_GROUPS + 3);
        assert_eq!(exported.len(), MAX_GROUPS);
        assert_eq!(&*exported[0].name, "0");
        assert_eq!(exported[0].lag, None);

        let too_many = Reply::Array(vec![group(b"a"); MAX_LISTED_GROUPS + 1]);
        assert_eq!(parse_stream_groups(&too_many), StreamGroups::TooMany);
    }
}
