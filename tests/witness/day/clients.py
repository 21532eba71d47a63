"""The applications in Python: `python -m day.clients NAME`. clients.js has the others."""

import collections
import json
import os
import queue
import random
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import redis.cluster
import valkey.cluster

from lab import PORT, background

ITEMS, ITEM_BYTES, BUFFERS = 200_000, 4000, 6
SLOW_SECONDS = 1
# Returns whether the request got an error that the application expects. Any: the libraries have no common type.
Request = Callable[[Any], bool]
results: queue.SimpleQueue[str] = queue.SimpleQueue()


def connect(library: Any, client: Any) -> Any:
    seeds = [library.ClusterNode(ip, PORT) for ip in os.environ["SEEDS"].split()]
    return client(startup_nodes=seeds, username="app", password=os.environ["PASSWORD"], socket_timeout=10)


def read_item(client: Any) -> bool:
    """Reads through the cache. The popularity of an item is inversely proportional to its number."""
    key = f"item:{int(ITEMS ** random.random())}"
    if client.get(key) is None:
        client.set(key, random.randbytes(ITEM_BYTES))
    return False


def flush_buffer(client: Any) -> bool:
    """Takes the events that the API has collected. RENAME fails if there are none."""
    tag = f"{{buffer{random.randrange(BUFFERS)}}}"
    try:
        client.rename(f"{tag}:events", f"{tag}:taken")
    except valkey.ResponseError as error:
        if "no such key" not in str(error):
            raise
        return True
    client.incrby(f"{tag}:total", len(client.lrange(f"{tag}:taken", 0, -1)))
    client.delete(f"{tag}:taken")
    return False


def send_mail(client: Any) -> bool:
    try:
        client.blpop(["mails"], 0.5)
    except valkey.ResponseError as error:
        if "UNBLOCKED" not in str(error):  # The node has become a replica.
            raise
    return False


def send_heartbeat(client: Any) -> bool:
    client.set(f"worker:{random.randrange(20)}", time.time(), ex=60)
    return False


def write_report(client: Any) -> bool:
    """Writes to one shard only."""
    pipeline = client.pipeline()
    for _ in range(20):
        pipeline.hset("report", random.randrange(100), random.random())
    pipeline.execute()
    return False


def pass_order(client: Any) -> bool:
    """A queue on one shard. While it rests, its worker stays connected and asks for the slots, as libraries do."""
    if Path(os.environ["QUEUE_RESTS"]).exists():
        time.sleep(0.5)
        client.cluster_slots(target_nodes=client.get_node_from_key("orders"))
    else:
        client.lpush("orders", random.randbytes(50))
        client.rpop("orders")
    return False


def index_item(client: Any) -> bool:
    """Writes to all shards."""
    client.set(f"index:{random.randrange(300)}", random.random(), ex=300)
    return False


def issue_tokens(client: Any) -> bool:
    """Writes tokens that all expire at the next full minute. By then, they are most of the keys of the cache."""
    end = (int(time.time()) // 60 + 1) * 60
    pipeline = client.pipeline()
    for _ in range(50):
        pipeline.set(f"token:{random.getrandbits(40)}", 1, exat=end)
    pipeline.execute()
    return False


def fill_cache(client: Any) -> None:
    """Leaves the cache as after a long run: full, and with counters that show its steady hit rate."""
    for _ in range(500):
        keys, pipeline = [f"item:{int(ITEMS ** random.random())}" for _ in range(100)], client.pipeline()
        for key in keys:
            pipeline.getrange(key, 0, 0)
        for key, value in zip(keys, pipeline.execute(), strict=True):
            if not value:
                pipeline.set(key, random.randbytes(ITEM_BYTES))
        pipeline.execute()


def repeat(request: Request, client: Any, per_second: float, follows_visitors: bool) -> None:
    """Sends requests at random times, as independent visitors do."""
    while True:
        rate = per_second * (float(Path(os.environ["VISITORS"]).read_text()) if follows_visitors else 1)
        pause = random.expovariate(rate)
        time.sleep(min(pause, 1))
        if pause > 1:
            continue
        start = time.monotonic()
        try:
            result = "expected" if request(client) else "ok"
        except Exception as error:  # whatever the library raises is a failed request for its user
            result = f"{type(error).__name__}: {str(error)[:80]}"
        results.put("slow" if result in ("ok", "expected") and time.monotonic() - start > SLOW_SECONDS else result)


def main(name: str) -> None:
    if name == "workers":
        client = connect(valkey.cluster, valkey.cluster.ValkeyCluster)
    else:
        client = connect(redis.cluster, redis.cluster.RedisCluster)
    if name == "warm-up":
        return fill_cache(client)
    tasks: dict[str, list[tuple[Request, float, bool]]] = dict(
        catalogue=[(read_item, 60, True), (read_item, 60, True)],
        workers=[(flush_buffer, 6, False), (send_heartbeat, 2, False), (send_mail, 20, False)],
        batch=[(write_report, 10, False)],
        indexer=[(index_item, 150, False), (index_item, 150, False)],
        tokens=[(issue_tokens, 6, False)],
        queue=[(pass_order, 80, False)],
    )
    for request, per_second, follows_visitors in tasks[name]:
        background(repeat, request, client, per_second, follows_visitors)
    while True:
        time.sleep(2)
        counts = collections.Counter(results.get() for _ in range(results.qsize()))
        os.write(1, json.dumps(dict(at=time.time(), application=name, results=counts)).encode() + b"\n")


if __name__ == "__main__":
    main(sys.argv[1])
