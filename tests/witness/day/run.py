"""One day on one server, inside its namespaces: `python -m day.run PLAN`, where the plan is JSON."""

import contextlib
import json
import os
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path

import lab
from day import record, schedule, servers
from day.applications import Applications
from day.maintenance import Maintenance
from day.monitoring import Monitoring, fetch_unserved_seconds
from witness_run import note_stalls


def run_day(binary: str, folder: Path, out: Path, server: str, seconds: int, ignores_commands: bool) -> None:
    lab.enter(folder)
    # Other work on the machine should not make the cluster slow.
    with contextlib.suppress(PermissionError):
        os.nice(-10)
    (folder / "password").write_text(lab.PASSWORD)
    nodes, acl_command = lab.Lab(folder, server, "rdb").nodes, servers.find_acl_command(binary, server)
    for node in nodes:
        servers.configure(node, acl_command)
    seeds = [node.ip for node in nodes[:3]]
    maintenance = Maintenance(binary, folder, out, server, nodes)
    applications = Applications(folder, out, seeds)
    time.sleep(20)
    monitoring = Monitoring(binary, folder, out, seeds, ignores_commands)

    start = time.time()
    stalls: list[tuple[float, float]] = []
    record.append(out, "events", event="start")
    lab.background(note_stalls, stalls)
    lab.background(servers.record_primaries, nodes, out)
    lab.background(applications.follow_schedule, start, seconds)
    # The time, the name, the action, and whether it is planned work.
    events: list[tuple[float, str, Callable[[], object], bool]] = [
        (schedule.TOKENS_START, "expiring tokens", lambda: applications.start_job("tokens"), False),
        (schedule.FULL_SYNC, "full sync", maintenance.replace_disk_of_replica, True),
        (schedule.TOKENS_END, "end of tokens", lambda: applications.stop("tokens"), False),
        (schedule.DEPLOYMENT, "deployment", applications.deploy, False),
        (schedule.BATCH_START, "batch job", lambda: applications.start_job("batch"), False),
        (schedule.BATCH_END, "end of batch job", lambda: applications.stop("batch"), False),
        (schedule.ROLLING_RESTART, "rolling restart", maintenance.restart_all_nodes, True),
        (schedule.NEW_SHARD, "new shard", maintenance.add_shard, True),
        (schedule.NIGHT, "night", lambda: None, False),
        (schedule.MORNING, "morning", lambda: None, False),
    ]
    for first, last in schedule.INDEXER_RUNS:
        events.insert(0, (first, "indexer", lambda: applications.start_job("indexer"), False))
        events.insert(0, (last, "end of indexer", lambda: applications.stop("indexer"), False))
    for first, last in schedule.QUEUE_RESTS:
        events.append((first, "queue rests", applications.queue_rests.touch, False))
        events.append((last, "queue works", applications.queue_rests.unlink, False))
    for share, name, action, is_work in sorted(events, key=lambda event: event[0]):
        time.sleep(max(0, start + share * seconds - time.time()))
        since = time.time()
        print(f"{server}: minute {(since - start) / 60:.0f} of {seconds // 60}: {name}", flush=True)
        action()
        record.append(out, "events", event=name, since=since, is_work=is_work)
    time.sleep(max(0, start + seconds - time.time()))
    monitoring.record_waiting_notifications()
    longest_stall = max((late for _, late in stalls), default=0)
    record.append(out, "events", event="end", longest_stall=longest_stall, unserved=fetch_unserved_seconds())


def main(plan: lab.Json) -> None:
    out = Path(plan["out"])
    try:
        run_day(plan["binary"], Path(plan["folder"]), out, plan["server"], plan["seconds"], plan["ignores_commands"])
    except Exception as error:
        traceback.print_exc()
        details = error.stderr if isinstance(error, subprocess.CalledProcessError) else None
        record.append(out, "events", event="broken", error=f"{error} {details or ''}".strip())


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
