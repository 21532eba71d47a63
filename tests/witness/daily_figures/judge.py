"""Compares a scrape with the truths of its last two minutes, by the errors that the manual states."""

import math
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

MAX_AGE = 120  # seconds
SAMPLED_KEYS = 500  # of each primary
DEVIATIONS, BASE_ERROR = 4, 0.05
KEYS = "rediscluster_key_prefix_keys"
BYTES = "rediscluster_key_prefix_memory_bytes"
WITHOUT_TTL = "rediscluster_key_prefix_memory_without_ttl_bytes"


@dataclass
class Truth:
    time: float
    prefixes: Counter[tuple[str, str]] = field(default_factory=Counter)  # by metric and prefix
    variances: Counter[tuple[str, str]] = field(default_factory=Counter)  # of their estimates
    calls: Counter[str] = field(default_factory=Counter)
    uncertain_calls: Counter[str] = field(default_factory=Counter)  # those just before a failover or a freeze
    connections: Counter[tuple[str, str]] = field(default_factory=Counter)  # by node and client name
    disturbed_node: str | None = None


def read_series(scrape: str, metric: str, label: str, selector: str = "") -> dict[str, float]:
    """The values of a metric by one label, from the series whose labels contain the selector."""
    series = {}
    for labels, value in re.findall(rf"^{metric}\{{(.*)\}} (\S+)$", scrape, re.M):
        found = re.search(rf'\b{label}="([^"]*)"', labels)
        if found and selector in labels:
            series[found[1]] = float(value)
    return series


def find_label(prefix: str, labels: list[str]) -> str:
    fitting = [label for label in labels if re.match(re.escape(label) + r"(?![^\W_])", prefix)]
    return max(fitting, key=len, default="other")


def judge_prefixes(scrape: str, truths: list[Truth]) -> Iterator[str]:
    labels = list(read_series(scrape, KEYS, "prefix"))
    for metric in [KEYS, BYTES, WITHOUT_TTL]:
        for label, figure in read_series(scrape, metric, "prefix").items():
            bounds = []
            for truth in truths:
                parts = [part for part in truth.prefixes if part[0] == metric and find_label(part[1], labels) == label]
                value = sum(truth.prefixes[part] for part in parts)
                error = DEVIATIONS * math.sqrt(sum(truth.variances[part] for part in parts)) + BASE_ERROR * value
                bounds += [value - error, value + error]
            if not min(bounds) <= figure <= max(bounds):
                yield f"{metric} of {label} is {figure:.0f}, and not {min(bounds):.0f} to {max(bounds):.0f}"

    if labels:
        figure = sum(read_series(scrape, KEYS, "prefix").values())
        totals = [sum(value for (metric, _), value in truth.prefixes.items() if metric == KEYS) for truth in truths]
        if not (1 - BASE_ERROR) * min(totals) - 100 <= figure <= (1 + BASE_ERROR) * max(totals) + 100:
            yield f"the prefixes add up to {figure:.0f} keys, and not {min(totals)} to {max(totals)}"


def judge_commands(scrape: str, truths: list[Truth]) -> Iterator[str]:
    calls = read_series(scrape, "rediscluster_command_calls_total", "command")
    durations = read_series(scrape, "rediscluster_command_duration_seconds_count", "command")
    oldest, newest = truths[0], truths[-1]
    for command, most in newest.calls.items():
        least = oldest.calls[command] - newest.uncertain_calls[command]
        if not least <= calls.get(command, 0) <= most:
            yield f"{command} has {calls.get(command, 0):.0f} calls, and not {least} to {most}"
        if durations.get(command, 0) > most:
            yield f"{command} has {durations[command]:.0f} durations, and only {most} calls"


def judge_clients(scrape: str, truths: list[Truth]) -> Iterator[str]:
    figures = read_series(scrape, "rediscluster_client_connections", "client_name", 'user="shop"')
    disturbed = {truth.disturbed_node for truth in truths}
    least: Counter[str] = Counter()
    most: Counter[str] = Counter()
    for node, name in {part for truth in truths for part in truth.connections}:
        counts = [truth.connections[node, name] for truth in truths]
        least[name] += 0 if node in disturbed else min(counts)
        most[name] += max(counts)

    for name in {*figures, *most}:
        if not least[name] <= figures.get(name, 0) <= most[name]:
            yield f"{name} has {figures.get(name, 0):.0f} connections, and not {least[name]} to {most[name]}"


def judge_scrape(time: float, scrape: str, all_truths: list[Truth]) -> list[str]:
    """Each truth is recorded after a step. So the truths just before and after the two minutes count, too."""
    first = max((index for index, truth in enumerate(all_truths) if truth.time <= time - MAX_AGE), default=0)
    last = sum(truth.time < time for truth in all_truths)
    truths = all_truths[first : last + 1]
    return [*judge_prefixes(scrape, truths), *judge_commands(scrape, truths), *judge_clients(scrape, truths)]
