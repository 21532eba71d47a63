"""A testbed with sample keys. They are written at fixed points of a scenario, and the steady traffic never touches them."""

import contextlib
import itertools
from pathlib import Path

import redis
from redis.connection import AbstractConnection

import lab
from lab import Json, Node
from ledger import Value
from ledger_testbed import LedgerTestbed
from markers import slot_of
from samples import CHANGED, FIRST, find_wrong_keys, read_directory
from shape import Shape
from testbed import NO_REPLY

EXPIRING_KEYS = 150  # of a shard; one of them expires every two seconds


def name_sample(shard: int, number: int) -> str:
    return f"{{{lab.TAGS[shard][number % len(lab.TAGS[shard])]}}}sm{number:05}"


class SampleTestbed(LedgerTestbed):
    """Each shard begins with `samples` keys. Each of them is changed or deleted at most once."""

    def __init__(self, folder: Path, server: str, persistence: str, shape: Shape, samples: int) -> None:
        self.untouched = [list(range(samples)) for _ in range(shape.shards)]
        self.confirmed: dict[str, Value] = {}  # without the keys whose request got no reply
        self.digests: dict[str, str] = {}
        self.last_values: dict[Node, dict[str, str]] = {}
        self.existed: set[tuple[str, str]] = set()
        self.positions: dict[str, str] = {}
        super().__init__(folder, server, persistence, shape)

    def write_first_keys(self, node: Node) -> None:
        keys = [name_sample(node.shard, number) for number in self.untouched[node.shard]]
        for value in CHANGED, FIRST:
            node("SET", keys[0], value)
            self.digests[node("DEBUG", "DIGEST-VALUE", keys[0])[0]] = value
        for key in keys:
            node("SET", key, FIRST)
            self.confirmed[key] = FIRST
        super().write_first_keys(node)

    def write_marker(self, connection: AbstractConnection, shard: int, marker: str) -> None:
        super().write_marker(connection, shard, marker)
        self.confirmed[marker] = FIRST

    def do_change(self, node: Node, count: int | str) -> None:
        """Changes that many samples, and deletes as many. They are used up even if the node refuses, so two runs stay alike."""
        keys = [name_sample(node.shard, self.untouched[node.shard].pop()) for _ in range(2 * int(count))]
        if not (self.replies(node) and self.is_primary(node)):
            return
        connection = self.connect(node, 3)
        connection.connect()
        for key, value in zip(keys, itertools.cycle([None, CHANGED])):
            before = self.confirmed.pop(key)
            try:
                is_applied = lab.ask(connection, *(["SET", key, value, "XX"] if value else ["DEL", key]))
            except redis.ResponseError:
                is_applied = False
            self.confirmed[key] = value if is_applied else before
        connection.disconnect()

    def change_everywhere(self) -> None:
        for node in self.primaries + self.replicas:
            with contextlib.suppress(*NO_REPLY):
                self.do_change(node, 3)

    def do_expire(self, node: Node) -> None:
        """These keys are no samples, because their state depends on the time."""
        for number in range(1, EXPIRING_KEYS + 1):
            node("SET", f"{{{lab.TAGS[node.shard][0]}}}expiring{number}", FIRST, "EX", 2 * number)

    def do_tokens(self, node: Node, count: str, seconds: str) -> None:
        for number in range(int(count)):
            node("SET", f"{{{lab.TAGS[node.shard][0]}}}expiring{number}", FIRST, "EX", seconds)

    def do_jobs(self, node: Node, count: str) -> None:
        node("MSET", *(word for number in range(int(count)) for word in (f"{{{lab.TAGS[node.shard][0]}}}job{number}", FIRST)))

    def do_drain(self, node: Node) -> None:
        node("DEL", *node("KEYS", "*job*"))

    def do_purge(self, node: Node) -> None:
        for key in self.other(node)("KEYS", "*sm*"):
            if slot_of(key) in lab.SLOTS[node.shard]:
                self.other(node)("DEL", key)
                self.confirmed[key] = None
        self.untouched[node.shard] = [n for n in self.untouched[node.shard] if self.confirmed.get(name_sample(node.shard, n))]

    def count_jobs(self) -> int:
        """Each scenario with jobs drains them, so any job on a primary has come back."""
        return sum(len(self.ask(node, "KEYS", "*job*")) for node in set(self.find_owners(self.nodes).values()))

    def count_lost_expiries(self) -> int:
        owners = set(self.find_owners(self.nodes).values())
        return sum(self.ask(node, "TTL", key) == -1 for node in owners for key in self.ask(node, "KEYS", "*expiring*"))

    def do_down(self, node: Node, how: str) -> None:
        if how == "freeze":
            self.read_memory(node)
        super().do_down(node, how)

    def do_give(self, node: Node, count: str) -> None:
        """A frozen replica has lost these keys, too: the deletions wait in its socket. Redis 7.0 does not replicate them."""
        super().do_give(node, count)
        replica, kept = self.mate(node), lab.SLOTS[node.shard][int(count) :]
        if replica in self.frozen and self.replies(node) and self.server != "redis-7.0":
            self.memory[replica] = {key for key in self.memory[replica] if slot_of(key) in kept}
            self.last_values[replica] = {key: value for key, value in self.read_memory(replica).items() if slot_of(key) in kept}

    def read_memory(self, node: Node) -> dict[str, str]:
        """A frozen node still has what it last showed. DEBUG DIGEST-VALUE works on a replica, and while the cluster is down."""
        if digests := self.ask(node, "DEBUG", "DIGEST-VALUE", *self.confirmed):
            pairs = zip(self.confirmed, digests, strict=True)
            self.last_values[node] = {key: self.digests.get(digest, digest) for key, digest in pairs if int(digest, 16)}
        return self.last_values.get(node, {}) if self.runs(node) else {}

    def record_positions(self) -> None:
        """The position of a key is its confirmed value, and the values that the living hosts have of it."""
        copies: dict[str, list[str]] = {key: [] for key in self.confirmed}
        for node in [node for node in self.nodes if node not in self.gone]:
            in_memory, in_files = set(self.read_memory(node).items()), read_directory(node.dir)
            self.existed |= {(key, value) for key, value in in_memory | in_files if self.confirmed.get(key) == value}
            for key, value in sorted(in_memory if self.runs(node) else in_files):
                copies.get(key, []).append(f"{node.index}{value}")
        self.positions = {key: " ".join([value or "-", *copies[key]]) for key, value in self.confirmed.items()}

    def judge_samples(self, saved: set[tuple[str, str]]) -> Json:
        """`saved` is what the files of the steps have."""
        owners, served = self.find_owners(self.nodes), dict[str, str]()
        for node in set(owners.values()):
            served |= {key: value for key, value in self.read_memory(node).items() if owners.get(slot_of(key)) is node}
        unserved = self.existed.difference(served.items())
        return dict(
            positions=self.positions,
            wrong=find_wrong_keys(self.confirmed, served),
            only_in_files=len(unserved & saved),
            unsaved=sorted(key for key, _ in unserved - saved),
        )
