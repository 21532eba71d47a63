//! Which commands are requests of applications. This is their only definition.
//!
//! Every command is a request, except logins and commands that set up a connection, replicate, copy keys, or monitor or administer a
//! server. So the commands of exporters and health probes are not requests. Commands that run inside scripts do count, because servers
//! do not count them separately.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CommandKind {
    /// A request that runs a script or function.
    Script,
    /// Any other request.
    Request,
    /// `AUTH` or `HELLO`.
    Login,
    /// A command that sets up a connection, replicates, copies keys, monitors or administers a server.
    Overhead,
}

const SCRIPTS: &str = "eval eval_ro evalsha evalsha_ro fcall fcall_ro";

/// Commands that are no requests, with all their subcommands.
const OVERHEAD: &str = "acl asking backup bgrewriteaof bgsave client cluster command commandlog config dbsize debug dump echo \
    failover hotkeys info lastsave latency lolwut memory migrate module monitor ping psync quit readonly readwrite replconf \
    replicaof reset restore restore-asking role save select sflush shutdown slaveof slowlog sync time trimslots";

/// Subcommands that count as requests although their command does not. Cluster clients cannot work without the map of slots.
const REQUEST_SUBCOMMANDS: &str = "cluster|shards cluster|slots";
const OVERHEAD_SUBCOMMANDS: &str = "function|dump function|kill function|list function|stats script|kill";

/// Commands that a primary sends to its replicas, in addition to the writes to keys. `PFCOUNT` is sent when it renews its cached result.
const ALSO_REPLICATED: &str = "exec flushall flushdb function multi pfcount script spublish swapdb";

/// Requests that write to keys, up to Redis 8.12 and Valkey 9.2. A command stands for all its subcommands.
const WRITES: &str = "append ardel ardelrange arinsert armset arring arseek arset bitconvert bitfield bitop bitroarop \
    bless|clear bless|set blmove blmovem blmpop blpop brpop brpoplpush bzmove bzmpop bzpopmax bzpopmin copy decr decrby \
    del delex delifeq expire expireat geoadd georadius georadiusbymember geosearchstore getdel getex getset hdel hexpire \
    hexpireat hgetdel hgetex himport|set hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex hsetnx incr \
    incrby incrbyfloat increx linsert lmove lmovem lmpop lpop lpush lpushx lrem lset ltrim move mset msetex msetnx \
    persist pexpire pexpireat pfadd pfmerge phdel phmset phpathdel phset psetex rename renamenx restore rpop rpoplpush \
    rpush rpushx sadd saddex sdiffstore set setbit setex setnx setrange sexpire sexpireat sinterstore smove sort spersist \
    spexpire spexpireat spop srem sunionstore unlink vadd vrem vsetattr xack xackdel xadd xautoclaim xcfgset xclaim xdel \
    xdelex xgroup xidmprecord xnack xreadgroup xsetid xtrim zadd zdiffstore zincrby zinterstore zmove zmovemember zmpop \
    zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore";

/// Name endings by which the write commands of modules are recognised, as in `json.set` or `bf.madd`.
const MODULE_WRITES: &str = "add addnx alter append clear create decrby del forget incrby insert insertnx loadchunk merge \
    multby pop reserve set toggle trim";

/// Requests that no script can call.
const NOT_IN_SCRIPTS: &str = "discard exec function multi psubscribe punsubscribe script ssubscribe subscribe sunsubscribe \
    unsubscribe unwatch watch";

/// The name of a command in INFO commandstats, such as `get` or `client|setinfo`, with its properties. These are looked up once,
/// and clones share them. Names are ordered by their text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CommandName(Arc<Properties>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Properties {
    name: Box<str>,
    kind: CommandKind,
    is_write: bool,
    is_replicated: bool,
    is_allowed_in_scripts: bool,
}

