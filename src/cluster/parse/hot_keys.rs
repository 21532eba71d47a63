//! Parses HOTKEYS GET. Redis 8.6 replies with a map, in an array of its own in some versions; Valkey 9.2 with an array of
//! maps, one for each key. Both reply with nil or nothing while the server does not look for hot keys.

use crate::model::control_characters::replace_control_characters;
use crate::model::errors::ParseError;
use crate::model::node_snapshot::{HotKey, KeyLoad};
use crate::model::reply::Reply;

/// Maximum number of hot keys that are kept for one node.
const MAX_KEYS: usize = 10;

/// The name of a key is cut off after this many characters.
const MAX_NAME_LENGTH: usize = 100;

/// Parses the hot keys, hottest first.
pub(super) fn parse_hot_keys(reply: &Reply) -> Result<Vec<HotKey>, ParseError> {
    if *reply == Reply::Nil {
        return Ok(Vec::new());
    }
    let items = reply.array().ok_or_else(|| ParseError::new("an array or nil", "HOTKEYS GET"))?;
    let keys: Vec<HotKey> = match items {
        [] => Vec::new(),
        [map @ Reply::Array(_)] if map.get("by-cpu-time-us").is_some() => parse_redis(map),
        [Reply::Array(_), ..] => items.iter().filter_map(parse_valkey_key).collect(),
        _ => parse_redis(reply),
    };
    Ok(keys.into_iter().take(MAX_KEYS).collect())
}

/// Parses the reply of Redis, which has a flat list of key names and CPU times. These times are sampled from every n-th command, while
/// the total covers all commands. So the total is divided by `sample-ratio`.
fn parse_redis(map: &Reply) -> Vec<HotKey> {
    let number = |name| map.get(name).and_then(Reply::int).unwrap_or(0).max(1) as f64;
    let all = number("all-commands-all-slots-us") / number("sample-ratio");
    let keys = map.get("by-cpu-time-us").and_then(Reply::array).unwrap_or_default();
    let keys = keys.as_chunks().0.iter().filter_map(|[key, micros]| {
        Some(HotKey { name: name(key)?, load: KeyLoad::CpuRatio((micros.int()? as f64 / all).min(1.0)) })
    });
    keys.collect()
}

fn parse_valkey_key(entry: &Reply) -> Option<HotKey> {
    let rate = entry.get("qps")?;
    let rate = rate.int().map(|rate| rate as f64).or_else(|| rate.text()?.parse().ok())?;
    Some(HotKey { name: name(entry.get("key")?)?, load: KeyLoad::PerSecond(rate) })
}

/// The name of a key, which can be any bytes.
fn name(key: &Reply) -> Option<String> {
    let text = String::from_utf8_lossy(key.bytes()?);
    Some(replace_control_characters(&text).chars().take(MAX_NAME_LENGTH).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(resp: &str) -> Vec<HotKey> {
        parse_hot_keys(&Reply::from_resp(resp.as_bytes()).unwrap()).unwrap()
    }

    #[test]
    fn parses_the_replies_of_all_servers() {
        let redis = "*4\r\n$25\r\nall-commands-all-slots-us\r\n:400\r\n$14\r\nby-cpu-time-us\r\n\
                     *4\r\n$2\r\nk1\r\n:200\r\n$2\r\nk2\r\n:100\r\n";
        let expected =
            [("k1", 0.5), ("k2", 0.25)].map(|(name, share)| (name.to_owned(), KeyLoad::CpuRatio(share)));

        for reply in [redis.to_owned(), format!("*1\r\n{redis}")] {
            let keys = parse(&reply).into_iter().map(|key| (key.name, key.load));
            assert_eq!(keys.collect::<Vec<_>>(), expected);
        }

        let sampled = redis.replacen("*4\r\n", "*6\r\n$12\r\nsample-ratio\r\n:2\r\n", 1);
        assert_eq!(parse(&sampled)[1].load, KeyLoad::CpuRatio(0.5));

        let valkey = "*1\r\n*6\r\n$3\r\nkey\r\n$2\r\nk1\r\n$2\r\ndb\r\n:0\r\n$3\r\nqps\r\n:120\r\n";
        assert_eq!(parse(valkey), [HotKey { name: "k1".to_owned(), load: KeyLoad::PerSecond(120.0) }]);

        assert_eq!([parse("*-1\r\n"), parse("*0\r\n")], [vec![], vec![]]);
    }

    #[test]
    fn names_are_short_and_have_no_control_characters() {
        let name = format!("\u{1b}[2J{}", "x".repeat(500));
        let reply = format!("*1\r\n*4\r\n$3\r\nkey\r\n${}\r\n{name}\r\n$3\r\nqps\r\n:1\r\n", name.len());

        let [key] = &parse(&reply)[..] else { panic!("one key") };

        assert_eq!(key.name.chars().count(), 100, "{}", key.name);
        assert!(!key.name.contains('\u{1b}'), "{}", key.name);
    }
}
