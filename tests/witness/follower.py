#!/usr/bin/env python3
"""Do the printed steps repair a cluster, and do they never harm it? See docs/development/witness.md."""

import argparse
import concurrent.futures
import dataclasses
import functools
import json
import os
import random
import re
import statistics
import sys
import time
from collections import Counter
from pathlib import Path

import isolation
import lab
from disturbed import judge
from disturbed.deck import plan_third
from disturbed.trial import run_trial
from expectations import Expectations
from exporter import findings, start_exporter
from lab import Json
from ledger import add_up, list_needless_revivals
from limits import Tally, add_limit
from oncall import Operator
from outcome import Outcome, list_problems, verdicts
from sample_scene import SampleScene
from samples import compare_with_control, describe_kinds
from scene import within
from shape import Shape
from witness import SERVERS, draw, rows

ROUNDS = 3
MAX_STEPS_FOR_ZONE = 6
REACTS = 28  # seconds from the faults to the first step, unless the card has a later time
LATE_CHANGES = 8  # how often samples are changed until such a later time
SAMPLES, MANY_SAMPLES = 36, 220  # of each shard: enough for the changes of each card
PLAIN_FAULT = re.compile(r"\bdown (?!dead)")  # a start, SIGCONT or a repair of the network undoes it
HARMS = {"HARM", "WORSE", "REVIVED", "LOSS", "FALSE-SUCCESS"}
PASSES = {"REPAIRED", "PASSED", "ANNOUNCED"}
# The deck with the longest trials comes first.
DECKS = dict(copies="copies.txt", first="faults.txt", second="situations.txt", third="operations.txt", zones="zones.txt")
STRICT = ("regressions", "procedures", "obstacles")  # each of their trials must pass
DECKS |= {name: f"{name}.txt" for name in STRICT}
ORDINARY = "ordinary"  # begins the name of the cards that are counted apart


def stage_card(binary: str, folder: Path, plan: Json) -> SampleScene:
    """Plays a card up to the moment at which the person acts. A control needs no exporter."""
    samples = MANY_SAMPLES if plan["deck"] == "copies" else SAMPLES
    scene = SampleScene(folder, plan["server"], plan["persistence"], Shape(**plan["shape"]), samples)
    for node in scene.nodes if plan["traffic"] else []:
        lab.background(scene.write_forever, node)
    settings = dict(limits={key: value for key, value in plan.items() if key.endswith("_seconds")})
    if plan["rounds"] and plan["exporter"] == "before":
        start_exporter(binary, scene, settings)
    scene.change_everywhere()
    scene.write_briefly()
    time.sleep(12)
    scene.existing()  # remembers what each node has, in case it hides that later
    for operation in plan["operations"]:
        scene.cause(operation["steps"], operation["targets"])
    time.sleep(12)
    scene.change_everywhere()
    scene.write_briefly()
    if plan["rounds"] and plan["exporter"] == "after":
        start_exporter(binary, scene, settings)
    time.sleep(REACTS - 12)
    for _ in range(LATE_CHANGES if "reacts" in plan else 0):
        scene.change_everywhere()
        time.sleep((plan["reacts"] - REACTS) / LATE_CHANGES)
    scene.record_positions()
    return scene


def trial(binary: str, folder: Path, plan: Json) -> Json:
    """Runs inside the trial's namespaces. A control has no rounds."""
    if is_single_call(plan):
        return run_trial(binary, folder, plan)
    scene = stage_card(binary, folder, plan)
    operator = Operator(scene, binary)
    operator.also_follows = "node_failed" if is_ordinary(plan) else ""
    outcome = Outcome(operator, is_ordinary(plan) or plan["deck"] == "zones")
    if not plan["rounds"]:
        return outcome.take_plain_action() | scene.judge_samples(set())
    lengths = [len(finding["steps"]) for finding in findings() if finding["steps"] and finding["severity"] != "P3"]
    scene.audit()
    unmet = Expectations(operator, plan).follow_finding() if "finding" in plan else []
    rounds = 0 if "finding" in plan else operator.work(plan["rounds"])
    within(30 * bool(rounds), lambda: not outcome.list_defects() or operator.choose())  # a finding can open late
    operator.work(rounds * bool(outcome.list_defects()))
    scene.audit()
    scene.write_briefly()
    record = outcome.conclude() | scene.judge_samples(operator.read_saved_samples())
    record["defects"] += unmet
    if plan["deck"] == "procedures" and not within(40, scene.is_settled):
        record["defects"].append("the cluster does not settle when all nodes are back")
    if "max_wrong" in plan and len(record["wrong"]) > plan["max_wrong"]:
        record["defects"].append(f"{len(record['wrong'])} keys are wrong, and the best copy has {plan['max_wrong']}")
    if count := scene.count_lost_expiries():
        record["defects"].append(f"{count} keys have lost their expiry")
    if plan["deck"] == "zones" and (len(lengths) != 1 or lengths[0] > MAX_STEPS_FOR_ZONE):
        record["defects"].append(f"the outage had lists of {lengths} steps")
    scene.audit()
    return dict(record, ledger=scene.ledger.count(len(lab.SLOTS)))


