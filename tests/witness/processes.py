"""Starts a cluster and exporters on loopback, for the tools that need no namespaces."""

import contextlib
import os
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import lab

ROOT = Path(__file__).resolve().parents[2]


def run(*words: str | Path) -> str:
    environment = os.environ | dict(NODE_PATH=f"{sys.prefix}/node/node_modules")
    return subprocess.run(words, env=environment, stdout=subprocess.PIPE, text=True, check=True, timeout=300).stdout


@contextlib.contextmanager
def start_cluster(folder: Path, shards: int = 3) -> Iterator[list[str]]:
    nodes = run(ROOT / "scripts/cluster", "up", str(shards), "1", "auto", folder).split()
    try:
        yield nodes
    finally:
        run(ROOT / "scripts/cluster", "down", folder)


@contextlib.contextmanager
def start_exporter(*words: str) -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with subprocess.Popen([*words, f"--web.listen-address={address}"], stderr=subprocess.DEVNULL) as process:
        try:
            lab.until(lambda: is_listening(address))
            yield address
        finally:
            process.terminate()


def is_listening(address: str) -> bool:
    with contextlib.suppress(OSError):
        return bool(fetch(address, "/metrics"))
    return False


def fetch(address: str, path: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address}{path}", timeout=30) as reply:
        return str(reply.read().decode())
