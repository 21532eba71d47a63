"""The cluster of a follower's trial: its faults, their undoing, and the facts, found without the exporter."""

import contextlib
import itertools
import re
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import redis

import lab
from lab import Node

MARKER = re.compile(r"(DEL|UNLINK)?(?:\r\n\$\d+\r\n)?(\{t\d+\}mk\d{5})")  # too short for an RDB file to compress it
NETWORK = """add set ip lab lose { type ipv4_addr; }; add set ip lab cut { type ipv4_addr; }
add set ip lab bus { type ipv4_addr; }
add rule ip lab in ip saddr @lose drop; add rule ip lab in ip daddr @lose drop
add rule ip lab in ip saddr @cut ip daddr 127.0.0.11-127.0.0.16 drop
add rule ip lab in ip daddr @cut ip saddr 127.0.0.11-127.0.0.16 drop
add rule ip lab in ip saddr @bus tcp dport 16379 drop; add rule ip lab in ip daddr @bus tcp dport 16379 drop"""
NO_REPLY = (redis.RedisError, OSError)


def within(seconds: float, test: Callable[[], object]) -> bool:
    end = time.monotonic() + seconds
    while not (met := bool(test())) and time.monotonic() < end:
        time.sleep(1)
    return met


def markers_in(folder: Path) -> set[str]:
    """The markers that a server would load from the RDB file or from the AOF in this folder."""
    found: set[str] = set()
    for files in (
        folder.glob("dump.rdb"),
        sorted(folder.glob("appendonlydir/*"), key=lambda file: ("incr" in file.name, file.name)),
    ):
        keys: set[str] = set()
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                for deleted, key in MARKER.findall(file.read_bytes().decode("latin-1")):
                    (keys.discard if deleted else keys.add)(key)
        found |= keys
    return found


def slot_of(marker: str) -> int:
    return int(lab.slot(marker[1 : marker.index("}")]))


def tcp(node: Node) -> redis.Connection:
    return redis.Connection(node.ip, lab.PORT, **lab.login("app", 1))


