"""A literal, tired operator: does what the steps say, heeds the conditions in their text, and thinks no further."""

import functools
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import lab
from lab import Json, Node
from scene import Scene, markers_in, within

LIMIT = 20  # seconds for a command
BACKUP_IP = "127.0.0.50"
# A variable of the shell, such as `${REDISCLI_AUTH}`, is no placeholder.
PLACEHOLDER = re.compile(r"(?<![${])\b(?:[A-Z]+_[A-Z_]+|HOST|PORT|FILE|SETTING|VALUE|FOREIGN|(?<!CLUSTER )SLOTS)\b")
CHANGES = re.compile(
    r"FAILOVER|CONFIG SET|SETSLOT|ADDSLOTS|MEET|FORGET|REPLICATE|BGSAVE|BGREWRITE|PAUSE|MIGRATE|BUMPEPOCH|add-node"
)
PROVED = re.compile("CLUSTER FAILOVER|BGSAVE")
FAILURE = re.compile(r"^.*(?:\bERR\b|Could not connect|CLUSTERDOWN|NOAUTH|MISCONF|not found|syntax error).*", re.M)
SETS_BACK = r"^Set .* when all slots are covered"

# What is done by hand: the action of a step, and a method that gets its nodes. Other actions are not understood.
ACTIONS = {
    "copy_data_directory": "copy_all",
    "copy_rdb_file": "copy_rdb",
    "find_volume": "read",
    "inspect": "read",
    "keep_stopped": "stop",
    "reconnect": "reconnect",
    "repair_disk": "free_disk",
    "resume": "resume",
    "resume_or_start": "start",
    "save_on_host": "save_on_host",
    "start": "start",
    "start_if_aof": "start_if_aof",
    "start_temporary_server": "read",  # the commands of the step start it
}
# The same for steps without an action: a pattern in the text, whose groups name the nodes.
PATTERNS = [
    (r"^Follow (\w+)", "follow_other"),
    (r"^Wait ", "wait"),
    (r"^(?:Read|Look|Check|Find|Confirm|Test|Leave|Keep)\b", "read"),
]


