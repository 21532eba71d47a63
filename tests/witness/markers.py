"""Marker keys, and how to find them in files without a server and without the exporter."""

import contextlib
import re
from pathlib import Path

import lab

MARKER = re.compile(r"\{t\d+\}mk\d{5}")  # too short for an RDB file to compress it
IN_DATA_FILE = re.compile(rf"(DEL|UNLINK)?(?:\r\n\$\d+\r\n)?({MARKER.pattern})")
IN_SAVED_FILE = re.compile(rf"\r\nRESTORE\r\n\$\d+\r\n({MARKER.pattern})\r\n\$\d+\r\n\d+\r\n\$(\d+)\r\n")


def slot_of(marker: str) -> int:
    return lab.slot(marker[1 : marker.index("}")])


def markers_in(folder: Path) -> set[str]:
    """The markers that a server would load from the RDB file or from the AOF in this folder."""
    found: set[str] = set()
    aof = sorted(folder.glob("appendonlydir/*"), key=lambda file: ("incr" in file.name, file.name))
    for files in list(folder.glob("dump.rdb")), aof:
        keys: set[str] = set()
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                for deleted, key in IN_DATA_FILE.findall(file.read_bytes().decode("latin-1")):
                    (keys.discard if deleted else keys.add)(key)
        found |= keys
    return found


def markers_saved_in(file: Path) -> set[str]:
    """The markers that have a RESTORE command with a whole value in a file of `repair save` or `repair rejoin`."""
    text = file.read_bytes().decode("latin-1") if file.is_file() else ""
    return {match[1] for match in IN_SAVED_FILE.finditer(text) if text.startswith("\r\n", match.end() + int(match[2]))}
