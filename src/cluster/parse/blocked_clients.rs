//! Counts the blocked clients in CLIENT LIST. Only `flags` and `cmd` are read.

/// Commands that block only while writes are paused, so a client that is blocked in one of them proves a pause. Other commands prove
/// nothing: FLUSHALL, SHUTDOWN, and commands of modules or later versions may block by design.
const NEVER_BLOCKING: &str = "append bitfield bitop copy decr decrby del delex eval evalsha exec expire expireat fcall \
    geoadd georadius georadiusbymember geosearchstore getdel getex getset hdel hexpire hexpireat hgetdel hgetex hincrby \
    hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex hsetnx incr incrby incrbyfloat linsert lmove lmpop lpop \
    lpush lpushx lrem lset ltrim mset msetex msetnx persist pexpire pexpireat pfadd pfcount pfmerge psetex publish rename \
    renamenx restore rpop rpoplpush rpush rpushx sadd sdiffstore set setbit setex setnx setrange sinterstore smove sort spop \
    spublish srem sunionstore unlink xack xackdel xadd xautoclaim xclaim xdel xdelex xgroup xsetid xtrim zadd zdiffstore \
    zincrby zinterstore zmpop zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore";

/// Counts the blocked clients in a reply to CLIENT LIST. Those that only a pause of writes can explain are counted separately.
pub fn parse_blocked_clients(reply: &[u8]) -> BlockedClients {
    let mut clients = BlockedClients::default();
    for line in String::from_utf8_lossy(reply).lines() {
        let field = |key: &str| line.split(' ').find_map(|pair| pair.strip_prefix(key)).unwrap_or_default();
        let flags = field("flags=");
        if !flags.contains('b') {
            continue;
        }

        let command = field("cmd=").split('|').next();
        // The flag `x` means MULTI. No command blocks by design there, so only a pause explains such a client.
        if flags.contains('x') || NEVER_BLOCKING.split(' ').any(|name| Some(name) == command) {
            clients.paused += 1;
        } else {
            clients.waiting += 1;
        }
    }
    clients
}

/// The clients with the flag `b` in CLIENT LIST.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BlockedClients {
    /// The clients in commands that only a pause holds up.
    pub paused: u64,
    /// The clients in other commands, which may block by design.
    pub waiting: u64,
}
