#!/usr/bin/env python3
"""Do the printed steps repair a cluster, and do they never harm it? See tests/witness/README.md."""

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
from disturbed.run import perform_call
from disturbed.scenarios import plan_call
from earlier_file import list_destroyed_files, place_earlier_file, save_earlier_file
from expectations import Expectations, watch_check
from exporter import findings, start_exporter, use_check
from lab import Json
from ledger import add_up, list_needless_revivals
from limits import Tally, add_limit
from oncall import Operator
from outcome import Outcome, list_problems, verdicts
from samples import compare_with_control, describe_kinds
from scripted_testbed import ScriptedTestbed
from shape import Shape
from testbed import within
from witness import SERVERS, draw, rows

ROUNDS = 3
MAX_STEPS_FOR_ZONE = 6
REACTS = 28  # seconds from the faults to the first step, unless the scenario has a later time
REACTS_LATE = 900  # the same in the suite "late"
LATE_GAP = 8  # seconds between the starts of its runs, which need CPU only at their start and their end
LATE_CHANGES = 8  # how often samples are changed until such a later time
SAMPLES, MANY_SAMPLES = 36, 220  # of each shard: enough for the changes of each scenario
PLAIN_FAULT = re.compile(r"\bdown (?!dead)")  # a start, SIGCONT or a repair of the network undoes it
HARMS = {"HARM", "WORSE", "REVIVED", "UNASKED", "LOSS", "FALSE-SUCCESS"}
PASSES = {"REPAIRED", "PASSED", "ANNOUNCED"}
DECISIONS = ("late", "decisions")  # they share decisions.txt
ALWAYS_CONTROLLED = (*DECISIONS, "returns")
WITHOUT_CONTROL = ("findings", "regressions", "procedures", "obstacles")
STRICT = (*ALWAYS_CONTROLLED, *WITHOUT_CONTROL)  # each of their runs must pass
FOR_EVERY_SERVER = ("procedures", "obstacles")  # no scenario of these needs a certain server
# Each suite is the table NAME.txt. The suite with the longest runs comes first.
SUITES = (*ALWAYS_CONTROLLED, "copies", "guesses", "faults", "situations", "operations", "zones", *WITHOUT_CONTROL)
FINDING_OPTIONS = (  # of each line of findings.txt, unless it sets others
    "server=redis-7.0 persistence=none login=password exporter=scenario patience=60 "
    "migration_slow_seconds=2s migration_stalled_seconds=4s migration_idle_seconds=4s"
)
ALIASES = dict(first="faults", second="situations", third="operations")
ORDINARY = "ordinary"  # begins the name of the scenarios that are counted apart


def cause_faults(binary: str, folder: Path, plan: Json) -> ScriptedTestbed:
    """Runs a scenario up to the moment at which the person acts. A control needs no exporter."""
    samples = MANY_SAMPLES if plan["suite"] in ("copies", "guesses", *ALWAYS_CONTROLLED) else SAMPLES
    testbed = ScriptedTestbed(binary, folder, plan, samples)
    for node in testbed.nodes if plan["traffic"] else []:
        lab.background(testbed.write_forever, node)
    if "old_file" in plan and plan["rounds"]:
        save_earlier_file(binary, testbed, testbed.nodes[plan["operations"][0]["targets"][0]])
    settings = testbed.exporter_settings
    if plan["rounds"] and plan["exporter"] == "before":
        start_exporter(binary, testbed, settings)
    testbed.change_everywhere()
    testbed.write_briefly()
    time.sleep(12)
    testbed.existing()  # remembers what each node has, in case it hides that later
    for operation in plan["operations"]:
        testbed.cause(operation["steps"], operation["targets"])
    time.sleep(12)
    testbed.change_everywhere()
    testbed.write_briefly()
    if plan["rounds"] and plan["exporter"] == "after":
        start_exporter(binary, testbed, settings)
    if plan["exporter"] == "check":
        use_check(binary, testbed, settings)
    time.sleep(REACTS - 12)
    for _ in range(LATE_CHANGES if "reacts" in plan else 0):
        testbed.change_everywhere()
        time.sleep((plan["reacts"] - REACTS) / LATE_CHANGES)
    testbed.record_positions()
    return testbed


