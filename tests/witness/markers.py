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


def list_data_files(folder: Path, is_aof: bool) -> list[Path]:
    """The files of the AOF in the order in which a server loads them, or else the RDB file."""
    return sorted(folder.glob("appendonlydir/*" if is_aof else "dump.rdb"), key=lambda it: ("incr" in it.name, it.name))


def markers_loaded_from(folder: Path, is_aof: bool) -> set[str]:
    """The markers that a server would load from the AOF in this folder, or else from the RDB file."""
    keys: set[str] = set()
    for file in list_data_files(folder, is_aof):
        with contextlib.suppress(FileNotFoundError):
            for deleted, key in IN_DATA_FILE.findall(file.read_bytes().decode("latin-1")):
                (keys.discard if deleted else keys.add)(key)
    return keys


def markers_in(folder: Path) -> set[str]:
    """The markers that a server would load from the RDB file or from the AOF in this folder."""
    return markers_loaded_from(folder, is_aof=False) | markers_loaded_from(folder, is_aof=True)


def markers_saved_in(file: Path) -> set[str]:
    """The markers that have a RESTORE command with a whole value in a file of `repair save` or `repair rejoin`."""
    text = file.read_bytes().decode("latin-1") if file.is_file() else ""
    return {match[1] for match in IN_SAVED_FILE.finditer(text) if text.startswith("\r\n", match.end() + int(match[2]))}
