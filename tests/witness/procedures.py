#!/usr/bin/env python3
"""Plays each procedure of the runbooks on real servers, and prints the matrix. See docs/development/witness.md."""

import argparse
import concurrent.futures
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

import lab
from lab import Json
from play import Play, Sabotage, perform
from witness import HERE, SERVERS

DOCUMENT = HERE.parents[1] / "docs" / "runbooks" / "procedures.md"
COLUMNS = {"kill": "killed", "freeze": "frozen", "lose": "black-holed", "fails": "fails"}

# Node 0 is a primary, `mate` its replica, and `other` the primary of the next shard.
PLAYS = {
    "emptied": Play(
        "at mate down HOW ; down kill ; remove dump.rdb ; start ; wait 3 ; write",
        "data_lost/silent_replica_may_have_the_keys",
        "take-the-keys-back-from-a-replica hold-back-full-syncs allow-full-syncs save-a-copy bring-back-a-node "
        "promote-a-replica restore-keys",
    ),
    "shard-down": Play(
        "at mate down HOW ; down kill",
        "slots_uncovered/silent_replica_may_have_the_keys",
        "change-a-setting start-a-primary promote-a-replica",
    ),
    "shard-silent": Play(
        "at mate down HOW ; down HOW", "slots_uncovered/owner_does_not_reply", "resume-a-primary", "freeze lose"
    ),
    "replica-down": Play("at mate down HOW", "node_failed/replaced_or_replica", "let-a-node-rejoin bring-back-a-node"),
    # A frozen replica applies the deletions as soon as it continues, so only the keys in its file can be saved.
    "given-away": Play(
        "mate SAVE ; at mate down HOW ; give 4000",
        "data_lost/slots_were_given_away",
        "save-a-silent-node-on-its-host restore-keys",
    ),
    # The exporter needs 15 s to learn the usual rate of new connections.
    "no-new-clients": Play(
        "wait 15 ; at other at mate down HOW ; down new", "connections_refused/no_connection_arrives", "hand-over"
    ),
    "open-slots": Play(
        "slots other IMPORTING $id ; slots self MIGRATING $other_id ; at other at other at mate down HOW",
        "migration_stalled/slots_left_open",
        "close-an-open-slot save-to-disk",
        settings=dict(limits=dict(migration_slow_seconds="2s", migration_stalled_seconds="4s", migration_idle_seconds="4s")),
    ),
    "quorum-given-up": Play(
        "down HOW ; at other down HOW", "quorum_lost", "promote-without-an-election give-up-a-shard", last_resort=True
    ),
    "shard-given-up": Play(
        "at mate down HOW ; down HOW", "slots_uncovered", "give-up-a-shard", last_resort=True, gives_up_keys=True
    ),
}
# A node replies with an error to a command that the ACL denies, and `redis-cli` alone would exit with 0.
NO_CONFIG = "ACL SETUSER admin -config|set"
VOTERS = (1, 2)
SABOTAGES = {
    "full-disk": Sabotage("emptied", "freeze", "save-a-copy save-to-disk", "BGSAVE", "diskfull"),
    "hold-refused": Sabotage("emptied", "kill", "hold-back-full-syncs", "CONFIG SET", NO_CONFIG),
    "allow-frozen": Sabotage("emptied", "kill", "allow-full-syncs", "CONFIG SET", "down freeze"),
    "setting-refused": Sabotage("shard-down", "kill", "change-a-setting", "CONFIG SET", NO_CONFIG),
    "dead-primary": Sabotage("shard-silent", "freeze", "resume-a-primary", "loading:0", "down kill"),
    "damaged-file": Sabotage("shard-down", "kill", "start-a-primary", "loading:0", "damage", is_early=True),
    "node-dies-again": Sabotage("replica-down", "kill", "bring-back-a-node", "loading:0", "down kill"),
    "sync-refused": Sabotage(
        "replica-down", "kill", "let-a-node-rejoin", "link_status:up", "ACL SETUSER repl off", (0,), is_early=True
    ),
    "no-votes": Sabotage(
        "emptied", "lose", "take-the-keys-back-from-a-replica promote-a-replica", "FAILOVER FORCE", "down freeze", VOTERS
    ),
    "takeover-frozen": Sabotage("quorum-given-up", "kill", "promote-without-an-election", "TAKEOVER", "down freeze"),
    "handover-no-votes": Sabotage("no-new-clients", "kill", "hand-over", "role:master", "down freeze", VOTERS),
    "missing-database": Sabotage("given-away", "freeze", "restore-keys", "EXISTS", "database", (1,), is_early=True),
    "restore-frozen": Sabotage("given-away", "freeze", "restore-keys", "EXISTS", "down freeze", (1,), is_early=True),
    "target-full": Sabotage(
        "open-slots", "kill", "close-an-open-slot", "grep myself", "CONFIG SET maxmemory 1", (1,), is_early=True
    ),
    "heir-refuses": Sabotage(
        "shard-given-up", "kill", "give-up-a-shard", "CLUSTER NODES", "ACL SETUSER admin -cluster|addslots", VOTERS
    ),
}
IMPOSSIBLE = {
    ("resume-a-primary", "kill"): "a killed primary is not silent, and is started instead",
    ("save-a-silent-node-on-its-host", "fails"): "the procedure has no command",
}


