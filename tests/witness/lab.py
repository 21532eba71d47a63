"""The servers of one run and what can be done to them. Works only inside the run's own namespaces."""

import binascii
import contextlib
import functools
import itertools
import os
import resource
import shlex
import shutil
import signal
import socket
import string
import subprocess
import threading
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import redis
from redis.connection import AbstractConnection

Json = dict[str, Any]
SERVERS_SCRIPT = Path(__file__).resolve().parents[2] / "scripts" / "servers"
UNSHARE = "unshare --net --pid --fork --kill-child --mount-proc".split()
PORT, PASSWORD = 6379, "secret"
EXPORTER_GROUP, OBSERVER_IP = 4242, "127.0.0.2"  # how nftables tells these two from the application
SLOTS: list[range] = []  # of each shard
TAGS: list[list[str]] = []  # hash tags in the slots of each shard
LIBRARY = "#!lua name=app\nredis.register_function('bump', function(k) return redis.call('INCR', k[1]) end)"
PERSISTENCE = {"none": 'save ""', "rdb": "save 3600 1", "aof": 'save ""\nappendonly yes'}
CONFIG = """bind {ip}
bind-source-addr {ip}
cluster-announce-ip {ip}
unixsocket {dir}.sock
logfile /dev/null
dir {dir}
cluster-enabled yes
cluster-node-timeout 5000
repl-diskless-sync-delay 0
maxmemory 256mb
enable-debug-command yes
masteruser repl
masterauth {password}
user default off
user admin on >{password} ~* &* +@all
user repl on >{password} +psync +replconf +ping
user app on >{password} ~* &* +@all -@admin
user monitor on >{password} resetkeys resetchannels -@all +ping +info +cluster|info +cluster|nodes +cluster|links \
+config|get +lastsave +time +slowlog|len +latency|latest +latency|histogram +cluster|countkeysinslot \
+dbsize +client|list +client|setname
{persistence}
"""


def slot(tag: str) -> int:
    return binascii.crc_hqx(tag.encode(), 0) % 16384