impl CommandName {
    pub(crate) fn new(name: &str) -> Self {
        let command = remove_subcommand(name);
        let kind = match command {
            _ if is_listed(REQUEST_SUBCOMMANDS, name) => CommandKind::Request,
            _ if is_listed(OVERHEAD_SUBCOMMANDS, name) || is_listed(OVERHEAD, command) => {
                CommandKind::Overhead
            }
            _ if is_listed(SCRIPTS, command) => CommandKind::Script,
            "auth" | "hello" => CommandKind::Login,
            _ => CommandKind::Request,
        };
        Self(Arc::new(Properties {
            name: name.into(),
            kind,
            is_write: is_write(name),
            is_replicated: is_write(name) || is_listed(ALSO_REPLICATED, command),
            is_allowed_in_scripts: !is_listed(NOT_IN_SCRIPTS, command),
        }))
    }

    pub fn kind(&self) -> CommandKind {
        self.0.kind
    }

    pub fn is_request(&self) -> bool {
        matches!(self.0.kind, CommandKind::Script | CommandKind::Request)
    }

    pub fn is_write(&self) -> bool {
        self.0.is_write
    }

    pub fn is_script(&self) -> bool {
        self.0.kind == CommandKind::Script
    }

    /// Whether the command is a request that a primary sends to its replicas, and to the target of an atomic migration. These nodes
    /// count it like the request of a client. A command that is not known to write counts as a read.
    pub fn is_replicated(&self) -> bool {
        self.0.is_replicated && self.is_request()
    }

    /// Whether the command is a request that a script can call.
    pub fn is_callable_in_scripts(&self) -> bool {
        self.0.kind == CommandKind::Request && self.0.is_allowed_in_scripts
    }

    /// Whether a clone of this name exists.
    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

impl Deref for CommandName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0.name
    }
}

impl Serialize for CommandName {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(self)
    }
}

impl<'de> Deserialize<'de> for CommandName {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self::new(&String::deserialize(from)?))
    }
}

impl Borrow<str> for CommandName {
    fn borrow(&self) -> &str {
        self
    }
}

/// Whether a command is known to write to keys. A replica redirects it even after `READONLY`.
pub(crate) fn is_write(name: &str) -> bool {
    match name.split_once('.') {
        Some((_, verb)) => MODULE_WRITES.split(' ').any(|ending| verb.to_ascii_lowercase().ends_with(ending)),
        None => is_listed(WRITES, name) || is_listed(WRITES, remove_subcommand(name)),
    }
}

/// Writes the name of a command in INFO commandstats as people write it: `CLUSTER NODES`.
pub fn format_command(name: &str) -> String {
    name.chars().take(40).collect::<String>().replace('|', " ").to_uppercase()
}

fn remove_subcommand(name: &str) -> &str {
    name.split_once('|').map_or(name, |(command, _)| command)
}

/// Whether a list has a name. Its case does not matter, because a module can register a command in capitals, such as `VADD`.
fn is_listed(list: &str, name: &str) -> bool {
    let name = &name.to_ascii_lowercase();
    let is_edge = |index: Option<usize>| {
        matches!(index.and_then(|index| list.as_bytes().get(index)), None | Some(b' '))
    };
    let mut starts = memchr::memmem::find_iter(list.as_bytes(), name);
    !name.contains(' ')
        && starts.any(|start| is_edge(start.checked_sub(1)) && is_edge(Some(start + name.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subcommands_have_the_kind_of_their_command_unless_they_are_listed() {
        let kinds =
            ["client|setinfo", "cluster|nodes", "cluster|slots", "script|load", "json.get", "fcall", "hello"];
        let overhead = CommandKind::Overhead;
        let request = CommandKind::Request;

        assert_eq!(
            kinds.map(|name| CommandName::new(name).kind()),
            [overhead, overhead, request, request, request, CommandKind::Script, CommandKind::Login]
        );
    }

    #[test]
    fn command_can_have_subcommands_that_write_and_others_that_do_not() {
        for name in ["bless|set", "himport|set", "xgroup|create", "VADD"] {
            assert!(is_write(name), "{name}");
        }
        for name in ["bless|get", "bless", "himport|prepare"] {
            assert!(!is_write(name), "{name}");
        }
    }

    #[test]
    fn finds_only_whole_words_of_a_list() {
        let list = "get hset set del";

        for name in ["get", "set", "del"] {
            assert!(is_listed(list, name), "{name}");
        }
        for name in ["hget", "et", "ge", "", "get hset"] {
            assert!(!is_listed(list, name), "{name}");
        }
    }
}
