//! Parses CONFIG GET: a flat array of names and values, in any order.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;

use super::cache::KnownSettings;
use crate::model::errors::ParseError;
use crate::model::info::Info;
use crate::model::node_snapshot::Settings;
use crate::model::node_snapshot::setting_index::SettingIndex;
use crate::model::reply::Reply;
use crate::model::sorting::Ordered;

/// Parses the settings, and sorts them by name. Nodes with equal settings share one entry of `known`, which is found by a hash of the
/// reply. `parse_lines` parses the `name:value` lines from which the `SettingIndex` is built.
pub(super) fn parse_settings(
    reply: &Reply,
    known: &mut KnownSettings,
    parse_lines: impl FnOnce(&str) -> Info,
) -> Result<Arc<SettingIndex>, ParseError> {
    let items = reply.array().ok_or_else(|| ParseError::new("an array", "CONFIG GET"))?;
    // The hashes of the pairs are added up, so that the order of the settings does not matter.
    let hasher = FixedState::with_seed(0);
    let hashes =
        items.chunks(2).map(|pair| hasher.hash_one((pair[0].bytes(), pair.get(1).map(Reply::bytes))));
    let settings = known.entry(hashes.fold(0, u64::wrapping_add)).or_insert_with(|| {
        let pairs =
            reply.pairs().filter_map(|(name, value)| Some((name.to_owned(), value.text()?.to_owned())));
        Arc::new(SettingIndex::new(Settings(pairs.ordered().collect()), parse_lines))
    });
    Ok(Arc::clone(settings))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::commands::{CommandId, CommandReply, Replies};
    use crate::model::address::Target;
    use crate::model::node_snapshot::NodeSnapshot;
    use crate::model::time::MonotonicTime;
    use crate::parse::{ParseCache, parse_replies};

    fn parse(pairs: &[(&str, &str)]) -> NodeSnapshot {
        let texts = pairs.iter().flat_map(|(name, value)| [name, value]);
        let reply = Arc::new(Reply::Array(texts.map(|text| Reply::Bulk(text.as_bytes().to_vec())).collect()));
        let sent_at = MonotonicTime::default();
        let mut replies = Replies::new(Target::Unix("/node".into()), sent_at);
        replies.command_replies =
            vec![CommandReply { command: CommandId::ConfigGet, sent_at, duration: Duration::ZERO, reply }];
        parse_replies(&replies, &mut ParseCache::default())
    }

    #[test]
    fn finds_settings_whatever_characters_they_have() {
        for (name, value) in
            [("a", ""), ("a", "::1"), ("a", "1\nb:2"), ("a", "1\r"), ("#a", "1"), ("b:a", "1"), ("", "1")]
        {
            let snapshot = parse(&[(name, value), ("save", "60 1")]);

            assert_eq!(
                [name, "save", "b"].map(|name| snapshot.setting(name)),
                [Some(value), Some("60 1"), None]
            );
        }
    }

    #[test]
    fn finds_settings_that_have_replaced_the_parsed_ones() {
        let snapshot =
            NodeSnapshot { settings: parse(&[("timeout", "5")]).settings, ..parse(&[("timeout", "0")]) };

        assert_eq!(snapshot.setting("timeout"), Some("5"));
    }
}