def divide_slots(shards: int) -> None:
    """Sets the number of shards, before the cluster is made."""
    SLOTS[:] = [range(16384 * i // shards, 16384 * (i + 1) // shards) for i in range(shards)]
    TAGS[:] = [[tag for tag in (f"t{n}" for n in range(200)) if slot(tag) in slots][:32] for slots in SLOTS]


divide_slots(3)


def run(*words: str | Path) -> str:
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


@functools.cache
def find_program(server: str, program: str = "server") -> str:
    """The path of a server that `scripts/servers get` has fetched, or of its "cli"."""
    return run(SERVERS_SCRIPT, "path", server, program)


def background(function: Callable[..., object], *args: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=args, daemon=True)
    thread.start()
    return thread


def until(test: Callable[[], object], seconds: float = 40) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(redis.RedisError, OSError):
            if test():
                return
        time.sleep(0.2)
    raise TimeoutError(f"waited {seconds} s at line {test.__code__.co_firstlineno}")


def ask(connection: AbstractConnection, *words: object) -> Any:
    connection.send_command(*words)
    return connection.read_response()


def login(user: str, timeout: float | None) -> dict[str, Any]:
    return dict(username=user, password=PASSWORD, socket_timeout=timeout, decode_responses=True, lib_name=None, lib_version=None)


def enter(folder: Path) -> None:
    """Prepares the namespaces. When process 1 ends, the kernel ends everything that it has started."""
    if os.getpid() != 1 or "UP" in run("ip", "-brief", "link"):
        raise SystemExit("not in fresh namespaces")
    os.setsid()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    run("ip", "link", "set", "lo", "up")
    run("mount", "-t", "tmpfs", "tmpfs", folder)
    run("mount", "--bind", "/dev/null", "/etc/resolv.conf")
    run(
        "nft",
        "add table ip lab; add chain ip lab in { type filter hook input priority 0; };"
        "add chain ip lab out { type filter hook output priority 0; };"
        f"add rule ip lab out meta skgid {EXPORTER_GROUP} meta mark set 1;"
        f"add rule ip lab out ip saddr {OBSERVER_IP} meta mark set 1",
    )


class Node:
    def __init__(self, index: int, folder: Path, server: str, persistence: str, config: str = CONFIG) -> None:
        self.index, self.shard, self.ip, self.dir = index, index % len(SLOTS), f"127.0.0.{11 + index}", folder / str(index)
        self.program = find_program(server)
        self.dir.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", self.dir)
        self.dir.with_suffix(".conf").write_text(
            config.format(ip=self.ip, dir=self.dir, password=PASSWORD, persistence=PERSISTENCE[persistence])
        )
        self.start()
        self.id: str = self("CLUSTER", "MYID")

    def start(self) -> None:
        self.process = subprocess.Popen(
            [self.program, self.dir.with_suffix(".conf")], stdout=subprocess.DEVNULL, start_new_session=True
        )
        resource.prlimit(self.process.pid, resource.RLIMIT_AS, (2 << 30, 2 << 30))
        self.admin = self.connection()
        until(lambda: self("PING"), 10)

    def connection(self, timeout: float | None = 3) -> redis.UnixDomainSocketConnection:
        return redis.UnixDomainSocketConnection(f"{self.dir}.sock", **login("admin", timeout))

    def __call__(self, *words: object) -> Any:
        return ask(self.admin, *words)


class Lab:
    """With three shards, nodes 0 to 2 start as primaries, and 3 to 5 as their replicas. Each shard gets `keys` keys of 1 kB."""

    def __init__(
        self, folder: Path, server: str, persistence: str, config: str = CONFIG, replicas: int = 1, keys: int = 0
    ) -> None:
        shards = len(SLOTS)
        self.nodes = nodes = [Node(i, folder, server, persistence, config) for i in range(shards * (1 + replicas))]
        self.primaries, self.replicas = nodes[:shards], nodes[shards:]  # as they began
        self.pace: list[float] = [1] * shards
        self.held: list[socket.socket] = []
        self.calmed = threading.Event()  # ends the faults that repeat
        self.refusals: list[str] = []
        for node in nodes:
            node("CLUSTER", "SET-CONFIG-EPOCH", node.index + 1)
        for node, slots in zip(nodes, SLOTS, strict=False):
            node("CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1])
            node("FUNCTION", "LOAD", LIBRARY)
            for tag in TAGS[node.shard][:20] if keys else []:
                node("DEBUG", "POPULATE", keys // 20, f"{{{tag}}}data", 1000)
        for a, b in itertools.combinations(nodes, 2):
            a("CLUSTER", "MEET", b.ip, PORT)
        for node in self.replicas:
            until(lambda: node("CLUSTER", "REPLICATE", self.mate(node).id))  # noqa: B023 (called at once)
        until(lambda: all("link_status:up" in n("INFO", "replication") for n in self.replicas), 40 + keys / 2000)
        until(lambda: all(n("CLUSTER", "NODES").count("slave") == len(self.replicas) for n in nodes))
        until(lambda: all("state:ok" in n("CLUSTER", "INFO") for n in nodes))

    def mate(self, node: Node) -> Node:
        """The first replica of a primary, or the primary of a replica, as they began. Without replicas it is the node itself."""
        return (self.replicas if self.replicas and node in self.primaries else self.primaries)[node.shard]

    def other(self, node: Node) -> Node:
        return self.primaries[(node.shard + 1) % len(SLOTS)]

    def apply(self, steps: Iterable[str], targets: Iterable[int]) -> None:
        for step, node in itertools.product(steps, [self.nodes[i] for i in targets]):
            mate, other, slots = self.mate(node), self.other(node), SLOTS[node.shard]
            verb, *words = shlex.split(
                string.Template(step.replace("\\n", "\n")).substitute(
                    ip=node.ip,
                    id=node.id,
                    mate_ip=mate.ip,
                    mate_id=mate.id,
                    other_ip=other.ip,
                    other_id=other.id,
                    first=slots[0],
                    tenth=slots[546],
                    last=slots[-1],
                    tag=TAGS[node.shard][0],
                    slot=slot(TAGS[node.shard][0]),
                    certificate=node.dir.with_suffix(".pem"),
                    clients=f"ip saddr 127.0.0.1-{OBSERVER_IP}",
                    app="ip saddr 127.0.0.1 meta mark 0",
                    exporter="meta mark 1",
                )
            )
            try:
                if verb.isupper():
                    node(verb, *words)
                else:
                    getattr(self, "do_" + verb)(node, *words)
            except (redis.RedisError, OSError, subprocess.TimeoutExpired) as error:
                self.refusals.append(f"node {node.index}: {step}: {error}")

    def do_wait(self, node: Node, seconds: str) -> None:
        time.sleep(float(seconds))

    def do_mate(self, node: Node, *words: str) -> None:
        self.mate(node)(*words)

    def do_pace(self, node: Node, factor: str) -> None:
        self.pace[node.shard] = float(factor)

    def do_every(self, node: Node, seconds: str, *words: str) -> None:
        def repeat(connection: AbstractConnection) -> None:
            while not self.calmed.is_set():
                due = time.monotonic() + float(seconds)
                with contextlib.suppress(redis.RedisError):
                    ask(connection, *words)
                time.sleep(max(0.05, due - time.monotonic()))

        background(repeat, node.connection(timeout=None))

    def do_recur(self, node: Node, period: str, length: str, begin: str, end: str) -> None:
        def repeat(connection: AbstractConnection) -> None:
            while not self.calmed.is_set():
                for command, pause in (begin, float(length)), (end, float(period) - float(length)):
                    with contextlib.suppress(redis.RedisError):
                        ask(connection, *command.split())
                    time.sleep(pause)

        background(repeat, node.connection())

    def do_hold(self, node: Node, count: str, *words: str) -> None:
        for _ in range(int(count)):
            self.held.append(socket.create_connection((node.ip, PORT), 1))
            self.held[-1].sendall(f"AUTH app {PASSWORD}\r\n{' '.join(words)}\r\n".encode())

    def do_fill(self, node: Node, megabytes: str) -> None:
        for n in range(int(megabytes) * 10):
            node("SETRANGE", f"{{{TAGS[node.shard][0]}}}ballast{n}", 100_000, "x")

    def do_slots(self, node: Node, where: str, *words: str) -> None:
        """CLUSTER SETSLOT for a quarter of the slots that the application uses on this shard."""
        for tag in TAGS[node.shard][:8]:
            (node if where == "self" else self.other(node))("CLUSTER", "SETSLOT", slot(tag), *words)

    def do_reshard(self, node: Node, pause: str = "0.5") -> None:
        other = self.other(node)
        for number in map(slot, TAGS[node.shard][:8]):
            other("CLUSTER", "SETSLOT", number, "IMPORTING", node.id)
            node("CLUSTER", "SETSLOT", number, "MIGRATING", other.id)
            while keys := node("CLUSTER", "GETKEYSINSLOT", number, 20):
                node("MIGRATE", other.ip, PORT, "", 0, 2000, "AUTH2", "admin", PASSWORD, "KEYS", *keys)
            for end in other, node:
                end("CLUSTER", "SETSLOT", number, "NODE", other.id)
            time.sleep(float(pause))

    def do_signal(self, node: Node, name: str) -> None:
        node.process.send_signal(signal.Signals["SIG" + name])

    def do_throttle(self, node: Node, stopped: str, running: str) -> None:
        """Like a CPU quota. With short times it keeps a spinning server from disturbing other runs."""

        def repeat() -> None:
            while not self.calmed.is_set():
                for name, pause in ("STOP", stopped), ("CONT", running):
                    self.do_signal(node, name)
                    time.sleep(float(pause))

        background(repeat)

    def do_remove(self, node: Node, *names: str) -> None:
        node.process.wait(15)
        for name in names:
            shutil.rmtree(node.dir / name, ignore_errors=True)
            (node.dir / name).unlink(missing_ok=True)

    def do_start(self, node: Node) -> None:
        node.process.wait(15)
        node.start()

    def do_rlimit(self, node: Node, name: str, value: str) -> None:
        resource.prlimit(node.process.pid, getattr(resource, "RLIMIT_" + name), (int(value), int(value)))

    def do_diskfull(self, node: Node) -> None:
        with contextlib.suppress(OSError):
            (node.dir / "ballast").write_bytes(bytes(48 << 20))

    def do_nft(self, node: Node, *words: str) -> None:
        run("nft", "add rule ip lab in " + " ".join(words))

    def do_reconnect(self, node: Node) -> None:
        """Undoes all rules of `nft`."""
        run("nft", "flush chain ip lab in")
