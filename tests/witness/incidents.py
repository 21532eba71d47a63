#!/usr/bin/env python3
"""Do the record of an incident and the unserved time agree with what a client saw? See tests/witness/README.md."""

import argparse
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import lab
from application import APPLICATIONS, Application, Traffic
from day.monitoring import EXPORTER, fetch_incidents
from exporter import fetch
from lab import Json
from witness import SERVERS, TRAFFIC_CHOICES

INTERVAL = 5  # seconds between polls
HEALTHY, AFTERWARDS = 70, 45  # seconds before and after the fault
CHANGE_SECONDS = 20  # in which the traffic rises or falls
MAX_POLLS = 2  # by which the stated beginning and end may be wrong
MIN_WITHIN_LIMITS, MIN_WITH_NUMBER = 0.95, 2 / 3
MAX_UNSERVED_ERROR = 0.1  # by which the unserved time may be wrong, if that is more than those polls
MAX_LULL = 3  # seconds between two failed requests of one outage
# A request of "mixed" can be several round trips, so the truth would be no number that a server could know.
NAMES = [name for name in APPLICATIONS if name != "mixed"]
WITH_SCRIPTS = ["scripts", "several-keys"]  # Servers count the commands in a transaction like those in a script.


class Fault(NamedTuple):
    targets: list[int]
    steps: list[str]
    repair: list[str]
    seconds: int = 90
    setting: str = "wait 0"  # a step for all nodes, before the exporter starts
    exporter_signal: signal.Signals | None = None  # It ends the exporter in the middle of the fault.
    applications: list[str] = NAMES  # those that it hurts
    is_harmless: bool = False  # Only the exporter is cut off or locked out.

    def stops_slots(self) -> bool:
        """Whether it does harm without any request."""
        return self.steps[0].startswith(("signal", "nft", "CLUSTER DELSLOTS")) and not self.is_harmless

    def spends_budget(self) -> bool:
        return self.stops_slots() or self.steps[0].startswith("CLIENT PAUSE")


SHARD, TWO_HOSTS, ALL = [0, 3], [1, 2, 4, 5], list(range(6))
PARTIAL = "CONFIG SET cluster-require-full-coverage no"
OPEN_SLOTS = ["slots other IMPORTING $id", "slots self MIGRATING $other_id"]
FAULTS = {
    "shard-killed": Fault(SHARD, ["signal KILL"], ["start"]),
    "shard-killed-others-serve": Fault(SHARD, ["signal KILL"], ["start"], setting=PARTIAL),
    "all-killed": Fault(ALL, ["signal KILL"], ["start"]),
    "primary-killed": Fault([0], ["signal KILL"], ["start"], setting="CONFIG SET cluster-node-timeout 15000"),
    "replica-refuses": Fault(
        [3], ["ACL SETUSER app -@read"], ["ACL SETUSER app +@read -@admin"], 150, applications=["replica-reads"]
    ),
    "shard-frozen": Fault(SHARD, ["signal STOP"], ["signal CONT"], setting=PARTIAL),
    "shard-cut-off": Fault(SHARD, ["nft ip daddr $ip drop"], ["reconnect"]),
    "slots-deleted": Fault([0], ["CLUSTER DELSLOTSRANGE $first $last"], ["CLUSTER ADDSLOTSRANGE $first $last"]),
    "writes-paused": Fault([0], ["CLIENT PAUSE 600000 WRITE"], ["CLIENT UNPAUSE"]),
    "memory-full": Fault([0], ["CONFIG SET maxmemory 1"], ["CONFIG SET maxmemory 256mb"]),
    "replicas-required": Fault([0, 1], ["CONFIG SET min-replicas-to-write 2"], ["CONFIG SET min-replicas-to-write 0"]),
    "writes-denied": Fault(ALL, ["ACL SETUSER app -@write"], ["ACL SETUSER app +@write -@admin"], 150),
    "migration-abandoned": Fault([0], OPEN_SLOTS, ["reshard 0"], 150, applications=["several-keys"]),
    "password-changed": Fault(
        ALL,
        ["ACL SETUSER app resetpass >other", "CLIENT KILL USER app"],
        [f"ACL SETUSER app >{lab.PASSWORD}"],
    ),
    "shard-killed-exporter-stopped": Fault(SHARD, ["signal KILL"], ["start"], seconds=120, exporter_signal=signal.SIGTERM),
    "memory-full-exporter-killed": Fault(
        [0], ["CONFIG SET maxmemory 1"], ["CONFIG SET maxmemory 256mb"], seconds=150, exporter_signal=signal.SIGKILL
    ),
    "two-hosts-killed": Fault(TWO_HOSTS, ["signal KILL"], ["start"]),
    "two-hosts-cut-off": Fault(TWO_HOSTS, ["nft ip daddr $ip drop"], ["reconnect"]),
    "exporter-cut-off": Fault(ALL, ["nft $exporter ip daddr $ip drop"], ["reconnect"], is_harmless=True),
    "exporter-half-blind": Fault([0, 1], ["nft $exporter ip daddr $ip drop"], ["reconnect"], is_harmless=True),
    "exporter-refused": Fault(
        ALL, ["nft $exporter ip daddr $ip tcp dport 6379 reject with tcp reset"], ["reconnect"], is_harmless=True
    ),
    "exporter-locked-out": Fault(
        ALL, ["ACL SETUSER monitor off", "CLIENT KILL USER monitor"], ["ACL SETUSER monitor on"], is_harmless=True
    ),
}


