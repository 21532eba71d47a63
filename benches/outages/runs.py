"""Runs a command, measures it, and describes the result next to that of a peer."""

from __future__ import annotations

import contextlib
import json
import os
import pty
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from measurement import Process

HEAD = "| interface | size | result | compared with | its result | ratio |\n|---|---|--:|---|--:|--:|\n"


@dataclass
class Row:
    interface: str
    size: str
    result: float
    peer: str
    peer_result: float
    unit: str = "s"

    def __str__(self) -> str:
        results = [f"{value:.3g} {self.unit}" for value in (self.result, self.peer_result)]
        ratio = self.result / self.peer_result
        return f"| {self.interface} | {self.size} | {results[0]} | {self.peer} | {results[1]} | {ratio:.2g} |\n"


def run(*command: str | int, source: str = os.devnull, exit_codes: Sequence[int] = (0,)) -> float:
    """Runs a command to its end, and returns its seconds. It reads the file `source`."""
    words = [str(word) for word in command]
    with Path(source).open("rb") as keys, Path("output").open("wb") as output:
        started = time.monotonic()
        code = subprocess.call(words, stdin=keys, stdout=output, stderr=output)
        seconds = time.monotonic() - started

    if code not in exit_codes:
        sys.exit(f"{words} has exited with {code}:\n{Path('output').read_text()[-2000:]}")
    return seconds


def measure_peak_mib(*command: str) -> float:
    """Runs a command to its end, and returns its peak memory. That of `wait4` would include the memory of this program."""
    peak = 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            # A process that has just ended has no memory.
            with contextlib.suppress(IndexError):
                peak = Process(process.pid).read_peak_rss()
            time.sleep(0.02)

    if process.returncode != 0:
        sys.exit(f"{command} has exited with {process.returncode}")
    return peak / 2**20


def time_first_output(*command: str) -> float:
    """The seconds until a command prints its first line on a terminal."""
    screen, terminal = pty.openpty()
    started = time.monotonic()
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=terminal, stderr=subprocess.DEVNULL) as process:
        os.close(terminal)
        os.read(screen, 1)
        seconds = time.monotonic() - started
        process.kill()
    os.close(screen)
    return seconds


def write_config(seeds: Sequence[str], **settings: object) -> str:
    """Writes a configuration with one cluster for each seed, and returns its flag."""
    clusters = [{"name": f"c{number}", "seeds": [seed], **settings} for number, seed in enumerate(seeds)]
    Path("config.yaml").write_text(json.dumps({"clusters": clusters}))
    return "--config.file=config.yaml"
