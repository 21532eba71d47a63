"""Times the operations of `repair` that move keys, on real servers."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from measurement import Process
from runs import Row, measure_peak_mib, run, write_config

CLUSTER = Path(__file__).resolve().parents[2] / "scripts/cluster"
CLI = os.environ.get("REDIS_CLI", "redis-cli")
PORT = 7000
NODE = f"127.0.0.1:{PORT}"
VALUE_BYTES = 100
SETTINGS = ("enable-debug-command yes", "repl-diskless-sync-delay 0", "cluster-node-timeout 60000")


@contextmanager
def start_cluster(primaries: int, replicas: int = 0) -> Iterator[None]:
    with tempfile.TemporaryDirectory() as directory:
        run(str(CLUSTER), "up", primaries, replicas, PORT, directory, *SETTINGS)
        try:
            yield
        finally:
            run(str(CLUSTER), "down", directory)


def call(*words: str | int, port: int = PORT) -> str:
    return subprocess.check_output([CLI, "-e", "-p", str(port), *map(str, words)], text=True).strip()


def read_info(name: str) -> int:
    return int(call("INFO").split(f"\n{name}:")[1].split()[0])


def time_save(program: str, port: int, label: str, size: str) -> Iterator[Row]:
    """Saves the node through `port`. The second row has the CPU time of the server, below which no save by commands can get."""
    Path("keys").unlink(missing_ok=True)
    address = f"127.0.0.1:{port}"
    server = Process(read_info("process_id"))
    peer = run(CLI, "-p", port, "--rdb", "dump.rdb")

    cpu_before = server.cpu()
    save = run(program, "repair", "save", address, "keys", "--yes", write_config([address], address_map={NODE: address}))
    yield Row(f"`save` {label}", size, save, "`redis-cli --rdb`", peer)
    if port == PORT:
        yield Row("CPU time of the server in it", size, server.cpu() - cpu_before, "`redis-cli --rdb`", peer)


def time_restore(program: str, port: int, label: str, size: str) -> Iterator[Row]:
    """Restores the last save to an empty node, and to one that has a key, where each key is looked up first."""
    address = f"127.0.0.1:{port}"
    keys = int(call("DBSIZE"))
    call("FLUSHALL", "SYNC")
    # A cluster refuses the first command of the file, whose arguments are in two slots.
    peer = run(CLI, "-p", port, "--pipe", source="keys", exit_codes=(0, 1))
    assert int(call("DBSIZE")) == keys

    for other_keys, target in enumerate(("an empty node", "a node with a key")):
        call("FLUSHALL", "SYNC")
        call("DEBUG", "POPULATE", other_keys, "other")
        restore = run(
            program, "repair", "restore", "keys", address, "--yes", write_config([address], address_map={NODE: address})
        )
        assert int(call("DBSIZE")) == keys + other_keys
        yield Row(f"`restore` to {target} {label}", size, restore, "`redis-cli --pipe`", peer)


def time_copies(program: str, port: int, label: str, keys: int) -> Iterator[Row]:
    with start_cluster(1):
        call("DEBUG", "POPULATE", keys, "session", VALUE_BYTES)
        yield from time_save(program, port, label, f"{keys:,} keys")
        yield from time_restore(program, port, label, f"{keys:,} keys")


def time_full_cache(program: str, port: int, label: str, keys: int) -> Iterator[Row]:
    with start_cluster(1):
        call("DEBUG", "POPULATE", keys, "session", VALUE_BYTES)
        call("CONFIG", "SET", "maxmemory", read_info("used_memory") * 99 // 100, "maxmemory-policy", "allkeys-lru")
        call("SET", "trigger", "of the first evictions")
        yield from time_save(program, port, f"of a full cache {label}", f"{keys:,} keys")


def measure_closing(program: str, keys: int) -> float:
    """The peak memory of `close-slots` in MiB, for an open slot with these keys."""
    with start_cluster(2):
        # This hash tag is in a slot of the first primary.
        slot = call("CLUSTER", "KEYSLOT", "{b}")
        call("DEBUG", "POPULATE", keys, "{b}", VALUE_BYTES)
        call("CLUSTER", "SETSLOT", slot, "IMPORTING", call("CLUSTER", "MYID"), port=PORT + 1)
        call("CLUSTER", "SETSLOT", slot, "MIGRATING", call("CLUSTER", "MYID", port=PORT + 1))

        peak = measure_peak_mib(program, "repair", "close-slots", NODE, f"127.0.0.1:{PORT + 1}", "--yes")
        assert int(call("DBSIZE", port=PORT + 1)) == keys
        return peak