class Scene(lab.Lab):
    def __init__(self, folder: Path, server: str, persistence: str, full_coverage: str) -> None:
        lab.CONFIG += "logfile {dir}.log\nrepl-diskless-sync-delay 5\ncrash-memcheck-enabled no\n"
        lab.CONFIG += f"cluster-require-full-coverage {full_coverage}\n"
        super().__init__(folder, server, persistence)
        lab.run("nft", NETWORK)
        self.numbers = itertools.count()
        self.frozen: set[Node] = set()
        self.blocked: set[tuple[Node, str]] = set()
        self.memory: dict[Node, set[str]] = {}
        self.unassigned: list[tuple[Node, range]] = []
        self.crashes: list[str] = []
        for node in self.nodes[:3]:
            self.do_write(node, 200)
        for node in self.nodes if persistence == "rdb" else []:
            node("SAVE")
        for node in self.nodes[:3]:
            self.do_write(node, 40)  # newer than the RDB files
        self.usual = {node: self.settings(node) for node in self.nodes}

    # Faults

    def do_write(self, node: Node, count: int = 20) -> None:
        """As a client, so that a node which no client reaches gets none."""
        connection = tcp(node)
        for tag in itertools.islice(itertools.cycle(lab.TAGS[node.shard]), count):
            lab.ask(connection, "SET", f"{{{tag}}}mk{next(self.numbers):05}", "x")
        time.sleep(0.3)

    def do_at(self, node: Node, who: str, *words: str) -> None:
        target = dict(mate=self.mate(node), other=self.other(node))[who]
        self.apply([shlex.join(words)], [target.index])

    def do_down(self, node: Node, how: str) -> None:
        self.in_memory(node)
        if how == "kill":
            self.stop(node, signal.SIGKILL)
        elif how == "freeze":
            node.process.send_signal(signal.SIGSTOP)
            self.frozen.add(node)
        else:
            lab.run("nft", f"add element ip lab {how} {{ {node.ip} }}")
            self.blocked.add((node, how))

    def do_give(self, node: Node, count: str) -> None:
        other = self.other(node)
        slots = lab.SLOTS[node.shard][: int(count)]
        for words in [
            ["MULTI"],
            ["CLUSTER", "DELSLOTS", *slots],
            ["CLUSTER", "ADDSLOTS", *slots],
            ["CLUSTER", "BUMPEPOCH"],
            ["EXEC"],
        ]:
            other(*words)
        time.sleep(1)

    def do_unassign(self, node: Node, where: str, first: str, last: str) -> None:
        self.unassigned.append((node, range(int(first), int(last) + 1)))
        self.apply([f"CLUSTER DELSLOTSRANGE {first} {last}"], range(6) if where == "everywhere" else [node.index])

    def write_forever(self, node: Node) -> None:
        """An application: two writes a second while the node is a primary."""
        connection = tcp(node)
        for number in itertools.count():
            with contextlib.suppress(*NO_REPLY):
                if lab.ask(connection, "HELLO")[11] == "master":
                    lab.ask(connection, "SET", f"{{{lab.TAGS[node.shard][-1]}}}live{number % 10}", "x")
            time.sleep(0.5)

    # What an operator can do on a host

    def stop(self, node: Node, how: signal.Signals = signal.SIGTERM) -> None:
        node.process.send_signal(signal.SIGKILL if node in self.frozen else how)
        self.frozen.discard(node)
        try:
            node.process.wait(15)
        except subprocess.TimeoutExpired:
            self.stop(node, signal.SIGKILL)

    def reconnect(self, node: Node) -> None:
        for _, how in [block for block in self.blocked if block[0] is node]:
            lab.run("nft", f"delete element ip lab {how} {{ {node.ip} }}")
            self.blocked.remove((node, how))

    def resume(self, node: Node) -> None:
        self.reconnect(node)
        self.frozen.discard(node)
        node.process.send_signal(signal.SIGCONT)

    def revive(self, node: Node) -> None:
        """Brings a node back in the gentlest way: one that still runs is not restarted."""
        self.resume(node)
        if not self.runs(node):
            self.note_crashes()
            try:
                node.start()
            except TimeoutError:
                node.process.returncode = node.process.poll() and 0  # a server that does not come up has not crashed

    def free_disk(self, node: Node) -> None:
        (node.dir / "ballast").unlink(missing_ok=True)

    def copy(self, node: Node, target: Path, pattern: str) -> None:
        within(5, lambda: "rdb_bgsave_in_progress:1" not in self.ask(node, "INFO", "persistence"))
        target.mkdir(parents=True)
        subprocess.run(
            ["cp", "-r", *(set(node.dir.glob(pattern)) - {node.dir / "ballast"}), target], capture_output=True, check=False
        )

    def undo(self) -> None:
        for node in self.nodes:
            self.free_disk(node)
            self.revive(node)
            self.ask(node, "CONFIG", "SET", "cluster-replica-no-failover", "no")
        time.sleep(15)
        owned = {slot for node in self.nodes for slot in self.own_slots(node)}
        for node, slots in self.unassigned:
            if free := set(slots) - owned:
                self.ask(node if self.is_primary(node) else self.mate(node), "CLUSTER", "ADDSLOTS", *free)

    # Facts

    def runs(self, node: Node) -> bool:
        return node.process.poll() is None

    def replies(self, node: Node) -> bool:
        return self.runs(node) and node not in self.frozen and (node, "lose") not in self.blocked

    def ask(self, node: Node, *words: object) -> Any:
        """Asks through the node's local socket. The reply is empty if there is none."""
        with contextlib.suppress(*NO_REPLY):
            return "" if node in self.frozen else node(*words)
        return ""

    def is_primary(self, node: Node) -> bool:
        return "role:master" in self.ask(node, "INFO", "replication")

    def has_saved(self, node: Node) -> bool:
        return bool(re.search("rdb_bgsave_in_progress:0.*rdb_last_bgsave_status:ok", self.ask(node, "INFO", "persistence"), re.S))

    def settings(self, node: Node) -> dict[str, str]:
        words = self.ask(node, "CONFIG", "GET", "*")
        return {name: value for name, value in zip(words[::2], words[1::2], strict=True) if name not in ("replicaof", "slaveof")}

    def in_memory(self, node: Node) -> set[str]:
        """A frozen node, and one that hides keys of foreign slots, still has what it had when it last showed all."""
        keys = self.ask(node, "KEYS", "*")
        if keys != "" and len(keys) + 1 >= (self.ask(node, "DBSIZE") or 0):
            self.memory[node] = set(filter(MARKER.fullmatch, keys))
        return self.memory.get(node, set()) if self.runs(node) else set()

    def existing(self) -> set[str]:
        return {key for node in self.nodes for key in self.in_memory(node) | markers_in(node.dir)}

    def own_slots(self, node: Node) -> set[int]:
        line = re.search(r"myself,master.*connected(.*)", self.ask(node, "CLUSTER", "NODES"))
        ranges = re.findall(r" (\d+)(?:-(\d+))?", line[1] if line else "")
        return {slot for first, last in ranges for slot in range(int(first), int(last or first) + 1)}

    def with_their_owner(self) -> set[str]:
        """The markers that the owner of their slot has, even if it refuses commands because another shard is down."""
        return {
            key for node in self.nodes for own in [self.own_slots(node)] for key in self.in_memory(node) if slot_of(key) in own
        }

    def service(self) -> tuple[list[int], set[str]]:
        """The shards whose slots all take writes from a client, and the markers that a client can read."""
        slots: set[int] = set()
        markers: set[str] = set()
        for node in self.nodes:
            own = self.own_slots(node)
            tags = [tag for tag in itertools.chain(*lab.TAGS) if lab.slot(tag) in own]
            if tags:
                connection = tcp(node)
                with contextlib.suppress(*NO_REPLY):
                    lab.ask(connection, "EXISTS", f"{{{tags[0]}}}none")
                    markers |= {key for key in lab.ask(connection, "KEYS", "*mk*") if slot_of(key) in own}
                    lab.ask(connection, "DEL", f"{{{tags[0]}}}none")
                    slots |= own
                connection.disconnect()
        return [shard for shard in range(3) if slots.issuperset(lab.SLOTS[shard])], markers

    def note_crashes(self) -> None:
        for node in self.nodes:
            if node.process.poll() not in (None, 0, -signal.SIGKILL):
                log = node.dir.with_suffix(".log").read_text(errors="replace")
                reason = re.findall(r"==> .*|Guru Meditation.*", log) or log.splitlines()
                self.crashes.append(f"node {node.index}: {reason[-1][-160:]}")
                node.process.returncode = 0
