"""The judge: an application that notes how each of its requests went."""

import collections
import contextlib
import itertools
import random
import re
import threading
import time
from typing import Any, NamedTuple

import redis
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, LoadBalancingStrategy, RedisCluster
from redis.retry import Retry

from lab import PASSWORD, PORT, TAGS, Json, ask, background, slot, until

TIMEOUT, SLOW = 1.0, 0.25
# The kinds of requests of each application, a second and shard.
# Pooled connections keep their slot table. So a wrong announced address affects only `fresh`, which opens a new connection.
APPLICATIONS: dict[str, dict[str, float]] = {
    "mixed": dict(read=8, write=4, large=1, script=1.5, function=1.5, multi=1.5, pubsub=1.5, fresh=1.5),
    "single-keys": dict(read=12, store=8),
    "several-keys": dict(read_several=8, store_several=6, multi=6),
    "scripts": dict(script=6, long_script=10, function=4),
    "replica-reads": dict(read=15, store=5),
    "one-connection": dict(retry=20),
}
# The share of these rates at first, and when the fault begins.
TRAFFIC = dict(steady=(1.0, 1.0), rising=(0.2, 1.5), falling=(1.5, 0.4), absent=(1.0, 0.0))
LOGIN: dict[str, Any] = dict(
    username="app",
    password=PASSWORD,
    socket_timeout=TIMEOUT,
    socket_connect_timeout=TIMEOUT,
    decode_responses=True,
    lib_version="1",
)
SCRIPT = "return redis.call('INCR', KEYS[1])"
LONG_SCRIPT = "for _ = 1, 5 do redis.call('GET', KEYS[1]) end " + SCRIPT
ATTEMPTS = 3  # on one connection
WRITING_KINDS = {"store", "store_several", "large", "script", "long_script", "function", "multi"}


class Request(NamedTuple):
    at: float
    kind: str
    seconds: float
    weight: float
    error: str | None


class WrongReply(Exception):
    pass


class Traffic:
    """Changes evenly for some seconds, and then stays. The change ends at `ends_at`, in monotonic time."""

    def __init__(self, name: str, ends_at: float, seconds: float) -> None:
        (self.first, self.last), self.ends_at, self.seconds = TRAFFIC[name], ends_at, seconds

    def level(self) -> float:
        left = min(1, max(0, (self.ends_at - time.monotonic()) / self.seconds))
        return self.last + (self.first - self.last) * left


STEADY = Traffic("steady", 0, 1)