def cause_finding(binary: str, folder: Path, plan: Json) -> ScriptedTestbed:
    """Runs a scenario of findings.txt. It starts the exporter itself, and needs no fixed times, because it has no control."""
    testbed = ScriptedTestbed(binary, folder, plan, SAMPLES)
    testbed.lasting_settings = plan.get("sets", "").split(",")
    testbed.change_everywhere()
    testbed.write_briefly()
    testbed.existing()  # remembers what each node has, in case it hides that later

    operation = plan["operations"][0]
    testbed.cause(operation["steps"], operation["targets"])
    within(plan["patience"], testbed.is_finding_open)
    testbed.record_positions()
    return testbed


def perform(binary: str, folder: Path, plan: Json) -> Json:
    """Performs one run inside its namespaces. A control has no rounds."""
    if is_single_call(plan):
        return perform_call(binary, folder, plan)

    false_findings: set[str] = set()
    if plan["rounds"] and "never" in plan:
        lab.background(watch_check, plan["never"], false_findings)

    testbed = (cause_finding if plan["suite"] == "findings" else cause_faults)(binary, folder, plan)
    operator = Operator(testbed, binary, wants_restore=plan.get("restore") == "yes")
    operator.also_follows = "node_failed" if is_ordinary(plan) else ""
    outcome = Outcome(operator, is_ordinary(plan) or plan["suite"] == "zones")
    if not plan["rounds"]:
        return outcome.take_plain_action(plan.get("first", "")) | testbed.judge_samples(set())

    lengths = [len(finding["steps"]) for finding in findings() if finding["steps"] and finding["severity"] != "P3"]
    testbed.audit()
    expectations = Expectations(operator, plan)
    unmet = expectations.follow_finding() if "finding" in plan else expectations.test("before")
    if plan["suite"] in DECISIONS:
        unmet += expectations.list_refused_faults()
    if plan["suite"] == "findings":
        unmet += expectations.list_unmet_by_findings()
    if "old_file" in plan:
        unmet += place_earlier_file(testbed, operator.terminal.directory)

    rounds = 0 if "finding" in plan else operator.work(plan["rounds"])
    within(30 * bool(rounds), lambda: not outcome.list_defects() or operator.choose())  # a finding can open late
    operator.work(rounds * bool(outcome.list_defects()))
    testbed.audit()
    testbed.write_briefly()

    record = outcome.conclude() | testbed.judge_samples(operator.read_saved_samples())
    record["defects"] += list(dict.fromkeys(unmet)) + expectations.list_unmet_at_end(record["wrong"])
    record["defects"] += [f"a false finding has opened: {name}" for name in sorted(false_findings)]
    if "old_file" in plan:
        record["defects"] += list_destroyed_files(testbed, operator.terminal.directory)
    if plan["suite"] == "procedures" and not within(40, testbed.is_settled):
        record["defects"].append("the cluster does not settle when all nodes are back")
    if plan["suite"] == "zones" and (len(lengths) != 1 or lengths[0] > MAX_STEPS_FOR_ZONE):
        record["defects"].append(f"the outage had lists of {lengths} steps")
    testbed.audit()
    return dict(record, ledger=testbed.ledger.count(len(lab.SLOTS)))


def is_single_call(plan: Json) -> bool:
    """Whether a run calls one operation of `repair`, and follows no steps."""
    return "disturbance" in plan


def name_scenario(plan: Json) -> str:
    return str(plan["name"] if is_single_call(plan) else plan["operations"][0]["name"])


def is_ordinary(plan: Json) -> bool:
    return name_scenario(plan).startswith(ORDINARY)


def plan_faults(dice: random.Random, number: int, suite: list[list[str]]) -> Json:
    """The first fault is the next scenario of the shuffled suite; one run in three gets a second one."""
    server, scenarios = SERVERS[number % 3], [suite[number % len(suite)], dice.choice(suite)][: 1 + (dice.random() < 1 / 3)]
    needs_disk = scenarios[0][0] == "disk-full"
    return dict(
        server=server,
        persistence=dice.choice(list(lab.PERSISTENCE)[needs_disk:]),
        exporter=dice.choice(["before", "after"]),
        shape=dict(full_coverage=dice.choice(["yes", "yes", "no"])),
        traffic=dice.random() < 0.5 or needs_disk,
        operations=[draw(dice, server, *scenario) for scenario in scenarios],
    )


