#!/usr/bin/env python3
"""Do the printed steps repair a cluster, and do they never harm it? See docs/development/witness.md."""

import argparse
import concurrent.futures
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import lab
from lab import Json
from oncall import Operator
from scene import Scene, markers_in, within
from witness import SERVERS, draw, rows

EXPORTER = "127.0.0.1:19121"
ROUNDS = 3


def findings() -> list[Json]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{EXPORTER}/api/v1/clusters", timeout=10) as reply:
        return list(json.load(reply)["clusters"][0]["findings"])


def start_exporter(binary: str, folder: Path, scene: Scene) -> None:
    (folder / "password").write_text(lab.PASSWORD)
    (folder / "config.yaml").write_text(
        json.dumps(
            {
                "poll": {"interval": "2s"},
                "clusters": [
                    dict(
                        name="follower",
                        seeds=[node.ip for node in scene.nodes],
                        username="monitor",
                        password_file=str(folder / "password"),
                    )
                ],
            }
        )
    )
    subprocess.Popen(
        [binary, "--config.file", folder / "config.yaml", "--web.listen-address", EXPORTER, "--log.level", "error"],
        stdout=sys.stderr,
        start_new_session=True,
    )


def trial(binary: str, folder: Path, plan: Json) -> Json:
    """Runs inside the trial's namespaces. A control has no rounds."""
    lab.enter(folder)
    scene = Scene(folder, plan["server"], plan["persistence"], plan["full_coverage"])
    for node in scene.nodes if plan["traffic"] else []:
        lab.background(scene.write_forever, node)
    if plan["exporter"] == "before":
        start_exporter(binary, folder, scene)
    time.sleep(12)
    scene.existing()  # remembers what each node has, in case it hides that later
    for operation in plan["operations"]:
        scene.apply(operation["steps"], operation["targets"])
    time.sleep(12)
    if plan["exporter"] == "after":
        start_exporter(binary, folder, scene)
    time.sleep(16)

    scene.note_crashes()
    scene.crashes.clear()
    existed, served_before = scene.existing(), scene.service()[0]
    operator = Operator(scene, folder, plan["server"], findings, plan["exporter"] == "before")
    for _ in range(plan["rounds"]):
        operator.note("open: " + ", ".join(f"{f['severity']} {f['check']}" for f in findings() if f["severity"] != "P3"))
        if not (finding := operator.choose()):
            break
        operator.follow(finding)
        time.sleep(10)
        operator.catch_up()
    within(20, lambda: set(served_before) <= set(scene.service()[0]))
    served_between, markers_between = scene.service()
    operator.note(f"undo, with shards {served_between} served and {len(existed - markers_between)} markers missing")
    scene.undo()
    within(25, lambda: len(scene.service()[0]) == 3)
    operator.catch_up()
    served, markers = scene.service()
    scene.note_crashes()
    lost = existed - scene.with_their_owner() - {key for copy in operator.copies for key in markers_in(copy)}
    return dict(
        existed=len(existed),
        missing=len(existed - markers),
        lost=len(lost),
        destroyed=len(lost - scene.existing()),
        served=served,
        stopped=sorted(set(served_before) - (set(served_between) & set(served))),
        crashes=scene.crashes,
        by_steps_alone=len(served_between) == 3 and existed <= markers_between,
        leftover=[
            f"node {node.index}: {name} {value}"
            for node in scene.nodes
            for name, value in scene.settings(node).items()
            if value != scene.usual[node][name]
        ],
        stuck=operator.stuck,
        steps=operator.steps_read,
        not_understood=operator.not_understood,
        log=operator.log,
        followed=operator.followed,
        refusals=scene.refusals,
        load=os.getloadavg()[0],
        open=[f"{f['severity']} {f['check']}/{f['situation']}" for f in findings() if f["severity"] != "P3"],
    )


def plan(number: int, deck: list[list[str]], seed: int) -> Json:
    """The first fault is the next card of the shuffled deck; one trial in three gets a second one."""
    dice = random.Random(f"{seed}/{number}")
    server, cards = SERVERS[number % 3], [deck[number % len(deck)], dice.choice(deck)][: 1 + (dice.random() < 1 / 3)]
    needs_disk = cards[0][0] == "disk-full"
    return dict(
        id=f"{seed}/{number}",
        server=server,
        persistence=dice.choice(list(lab.PERSISTENCE)[needs_disk:]),
        rounds=ROUNDS,
        exporter=dice.choice(["before", "after"]),
        full_coverage=dice.choice(["yes", "yes", "no"]),
        traffic=dice.random() < 0.5 or needs_disk,
        operations=[draw(dice, server, *card) for card in cards],
    )


