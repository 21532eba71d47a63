"""One run, inside its namespaces: reads a plan on stdin, writes what everybody saw to stdout."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable
from typing import Any

import redis

import judge
import lab
from application import Application, Traffic
from lab import Json

Sample = tuple[float, float, str | None, str | None]  # time, duration, reply, error
WINDOW = 20  # the last seconds, which are judged
ALERT_SECONDS = 360  # after the operations, within which an alert must be due
CHANGE_SECONDS = 20  # in which the traffic rises or falls
EXPORTER = "127.0.0.1:19121"


class ObserverConnection(redis.Connection):
    def _connect(self) -> socket.socket:
        return socket.create_connection((self.host, self.port), self.socket_timeout, (lab.OBSERVER_IP, 0))


def numbers(info: str) -> dict[str, float | str]:
    """INFO as a flat table: cmdstat_get.calls, errorstat_ERR.count, db0.keys ..."""
    table = {}
    for name, value in re.findall(r"^([^#:\s]+):(.*?)\r$", info, re.M):
        for key, text in [(f"{name}.{k}", v) for k, v in re.findall(r"(\w+)=([^,]*)", value)] or [(name, value)]:
            table[key] = float(text) if re.fullmatch(r"-?[\d]+(\.\d+)?", text) else text
    return table


class Observer:
    """Sees one node with the exporter's rights and from its side of the network."""

    def __init__(self, node: lab.Node) -> None:
        self.ip = node.ip
        self.samples: list[Sample] = []
        self.probes: list[Sample] = []
        lab.background(self.repeat, self.samples, self.sample, self.connect(3))
        lab.background(self.repeat, self.probes, self.probe, self.connect(1))

    def connect(self, timeout: float) -> redis.Connection:
        return ObserverConnection(self.ip, lab.PORT, **lab.login("monitor", timeout))

    def sample(self, connection: redis.Connection) -> str:
        info: str = lab.ask(connection, "INFO", "default", "commandstats")
        return info if "\nblocked_clients:0" in info else info + lab.ask(connection, "CLIENT", "LIST")

    def probe(self, connection: redis.Connection) -> Any:
        try:
            return lab.ask(connection, "PING")
        finally:
            connection.disconnect()

    def repeat(self, log: list[Sample], action: Callable[[redis.Connection], str], connection: redis.Connection) -> None:
        while True:
            start, reply, error = time.monotonic(), None, None
            try:
                reply = action(connection)
            except redis.RedisError as problem:
                error = str(problem)[:80]
            log.append((time.monotonic(), round(time.monotonic() - start, 3), reply, error))
            time.sleep(1.3 + os.urandom(1)[0] / 180)  # in step with no periodic operation

    def between(self, start: float, end: float) -> Json:
        samples, probes = ([row for row in log if start <= row[0] < end] for log in (self.samples, self.probes))
        good = [(at, reply) for at, _, reply, _ in samples if reply]
        return dict(
            info=[dict(numbers(reply), at=at) for at, reply in good[:1] + good[1:][-1:]],
            blocked=[sorted(set(re.findall(r" flags=\w*b.* cmd=(\S+)", reply))) for _, reply in good],
            kept=[error or seconds for _, seconds, _, error in samples],
            fresh=[error or seconds for _, seconds, _, error in probes],
        )


