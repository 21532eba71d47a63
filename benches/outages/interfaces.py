"""Times the commands and the dashboard for which a person waits, each next to a peer or a baseline from the same run.

It runs in a network namespace of its own, which needs root or user namespaces. REDIS_SERVER and REDIS_CLI choose the server. With
UPDATE=1, the tables are written into docs/development/benchmarks.md.
"""

from __future__ import annotations

import argparse
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack

from dashboard_cost import measure_dashboard
from key_commands import CLI, NODE, PORT, measure_closing, start_cluster, time_copies, time_full_cache
from measurement import Simulator
from network import enter_network
from outages import publish
from runs import HEAD, Row, run, time_first_output, write_config
from slow_line import start_slow_line

DISTANT_PORT = 7500
ROUND_TRIP = 0.03
# The exit codes of `check` for a problem.
PROBLEM = (1, 2)


def time_commands(options: argparse.Namespace) -> Iterator[Row]:
    program = options.program
    for clusters in (3, 30):
        with ExitStack() as stack:
            simulator = Simulator(stack, "--nodes", "6", "--clusters", str(clusters))
            simulator.apply(["zone-dark"])
            one = run(program, "check", write_config(simulator.seeds[:1]), exit_codes=PROBLEM)
            every = run(program, "check", write_config(simulator.seeds), exit_codes=PROBLEM)
        yield Row("`check` with a silent zone", f"{clusters} clusters", every, "one of them", one)

    for primaries in (3, 15):
        with start_cluster(primaries, replicas=1):
            peer = run(CLI, "--cluster", "check", NODE)
            seconds = time_first_output(program, "check", NODE)
        yield Row("first result of `check`", f"{2 * primaries} nodes", seconds, "`redis-cli --cluster check`", peer)

    for nodes in (60, 600):
        with ExitStack() as stack:
            config = write_config(Simulator(stack, "--nodes", str(nodes)).seeds)
            plain = run(program, "capture", f"--out=plain-{nodes}", config)
            anonymised = run(program, "capture", f"--out=anonymised-{nodes}", "--anonymise", config)
        yield Row("`capture --anonymise`", f"{nodes} nodes", anonymised, "`capture`", plain)


def time_keys(options: argparse.Namespace) -> Iterator[Row]:
    program = options.program
    start_slow_line(DISTANT_PORT, PORT, ROUND_TRIP)
    distant = f"over {ROUND_TRIP * 1000:.0f} ms"
    for port, label in ((PORT, "on loopback"), (DISTANT_PORT, distant)):
        for keys in (100_000, 1_000_000):
            yield from time_copies(program, port, label, keys)
    for keys in (20_000, 200_000):
        yield from time_full_cache(program, DISTANT_PORT, distant, keys)


def measure_memory(options: argparse.Namespace) -> Iterator[Row]:
    program = options.program
    small = measure_closing(program, 100_000)
    for keys in (1_000_000, 4_000_000):
        yield Row("memory of `close-slots`", f"{keys:,} keys", measure_closing(program, keys), "100,000 keys", small, "MiB")


def time_dashboard(options: argparse.Namespace) -> Iterator[Row]:
    for nodes in (60, 600):
        yield from measure_dashboard(options.program, nodes, options.minutes, options.old)


TABLES: dict[str, Callable[[argparse.Namespace], Iterator[Row]]] = {
    "commands": time_commands,
    "keys": time_keys,
    "memory": measure_memory,
    "dashboard": time_dashboard,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a release build of the exporter")
    parser.add_argument("--tables", nargs="+", choices=TABLES, default=list(TABLES))
    parser.add_argument("--minutes", type=int, default=10, help="the history of the dashboard")
    parser.add_argument("--old", metavar="COMMIT", help="also compare the dashboard with that of this commit")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.program = os.path.abspath(shutil.which(options.program) or parser.error(f"cannot run {options.program}"))
    if not options.inside:
        os.execvp("unshare", ["unshare", "-n" if os.geteuid() == 0 else "-rn", sys.executable, "-B", *sys.argv, "--inside"])

    enter_network()
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for name in options.tables:
            table = HEAD
            print(table, end="")
            for row in TABLES[name](options):
                print(row, end="", flush=True)
                table += str(row)
            if os.environ.get("UPDATE") == "1":
                publish(name, table)


if __name__ == "__main__":
    main()