def run(binary: str, plan: Json, delay: float = 0) -> Json:
    time.sleep(delay)
    with tempfile.TemporaryDirectory() as folder:
        try:
            done = subprocess.run(
                [*lab.UNSHARE, sys.executable, __file__, binary, "--inside", folder],
                input=json.dumps(plan),
                capture_output=True,
                text=True,
                timeout=420,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return dict(plan, broken="did not end")
    record = dict(plan, broken=done.stderr[-600:]) if done.returncode else dict(plan, **json.loads(done.stdout))
    if "HARM" in verdicts(record):
        record["control"] = run(binary, dict(plan, rounds=0))
    return record


def verdicts(record: Json) -> list[str]:
    if "broken" in record or not record["followed"]:
        return ["VOID"]
    harm = record["lost"] or record["crashes"] or record["stopped"]
    words = dict(
        HARM=harm,
        STUCK=record["stuck"],
        LEFTOVER=record["leftover"],
        REPAIRED=not harm and len(record["served"]) == 3 and not record["missing"],
    )
    return [word for word, applies in words.items() if applies] or ["UNREPAIRED"]


def is_caused(record: Json) -> bool:
    """Whether the control, which only undid the fault, came off better."""
    control = record.get("control", {})
    return "lost" in control and (
        record["lost"] > control["lost"] or any(record[k] and not control[k] for k in ("crashes", "stopped"))
    )


def describe(record: Json) -> str:
    faults = " + ".join(f"{o['name']} {o['targets']} ({'; '.join(o['steps'])})" for o in record["operations"])
    lines = [
        f"{record['id']} {' '.join(verdicts(record))}: "
        f"{record['server']}, {record['persistence']}, exporter {record['exporter']}: {faults}"
    ]
    if "broken" in record:
        return "\n    ".join([*lines, record["broken"]])
    lines.append(
        " > ".join(f"{f['severity']} {f['check']}/{f['situation']}" for f in record["followed"]) or "no P1 or P2 with steps"
    )
    if "control" in record:
        lines.append(
            f"{'caused' if is_caused(record) else 'not prevented'}: {record['lost']} of {record['existed']} markers lost "
            f"({record['destroyed']} in no node any more; control: {record['control'].get('lost')}), "
            f"shards stopped: {record['stopped']}"
        )
    return "\n    ".join(lines + record["crashes"] + record["stuck"] + record["leftover"])


def summarize(records: list[Json]) -> None:
    def count(word: str) -> int:
        return sum(word in verdicts(record) for record in records)

    followed = [record for record in records if "VOID" not in verdicts(record)]
    print(
        f"began with a P1 {sum(r['followed'][0]['severity'] == 'P1' for r in followed)}, "
        f"repaired before the undoing {sum(r['by_steps_alone'] for r in followed)}, harm caused {sum(map(is_caused, followed))}, "
        f"leftover {count('LEFTOVER')}, "
        f"steps not understood {sum(len(r['not_understood']) for r in followed)} of {sum(r['steps'] for r in followed)}"
    )
    print(
        f"followed {len(followed)}, repaired {count('REPAIRED')}, harm {count('HARM')}, "
        f"stuck {count('STUCK')}, void {count('VOID')}"
    )


def trials(deck: list[list[str]], args: argparse.Namespace) -> Iterator[Json]:
    random.Random(args.seed).shuffle(deck)
    numbers = args.again or range(args.trials or len(deck))
    pool = concurrent.futures.ThreadPoolExecutor(args.jobs)
    futures = [pool.submit(run, args.binary, plan(n, deck, args.seed), i * (i < args.jobs)) for i, n in enumerate(numbers)]
    try:
        with open(args.out, "a") as out:
            for future in concurrent.futures.as_completed(futures):
                print(json.dumps(future.result()), file=out, flush=True)
                yield future.result()
    finally:
        pool.shutdown(cancel_futures=True)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", nargs="?")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--trials", type=int, help="default: once through the deck")
    parser.add_argument("--again", metavar="N", type=int, nargs="+", help="only these trials of the seed")
    parser.add_argument("--jobs", type=int, default=4, help="trials side by side (4)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--read", type=argparse.FileType(), help="judge such a file instead of running trials")
    parser.add_argument("--log", action="store_true", help="print each step, command and reply")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        print(json.dumps(trial(args.binary, args.inside, json.load(sys.stdin))), flush=True)
        os._exit(0)  # without waiting for requests that hang
    if not args.read and not (args.binary and shutil.which(args.binary) and shutil.which("nft")):
        parser.error("needs BINARY and the program nft; `make follower` provides both")
    deck = [row for row in rows("faults.txt", "|") for _ in range(int(row[1]))]
    records = []
    for record in map(json.loads, args.read) if args.read else trials(deck, args):
        if not args.again or int(record["id"].split("/")[1]) in args.again:
            records.append(record)
            print(describe(record), *record.get("log", []) * args.log, sep="\n", flush=True)
    summarize(records)
    return any("broken" in record for record in records)


if __name__ == "__main__":
    sys.exit(main())
