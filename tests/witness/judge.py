"""Compares what the application experienced with what the exporter said.

The measured share of failures counts requests. The share that the exporter states counts commands.
"""

import collections
import itertools
import statistics
from collections.abc import Callable

import signals
from lab import SLOTS, Json
from limits import Tally

# These say that clients suffer. Other P2 alerts are about a risk, and are true without harm.
CLAIMS_OF_HARM = {"clients_rejected", "failover_traffic_missing", "node_slow", "requests_failing", "slots_interrupted"}
# The exporter has no sign that tells this from an application with nothing to do.
INVISIBLE = "net-app-only"
MAX_STALLED = 0.1  # the share of a phase in which the machine may stall
RETURNING = "returning-"  # begins the names of the faults that return
RETURNING_SHARE = 0.05  # of the requests or of the writes of a shard; if so many fail, an alert must be due
RETURNING_SECONDS = 310  # after which it must be due: five minutes, and the time to poll and to read the alert


def harm(shard: Json) -> str | None:
    if shard["failed"] >= 0.02 and shard["bad_seconds"] >= 4:
        return "failed"
    if shard.get("lost", 0) >= 10:
        return "lost"
    return "slow" if shard["slow"] >= 0.25 else None


def hurt_shards(phase: Json) -> set[int]:
    return {number for number, shard in enumerate(phase["shards"]) if harm(shard)}


def names_the_place(subject: Json, record: Json) -> bool:
    """The label, a node or slots of a shard that suffers or was operated on. A finding about the whole cluster counts, too."""
    shards = hurt_shards(record["after"]) | {t % 3 for operation in record["operations"] for t in operation["targets"]}
    labels = {
        name for shard, *names in record["before"]["labels"] + record["after"]["labels"] if shard in shards for name in names
    }
    spans = [[int(n) for n in span.split("-")] for span in subject.get("slots", "").split()]
    return (
        not subject
        or not labels.isdisjoint([subject.get("shard"), *subject.get("nodes", [])])
        or any(span[0] <= SLOTS[s][-1] and span[-1] >= SLOTS[s][0] for span in spans for s in shards)
    )


def open_share(record: Json, test: Callable[[Json], bool]) -> float:
    polls = record["after"]["polls"]
    return sum(any(map(test, poll["findings"])) for poll in polls) / len(polls)


def is_open(record: Json, test: Callable[[Json], bool]) -> bool:
    """In half of the polls of the window, or in its last five."""
    return open_share(record, test) >= 0.5 or all(any(map(test, poll["findings"])) for poll in record["after"]["polls"][-5:])


def claims_harm(priority: str, check: str) -> bool:
    return priority == "P1" or (priority == "P2" and check in CLAIMS_OF_HARM)


def find_alert_time(record: Json) -> int | None:
    """The seconds after which a P1 or P2 alert about the right place was due."""
    times = [alert["at"] for alert in record["alerts"] if any(names_the_place(it, record) for it in alert["subjects"] or [{}])]
    return min(times, default=None)


def has_open_claim(record: Json) -> bool:
    return any(claims_harm(finding["severity"], finding["check"]) for finding in record["end"]["polls"][-1]["findings"])


def list_due_claims(record: Json) -> list[Json]:
    return [alert for alert in record["alerts"] if claims_harm(alert["labels"]["priority"], alert["labels"]["check"])]


def awaits_alert(record: Json) -> bool:
    """Whether the run must go on, because harm lasts without an alert, or a claim of harm may become one."""
    if hurt_shards(record["before"]):
        return False
    if hurt_shards(record["end"]):
        return find_alert_time(record) is None
    return has_open_claim(record) and not list_due_claims(record)


def needs_probe(record: Json) -> bool:
    """Whether the exporter claims a harm that this application has not felt. Another one might."""
    is_claimed = list_due_claims(record) or is_open(record, lambda finding: finding["severity"] == "P1")
    return bool(is_claimed) and not hurt_shards(record["after"]) and not hurt_shards(record["end"])