class Client:
    """Sends its requests on time, whether the earlier ones have ended or not."""

    def __init__(self, ips: list[str], plan: Json) -> None:
        self.applications = [Application(shard, ips, plan["application"]) for shard in range(3)]
        self.traffic = Traffic(plan["traffic"], time.monotonic() + HEALTHY - plan["settled"], CHANGE_SECONDS)
        self.failures: list[list[float]] = [[], [], []]  # for each shard, when its failed requests were due
        lab.background(self.run, APPLICATIONS[plan["application"]], random.Random(plan["id"]))

    def run(self, rates: dict[str, float], dice: random.Random) -> None:
        pool, due = concurrent.futures.ThreadPoolExecutor(300), time.time()
        for number in itertools.count():
            while self.traffic.level() < 0.01:
                time.sleep(1)
            due += 1 / (3 * sum(rates.values()) * max(0.01, self.traffic.level()))
            time.sleep(max(0, due - time.time()))
            request = getattr(self.applications[number % 3], dice.choices(list(rates), list(rates.values()))[0])
            pool.submit(self.send, request, number % 3, dice.choice(lab.TAGS[number % 3]), due)

    def send(self, request: Callable[[str], None], shard: int, tag: str, due: float) -> None:
        try:
            request(tag)
        except Exception:  # whatever the library raises is a failed request for its user
            self.failures[shard].append(due)

    def measure_unserved(self, since: float, until: float) -> float:
        """The seconds in which requests have failed, as the mean of the shards."""
        times = [sorted(due for due in shard if since <= due <= until) for shard in self.failures]
        lulls = [later - due for shard in times for due, later in itertools.pairwise(shard)]
        return sum(lull for lull in lulls if lull <= MAX_LULL) / len(times)


def fetch_unserved() -> float:
    """The unserved time that the exporter has counted, in seconds of the whole cluster."""
    lines = [line for line in fetch("/metrics").splitlines() if line.startswith("rediscluster_slots_unserved_seconds_total")]
    assert lines
    return sum(float(line.split()[-1]) for line in lines) / 16384


