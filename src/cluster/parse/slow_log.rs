//! `SLOWLOG GET`. The arguments of commands contain users' data, so nothing of them is kept.

use std::sync::Arc;

use crate::model::control_characters::replace_control_characters;
use crate::model::info::Info;
use crate::model::read_failure::ReadFailure;
use crate::model::reply::Reply;
use crate::model::time::WallTime;

/// The most entries that the exporter requests with SLOWLOG GET.
pub const REQUESTED_ENTRIES: u64 = 32;

/// The name and the address of a client are cut off after this many characters.
const MAX_NAME_LENGTH: usize = 64;

/// Parses the entries, and leaves out those that are incomplete. `command_stats` is the node's INFO commandstats. `None` if the
/// reply is no list.
pub fn parse_slow_log(reply: &Reply, command_stats: Option<&Info>) -> Option<Vec<SlowCommand>> {
    Some(reply.array()?.iter().filter_map(|entry| parse_entry(entry.array()?, command_stats)).collect())
}

fn parse_entry(entry: &[Reply], command_stats: Option<&Info>) -> Option<SlowCommand> {
    let [id, time, micros, words, client @ ..] = entry else { return None };
    Some(SlowCommand {
        id: id.unsigned()?,
        ended_at: WallTime(time.unsigned()?.checked_mul(1_000_000)?),
        seconds: micros.unsigned()? as f64 / 1e6,
        name: command_stats.and_then(|stats| find_command(words.array()?, stats)),
        client_address: read_name(client.first()),
        client_name: read_name(client.get(1)),
    })
}

/// Looks up the command of a slow log entry in INFO commandstats, and returns its name there. The `words` of the entry are never
/// returned: the second word may be a key, and the first may be the secret new name of a renamed command.
fn find_command(words: &[Reply], command_stats: &Info) -> Option<Box<str>> {
    let command = words.first()?.text()?;
    let subcommand = words.get(1).and_then(Reply::text).unwrap_or_default();
    let is_meant = |name: &&str| match name.split_once('|') {
        Some((first, second)) => {
            first.eq_ignore_ascii_case(command) && second.eq_ignore_ascii_case(subcommand)
        }
        None => name.eq_ignore_ascii_case(command),
    };
    command_stats.with_prefix("cmdstat_").map(|(name, _)| name).find(is_meant).map(Box::from)
}

fn read_name(reply: Option<&Reply>) -> String {
    let text = String::from_utf8_lossy(reply.and_then(Reply::bytes).unwrap_or_default());
    replace_control_characters(&text).chars().take(MAX_NAME_LENGTH).collect()
}

/// An entry of the slow log, without the arguments of its command.
#[derive(Clone, Debug, PartialEq)]
pub struct SlowCommand {
    /// The number of entries that the process has logged before this one.
    pub id: u64,
    /// When the command ended, by the server's clock, in whole seconds.
    pub ended_at: WallTime,
    pub seconds: f64,
    /// The name of the command in INFO commandstats; `None` if that section has no such command.
    pub name: Option<Box<str>>,
    /// The name of the client; empty if it has set none.
    pub client_name: String,
    pub client_address: String,
}

impl SlowCommand {
    /// Name of the evidence that lists entries. Pages show it next to the summary.
    pub const EVIDENCE: &str = "slow_commands";
}

/// The newest entries of a slow log, newest first.
pub type SlowLog = Result<Arc<[SlowCommand]>, ReadFailure>;

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(words: &str, client_name: &str) -> Reply {
        let bulk = |text: &str| Reply::Bulk(text.into());
        let words = Reply::Array(words.split(' ').map(bulk).collect());
        let numbers = [7, 1_700_000_000, 2_500_000].map(Reply::Int);
        Reply::Array(numbers.into_iter().chain([words, bulk("10.0.0.9:50123"), bulk(client_name)]).collect())
    }

    fn parse(entries: Vec<Reply>) -> Vec<SlowCommand> {
        let stats = Info::parse("cmdstat_keys:calls=1\r\ncmdstat_config|get:calls=1\r\n");
        parse_slow_log(&Reply::Array(entries), Some(&stats)).unwrap()
    }

    #[test]
    fn keeps_command_duration_and_client() {
        let expected = SlowCommand {
            id: 7,
            ended_at: WallTime::from_seconds(1.7e9),
            seconds: 2.5,
            name: Some("keys".into()),
            client_name: "job".to_owned(),
            client_address: "10.0.0.9:50123".to_owned(),
        };

        assert_eq!(parse(vec![entry("Keys secret:*", "job"), Reply::Nil]), [expected]);
    }

    #[test]
    fn keeps_no_argument_and_no_name_of_a_renamed_command() {
        let entries = parse(vec![entry("CONFIG GET secret", ""), entry("secret-config GET a", "")]);

        assert_eq!(Vec::from_iter(entries.iter().map(|it| it.name.as_deref())), [Some("config|get"), None]);
        assert!(!format!("{entries:?}").contains("secret"));
    }

    #[test]
    fn shortens_names_and_replaces_control_characters() {
        let long_name = format!("\u{1b}{}", "x".repeat(1000));

        let name = &parse(vec![entry("KEYS *", &long_name)])[0].client_name;

        assert_eq!(*name, format!("\u{fffd}{}", "x".repeat(63)));
    }
}
