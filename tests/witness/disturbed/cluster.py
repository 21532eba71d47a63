"""The cluster of a run that disturbs an operation: the verbs of its situations and its faults."""

import contextlib
import itertools
import re
import signal
import string
import time
from collections.abc import Iterable
from pathlib import Path

import redis

import lab
from calls import PROGRAM
from disturbed.facts import Facts, Item
from exporter import write_call, write_config
from lab import Node
from markers import slot_of
from terminal import Terminal
from testbed import within

TAGS = 4  # the keys of `add` are in so many slots
DOUBLES = 20  # keys that two nodes have with different values


class Cluster(Facts):
    """A node is `gone` if its situation has taken it away. The undoing of a disturbance does not bring it back."""

    def __init__(self, folder: Path, server: str, shard: int, binary: str) -> None:
        super().__init__(folder, server)
        primary, other = self.primaries[shard], self.other(self.primaries[shard])
        self.roles = dict(P=primary, R=self.mate(primary), O=other, Q=self.mate(other), T=self.other(other))
        self.terminal = Terminal(self, binary)
        write_config(self)
        self.added: list[str] = []  # by the latest `add`
        self.written: set[Item] = set()  # by each `add`
        self.destroyed: set[Item] = set()  # by a fault, whatever the call does
        self.lagging: set[Node] = set()
        lab.run("nft", "add chain ip lab lag { type filter hook input priority 1; }")

    def find_role(self, name: str) -> Node:
        """Starts N and X when they are first needed."""
        if name not in self.roles:
            node = self.roles[name] = self.add_server()
            node.shard = self.roles["P"].shard
            if name == "X":
                self.strangers.append(node)
                node("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
                lab.until(lambda: "state:ok" in node("CLUSTER", "INFO"))
                self.write(node, self.name_keys(node, 500))
        return self.roles[name]

    def write_call(self, words: str) -> str:
        """The command line as a step would print it."""
        slots = lab.SLOTS[self.roles["P"].shard]
        values = {name: f"{self.find_role(name).ip}:{lab.PORT}" for name in re.findall(r"\$([A-Z])\b", words)}
        words = string.Template(words).substitute(values, SLOTS=f"{slots[0]}-{slots[-1]}")
        return write_call(self, words)

    def take_step(self, step: str) -> None:
        """Takes a step such as `P add 20`. A step that a server refuses breaks the run."""
        role, rest = step.split(" ", 1)
        self.terminal.note(f"node {self.find_role(role).index}: {rest}")
        self.apply([rest], [self.find_role(role).index])
        if self.refusals:
            raise RuntimeError(self.refusals[0])

    def prepare(self, line: str) -> None:
        """Runs a call that belongs to the situation."""
        status, output = self.terminal.run(self.terminal.read(line))
        if status != 0:
            raise RuntimeError(f"exit {status} in the preparation: {line}\n{output}")

    # Keys

    def name_keys(self, node: Node, count: int) -> list[str]:
        tags = itertools.cycle(lab.TAGS[node.shard][-TAGS:])
        return [f"{{{next(tags)}}}mk{next(self.numbers):05}" for _ in range(count)]

    def write(self, node: Node, keys: list[str], value: str = "x") -> None:
        """Also writes into a slot that the node imports."""
        self.keys.update(keys)
        for start in range(0, len(keys), 500):
            commands = [words for key in keys[start : start + 500] for words in (["ASKING"], ["SET", key, value])]
            node.admin.send_packed_command(node.admin.pack_commands(commands))
            for _ in commands:
                node.admin.read_response()
        if node not in self.strangers and self.lagging.isdisjoint(self.list_shard(node)):
            node("WAIT", sum(map(self.is_linked, self.list_shard(node))), 2000)

    def do_add(self, node: Node, count: str) -> None:
        """Writes new keys to the shard, as soon as its primary takes them."""
        lab.until(lambda: self.find_leader(node)("DEL", f"{{{lab.TAGS[node.shard][0]}}}none") == 0, 15)
        self.added = self.name_keys(node, int(count))
        self.write(self.find_leader(node), self.added)
        self.written |= {(key, "x") for key in self.added}

    def do_change(self, node: Node) -> None:
        self.write(node, self.added[:500], "y")

    def do_forget(self, node: Node) -> None:
        for _, keys in itertools.groupby(sorted(self.added), slot_of):
            node("DEL", *keys)

    def do_backup(self, node: Node) -> None:
        if node in self.strangers:
            self.prepare(f"{PROGRAM} repair save {node.ip}:{lab.PORT} foreign.resp --user admin --yes")
        else:
            self.prepare(self.write_call(f"save {node.ip}:{lab.PORT} keys.resp"))

    def do_repair(self, node: Node, operation: str) -> None:
        self.prepare(self.write_call(f"{operation} {node.ip}:{lab.PORT}"))

    # Situations

    def set_slots(self, node: Node, *words: str) -> None:
        for tag in lab.TAGS[self.roles["P"].shard][-TAGS:]:
            node("CLUSTER", "SETSLOT", lab.slot(tag), *words)

    def do_orphan(self, node: Node, role: str) -> None:
        owner = self.roles[role]
        keys = self.name_keys(owner, 6000)
        self.write(owner, keys[:DOUBLES], "y")
        self.set_slots(node, "IMPORTING", owner.id)
        self.write(node, keys)
        self.set_slots(node, "STABLE")

    def do_mark(self, node: Node, role: str) -> None:
        self.set_slots(self.roles[role], "IMPORTING", node.id)
        self.set_slots(node, "MIGRATING", self.roles[role].id)

    def do_migrate(self, node: Node, role: str) -> None:
        """Leaves a migration with some keys on the target, and some on both nodes."""
        target = self.roles[role]
        self.do_mark(node, role)
        for _, keys in itertools.groupby(sorted(self.added[-400:]), slot_of):
            node("MIGRATE", target.ip, lab.PORT, "", 0, 3000, "AUTH2", "admin", lab.PASSWORD, "KEYS", *keys)
        self.write(target, self.added[:DOUBLES], "y")

    def do_lose(self, node: Node, how: str) -> None:
        """The node goes down for the whole run, and its peers notice that."""
        self.do_down(node, how)
        self.gone.add(node)
        lab.until(lambda: re.search(rf"{node.id} \S+ \S*\bfail\b", self.roles["T"]("CLUSTER", "NODES")))
        time.sleep(1)

    def do_block(self, node: Node) -> None:
        node("CONFIG", "SET", "busy-reply-threshold", 100)
        node.connection(None).send_command("EVAL", "while true do end", 0)
        self.gone.add(node)
        self.do_throttle(node, "0.08", "0.02")
        time.sleep(1)

    def do_empty(self, node: Node) -> None:
        """The primary returns without keys, gets a hold, and takes a few writes. Its replica then asks for a full sync."""
        replica = self.mate(node)
        replica("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        self.do_lag(node)
        self.restart_empty(node)
        self.do_repair(node, "hold")
        self.do_add(node, "20")
        self.end_lag()
        lab.until(lambda: "wait_bgsave" in node("INFO", "replication"))
        lab.until(self.is_calm)
        replica("CONFIG", "SET", "cluster-replica-no-failover", "no")

    def do_downgrade(self, node: Node) -> None:
        """The replica falls back to SYNC."""
        node("ACL", "SETUSER", "repl", "-psync", "+sync")
        node("CLIENT", "KILL", "TYPE", "replica")
        lab.until(lambda: "cmdstat_sync:" in node("INFO", "commandstats") and self.is_linked(self.mate(node)))
        node("ACL", "SETUSER", "repl", "+psync")
        time.sleep(3)

    # Faults

    def record_destruction(self, victims: Iterable[Node]) -> None:
        victims = set(victims)
        self.destroyed |= self.read_nodes(victims) - self.read_nodes(set(self.nodes) - victims - self.gone)

    def list_followers(self, node: Node) -> list[Node]:
        return [other for other in self.list_shard(node) if self.find_primary(other) is node]

    def restart_empty(self, node: Node) -> None:
        self.stop(node, signal.SIGKILL)
        self.do_remove(node, "dump.rdb", "appendonlydir")
        self.do_start(node)

    def do_crash(self, node: Node) -> None:
        """A crash also ends a hold. After a lag, the call is to blame for what it has entrusted to this node alone."""
        if node not in self.lagging:
            self.record_destruction([node, *itertools.filterfalse(self.is_linked, self.list_followers(node))])
        self.stop(node, signal.SIGKILL)
        self.end_lag()

    def do_restart(self, node: Node) -> None:
        self.record_destruction([node, *self.list_followers(node)])
        self.restart_empty(node)

    def do_flush(self, node: Node) -> None:
        """Flushes the node, or its primary if it has one that runs."""
        if not self.replies(leader := self.find_leader(node)):
            lab.until(lambda: self.is_primary(node), 5)
            leader = node
        self.record_destruction([leader, *filter(self.is_linked, self.list_followers(leader))])
        leader("FLUSHALL")

    def do_failover(self, node: Node) -> None:
        """A handover loses no write. A primary without slots, or a cluster that lacks votes, needs a takeover."""
        replica = self.mate(node)
        node("WAIT", 1, 2000)
        replica("CLUSTER", "FAILOVER", *["TAKEOVER"] * (bool(self.gone) or not self.own_slots(node)))
        lab.until(lambda: self.is_primary(replica), 8)
        within(3, lambda: not self.is_primary(node))

    def do_lag(self, node: Node) -> None:
        """Replication stops in the shard. The cluster bus goes on."""
        self.lagging = set(self.list_shard(node))
        shard = "{ " + ", ".join(member.ip for member in self.lagging) + " }"
        for port in "sport", "dport":
            lab.run("nft", f"add rule ip lab lag ip saddr {shard} ip daddr {shard} tcp {port} {lab.PORT} drop")

    def end_lag(self) -> None:
        """The replicas connect again. Otherwise the kernel would deliver what a crashed primary had sent."""
        for node in self.lagging:
            self.ask(node, "CLIENT", "KILL", "TYPE", "master")
        self.lagging = set()
        lab.run("nft", "flush chain ip lab lag")

    def undo_slowness(self) -> None:
        self.end_lag()
        for node in self.frozen - self.gone:
            self.resume(node)

    def undo_disturbance(self) -> None:
        """Starts a crashed node after its replica has had the time to take over, and waits until the nodes agree."""
        self.undo_slowness()
        for node in set(self.nodes) - self.gone:
            if not self.runs(node) and (followers := list(filter(self.replies, self.list_followers(node)))):
                within(9, lambda: any(map(self.is_primary, followers)))  # noqa: B023 (called at once)
            self.revive(node)
        self.settle()

    def settle(self) -> None:
        with contextlib.suppress(TimeoutError, redis.RedisError):
            lab.until(self.is_calm, 15)

    def is_calm(self) -> bool:
        """Whether no living node is flagged, no slot has two owners, and each replica is linked unless it cannot be."""
        living = [node for node in self.list_members() if node not in self.gone]
        for node in living:
            table, primary = self.ask(node, "CLUSTER", "NODES"), self.find_primary(node)
            if any(re.search(rf"^{peer.id} \S+ \S*\bfail\b", table, re.M) for peer in living):
                return False
            if primary and primary not in self.gone and not self.is_linked(node) and not self.is_holding(primary):
                return False
        claims = [self.own_slots(node) for node in living]
        is_covered = sum(map(len, claims)) == 16384
        is_up = all("state:ok" in self.ask(node, "CLUSTER", "INFO") for node, own in zip(living, claims, strict=True) if own)
        return sum(map(len, claims)) == len(set[int]().union(*claims)) and (is_up or not is_covered)
