"""How one play of procedures.py runs on a real cluster, and how it is judged."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

import redis

import lab
from calls import HOLD_SECONDS, PROGRAM, REFUSED, Call
from exporter import findings, list_open, name_of, start_exporter
from lab import Json, Node
from markers import markers_in
from oncall import Operator
from outcome import Outcome, describe_leftovers, list_problems
from plays import INTERRUPTIONS, PLAYS, SABOTAGES, Interruption, Play, Sabotage
from scene import Scene, within
from shape import Shape
from terminal import BACKUP_IP


class Stage(Scene):
    """A scene with more faults."""

    def do_database(self, node: Node) -> None:
        """The temporary server gets a key in a database that the cluster lacks."""
        redis.Redis(BACKUP_IP, lab.PORT, db=1).set(f"{{{lab.TAGS[0][0]}}}numbered", "x")

    def do_orphan(self, node: Node) -> None:
        """The primary of the next shard gets markers in a slot of this node."""
        other, tag = self.other(node), lab.TAGS[node.shard][0]
        other("CLUSTER", "SETSLOT", lab.slot(tag), "IMPORTING", node.id)
        keys = {f"{{{tag}}}mk{next(self.numbers):05}" for _ in range(120)}
        for key in keys:
            other("ASKING")
            other("SET", key, "x")
        other("CLUSTER", "SETSLOT", lab.slot(tag), "STABLE")
        self.memory[other] |= keys

    def connect_forever(self, node: Node) -> None:
        """An application that opens five connections a second."""
        while True:
            with contextlib.suppress(OSError):
                socket.create_connection((node.ip, lab.PORT), 1).close()
            time.sleep(0.2)

    def count_calls(self, commands: str) -> int:
        statistics = "".join(self.ask(node, "INFO", "commandstats") for node in self.nodes)
        return sum(map(int, re.findall(rf"^cmdstat_(?:{commands}):calls=(\d+)", statistics, re.M)))


class Player(Operator):
    """An operator that restores from every copy, records what it has played, and disturbs one call."""

    def __init__(self, stage: Stage, binary: str, disturbance: Sabotage | Interruption | None) -> None:
        super().__init__(stage, binary)
        self.stage, self.disturbance = stage, disturbance
        self.problems: list[str] = []
        self.procedures: set[str] = set()
        self.operations: set[str] = set()
        self.disturbed: Json | None = None  # the step

    def is_worth_restoring(self, markers: set[str]) -> bool:
        return bool(markers)

    def is_sabotaged(self) -> bool:
        return bool(self.disturbed) and isinstance(self.disturbance, Sabotage)

    def take(self, step: Json) -> bool:
        self.procedures.update(step["procedures"])
        return super().take(step) and not self.is_sabotaged()

    def by_hand(self, step: Json) -> bool:
        if step["action"] == "configure":  # the only wrong configuration of these plays is a firewall rule
            self.reconnect(" ".join(step["nodes"]))
            return True
        return super().by_hand(step)

    def run(self, call: Call, step: Json) -> bool:
        if self.disturbance and not self.disturbed and call.operation == self.disturbance.operation:
            self.disturbed = step
            if isinstance(self.disturbance, Sabotage):
                self.problems += self.sabotage(call, self.disturbance)
            else:
                self.problems += self.interrupt(call, self.disturbance)
                call = self.terminal.read(call.line)  # a second run must finish the work
        has_succeeded = not self.is_sabotaged() and super().run(call, step)
        self.operations.update([call.operation] * has_succeeded)
        return has_succeeded

    def sabotage(self, call: Call, sabotage: Sabotage) -> list[str]:
        self.note(f"sabotage: {sabotage.fault} on {sabotage.nodes}")
        self.stage.apply(sabotage.fault.split(" ; "), sabotage.nodes)
        status, _ = self.terminal.run(call)
        return [] if status in REFUSED else [f"{'hangs' if status is None else f'exit {status}'} after the sabotage: {call.line}"]

    def run_until_begun(self, process: subprocess.Popen[str], commands: str, calls_before: int, seconds: float) -> bool:
        """Lets a process run in short turns, and leaves it stopped as soon as a node has run one of the commands."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            process.send_signal(signal.SIGSTOP)
            if process.poll() is not None:
                break
            if self.stage.count_calls(commands) > calls_before:
                return process.poll() is None
            process.send_signal(signal.SIGCONT)
            time.sleep(0.001)
        return False

    def interrupt(self, call: Call, interruption: Interruption) -> list[str]:
        stage = self.stage
        existed, left_before = stage.existing(), stage.find_leftovers()
        calls_before = stage.count_calls(interruption.commands)
        process = self.terminal.start(call)
        os.nice(-10)  # of this thread, so that a turn ends on time on a busy machine
        has_begun = self.run_until_begun(process, interruption.commands, calls_before, call.find_limit())
        os.nice(10)
        self.note(f"      {interruption.signal_number.name}")
        process.send_signal(interruption.signal_number)
        process.send_signal(signal.SIGCONT)
        status, output = self.terminal.finish(process, 20)
        if not has_begun:
            return [f"could not be interrupted half-way: {call.line}"]
        left = {entry for entry in stage.find_leftovers() - left_before if list(entry[1:]) != call.arguments[:2]}
        left = {entry for entry in left if not (entry[1].startswith("repl-diskless-sync") and self.is_protecting(entry[0]))}
        touches_holds = call.operation in ("hold", "promote", "rejoin")
        unnamed = [node.index for node in stage.nodes if touches_holds and self.is_holding(node) and node.ip not in output]
        time.sleep(7)  # a full sync begins after 5 s
        lost = existed - stage.existing() - self.markers_in_copies()
        tests = {
            "hangs": status is None,
            "exit 0 without the result": status == 0 and not within(12, call.has_effect),
            f"the holds on the nodes {unnamed} are not named": bool(unnamed),
            f"{len(lost)} markers lost": bool(lost),
        }
        problems = [text for text, applies in tests.items() if applies] + describe_leftovers(left)
        return [f"after the signal: {problem}" for problem in problems]

    def is_holding(self, node: Node) -> bool:
        return int(self.stage.settings(node).get("repl-diskless-sync-delay", 0)) >= HOLD_SECONDS

    def is_protecting(self, node: Node) -> bool:
        """Whether a node has a hold, and another node of its shard has markers that it lacks."""
        stage = self.stage
        others = [other for other in stage.nodes if other.shard == node.shard and other is not node]
        kept = stage.in_memory(node) | self.markers_in_copies()
        return self.is_holding(node) and any((stage.in_memory(other) | markers_in(other.dir)) - kept for other in others)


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