class Operator:
    def __init__(self, scene: Scene, folder: Path, server: str, findings: Callable[[], list[Json]], saw_the_fault: bool) -> None:
        self.scene, self.folder, self.findings, self.saw_the_fault = scene, folder, findings, saw_the_fault
        self.log: list[str] = []
        self.stuck: list[str] = []
        self.not_understood: list[str] = []
        self.followed: list[Json] = []
        self.put_off: list[Json] = []
        self.copies: list[Path] = []
        self.steps_read, self.began = 0, time.monotonic()
        self.ends_list = False
        cli = lab.find_program(server, "cli")
        (folder / "bin").mkdir()
        for name, line in {
            "redis-cli": f'{cli} --user admin "$@"',
            "valkey-cli": f'{cli} --user admin "$@"',
            "dmesg": "true",
            "find": f'shift; {shutil.which("find")} {folder} "$@"',
        }.items():  # the trial's folder is the whole host
            (folder / "bin" / name).write_text(f"#!/bin/sh\n{line}\n")
            (folder / "bin" / name).chmod(0o755)
        self.environment = dict(PATH=f"{folder}/bin:/usr/bin:/bin", REDISCLI_AUTH=lab.PASSWORD, VALKEYCLI_AUTH=lab.PASSWORD)

    def note(self, text: str) -> None:
        self.log.append(f"{time.monotonic() - self.began:3.0f}s {text[:420]}")

    def named(self, text: str) -> list[Node]:
        return [node for node in self.scene.nodes if node.ip in text or node.id[:8] in text]

    def choose(self, check: str = "") -> Json | None:
        """The most urgent finding with steps that were not followed yet. If there is none, a P1 gets another try."""
        done = [finding["steps"] for finding in self.followed]
        due = [
            f
            for f in self.findings()
            if f["severity"] != "P3"
            and f["steps"]
            and check in ("", f["check"])
            and (f["steps"] not in done or (f["severity"] == "P1" and not check))
        ]
        return min(due, key=lambda finding: (finding["steps"] in done, finding["severity"]), default=None)

    def follow(self, finding: Json) -> None:
        self.followed.append(finding)
        self.note(f"{finding['severity']} {finding['check']}/{finding['situation']}: {finding['summary']}")
        has_ended = False
        for step in finding["steps"]:
            if has_ended:
                self.put_off += [step] * bool(re.search(SETS_BACK, step["text"]))
                continue
            self.steps_read += 1
            self.note(f"  - {step['text']}")
            if within(15, functools.partial(self.is_allowed, step["text"])):
                has_ended = not self.take(step)
            else:
                self.note("    put off: its condition is not met")
                self.put_off.append(step)

    def catch_up(self) -> None:
        for step in [step for step in self.put_off if self.is_allowed(step["text"])]:
            self.put_off.remove(step)
            self.note(f"  - now: {step['text']}")
            self.take(step)

    def is_allowed(self, text: str) -> bool:
        scene = self.scene
        if re.search(SETS_BACK, text):
            return len(scene.service()[0]) == 3
        if "only if they never had keys" in text:
            return not any(lab.slot(tag) in slots for node, slots in scene.unassigned for tag in lab.TAGS[node.shard])
        return True

    def take(self, step: Json) -> bool:
        """Follows a step, and returns whether it lets the operator go on with the next one."""
        understood = self.by_hand(step)
        results = []
        for line in step["commands"]:
            if "BACKUP_HOST" in line:
                self.from_copies([line])
            else:
                results.append(self.command(line, step))
        if not understood and (step["on_host"] or not step["commands"]):
            self.not_understood.append(step["text"])
            self.note("    not understood")
        time.sleep(2)
        ends_list, self.ends_list = self.ends_list, False
        return not ends_list and (all(results) or not step["must_succeed"])

    def by_hand(self, step: Json) -> bool:
        if step["action"]:
            verbs = [(" ".join(step["nodes"]), verb) for action, verb in ACTIONS.items() if action == step["action"]]
        else:
            matches = [(re.search(pattern, step["text"]), verb) for pattern, verb in PATTERNS]
            verbs = [(" ".join(match.groups()), verb) for match, verb in matches if match and not step["commands"]]
        for names, verb in verbs:
            self.note(f"    by hand: {verb} {[node.index for node in self.named(names)]}")
            getattr(self, verb)(names)
        return bool(verbs)

    # Commands

    def shell(self, line: str) -> tuple[int | None, str]:
        """The exit status, which is None after a hang, and the output. A command that names its own limit gets that on top."""
        own_limit = re.match(r"timeout (\d+)", line)
        process = subprocess.Popen(
            ["bash", "-c", line],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            env=self.environment,
            cwd=self.folder,
            start_new_session=True,
        )
        status: int | None = None
        try:
            output = process.communicate(timeout=LIMIT + int(own_limit[1] if own_limit else 0))[0]
            status = process.returncode
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            output = process.communicate()[0]
        self.note(f"    $ {line}")
        self.note(f"      exit {status}: {' | '.join(dict.fromkeys(filter(None, output.splitlines())))[:240]}")
        return status, output

    def command(self, printed: str, step: Json) -> bool:
        """Runs a command line, and returns whether it has succeeded."""
        line, text = self.fill_in(printed), step["text"]
        if PLACEHOLDER.search(line):
            if "NEW_HOST" in line:
                self.not_understood.append(text)  # there is no seventh host
            else:
                self.stuck.append(f"placeholder: {line}")
            return False
        status, output = self.shell(line)
        failure = FAILURE.search(output)
        is_held_back = "Not promoted" in output and not self.was_needed(line)
        if status is None:
            self.stuck.append(f"hangs: {line}")
        elif failure and CHANGES.search(line) and not re.search("is harmless|Ignore the reply", text):
            self.stuck.append(f"fails: {line[-200:]} -> {failure[0]}")
        elif status != 0 and step["must_succeed"] and not is_held_back:
            self.stuck.append(f"proof fails: {line[-300:]}")
        elif (status == 0 or (not is_held_back and PROVED.search(line))) and not self.has_effect(line):
            self.stuck.append(f"no effect: {line[-300:]}")
        if status == 0 and (download := re.search(r"--rdb (\S+)", line)):
            self.copies.append(self.folder / "copies" / f"copy-{len(self.copies)}-downloaded")
            self.copies[-1].mkdir(parents=True)
            (self.folder / download[1]).rename(self.copies[-1] / "dump.rdb")
        return status == 0

    def fill_in(self, line: str) -> str:
        """The placeholders that the steps leave to the operator."""
        if "FORMER_HOST" in line:
            if self.saw_the_fault:
                self.stuck.append(f"placeholder: {line[:200]}")
            for node, _ in self.scene.unassigned[:1]:
                line = line.replace("FORMER_HOST", node.ip).replace("FORMER_PORT", str(lab.PORT))
        return line

    def was_needed(self, line: str) -> bool:
        """Whether a promotion that its guard has held back concerns a replica with keys whose primary does not run."""
        nodes = self.named(line) if "CLUSTER FAILOVER" in line else []
        return any(self.scene.in_memory(node) and not self.scene.runs(self.scene.mate(node)) for node in nodes)

    def has_effect(self, line: str) -> bool:
        scene, nodes = self.scene, self.named(" ".join(re.findall(r"-h (\S+)", line)[-1:]))
        if "CLUSTER FAILOVER" in line:
            return within(12, lambda: all(map(scene.is_primary, nodes)))
        if "BGSAVE" in line:
            return within(5, lambda: all(map(scene.has_saved, nodes)))
        if setting := re.search(r"CONFIG SET (\S+) '?([^']*)'?$", line):
            return all(scene.settings(node).get(setting[1]) == setting[2] for node in nodes)
        return True

    def from_copies(self, lines: list[str]) -> None:
        """Starts a standalone server from each copy that has missing markers, and runs the commands."""
        for copy in self.copies:
            for aof in ["no", "yes"][: 1 + (copy / "appendonlydir").exists()]:
                if not (missing := markers_in(copy) - self.scene.service()[1]):
                    continue
                server = subprocess.Popen(
                    [
                        self.scene.nodes[0].program,
                        "--bind",
                        BACKUP_IP,
                        "--dir",
                        copy,
                        "--save",
                        "",
                        "--appendonly",
                        aof,
                        "--user",
                        "admin",
                        "on",
                        f">{lab.PASSWORD}",
                        "~*",
                        "+@all",
                    ],
                    stdout=subprocess.DEVNULL,
                )
                time.sleep(1)
                for line in lines:
                    line = line.replace("BACKUP_HOST", BACKUP_IP).replace("BACKUP_PORT", str(lab.PORT))
                    if self.shell(line.replace(" COPY", f" COPY AUTH2 admin {lab.PASSWORD}"))[0] is None:
                        self.stuck.append(f"hangs: {line}")
                server.kill()
                server.wait()
                self.note(
                    f"    {len(missing & self.scene.service()[1])} of {len(missing)} missing markers came back from {copy.name}"
                )

    # By hand

    def follow_other(self, check: str) -> None:
        if finding := self.choose(check):
            self.follow(finding)

    def stop(self, names: str) -> None:
        for node in self.named(names):
            self.scene.stop(node)

    def start(self, names: str) -> None:
        """Without names, the step means all stopped servers."""
        for node in self.named(names) or [node for node in self.scene.nodes if not self.scene.runs(node)]:
            self.scene.revive(node)
        time.sleep(3)

    def resume(self, names: str) -> None:
        for node in self.named(names):
            self.scene.resume(node)
        time.sleep(3)

    def start_if_aof(self, names: str) -> None:
        if any((node.dir / "appendonlydir").exists() for node in self.named(names)):
            self.start(names)
            self.ends_list = True

    def save_on_host(self, names: str) -> None:
        for node in self.named(names):
            if self.scene.ask(node, "DBSIZE") and self.scene.ask(node, "BGSAVE"):
                self.copy_rdb(node.ip)

    def reconnect(self, names: str) -> None:
        """The nodes that the step names, or else that the finding is about, or else all that reply."""
        blocked = {node for node, _ in self.scene.blocked}
        choices = self.named(names), self.named(str(self.followed[-1]["subject"])), filter(self.scene.replies, blocked)
        for node in next(filter(None, map(blocked.intersection, choices)), set[Node]()):
            self.scene.reconnect(node)
        time.sleep(3)

    def free_disk(self, names: str) -> None:
        for node in self.named(names):
            self.scene.free_disk(node)

    def copy_all(self, names: str, pattern: str = "*") -> None:
        """Without names, the step means all stopped servers."""
        for node in self.named(names) or [node for node in self.scene.nodes if not self.scene.runs(node)]:
            self.copies.append(self.folder / "copies" / f"copy-{len(self.copies)}-of-node-{node.index}")
            self.scene.copy(node, self.copies[-1], pattern)

    def copy_rdb(self, names: str) -> None:
        self.copy_all(names, "dump.rdb")

    def wait(self, _: str) -> None:
        time.sleep(5)

    def read(self, _: str) -> None:
        """Looking changes nothing."""
