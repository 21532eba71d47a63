"""A testbed with the faults of decisions.txt, such as an intended flush or a half-moved slot."""

import threading
import time
from pathlib import Path

import redis
from redis.connection import AbstractConnection

import lab
from lab import Node
from markers import slot_of
from sample_testbed import SampleTestbed
from shape import Shape

FAR_ZONE = """add set ip lab far { type ipv4_addr; }
add rule ip lab in ip saddr @far ip daddr != @far drop
add rule ip lab in ip daddr @far ip saddr != @far drop"""


class DecisionTestbed(SampleTestbed):
    def __init__(self, folder: Path, server: str, persistence: str, shape: Shape, samples: int) -> None:
        self.flushed_on_purpose: set[str] = set()
        self.has_interrupted_migration = False
        self.slow_repairs: dict[Node, threading.Timer] = {}
        super().__init__(folder, server, persistence, shape, samples)
        lab.run("nft", FAR_ZONE)

    def do_flush(self, node: Node) -> None:
        """From now on, each key of the shard counts as deleted by the application."""
        node("FLUSHALL")

        for key in self.ledger.list_existing(node.shard):
            self.ledger.begin(key, node.shard, None)
            self.ledger.finish(key, is_applied=True)

        self.flushed_on_purpose |= {key for key in self.confirmed if slot_of(key) in lab.SLOTS[node.shard]}
        self.confirmed |= dict.fromkeys(self.flushed_on_purpose)

    def do_migrate_half(self, node: Node) -> None:
        """Takes the last slot but one, which neither `reshard`, the steady traffic nor the test of the service uses."""
        target = self.other(node)
        slot = lab.slot(lab.TAGS[node.shard][-2])
        target("CLUSTER", "SETSLOT", slot, "IMPORTING", node.id)
        node("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)

        keys = sorted(node("CLUSTER", "GETKEYSINSLOT", slot, 1000))
        node("MIGRATE", target.ip, lab.PORT, "", 0, 2000, "AUTH2", "admin", lab.PASSWORD, "KEYS", *keys[::2])
        self.has_interrupted_migration = True

    def do_abort_migration(self, node: Node) -> None:
        """The keys that `migrate_half` has moved stay on a node that does not own their slot."""
        for end in node, self.other(node):
            end("CLUSTER", "SETSLOT", lab.slot(lab.TAGS[node.shard][-2]), "STABLE")
        self.has_interrupted_migration = False

    def do_chain(self, node: Node) -> None:
        """CLUSTER REPLICATE refuses to follow a replica, so an edit of nodes.conf stands in for the race that causes a chain."""
        primary = self.mate(node)
        self.stop(node)

        file = node.dir / "nodes.conf"
        file.write_text(file.read_text().replace(f"myself,slave {primary.id}", f"myself,slave {self.mate(primary).id}"))

        self.do_start(node)
        lab.until(lambda: self.is_linked(node) and self.find_primary(node) is self.mate(primary))

    def do_slow_repair(self, node: Node, seconds: str) -> None:
        self.slow_repairs[node] = threading.Timer(float(seconds), super().reconnect, [node])

    def is_far(self, node: Node) -> bool:
        return (node, "far") in self.blocked

    def connect(self, node: Node, timeout: float = 1) -> AbstractConnection:
        """A far zone has clients of its own. They use the local socket, which no rule of the network blocks."""
        if self.is_far(node):
            return redis.UnixDomainSocketConnection(f"{node.dir}.sock", **lab.login("app", timeout))
        return super().connect(node, timeout)

    def reconnect(self, node: Node) -> None:
        """One repair brings back all nodes of a far zone."""
        returning = list(filter(self.is_far, self.nodes)) if self.is_far(node) else [node]
        for member in returning:
            repair = self.slow_repairs.get(member)
            if not repair:
                super().reconnect(member)
            elif repair.ident is None:  # it has not begun yet
                repair.start()

    def undo(self) -> None:
        super().undo()
        for repair in self.slow_repairs.values():
            repair.join()

        if self.slow_repairs:
            time.sleep(15)  # for the harm that the last node can do

    def existing(self) -> set[str]:
        """An AOF still has the markers of an intended flush, but nobody wants them."""
        return super().existing() - self.flushed_on_purpose
