"""Sample keys get the same requests in a run and in its control, so their states can be compared. It needs no servers."""

import contextlib
import re
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from lab import Json
from ledger import Value
from markers import list_data_files

FIRST, CHANGED = "x", "y"  # the only values
KEY = r"\{t\d+\}(?:mk|sm)\d{5}"  # a marker is a sample that is never changed
RESTORE = rf"(?i:RESTORE(?:-ASKING)?)\r\n\$\d+\r\n({KEY})\r\n\$\d+\r\n\d+\r\n\$13\r\n\x00\x01(\w)(?s:.{{10}})\r\n"
# An entry of an RDB file, or a command. The first group of each form is the key, and the second is the value.
IN_FILE = re.compile(rf"({KEY})\x01(\w)|({KEY})\r\n\$1\r\n([a-z])\r\n|{RESTORE}|(?:DEL|UNLINK)\r\n\$\d+\r\n({KEY})")
KINDS = "missing", "outdated", "deleted and back"


def read_values(files: list[Path]) -> dict[str, str]:
    """The samples that a server has after it has loaded these RDB files, AOFs or files of `repair` in turn."""
    values: dict[str, str] = {}
    for file in files:
        with contextlib.suppress(FileNotFoundError):
            for groups in IN_FILE.findall(file.read_bytes().decode("latin-1")):
                key, *value = filter(None, groups)
                if value:
                    values[key] = value[0]
                else:
                    values.pop(key, None)
    return values


def read_directory(folder: Path) -> set[tuple[str, str]]:
    """The samples with their values in the RDB file and in the AOF of a data directory."""
    return {item for is_aof in (False, True) for item in read_values(list_data_files(folder, is_aof)).items()}


def find_wrong_keys(confirmed: dict[str, Value], served: dict[str, str]) -> dict[str, str]:
    """Each key that is not served as it was confirmed, with one of KINDS."""
    missing, outdated, back = KINDS
    return {
        key: missing if key not in served else outdated if value else back
        for key, value in confirmed.items()
        if served.get(key) != value
    }


class Comparison(NamedTuple):
    """Only those keys are compared that were in the same position in both runs when the person began to act."""

    keys: int
    steps: Counter[str]  # the wrong keys of each kind
    control: Counter[str]
    unmatched: int  # keys that are wrong after the steps, and cannot be compared

    def is_worse(self) -> bool:
        return self.steps.total() > self.control.total()

    def is_undecided(self) -> bool:
        """Whether the keys that cannot be compared could make the steps worse."""
        return not self.is_worse() and self.steps.total() + self.unmatched > self.control.total()

    def describe(self) -> str:
        text = f"wrong keys of {self.keys}: steps {describe_kinds(self.steps)}, control {describe_kinds(self.control)}"
        return text + f"; {self.unmatched} more after the steps cannot be compared" * bool(self.unmatched)


def describe_kinds(counts: Counter[str]) -> str:
    kinds = ", ".join(f"{counts[kind]} {kind}" for kind in KINDS if counts[kind])
    return f"{counts.total()} ({kinds})" if kinds else "0"


def compare_with_control(record: Json) -> Comparison | None:
    """None if the run has no control. A control that broke has no key to compare."""
    if "broken" in record or "control" not in record or "positions" not in record:
        return None
    control = record["control"]
    keys = {key for key, position in control.get("positions", {}).items() if record["positions"].get(key) == position}
    steps, plain = (Counter(kind for key, kind in run.get("wrong", {}).items() if key in keys) for run in (record, control))
    return Comparison(len(keys), steps, plain, len(record["wrong"]) - steps.total())