class Application:
    """Uses the keys of one shard. Each kind of request has its own thread, so one that hangs hides no other."""

    def __init__(self, shard: int, ips: list[str], name: str = "mixed") -> None:
        self.shard, self.name, self.traffic, self.running = shard, name, STEADY, True
        self.links: dict[str, redis.Connection] = {}
        self.logged_in: set[str] = set()
        self.turn = threading.Lock()
        self.requests: list[Request] = []
        self.subscriber: redis.Connection | None = None
        self.numbers = itertools.count()
        # Any: the types of redis-py do not distinguish a reply from an awaitable, and two methods are replaced below.
        client: Any = RedisCluster(
            startup_nodes=[ClusterNode(ip, PORT) for ip in ips],
            dynamic_startup_nodes=False,
            require_full_coverage=False,
            retry=Retry(NoBackoff(), 1),
            load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN_REPLICAS if name == "replica-reads" else None,
            **LOGIN,
        )
        self.client = client
        self.ips, self.refreshed, self.initialize = ips, 0.0, self.client.nodes_manager.initialize
        self.client.nodes_manager.initialize = self.refresh
        # it would ask one fixed node for the keys of every FCALL, and so spread that node's trouble to all shards
        self.client._get_command_keys = lambda *words: [words[3 if words[0] == "FCALL" else 1]]
        self.sha = self.client.script_load(SCRIPT)
        self.acknowledged = {tag: [f"{{{tag}}}old{n}" for n in range(100)] for tag in TAGS[shard]}
        for keys in self.acknowledged.values():
            self.client.mset({key: key * 8 for key in keys})
        if name == "replica-reads":
            until(self.knows_replica)

    def refresh(self) -> None:
        """redis-py forgets seeds that failed once, and rebuilds its slot table after every error, which takes a core."""
        if time.monotonic() - self.refreshed > 1:
            self.refreshed = time.monotonic()
            for node in (ClusterNode(ip, PORT) for ip in self.ips):
                self.client.nodes_manager.startup_nodes.setdefault(node.name, node)
            self.initialize()

    def read(self, tag: str) -> None:
        self.client.get(f"{{{tag}}}old0")

    def write(self, tag: str) -> None:
        key = f"{{{tag}}}new{next(self.numbers)}"
        self.client.set(key, key)
        self.acknowledged[tag].append(key)
        if self.client.get(key) != key:
            raise WrongReply("the write is not read back")

    def store(self, tag: str) -> None:
        key = f"{{{tag}}}new{next(self.numbers)}"
        self.client.set(key, key)
        self.acknowledged[tag].append(key)

    def read_several(self, tag: str) -> None:
        """The last key is missing, as in a cache."""
        self.client.mget([f"{{{tag}}}{name}" for name in ("old0", "old1", "missing")])

    def store_several(self, tag: str) -> None:
        key = f"{{{tag}}}new{next(self.numbers)}"
        self.client.mset({f"{{{tag}}}old1": key, key: key})
        self.acknowledged[tag].append(key)

    def retry(self, tag: str) -> None:
        """What a small program does: one connection to each primary, which it keeps after an error, and a few attempts."""
        key = f"{{{tag}}}old2"
        words = ("SET", key, "new") if next(self.numbers) % 5 < 2 else ("GET", key)
        if not self.turn.acquire(timeout=TIMEOUT):
            raise TimeoutError("the connection is busy")
        try:
            for _ in range(ATTEMPTS - 1):
                with contextlib.suppress(redis.RedisError):
                    return self.send_on_link(words)
            self.send_on_link(words)
        finally:
            self.turn.release()

    def send_on_link(self, words: tuple[str, ...]) -> None:
        node = self.client.get_node_from_key(words[1])
        options = dict(LOGIN, username=None, password=None, lib_name=None, lib_version=None)
        link = self.links.setdefault(node.name, redis.Connection(node.host, node.port, **options))
        try:
            if node.name not in self.logged_in:
                link.send_command("AUTH", "app", PASSWORD)
                link.read_response(disconnect_on_error=False)
                self.logged_in.add(node.name)
            ask(link, *words)
        except redis.exceptions.AskError:  # MOVED, too
            self.client.execute_command(*words)
        except redis.AuthenticationError:
            self.logged_in.discard(node.name)
            raise
        except (redis.ConnectionError, redis.TimeoutError):
            self.logged_in.discard(node.name)
            link.disconnect()
            with contextlib.suppress(redis.exceptions.RedisClusterException):
                self.refresh()
            raise

    def large(self, tag: str) -> None:
        key = f"{{{TAGS[self.shard][-1]}}}large"
        self.client.set(key, "x" * 50_000, ex=600)
        self.client.get(key)

    def script(self, tag: str) -> None:
        try:
            self.client.evalsha(self.sha, 1, f"{{{tag}}}count")
        except redis.exceptions.NoScriptError:
            self.client.eval(SCRIPT, 1, f"{{{tag}}}count")

    def long_script(self, tag: str) -> None:
        self.client.eval(LONG_SCRIPT, 1, f"{{{tag}}}count")

    def function(self, tag: str) -> None:
        self.client.fcall("bump", 1, f"{{{tag}}}count")

    def multi(self, tag: str) -> None:
        """Not with RedisCluster.pipeline: in redis-py 6.4 one error in such a transaction breaks the client for good."""
        key = f"{{{tag}}}hash"
        owner = self.client.get_redis_connection(self.client.get_node_from_key(key))
        try:
            owner.pipeline().hincrby(key, "n").expire(key, 600).execute()
        except redis.exceptions.AskError:  # MOVED, too
            self.client.hincrby(key, "n")

    def pubsub(self, tag: str, retry: bool = True) -> None:
        channel, text = TAGS[self.shard][-1], str(next(self.numbers))
        try:
            if not self.subscriber:
                self.subscriber = self.connect(channel)
                ask(self.subscriber, "SUBSCRIBE", channel)
            self.client.publish(channel, text, target_nodes=self.client.get_node_from_key(channel))
            while self.subscriber.read_response()[2] != text:
                pass
        except redis.RedisError as error:
            self.subscriber = None
            if not (retry and isinstance(error, redis.ConnectionError)):
                raise
            self.pubsub(tag, retry=False)

    def fresh(self, tag: str) -> None:
        """What a process does that has just started: log in, ask who owns the slot, read there."""
        connection = self.connect(tag)
        try:
            for first, last, (host, port, *_), *_ in ask(connection, "CLUSTER", "SLOTS"):
                if first <= slot(tag) <= last and (host or connection.host, port) != (connection.host, connection.port):
                    connection = redis.Connection(host or connection.host, port, **LOGIN)
            ask(connection, "GET", f"{{{tag}}}old0")
        except redis.exceptions.AskError:  # MOVED, too
            self.read(tag)
        finally:
            connection.disconnect()

    def connect(self, key: str) -> redis.Connection:
        node = self.client.get_node_from_key(key)
        return redis.Connection(node.host, node.port, **LOGIN)

    def knows_replica(self) -> bool:
        self.refresh()
        return len(self.client.nodes_manager.slots_cache[slot(TAGS[self.shard][0])]) > 1

    def start(self, seed: str, pace: list[float]) -> None:
        for kind in APPLICATIONS[self.name]:
            background(self.work, kind, random.Random(f"{seed} {self.shard} {kind}"), pace)

    def work(self, kind: str, dice: random.Random, pace: list[float]) -> None:
        while self.running:
            start, error, rate = time.monotonic(), None, APPLICATIONS[self.name][kind] * pace[self.shard] * self.traffic.level()
            if rate < 0.01:
                time.sleep(0.2)
                continue
            try:
                getattr(self, kind)(dice.choice(TAGS[self.shard]))
            except Exception as problem:  # whatever the library raises is a failed request for its user
                error = f"{type(problem).__name__}: {re.sub(r'[{].*', '', str(problem))[:70]}"
            seconds = time.monotonic() - start
            if seconds > TIMEOUT and not error:
                error = "too late"
            # a request that hangs also stands for those that were due meanwhile
            self.requests.append(Request(start + seconds, kind, seconds, max(1, seconds * rate), error))
            time.sleep(max(0, dice.uniform(0.5, 1.5) / rate - seconds))

    def lost(self) -> int:
        """Acknowledged writes that are gone, among those that can be read within 3 s."""
        count, end = 0, time.monotonic() + 3
        for keys in self.acknowledged.values():
            if time.monotonic() < end:
                with contextlib.suppress(Exception):
                    count += self.client.mget(list(keys)).count(None)
        return count

    def experience(self, start: float, end: float) -> Json:
        requests = [r for r in self.requests if start <= r.at < end]
        failed = [r for r in requests if r.error]
        total = sum(r.weight for r in requests)
        if not total and not self.traffic.level():
            return dict(requests=0, failed=0, slow=0, bad_seconds=0, median=None, errors={})
        if not total:
            return dict(requests=0, failed=1, slow=0, bad_seconds=end - start, median=None, errors={"all hang": 1})
        writes = sum(r.weight for r in requests if r.kind in WRITING_KINDS)
        return dict(
            requests=round(total),
            failed_writes=round(sum(r.weight for r in failed if r.kind in WRITING_KINDS) / max(writes, 1), 3),
            failed=round(sum(r.weight for r in failed) / total, 3),
            slow=round(sum(r.weight for r in requests if r.seconds > SLOW) / total, 3),
            bad_seconds=len({int(r.at) for r in failed}),
            median=round(sorted(r.seconds for r in requests)[len(requests) // 2], 4),
            errors=dict(collections.Counter(f"{r.kind} {r.error}" for r in failed).most_common(8)),
        )
