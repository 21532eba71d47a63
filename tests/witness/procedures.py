#!/usr/bin/env python3
"""Plays each procedure and each operation of `repair` on real servers, and prints the matrix. See docs/development/witness.md."""

import re
import sys

import isolation
from lab import Json
from play import perform
from plays import INTERRUPTIONS, PLAYS, SABOTAGES
from witness import HERE, SERVERS

DOCUMENT = HERE.parents[1] / "src" / "advice" / "procedures.steps.md"
COLUMNS = {"kill": "killed", "freeze": "frozen", "lose": "black-holed", "fails": "fails", "interrupted": "interrupted"}
OPERATIONS = sorted({name for play in PLAYS.values() for name in play.operations.split()})
# `make test-chart` plays these.
FOR_PODS = {"Find missing pods", "Attach a new pod"}
IMPOSSIBLE = {
    ("resume-a-primary", "kill"),  # a killed primary is not silent, and is started instead
    # JSON leaves out the calls of `repair` in these three, because a person must decide on them.
    ("resume-a-primary", "fails"),
    ("compare-copies", "fails"),
    ("let-several-nodes-rejoin", "fails"),
}


def list_plans() -> list[Json]:
    """The disturbed plays come first, because they take longest."""
    pairs = [(name, "interrupted") for name in INTERRUPTIONS] + [(name, "fails") for name in SABOTAGES]
    pairs += [(name, how) for name, play in PLAYS.items() for how in play.hows.split()]
    return [dict(id=f"{s}/{name}/{column}", server=s, name=name, column=column) for name, column in pairs for s in SERVERS]


def read_procedures() -> dict[str, bool]:
    """The anchors of the sections of the templates that have numbered steps, and whether a step calls `repair`."""
    sections = re.findall(r"^## (.*)\n((?:(?!## ).*\n)*)", DOCUMENT.read_text(), re.M)
    return {
        re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-"): bool(re.search(r"^ *\$ \S+ repair ", text, re.M))
        for title, text in sections
        if re.search(r"^1\. ", text, re.M) and title not in FOR_PODS
    }


def judge_cell(records: list[Json], kind: str, row: str, column: str, is_needed: bool) -> str:
    problems = [record["problems"] for record in records if record["column"] == column and row in record.get(kind, [])]
    if problems:
        return "FAILED" if any(problems) else "ok"
    return "MISSING" if is_needed and (row, column) not in IMPOSSIBLE else "n/a"


def print_matrix(records: list[Json]) -> int:
    """Prints a table for each server, and returns the number of missing cells."""
    missing = 0
    for server in SERVERS:
        own = [record for record in records if record["server"] == server]
        rows = {server: list(COLUMNS.values())}
        for name, calls_repair in read_procedures().items():
            needs = dict(fails=calls_repair, interrupted=False)
            rows[name] = [judge_cell(own, "procedures", name, column, needs.get(column, True)) for column in COLUMNS]
        for name in OPERATIONS:
            rows[f"repair {name}"] = [judge_cell(own, "operations", name, column, True) for column in COLUMNS]
        missing += sum(cells.count("MISSING") for cells in rows.values())
        width = max(map(len, rows)) + 2
        print()
        for title, cells in rows.items():
            print((title.ljust(width) + "".join(cell.ljust(13) for cell in cells)).rstrip())
    return missing


def main() -> bool:
    args, records = isolation.run_tests(__doc__, list_plans())
    missing = 0 if args.only else print_matrix(records)
    failed = sum(bool(record["problems"]) for record in records)
    print(f"plays {len(records)}, failed {failed}, missing cells {missing}")
    return bool(failed or missing)


if __name__ == "__main__":
    isolation.enter_if_inside(perform)
    sys.exit(main())
