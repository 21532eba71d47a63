#!/usr/bin/env python3
"""Does the exporter speak up when an application suffers, and only then? See tests/witness/README.md."""

import argparse
import concurrent.futures
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import judge
from application import APPLICATIONS
from lab import PERSISTENCE, UNSHARE, Json
from limits import add_limit

HERE = pathlib.Path(__file__).resolve().parent
SERVERS = ["redis-7.0", "redis-8.8", "valkey-9"]
TRAFFIC_CHOICES = ["steady"] * 5 + ["rising", "rising", "falling", "falling", "absent"]
PERIODS = (10, 140)  # the seconds after which a fault returns
SHARES_OF_PERIOD = (0.06, 0.2)  # for which it lasts
MAX_LENGTH = 20  # seconds, which is less than any hold


def rows(name: str, separator: str | None = None) -> list[list[str]]:
    lines = (HERE / name).read_text().splitlines()
    return [[cell.strip() for cell in line.split(separator, 3)] for line in lines if line and not line.startswith("#")]


def draw(dice: random.Random, server: str, name: str, _weight: str, scopes: str, steps: str) -> Json:
    def setting(match: re.Match[str]) -> str:
        values: dict[str, list[str]] = {}
        for its_server, kind, key, value in rows("settings.txt"):
            if (its_server, kind) == (server, match[1]):
                values.setdefault(key, []).append(value)
        key = dice.choice(list(values))
        return f"{key} {dice.choice(values[key])}"

    scope, shard = dice.choice(scopes.split()), dice.randrange(3)
    targets = dict(primary=[shard], replica=[shard + 3], shard=[shard, shard + 3], primaries=[0, 1, 2], all=list(range(6)))
    steps = re.sub(r"\[(.*?)\]", lambda match: dice.choice(match[1].split(",")), steps)
    steps = re.sub(r"\$(setting|biting)", setting, steps)
    if name.startswith(judge.RETURNING):
        period = dice.uniform(*PERIODS)
        length = min(period * dice.uniform(*SHARES_OF_PERIOD), MAX_LENGTH)
        steps = steps.replace("$period $length", f"{period:.1f} {length:.1f}")
    return dict(name=name, scope=scope, targets=targets[scope], steps=steps.split(" ; "))


def plan(number: int, suite: list[list[str]], args: argparse.Namespace) -> Json:
    """The first operation is the next scenario of the shuffled suite; one run in five gets a second one.

    A fault that returns is applied alone, because the alert of another fault would count for it.
    """
    dice = random.Random(f"{args.seed}/{number}")
    server, scenarios = SERVERS[(number + number // len(suite) * (len(suite) % 3 == 0)) % 3], [suite[number % len(suite)]]
    if dice.random() < 0.2 and not args.only:
        scenarios.append(dice.choice(suite))
    if any(scenario[0].startswith(judge.RETURNING) for scenario in scenarios):
        del scenarios[1:]
    return dict(
        id=f"{args.seed}/{number}",
        server=server,
        persistence=dice.choice(list(PERSISTENCE)),
        healthy=args.healthy,
        watch=args.watch,
        operations=[draw(dice, server, *scenario) for scenario in scenarios],
        application=dice.choice(args.application or list(APPLICATIONS)),
        traffic=dice.choice(TRAFFIC_CHOICES),
        settled=dice.uniform(0, args.healthy - 20),  # seconds before the operations in which the traffic no longer changes
    )


def run(binary: str, plan: Json, delay: float) -> Json:
    time.sleep(delay)
    with tempfile.TemporaryDirectory() as folder:
        try:
            done = subprocess.run(
                [*UNSHARE, sys.executable, HERE / "witness_run.py", binary, folder],
                input=json.dumps(plan),
                capture_output=True,
                text=True,
                timeout=plan["healthy"] + plan["watch"] + 600,
            )
        except subprocess.TimeoutExpired:
            return dict(plan, broken="did not end")
    return dict(plan, broken=done.stderr[-600:]) if done.returncode else dict(plan, **json.loads(done.stdout))


def run_suite(suite: list[list[str]], args: argparse.Namespace) -> Iterator[Json]:
    random.Random(args.seed).shuffle(suite)
    numbers = args.again or range(args.runs or len(suite))
    pool = concurrent.futures.ThreadPoolExecutor(args.jobs)
    futures = [pool.submit(run, args.binary, plan(n, suite, args), 3 * i if i < args.jobs else 0) for i, n in enumerate(numbers)]
    try:
        with open(args.out, "a") as out:
            for future in concurrent.futures.as_completed(futures):
                print(json.dumps(future.result()), file=out, flush=True)
                yield future.result()
    finally:
        pool.shutdown(cancel_futures=True)


def main() -> bool:
    catalogue = rows("catalogue.txt", "|")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", nargs="?")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--runs", "--trials", type=int, help="default: once through the suite")
    parser.add_argument("--only", metavar="OPERATION", action="append", choices=[row[0] for row in catalogue])
    parser.add_argument("--application", action="append", choices=APPLICATIONS, help="default: one is drawn for each run")
    parser.add_argument("--again", metavar="N", type=int, nargs="+", help="only these runs of the seed")
    parser.add_argument("--jobs", type=int, default=4, help="runs side by side (4)")
    parser.add_argument("--healthy", type=int, default=40, help="seconds before the operations (40)")
    parser.add_argument("--watch", type=int, default=35, help="seconds after them (35)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--read", type=argparse.FileType(), help="judge such a file instead of starting servers")
    add_limit(parser, "an application is affected while only the exporter acts", "missed alerts, and for false alerts")
    args = parser.parse_args()
    if not args.read and not (args.binary and shutil.which(args.binary) and shutil.which("nft")):
        parser.error("needs BINARY and the program nft; `make long RUN=witness` provides both")
    if min(args.healthy, args.watch) < 20:
        parser.error("each phase needs at least 20 seconds")
    suite = [row for row in catalogue if not args.only or row[0] in args.only for _ in range(int(row[1]))]
    saved = [it for it in map(json.loads, args.read or []) if not args.only or it["operations"][0]["name"] in args.only]
    if not (saved if args.read else suite):
        parser.error("the filters select no run")
    records = []
    for record in saved if args.read else run_suite(suite, args):
        records.append(record)
        print(judge.describe(record), flush=True)
    judge.summarize(records)
    return judge.count_results(records).report(args.max_misses)


if __name__ == "__main__":
    sys.exit(main())
