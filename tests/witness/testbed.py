"""The cluster of a follower's run: its faults, their undoing, and the facts, found without the exporter."""

import contextlib
import itertools
import re
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import redis
from redis.connection import AbstractConnection

import lab
from lab import Node
from markers import MARKER, list_data_files, markers_in, slot_of
from shape import Shape, make_certificates, name_tls_files

NETWORK = """add set ip lab lose { type ipv4_addr; }; add set ip lab cut { type ipv4_addr; }
add set ip lab bus { type ipv4_addr; }; add set ip lab new { type ipv4_addr; }
add set ip lab side { type ipv4_addr; }
add rule ip lab in ip saddr @side ip daddr != @side ip daddr 127.0.0.11-127.0.0.49 drop
add rule ip lab in ip daddr @side ip saddr != @side ip saddr 127.0.0.11-127.0.0.49 drop
add rule ip lab in ip saddr @lose drop; add rule ip lab in ip daddr @lose drop
add rule ip lab in ip saddr @cut ip daddr 127.0.0.11-127.0.0.49 drop
add rule ip lab in ip daddr @cut ip saddr 127.0.0.11-127.0.0.49 drop
add rule ip lab in ip saddr @bus tcp dport 16379 drop; add rule ip lab in ip daddr @bus tcp dport 16379 drop
add rule ip lab in ip daddr @new tcp dport 6379 tcp flags == syn drop"""
NO_REPLY = (redis.RedisError, OSError)


def within(seconds: float, test: Callable[[], object]) -> bool:
    end = time.monotonic() + seconds
    while not (met := bool(test())) and time.monotonic() < end:
        time.sleep(1)
    return met


class Service(NamedTuple):
    shards: list[int]  # whose slots all take writes from a client
    markers: set[str]  # that a client can read
    is_split: bool  # two nodes take writes for one slot

    def is_complete(self) -> bool:
        return len(self.shards) == len(lab.SLOTS) and not self.is_split


