#!/usr/bin/env python3
"""Are the figures of commands, clients and key prefixes true at each scrape of a real cluster? See tests/witness/README.md."""

import argparse
import json
import os
import random
import sys
import tempfile
import threading
import time
from pathlib import Path

import lab
from daily_figures.applications import Applications
from daily_figures.judge import KEYS, judge_scrape
from processes import fetch, start_cluster, start_exporter

STEP_SECONDS = 5
FIRST_LISTS_SECONDS = 12  # until the exporter has read the counters and the clients for the first time
MIN_SHARE_WITH_PREFIXES = 0.5


def run_applications(applications: Applications, exporter: str, minutes: float) -> list[tuple[float, str]]:
    """Returns each scrape with its time."""
    scrapes = []
    has_ended = threading.Event()

    def scrape() -> None:
        while not has_ended.wait(STEP_SECONDS):
            scrapes.append((time.time(), fetch(exporter, "/metrics")))

    applications.record_truth()
    start = time.time()
    lab.background(scrape)
    try:
        while time.time() < start + 60 * minutes:
            if change := applications.run_step():
                print(f"{time.time() - start:4.0f} s: {change}", flush=True)
            time.sleep(STEP_SECONDS - (time.time() - start) % STEP_SECONDS)
    finally:
        has_ended.set()
        applications.heal()
    return scrapes


def judge_run(program: str, nodes: list[str], folder: Path, rng: random.Random, minutes: float) -> bool:
    applications = Applications(nodes, rng)
    applications.open_connections("checkout-*", 5)
    for _ in range(3):
        print(f"before: {applications.import_keys()}")
    applications.calls.clear()

    config = folder / "config.yaml"
    config.write_text(json.dumps(dict(clusters=[dict(name="shop", seeds=nodes[:1], key_prefixes=True, client_stats=True)])))
    with start_exporter(program, f"--config.file={config}") as exporter:
        time.sleep(FIRST_LISTS_SECONDS)
        scrapes = run_applications(applications, exporter, minutes)

    wrong = 0
    for scraped_at, scrape in scrapes:
        if faults := judge_scrape(scraped_at, scrape, applications.truths):
            wrong += 1
            print(f"{scraped_at - applications.truths[0].time:4.0f} s: WRONG: {'; '.join(faults)}")

    with_prefixes = sum(f"\n{KEYS}{{" in scrape for _, scrape in scrapes)
    print(f"{wrong} of {len(scrapes)} scrapes were wrong, and {with_prefixes} had key prefixes")
    return wrong == 0 and with_prefixes >= MIN_SHARE_WITH_PREFIXES * len(scrapes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="REDIS_SERVER and REDIS_CLI choose the server.")
    parser.add_argument("program", help="the exporter")
    parser.add_argument("--seed", type=int, default=random.randrange(100_000))
    parser.add_argument("--minutes", type=float, default=15)
    arguments = parser.parse_args()

    rng = random.Random(arguments.seed)
    shards = rng.choice([3, 5, 12])
    print(f"seed {arguments.seed}, {shards} shards")

    # A frozen primary must not be replaced, because the applications do not follow redirects.
    os.environ |= dict(CLUSTER_NODE_TIMEOUT="600000", CLUSTER_FORM_SECONDS="300")
    with tempfile.TemporaryDirectory() as folder, start_cluster(Path(folder) / "cluster", shards) as nodes:
        return 0 if judge_run(arguments.program, nodes, Path(folder), rng, arguments.minutes) else 1


if __name__ == "__main__":
    sys.exit(main())
