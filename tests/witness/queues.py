#!/usr/bin/env python3
"""Are the metrics of watched keys what BullMQ and redis-py report? See tests/witness/README.md."""

import argparse
import json
import os
import re
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

import redis

from processes import fetch, run, start_cluster, start_exporter

STREAM = "orders"
AGE = "rediscluster_stream_group_oldest_pending_age_seconds"
MAX_AGE_ERROR = 3  # seconds from a poll to the client's own query
LONG_OVERDUE = 60  # seconds


class Fact(NamedTuple):
    metric: str
    old_metric: str | None  # of redis_exporter
    labels: list[str]  # the values that select its series
    value: float | None  # as the client reports it


def find_values(text: str, metric: str, labels: list[str]) -> list[float]:
    lines = re.findall(rf"^{metric}\{{(.*)\}} (\S+)$", text, re.M)
    return [float(value) for found, value in lines if all(f'="{label}"' in found for label in labels)]


def fill_stream(client: Any) -> None:
    """Two consumers of `shipping` read 30 of 50 orders, and acknowledge 12. `billing` has read nothing."""
    for number in range(50):
        client.xadd(STREAM, dict(order=number))
    for group in ["shipping", "billing"]:
        client.xgroup_create(STREAM, group, id="0")

    ((_, entries),) = client.xreadgroup("shipping", "first", {STREAM: ">"}, count=20)
    client.xreadgroup("shipping", "second", {STREAM: ">"}, count=10)
    client.xack(STREAM, "shipping", *[entry_id for entry_id, _ in entries[:12]])


def list_stream_facts(client: Any) -> list[Fact]:
    facts = [Fact("rediscluster_key_length", "redis_stream_length", [STREAM], client.xlen(STREAM))]
    for group in client.xinfo_groups(STREAM):
        labels = [STREAM, group["name"]]
        oldest = client.xpending(STREAM, group["name"])["min"]
        age = time.time() - int(oldest.split("-")[0]) / 1000 if oldest else 0
        facts += [
            Fact("rediscluster_stream_group_lag_entries", "redis_stream_group_lag", labels, group.get("lag")),
            Fact("rediscluster_stream_group_pending_entries", "redis_stream_group_messages_pending", labels, group["pending"]),
            Fact("rediscluster_stream_group_consumers", "redis_stream_group_consumers", labels, group["consumers"]),
            Fact(AGE, None, labels, round(age, 1)),
        ]
    return facts


def list_schedule_facts(key: str, due_times: list[float]) -> list[Fact]:
    delays = [time.time() - due for due in due_times]
    return [
        Fact("rediscluster_schedule_overdue_jobs", None, [key], sum(delay > 0 for delay in delays)),
        Fact("rediscluster_schedule_long_overdue_jobs", None, [key], sum(delay > LONG_OVERDUE for delay in delays)),
    ]


def is_right(fact: Fact, values: list[float]) -> bool:
    if fact.value is None:
        return not values
    return len(values) == 1 and abs(values[0] - fact.value) <= (MAX_AGE_ERROR if fact.metric == AGE else 0)


def describe(values: list[float]) -> str:
    return f"{len(values)} series, sum {sum(values):g}" if values else "no series"


def compare(program: str, peer: str, nodes: list[str], folder: Path) -> bool:
    host, port = nodes[0].rsplit(":", 1)
    client = redis.RedisCluster(host=host, port=int(port), decode_responses=True)
    fill_stream(client)
    queue = json.loads(run("node", Path(__file__).with_suffix(".js"), host, port))
    job_counts = queue["lengths"]

    config = folder / "config.yaml"
    cluster = dict(name="shop", seeds=nodes[:1], watched_keys=[*job_counts, STREAM], watched_schedules=[queue["schedule"]])
    config.write_text(json.dumps(dict(poll=dict(interval="1s"), clusters=[cluster])))
    peer_flags = [f"--redis.addr={nodes[0]}", "--is-cluster", f"--check-single-keys={','.join(job_counts)}"]

    with (
        start_exporter(program, f"--config.file={config}") as ours,
        start_exporter(peer, *peer_flags, f"--check-single-streams={STREAM}") as theirs,
    ):
        their_text = "".join(fetch(theirs, f"/scrape?target={node}") for node in nodes)
        time.sleep(10)  # so that an age of 0 would be wrong
        our_text = fetch(ours, "/metrics")

    facts = [Fact("rediscluster_key_length", "redis_key_size", [key], count) for key, count in job_counts.items()]
    facts += list_schedule_facts(queue["schedule"], queue["dueTimes"])
    facts += list_stream_facts(client)

    print(run(os.environ.get("REDIS_SERVER", "redis-server"), "--version").split(" sha=")[0])
    print("| metric | labels | client | this exporter | redis_exporter, all nodes | |\n|---|---|--:|---|---|---|")
    results = []
    for fact in facts:
        values = find_values(our_text, fact.metric, fact.labels)
        old = describe(find_values(their_text, fact.old_metric, fact.labels)) if fact.old_metric else "no metric"
        results.append(is_right(fact, values))
        cells = [fact.metric, " ".join(fact.labels), fact.value, describe(values), old, "equal" if results[-1] else "WRONG"]
        print("|", " | ".join(map(str, cells)), "|")
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="REDIS_SERVER and REDIS_CLI choose the server.")
    parser.add_argument("program", help="the exporter")
    parser.add_argument("--peer", default=os.environ.get("RCE_PEER", "prometheus-redis-exporter"), help="redis_exporter")
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder, start_cluster(Path(folder) / "cluster") as nodes:
        return 0 if compare(arguments.program, arguments.peer, nodes, Path(folder)) else 1


if __name__ == "__main__":
    sys.exit(main())
