#!/usr/bin/env python3
"""derive.py > settings.txt: asks each server for its mutable settings and their small, large and flipped values.

A value "bites" if a request of the application fails with it at once, on a cluster of one node."""

import itertools
import pathlib
import re
import subprocess
import sys
import tempfile

import redis

import lab
from application import APPLICATIONS, Application
from witness import SERVERS

SPARED = re.compile("oom-score|io-threads|^hz$|rdma")  # these would burden the machine, not the cluster


def refusal(node: lab.Node, name: str, value: str | int) -> str:
    try:
        node("CONFIG", "SET", name, value)
    except redis.ResponseError as error:
        return str(error)
    return ""


def values(node: lab.Node, name: str, now: str) -> set[str]:
    if now.lstrip("-").isdigit():
        bounds = re.search(r"between (-?\d+) and (\d+)", refusal(node, name, -999) + refusal(node, name, 0))
        low, high = map(int, bounds.groups()) if bounds else (0, 10**9)
        high = 100_000 if name == "maxclients" else high  # the server allocates its tables at once
        return {str(n) for n in (max(low, 0), max(low, 1), min(max(low, 10_000), high), min(high, 10**9))}
    if now in ("yes", "no"):
        return {"yes", "no"}
    choices = re.search("following: (.*)", refusal(node, name, "0 0 0")) if re.fullmatch("[a-z-]+", now) else None
    return set(choices[1].split(", ")) if choices else set()


def survey(server: str, folder: pathlib.Path) -> None:
    def boot() -> tuple[lab.Node, Application]:
        node = lab.Node(next(indexes), folder, server, "none")
        node("CLIENT", "NO-EVICT", "on")
        node("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        node("FUNCTION", "LOAD", lab.LIBRARY)
        lab.until(lambda: "state:ok" in node("CLUSTER", "INFO"))
        return node, Application(0, [node.ip])

    lab.enter(folder)
    indexes = itertools.count()
    node, application = boot()
    words = node("CONFIG", "GET", "*")
    for name, now in sorted(zip(words[::2], words[1::2], strict=False)):
        if SPARED.search(name) or re.search("slave|ziplist", name) or refusal(node, name, now):  # aliases, immutable
            continue
        candidates = sorted(values(node, name, now) - {now})
        refusal(node, name, now)
        for value in candidates:
            try:
                if refusal(node, name, value):
                    continue
                for kind in list(APPLICATIONS["mixed"]) * 2:
                    getattr(application, kind)(lab.TAGS[0][0])
                node("CONFIG", "SET", name, now)
                print(server, "setting", name, value, flush=True)
            except Exception:
                print(server, "biting", name, value, flush=True)
                node.process.kill()
                node, application = boot()


if len(sys.argv) == 3:
    survey(sys.argv[1], pathlib.Path(sys.argv[2]))
else:
    with tempfile.TemporaryDirectory() as scratch:
        for each in SERVERS:
            subprocess.run([*lab.UNSHARE, sys.executable, __file__, each, scratch], check=True)