class Testbed(lab.Lab):
    def __init__(self, folder: Path, server: str, persistence: str, shape: Shape) -> None:
        self.folder, self.server, self.persistence, self.shape = folder, server, persistence, shape
        lab.divide_slots(shape.shards)
        if shape.tls or shape.tls_bus:
            make_certificates(folder)
        super().__init__(folder, server, persistence, shape.render_config(folder), shape.replicas, shape.keys)
        lab.run("nft", NETWORK)
        if shape.names:
            self.publish_names()
            lab.run("mount", "--bind", folder / "hosts", "/etc/hosts")
        self.numbers = itertools.count()
        self.free_addresses = (f"127.0.0.{n}" for n in range(31, 50))
        self.former_addresses: dict[str, Node] = {}
        self.ids = {node.id: node for node in self.nodes}  # also those that a node got later; `node.id` is its first one
        self.gone: set[Node] = set()  # the host never returns
        self.foreign: list[Node] = []  # the nodes of a second cluster, which the exporter watches, too
        self.kept_stopped: set[Node] = set()  # a step has said that the server must not start again
        self.without_volume: set[Node] = set()
        self.frozen: set[Node] = set()
        self.blocked: set[tuple[Node, str]] = set()
        self.down_at: dict[Node, float] = {}  # when a node was first stopped or disconnected since its last start
        self.memory: dict[Node, set[str]] = {}
        self.unassigned: list[tuple[Node, range]] = []
        self.crashes: list[str] = []
        self.backups: list[Path] = []  # directories with an RDB file, which the operator has
        for node in self.primaries:
            self.write_first_keys(node)
        for node in self.nodes if persistence == "rdb" else []:
            self.save_to_disk(node)
        for node in self.primaries:
            self.do_write(node, 40)  # newer than the RDB files
        for node in self.nodes if shape.zones and server.startswith("valkey") else []:
            node("CONFIG", "SET", "availability-zone", self.find_zone(node))
            with node.dir.with_suffix(".conf").open("a") as file:
                print("availability-zone", self.find_zone(node), file=file)
        self.usual = {node: self.settings(node) for node in self.nodes}
        self.set_by_faults: set[tuple[Node, str, str]] = set()
        self.lasting_settings: list[str] = []  # which the steps are meant to change permanently

    def save_to_disk(self, node: Node) -> None:
        """On a busy machine, SAVE blocks a large primary until its replica takes over."""
        lab.until(lambda: node("BGSAVE" if self.shape.keys else "SAVE"))
        lab.until(lambda: self.info(node, "rdb_bgsave_in_progress") == "0", 60)

    def write_first_keys(self, node: Node) -> None:
        """Writes the keys that are in the RDB files, too."""
        self.do_write(node, 200)

    def write_marker(self, connection: AbstractConnection, shard: int, marker: str) -> None:
        lab.ask(connection, "SET", marker, "x")

    def audit(self) -> None:
        """Compares the owners of the slots with the ledger, in a testbed that has one."""

    def connect(self, node: Node, timeout: float = 1) -> AbstractConnection:
        """A connection of the application."""
        login = lab.login("app", timeout)
        if not self.shape.tls:
            return redis.Connection(node.ip, lab.PORT, **login)
        login |= zip(["ssl_ca_certs", "ssl_certfile", "ssl_keyfile"], name_tls_files(self.folder).values(), strict=True)
        return redis.SSLConnection(host=node.ip, port=lab.PORT, ssl_check_hostname=False, **login)

    def find_zone(self, node: Node) -> str:
        """Each replica is in the zone after that of its primary."""
        return f"zone-{(node.shard + node.index // self.shape.shards) % 3}"

    def list_zone(self, node: Node) -> list[Node]:
        return [other for other in self.nodes if self.find_zone(other) == self.find_zone(node)]

    def publish_names(self) -> None:
        (self.folder / "hosts").write_text("".join(f"{node.ip} node-{node.index}.test\n" for node in self.nodes))

    def named(self, text: str) -> list[Node]:
        """The nodes whose address, name or id is in a text. An address that no node has now stands for the node that had it."""
        names = self.former_addresses | {node.ip: node for node in self.nodes}
        names |= {f"node-{node.index}.test": node for node in self.nodes} | {id[:8]: node for id, node in self.ids.items()}
        found = {node for name, node in names.items() if name in text}
        return [node for node in self.nodes if node in found]

    # Faults

    def cause(self, steps: list[str], targets: list[int]) -> None:
        self.apply(steps, targets)
        for node in self.nodes:
            self.excuse_settings(node)

    def excuse_settings(self, node: Node) -> None:
        """The values that a node has now come from a fault, and not from the steps."""
        self.set_by_faults |= {(node, *pair) for pair in self.settings(node).items() - self.usual[node].items()}

    def do_write(self, node: Node, count: int | str = 20) -> None:
        """As a client, so that a node which no client reaches gets none."""
        connection = self.connect(node, 3 if self.replies(node) else 1)
        for tag in itertools.islice(itertools.cycle(lab.TAGS[node.shard]), int(count)):
            self.write_marker(connection, node.shard, f"{{{tag}}}mk{next(self.numbers):05}")
        time.sleep(0.3)

    def do_at(self, node: Node, who: str, *words: str) -> None:
        replicas = [replica for replica in self.replicas if replica.shard == node.shard]
        groups = dict(mate=[self.mate(node)], other=[self.other(node)], second=replicas[1:2], replicas=replicas, all=self.nodes)
        groups |= dict(zone=self.list_zone(node), running=list(filter(self.runs, self.nodes)), new=self.nodes[-1:])
        groups["bystander"] = [self.mate(self.other(self.other(node)))]
        self.apply([shlex.join(words)], [target.index for target in groups[who]])

    def do_down(self, node: Node, how: str) -> None:
        self.in_memory(node)
        self.excuse_settings(node)
        self.down_at.setdefault(node, time.time())
        if how == "kill":
            self.stop(node, signal.SIGKILL)
        elif how == "stop":
            self.stop(node)
        elif how == "dead":
            self.do_down(node, "lose")
            self.stop(node, signal.SIGKILL)
            self.gone.add(node)
        elif how == "freeze":
            node.process.send_signal(signal.SIGSTOP)
            self.frozen.add(node)
        else:
            lab.run("nft", f"add element ip lab {how} {{ {node.ip} }}")
            self.blocked.add((node, how))

    def do_gone(self, node: Node) -> None:
        self.gone.add(node)

    def do_unlist(self, node: Node) -> None:
        for primary in self.primaries:
            primary("CLUSTER", "FORGET", node.id)

    def do_archive(self, node: Node) -> None:
        self.backups.append(self.folder / f"backup-{len(self.backups)}")
        node("SAVE")
        self.copy(node, self.backups[-1], "dump.rdb")
        (node.dir / "dump.rdb").unlink()

    def do_remove(self, node: Node, *names: str) -> None:
        super().do_remove(node, *names)
        if "nodes.conf" in names and not markers_in(node.dir):
            self.without_volume.add(node)

    def do_start(self, node: Node) -> None:
        super().do_start(node)
        if self.replies_with_primary(node):
            self.down_at.pop(node, None)
        self.ids[node("CLUSTER", "MYID")] = node

    def do_move(self, node: Node, ip: str = "") -> None:
        """A stopped node gets another address."""
        ip, file = ip or next(self.free_addresses), node.dir.with_suffix(".conf")
        file.write_text(file.read_text().replace(node.ip, ip))
        self.former_addresses[node.ip], node.ip = node, ip
        self.usual[node] |= dict.fromkeys(["bind", "bind-source-addr", "cluster-announce-ip"], ip)
        self.publish_names()

    def do_swap(self, node: Node) -> None:
        own, others = node.ip, self.other(node).ip
        self.do_move(node, others)
        self.do_move(self.other(node), own)

    def do_give(self, node: Node, count: str) -> None:
        other = self.other(node)
        slots = lab.SLOTS[node.shard][: int(count)]
        other("MULTI")
        other("CLUSTER", "DELSLOTS", *slots)
        other("CLUSTER", "ADDSLOTS", *slots)
        other("CLUSTER", "BUMPEPOCH")
        other("EXEC")
        time.sleep(1)

    def do_unassign(self, node: Node, where: str, first: str, last: str) -> None:
        self.unassigned.append((node, range(int(first), int(last) + 1)))
        self.apply([f"CLUSTER DELSLOTSRANGE {first} {last}"], range(len(self.nodes)) if where == "everywhere" else [node.index])

    # What an operator can do on a host

    def add_server(self) -> Node:
        """Starts an empty server on a new host."""
        node = Node(len(self.nodes), self.folder, self.server, self.persistence, self.shape.render_config(self.folder))
        self.nodes.append(node)
        self.ids[node.id], self.usual[node] = node, self.settings(node)
        return node

    def stop(self, node: Node, how: signal.Signals = signal.SIGTERM) -> None:
        node.process.send_signal(signal.SIGKILL if node in self.frozen else how)
        self.frozen.discard(node)
        try:
            node.process.wait(15)
        except subprocess.TimeoutExpired:
            self.stop(node, signal.SIGKILL)

    def reconnect(self, node: Node) -> None:
        """The network of a zone returns for all its nodes at once."""
        nodes = set(self.list_zone(node) if self.shape.zones else [node]) - self.gone
        for other, how in [block for block in self.blocked.copy() if block[0] in nodes]:
            lab.run("nft", f"delete element ip lab {how} {{ {other.ip} }}")
            self.blocked.remove((other, how))

    def resume(self, node: Node) -> None:
        if node not in self.gone:
            self.reconnect(node)
            self.frozen.discard(node)
            node.process.send_signal(signal.SIGCONT)

    def resume_all(self) -> None:
        for node in self.nodes:
            self.resume(node)

    def revive(self, node: Node) -> None:
        """Brings a node back in the gentlest way: one that still runs is not restarted."""
        self.resume(node)
        if not self.runs(node) and node not in self.gone:
            self.note_crashes()
            if self.shape.moves:
                self.do_move(node)
            try:
                self.do_start(node)
            except (TimeoutError, redis.RedisError):
                node.process.returncode = node.process.poll() and 0  # a server that does not come up has not crashed

    def free_disk(self, node: Node) -> None:
        (node.dir / "ballast").unlink(missing_ok=True)

    def copy(self, node: Node, target: Path, pattern: str) -> None:
        within(5, lambda: self.info(node, "rdb_bgsave_in_progress") != "1")
        target.mkdir(parents=True)
        files = set(node.dir.glob(pattern)) - {node.dir / "ballast"}
        subprocess.run(["cp", "-r", *files, target], capture_output=True, check=False)

    def undo(self) -> None:
        """Undoes what is left of the faults, and leaves time for the harm that a returning node can do."""
        for node in self.kept_stopped:
            if not self.is_listed(node.id):
                self.gone.add(node)  # the steps have retired it

        is_all_back = self.is_settled() and all(node in self.gone for node, _ in self.blocked)
        for node in self.nodes:
            self.free_disk(node)
            self.revive(node)
            self.ask(node, "CONFIG", "SET", "cluster-replica-no-failover", "no")
        time.sleep(0 if is_all_back else 15)
        self.assign_free_slots()

    def assign_free_slots(self) -> None:
        """Gives the slots that a fault has unassigned back to their shard."""
        owned = {slot for node in self.nodes for slot in self.own_slots(node)}
        for node, slots in self.unassigned:
            if free := set(slots) - owned:
                self.ask(node if self.is_primary(node) else self.mate(node), "CLUSTER", "ADDSLOTS", *free)

    # Facts

    def runs(self, node: Node) -> bool:
        return node.process.poll() is None

    def replies(self, node: Node) -> bool:
        return self.runs(node) and node not in self.frozen and (node, "lose") not in self.blocked

    def replies_with_primary(self, node: Node) -> bool:
        """Whether a node and its mate can reach each other."""
        pair = {node, self.mate(node)}
        return all(map(self.replies, pair)) and pair.isdisjoint(blocked for blocked, _ in self.blocked)

    def find_time_of_copy(self, node: Node) -> float:
        """The time of the newest write that a node may have: in its memory if it runs, and otherwise in its files."""
        linked_until = self.down_at.get(node, time.time())
        if self.runs(node):
            return linked_until

        files = list_data_files(node.dir, is_aof=True) + list_data_files(node.dir, is_aof=False)
        saved_at = max((file.stat().st_mtime for file in files if file.exists()), default=0)
        return min(saved_at, linked_until)

    def ask(self, node: Node, *words: object) -> Any:
        """Asks through the node's local socket, and again if the machine was too busy. The reply is empty if there is none."""
        for _ in range(2 * (self.runs(node) and node not in self.frozen)):
            try:
                return node(*words)
            except (redis.TimeoutError, redis.ConnectionError):
                continue
            except NO_REPLY:
                break
        return ""

    def info(self, node: Node, name: str) -> str:
        found = re.search(rf"^{name}:(.*?)\r", self.ask(node, "INFO"), re.M)
        return found[1] if found else ""

    def count_keys(self, node: Node) -> int:
        return sum(map(int, re.findall(r":keys=(\d+)", self.ask(node, "INFO", "keyspace"))))

    def is_primary(self, node: Node) -> bool:
        return self.info(node, "role") == "master"

    def is_linked(self, node: Node) -> bool:
        return self.info(node, "master_link_status") == "up"

    def find_primary(self, node: Node) -> Node | None:
        return next(iter(self.named(self.info(node, "master_host"))), None)

    def is_settled(self) -> bool:
        """Whether each node on a living host owns slots or is a linked replica."""
        return all(self.is_linked(node) or self.own_slots(node) for node in self.nodes if node not in self.gone)

    def is_listed(self, id: str) -> bool:
        return any(id in self.ask(node, "CLUSTER", "NODES") for node in self.nodes if self.replies(node))

    def is_paused(self, node: Node) -> bool:
        """Redis 7.0 does not report a pause. Each pause holds back PUBLISH, and that of a handover ends sooner than this test."""
        try:
            lab.ask(node.connection(11), "PUBLISH", "pause", "")
        except NO_REPLY as error:
            return isinstance(error, redis.TimeoutError)
        return False

    def settings(self, node: Node) -> dict[str, str]:
        words = self.ask(node, "CONFIG", "GET", "*")
        return {name: value for name, value in zip(words[::2], words[1::2], strict=True) if name not in ("replicaof", "slaveof")}

    def find_leftovers(self) -> set[tuple[Node, str, str]]:
        """Each setting that differs from the start and from what a fault has set, and each pause."""
        awake = [node for node in self.nodes if self.runs(node) and node not in self.frozen | self.gone]
        changed = {(node, *pair) for node in awake for pair in self.settings(node).items() - self.usual[node].items()}
        changed = {(node, name, value) for node, name, value in changed if name not in self.lasting_settings}
        return (changed - self.set_by_faults) | {(node, "CLIENT", "PAUSE") for node in awake if self.is_paused(node)}

    def in_memory(self, node: Node) -> set[str]:
        """A frozen node, and one that hides keys of foreign slots, still has what it had when it last showed all."""
        keys = self.ask(node, "KEYS", "*mk*" if self.shape.keys else "*")
        if keys != "" and (self.shape.keys or len(keys) + 1 >= self.count_keys(node)):
            self.memory[node] = set(filter(MARKER.fullmatch, keys))
        return self.memory.get(node, set()) if self.runs(node) else set()

    def existing(self) -> set[str]:
        return {key for node in set(self.nodes) - self.gone for key in self.in_memory(node) | markers_in(node.dir)}

    def own_slots(self, node: Node) -> set[int]:
        line = re.search(r"myself,master.*connected(.*)", self.ask(node, "CLUSTER", "NODES"))
        ranges = re.findall(r" (\d+)(?:-(\d+))?", line[1] if line else "")
        return set[int]().union(*(range(int(first), int(last or first) + 1) for first, last in ranges))

    def find_owners(self, nodes: list[Node]) -> dict[int, Node]:
        """The owner of each slot among the nodes that reply. Of two nodes that claim a slot, the higher epoch wins."""
        epochs = {}
        for node in filter(self.replies, nodes):
            if epoch := re.search(r"cluster_my_epoch:(\d+)", self.ask(node, "CLUSTER", "INFO")):
                epochs[node] = int(epoch[1])
        return {slot: node for node in sorted(epochs, key=epochs.__getitem__) for slot in self.own_slots(node)}

    def with_their_owner(self) -> set[str]:
        """The markers that the owner of their slot has, even if it refuses commands because another shard is down."""
        owners = {node: self.own_slots(node) for node in self.nodes if node not in self.gone}
        return {key for node, own in owners.items() if own for key in self.in_memory(node) if slot_of(key) in own}

    def service(self) -> Service:
        """What a client gets. No client is sent to a server that knows no other node."""
        slots: set[int] = set()
        markers: set[str] = set()
        is_split = False
        for node in filter(self.replies, self.nodes):
            own = self.own_slots(node)
            # A primary may own only slots without markers. The numbers are tags for any other slot.
            tags = itertools.chain(*lab.TAGS, map(str, itertools.count()))
            tag = next(tag for tag in tags if lab.slot(tag) in own) if own else None
            if tag and "cluster_known_nodes:1\r" not in self.ask(node, "CLUSTER", "INFO"):
                connection = self.connect(node, 3)
                with contextlib.suppress(*NO_REPLY):
                    lab.ask(connection, "EXISTS", f"{{{tag}}}none")
                    markers |= {key for key in lab.ask(connection, "KEYS", "*mk*") if slot_of(key) in own}
                    lab.ask(connection, "DEL", f"{{{tag}}}none")
                    is_split |= not slots.isdisjoint(own)
                    slots |= own
                connection.disconnect()
        return Service([shard for shard, its_slots in enumerate(lab.SLOTS) if slots.issuperset(its_slots)], markers, is_split)

    def note_crashes(self) -> None:
        for node in self.nodes:
            if node.process.poll() not in (None, 0, -signal.SIGKILL):
                log = node.dir.with_suffix(".log").read_text(errors="replace")
                reason = re.findall(r"==> .*|Guru Meditation.*", log) or log.splitlines()
                self.crashes.append(f"node {node.index}: {reason[-1][-160:]}")
                node.process.returncode = 0
