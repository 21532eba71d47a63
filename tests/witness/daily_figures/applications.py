"""Draws workloads and faults for a real cluster. Nothing else uses that cluster, so the truth is known exactly."""

import os
import random
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from typing import Any, NamedTuple

import redis

import lab

from .judge import BYTES, KEYS, SAMPLED_KEYS, WITHOUT_TTL, Truth

CHANCE_OF_CHANGE = 0.2  # in each step
UNCERTAIN_SECONDS = 40  # a slow interval and a poll
FULL_SAMPLES = 10  # with more primaries, the samples shrink


class Family(NamedTuple):
    prefix: str
    pattern: str
    value_bytes: int
    has_ttl: bool
    most_keys: int


class Key(NamedTuple):
    family: Family
    slot: int
    size: int


FAMILIES = [
    Family("session", "session:{0}", 200, True, 40_000),
    Family("prod:reports", "prod:reports:{0}", 9000, False, 6000),
    Family("prod:carts", "prod:carts:{0}", 400, False, 20_000),
    Family("bull:mail", "bull:{{mail}}:{0}", 900, False, 8000),
    Family("celery-task-meta", "celery-task-meta-{0:016x}-41d4", 600, True, 20_000),
    Family("lock", "lock_{0}", 2, True, 150_000),
    Family("query", "query:{0}:" + "q" * 600, 100, True, 5000),
    Family("video", "video:{0}", 2_000_000, False, 5),
]