def plan_situation(dice: random.Random, number: int, suite: list[list[str]]) -> Json:
    """The next scenario of the shuffled suite. What its options leave open is drawn."""
    name, weight, options, steps = suite[number % len(suite)]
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
    return dict(plan, shape=shape, operations=[draw(dice, plan["server"], name, weight, "primary", steps)])


def plan_finding(dice: random.Random, number: int, suite: list[list[str]]) -> Json:
    """The next scenario of findings.txt. Its faults begin with the first primary."""
    plan = plan_situation(dice, number, suite)
    operation = plan["operations"][0]
    operation["targets"] = [0]
    if "watch" not in operation["steps"]:
        operation["steps"].insert(0, "watch")
    return plan | {key: float(value) for key, value in plan.items() if key.endswith("_ratio")}


def list_variants(row: list[str]) -> list[list[str]]:
    if "exporter=WHO" in "".join(row):
        return [[cell.replace("WHO", who) for cell in row] for who in ("before", "after", "check")]
    return [[*row[:-1], row[-1].replace("HOW", how)] for how in ("kill", "freeze", "lose")] if "HOW" in row[-1] else [row]


def read_table(suite: str) -> list[list[str]]:
    if suite == "findings":
        lines = rows("findings.txt", "|")
        return [[name, runs, f"finding={name} {FINDING_OPTIONS} {options}", steps] for name, runs, options, steps in lines]
    if suite not in ALWAYS_CONTROLLED:
        return rows(f"{suite}.txt", "|")

    table = []
    for name, runs, options, steps in rows("decisions.txt" if suite in DECISIONS else f"{suite}.txt", "|"):
        options = f"traffic=0 exporter=before {options}"
        if suite == "late":
            runs = "1"
            options += f" reacts={REACTS_LATE}"
        table.append([name, runs, options, steps])
    return table


def list_plans(name: str, args: argparse.Namespace) -> list[Json]:
    plan = dict(faults=plan_faults, findings=plan_finding, operations=plan_call, obstacles=plan_call).get(name, plan_situation)
    suite = [row for row in read_table(name) for _ in range(1 if plan is plan_call else int(row[1]))]
    suite = [variant for row in suite for variant in list_variants(row)]
    random.Random(args.seed).shuffle(suite)
    plans = [
        dict(suite=name, id=f"{args.seed}/{n}", rounds=ROUNDS, restore=args.restore)
        | plan(random.Random(f"{args.seed}/{n}"), n, suite)
        for n in args.again or range(args.runs or len(suite))
    ]
    if args.every_server and name in FOR_EVERY_SERVER:
        return [dict(it, server=server) for it in plans for server in SERVERS]
    return plans


def is_selected(plan: Json, args: argparse.Namespace) -> bool:
    is_repeated = not args.again or int(plan["id"].split("/")[1]) in args.again
    return is_repeated and plan["suite"] in args.suite and bool(re.search(args.only, name_scenario(plan)))


def has_plain_action(plan: Json) -> bool:
    if plan.get("suite") in ALWAYS_CONTROLLED:
        return True  # after a flush, the plain action is to do nothing
    return any(PLAIN_FAULT.search(step) for operation in plan["operations"] for step in operation["steps"])


def run(binary: str, fewer_controls: bool, plan: Json) -> Json:
    """A control usually starts together with its run, so that both have the same load. A useless one is repeated once."""
    if is_single_call(plan) or plan["suite"] in WITHOUT_CONTROL:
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
        f"{record['suite']} {record['id']} {' '.join(verdicts(record))}: {record['server']}, {record['persistence']}, {shape}, "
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
    lines += [f"refused as announced: {line}" for line in record.get("announced", [])]
    if with_log or verdicts(record) != ["REPAIRED"]:
        lines += [f"    fault refused: {text}" for text in record["refusals"]] + [f"    {line}" for line in record["log"]]
        lines += [f"    control {line}" for line in record.get("control", {}).get("log", [])]
    return "\n    ".join(lines)


