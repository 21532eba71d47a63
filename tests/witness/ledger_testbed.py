"""A testbed with an application that creates, changes and deletes keys, and keeps a ledger of them."""

import contextlib
import itertools
import random
import time
from pathlib import Path

import redis
from redis.connection import AbstractConnection

import lab
from lab import Node
from ledger import Entry, Ledger, Value
from markers import slot_of
from shape import Shape
from testbed import NO_REPLY, Testbed

KEYS = 30  # of each shard: so few that an emptied primary still has far fewer keys than its replica


class LedgerTestbed(Testbed):
    def __init__(self, folder: Path, server: str, persistence: str, shape: Shape) -> None:
        self.ledger, self.versions = Ledger(), itertools.count(1)
        super().__init__(folder, server, persistence, shape)

    def write_first_keys(self, node: Node) -> None:
        connection = self.connect(node, 3)
        for _ in range(KEYS):
            self.create_key(connection, node.shard)
        super().write_first_keys(node)

    def write_marker(self, connection: AbstractConnection, shard: int, marker: str) -> None:
        """A marker is a write of the application, too. No later request touches it."""
        connection.connect()  # a request that was never sent has no unknown outcome
        self.ledger.begin(marker, shard, "x")
        self.send(connection, marker, "SET", marker, "x")
        self.ledger.finish(marker, is_applied=True)

    def send(self, connection: AbstractConnection, key: str, *words: str) -> Value:
        """Sends the request that has begun for a key. A failure ends the request, and is raised again."""
        try:
            reply: Value = lab.ask(connection, *words)
        except redis.ResponseError:
            self.ledger.finish(key, is_applied=False)
            raise
        except NO_REPLY:
            self.ledger.abandon(key)
            raise
        return reply

    def create_key(self, connection: AbstractConnection, shard: int) -> None:
        version = str(next(self.versions))
        key = f"{{{lab.TAGS[shard][-1]}}}live{version}"
        self.ledger.begin(key, shard, version)
        self.send(connection, key, "SET", key, version)
        self.ledger.finish(key, is_applied=True)

    def replace_key(self, connection: AbstractConnection, shard: int, value: Value) -> None:
        """Changes any key, or deletes the oldest key. The reply shows what the key had before."""
        with self.ledger.lock:
            if not (keys := [key for key in self.ledger.list_existing(shard) if "live" in key]):
                return
            key = random.choice(keys) if value else keys[0]
            before: Entry = self.ledger.entries[key]
            self.ledger.begin(key, shard, value)
        found = self.send(connection, key, *(["SET", key, value, "XX", "GET"] if value else ["GETDEL", key]))
        self.ledger.compare(key, before, found)
        self.ledger.finish(key, is_applied=bool(found) or not value)

    def write_once(self, connection: AbstractConnection, node: Node, deletes: bool, creates: bool) -> bool:
        """Returns whether the node has taken the writes. A change follows each deletion, so that no deletion is lost alone."""
        if isinstance(connection, redis.Connection):
            connection.host = node.ip  # which can change
        with contextlib.suppress(*NO_REPLY):
            if lab.ask(connection, "HELLO")[11] == "master":
                if deletes:
                    self.replace_key(connection, node.shard, None)
                self.replace_key(connection, node.shard, str(next(self.versions)))
                if creates:
                    self.create_key(connection, node.shard)
                return True
        return False

    def write_forever(self, node: Node) -> None:
        """Steady traffic while the node is a primary: two changes a second, and a deletion and a new key every two seconds."""
        connection = self.connect(node)
        for number in itertools.count():
            self.write_once(connection, node, deletes=number % 4 == 0, creates=number % 4 == 0)
            time.sleep(0.5)

    def write_briefly(self) -> None:
        """Deletes and changes three keys on each primary. It creates none, so an emptied node of an idle cluster stays empty."""
        for node in filter(self.replies, self.primaries + self.replicas):
            connection = self.connect(node)
            for _ in range(3):
                if not self.write_once(connection, node, deletes=True, creates=False):
                    break
            connection.disconnect()

    def audit(self) -> None:
        before = self.ledger.copy_entries()
        owners = self.find_owners(self.nodes)
        for node in set(owners.values()):
            present = self.ask(node, "KEYS", "{t*}[ml][ki]*")
            if present == "":
                continue
            keys = {key for key in before if owners.get(slot_of(key)) is node}
            found: dict[str, Value] = dict.fromkeys(keys.difference(present))
            for key in keys.intersection(present):
                if before[key].states == (None,):
                    found[key] = "any value"
            # A node lists its keys while the cluster is down, but gives out no values.
            if live := [key for key in keys.intersection(present) if "live" in key]:
                found |= zip(live, self.ask(node, "MGET", *live), strict=False)
            self.ledger.audit(before, found)