def make_step(scene: Scene, words: str) -> Json:
    """A step that calls `repair` as a finding would. $0 is the address of node 0."""
    words = re.sub(r"\$(\d)", lambda match: f"{scene.nodes[int(match[1])].ip}:{lab.PORT}", words)
    user = " --user admin" * (scene.shape.login == "acl")
    command = f"{PROGRAM} repair {words}{user} --config.file {scene.folder}/config.yaml --yes"
    return dict(text=words, commands=[command], action=None, nodes=[], on_host=None, must_succeed=True, procedures=[])


def find_steps(stage: Stage, play: Play) -> Json | None:
    if not play.calls:
        return wait_for_finding(play.finding)
    time.sleep(10)
    steps = [make_step(stage, words) for words in play.calls.split(" ; ")]
    return dict(severity="P2", check="calls", situation=None, summary=play.calls, steps=steps, last_resort=None)


def follow(player: Player, play: Play, finding: Json) -> list[str]:
    """Follows the steps, and returns what went wrong. A sabotaged play ends with the sabotaged call."""
    outcome = Outcome(player)
    if not play.gone:
        player.go_through(finding)
    elif finding["last_resort"]:
        player.take_last_resort(finding)
    else:
        return [f"{name_of(finding)} has no last resort"]
    if player.disturbance and not player.disturbed:
        return [f"no step calls `repair {player.disturbance.operation}`", *player.stuck]
    if player.is_sabotaged():
        return player.problems + player.stuck
    missed = [f"no call of `repair {name}` has succeeded" for name in play.operations.split() if name not in player.operations]
    problems = player.problems + missed + list_problems(outcome.conclude())
    stage = player.stage
    original = [node for node in stage.primaries + stage.replicas if node not in stage.gone]
    if not within(40, lambda: all(stage.is_linked(node) or stage.own_slots(node) for node in original)):
        problems.append("the cluster does not settle when all nodes are back")
    return problems


def perform(binary: str, folder: Path, plan: Json) -> Json:
    """Runs inside the namespaces of the play. The record has no problems if the play passes."""
    disturbances: dict[str, Sabotage | Interruption | None] = dict(
        fails=SABOTAGES.get(plan["name"]), interrupted=INTERRUPTIONS.get(plan["name"])
    )
    disturbance = disturbances.get(plan["column"])
    play, how = (PLAYS[disturbance.play], disturbance.how) if disturbance else (PLAYS[plan["name"]], plan["column"])
    stage = Stage(folder, plan["server"], "rdb", Shape())
    lab.background(stage.connect_forever, stage.nodes[0])
    settings = play.settings | dict(poll=dict(slow_interval="4s"))
    if play.is_seen:
        start_exporter(binary, stage, settings)
    time.sleep(8)
    stage.existing()  # remembers what each node has, in case it hides that later
    stage.cause(play.fault.replace("HOW", how).split(" ; "), [0])
    if not play.is_seen:
        start_exporter(binary, stage, settings)
    stage.gone.update(stage.nodes[index] for index in play.gone)
    stage.set_by_faults = {entry for entry in stage.set_by_faults if entry[1] != "repl-diskless-sync-delay"}  # a hold must end
    player = Player(stage, binary, disturbance)
    finding = find_steps(stage, play)
    problems = follow(player, play, finding) if finding else [f"no finding {play.finding}, but {', '.join(list_open())}"]
    return dict(
        problems=problems + [f"fault refused: {text}" for text in stage.refusals],
        procedures=player.disturbed["procedures"] if player.disturbed else sorted(player.procedures),
        operations=[disturbance.operation] if disturbance else play.operations.split(),
        log=player.terminal.log,
    )
