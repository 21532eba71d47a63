"""Turns the cluster of the lab into a small cache, and records its counters."""

import contextlib
import re
import time
from pathlib import Path

import redis

import lab
from day import record
from witness_run import numbers

# The backlog is the default of Redis. It is too small for this load, so that advice about it is true.
SETTINGS = {"maxmemory": "16mb", "maxmemory-policy": "allkeys-lru", "repl-backlog-size": "1mb", "cluster-node-timeout": "15000"}
ACL_VERSIONS = {
    "redis-7.0": "Redis 7.0",
    "redis-8.8": "Redis 8.2 and later",
    "valkey-9": "Valkey 9",
}
COUNTERS = ["evicted_keys", "keyspace_hits", "keyspace_misses", "master_repl_offset", "repl_backlog_size"]


def find_acl_command(binary: str, server: str) -> list[str]:
    """The command that `access` prints for this server."""
    page = lab.run(binary, "access")
    command = re.search(r"^ACL SETUSER monitor .*", page, re.M)
    further = re.search(rf"^{ACL_VERSIONS[server]}.*: (\+.*)", page, re.M)
    if not command or not further:
        raise LookupError(f"`access` prints no ACL rules for {ACL_VERSIONS[server]}")
    return command[0].replace("YOUR PASSWORD", lab.PASSWORD).split() + further[1].split()


def configure(node: lab.Node, acl_command: list[str]) -> None:
    node.admin = node.connection(timeout=30)
    for name, value in SETTINGS.items():
        node("CONFIG", "SET", name, value)
    node("ACL", "DELUSER", "monitor")
    node(*acl_command)
    # An atomic slot migration sends the keys as this user.
    node("ACL", "SETUSER", "repl", "~*", "&*", "+@all")
    node("CONFIG", "REWRITE")


def record_primaries(nodes: list[lab.Node], out: Path) -> None:
    while True:
        for node in nodes:
            with contextlib.suppress(redis.RedisError), contextlib.ExitStack() as cleanup:
                connection = node.connection()
                cleanup.callback(connection.disconnect)
                info = numbers(lab.ask(connection, "INFO", "stats", "replication"))
                if info["role"] == "master":
                    record.append(out, "primaries", node=node.ip, **{name: info[name] for name in COUNTERS})
        time.sleep(15)