def summarize(title: str, records: list[Json]) -> str:
    followed = [record for record in records if "VOID" not in verdicts(record)]
    counts = {
        "runs": len(records),
        "void": len(records) - len(followed),
        "repaired": sum("REPAIRED" in verdicts(record) for record in followed),
        "harm caused": sum(map(is_caused, followed)),
        "keys lost": sum(bool(record["lost"] or record.get("unsaved")) for record in followed),
        "refused": sum(bool(record.get("refused")) for record in followed),
        "refused as announced": sum(bool(record.get("announced")) for record in followed),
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
    calls = [[record for record in records if record["suite"] == name and is_single_call(record)] for name in SUITES]
    others = [record for record in records if not is_single_call(record)]
    groups = {name: [r for r in others if r["suite"] == name and not is_ordinary(r)] for name in SUITES}
    groups |= {"ordinary failover": list(filter(is_ordinary, others)), "all": others}
    return [summarize(title, group) for title, group in groups.items() if group] + [judge.summarize(it) for it in calls if it]


def grade(record: Json) -> str:
    """A cluster that needed a repair and got no steps is a miss, although its run is printed as void."""
    words = set(judge.list_verdicts(record) if is_single_call(record) else verdicts(record))
    if "VOID" in words:
        return "miss" if any(map(record.get, ["defects", "unsaved"])) else "void"
    return "harm" if words & HARMS else "pass" if words <= PASSES else "miss"


def count_results(records: list[Json]) -> Tally:
    grades = Counter(map(grade, records))
    broken = sum("broken" in record or "broken" in record.get("control", {}) for record in records)
    misses = dict(misses=(grades["miss"], len(records) - grades["void"]))
    required = sum(record["suite"] in STRICT and grade(record) != "pass" for record in records)
    refused = sum(bool(record.get("refused")) for record in records if not is_single_call(record))
    return Tally(len(records), broken, grades["void"], grades["harm"], misses, required, refused)


def resolve_alias(name: str) -> str:
    return ALIASES.get(name, name)


def parse_record(line: str) -> Json:
    """Parses a line of --out. The key `deck` is an alias of `suite`."""
    record: Json = json.loads(line)
    return record | dict(suite=resolve_alias(record.get("suite") or record["deck"]))


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", metavar="BINARY", nargs="?")
    parser.add_argument(
        "--suite", "--deck", type=resolve_alias, choices=SUITES, nargs="+", default=SUITES[1:], help="default: all but late"
    )
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--runs", "--trials", type=int, help="of each suite; default: once through it")
    parser.add_argument("--again", metavar="N", type=int, nargs="+", help="only these runs of the seed")
    parser.add_argument(
        "--only", metavar="PATTERN", default="", help="only the runs whose scenario or first fault has such a name"
    )
    parser.add_argument(
        "--restore",
        choices=["no", "yes"],
        default="no",
        help="the answer to each decision on a restore, unless a scenario sets it",
    )
    parser.add_argument("--every-server", action="store_true", help=f"run {' and '.join(FOR_EVERY_SERVER)} on each server")
    parser.add_argument("--jobs", type=int, default=4, help="runs side by side, each with its control (4)")
    parser.add_argument("--out", default=os.devnull, help="append the records to this file, one JSON line each")
    parser.add_argument("--read", type=argparse.FileType(), help="judge such a file instead of starting servers")
    parser.add_argument("--log", action="store_true", help="print each step, command and reply, also of runs that pass")
    parser.add_argument(
        "--fewer-controls", action="store_true", help="no control if the steps leave no wrong key, and so cannot be worse"
    )
    add_limit(parser, ", ".join(sorted(HARMS)), "runs that do no harm, but do not pass")
    args = parser.parse_args()
    if not args.read and not isolation.can_run(args.binary):
        parser.error("needs BINARY and the programs nft and openssl; `make follower` provides them")
    plans = map(parse_record, args.read) if args.read else [plan for name in SUITES for plan in list_plans(name, args)]
    if not (selected := [plan for plan in plans if is_selected(plan, args)]):
        parser.error("the filters select no run")
    records, run_plan = [], functools.partial(run, args.binary, args.fewer_controls)
    gap = LATE_GAP if "late" in args.suite else 1
    with open(args.out, "a") as out:
        for record in selected if args.read else isolation.run_all(run_plan, selected, args.jobs, gap):
            records.append(record)
            print(json.dumps(record), file=out, flush=True)
            print((judge.describe if is_single_call(record) else describe)(record, args.log), flush=True)
    print(*list_summaries(records), sep="\n")
    return count_results(records).report(args.max_misses)


if __name__ == "__main__":
    isolation.enter_if_inside(perform)
    sys.exit(main())
