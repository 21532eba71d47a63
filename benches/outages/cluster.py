"""The nodes of a simulated cluster, and their node tables."""

from __future__ import annotations

import hashlib
import random
import socket
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache

PORT = 6379
SLOTS = 16384
ZONES = "abc"
LOST_ZONE = 1
GHOSTS = 300
KEYS_PER_SLOT = 100
REQUESTS_PER_SECOND = 1000
WRITTEN_BYTES_PER_SECOND = 20_000
USED_MEMORY = 1_000_000_000
NODE_TIMEOUT_SECONDS = 15


def make_id(*parts: object) -> str:
    return hashlib.sha1(repr(parts).encode()).hexdigest()


@cache
def share_slots(shard: int, shards: int) -> frozenset[int]:
    return frozenset(range(SLOTS * shard // shards, SLOTS * (shard + 1) // shards))


@lru_cache(maxsize=4096)
def format_slots(slots: frozenset[int]) -> str:
    ranges: list[list[int]] = []
    for slot in sorted(slots):
        if ranges and ranges[-1][1] == slot - 1:
            ranges[-1][1] = slot
        else:
            ranges.append([slot, slot])
    return "".join(f" {first}" if first == last else f" {first}-{last}" for first, last in ranges)


@dataclass
class Counter:
    """A value that grows steadily."""

    base: float = 0
    rate: float = 0
    since: float = field(default_factory=time.time)

    def at(self, now: float) -> int:
        return int(self.base + self.rate * (now - self.since))

    def set_rate(self, rate: float) -> None:
        now = time.time()
        self.base, self.rate, self.since = self.at(now), rate, now


@dataclass
class Row:
    """What a node table says about one node."""

    primary: int | None
    epoch: int
    slots: frozenset[int] = frozenset()
    flag: str = ""
    is_connected: bool = True


@dataclass(eq=False)
class Table:
    """The node table that the nodes on one side of the network share."""

    rows: list[Row]
    lines: list[bytes] = field(default_factory=list)
    summary: dict[str, object] = field(default_factory=dict)


@dataclass(eq=False)
class Node:
    cluster: Cluster
    index: int
    id: str
    host: str
    zone: int
    table: Table
    run_id: str
    started: float
    replication_id: str
    former_replication: tuple[str, int] = ("0" * 40, -1)
    requests: Counter = field(default_factory=Counter)
    refusals: Counter = field(default_factory=Counter)
    offset: Counter = field(default_factory=lambda: Counter(10**9))
    lag_bytes: int = 0
    link_lost_at: float | None = None
    keys_per_slot: int = KEYS_PER_SLOT
    fragmentation: float = 1.05
    settings: dict[str, str] = field(default_factory=dict)
    open_slots: str = ""
    is_running: bool = True
    listener: socket.socket | None = None
    connections: set[Connection] = field(default_factory=set)
    commands: int = 0

    @property
    def row(self) -> Row:
        return self.table.rows[self.index]

    @property
    def primary(self) -> Node:
        """Its primary, or itself."""
        return self if self.row.primary is None else self.cluster.nodes[self.row.primary]

    @property
    def partner(self) -> Node:
        """The other node of its shard."""
        return self.cluster.nodes[self.index ^ 1]

    @property
    def keys(self) -> int:
        return len(self.table.rows[self.primary.index].slots) * self.keys_per_slot

    def reaches(self, other: Node) -> bool:
        return self.is_running and other.is_running and other.table is self.table


class Cluster:
    """Shards of a primary (even index) and a replica, in different zones."""

    def __init__(self, name: str, size: int, next_host: Callable[[int], str]) -> None:
        self.name, self.next_host, self.random = name, next_host, random.Random(name)
        self.shards = size // 2
        self.epoch = self.shards
        self.ghost_lines: list[bytes] = []
        self.suspected_lines: dict[int, bytes] = {}
        self.moves: list[tuple[Node, Node]] = []
        table, self.nodes = Table([]), list[Node]()
        for index in range(2 * self.shards):
            shard, is_replica = divmod(index, 2)
            slots = share_slots(shard, self.shards)
            table.rows.append(Row(index - 1, shard + 1) if is_replica else Row(None, shard + 1, slots))
            zone, started = (shard + is_replica) % len(ZONES), time.time() - 30 * 86400
            ids = make_id(name, index, "run"), make_id(name, shard, "replication")
            self.nodes.append(Node(self, index, make_id(name, index), next_host(zone), zone, table, ids[0], started, ids[1]))
        self.update()

    def format_line(self, node: Node, row: Row, is_myself: bool = False) -> bytes:
        now = int(time.time() * 1000)
        role = "master" if row.primary is None else "slave"
        flags = ",".join(filter(None, ["myself" * is_myself, role, row.flag]))
        primary = "-" if row.primary is None else self.nodes[row.primary].id
        times = "0 0" if is_myself else f"0 {now}" if row.is_connected else f"{now - 15500} {now - 16000}"
        link = "connected" if row.is_connected else "disconnected"
        slots = format_slots(row.slots) + node.open_slots * is_myself
        return f"{node.id} {node.host}:{PORT}@{PORT + 10000} {flags} {primary} {times} {row.epoch} {link}{slots}\n".encode()

    def update(self) -> None:
        """Derives the cached replies, the links and the traffic from the rows."""
        for table in {node.table for node in self.nodes}:
            table.lines = [
                self.format_line(node, row) for node, row in zip(self.nodes, table.rows, strict=False)
            ] + self.ghost_lines
            table.summary = self.summarise(table)
        for node in self.nodes:
            is_ok = node.table.summary["cluster_state"] == "ok"
            has_clients = node.is_running and bool(node.row.slots)
            node.requests.set_rate(REQUESTS_PER_SECOND * (has_clients and is_ok))
            node.refusals.set_rate(REQUESTS_PER_SECOND * (has_clients and not is_ok))
            if node.link_lost_at is None and not node.reaches(node.primary):
                node.link_lost_at, node.offset = time.time(), Counter(node.primary.offset.at(time.time()))
            node.offset.set_rate(WRITTEN_BYTES_PER_SECOND * (has_clients and is_ok))

    def summarise(self, table: Table) -> dict[str, object]:
        """The fields of CLUSTER INFO that follow from a table."""
        voters = [row for row in table.rows if row.slots]
        summary: dict[str, object] = {}
        for flag, word in (("fail?", "pfail"), ("fail", "fail")):
            summary[f"cluster_slots_{word}"] = sum(len(row.slots) for row in voters if row.flag == flag)
            summary[f"cluster_nodes_{word}"] = sum(row.flag == flag for row in table.rows)
            summary[f"cluster_voting_nodes_{word}"] = sum(row.flag == flag for row in voters)
        has_quorum = 2 * sum(not row.flag for row in voters) > len(voters)
        return summary | {
            "cluster_state": "ok" if has_quorum and not summary["cluster_slots_fail"] else "fail",
            "cluster_slots_ok": sum(len(row.slots) for row in voters if not row.flag),
            "cluster_known_nodes": len(table.lines),
            "cluster_size": len(voters),
            "cluster_current_epoch": max(row.epoch for row in table.rows),
        }

    def fail_over(self, table: Table, lost: list[Node]) -> None:
        """Flags nodes as FAIL in the table of the majority, and promotes their replicas on that side."""
        for node in lost:
            table.rows[node.index] = replace(table.rows[node.index], flag="fail", is_connected=False)
        for node in lost:
            row, successor = table.rows[node.index], node.partner
            if row.slots and not table.rows[successor.index].flag:
                self.epoch += 1
                table.rows[successor.index] = Row(None, self.epoch, row.slots)
                row.slots, offset = frozenset(), node.offset.at(time.time())
                successor.former_replication, successor.offset = (successor.replication_id, offset + 1), Counter(offset)
                successor.replication_id, successor.link_lost_at = make_id(successor.id, self.epoch), None

    def split(self, is_cut_off: Callable[[Node], bool]) -> None:
        """Separates a minority from its peers. The exporter still reaches all nodes."""
        majority, lost = self.nodes[0].table, [node for node in self.nodes if is_cut_off(node)]
        rows = zip(self.nodes, majority.rows, strict=False)
        minority = Table(
            [replace(row) if is_cut_off(node) else replace(row, flag="fail?", is_connected=False) for node, row in rows]
        )
        for node in lost:
            node.table = minority
        self.fail_over(majority, lost)

    def move_slots(self) -> None:
        """Completes the open slot of each pair of a reshard, and opens the next one."""
        for source, target in self.moves:
            if source.open_slots:
                slot, self.epoch = min(source.row.slots), self.epoch + 1
                source.row.slots -= {slot}
                target.row.slots |= {slot}
                target.row.epoch = target.partner.row.epoch = self.epoch
            slot, goes_on = min(source.row.slots), len(source.row.slots) > 1
            source.open_slots = f" [{slot}->-{target.id}]" * goes_on
            target.open_slots = f" [{slot}-<-{source.id}]" * goes_on
        self.update()


@dataclass(eq=False)
class Connection:
    node: Node
    socket: socket.socket
    unread: bytes = b""
    unsent: deque[memoryview] = field(default_factory=deque)
