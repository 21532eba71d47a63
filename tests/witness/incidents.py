#!/usr/bin/env python3
"""Does the record of an incident agree with what a client saw? See docs/development/witness.md."""

import argparse
import concurrent.futures
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any, NamedTuple

import lab
from application import Application
from day.monitoring import EXPORTER, fetch
from lab import Json
from witness import SERVERS

INTERVAL, RATE = 5, 20  # seconds between polls; requests a second to each shard
HEALTHY, AFTERWARDS = 60, 45  # seconds before and after the fault
MAX_POLLS, MAX_ERROR = 2, 0.2


class Fault(NamedTuple):
    targets: list[int]
    steps: list[str]
    repair: list[str]
    seconds: int = 90
    setting: str = "wait 0"  # a step for all nodes, before the exporter starts
    exporter_signal: signal.Signals | None = None  # It ends the exporter in the middle of the fault.


SHARD, ALL = [0, 3], list(range(6))
PARTIAL = "CONFIG SET cluster-require-full-coverage no"
FAULTS = {
    "shard-killed": Fault(SHARD, ["signal KILL"], ["start"]),
    "shard-killed-others-serve": Fault(SHARD, ["signal KILL"], ["start"], setting=PARTIAL),
    "all-killed": Fault(ALL, ["signal KILL"], ["start"]),
    "primary-killed": Fault([0], ["signal KILL"], ["start"]),
    "replica-killed": Fault([3], ["signal KILL"], ["start"]),
    "shard-frozen": Fault(SHARD, ["signal STOP"], ["signal CONT"], setting=PARTIAL),
    "shard-cut-off": Fault(SHARD, ["nft ip daddr $ip drop"], ["reconnect"]),
    "slots-deleted": Fault([0], ["CLUSTER DELSLOTSRANGE $first $last"], ["CLUSTER ADDSLOTSRANGE $first $last"]),
    "writes-paused": Fault([0], ["CLIENT PAUSE 600000 WRITE"], ["CLIENT UNPAUSE"]),
    "memory-full": Fault([0], ["CONFIG SET maxmemory 1"], ["CONFIG SET maxmemory 256mb"]),
    "replicas-required": Fault([0, 1], ["CONFIG SET min-replicas-to-write 2"], ["CONFIG SET min-replicas-to-write 0"]),
    "writes-denied": Fault(ALL, ["ACL SETUSER app -@write"], ["ACL SETUSER app +@write -@admin"], seconds=150),
    "password-changed": Fault(
        ALL, ["ACL SETUSER app resetpass >other", "CLIENT KILL USER app"], [f"ACL SETUSER app >{lab.PASSWORD}"]
    ),
    "shard-killed-exporter-stopped": Fault(SHARD, ["signal KILL"], ["start"], seconds=120, exporter_signal=signal.SIGTERM),
    "memory-full-exporter-killed": Fault(
        [0], ["CONFIG SET maxmemory 1"], ["CONFIG SET maxmemory 256mb"], seconds=150, exporter_signal=signal.SIGKILL
    ),
}


class Client:
    """Sends its requests on time, whether the earlier ones have ended or not. Four in ten are writes."""

    def __init__(self, ips: list[str]) -> None:
        self.applications = [Application(shard, ips) for shard in range(3)]
        self.failures: list[float] = []  # when each failed request was due
        lab.background(self.run)

    def run(self) -> None:
        pool, start = concurrent.futures.ThreadPoolExecutor(300), time.time()
        for number in itertools.count():
            due = start + number / (3 * RATE)
            time.sleep(max(0, due - time.time()))
            pool.submit(self.send, number, due)

    def send(self, number: int, due: float) -> None:
        client, tags = self.applications[number % 3].client, lab.TAGS[number % 3]
        key = f"{{{tags[number % len(tags)]}}}old0"
        try:
            client.set(key, "new") if number % 5 < 2 else client.get(key)
        except Exception:  # whatever the library raises is a failed request for its user
            self.failures.append(due)


