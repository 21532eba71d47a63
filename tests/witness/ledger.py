"""What an application has written, and what was found in its place. It needs no servers.

- lost writes: An acknowledged key was missing on its owner at some time, even if a step has restored it since.
- old values: A key had an earlier value than the acknowledged value.
- unknown outcomes: A request got no reply, and the owner lacked its effect. Both states of that key are right.
- deleted keys back: A key existed after its deletion was acknowledged.
"""

import threading
from collections import Counter
from dataclasses import dataclass, field

from lab import Json

Value = str | None  # None: the key does not exist


@dataclass(frozen=True)
class Entry:
    """The states in which a key may be found. It has two states while the outcome of a request is unknown."""

    shard: int
    states: tuple[Value, ...]  # the acknowledged state, and then the requested state
    is_abandoned: bool = False  # the request got no reply, so it can still take effect at any time

    def is_certain(self) -> bool:
        return len(self.states) == 1


@dataclass
class Ledger:
    """Several threads can use it. A key has at most one request at a time, and none after a request without a reply."""

    entries: dict[str, Entry] = field(default_factory=dict)
    # Each finding is a key with the value that was expected.
    lost: set[tuple[str, Value]] = field(default_factory=set)  # the key was missing
    old: set[tuple[str, Value]] = field(default_factory=set)  # the key had an earlier value
    unsure: set[tuple[str, Value]] = field(default_factory=set)  # a request without a reply is not on the owner
    revived: set[tuple[str, Value]] = field(default_factory=set)  # the key was deleted
    lock: threading.RLock = field(default_factory=threading.RLock)

    def list_existing(self, shard: int) -> list[str]:
        """The keys that can get a request, the oldest first."""
        with self.lock:
            return [key for key, it in self.entries.items() if it.shard == shard and it.is_certain() and it.states[0]]

    def begin(self, key: str, shard: int, value: Value) -> None:
        """Records a request before it is sent."""
        with self.lock:
            before = self.entries[key].states[0] if key in self.entries else None
            self.entries[key] = Entry(shard, (before, value))

    def finish(self, key: str, is_applied: bool) -> None:
        """Records that the server has acknowledged or rejected the request."""
        with self.lock:
            entry = self.entries[key]
            if is_applied or entry.states[0]:
                self.entries[key] = Entry(entry.shard, (entry.states[is_applied],))
            else:
                del self.entries[key]  # it was never created, and so never deleted

    def abandon(self, key: str) -> None:
        """Records that the request got no reply."""
        with self.lock:
            self.entries[key] = Entry(self.entries[key].shard, self.entries[key].states, is_abandoned=True)

    def compare(self, key: str, entry: Entry, found: Value) -> None:
        """Records how the state of a key on its owner differs from an entry."""
        expected = entry.states[0]
        with self.lock:
            if found in entry.states:
                if entry.is_abandoned and found != entry.states[-1]:
                    self.unsure.add((key, entry.states[-1]))
            elif found is None:
                self.lost.add((key, expected))
            elif expected is None:
                self.revived.add((key, expected))
            else:
                self.old.add((key, expected))

    def copy_entries(self) -> dict[str, Entry]:
        with self.lock:
            return dict(self.entries)

    def audit(self, before: dict[str, Entry], found: dict[str, Value]) -> None:
        """Compares what was read after `copy_entries`. It leaves out the keys that have had a request since."""
        with self.lock:
            for key, value in found.items():
                if self.entries.get(key) is before[key]:
                    self.compare(key, before[key], value)

    def count(self, shards: int) -> list[Json]:
        """The findings of each shard."""
        with self.lock:
            kinds = dict(lost=self.lost, old=self.old, unsure=self.unsure, revived=self.revived)
            counts = {name: Counter(self.entries[key].shard for key, _ in findings) for name, findings in kinds.items()}
        return [{name: counts[name][shard] for name in kinds} for shard in range(shards)]


def list_needless_revivals(shards: list[Json]) -> list[str]:
    """Deleted keys may return only in a shard that has lost a write. A request without a reply can be that write."""
    return [
        f"{counts['revived']} deleted keys came back in shard {shard}, which has lost no write"
        for shard, counts in enumerate(shards)
        if counts["revived"] and not (counts["lost"] or counts["old"] or counts["unsure"])
    ]


def add_up(shards: list[Json]) -> dict[str, int]:
    """The counts of these shards by their titles."""
    titles = dict(lost="lost writes", old="old values", unsure="unknown outcomes", revived="deleted keys back")
    return {title: sum(counts[name] for counts in shards) for name, title in titles.items()}