class Applications:
    def __init__(self, nodes: list[str], rng: random.Random) -> None:
        self.rng = rng
        self.nodes = {node: redis.Redis.from_url(f"redis://{node}") for node in nodes}
        self.pids = {node: self.ask(node, "INFO")["process_id"] for node in nodes}
        self.owners: list[str] = []
        self.keys: dict[str, Key] = {}
        self.calls: Counter[str] = Counter()
        self.uncertain_calls: Counter[str] = Counter()
        self.connections: dict[tuple[str, str], list[Any]] = {}
        self.disturbed_node: str | None = None
        self.heal: Callable[[], object] = lambda: None
        self.healed_at = 0.0
        self.truths: list[Truth] = []
        self.read_owners()
        for node in nodes:
            self.ask(node, "ACL", "SETUSER", "shop", "on", "nopass", "+@all")

    def ask(self, node: str, *words: object) -> Any:
        return self.nodes[node].execute_command(*words)

    def read_owners(self) -> None:
        self.owners = [""] * 16384
        for first, last, (host, port, *_), *_ in self.ask(next(iter(self.nodes)), "CLUSTER", "SLOTS"):
            self.owners[first : last + 1] = [f"{host.decode()}:{port}"] * (last - first + 1)

    def send(self, calls: list[tuple[str, tuple[object, ...]]]) -> dict[str, Any]:
        """Sends each call to the primary of its key, unless that is full or frozen. Returns the last reply for each key."""
        by_node: dict[str, list[tuple[str, tuple[object, ...]]]] = {}
        for key, words in calls:
            by_node.setdefault(self.owners[redis.crc.key_slot(key.encode())], []).append((key, words))
        by_node.pop(self.disturbed_node or "", None)

        replies: dict[str, Any] = {}
        for node, sent in by_node.items():
            pipeline = self.nodes[node].pipeline(transaction=False)
            for _, words in sent:
                pipeline.execute_command(*words)
            replies.update(zip((key for key, _ in sent), pipeline.execute(), strict=True))
        return replies

    def import_keys(self) -> str:
        family = self.rng.choice(FAMILIES)
        count = self.rng.randint(family.most_keys // 5, family.most_keys)
        names = {family.pattern.format(self.rng.getrandbits(44)) for _ in range(count)}
        ttl = ("EX", 86_400) if family.has_ttl else ()
        sizes = (self.rng.randint(family.value_bytes // 2, family.value_bytes * 3 // 2) for _ in names)

        written = self.send([(name, ("SET", name, b"x" * size, *ttl)) for name, size in zip(sorted(names), sizes, strict=True)])
        self.calls["set"] += len(written)
        for name, size in self.send([(name, ("MEMORY", "USAGE", name)) for name in written]).items():
            self.keys[name] = Key(family, redis.crc.key_slot(name.encode()), size)
        return f"{len(written)} new keys of {family.prefix}"

    def remove_keys(self) -> str:
        family = self.rng.choice(sorted({key.family for key in self.keys.values()}) or FAMILIES)
        share = self.rng.choice([0.3, 0.9, 1])
        names = [name for name, key in self.keys.items() if key.family == family and self.rng.random() < share]

        removed = self.send([(name, ("PEXPIRE", name, 1) if family.has_ttl else ("DEL", name)) for name in names])
        for name in removed:
            del self.keys[name]
        return f"{len(removed)} keys of {family.prefix} {'expire' if family.has_ttl else 'are deleted'}"

    def send_requests(self) -> None:
        names = [f"visits:{number}" for number in range(self.rng.randint(20, 200))]
        self.calls["get"] += len(self.send([(name, ("GET", name)) for name in names]))
        self.calls["blpop"] += len(self.send([(name, ("BLPOP", name, 0.01)) for name in names[:2]]))

        # The script leaves no key.
        script = "redis.call('PFADD', KEYS[1], 1); redis.call('PFCOUNT', KEYS[1]); return redis.call('DEL', KEYS[1])"
        scripts = len(self.send([(name, ("EVAL", script, 1, name)) for name in names]))
        self.calls.update(dict(eval=scripts, pfadd=scripts, pfcount=scripts))

    def open_connections(self, label: str, count: int) -> None:
        for node in self.nodes.keys() - {self.disturbed_node}:
            host, port = node.split(":")
            for _ in range(count):
                name = label.replace("*", f"7d9f8b6c4-x{self.rng.randint(10, 99)}kq")
                connection = redis.Connection(host=host, port=int(port), username="shop", password="any", client_name=name)
                connection.connect()
                self.connections.setdefault((node, label), []).append(connection)

    def restart_workers(self) -> str:
        for node in self.nodes:
            for connection in self.connections.pop((node, "worker-*"), []):
                connection.disconnect()
        return "the workers close their connections"

    def allow_for_lost_calls(self) -> None:
        earlier = [truth for truth in self.truths if truth.time < time.time() - UNCERTAIN_SECONDS]
        self.uncertain_calls += self.calls - (earlier[-1].calls if earlier else Counter())

    def fail_over(self) -> str:
        replica = self.rng.choice([node for node in self.nodes if node not in self.owners])
        self.allow_for_lost_calls()
        lab.until(lambda: self.ask(replica, "INFO")["master_link_status"] == "up")
        self.ask(replica, "CLUSTER", "FAILOVER")
        while replica not in self.owners:
            time.sleep(1)
            self.read_owners()
        return f"{replica} takes over"

    def move_slots(self) -> str:
        source, target = self.rng.sample(sorted(set(self.owners)), 2)
        source_id, target_id = (self.ask(node, "CLUSTER", "MYID").decode() for node in [source, target])
        options = f"--cluster-from {source_id} --cluster-to {target_id} --cluster-slots 150 --cluster-pipeline 100 --cluster-yes"
        program = os.environ.get("REDIS_CLI", "redis-cli")
        subprocess.run([program, "--cluster", "reshard", source, *options.split()], stdout=subprocess.DEVNULL, check=True)
        time.sleep(1)
        self.read_owners()
        return f"slots move from {source} to {target}"

    def fill_node(self) -> str:
        node = self.disturbed_node = self.rng.choice(sorted(set(self.owners)))
        self.ask(node, "CONFIG", "SET", "maxmemory", self.ask(node, "INFO")["used_memory"] + 100_000)
        self.heal = lambda: self.ask(node, "CONFIG", "SET", "maxmemory", 0)
        self.healed_at = time.time() + self.rng.randint(30, 150)
        return f"{node} is full"

    def freeze_node(self) -> str:
        node = self.disturbed_node = self.rng.choice(sorted(set(self.owners)))
        self.allow_for_lost_calls()
        os.kill(self.pids[node], signal.SIGSTOP)
        self.heal = lambda: os.kill(self.pids[node], signal.SIGCONT)
        self.healed_at = time.time() + self.rng.randint(10, 150)
        return f"{node} is frozen"

    def run_step(self) -> str | None:
        """Runs the usual workload and at times one change, which it returns."""
        if self.disturbed_node and time.time() > self.healed_at:
            self.heal()
            self.disturbed_node = None

        self.send_requests()
        self.open_connections("worker-*", self.rng.randint(0, 1))

        changes = [self.import_keys, self.import_keys, self.import_keys, self.remove_keys, self.remove_keys]
        if not self.disturbed_node:
            changes += [self.restart_workers, self.fail_over, self.move_slots, self.fill_node, self.freeze_node]
        change = self.rng.choice(changes)() if self.rng.random() < CHANCE_OF_CHANGE else None
        self.record_truth()
        return change

    def record_truth(self) -> None:
        truth = Truth(time.time(), calls=self.calls.copy(), uncertain_calls=self.uncertain_calls.copy())
        truth.connections.update({part: len(connections) for part, connections in self.connections.items()})
        truth.disturbed_node = self.disturbed_node

        populations = Counter(self.owners[key.slot] for key in self.keys.values())
        sampled = SAMPLED_KEYS * min(1, FULL_SAMPLES / len(set(self.owners)))
        for key, count in Counter((key.family, self.owners[key.slot], key.size) for key in self.keys.values()).items():
            family, owner, size = key
            weight = max(round(populations[owner] / sampled), 1)
            for metric, value in [(KEYS, 1), (BYTES, size), (WITHOUT_TTL, 0 if family.has_ttl else size)]:
                truth.prefixes[metric, family.prefix] += count * value
                truth.variances[metric, family.prefix] += count * weight * value**2
        self.truths.append(truth)