def is_returning(record: Json) -> bool:
    return any(operation["name"].startswith(RETURNING) for operation in record["operations"])


def measure_returning_harm(record: Json) -> float:
    """The highest share of the requests or of the writes that has failed on a shard since the operations."""
    return float(max(max(shard["failed"], shard.get("failed_writes", 0)) for shard in record["whole"]))


def judge_returning(record: Json) -> str:
    """The whole time of such a run counts, because its end may be healthy. An alert about a smaller share is true, too."""
    share = measure_returning_harm(record)
    if not share:
        return "latent" if record["alerts"] else "harmless"
    if find_alert_time(record) is not None:
        return "told"
    return "MISSED" if share >= RETURNING_SHARE else "passing"


def outcome(record: Json) -> str:
    if "broken" in record or record["after"]["stalled"] > MAX_STALLED:
        return "void"
    if hurt_shards(record["before"]):
        return "void" if record["before"]["stalled"] > MAX_STALLED else "HARM"
    if is_returning(record):
        return judge_returning(record)
    if hurt_shards(record["end"]):
        return "MISSED" if find_alert_time(record) is None else "told"
    if hurt_shards(record["after"]):
        return "passing"
    if any(map(harm, record.get("probe", []))):
        return "latent"
    priorities = {alert["labels"]["priority"] for alert in list_due_claims(record)}
    return "FALSE-P1" if "P1" in priorities else "FALSE-P2" if priorities else "harmless"


def shares(record: Json) -> tuple[float, float | None]:
    """The share of failing requests as measured, and of failing commands as stated (None: not stated)."""

    def stated(impacts: list[Json]) -> float:
        failing = [i for i in impacts if i["effect"] == "commands_fail"]
        return sum(i["slots_ratio"] if i["commands_ratio"] is None else i["commands_ratio"] for i in failing)

    said = [stated(poll["impact"]) for poll in record["after"]["polls"] if poll["impact"] is not None]
    return statistics.mean(shard["failed"] for shard in record["after"]["shards"]), statistics.mean(said) if said else None


def describe(record: Json) -> str:
    result = outcome(record)
    lines = [
        f"{result:8} {record['id']} {record['server']} {record['persistence']} {record['application']} {record['traffic']}: "
        + " + ".join(f"{o['name']} on {o['scope']} {o['targets'][0]} ({'; '.join(o['steps'])})" for o in record["operations"])
    ]
    if result == "void":
        return f"{lines[0]}\n    {record.get('broken', 'the machine was too busy')}"
    if result == "HARM":
        return f"{lines[0]}\n    affected before the operations: {record['before']['shards']}"
    shards, polls = record["after"]["shards"], record["after"]["polls"]
    seen = collections.Counter(name for p in polls for name in sorted({f"{f['severity']} {f['check']}" for f in p["findings"]}))
    if is_returning(record):
        lines.append(f"failed since the operations: {measure_returning_harm(record):.1%}")
    elif result != "harmless":
        measured, stated = shares(record)
        lines.append(
            ", ".join(f"{key} {[shard[key] for shard in shards]}" for key in ("failed", "slow", "lost"))
            + f"; failing {measured:.0%}, stated {'nothing' if stated is None else format(stated, '.0%')}"
        )
    lines.append(
        f"exporter: {polls[-1]['verdict']}"
        + "".join(f", {name} ({n}/{len(polls)})" for name, n in seen.items())
        + f"; signals: {', '.join(signals.raised(record)) or 'none'}"
    )
    if record["alerts"]:
        due = {f"{a['labels']['priority']} {a['labels']['check']}": a["at"] for a in reversed(record["alerts"])}
        lines.append("due: " + ", ".join(f"{name} after {seconds} s" for name, seconds in reversed(due.items())))
    if result == "MISSED":
        lines += list(max(shards, key=lambda shard: shard["failed"])["errors"])[:1]
        lines.append("began to move: " + (" ".join(signals.moved(record)) or "nothing"))
    if result.startswith("FALSE"):
        lines += [summary for alert in list_due_claims(record) for summary in alert["summaries"]][:2]
    return "\n    ".join(lines)