def fetch(path: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{EXPORTER}{path}", timeout=10) as reply:
        return str(reply.read().decode())


def report() -> Any:
    return json.loads(fetch("/api/v1/clusters/witness"))["clusters"][0]


def note_alerts(alerts: list[Json], start: float) -> None:
    """Notes each P1 and P2 alert when it first becomes due, with the subjects of the findings behind it."""
    while True:
        with contextlib.suppress(OSError):
            for line in re.findall(r"^rediscluster_alert\{(.*)\} 1$", fetch("/metrics?series=rules"), re.M):
                labels = dict(re.findall(r'(\w+)="([^"]*)"', line))
                if labels["priority"] != "P3" and all(alert["labels"] != labels for alert in alerts):
                    findings = [f for f in report()["findings"] if f["check"] == labels["check"]]
                    subjects, summaries = ([f[key] for f in findings] for key in ("subject", "summary"))
                    alerts.append(dict(at=round(time.monotonic() - start), labels=labels, subjects=subjects, summaries=summaries))
        time.sleep(3)


def watch(seconds: int) -> list[Json]:
    start, polls = time.monotonic(), []
    while time.monotonic() - start < seconds:
        time.sleep(2)
        said = report()
        polls.append(
            dict(
                at=round(time.monotonic() - start),
                verdict=said["verdict"],
                impact=said["impact"],
                findings=[
                    {key: finding[key] for key in ("check", "severity", "subject", "summary")} for finding in said["findings"]
                ],
            )
        )
    return polls


def note_stalls(stalls: list[tuple[float, float]]) -> None:
    """The control: a thread that only sleeps. If it wakes late, the machine is to blame and not the cluster."""
    while True:
        start = time.monotonic()
        time.sleep(0.1)
        if (late := time.monotonic() - start - 0.1) > 0.1:
            stalls.append((start, late))


def run_probes(ips: list[str], seed: str) -> list[Json]:
    """What an application with all kinds of requests would experience if it were started now."""
    start = time.monotonic()
    try:
        probes = [Application(shard, ips) for shard in range(3)]
    except Exception as problem:  # whatever the library raises keeps the application from starting
        return [dict(requests=1, failed=1, slow=0, bad_seconds=WINDOW, errors={type(problem).__name__: 1})]
    for probe in probes:
        probe.start(seed, [1.0] * 3)
    time.sleep(WINDOW / 2)
    return [probe.experience(start, time.monotonic()) for probe in probes]


def perform(binary: str, folder: pathlib.Path, plan: Json) -> Json:
    lab.enter(folder)
    cluster = lab.Lab(folder, plan["server"], plan["persistence"])
    ips, ids = [node.ip for node in cluster.nodes], {node.id: node.shard for node in cluster.nodes}
    applications = [Application(shard, ips, plan["application"]) for shard in range(3)]
    traffic = Traffic(plan["traffic"], time.monotonic() + plan["healthy"] - plan["settled"], CHANGE_SECONDS)
    for application in applications:
        application.traffic = traffic
        application.start(plan["id"], cluster.pace)
    observers = [Observer(node) for node in cluster.nodes]
    (folder / "password").write_text(lab.PASSWORD)
    (folder / "config.yaml").write_text(
        json.dumps(
            {
                "poll": {"interval": "2s"},
                "clusters": [dict(name="witness", seeds=ips[:2], username="monitor", password_file=str(folder / "password"))],
            }
        )
    )
    subprocess.Popen(
        [binary, "--config.file", folder / "config.yaml", "--web.listen-address", EXPORTER, "--log.level", "error"],
        stdout=sys.stderr,
        group=lab.EXPORTER_GROUP,
        start_new_session=True,
    )
    lab.until(report)
    stalls: list[tuple[float, float]] = []
    lab.background(note_stalls, stalls)

    def phase(seconds: int) -> Json:
        polls = watch(seconds)
        end = time.monotonic()
        return dict(
            polls=[poll for poll in polls if poll["at"] > seconds - WINDOW],
            earlier=sorted(
                {f"{f['severity']} {f['check']}" for p in polls if p["at"] <= seconds - WINDOW for f in p["findings"]}
            ),
            labels=[[ids.get(n["id"]), n["node"], n["shard"]] for n in report()["topology"]["nodes"]],
            stalled=sum(late for at, late in stalls if at > end - WINDOW) / WINDOW,
            shards=[a.experience(end - WINDOW, end) for a in applications],
            nodes=[o.between(end - WINDOW, end) for o in observers],
        )

    record: Json = dict(plan, before=phase(plan["healthy"]), alerts=[], refusals=cluster.refusals)
    began = time.monotonic()
    lab.background(note_alerts, record["alerts"], began)
    for operation in plan["operations"]:
        cluster.apply(operation["steps"], operation["targets"])
    record["after"] = phase(plan["watch"])
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        lost = list(pool.map(Application.lost, applications))

    def note_losses(seen: Json) -> Json:
        return dict(seen, shards=[dict(shard, lost=count) for shard, count in zip(seen["shards"], lost, strict=True)])

    record["after"] = record["end"] = note_losses(record["after"])
    if judge.is_returning(record):
        while judge.find_alert_time(record) is None and time.monotonic() - began < judge.RETURNING_SECONDS:
            time.sleep(1)
        record["whole"] = [application.experience(began, time.monotonic()) for application in applications]
        return dict(record, last=report(), load=os.getloadavg()[0])

    while judge.awaits_alert(record) and time.monotonic() - began < ALERT_SECONDS:
        record["end"] = note_losses(phase(WINDOW))
    record["last"] = report()
    if judge.needs_probe(record):
        record["probe"] = run_probes(ips, plan["id"])
    return dict(record, load=os.getloadavg()[0])


if __name__ == "__main__":
    print(json.dumps(perform(sys.argv[1], pathlib.Path(sys.argv[2]), json.load(sys.stdin))), flush=True)
    os._exit(0)  # without waiting for requests that hang