def is_single_call(plan: Json) -> bool:
    """Whether a trial calls one operation of `repair`, and follows no steps."""
    return "disturbance" in plan


def name_card(plan: Json) -> str:
    return str(plan["name"] if is_single_call(plan) else plan["operations"][0]["name"])


def is_ordinary(plan: Json) -> bool:
    return name_card(plan).startswith(ORDINARY)


def plan_first(dice: random.Random, number: int, deck: list[list[str]]) -> Json:
    """The first fault is the next card of the shuffled deck; one trial in three gets a second one."""
    server, cards = SERVERS[number % 3], [deck[number % len(deck)], dice.choice(deck)][: 1 + (dice.random() < 1 / 3)]
    needs_disk = cards[0][0] == "disk-full"
    return dict(
        server=server,
        persistence=dice.choice(list(lab.PERSISTENCE)[needs_disk:]),
        exporter=dice.choice(["before", "after"]),
        shape=dict(full_coverage=dice.choice(["yes", "yes", "no"])),
        traffic=dice.random() < 0.5 or needs_disk,
        operations=[draw(dice, server, *card) for card in cards],
    )


def plan_second(dice: random.Random, number: int, deck: list[list[str]]) -> Json:
    """The next card of the shuffled deck. What its options leave open is drawn."""
    name, cards, options, steps = deck[number % len(deck)]
    options = re.sub(r"\[(.*?)\]", lambda match: dice.choice(match[1].split(",")), options)
    plan: Json = dict(
        server=dice.choice(SERVERS),
        persistence=dice.choice(list(lab.PERSISTENCE)),
        exporter=dice.choice(["before", "before", "after"]),
        full_coverage=dice.choice(["yes", "yes", "no"]),
        traffic=dice.random() < 0.7,
    )
    if "finding=" in options:
        plan |= dict(persistence="rdb", exporter="before", full_coverage="yes", traffic=False, rounds=1)
    plan |= {key: int(value) if value.isdigit() else value for key, value in re.findall(r"(\w+)=(\S+)", options)}
    shape = {field.name: plan.pop(field.name) for field in dataclasses.fields(Shape) if field.name in plan}
    return dict(plan, shape=shape, operations=[draw(dice, plan["server"], name, cards, "primary", steps)])


def expand_how(row: list[str]) -> list[list[str]]:
    return [[*row[:-1], row[-1].replace("HOW", how)] for how in ("kill", "freeze", "lose")] if "HOW" in row[-1] else [row]


def list_plans(name: str, args: argparse.Namespace) -> list[Json]:
    plan = dict(first=plan_first, third=plan_third, obstacles=plan_third).get(name, plan_second)
    deck = [row for row in rows(DECKS[name], "|") for _ in range(1 if plan is plan_third else int(row[1]))]
    deck = [variant for row in deck for variant in expand_how(row)]
    random.Random(args.seed).shuffle(deck)
    return [
        dict(deck=name, id=f"{args.seed}/{n}", rounds=ROUNDS) | plan(random.Random(f"{args.seed}/{n}"), n, deck)
        for n in args.again or range(args.trials or len(deck))
    ]


def is_selected(plan: Json, args: argparse.Namespace) -> bool:
    is_repeated = not args.again or int(plan["id"].split("/")[1]) in args.again
    return is_repeated and plan["deck"] in args.deck and bool(re.search(args.only, name_card(plan)))


