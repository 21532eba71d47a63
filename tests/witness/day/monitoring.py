"""Starts the exporter, Prometheus and Alertmanager with the files of `export`, and records what they report."""

import contextlib
import http.server
import json
import re
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import Any

import lab
from day import record
from day.judge import TEST_ALERT

# The addresses that `export` writes. The day has its own network namespace, so they are free.
EXPORTER, PROMETHEUS, ALERTMANAGER = "127.0.0.1:19121", "127.0.0.1:9090", "127.0.0.1:9093"
WEBHOOK_PORT = 9099
IGNORED_COMMANDS = ["RENAME", "EVALSHA"]
# Proves that an alert gets from the metrics of the exporter to the webhook.
TEST_RULE = dict(alert=TEST_ALERT, expr="count(rediscluster_up)", labels=dict(priority="P1"))


def fetch(address: str, path: str) -> Any:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address}{path}", timeout=30) as reply:
        return json.load(reply)


def fetch_incidents() -> list[lab.Json]:
    reply = fetch(EXPORTER, "/api/v1/clusters/shop/incidents")
    return [*reply["incidents"], *reply["incidents_without_alert"]]


def fetch_unserved_seconds() -> dict[str, float]:
    """Returns the spent error budget by reason, in seconds of the whole cluster."""
    result = fetch(PROMETHEUS, "/api/v1/query?query=rediscluster_slots_unserved_seconds_total/16384")["data"]["result"]
    return {series["metric"]["reason"]: float(series["value"][1]) for series in result}


class Monitoring:
    def __init__(self, binary: str, folder: Path, out: Path, seeds: list[str], ignores_commands: bool) -> None:
        self.files, self.out = folder / "monitoring", out
        lab.run(binary, "export", self.files, seeds[0])
        cluster: lab.Json = dict(name="shop", seeds=seeds, username="monitor", password_file=str(folder / "password"))
        if ignores_commands:
            cluster["limits"] = dict(ignored_error_commands=IGNORED_COMMANDS)
        config, routes = self.files / "config.yaml", self.files / "alertmanager.yml"
        config.write_text(json.dumps(dict(clusters=[cluster], storage=dict(path=str(folder / "state")))))
        lab.run(binary, "config", "check", "--config.file", config)
        routes.write_text(re.sub(r"http://\w+\.example/", f"http://127.0.0.1:{WEBHOOK_PORT}/", routes.read_text()))
        self.webhooks = set(re.findall(r"- name: (\S+)\n +webhook_configs:", routes.read_text()))
        (self.files / "rules" / "test.rules.yml").write_text(json.dumps(dict(groups=[dict(name="test", rules=[TEST_RULE])])))

        self.start_webhook()
        self.start_program(binary, config, EXPORTER, "/api/v1/clusters")
        alone = "--cluster.listen-address="
        self.start_program("prometheus-alertmanager", routes, ALERTMANAGER, "/api/v2/alerts", "--storage.path=sent", alone)
        self.start_program("prometheus", self.files / "prometheus.yml", PROMETHEUS, "/api/v1/alerts", "--storage.tsdb.path=data")

    def start_program(self, program: str, config: Path, address: str, path: str, *flags: str) -> None:
        command = [program, f"--config.file={config}", f"--web.listen-address={address}", *flags]
        with open(self.out / "programs.log", "a") as log:
            subprocess.Popen(command, cwd=self.files, stdout=log, stderr=log)
        lab.until(lambda: fetch(address, path) is not None, 120)
        if address == EXPORTER:
            lab.background(self.record_polls)
        if address == PROMETHEUS:
            lab.background(self.record_alerts)

    def start_webhook(self) -> None:
        out = self.out

        class Webhook(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                for alert in message["alerts"]:
                    record.append(out, "notifications", receiver=message["receiver"], is_waiting=False, **alert)
                self.send_response_only(200)
                self.end_headers()

        lab.background(http.server.HTTPServer(("127.0.0.1", WEBHOOK_PORT), Webhook).serve_forever)

    def record_polls(self) -> None:
        previous = None
        while True:
            with contextlib.suppress(OSError):  # The judge finds gaps in the record.
                poll = fetch(EXPORTER, "/api/v1/clusters")["clusters"][0]
                if poll["judged_at"] != previous:
                    previous = poll["judged_at"]
                    record.append(self.out, "polls", at=previous, incidents=[it["summary"] for it in fetch_incidents()], **poll)
            time.sleep(1.5)

    def record_alerts(self) -> None:
        while True:
            with contextlib.suppress(OSError):
                due = fetch(PROMETHEUS, "/api/v1/query?query=max_over_time(rediscluster_alert[20s])==1")["data"]["result"]
                alerts = fetch(PROMETHEUS, "/api/v1/alerts")["data"]["alerts"]
                firing = [alert for alert in alerts if alert["state"] == "firing"]
                record.append(self.out, "alerts", due=[series["metric"] for series in due], firing=firing)
            time.sleep(5)

    def record_waiting_notifications(self) -> None:
        """Records the alerts that Alertmanager would send to the webhook after its `group_wait` or `group_interval`."""
        sent = {notification["fingerprint"] for notification in record.read(self.out).notifications}
        for alert in fetch(ALERTMANAGER, "/api/v2/alerts?inhibited=false"):
            for receiver in self.webhooks & {receiver["name"] for receiver in alert["receivers"]}:
                if alert["fingerprint"] not in sent:
                    record.append(self.out, "notifications", receiver=receiver, is_waiting=True, **dict(alert, status="firing"))
