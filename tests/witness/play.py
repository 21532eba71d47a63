"""How one play of procedures.py runs on a real cluster, and how it is judged."""

import contextlib
import json
import re
import socket
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import redis

import lab
from follower import EXPORTER, findings, verdicts
from lab import Json, Node
from oncall import BACKUP_IP, Operator
from scene import Scene, markers_in, slot_of, within


@dataclass(frozen=True)
class Play:
    """A fault, and the finding whose steps repair it."""

    fault: str  # steps as in faults.txt, for node 0; HOW stands for kill, freeze or lose
    finding: str  # check/situation, or only the check
    procedures: str  # the rows of the matrix that the play fills; its steps must belong to each of them
    hows: str = "kill freeze lose"
    last_resort: bool = False
    gives_up_keys: bool = False  # the steps say that all keys of the first shard are lost
    settings: Json = field(default_factory=dict)  # of the exporter


@dataclass(frozen=True)
class Sabotage:
    """Makes an operation fail in a play. The last command of the step with the proof must then fail, too."""

    play: str
    how: str
    procedures: str
    proof: str  # a pattern in the last command of that step
    fault: str  # steps as in faults.txt
    nodes: tuple[int, ...] = ()  # by default the node that the proof connects to
    is_early: bool = False  # before the first step of the procedure, and not just before the proof


class Stage(Scene):
    """A scene with more faults: `down new` drops new connections, and `damage` spoils the RDB file."""

    def __init__(self, folder: Path, server: str) -> None:
        super().__init__(folder, server, "rdb", "yes")
        lab.run(
            "nft", "add set ip lab new { type ipv4_addr; }; add rule ip lab in ip daddr @new tcp dport 6379 tcp flags == syn drop"
        )
        self.adds_database = False

    def do_damage(self, node: Node) -> None:
        (node.dir / "dump.rdb").write_text("damaged")

    def do_database(self, node: Node) -> None:
        """Each copy that is restored from now on has a key in a database that the cluster lacks."""
        self.adds_database = True

    def connect_forever(self, node: Node) -> None:
        """An application that opens five connections a second."""
        while True:
            with contextlib.suppress(OSError):
                socket.create_connection((node.ip, lab.PORT), 1).close()
            time.sleep(0.2)

    def is_settled(self) -> bool:
        links = sum("master_link_status:up" in self.ask(node, "INFO", "replication") for node in self.nodes)
        return links + sum(bool(self.own_slots(node)) for node in self.nodes) == len(self.nodes) and len(self.service()[0]) == 3


class Player(Operator):
    """An operator that records the exit status of each command, and restores from every copy, so that each proof runs."""

    def __init__(self, stage: Stage, folder: Path, server: str) -> None:
        super().__init__(stage, folder, server, findings, True)
        self.stage = stage
        self.results: list[tuple[int | None, str]] = []

    def shell(self, line: str) -> tuple[int | None, str]:
        status, output = super().shell(line.replace(" REPLACE", f" REPLACE AUTH2 admin {lab.PASSWORD}"))
        self.results.append((status, line))
        return status, output

    def by_hand(self, step: Json) -> bool:
        if step["action"] == "configure":  # the only wrong configuration of these plays is a firewall rule
            self.reconnect(" ".join(step["nodes"]))
            return True
        return super().by_hand(step)

    def from_copies(self, lines: list[str]) -> None:
        for copy in filter(markers_in, self.copies):
            options = f"--bind {BACKUP_IP} --user admin on >{lab.PASSWORD} ~* +@all".split()
            server = subprocess.Popen([self.scene.nodes[0].program, "--dir", copy, *options], stdout=subprocess.DEVNULL)
            backup = redis.Redis(BACKUP_IP, lab.PORT, db=1, **lab.login("admin", 3))
            lab.until(lambda: backup.ping(), 10)  # noqa: B023 (called at once)
            if self.stage.adds_database:
                backup.set(f"{{{lab.TAGS[0][0]}}}numbered", "x")
            for line in lines:
                line = line.replace("BACKUP_HOST", BACKUP_IP).replace("BACKUP_PORT", str(lab.PORT))
                self.shell(line.replace(" COPY", f" COPY AUTH2 admin {lab.PASSWORD}"))
            server.kill()
            server.wait()

    def play(self, step: Json) -> list[str]:
        """Takes a step, and returns what went wrong."""
        self.note(f"  - {step['procedures']} {step['text']}")
        self.results.clear()
        self.stuck.clear()
        self.take(step)
        failed = [f"{'hangs' if status is None else f'exit {status}'}: {line}" for status, line in self.results if status != 0]
        return failed or list(self.stuck)


def start_exporter(binary: str, folder: Path, stage: Stage, settings: Json) -> None:
    (folder / "password").write_text(lab.PASSWORD)
    seeds = [node.ip for node in stage.nodes]
    cluster = dict(name="procedures", seeds=seeds, username="monitor", password_file=str(folder / "password"))
    config = dict(poll=dict(interval="2s", slow_interval="4s"), clusters=[cluster | settings])
    (folder / "config.yaml").write_text(json.dumps(config))
    subprocess.Popen(
        [binary, "--config.file", folder / "config.yaml", "--web.listen-address", EXPORTER, "--log.level", "error"],
        stdout=sys.stderr,
        start_new_session=True,
    )


