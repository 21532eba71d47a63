#!/usr/bin/env python3
"""Is the exporter silent during a healthy day of a real cluster? See tests/witness/README.md."""

import argparse
import contextlib
import json
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from day import judge, record, report
from lab import UNSHARE
from witness import SERVERS

HERE = Path(__file__).resolve().parent
SHORTEST_MINUTES = 8
EXIT_CODES = {"SILENT": 0, "NOISY": 1, "VOID": 3}


def run_days(args: argparse.Namespace) -> None:
    """Runs one day for each server at the same time, each in its own namespaces."""
    with contextlib.ExitStack() as cleanup:
        days = []
        for server in args.server:
            out = args.out / server
            record.clear(out)
            plan = dict(
                binary=str(Path(args.binary).resolve()),
                folder=cleanup.enter_context(tempfile.TemporaryDirectory()),
                out=str(out.resolve()),
                server=server,
                seconds=60 * args.minutes,
                ignores_commands=not args.without_ignored_commands,
            )
            days.append(subprocess.Popen([*UNSHARE, sys.executable, "-m", "day.run", json.dumps(plan)], cwd=HERE))
            cleanup.callback(days[-1].kill)
        for day in days:
            with contextlib.suppress(subprocess.TimeoutExpired):
                day.wait(60 * args.minutes + 1200)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", nargs="?")
    parser.add_argument("--server", nargs="+", choices=SERVERS, default=SERVERS[-2:], help="default: redis-8.8 valkey-9")
    parser.add_argument("--minutes", type=int, default=40, help="length of the day (40)")
    parser.add_argument("--out", type=Path, default=Path(sys.prefix).parent / "healthy-day", help="directory for the records")
    parser.add_argument("--read", action="store_true", help="judge the records in that directory instead of running a day")
    parser.add_argument("--without-ignored-commands", action="store_true", help="do not set limits.ignored_error_commands")
    args = parser.parse_args()
    args.server = list(dict.fromkeys(args.server))
    if not args.read and not (args.binary and shutil.which(args.binary)):
        parser.error("needs BINARY; `make long RUN=healthy-day` provides it")
    if args.read and not all((args.out / server / "events.jsonl").exists() for server in args.server):
        parser.error(f"{args.out} does not have a record for each of {', '.join(args.server)}")
    if args.minutes < SHORTEST_MINUTES:
        parser.error(f"a day needs at least {SHORTEST_MINUTES} minutes")
    if not args.read:
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        run_days(args)
    results = {}
    for server in args.server:
        day = record.read(args.out / server)
        verdict = judge.judge_day(day)
        results[server] = verdict.result
        print(f"\n==> {server}, recorded in {args.out / server}", *report.describe_day(day, verdict), sep="\n")
    print("\n" + ", ".join(f"{server} {result}" for server, result in results.items()))
    return EXIT_CODES["NOISY"] if "NOISY" in results.values() else max(EXIT_CODES[result] for result in results.values())


if __name__ == "__main__":
    sys.exit(main())
