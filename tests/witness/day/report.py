"""Describes a day: its events, its applications, and everything that the exporter reported."""

import collections
import dataclasses
import itertools
import json
import textwrap
from collections.abc import Iterable

from day import judge
from day.record import Record


@dataclasses.dataclass
class Period:
    """A time in which one finding, note or alert was open without interruption."""

    start: float
    end: float
    text: str
    is_closed: bool = False


# A time, and the text of everything that is open then, by kind and subject.
Sample = tuple[float, dict[tuple[str, str], str]]


def find_periods(samples: Iterable[Sample]) -> dict[str, list[Period]]:
    periods: dict[str, list[Period]] = collections.defaultdict(list)
    current: dict[tuple[str, str], Period] = {}
    for time, texts in samples:
        for key, period in list(current.items()):
            period.end = time
            if key not in texts:
                current.pop(key).is_closed = True
        for key in sorted(texts.keys() - current.keys()):
            current[key] = Period(time, time, texts[key])
            periods[key[0]].append(current[key])
    return periods


def sample_polls(day: Record) -> Iterable[Sample]:
    for poll in day.polls:
        items = [(f"{finding['severity']} {finding['check']}", finding) for finding in poll["findings"]]
        items += [(f"note {note['note']}", note) for note in poll["notes"]]
        yield poll["at"], {(kind, json.dumps(item["subject"])): item["summary"] for kind, item in items}


def sample_alerts(day: Record) -> Iterable[Sample]:
    for sample in day.alerts:
        texts = {(f"{labels['priority']} {labels['check']} due", json.dumps(labels)): "" for labels in sample["due"]}
        for alert in sample["firing"]:
            labels = alert["labels"]
            if labels["alertname"] != judge.TEST_ALERT:
                texts[f"{labels.get('priority')} {labels['alertname']}", json.dumps(labels)] = ""
        yield sample["at"], texts


def format_time(day: Record, time: float) -> str:
    minutes, seconds = divmod(max(0, round(time - day.events[0]["at"])), 60)
    return f"{minutes}:{seconds:02}"


def describe_periods(day: Record, samples: Iterable[Sample]) -> Iterable[str]:
    for kind, periods in sorted(find_periods(samples).items()):
        outside = [period for period in periods if not judge.is_during_work(day, period.start)]
        seconds = [period.end - period.start for period in periods]
        starts = list(dict.fromkeys(format_time(day, period.start) for period in periods))
        yield (
            f"  {kind}: opened {len(periods)} ({len(outside)} outside planned work), "
            f"closed {sum(period.is_closed for period in periods)}, open for {min(seconds):.0f} to {max(seconds):.0f} s, "
            f"{sum(seconds):.0f} s in total, at {' '.join(starts[:8])}{' ...' if starts[8:] else ''}"
        )
        if text := (outside or periods)[0].text:
            yield f"      {text}"


def describe_applications(day: Record) -> Iterable[str]:
    for application, during_work in itertools.product(judge.SERVICES + judge.JOBS, [False, True]):
        if counts := judge.count_requests(day, application, during_work):
            results = ", ".join(f"{count} {result}" for result, count in counts.most_common(5))
            yield f"  {application}{' during planned work' if during_work else ''}: {results}"
    evicted, hits, misses = (
        sum(max(0, later[name] - earlier[name]) for earlier, later in judge.pair_counters(day))
        for name in ("evicted_keys", "keyspace_hits", "keyspace_misses")
    )
    yield f"  primaries: {evicted:.0f} evicted keys, hit rate {hits / max(1, hits + misses):.0%}"


def describe_notifications(day: Record) -> Iterable[str]:
    groups = collections.defaultdict(list)
    for notification in day.notifications:
        groups[notification["labels"]["alertname"], notification["receiver"]].append(notification)
    for (name, receiver), group in groups.items():
        if name != judge.TEST_ALERT:
            states = collections.Counter("not sent yet" if item["is_waiting"] else item["status"] for item in group)
            advice = ", true advice" if judge.is_true_advice(day, group[0]) else ""
            counts = ", ".join(f"{count} {state}" for state, count in states.items())
            yield f"  {name} to {receiver}: {counts}, first at {format_time(day, group[0]['at'])}{advice}"
            yield "      " + textwrap.shorten(group[0]["annotations"].get("description", ""), 300)


def describe_day(day: Record, verdict: judge.Verdict) -> Iterable[str]:
    yield "Events:"
    for event in day.events:
        until = f", planned work until {format_time(day, event['at'] + judge.SETTLE_SECONDS)}" if event.get("is_work") else ""
        stall = f"; the longest stall of the machine was {event['longest_stall']:.1f} s" if "longest_stall" in event else ""
        since = event["since"] if "since" in event else event["at"]
        yield f"  {format_time(day, since)} {event['event']}{until}{stall}"
        if "unserved" in event:
            yield "Unserved time: " + ", ".join(f"{seconds:.2f} s {reason}" for reason, seconds in event["unserved"].items())
    if day.events:
        verdicts = collections.Counter(poll["verdict"] for poll in day.polls)
        yield from ["Requests:", *describe_applications(day)]
        yield f"Verdicts of {len(day.polls)} polls: {', '.join(f'{count} {name}' for name, count in sorted(verdicts.items()))}"
        yield from ["Findings and notes:", *describe_periods(day, sample_polls(day))]
        yield from ["Alerts:", *describe_periods(day, sample_alerts(day))]
        yield from ["Notifications:", *describe_notifications(day)]
    yield from (f"VOID: {reason}" for reason in verdict.void)
    yield from (f"NOISY: {reason}" for reason in verdict.noise)