def run_fault(binary: str, folder: pathlib.Path, plan: Json) -> Json:
    lab.enter(folder)
    cluster, fault = lab.Lab(folder, plan["server"], "aof"), FAULTS[plan["name"]]
    cluster.apply([fault.setting], ALL)
    ips = [node.ip for node in cluster.nodes]
    client = Client(ips, plan)
    (folder / "password").write_text(lab.PASSWORD)
    watched = dict(name="shop", seeds=ips[:2], username="monitor", password_file=str(folder / "password"))
    (folder / "config.yaml").write_text(json.dumps(dict(clusters=[watched], storage=dict(path=str(folder / "state")))))
    command = [binary, "--config.file", str(folder / "config.yaml"), "--web.listen-address", EXPORTER]
    exporter = subprocess.Popen(command, stdout=sys.stderr, group=lab.EXPORTER_GROUP)
    time.sleep(HEALTHY)
    began = time.time()
    cluster.apply(fault.steps, fault.targets)
    time.sleep(fault.seconds / 2)
    counted, seen, watched_since = 0.0, 0.0, began - 1
    if fault.exporter_signal:
        counted, stopped = fetch_unserved(), time.time()
        exporter.send_signal(fault.exporter_signal)
        exporter.wait()
        time.sleep(10)
        seen, watched_since = client.measure_unserved(watched_since, stopped), time.time()
        subprocess.Popen(command, stdout=sys.stderr, group=lab.EXPORTER_GROUP)
    time.sleep(max(0, began + fault.seconds - time.time()))
    cluster.apply(fault.repair, fault.targets)
    time.sleep(AFTERWARDS)
    failures = sorted(due for shard in client.failures for due in shard if due >= began - 1)
    return dict(
        failed=len(failures),
        times=failures[:1] + failures[-1:],
        incidents=fetch_incidents(),
        unserved=dict(counted=counted + fetch_unserved(), seen=seen + client.measure_unserved(watched_since, time.time())),
        refusals=cluster.refusals,
    )


class Verdict(NamedTuple):
    figures: str
    has_one_record: bool = False
    is_within_limits: bool = False
    is_on_time: bool = False
    has_number: bool = False

    def name(self) -> str:
        return "WRONG" if not (self.has_one_record and self.is_within_limits) else "RIGHT" if self.is_on_time else "LATE"


def judge(record: Json) -> Verdict:
    if "broken" in record or record["refusals"]:
        return Verdict(f"broken: {record.get('broken') or record['refusals']}")
    if len(record["incidents"]) != 1:
        return Verdict(f"client {record['failed']}, {len(record['incidents'])} records")
    affected, requests = (record["incidents"][0][key] for key in ("clients_affected", "failed_requests"))
    offsets = {key: affected[key] - seen for key, seen in zip(("from", "until"), record["times"], strict=False) if affected[key]}
    is_on_time = len(offsets) == len(record["times"]) and all(abs(it) <= MAX_POLLS * INTERVAL for it in offsets.values())
    least, count, most = (requests[key] for key in ("at_least", "count", "at_most"))
    stated = f"{'no number' if count is None else count} ({least} to {'?' if most is None else most}, {requests['basis']})"
    times = ", ".join(f"{name} {offset:+.1f} s" for name, offset in offsets.items())
    is_within_limits = least <= record["failed"] and (most is None or record["failed"] <= most)
    return Verdict(
        f"client {record['failed']}, record {stated}; {times or 'no time'}", True, is_within_limits, is_on_time, count is not None
    )


def judge_unserved(record: Json) -> bool | None:
    """Whether the unserved time is right; None if the application has sent nothing to compare it with."""
    if "broken" in record or record["refusals"]:
        return False
    counted, seen = record["unserved"]["counted"], record["unserved"]["seen"]
    if not FAULTS[record["name"]].spends_budget():
        return bool(counted == 0)
    if record["traffic"] == "absent":
        return None
    return bool(counted > 0 and abs(counted - seen) <= max(MAX_POLLS * INTERVAL, MAX_UNSERVED_ERROR * seen))


def describe(record: Json) -> str:
    verdict, names = judge(record), " ".join(record[key] for key in ("id", "name", "server", "application", "traffic"))
    name = "WRONG" if judge_unserved(record) is False else "RIGHT" if FAULTS[record["name"]].is_harmless else verdict.name()
    unserved = "".join(f", {key} {seconds:.1f} s" for key, seconds in record.get("unserved", {}).items())
    return f"{name:5} {names}: {verdict.figures}; unserved time{unserved}"


