"""The exporter of a run whose steps are followed."""

import json
import subprocess
import sys
import urllib.request
from pathlib import Path

import lab
from calls import PROGRAM
from decisions import ShownStep, parse_check_text, parse_status_page
from lab import Json
from shape import name_tls_files
from testbed import Testbed

ADDRESS, CLUSTER = "127.0.0.1:19121", "shop"
CHECK: list[str] = []  # the command that prints the findings, in a run without a daemon


def write_config(testbed: Testbed, settings: Json | None = None, poll: Json | None = None) -> Path:
    """`settings` are keys of the cluster in the configuration, and `poll` are keys of that section."""
    folder, shape = testbed.folder, testbed.shape
    cluster: Json = dict(name=CLUSTER, seeds=[f"node-{node.index}.test" if shape.names else node.ip for node in testbed.nodes])
    if shape.login != "open":
        (folder / "password").write_text(lab.PASSWORD)
        cluster["password_file"] = str(folder / "password")
    if shape.login == "acl":
        cluster |= dict(username="monitor", operator=dict(username="admin"))
    if shape.tls:
        cluster["tls"] = dict(zip(["ca_file", "cert_file", "key_file"], name_tls_files(folder).values(), strict=True))
    cluster |= settings or {}

    clusters = [cluster]
    if testbed.foreign:
        clusters.append(dict(cluster, name="warehouse", seeds=[node.ip for node in testbed.foreign]))
    (folder / "config.yaml").write_text(json.dumps(dict(poll=dict(interval="2s") | (poll or {}), clusters=clusters)))
    return folder / "config.yaml"


def write_call(testbed: Testbed, words: str) -> str:
    """A call of `repair` as a step prints it for a cluster with ACL users."""
    return f"{PROGRAM} repair {words} --user admin --config.file {testbed.folder}/config.yaml --yes"


def start_exporter(binary: str, testbed: Testbed, settings: Json | None = None, poll: Json | None = None) -> None:
    config = write_config(testbed, settings, poll)
    subprocess.Popen(
        [binary, "--config.file", config, "--web.listen-address", ADDRESS, "--log.level", "error"],
        stdout=sys.stderr,
        start_new_session=True,
    )
    lab.until(lambda: fetch("/metrics"))


def use_check(binary: str, testbed: Testbed, settings: Json) -> None:
    CHECK[:] = [binary, "check", "--config.file", str(write_config(testbed, settings))]


def fetch(path: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{ADDRESS}{path}", timeout=20) as reply:
        return str(reply.read().decode())


def run_check(output_format: str) -> str:
    return subprocess.run([*CHECK, "--format", output_format], stdout=subprocess.PIPE, text=True, check=False).stdout


def read_shown_steps() -> list[ShownStep]:
    """The steps as a person sees them, with the commands that JSON leaves out."""
    if CHECK:
        return parse_check_text(run_check("text"))
    return parse_status_page(fetch(f"/clusters/{CLUSTER}"))


def findings() -> list[Json]:
    report = run_check("json") if CHECK else fetch("/api/v1/clusters")
    return list(json.loads(report)["clusters"][0]["findings"])


def name_of(finding: Json) -> str:
    return "/".join(filter(None, [finding["check"], finding["situation"]]))


def list_findings(name: str) -> list[Json]:
    """The open findings of a CHECK, or of a CHECK/SITUATION."""
    return [finding for finding in findings() if name in (finding["check"], name_of(finding))]


def list_open() -> list[str]:
    return [f"{finding['severity']} {name_of(finding)}" for finding in findings()]
