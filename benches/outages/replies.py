"""What a simulated node replies: the texts in recorded/, which are from Valkey 9.1, with the values of the node."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from functools import lru_cache
from pathlib import Path

from cluster import (
    NODE_TIMEOUT_SECONDS,
    PORT,
    USED_MEMORY,
    ZONES,
    Node,
    make_id,
)

RECORDED = Path(__file__).parent / "recorded"


def bulk(text: bytes) -> bytes:
    return b"$%d\r\n%b\r\n" % (len(text), text)


def array(items: Iterable[bytes]) -> bytes:
    parts = list(items)
    return b"*%d\r\n%b" % (len(parts), b"".join(parts))


@lru_cache
def read_template(name: str, fields: tuple[str, ...]) -> str:
    """A recorded reply in which the values of `fields`, and whole sections such as `# Keyspace`, are placeholders."""
    text = (RECORDED / name).read_text().replace("%", "%%")
    for key in fields:
        if key.startswith("# "):
            text = re.sub(rf"(?m)^{key}\n(.+\n)*", f"{key}\n%({key})s", text)
        else:
            text = re.sub(rf"(?m)^{key}:.*", f"{key}:%({key})s", text)
    return text.replace("\n", "\r\n")


def fill_template(name: str, values: dict[str, object]) -> bytes:
    return bulk((read_template(name, tuple(values)) % values).encode())


def reply_info(node: Node, now: float) -> bytes:
    requests, refusals, uptime = node.requests.at(now), node.refusals.at(now), now - node.started
    used = USED_MEMORY if node.keys_per_slot else 3_000_000
    rss = int(used * node.fragmentation)
    values: dict[str, object] = {
        "run_id": node.run_id,
        "tcp_port": PORT,
        "server_time_usec": int(now * 1e6),
        "uptime_in_seconds": int(uptime),
        "uptime_in_days": int(uptime / 86400),
        "availability_zone": f"zone-{ZONES[node.zone]}",
        "cluster_connections": 2 * len(node.cluster.nodes) - 2,
        "used_memory": used,
        "used_memory_rss": rss,
        "used_memory_peak": used,
        "used_memory_dataset": used * 9 // 10,
        "allocator_allocated": used,
        "allocator_active": rss,
        "allocator_resident": rss,
        "allocator_frag_ratio": node.fragmentation,
        "allocator_frag_bytes": rss - used,
        "mem_fragmentation_ratio": node.fragmentation,
        "mem_fragmentation_bytes": rss - used,
        "rdb_last_save_time": int(now - min(uptime, now % 3600)),
        "total_commands_processed": requests + node.commands,
        "instantaneous_ops_per_sec": int(node.requests.rate),
        "total_net_input_bytes": 50 * (requests + refusals),
        "total_net_output_bytes": 100 * (requests + refusals),
        "keyspace_hits": requests - requests // 5,
        "total_error_replies": refusals,
        "eventloop_cycles": requests + int(10 * uptime),
        "used_cpu_user": f"{uptime / 50:.6f}",
        "used_cpu_user_main_thread": f"{uptime / 50:.6f}",
        "used_active_time_main_thread": f"{uptime / 50:.6f}",
        "# Replication": format_replication(node, now),
        "# Errorstats": f"errorstat_CLUSTERDOWN:count={refusals}\r\n" * (refusals > 0),
        "# Keyspace": f"db0:keys={node.keys},expires=0,avg_ttl=0,keys_with_volatile_items=0\r\n" * (node.keys > 0),
    }
    return fill_template("INFO.txt", values)


def read_offset(node: Node, now: float) -> int:
    return (node.primary if node.link_lost_at is None else node).offset.at(now) - node.lag_bytes


def format_replication(node: Node, now: float) -> str:
    offset, other = read_offset(node, now), node.partner
    if node.row.primary is not None:
        is_up = node.link_lost_at is None
        lines = [
            f"role:slave\r\nmaster_host:{other.host}\r\nmaster_port:{PORT}\r\nmaster_link_status:{'up' if is_up else 'down'}",
            f"master_last_io_seconds_ago:{0 if is_up else -1}\r\nmaster_sync_in_progress:0",
            f"slave_read_repl_offset:{offset}\r\nslave_repl_offset:{offset}",
            *([] if node.link_lost_at is None else [f"master_link_down_since_seconds:{int(now - node.link_lost_at)}"]),
            "slave_priority:100\r\nslave_read_only:1\r\nreplica_announced:1\r\nconnected_slaves:0",
        ]
    elif node.reaches(other) and other.primary is node:
        replica = f"slave0:ip={other.host},port={PORT},state=online,offset={read_offset(other, now)},lag=0,type=replica"
        lines = ["role:master\r\nconnected_slaves:1", replica]
    else:
        lines = ["role:master\r\nconnected_slaves:0"]
    backlog = min(offset, 1 << 27)
    lines += [
        f"replicas_waiting_psync:0\r\nmaster_failover_state:no-failover\r\nmaster_replid:{node.replication_id}",
        f"master_replid2:{node.former_replication[0]}\r\nmaster_repl_offset:{offset}",
        f"second_repl_offset:{node.former_replication[1]}\r\nrepl_backlog_active:1\r\nrepl_backlog_size:{1 << 27}",
        f"repl_backlog_first_byte_offset:{offset - backlog + 1}\r\nrepl_backlog_histlen:{backlog}\r\n",
    ]
    return "\r\n".join(lines)


def reply_command_stats(node: Node, now: float) -> bytes:
    requests, refusals = node.requests.at(now), node.refusals.at(now)
    counts = [
        ("get", requests - requests // 5, refusals - refusals // 5),
        ("set", requests // 5, refusals // 5),
        ("info", node.commands, 0),
    ]
    line = "cmdstat_{0}:calls={1},usec={1},usec_per_call=1.00,rejected_calls={2},failed_calls=0\r\n"
    return bulk(("# Commandstats\r\n" + "".join(line.format(*count) for count in counts if any(count[1:]))).encode())


def reply_cluster_info(node: Node, now: float) -> bytes:
    pings = int((now - node.started) * (1 + len(node.cluster.nodes) / NODE_TIMEOUT_SECONDS))
    values = node.table.summary | {"cluster_my_epoch": node.row.epoch}
    for way in ("sent", "received"):
        values[f"cluster_stats_messages_ping_{way}"] = values[f"cluster_stats_messages_pong_{way}"] = pings
        values[f"cluster_stats_messages_{way}"] = 2 * pings
    return fill_template("CLUSTER_INFO.txt", values)


def reply_cluster_nodes(node: Node, now: float) -> bytes:
    lines, suspected = node.table.lines.copy(), node.cluster.suspected_lines
    lines[node.index] = node.cluster.format_line(node, node.row, is_myself=True)
    chosen = node.cluster.random.getrandbits(len(suspected))
    for bit, (index, line) in enumerate(suspected.items()):
        if chosen >> bit & 1:
            lines[index] = line
    return bulk(b"".join(lines))


@lru_cache(maxsize=4096)
def format_links(peer: str) -> bytes:
    text = [bulk(word) for word in (b"node", peer.encode(), b"create-time")]
    buffers = bulk(b"send-buffer-allocated") + b":48\r\n" + bulk(b"send-buffer-used") + b":48\r\n"
    rest = b"".join(text) + b":1700000000000\r\n" + bulk(b"events") + bulk(b"r") + buffers
    return b"".join(b"*12\r\n" + bulk(b"direction") + bulk(way) + rest for way in (b"to", b"from"))


def reply_cluster_links(node: Node, now: float) -> bytes:
    peers = [format_links(peer.id) for peer in node.cluster.nodes if peer is not node and node.reaches(peer)]
    return b"*%d\r\n%b" % (2 * len(peers), b"".join(peers))


@lru_cache
def format_settings(changed: tuple[tuple[str, str], ...]) -> bytes:
    lines = (RECORDED / "CONFIG_GET.txt").read_text().split("\n")
    settings = dict(zip(lines[::2], lines[1::2], strict=False)) | dict(changed)
    return array(bulk(word.encode()) for pair in settings.items() for word in pair)


def reply_slot_stats(node: Node, now: float) -> bytes:
    slots = sorted(node.table.rows[node.primary.index].slots)[:10]
    return array(b"*2\r\n:%d\r\n*2\r\n%b:%d\r\n" % (slot, bulk(b"key-count"), node.keys_per_slot) for slot in slots)


Reply = Callable[[Node, float], bytes]
REPLIES: dict[bytes, Reply] = {
    b"PING": lambda node, now: b"+PONG\r\n",
    b"INFO": reply_info,
    b"INFO COMMANDSTATS": reply_command_stats,
    b"CLUSTER INFO": reply_cluster_info,
    b"CLUSTER NODES": reply_cluster_nodes,
    b"CLUSTER LINKS": reply_cluster_links,
    b"CLUSTER MYSHARDID": lambda node, now: bulk(make_id(node.cluster.name, "shard", node.index // 2).encode()),
    b"CLUSTER GETSLOTMIGRATIONS": lambda node, now: b"*0\r\n",
    b"CLUSTER SLOT-STATS": reply_slot_stats,
    b"CONFIG GET": lambda node, now: format_settings(tuple(node.settings.items())),
    b"DBSIZE": lambda node, now: b":%d\r\n" % node.keys,
    b"LASTSAVE": lambda node, now: b":%d\r\n" % (now - min(now - node.started, now % 3600)),
    b"TIME": lambda node, now: array([bulk(b"%d" % now), bulk(b"%d" % (now % 1 * 1e6))]),
    b"SLOWLOG LEN": lambda node, now: b":0\r\n",
    b"SLOWLOG GET": lambda node, now: b"*0\r\n",
    b"LATENCY LATEST": lambda node, now: b"*0\r\n",
    b"ACL USERS": lambda node, now: array([bulk(b"default")]),
    b"CLIENT LIST": lambda node, now: bulk((RECORDED / "CLIENT_LIST.txt").read_bytes()),
}


def find_reply(words: list[bytes]) -> Reply:
    name = b" ".join(words[:2]).upper()
    if name.startswith(b"PING "):
        return lambda node, now: bulk(words[1])
    if name == b"CLUSTER COUNTKEYSINSLOT":
        slot = int(words[2])
        return lambda node, now: b":%d\r\n" % (node.keys_per_slot * (slot in node.row.slots))
    error = b"-ERR unknown subcommand '%b'. Try %b HELP.\r\n" % (words[min(1, len(words) - 1)], words[0].upper())
    return REPLIES.get(name, lambda node, now: error)


@lru_cache(maxsize=2048)
def parse_requests(data: bytes) -> tuple[tuple[Reply, ...], bytes]:
    """The replies to the complete commands in `data`, and the rest of it. No argument may contain a line end."""
    lines, replies, start = data.split(b"\r\n"), [], 0
    while start < len(lines) - 1 and (end := start + 1 + 2 * int(lines[start][1:])) < len(lines):
        replies.append(find_reply(lines[start + 2 : end : 2]))
        start = end
    return tuple(replies), b"\r\n".join(lines[start:])
