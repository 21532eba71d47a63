"""Decides from the record of a day whether the applications were healthy, and whether the exporter was silent."""

import collections
import itertools
from typing import NamedTuple

from day.record import Record
from lab import Json

TEST_ALERT = "HealthyDayTest"
URGENT = ("P1", "P2")
SETTLE_SECONDS = 30  # after planned work
LONGEST_GAP_SECONDS = 30  # in the record of polls, of alerts, and of the requests of an application
SERVICES = ["catalogue", "workers", "queue", "api", "sessions"]
JOBS = ["batch", "indexer", "tokens"]
# The share of the requests of one application that may fail or take more than a second.
BAD_SHARE, BAD_SHARE_DURING_WORK = 0.001, 0.02


class Verdict(NamedTuple):
    void: list[str]  # why the day proves nothing
    noise: list[str]  # what the exporter should not have reported

    @property
    def result(self) -> str:
        return "VOID" if self.void else "NOISY" if self.noise else "SILENT"


def is_during_work(day: Record, time: float) -> bool:
    return any(event["since"] <= time <= event["at"] + SETTLE_SECONDS for event in day.events if event.get("is_work"))


def count_requests(day: Record, application: str, during_work: bool) -> collections.Counter[str]:
    counts: collections.Counter[str] = collections.Counter()
    for line in day.requests:
        if line["application"] == application and is_during_work(day, line["at"]) == during_work:
            counts.update(line["results"])
    return counts


def has_gap(lines: list[Json], start: float, end: float) -> bool:
    times = [start, *sorted(line["at"] for line in lines if start < line["at"] < end), end]
    return any(later - earlier > LONGEST_GAP_SECONDS for earlier, later in itertools.pairwise(times))


def pair_counters(day: Record) -> list[tuple[Json, Json]]:
    """Consecutive counters of the same primary, outside planned work."""
    lines = sorted(day.primaries, key=lambda line: (line["node"], line["at"]))
    return [
        (earlier, later)
        for earlier, later in itertools.pairwise(lines)
        if earlier["node"] == later["node"] and not is_during_work(day, earlier["at"]) and not is_during_work(day, later["at"])
    ]


def find_void_reasons(day: Record, start: float, end: float) -> list[str]:
    reasons = []
    for application, during_work in itertools.product(SERVICES + JOBS, [False, True]):
        counts = count_requests(day, application, during_work)
        bad = counts.total() - counts["ok"] - counts["expected"]
        if bad > counts.total() * (BAD_SHARE_DURING_WORK if during_work else BAD_SHARE):
            when = "during" if during_work else "outside"
            reasons.append(f"{bad} of {counts.total()} requests of {application} failed or were slow {when} planned work")
        if not during_work and not counts["ok"]:
            reasons.append(f"{application} had no successful request")
        if not during_work and application in ("workers", "api") and not counts["expected"]:
            reasons.append(f"{application} got none of its expected errors")
    for application in SERVICES:
        if has_gap([line for line in day.requests if line["application"] == application and line["results"]], start, end):
            reasons.append(f"{application} completed no request for {LONGEST_GAP_SECONDS} s")
    if not any(later["evicted_keys"] > earlier["evicted_keys"] for earlier, later in pair_counters(day)):
        reasons.append("the cache evicted no keys")
    if has_gap(day.alerts, start, end):
        reasons.append(f"Prometheus did not reply for {LONGEST_GAP_SECONDS} s")
    if not any(sent["labels"]["alertname"] == TEST_ALERT and not sent["is_waiting"] for sent in day.notifications):
        reasons.append("the test alert did not reach the webhook")
    return reasons


def is_backlog_too_small(day: Record) -> bool:
    """Whether a primary wrote so fast that its backlog held less than a minute of writes."""
    return any(
        60 * (later["master_repl_offset"] - earlier["master_repl_offset"])
        > later["repl_backlog_size"] * (later["at"] - earlier["at"])
        for earlier, later in pair_counters(day)
    )


def is_true_advice(day: Record, notification: Json) -> bool:
    """The backlog is the only risky setting of the cluster. So the check must never have named another setting."""
    findings = [finding for poll in day.polls for finding in poll["findings"] if finding["check"] == "config_risky"]
    settings = {setting for finding in findings for setting in finding["evidence"].get("settings", ["another"])}
    is_advice = notification["labels"]["alertname"] == "RedisClusterConfigRisky"
    return is_advice and settings == {"repl-backlog-size"} and is_backlog_too_small(day)


def find_noise(day: Record, start: float, end: float) -> list[str]:
    noise = set()
    for sample in day.alerts:
        for labels in sample["due"]:
            if labels["priority"] in URGENT:
                noise.add(f"rediscluster_alert was 1 for {labels['priority']} {labels['check']}")
        for labels in (alert["labels"] for alert in sample["firing"]):
            if labels.get("priority") in URGENT and labels["alertname"] != TEST_ALERT:
                noise.add(f"Prometheus fired {labels['priority']} {labels['alertname']}")
    for notification in day.notifications:
        name = notification["labels"]["alertname"]
        if name != TEST_ALERT and not is_true_advice(day, notification):
            noise.add(f"{name} was routed to the receiver {notification['receiver']}")
    polls = [poll for poll in day.polls if not is_during_work(day, poll["at"])]
    # An exporter without results is silent, too.
    for verdict in (*URGENT, "unknown"):
        if bad := [poll for poll in polls if poll["verdict"] == verdict]:
            checks = sorted({finding["check"] for poll in bad for finding in poll["findings"] if finding["severity"] == verdict})
            noise.add(f"the verdict was {verdict} in {len(bad)} of {len(polls)} polls outside planned work: {', '.join(checks)}")
    if incidents := [summary for poll in day.polls for summary in poll["incidents"]]:
        noise.add(f"the exporter recorded an incident: {incidents[-1]}")
    if has_gap(day.polls, start, end):
        noise.add(f"the exporter had no new poll for {LONGEST_GAP_SECONDS} s")
    return sorted(noise)


def judge_day(day: Record) -> Verdict:
    start, end, broken = day.find_event("start"), day.find_event("end"), day.find_event("broken")
    if not start or not end:
        return Verdict([f"the day did not end: {broken['error']}" if broken else "the day did not end"], [])
    return Verdict(find_void_reasons(day, start["at"], end["at"]), find_noise(day, start["at"], end["at"]))