def name_of(finding: Json) -> str:
    return "/".join(filter(None, [finding["check"], finding["situation"]]))


def wait_for_finding(name: str) -> Json | None:
    """Waits until the nodes have flagged their failed peers, and the finding has had the same steps for two more polls."""
    time.sleep(8)
    last: Json | None = None
    for _ in range(10):
        finding = next((finding for finding in findings() if name in (finding["check"], name_of(finding))), None)
        if finding and last and finding["steps"] == last["steps"]:
            return finding
        last = finding
        time.sleep(4)
    return None


def follow_to_the_end(player: Player, play: Play, steps: list[Json]) -> list[str]:
    """Follows all steps, undoes what is left of the fault, and lets the judge of the follower look for harm."""
    stage = player.stage
    existed = {key for key in stage.existing() if not (play.gives_up_keys and slot_of(key) in lab.SLOTS[0])}
    played: set[str] = set()
    for step in steps:
        within(15, lambda: player.is_allowed(step["text"]))  # noqa: B023 (called at once)
        if problems := player.play(step):
            return problems
        if player.results or not step["commands"]:
            played.update(step["procedures"])
    problems = [f"no step of {name} was played" for name in play.procedures.split() if name not in played]
    if not within(20, lambda: len(stage.service()[0]) == 3):
        problems.append(f"after the steps, only the shards {stage.service()[0]} are served")
    if not play.last_resort:  # whose nodes must never come back
        for node in stage.nodes:
            stage.revive(node)
        if not within(40, stage.is_settled):
            problems.append("the cluster does not settle when all nodes are back")
    served, markers = stage.service()
    stage.note_crashes()
    facts = dict(
        lost=len(existed - stage.with_their_owner() - {key for copy in player.copies for key in markers_in(copy)}),
        missing=len(existed - markers),
        served=served,
        stopped=sorted({0, 1, 2} - set(served)),
        crashes=stage.crashes,
        leftover=[
            f"node {node.index}: {name} {value}"
            for node in stage.nodes
            for name, value in stage.settings(node).items()
            if value != stage.usual[node][name]
        ],
    )
    verdict = verdicts(dict(facts, followed=player.followed, stuck=[]))
    return problems + [f"{' '.join(verdict)}: {facts}"] * (verdict != ["REPAIRED"])


def follow_to_the_proof(player: Player, sabotage: Sabotage, steps: list[Json]) -> list[str]:
    """Follows the steps up to the proof of the sabotaged operation."""
    own = [step for step in steps if set(sabotage.procedures.split()) <= set(step["procedures"])]
    proof = next((step for step in own if step["commands"] and re.search(sabotage.proof, step["commands"][-1])), None)
    if not proof:
        return [f"no step of {sabotage.procedures} ends with a command like {sabotage.proof}"]
    addressed = player.named(re.findall(r"-h (\S+)", proof["commands"][-1])[-1])
    is_sabotaged = False
    for step in steps:
        if step is (own[0] if sabotage.is_early else proof):
            player.note(f"sabotage: {sabotage.fault}")
            player.stage.apply(sabotage.fault.split(" ; "), sabotage.nodes or [node.index for node in addressed])
            is_sabotaged = True
        problems = player.play(step)
        if hangs := [line for status, line in player.results if status is None]:
            return [f"hangs: {line}" for line in hangs]
        if problems and not is_sabotaged:
            return problems
        if step is proof:
            break
    if not player.results:
        return ["the proof did not run"]
    status, line = player.results[-1]
    return [] if status else [f"the proof succeeds although the operation has failed: {line}"]


def perform(binary: str, folder: Path, server: str, play: Play, how: str, sabotage: Sabotage | None) -> Json:
    """Runs inside the namespaces of the play. Returns its problems, which are none if it passes, and its log."""
    lab.enter(folder)
    stage = Stage(folder, server)
    lab.background(stage.connect_forever, stage.nodes[0])
    start_exporter(binary, folder, stage, play.settings)
    lab.until(lambda: findings() is not None)
    time.sleep(8)
    stage.existing()  # remembers what each node has, in case it hides that later
    stage.apply(play.fault.replace("HOW", how).split(" ; "), [0])
    player = Player(stage, folder, server)
    if finding := wait_for_finding(play.finding):
        player.followed.append(finding)
        steps = finding["last_resort"]["steps"] if play.last_resort else finding["steps"]
        problems = follow_to_the_proof(player, sabotage, steps) if sabotage else follow_to_the_end(player, play, steps)
    else:
        problems = [f"no finding {play.finding}, but {', '.join(map(name_of, findings()))}"]
    return dict(problems=problems + [f"fault refused: {text}" for text in stage.refusals], log=player.log)
