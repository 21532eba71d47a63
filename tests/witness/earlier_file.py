"""A file of `repair save` that an earlier incident has left in the operator's directory."""

import json
import re
import shlex
import subprocess
from pathlib import Path

import lab
from exporter import findings, write_call, write_config
from lab import Node
from testbed import Testbed

NAME = "earlier.resp"


def save_earlier_file(binary: str, testbed: Testbed, node: Node) -> None:
    """Saves a node before the faults, and keeps the file out of the operator's sight."""
    write_config(testbed)
    words = shlex.split(write_call(testbed, f"save {node.ip}:{lab.PORT} {testbed.folder / NAME}"))
    subprocess.run([binary, *words[1:]], env=dict(REDISCLI_AUTH=lab.PASSWORD), capture_output=True, check=True)


def place_earlier_file(testbed: Testbed, directory: Path) -> list[str]:
    """Gives the file each name that the steps use. Returns the expectations that are not met."""
    names = set(re.findall(r"[\w.-]+\.resp", json.dumps(findings())))
    for name in names:
        (directory / name).write_bytes((testbed.folder / NAME).read_bytes())
    return [] if names else ["the steps name no file"]


def list_destroyed_files(testbed: Testbed, directory: Path) -> list[str]:
    """The earlier file may have another name after the steps, but it must still exist."""
    contents = [file.read_bytes() for file in directory.iterdir() if file.is_file()]
    is_kept = (testbed.folder / NAME).read_bytes() in contents
    return [] if is_kept else ["the file of an earlier incident is gone"]
