//! Which commands are requests of applications. This is their only definition.
//!
//! A request is every command except logins, and what sets up a connection, replicates, monitors or administers a server. So no
//! command of this exporter, of another one or of a health probe is a request. Servers count the commands inside scripts like
//! all others, so these cannot be left out.

use std::sync::LazyLock;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

/// What a command is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommandKind {
    /// A request that runs a script or function.
    Script,
    /// Any other request.
    Request,
    /// `AUTH` or `HELLO`.
    Login,
    /// No request: see the module's description.
    Overhead,
}

const SCRIPTS: &str = "eval eval_ro evalsha evalsha_ro fcall fcall_ro";

/// Commands that are no requests, with all their subcommands.
const OVERHEAD: &str = "acl asking bgrewriteaof bgsave client cluster command commandlog config dbsize debug echo failover \
    hotkeys info lastsave latency lolwut memory migrate module monitor ping psync quit readonly readwrite replconf replicaof \
    reset restore-asking role save select sflush shutdown slaveof slowlog sync time trimslots";

/// Subcommands that differ from their command. Cluster clients cannot work without the map of slots.
const REQUEST_SUBCOMMANDS: &str = "cluster|shards cluster|slots";
const OVERHEAD_SUBCOMMANDS: &str = "function|dump function|kill function|list function|stats script|kill";

/// Requests that a primary never sends to its replicas.
const NOT_REPLICATED: &str = "bitcount bitfield_ro bitpos dump exists expiretime geodist geohash geopos georadius_ro \
    georadiusbymember_ro geosearch get getbit getrange hexists hexpiretime hget hgetall hkeys hlen hmget hpexpiretime hpttl \
    hrandfield hscan hstrlen httl hvals keys lcs lindex llen lpos lrange mget object pexpiretime pfcount psubscribe pttl publish \
    pubsub punsubscribe randomkey scan scard sdiff sinter sintercard sismember smembers smismember sort_ro srandmember sscan \
    ssubscribe strlen subscribe substr sunion sunsubscribe ttl type unsubscribe xinfo xlen xpending xrange xread xrevrange zcard \
    zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange \
    zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion cluster";

/// Requests that write to keys.
const WRITES: &str = "append bitfield bitop blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy decr decrby del delex \
    delifeq expire expireat geoadd georadius georadiusbymember geosearchstore getdel getex getset hdel hexpire \
    hexpireat hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex hsetnx incr incrby \
    incrbyfloat linsert lmove lmpop lpop lpush lpushx lrem lset ltrim move mset msetex msetnx persist pexpire \
    pexpireat pfadd pfmerge psetex rename renamenx restore rpop rpoplpush rpush rpushx sadd sdiffstore set setbit \
    setex setnx setrange sinterstore smove sort spop srem sunionstore unlink vadd vrem vsetattr xack xackdel xadd \
    xautoclaim xcfgset xclaim xdel xdelex xgroup xidmprecord xreadgroup xsetid xtrim zadd zdiffstore zincrby \
    zinterstore zmpop zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore";

/// Endings of the writes of modules, as in `json.set` or `bf.madd`.
const MODULE_WRITES: &str =
    "add append clear create decrby del incrby insert merge pop reserve set toggle trim";

/// Requests that no script can call.
const NOT_IN_SCRIPTS: &str = "discard exec function multi psubscribe punsubscribe script ssubscribe subscribe sunsubscribe \
    unsubscribe unwatch watch";

/// The properties of a command, from the lists above.
#[derive(Clone, Copy)]
struct Properties {
    kind: CommandKind,
    is_replicated: bool,
    is_write: bool,
    is_allowed_in_scripts: bool,
}

const UNLISTED: Properties = Properties {
    kind: CommandKind::Request,
    is_replicated: true,
    is_write: false,
    is_allowed_in_scripts: true,
};

/// The lists by command. Every poll looks up each command that a node has run.
static PROPERTIES: LazyLock<HashMap<&str, Properties, FixedState>> = LazyLock::new(|| {
    let mut all = HashMap::default();
    let mut mark = |names: &'static str, change: fn(&mut Properties)| {
        names.split(' ').for_each(|name| change(all.entry(name).or_insert(UNLISTED)));
    };
    mark(SCRIPTS, |it| it.kind = CommandKind::Script);
    mark("auth hello", |it| it.kind = CommandKind::Login);
    mark(OVERHEAD, |it| it.kind = CommandKind::Overhead);
    mark(OVERHEAD_SUBCOMMANDS, |it| it.kind = CommandKind::Overhead);
    mark(REQUEST_SUBCOMMANDS, |it| it.kind = CommandKind::Request);
    mark(NOT_REPLICATED, |it| it.is_replicated = false);
    mark(WRITES, |it| it.is_write = true);
    mark(NOT_IN_SCRIPTS, |it| it.is_allowed_in_scripts = false);
    all
});

impl CommandKind {
    /// The kind of a command by its name in INFO commandstats, such as `get` or `client|setinfo`.
    pub(crate) fn from_name(name: &str) -> Self {
        PROPERTIES.get(name).copied().unwrap_or_else(|| find_properties(name)).kind
    }

    pub(crate) fn is_request(self) -> bool {
        matches!(self, Self::Script | Self::Request)
    }
}

/// Whether the calls of a request on a replica come from clients. The others may be the writes of its primary.
pub(crate) fn is_sent_to_replicas_by_clients(name: &str) -> bool {
    let properties = find_properties(name);
    !properties.is_replicated || properties.kind == CommandKind::Script
}

/// Whether a command is known to write to keys. A replica redirects it even after `READONLY`.
pub(crate) fn is_write(name: &str) -> bool {
    match name.split_once('.') {
        Some((_, verb)) => MODULE_WRITES.split(' ').any(|ending| verb.to_ascii_lowercase().ends_with(ending)),
        None => find_properties(name).is_write,
    }
}

/// Whether a script can call a request.
pub(crate) fn is_callable_in_scripts(name: &str) -> bool {
    let properties = find_properties(name);
    properties.is_allowed_in_scripts && properties.kind != CommandKind::Script
}

/// Writes the name of a command in INFO commandstats as people write it: `CLUSTER NODES`.
pub(crate) fn format_command(name: &str) -> String {
    name.chars().take(40).collect::<String>().replace('|', " ").to_uppercase()
}

/// The properties of a command, whatever its subcommand is.
fn find_properties(name: &str) -> Properties {
    let command = name.split_once('|').map_or(name, |(command, _)| command);
    PROPERTIES.get(command).copied().unwrap_or(UNLISTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subcommands_have_the_kind_of_their_command_unless_they_are_listed() {
        let kinds =
            ["client|setinfo", "cluster|nodes", "cluster|slots", "script|load", "json.get", "fcall", "hello"];
        let (overhead, request) = (CommandKind::Overhead, CommandKind::Request);
        assert_eq!(
            kinds.map(CommandKind::from_name),
            [overhead, overhead, request, request, request, CommandKind::Script, CommandKind::Login]
        );
    }
}