def is_plain(record: Json) -> bool:
    """Whether an outage has lasted for a minute, with steady traffic and without scripts."""
    is_long = bool(record.get("times")) and record["times"][1] - record["times"][0] >= 60
    return is_long and record["traffic"] == "steady" and record["application"] not in WITH_SCRIPTS


def summarize(records: list[Json]) -> bool:
    """Prints the totals, and returns whether they are good enough.

    The true unserved time is the time in which the requests of a shard failed while an exporter ran, as the mean of the shards.
    A fault that only cuts off or locks out the exporter is judged by its unserved time alone.
    """
    unserved = [verdict for verdict in map(judge_unserved, records) if verdict is not None]
    print(f"unserved times {len(unserved)}, right {sum(unserved)}")
    records = [record for record in records if not FAULTS[record["name"]].is_harmless]
    verdicts, plain = [judge(record) for record in records], [judge(record) for record in records if is_plain(record)]
    one, within = sum(it.has_one_record for it in verdicts), sum(it.is_within_limits for it in verdicts)
    numbers = sum(it.has_number for it in plain)
    print(f"outages {len(verdicts)}, with one record {one}, truth within its limits {within}, times within two polls ", end="")
    print(
        f"{sum(it.is_on_time for it in verdicts)}\nlong and steady outages without scripts {len(plain)}, with a number {numbers}"
    )
    are_close = within >= MIN_WITHIN_LIMITS * len(verdicts) and numbers >= MIN_WITH_NUMBER * len(plain)
    return all(unserved) and one == len(verdicts) and are_close


def draw(number: int, name: str, args: argparse.Namespace) -> Json:
    dice, fault = random.Random(f"{args.seed}/{number}"), FAULTS[name]
    return dict(
        id=f"{args.seed}/{number}",
        name=name,
        server=args.server or SERVERS[(number + args.seed) % 3],
        application=dice.choice(fault.applications),
        traffic=dice.choice([traffic for traffic in TRAFFIC_CHOICES if traffic != "absent" or fault.stops_slots()]),
        settled=dice.uniform(0, 30),  # seconds before the fault in which the traffic no longer changes
    )


def run(binary: str, plan: Json, delay: float) -> Json:
    time.sleep(delay)
    with tempfile.TemporaryDirectory() as folder:
        command = [*lab.UNSHARE, sys.executable, __file__, binary, "--inside", folder]
        done = subprocess.run(command, input=json.dumps(plan), capture_output=True, text=True, timeout=600)
    found: dict[str, Any] = dict(broken=done.stderr[-600:]) if done.returncode else json.loads(done.stdout)
    return dict(plan, **found, log=done.stderr)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY")
    parser.add_argument("--only", metavar="FAULT", action="append", choices=FAULTS)
    parser.add_argument("--again", metavar="N", type=int, nargs="+", help="only these outages of the seed")
    parser.add_argument("--server", help="default: each outage gets the next of the three servers")
    parser.add_argument("--seed", type=int, default=1, help="draws the application and the traffic of each outage")
    parser.add_argument("--jobs", type=int, default=8, help="outages side by side (8)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--inside", type=pathlib.Path, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        print(json.dumps(run_fault(args.binary, args.inside, json.load(sys.stdin))), flush=True)
        os._exit(0)  # without waiting for requests that hang
    plans = [draw(number, name, args) for number, name in enumerate(2 * (args.only or list(FAULTS)))]
    plans = [plans[number] for number in args.again] if args.again else plans
    records = []
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool, open(args.out, "a") as out:
        futures = [pool.submit(run, args.binary, plan, 3.7 * n if n < args.jobs else 0) for n, plan in enumerate(plans)]
        for record in (future.result() for future in futures):
            print(json.dumps(record), file=out, flush=True)
            print(describe(record), flush=True)
            records.append(record)
    return not summarize(records)


if __name__ == "__main__":
    sys.exit(main())
