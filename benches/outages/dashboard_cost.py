"""Measures the CPU time of Prometheus for one refresh of the cluster dashboard."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from measurement import PORT, Process, Simulator, start
from runs import Row, write_config

ROOT = Path(__file__).resolve().parents[2]
DASHBOARD = "dashboards/cluster.json"
PROMETHEUS = "127.0.0.1:9090"
# Grafana chooses this step for the default range of an hour, unless a panel asks for a longer one.
STEP = 15
REFRESHES = 5


def list_queries(dashboard: str, seconds: int) -> Iterator[tuple[str, str, dict[str, str]]]:
    """The title, the path and the arguments of each query in the open rows, for a range of `seconds` up to now."""
    now = int(time.time())
    for panel in json.loads(dashboard)["panels"]:
        for target in panel.get("targets", []):
            step = 30 if panel.get("interval") else STEP
            window = 120 if target.get("interval") == "30s" else 60
            values = {"__rate_interval": f"{window}s", "__interval": f"{step}s", "__range": f"{seconds}s"}
            query = fill_in(target["expr"], values | {"job": ".+", "redis_cluster": "c0", "objective": "99.9"})
            if target.get("instant"):
                yield panel["title"], "query", {"query": query}
            else:
                yield (
                    panel["title"],
                    "query_range",
                    {"query": query, "start": str(now - seconds), "end": str(now), "step": str(step)},
                )


def fill_in(expression: str, values: dict[str, str]) -> str:
    return re.sub(r"\$([a-z_]+)", lambda variable: values[variable[1]], expression)


def measure_panels(prometheus: Process, dashboard: str, seconds: int) -> Counter[str]:
    """The microseconds of CPU time of each panel. Each query counts with the least of several refreshes."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    costs: Counter[str] = Counter()
    for title, path, arguments in list_queries(dashboard, seconds):
        tries = []
        for _ in range(REFRESHES):
            before = prometheus.cpu()
            opener.open(f"http://{PROMETHEUS}/api/v1/{path}", urllib.parse.urlencode(arguments).encode()).read()
            tries.append(prometheus.cpu() - before)
        costs[title] += round(min(tries) * 1e6)
    return costs


def measure_dashboard(program: str, nodes: int, minutes: int, old_commit: str | None) -> Iterator[Row]:
    """Lets Prometheus scrape a simulated cluster for some minutes, and measures the dashboard. It can compare another commit."""
    with ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        exporter = start(stack, [program, write_config(Simulator(stack, "--nodes", str(nodes)).seeds)], stdout=subprocess.DEVNULL)
        job = {"job_name": "exporter", "scrape_interval": "5s", "static_configs": [{"targets": [f"127.0.0.1:{PORT}"]}]}
        Path("prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        flags = [f"--storage.tsdb.path={directory}", f"--web.listen-address={PROMETHEUS}", "--config.file=prometheus.yml"]
        prometheus = Process(start(stack, ["prometheus", *flags], stdout=subprocess.DEVNULL).pid)

        time.sleep(60 * minutes)
        assert exporter.poll() is None
        size = f"{nodes} nodes"
        new = measure_panels(prometheus, (ROOT / DASHBOARD).read_text(), 60 * minutes)
        ((title, highest),) = new.most_common(1)
        yield Row(f"CPU time of the costliest panel, *{title}*", size, highest / 1e6, "the whole dashboard", new.total() / 1e6)

        if old_commit:
            old_dashboard = subprocess.check_output(["git", "-C", str(ROOT), "show", f"{old_commit}:{DASHBOARD}"], text=True)
            old = measure_panels(prometheus, old_dashboard, 60 * minutes)
            yield Row("CPU time of the dashboard", size, new.total() / 1e6, f"that of {old_commit}", old.total() / 1e6)
