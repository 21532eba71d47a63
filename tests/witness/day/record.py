"""The files in which a day is recorded. Each line is a JSON object, with its Unix time in `at`."""

import dataclasses
import json
import time
from pathlib import Path

from lab import Json


@dataclasses.dataclass
class Record:
    """Each field is the content of the file FIELD.jsonl."""

    # The name is in `event`. A part of the day has its start in `since`, and `is_work` if it is planned work.
    events: list[Json] = dataclasses.field(default_factory=list)
    # The verdict, the findings and the notes of each poll, as the JSON API has them, and the summaries of the `incidents`.
    polls: list[Json] = dataclasses.field(default_factory=list)
    # The label sets of `rediscluster_alert` in `due`, and the firing alerts of Prometheus in `firing`.
    alerts: list[Json] = dataclasses.field(default_factory=list)
    # One alert that the webhook received. With `is_waiting`, Alertmanager had not sent it yet at the end of the day.
    notifications: list[Json] = dataclasses.field(default_factory=list)
    # How the requests of one application went since its previous line.
    requests: list[Json] = dataclasses.field(default_factory=list)
    # Counters of one primary.
    primaries: list[Json] = dataclasses.field(default_factory=list)

    def find_event(self, name: str) -> Json | None:
        return next((event for event in self.events if event["event"] == name), None)


NAMES = [field.name for field in dataclasses.fields(Record)]


def clear(out: Path) -> None:
    out.mkdir(parents=True, exist_ok=True)
    for path in [*(out / f"{name}.jsonl" for name in NAMES), out / "programs.log"]:
        path.write_text("")


def append(out: Path, name: str, /, **values: object) -> None:
    with open(out / f"{name}.jsonl", "ab", buffering=0) as file:
        file.write(json.dumps({"at": time.time(), **values}).encode() + b"\n")


def read(out: Path) -> Record:
    """Leaves out a last line that is not complete."""
    return Record(**{name: [*map(json.loads, (out / f"{name}.jsonl").read_text().split("\n")[:-1])] for name in NAMES})
