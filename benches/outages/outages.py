"""Measures what the exporter costs in outages of a simulated cluster, as multiples of a healthy poll in the same run.

Each row runs in a network namespace of its own, which needs root or user namespaces. With UPDATE=1, the table is written
into docs/development/benchmarks.md.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

from faults import FAULTS
from measurement import INTERVAL, MIB, Job, Result

DOCUMENT = Path(__file__).resolve().parents[2] / "docs/development/benchmarks.md"
# The targets, in healthy polls.
MAX_POLL = {"healthy": 1.1, "zone-dark": 3, "zone-cut": 3, "halves": 3, "zone-suspected": 6}
MAX_RESPONSE = 2
MAX_MIB, MAX_MIB_WITH_HISTORY = 180, 256
VIEWERS = 5
HEAD = """\
| scenario | CPU of a poll, ms | poll | page | JSON | peak RSS, MiB | failed health checks |
|---|--:|--:|--:|--:|--:|--:|
"""


def run_job(job: Job) -> Result:
    unshare = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
    program = [sys.executable, "-B", str(Path(__file__).with_name("measurement.py"))]
    values = json.loads(subprocess.check_output([*unshare, *program, json.dumps(asdict(job))]))
    if values["error"]:
        sys.exit(f"{job.scenario}: {values['error']}")
    return Result(**values)


def list_costs(result: Result) -> list[float]:
    """The CPU time of a poll, of the page and of the JSON."""
    assert result.poll_cpu and result.page_cpu and result.api_cpu
    return [result.poll_cpu, result.page_cpu, result.api_cpu]


def format_row(scenario: str, result: Result, unit: float) -> str:
    costs = list_costs(result)
    cells = [f"`{scenario}`", f"{costs[0] * 1e3:,.0f}", *(f"{cost / unit:.2f}" for cost in costs)]
    cells += [f"{(result.peak_rss or 0) / MIB:.0f}", f"{result.unhealthy_share * 100:.2g} %"]
    return f"| {' | '.join(cells)} |\n"


def list_missed_targets(scenario: str, result: Result, unit: float, max_mib: int) -> Iterator[str]:
    limits = {"a poll": MAX_POLL.get(scenario), "the page": MAX_RESPONSE, "the JSON": MAX_RESPONSE}
    for (name, limit), cost in zip(limits.items(), list_costs(result), strict=True):
        if limit and cost > limit * unit:
            yield f"{name} costs more than {limit} healthy polls"
    if (result.peak_rss or 0) > max_mib * MIB and scenario != "zone-suspected":
        yield f"the peak is above {max_mib} MiB"
    if result.unhealthy_share:
        yield "/-/healthy has failed"
    if (result.neighbour_gap or 0) > 1.9 * INTERVAL:
        yield "another cluster has missed a poll"


def publish(name: str, table: str) -> None:
    begin, end = f"<!-- measured: {name} -->\n", f"<!-- end: {name} -->"
    before, rest = DOCUMENT.read_text().split(begin)
    DOCUMENT.write_text(f"{before}{begin}\n{table}\n{end}{rest.split(end)[1]}")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a release build of the exporter")
    parser.add_argument("--unit", metavar="PROGRAM", help="another build, whose healthy poll is the unit")
    parser.add_argument("--outages", nargs="*", default=list(MAX_POLL)[1:], help=f"faults joined by +: {', '.join(FAULTS)}")
    parser.add_argument("--nodes", type=int, default=1000)
    parser.add_argument("--clusters", type=int, default=1)
    parser.add_argument("--history", action="store_true", help="start with ten days of history")
    parser.add_argument("--polls", type=int, default=80, help="most alerts are due after 24")
    parser.add_argument("--jobs", type=int, default=2, help="rows that run at the same time")
    parser.add_argument("--keep", metavar="DIR", help="save the page, the JSON, the metrics and the log of each row")
    options = parser.parse_args()
    for program in (options.program, options.unit):
        if program and not shutil.which(program):
            parser.error(f"cannot run {program}")
    for fault in {fault for outage in options.outages for fault in outage.split("+")} - {*FAULTS}:
        parser.error(f"there is no fault {fault}")
    return options


def main() -> None:
    options = parse_options()
    if options.keep:
        os.makedirs(options.keep, exist_ok=True)
    size = {"nodes": options.nodes, "polls": options.polls, "seconds": 3 * options.polls * INTERVAL + 300}
    size |= {"clusters": options.clusters, "has_history": options.history}
    jobs = [Job(options.program, "healthy", keep=options.keep, **size)]
    jobs += [Job(options.program, outage, viewers=VIEWERS, keep=options.keep, **size) for outage in options.outages]
    units = [Job(options.unit, "healthy", has_only_polls=True, **size)] if options.unit else []
    with ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(run_job, units + jobs))
    unit = results[0].poll_cpu
    assert unit
    rows = [(job.scenario, result) for job, result in zip(jobs, results[len(units) :], strict=True)]
    table = HEAD + "".join(format_row(*row, unit) for row in rows)
    print(f"{options.nodes} nodes; the unit is {unit * 1e3:.0f} ms\n\n{table}")
    for scenario, result in rows:
        for missed in list_missed_targets(scenario, result, unit, MAX_MIB_WITH_HISTORY if options.history else MAX_MIB):
            print(f"missed in {scenario}: {missed}")
    if os.environ.get("UPDATE") == "1":
        publish("outages", table)


if __name__ == "__main__":
    main()