def is_visible(record: Json) -> bool:
    return all(operation["name"] != INVISIBLE for operation in record["operations"])


def count_results(records: list[Json]) -> Tally:
    counts = collections.Counter(map(outcome, records))
    steady = collections.Counter(outcome(record) for record in records if is_visible(record) and not is_returning(record))
    returning = collections.Counter(map(outcome, filter(is_returning, records)))
    false = counts["FALSE-P1"] + counts["FALSE-P2"]
    misses = {
        "missed alerts": (steady["MISSED"], steady["MISSED"] + steady["told"]),
        "missed alerts of faults that return": (returning["MISSED"], returning["MISSED"] + returning["told"]),
        "false alerts": (false, false + counts["harmless"]),
    }
    return Tally(len(records), sum("broken" in record for record in records), counts["void"], counts["HARM"], misses)


def summarize_returning(records: list[Json]) -> None:
    counts = collections.Counter(map(outcome, records))
    times = sorted(find_alert_time(record) or 0 for record in records if outcome(record) == "told")
    print(f"faults that return: {dict(counts)}, alert due after {times} s")


def summarize(records: list[Json]) -> None:
    by = collections.defaultdict(list)
    for record in itertools.filterfalse(is_returning, records):
        by[outcome(record)].append(record)
    hurt, unhurt = by["told"] + by["MISSED"], by["harmless"] + by["FALSE-P1"] + by["FALSE-P2"]
    missed, told, quiet = ([signals.raised(r) for r in group] for group in (by["MISSED"], by["told"], unhurt))
    print(f"\n{'signal':24}{'missed':>8}{'told':>8}{'not hurt':>10}")
    for name in signals.SIGNALS:
        print("{:24}{:8}{:8}{:10}".format(name, *(sum(name in raised for raised in group) for group in (missed, told, quiet))))
    print("\nfewest signals, chosen greedily by misses caught for each new alarm without harm:")
    while any(missed):
        best = max(signals.SIGNALS, key=lambda name: sum(name in r for r in missed) / (1 + sum(name in r for r in quiet)))
        print(f"  {best}: {sum(best in r for r in missed)} more misses, {sum(best in r for r in quiet)} more not hurt")
        missed, quiet = ([raised for raised in group if best not in raised] for group in (missed, quiet))
    print(f"  no signal: {len(missed)}")
    pairs = [(measured, stated) for measured, stated in map(shares, hurt + unhurt) if measured >= 0.1 or (stated or 0) >= 0.1]
    kinds = collections.Counter(
        "not stated"
        if stated is None
        else "stated as none"
        if stated == 0
        else "within 10 points"
        if abs(stated - measured) <= 0.1
        else "too high"
        if stated > measured
        else "too low"
        for measured, stated in pairs
    )
    print(f"\nfailing share, where either side has 10 % or more: {dict(kinds)}\nvoid runs: {len(by['void'])}")
    print(f"harm that passed by itself {len(by['passing'])}, that only another application felt {len(by['latent'])}")
    counted = list(filter(is_visible, hurt))
    times = [time for time in map(find_alert_time, counted) if time is not None]
    due = ", ".join(f"{sum(time <= 60 * minutes for time in times)} within {minutes} minutes" for minutes in (3, 6))
    print(f"lasting harm {len(counted)} (and {len(hurt) - len(counted)} of {INVISIBLE}), alert due {due}")
    print(f"no harm {len(unhurt)}, false P1 {len(by['FALSE-P1'])}, false P2 {len(by['FALSE-P2'])}")
    summarize_returning(list(filter(is_returning, records)))
