"""Where the keys of a run are: on which nodes, in which files, and whether clients find them."""

import re
from collections.abc import Iterable
from pathlib import Path

import lab
from calls import HOLD_SECONDS
from lab import Node
from markers import slot_of
from shape import Shape
from testbed import Testbed

Item = tuple[str, str]  # a key with its value
VALUES = "x", "y"
# The reply to DUMP for a string of one letter begins with its type and its length.
IN_SAVED_FILE = re.compile(r"\r\nRESTORE\r\n\$\d+\r\n(\{t\d+\}\w+)\r\n\$\d+\r\n\d+\r\n\$\d+\r\n\x00\x01(\w)")
SHAPE = Shape(timeout=3000, more_config="repl-diskless-sync-delay 1")


def list_names(items: Iterable[Item]) -> set[str]:
    return {key for key, _ in items}


def read_file(file: Path, must_be_complete: bool = True) -> set[Item]:
    """The keys in a file that `repair` has written."""
    text = file.read_bytes().decode("latin-1") if file.is_file() else ""
    return set() if must_be_complete and "end keys=" not in text[-100:] else set(IN_SAVED_FILE.findall(text))


class Facts(Testbed):
    """Its nodes have an AOF, so that a crash alone loses no key."""

    def __init__(self, folder: Path, server: str) -> None:
        self.keys: set[str] = set()  # all that were ever written
        self.strangers: list[Node] = []  # the nodes of another cluster
        super().__init__(folder, server, "aof", SHAPE)
        self.digests: dict[str, str] = {}
        for value in VALUES:
            self.nodes[0]("SET", probe := f"{{{lab.TAGS[0][0]}}}probe", value)
            self.digests[self.nodes[0]("DEBUG", "DIGEST-VALUE", probe)[0]] = value
            self.nodes[0]("DEL", probe)
        self.keys |= self.existing()

    def list_members(self) -> list[Node]:
        return [node for node in self.nodes if node not in self.strangers]

    def list_shard(self, node: Node) -> list[Node]:
        return [node] if node in self.strangers else [other for other in self.list_members() if other.shard == node.shard]

    def find_leader(self, node: Node) -> Node:
        """The primary of a replica, or else the node itself."""
        return self.find_primary(node) or node

    def read_node(self, node: Node) -> set[Item]:
        """DEBUG DIGEST-VALUE also shows hidden keys, and works on a replica and while the cluster is down."""
        keys = self.ask(node, "KEYS", "*") or []
        keys = keys if len(keys) == self.count_keys(node) else list(self.keys)
        digests = self.ask(node, "DEBUG", "DIGEST-VALUE", *keys) if keys else []
        return {(key, self.digests[digest]) for key, digest in zip(keys, digests, strict=False) if digest in self.digests}

    def read_nodes(self, nodes: Iterable[Node]) -> set[Item]:
        return set[Item]().union(*map(self.read_node, nodes))

    def read_files(self, must_be_complete: bool) -> set[Item]:
        return set[Item]().union(*(read_file(file, must_be_complete) for file in (self.folder / "home").rglob("*")))

    def list_marks(self, node: Node) -> dict[int, str]:
        """The open slots of a primary, each with its arrow and the id of the other node."""
        line = re.search(r"myself,master.*", self.ask(node, "CLUSTER", "NODES"))
        return {int(slot): mark for slot, mark in re.findall(r"\[(\d+)(-[<>]-\w+)\]", line[0] if line else "")}

    def read_served(self, nodes: list[Node] | None = None) -> set[Item]:
        """What the owners of the slots have, and what has moved to the target of a migration that both nodes know of."""
        owners, served = self.find_owners(nodes or self.list_members()), set()
        for owner in set(owners.values()):
            own = {item for item in self.read_node(owner) if owners.get(slot_of(item[0])) is owner}
            marks, names = self.list_marks(owner), list_names(own)
            for target in self.named(" ".join(mark for mark in marks.values() if ">" in mark)):
                slots = {slot for slot in self.list_marks(target) if marks.get(slot) == f"->-{target.id}"}
                own |= {item for item in self.read_node(target) if slot_of(item[0]) in slots and item[0] not in names}
            served |= own
        return served

    def is_holding(self, node: Node) -> bool:
        return int(self.settings(node).get("repl-diskless-sync-delay", 0)) >= HOLD_SECONDS

    def count_commands(self) -> dict[str, int]:
        """How often the nodes have run each command. It runs one INFO on each node that it counts."""
        counts: dict[str, int] = {}
        for node in self.list_counted():
            for name, calls in re.findall(r"^cmdstat_(\S+):calls=(\d+)", self.ask(node, "INFO", "commandstats"), re.M):
                counts[name] = counts.get(name, 0) + int(calls)
        return counts

    def list_counted(self) -> list[Node]:
        return [node for node in self.nodes if self.replies(node) and node not in self.gone]