def run_fault(binary: str, folder: pathlib.Path, server: str, fault: Fault) -> Json:
    lab.enter(folder)
    cluster = lab.Lab(folder, server, "aof")
    cluster.apply([fault.setting], ALL)
    ips = [node.ip for node in cluster.nodes]
    client = Client(ips)
    (folder / "password").write_text(lab.PASSWORD)
    watched = dict(name="shop", seeds=ips[:2], username="monitor", password_file=str(folder / "password"))
    (folder / "config.yaml").write_text(json.dumps(dict(clusters=[watched], storage=dict(path=str(folder / "state")))))
    command = [binary, "--config.file", str(folder / "config.yaml"), "--web.listen-address", EXPORTER]
    exporter = subprocess.Popen(command, stdout=sys.stderr)
    time.sleep(HEALTHY)
    began = time.time()
    cluster.apply(fault.steps, fault.targets)
    time.sleep(fault.seconds / 2)
    if fault.exporter_signal:
        exporter.send_signal(fault.exporter_signal)
        exporter.wait()
        time.sleep(10)
        subprocess.Popen(command, stdout=sys.stderr)
    time.sleep(max(0, began + fault.seconds - time.time()))
    cluster.apply(fault.repair, fault.targets)
    time.sleep(AFTERWARDS)
    failures = sorted(due for due in client.failures if due >= began - 1)
    incidents = fetch(EXPORTER, "/api/v1/clusters/shop/incidents")["incidents"]
    return dict(failed=len(failures), times=failures[:1] + failures[-1:], incidents=incidents, refusals=cluster.refusals)


def judge(record: Json) -> tuple[bool, str]:
    """Whether the record of the incident is right, and the figures that were compared."""
    if "broken" in record or record["refusals"]:
        return False, f"broken: {record.get('broken') or record['refusals']}"
    if len(record["incidents"]) != 1:
        return False, f"{len(record['incidents'])} incidents"
    affected, requests = (record["incidents"][0][key] for key in ("clients_affected", "failed_requests"))
    stated_times = [affected[key] for key in ("from", "until") if affected[key]]
    offsets = [stated - seen for stated, seen in zip(stated_times, record["times"], strict=False)]
    is_right = len(stated_times) == len(record["times"]) and all(abs(offset) <= MAX_POLLS * INTERVAL for offset in offsets)
    if requests["count"] is not None:
        is_right &= abs(requests["count"] - record["failed"]) <= MAX_ERROR * record["failed"]
    stated = requests["count"] if requests["count"] is not None else f"{requests['at_least']} to {requests['at_most'] or '?'}"
    times = ", ".join(f"{name} {offset:+.1f} s" for name, offset in zip(("from", "until"), offsets, strict=False))
    return is_right, f"client {record['failed']}, record {stated} ({requests['basis']}); {times or 'no time'}"


def run(binary: str, server: str, name: str, delay: float) -> Json:
    time.sleep(delay)
    with tempfile.TemporaryDirectory() as folder:
        command = [*lab.UNSHARE, sys.executable, __file__, binary, "--inside", folder, "--server", server, "--only", name]
        done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    found: dict[str, Any] = dict(broken=done.stderr[-600:]) if done.returncode else json.loads(done.stdout)
    return dict(found, name=name, server=server, log=done.stderr)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY")
    parser.add_argument("--only", metavar="FAULT", action="append", choices=FAULTS)
    parser.add_argument("--server", help="default: each fault gets the next of the three servers")
    parser.add_argument("--seed", type=int, default=1, help="changes which fault gets which server")
    parser.add_argument("--jobs", type=int, default=8, help="faults side by side (8)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--inside", type=pathlib.Path, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        print(json.dumps(run_fault(args.binary, args.inside, args.server, FAULTS[args.only[0]])), flush=True)
        os._exit(0)  # without waiting for requests that hang
    right, stated, names = 0, 0, args.only or list(FAULTS)
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool, open(args.out, "a") as out:
        futures = [
            pool.submit(run, args.binary, args.server or SERVERS[(n + args.seed) % 3], name, 3.7 * (n % args.jobs))
            for n, name in enumerate(names)
        ]
        for record in (future.result() for future in futures):
            print(json.dumps(record), file=out, flush=True)
            is_right, figures = judge(record)
            print(f"{'RIGHT' if is_right else 'WRONG'} {record['name']} on {record['server']}: {figures}", flush=True)
            right += is_right
            stated += any(incident["failed_requests"]["count"] is not None for incident in record.get("incidents", []))
    print(f"right {right} of {len(names)}, with a number of requests {stated}")
    return right < len(names)


if __name__ == "__main__":
    sys.exit(main())
