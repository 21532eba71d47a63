"""The planned work: a new disk for a replica, and a rolling restart and a new shard by the plans of the exporter."""

import json
import shlex
import subprocess
import time
from pathlib import Path

import lab
from day import servers

SCRIPT = Path(__file__).resolve().parents[3] / "deploy" / "scripts" / "rolling-restart"
DOWNTIME = 6  # seconds; longer than the poll interval, so that a poll sees each restart


class Maintenance:
    def __init__(self, binary: str, folder: Path, out: Path, server: str, nodes: list[lab.Node]) -> None:
        self.binary, self.folder, self.out, self.server, self.nodes = binary, folder, out, server, nodes
        self.seed = f"{nodes[0].ip}:{lab.PORT}"
        cli = f'#!/bin/sh\nexec {shlex.quote(lab.find_program(server, "cli"))} --user admin "$@"'
        scripts = {
            "redis-cli": cli,
            "valkey-cli": cli,
            "redis-cluster-exporter": f'#!/bin/sh\nexec {shlex.quote(binary)} "$@"',
            "restart-node": '#!/bin/sh\nexec redis-cli -h "${1%:*}" SHUTDOWN',
            "rolling-restart": SCRIPT.read_text(),
        }
        (folder / "bin").mkdir()
        for name, text in scripts.items():
            (folder / "bin" / name).write_text(text + "\n")
            (folder / "bin" / name).chmod(0o755)
        self.environment = dict(
            PATH=f"{folder}/bin:/usr/bin:/bin",
            REDISCLI_AUTH=lab.PASSWORD,
            VALKEYCLI_AUTH=lab.PASSWORD,
            REDIS_CLUSTER_EXPORTER_CLUSTER__USERNAME="monitor",
            REDIS_CLUSTER_EXPORTER_CLUSTER__PASSWORD_FILE=str(folder / "password"),
        )

    def run_command(self, command: str) -> str:
        with open(self.out / "programs.log", "a", buffering=1) as log:
            print(f"$ {command}", file=log)
            done = subprocess.run(
                ["bash", "-ec", command], env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log
            )
            print(done.stdout.decode()[-4000:], file=log)
        done.check_returncode()
        return done.stdout.decode()

    def restart_all_nodes(self) -> None:
        """Runs the script of the documentation. A thread for each node starts it again, as a service manager does."""
        starts = [lab.background(start_after_exit, node) for node in self.nodes]
        self.run_command(f"rolling-restart {self.seed} restart-node")
        lab.until(lambda: not any(start.is_alive() for start in starts))

    def replace_disk_of_replica(self) -> None:
        """Restarts a replica without its keys, so that it needs a full sync."""
        replica = next(node for node in self.nodes if "role:slave" in node("INFO", "replication"))
        replica.process.terminate()
        replica.process.wait(60)
        (replica.dir / "dump.rdb").unlink(missing_ok=True)

        start_after_exit(replica)
        lab.until(lambda: "link_status:up" in replica("INFO", "replication"), 120)

    def add_shard(self) -> None:
        acl_command = servers.find_acl_command(self.binary, self.server)
        primary, replica = (lab.Node(len(self.nodes) + n, self.folder, self.server, "rdb") for n in range(2))
        for node, role in (primary, ""), (replica, f"--cluster-slave --cluster-master-id {primary.id}"):
            servers.configure(node, acl_command)
            self.run_command(f"redis-cli --cluster add-node {node.ip}:{lab.PORT} {self.seed} {role}")
            self.nodes.append(node)
            lab.until(self.is_known_to_all, 120)
        lab.until(lambda: "link_status:up" in replica("INFO", "replication"), 120)
        plan = json.loads(self.run_command(f"redis-cluster-exporter plan rebalance {self.seed} --format json"))
        for batch in plan["batches"]:
            for command in batch["commands"]:
                self.run_command(command)
        lab.until(lambda: primary("DBSIZE"))

    def is_known_to_all(self) -> bool:
        tables = [node("CLUSTER", "NODES") for node in self.nodes]
        return all(
            self.nodes[-1].id in table and table.count(" slave ") + table.count(",slave ") == len(self.nodes) // 2
            for table in tables
        )


def start_after_exit(node: lab.Node) -> None:
    node.process.wait()
    time.sleep(DOWNTIME)
    node.start()
