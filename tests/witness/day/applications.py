"""Starts, deploys and stops the processes of the applications."""

import os
import subprocess
import sys
import time
from pathlib import Path

import lab
from day import schedule

PYTHON = [sys.executable, "-m", "day.clients"]
NODE = ["node", str(Path(__file__).with_name("clients.js"))]
SERVICES = dict(catalogue=PYTHON, workers=PYTHON, queue=PYTHON, api=NODE, sessions=NODE)


class Applications:
    """An application reads the number of visitors from a file, and appends its results to requests.jsonl."""

    def __init__(self, folder: Path, out: Path, seeds: list[str]) -> None:
        self.out, self.visitors, self.queue_rests = out, folder / "visitors", folder / "queue-rests"
        self.environment = dict(
            os.environ,
            SEEDS=" ".join(seeds),
            PASSWORD=lab.PASSWORD,
            VISITORS=str(self.visitors),
            QUEUE_RESTS=str(self.queue_rests),
            NODE_PATH=f"{sys.prefix}/node/node_modules",
        )
        self.set_visitors(schedule.count_visitors(0))
        if self.start("warm-up").wait(600):
            raise RuntimeError("the cache could not be filled; see programs.log")
        self.processes = {name: self.start(name) for name in SERVICES}

    def start(self, name: str) -> subprocess.Popen[bytes]:
        with open(self.out / "requests.jsonl", "a") as results, open(self.out / "programs.log", "a") as log:
            return subprocess.Popen([*SERVICES.get(name, PYTHON), name], env=self.environment, stdout=results, stderr=log)

    def set_visitors(self, share: float) -> None:
        new = self.visitors.with_suffix(".new")
        new.write_text(str(share))
        new.replace(self.visitors)

    def follow_schedule(self, start: float, seconds: float) -> None:
        while True:
            self.set_visitors(schedule.count_visitors((time.time() - start) / seconds))
            time.sleep(1)

    def stop(self, name: str) -> None:
        process = self.processes.pop(name)
        if process.poll() is not None:
            raise RuntimeError(f"the application {name} has ended by itself; see programs.log")
        process.terminate()
        process.wait(60)

    def deploy(self) -> None:
        """Replaces all processes at once, so that every client connects again."""
        for name in SERVICES:
            self.stop(name)
            self.processes[name] = self.start(name)

    def start_job(self, name: str) -> None:
        self.processes[name] = self.start(name)