def has_plain_action(plan: Json) -> bool:
    return any(PLAIN_FAULT.search(step) for operation in plan["operations"] for step in operation["steps"])


def run(binary: str, fewer_controls: bool, plan: Json) -> Json:
    """A control usually runs next to its trial, so that both have the same load. A useless one is repeated once."""
    if is_single_call(plan) or plan["deck"] in STRICT:
        return isolation.run_isolated(binary, plan)
    run_control = functools.partial(isolation.run_isolated, binary, dict(plan, rounds=0))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        control = pool.submit(run_control) if has_plain_action(plan) and not fewer_controls else None
        record = isolation.run_isolated(binary, plan)
    if control:
        record["control"] = control.result()
    elif "HARM" in verdicts(record) or (has_plain_action(plan) and record.get("wrong")):
        record["control"] = run_control()
    if "UNDECIDED" in verdicts(record) or "broken" in record.get("control", {}):
        record["control"] = run_control()
    return record


def is_caused(record: Json) -> bool:
    """Whether the control, which only undid the fault, came off better. A control that broke excuses nothing."""
    if "HARM" not in verdicts(record) or not (control := record.get("control")):
        return False
    if "broken" in control or len(record.get("unsaved", [])) > len(control.get("unsaved", [])):
        return True
    return record["lost"] > control["lost"] or any(record[key] and not control[key] for key in ("crashes", "stopped"))


def describe_wrong_keys(record: Json) -> list[str]:
    lines, control = [], record.get("control", {})
    if comparison := compare_with_control(record):
        lines.append(comparison.describe())
    elif "wrong" in record:
        lines.append(f"wrong keys: steps {describe_kinds(Counter(record['wrong'].values()))}, no control")
    if record.get("only_in_files"):
        lines.append(f"{record['only_in_files']} confirmed writes are only in the files of the steps")
    if "broken" in control:
        lines.append(f"the control broke: {control['broken']}")
    elif control and "HARM" in verdicts(record):
        lost = max(control["lost"], len(control.get("unsaved", [])))
        lines.append(f"harm {'caused' if is_caused(record) else 'not prevented'}: the control lost {lost} writes")
    return lines


def describe(record: Json, with_log: bool) -> str:
    faults = " + ".join(f"{o['name']} {o['targets']} ({'; '.join(o['steps'])})" for o in record["operations"])
    shape = " ".join(f"{key}={value}" for key, value in record["shape"].items())
    lines = [
        f"{record['deck']} {record['id']} {' '.join(verdicts(record))}: {record['server']}, {record['persistence']}, {shape}, "
        f"exporter {record['exporter']}: {faults}"
    ]
    if "broken" in record:
        return "\n    ".join([*lines, record["broken"]])
    effort = f"; {record['steps']} steps, {record['commands']} commands"
    lines.append(" > ".join(record["followed"]) + effort if record["followed"] else "no P1 or P2 with steps")
    if any((counts := add_up(record.get("ledger", []))).values()):
        lines.append("ledger: " + ", ".join(f"{title} {count}" for title, count in counts.items()))
    lines += describe_wrong_keys(record)
    lines += list_problems(record) + record["dead_ends"] + [f"not understood: {text}" for text in record["not_understood"]]
    if with_log or verdicts(record) != ["REPAIRED"]:
        lines += [f"    fault refused: {text}" for text in record["refusals"]] + [f"    {line}" for line in record["log"]]
        lines += [f"    control {line}" for line in record.get("control", {}).get("log", [])]
    return "\n    ".join(lines)