class Run(NamedTuple):
    """One play on one server. `column` is how the node is broken, or `fails` if `name` is a sabotage."""

    server: str
    name: str
    column: str

    def __str__(self) -> str:
        return "/".join(self)

    def list_procedures(self) -> list[str]:
        return (SABOTAGES[self.name] if self.column == "fails" else PLAYS[self.name]).procedures.split()


def list_runs() -> list[Run]:
    """The plays with a sabotage come first, because they wait for timeouts."""
    passing = [(name, how) for name, play in PLAYS.items() for how in play.hows.split()]
    return [Run(server, *pair) for pair in [(name, "fails") for name in SABOTAGES] + passing for server in SERVERS]


def read_procedures() -> list[str]:
    """The anchors of the sections of procedures.md that have numbered steps."""
    sections = re.findall(r"^## (.*)\n((?:(?!## ).*\n)*)", DOCUMENT.read_text(), re.M)
    return [
        re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title, text in sections if re.search(r"^1\. ", text, re.M)
    ]


def perform_inside(binary: str, folder: Path, run: Run) -> Json:
    if run.column != "fails":
        return perform(binary, folder, run.server, PLAYS[run.name], run.column, None)
    sabotage = SABOTAGES[run.name]
    return perform(binary, folder, run.server, PLAYS[sabotage.play], sabotage.how, sabotage)


def perform_in_namespaces(binary: str, run: Run, delay: float) -> Json:
    time.sleep(delay)
    with tempfile.TemporaryDirectory() as folder:
        command = [*lab.UNSHARE, sys.executable, __file__, binary, "--inside", folder, str(run)]
        try:
            done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        except subprocess.TimeoutExpired:
            return dict(problems=["the play did not end"], log=[])
    return dict(problems=[f"the play broke: {done.stderr[-600:]}"], log=[]) if done.returncode else dict(json.loads(done.stdout))


def judge_cell(passed: dict[Run, bool], server: str, procedure: str, column: str) -> str:
    results = [
        ok for run, ok in passed.items() if (run.server, run.column) == (server, column) and procedure in run.list_procedures()
    ]
    if results:
        return "ok" if all(results) else "FAILED"
    return "n/a" if (procedure, column) in IMPOSSIBLE else "MISSING"


def print_matrix(passed: dict[Run, bool]) -> int:
    """Prints a table for each server, and returns the number of missing cells."""
    procedures, missing = read_procedures(), 0
    width = max(map(len, procedures)) + 2
    for server in SERVERS:
        rows = {name: [judge_cell(passed, server, name, column) for column in COLUMNS] for name in procedures}
        missing += sum(cells.count("MISSING") for cells in rows.values())
        print()
        for title, cells in {server: list(COLUMNS.values()), **rows}.items():
            print((title.ljust(width) + "".join(cell.ljust(13) for cell in cells)).rstrip())
    print()
    for (procedure, column), reason in IMPOSSIBLE.items():
        print(f"n/a: {procedure}, {COLUMNS[column]}: {reason}")
    return missing


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY")
    parser.add_argument("--jobs", type=int, default=24, help="plays side by side (24)")
    parser.add_argument("--only", metavar="PATTERN", help="only the plays whose SERVER/NAME/HOW matches; prints no matrix")
    parser.add_argument("--log", action="store_true", help="print each step, command and reply, also of plays that pass")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        print(json.dumps(perform_inside(args.binary, Path(args.inside[0]), Run(*args.inside[1].split("/")))), flush=True)
        os._exit(0)  # without waiting for requests that hang
    if not (shutil.which(args.binary) and shutil.which("nft")):
        parser.error("needs BINARY and the program nft; `scripts/witness procedures` provides both")
    runs = [run for run in list_runs() if re.search(args.only or "", str(run))]
    if not runs:
        parser.error(f"no play matches {args.only}")
    passed: dict[Run, bool] = {}
    pool = concurrent.futures.ThreadPoolExecutor(args.jobs)
    futures = {pool.submit(perform_in_namespaces, args.binary, run, i / 2 * (i < args.jobs)): run for i, run in enumerate(runs)}
    try:
        for future in concurrent.futures.as_completed(futures):
            run, record = futures[future], future.result()
            passed[run] = not record["problems"]
            log = record["log"] if args.log or not passed[run] else []
            print(f"{run} {'ok' if passed[run] else 'FAILED'}", *record["problems"], *log, sep="\n    ", flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    missing = 0 if args.only else print_matrix(passed)
    failed = list(passed.values()).count(False)
    print(f"plays {len(passed)}, failed {failed}, missing cells {missing}")
    return bool(failed or missing)


if __name__ == "__main__":
    sys.exit(main())
