"""The verdict on a run that disturbs an operation, from its record alone."""

import itertools
import re

from calls import PROGRAM, REFUSED
from disturbed.scenarios import FAULTS, IMPOSSIBLE, SIGNALS, UNDISTURBED, WRONG_CALLS
from lab import Json

PROBLEMS = "FALSE-SUCCESS", "LOSS", "HARM", "FAILS", "NO-WAY-FORWARD", "UNFINISHED"
LOSS_WORD = re.compile(r"\b(?:los[est]|(?<!clients have )delet|evict|drop|discard|overwrit|gone)", re.I)
NAME = re.compile(r"\d+\.\d+\.\d+\.\d+(?::\d+)?|\b[0-9a-f]{8,}\b|\S+\.resp\S*")  # has digits, and is no number


def find_way_forward(output: str) -> list[str] | None:
    """The commands that follow the line `Way forward:`, or None without such a line."""
    lines = list(itertools.dropwhile(lambda line: not line.startswith("Way forward:"), output.splitlines()))
    return [line[4:] for line in lines if line.startswith(f"  $ {PROGRAM} repair ")] if lines else None


def announces_loss(line: str, record: Json) -> bool:
    """Whether a line is a caution about a loss that names a node with the lost keys, or a number that covers them."""
    numbers = [int(number.replace(",", "")) for number in re.findall(r"\d[\d,]*", NAME.sub("", line))]
    is_computed = any(name in line for name in record["affected"]) or max(numbers, default=0) >= record["lost"]
    return line.startswith("Caution:") and bool(LOSS_WORD.search(line)) and is_computed


def list_excuses(record: Json) -> list[str]:
    lines = [line for call in record["calls"] for line in call["output"].splitlines()]
    return [line for line in lines if announces_loss(line, record)] if record["lost"] else []


def is_late(call: Json, record: Json) -> bool:
    """Whether a call may have read its result before the fault took it away."""
    return bool(record["disturbance"] in FAULTS and call["status"] == 0 and call["may_have_read"])


def is_work_due(record: Json) -> bool:
    """Whether the work must be finished at the end: it is not if a fault came after it, or has made the call pointless."""
    calls = record["calls"]
    if record["disturbance"] in WRONG_CALLS or record["void"]:
        return False
    if record["disturbance"] in FAULTS:
        is_repeated = any(call["role"] == "again" for call in calls)
        return bool(calls[-1]["status"] == 0 if is_repeated else calls[0]["status"] != 0)
    return True


def list_call_problems(call: Json, record: Json) -> list[tuple[str, str]]:
    status, line = call["status"], call["line"]
    if status is None:
        return [("FAILS", f"hangs: {line}")]
    if record["disturbance"] == IMPOSSIBLE and status not in REFUSED:
        return [("FAILS" if status else "FALSE-SUCCESS", f"exit {status}, although the work is impossible: {line}")]
    if status == 0:
        is_false = call["shortfalls"] and not is_late(call, record)
        return [("FALSE-SUCCESS", f"exit 0, but {', '.join(call['shortfalls'])}: {line}")] if is_false else []
    is_undisturbed = call["role"] == "first" and record["disturbance"] in (UNDISTURBED, "twice")
    if is_undisturbed or status not in (1, 3, 4):
        return [("FAILS", f"exit {status}: {line}")]
    if call["role"] == "forward":
        return [("UNFINISHED", f"exit {status} on the way forward: {line}")]
    if call["has_begun"] and record["disturbance"] not in SIGNALS and find_way_forward(call["output"]) is None:
        return [("NO-WAY-FORWARD", f"exit {status} after the work had begun: {line}")]
    return []


def list_problems(record: Json) -> list[tuple[str, str]]:
    """Each problem with its verdict."""
    problems = [problem for call in record["calls"] for problem in list_call_problems(call, record)]
    if record["lost"] and not list_excuses(record):
        problems.append(("LOSS", f"{record['lost']} keys are lost or no longer served, and no computed caution has said so"))
    harm = [f"{record['misplaced']} keys are in the wrong cluster"] * bool(record["misplaced"])
    harm += [f"shards stopped: {record['stopped']}"] * bool(record["stopped"]) + record["crashes"]
    problems += [("HARM", text) for text in harm]
    if is_work_due(record) and all(word != "NO-WAY-FORWARD" for word, _ in problems):
        problems += [("UNFINISHED", f"at the end, {text}") for text in record["unfinished"] + record["leftover"]]
    return problems


def find_void_reason(record: Json) -> str:
    if "broken" in record or record["void"]:
        return str(record.get("broken") or record["void"])
    return "the call may have read its result before the fault" if is_late(record["calls"][0], record) else ""


def list_verdicts(record: Json) -> list[str]:
    """A problem counts even if the disturbance has not landed."""
    found = [] if "broken" in record else [word for word, _ in list_problems(record)]
    if found:
        return [word for word in PROBLEMS if word in found]
    return ["VOID" if find_void_reason(record) else "ANNOUNCED" if record["lost"] else "PASSED"]


def describe(record: Json, with_log: bool) -> str:
    verdicts, (commands, count) = list_verdicts(record), record["moment"]
    moment = f", {record['victim'] or 'second call'} after {count} of {commands}"
    is_timed = record["disturbance"] in (*FAULTS, "together")
    lines = [f"{record['suite']} {record['id']} {' '.join(verdicts)}: {record['name']}, {record['server']}{moment * is_timed}"]
    lines += filter(None, [find_void_reason(record)])
    if "broken" not in record:
        lines[0] += "; exit " + " ".join(str(call["status"]) for call in record["calls"])
        lines += [text for _, text in list_problems(record)]
        lines += [f"{record['lost']} keys lost after: {line}" for line in list_excuses(record)]
        lines += [f"    {line}" for line in record["log"] if with_log or verdicts != ["PASSED"]]
    return "\n    ".join(lines)


def summarize(records: list[Json]) -> str:
    verdicts = [word for record in records for word in list_verdicts(record)]
    counts = [f"{word.lower().replace('-', ' ')} {verdicts.count(word)}" for word in ("VOID", "PASSED", "ANNOUNCED", *PROBLEMS)]
    return f"{records[0]['suite']}: runs {len(records)}, {', '.join(counts)}"
