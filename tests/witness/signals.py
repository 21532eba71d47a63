"""General signals that the exporter's user could see. Each compares one primary before and after the operations."""

import re
from collections.abc import Callable
from typing import Any

from lab import Json

Signal = Callable[[Json, Json], bool]
DATA = r"cmdstat_(get|set|evalsha|eval|fcall|exec|publish)\.calls"
ROUTINE = "MOVED|ASK|NOSCRIPT|BUSYGROUP"  # errors that clients expect
WAITING = "b[lrz]|xread|wait"  # commands that block by design


def rate(view: Json, pattern: str) -> float:
    if len(view["info"]) < 2:
        return 0
    first, last = view["info"]
    growth = sum(max(0, last[key] - first.get(key, 0)) for key in last if re.fullmatch(pattern, key))
    return float(growth / (last["at"] - first["at"]))


def gauge(view: Json, key: str) -> Any:
    return view["info"][-1].get(key, 0) if view["info"] else 0


def rises(pattern: str, by: float = 0.3) -> Signal:
    return lambda before, after: rate(after, pattern) > rate(before, pattern) + by


def bad(replies: list[str | float], seconds: float) -> float:
    return sum(isinstance(reply, str) or reply > seconds for reply in replies) / max(1, len(replies))


def command_fails(before: Json, after: Json) -> bool:
    """A command that worked before now fails every second time. Logins are a signal of their own."""

    def failing(view: Json, name: str) -> float | None:
        tried = rate(view, name + r"\.(rejected_)?calls")
        return rate(view, name + r"\.(rejected|failed)_calls") / tried if tried > 0.3 else None

    names = [
        re.escape(key[:-6])
        for info in after["info"][1:]
        for key in info
        if key.endswith(".calls") and not re.match("cmdstat_(auth|hello|ping|replconf|psync)", key)
    ]
    return any((failing(after, name) or 0) >= 0.5 and failing(before, name) == 0 for name in names)


SIGNALS: dict[str, Signal] = {
    "any errors rise": rises("total_error_replies", 0.7),
    "unexpected errors rise": rises(rf"errorstat_(?!({ROUTINE})\.).*", 0.7),
    "a command fails": command_fails,
    "NOPERM": rises(r"errorstat_NOPERM\.count"),
    "logins fail": rises(r"errorstat_WRONGPASS\.count"),
    "redirects go on": rises(r"errorstat_(MOVED|ASK|TRYAGAIN)\.count", 1),
    "clients dropped": rises("evicted_clients|rejected_connections|client_.*_limit_disconnections"),
    "connections double": lambda b, a: rate(a, "total_connections_received") > 2 * rate(b, "total_connections_received"),
    "fresh connection fails": lambda b, a: bad(a["fresh"], 1) >= 0.5 and bad(a["kept"], 3) < 0.5,
    "replies often slow": lambda b, a: (
        len(a["info"]) == 2 and bad(a["kept"] + a["fresh"], 0.15) >= 0.25 and bad(a["kept"], 0.15) > 0
    ),
    "traffic falls 90 %": lambda b, a: len(a["info"]) == 2 and rate(a, DATA) < 0.1 * rate(b, DATA),
    "plain commands blocked": lambda b, a: sum(any(not re.match(WAITING, c) for c in seen) for seen in a["blocked"]) >= 3,
    "flush was called": lambda b, a: any(
        gauge(a, f"cmdstat_{c}.calls") > gauge(b, f"cmdstat_{c}.calls") for c in ("flushall", "flushdb")
    ),
    "keys fall by half": lambda b, a: gauge(a, "db0.keys") < 0.5 * gauge(b, "db0.keys"),
}


def primaries(record: Json) -> list[tuple[Json, Json]]:
    """Each primary at the end, with its shard's primary before the operations."""
    return [
        (record["before"]["nodes"][index % 3], view)
        for index, view in enumerate(record["after"]["nodes"])
        if gauge(view, "role") == "master"
    ]


def raised(record: Json) -> list[str]:
    return [name for name, test in SIGNALS.items() if any(test(*pair) for pair in primaries(record))]


def moved(record: Json) -> list[str]:
    """Numbers in INFO that stood still in the healthy phase and grow now."""

    def growth(view: Json, key: str) -> float:
        return float(view["info"][-1].get(key, 0) - view["info"][0].get(key, 0))

    return sorted(
        {
            key
            for before, after in primaries(record)
            for key, value in after["info"][-1].items()
            if isinstance(value, float)
            and not re.search("usec|mem|alloc|rss|instantaneous|recent", key)
            and growth(after, key) >= 3
            and growth(before, key) == 0
        }
    )
