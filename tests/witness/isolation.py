"""Performs a run in its own namespaces, as a second call of the same program."""

import concurrent.futures
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import lab
from lab import Json

INSIDE = "--inside"


def enter_if_inside(perform: Callable[[str, Path, Json], Json]) -> None:
    """In the second call, calls `perform` with the exporter, a folder and the plan, prints its record, and exits."""
    if sys.argv[1:2] == [INSIDE]:
        lab.enter(Path(sys.argv[3]))
        print(json.dumps(perform(sys.argv[2], Path(sys.argv[3]), json.load(sys.stdin))), flush=True)
        os._exit(0)  # without waiting for requests that hang


def can_run(binary: str | None) -> bool:
    return all(shutil.which(program or "") for program in (binary, "nft", "openssl"))


def run_isolated(binary: str, plan: Json) -> Json:
    """The plan with the record of its run, or with the key `broken`."""
    limit = 900 + plan.get("reacts", 0)
    with tempfile.TemporaryDirectory() as folder:
        command = [*lab.UNSHARE, sys.executable, sys.argv[0], INSIDE, binary, folder]
        try:
            done = subprocess.run(command, input=json.dumps(plan), capture_output=True, text=True, timeout=limit, check=False)
        except subprocess.TimeoutExpired:
            return dict(plan, broken="did not end")
    return dict(plan, broken=done.stderr[-1200:]) if done.returncode else dict(plan, **json.loads(done.stdout))


def run_all(run: Callable[[Json], Json], plans: list[Json], jobs: int, gap: float = 1) -> Iterator[Json]:
    """Yields each record when its run ends. The first runs start `gap` seconds apart."""

    def run_later(number: int, plan: Json) -> Json:
        time.sleep(gap * number * (number < jobs))
        return run(plan)

    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        for future in concurrent.futures.as_completed([pool.submit(run_later, *pair) for pair in enumerate(plans)]):
            yield future.result()
    finally:
        pool.shutdown(cancel_futures=True)