def summarize(title: str, records: list[Json]) -> str:
    followed = [record for record in records if "VOID" not in verdicts(record)]
    counts = {
        "trials": len(records),
        "void": len(records) - len(followed),
        "repaired": sum("REPAIRED" in verdicts(record) for record in followed),
        "harm caused": sum(map(is_caused, followed)),
        "keys lost": sum(bool(record["lost"] or record.get("unsaved")) for record in followed),
        "stuck": sum(bool(record["stuck"]) for record in followed),
        "settings left": sum(bool(record["leftover"]) for record in followed),
        "steps not understood": sum(len(record["not_understood"]) for record in followed),
        **add_up([shard for record in followed for shard in record.get("ledger", [])]),
        "revived": sum(bool(list_needless_revivals(record.get("ledger", []))) for record in followed),
    }
    parts = [f"{name} {count}" for name, count in counts.items()]
    for key in ("steps", "commands") if followed else ():
        values = [record[key] for record in followed]
        parts.append(f"{key} median {statistics.median(values):g} max {max(values)}")
    comparisons = list(filter(None, map(compare_with_control, followed)))
    compared = {
        "with a control": len(comparisons),
        "steps worse": sum(it.is_worse() for it in comparisons),
        "undecided": sum(it.is_undecided() for it in comparisons),
        "better": sum(it.steps.total() + it.unmatched < it.control.total() for it in comparisons),
        "wrong keys after the steps": sum(it.steps.total() for it in comparisons),
        "after the control": sum(it.control.total() for it in comparisons),
    }
    return f"{title}: {', '.join(parts)}\n    " + ", ".join(f"{name} {count}" for name, count in compared.items())


def list_summaries(records: list[Json]) -> list[str]:
    calls = [[record for record in records if record["deck"] == name and is_single_call(record)] for name in DECKS]
    others = [record for record in records if not is_single_call(record)]
    groups = {f"{name} deck": [r for r in others if r["deck"] == name and not is_ordinary(r)] for name in DECKS}
    groups |= {"ordinary failover": list(filter(is_ordinary, others)), "all": others}
    return [summarize(title, group) for title, group in groups.items() if group] + [judge.summarize(it) for it in calls if it]


def grade(record: Json) -> str:
    """A cluster that needed a repair and got no steps is a miss, although its trial is printed as void."""
    words = set(judge.list_verdicts(record) if is_single_call(record) else verdicts(record))
    if "VOID" in words:
        return "miss" if any(map(record.get, ["defects", "unsaved"])) else "void"
    return "harm" if words & HARMS else "pass" if words <= PASSES else "miss"


def count_results(records: list[Json]) -> Tally:
    grades = Counter(map(grade, records))
    broken = sum("broken" in record or "broken" in record.get("control", {}) for record in records)
    misses = dict(misses=(grades["miss"], len(records) - grades["void"]))
    required = sum(record["deck"] in STRICT and grade(record) != "pass" for record in records)
    return Tally(len(records), broken, grades["void"], grades["harm"], misses, required)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", nargs="?")
    parser.add_argument("--deck", choices=DECKS, nargs="+", default=list(DECKS), help="default: all")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--trials", type=int, help="of each deck; default: once through it")
    parser.add_argument("--again", metavar="N", type=int, nargs="+", help="only these trials of the seed")
    parser.add_argument("--only", metavar="PATTERN", default="", help="only the trials whose card or first fault has such a name")
    parser.add_argument("--jobs", type=int, default=4, help="trials side by side, each with its control (4)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--read", type=argparse.FileType(), help="judge such a file instead of running trials")
    parser.add_argument("--log", action="store_true", help="print each step, command and reply, also of trials that pass")
    parser.add_argument(
        "--fewer-controls", action="store_true", help="no control if the steps leave no wrong key, and so cannot be worse"
    )
    add_limit(parser, ", ".join(sorted(HARMS)), "trials that do no harm, but do not pass")
    args = parser.parse_args()
    if not args.read and not isolation.can_run(args.binary):
        parser.error("needs BINARY and the programs nft and openssl; `make follower` provides them")
    plans = map(json.loads, args.read) if args.read else [plan for name in DECKS for plan in list_plans(name, args)]
    if not (selected := [plan for plan in plans if is_selected(plan, args)]):
        parser.error("the filters select no trial")
    records, run_plan = [], functools.partial(run, args.binary, args.fewer_controls)
    with open(args.out, "a") as out:
        for record in selected if args.read else isolation.run_all(run_plan, selected, args.jobs):
            records.append(record)
            print(json.dumps(record), file=out, flush=True)
            print((judge.describe if is_single_call(record) else describe)(record, args.log), flush=True)
    print(*list_summaries(records), sep="\n")
    return count_results(records).report(args.max_misses)


if __name__ == "__main__":
    isolation.enter_if_inside(trial)
    sys.exit(main())
