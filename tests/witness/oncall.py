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
RESTORE = (
    "redis-cli -h BACKUP_HOST -p BACKUP_PORT --no-raw --scan | while read -r key; do "
    "printf 'MIGRATE %s %s %s 0 5000 COPY\\n' {ip} 6379 \"$key\"; done | redis-cli -h BACKUP_HOST -p BACKUP_PORT"
)
PLACEHOLDER = re.compile(r"\b(?:[A-Z]+_[A-Z_]+|HOST|PORT|FILE|SETTING|VALUE|FOREIGN|(?<!CLUSTER )SLOTS)\b")
CHANGES = re.compile(
    r"FAILOVER|CONFIG SET|SETSLOT|ADDSLOTS|MEET|FORGET|REPLICATE|BGSAVE|BGREWRITE|PAUSE|MIGRATE|BUMPEPOCH|add-node"
)
FAILURE = re.compile(r"^.*(?:\bERR\b|Could not connect|CLUSTERDOWN|NOAUTH|MISCONF|not found|syntax error).*", re.M)
NAMES = r"((?:`[^`]+`(?:, | and )?)+)"

# What is done by hand: a pattern in the text, and a method. The groups of a pattern name the nodes.
# All that match apply, in this order.
BEFORE_COMMANDS = [
    (r"^Follow (\w+)", "follow_other"),
    (rf"^Make sure that {NAMES} (?:does not run|is stopped)", "stop"),
    (rf"^Do not start {NAMES} yet.*? and {NAMES} would.*Copy the data directories", "copy_all"),
    (rf"^Do not start {NAMES}.*Copy its data directory", "copy_all"),
    (rf"[Cc]opy the data directory (?:and `nodes.conf` )?of {NAMES}", "copy_all"),
    (rf"^Copy the RDB file .* of {NAMES} and of its replicas", "copy_shard"),
    (rf"^Look for an AOF in the data directory of {NAMES}", "look_for_aof"),
    (rf"(?:^|Then )[Ss]tart {NAMES}(?! with the repaired)", "start"),
    (rf"directory of {NAMES}.*(?:Then start this replica|Start or reconnect the replica)", "start"),
    (rf"^Look for what blocks {NAMES}", "start"),
    (r"^Start the missing server again()", "start_subject"),
    (r"^((?:Open (?:the cluster bus|TCP port|the network path)|Restore the network).*)", "reconnect"),
    (rf"^Look on the host of {NAMES} whether the server runs", "reconnect"),
    (rf"^(?:Free space on the disk that has|Repair) the data directory of {NAMES}", "free_disk"),
    (r"^Wait |^Promote \S+ when", "wait"),
    (r"^(?:Read|Look|Check|Find|Confirm|Test|Leave|Keep|Promote no)\b", "read"),
]
AFTER_COMMANDS = [
    (rf"^Save (?:the keys of )?{NAMES}(?:.*[Cc]opy its RDB file| to disk)", "copy_rdb"),
    (r"Restoring keys|^Load the saved RDB file|^Restore keys if", "restore"),
    (rf"^Allow full syncs (?:again )?on {NAMES}", "set_back"),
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
        self.steps_read, self.skip, self.began = 0, 0, time.monotonic()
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
        for step in finding["steps"]:
            self.steps_read += 1
            self.note(f"  - {step['text']}")
            if self.skip:
                self.skip -= 1
                self.note("    skipped, as told")
            elif within(15, functools.partial(self.is_allowed, step["text"])):
                self.take(step)
            else:
                self.note("    put off: its condition is not met")
                self.put_off.append(step)
            if "read this alert again" in step["text"] and self.has_changed(finding):
                self.note("    the steps have changed")
                return self.follow_other(finding["check"])

    def has_changed(self, finding: Json) -> bool:
        return within(6, lambda: finding["steps"] not in [other["steps"] for other in self.findings()])

    def catch_up(self) -> None:
        for step in [step for step in self.put_off if self.is_allowed(step["text"])]:
            self.put_off.remove(step)
            self.note(f"  - now: {step['text']}")
            self.take(step)

    def is_allowed(self, text: str) -> bool:
        scene = self.scene
        if match := re.search(rf"when {NAMES} serves the slots", text):
            return all(scene.own_slots(node) for node in self.named(match[1]))
        if match := re.search(rf"not while {NAMES} (?:runs as|is still) a replica and has keys", text):
            return not any(
                scene.replies(node) and scene.ask(node, "DBSIZE") and not scene.is_primary(node) for node in self.named(match[1])
            )
        if re.search(r"^Set .* when all slots are covered", text):
            return len(scene.service()[0]) == 3
        if "only if they never had keys" in text:
            return not any(lab.slot(tag) in slots for node, slots in scene.unassigned for tag in lab.TAGS[node.shard])
        return True

    def take(self, step: Json) -> None:
        lines = [line for line in step["commands"] if line.strip() and not line.lstrip().startswith("#")]
        understood = self.by_hand(BEFORE_COMMANDS, step["text"])
        for line in lines:
            if "BACKUP_HOST" in line:
                self.from_copies([line])
            else:
                self.command(line, step["text"])
        understood |= self.by_hand(AFTER_COMMANDS, step["text"])
        if not understood and (step["on_host"] or not lines):
            self.not_understood.append(step["text"])
            self.note("    not understood")
        time.sleep(2)

    def by_hand(self, table: list[tuple[str, str]], text: str) -> bool:
        matches = [(match, verb) for pattern, verb in table if (match := re.search(pattern, text))]
        for match, verb in matches:
            self.note(f"    by hand: {verb} {[node.index for node in self.named(' '.join(match.groups()))]}")
            getattr(self, verb)(" ".join(match.groups()))
        return bool(matches)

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

    def command(self, printed: str, text: str) -> None:
        line = self.fill_in(printed.split("  # ")[0])
        if PLACEHOLDER.search(line):
            if "NEW_HOST" in line:
                self.not_understood.append(text)  # there is no seventh host
            else:
                self.stuck.append(f"placeholder: {line}")
            return
        status, output = self.shell(line)
        failure = FAILURE.search(output)
        if status is None:
            self.stuck.append(f"hangs: {line}")
        elif (
            failure
            and CHANGES.search(line)
            and "--cluster call" not in line
            and not re.search("is harmless|Ignore the reply", text)
        ):
            self.stuck.append(f"fails: {line[:200]} -> {failure[0]}")
        elif (status == 0 or self.was_needed(line)) and not self.has_effect(line):
            if "command again if" in text:
                self.shell(line)
            if "command again if" not in text or not self.has_effect(line):
                self.stuck.append(f"no effect: {line[:300]}")

    def fill_in(self, line: str) -> str:
        """The placeholders that the steps leave to the operator."""
        if "FORMER_HOST" in line:
            if self.saw_the_fault:
                self.stuck.append(f"placeholder: {line[:200]}")
            for node, _ in self.scene.unassigned[:1]:
                line = line.replace("FORMER_HOST", node.ip).replace("FORMER_PORT", str(lab.PORT))
        return line.replace("SAVE_POINTS", repr(self.scene.usual[self.scene.nodes[0]]["save"]))

    def was_needed(self, line: str) -> bool:
        """Whether a promotion that its guard has held back concerns a replica with keys whose primary does not run."""
        nodes = self.named(line) if "CLUSTER FAILOVER" in line else []
        return any(self.scene.in_memory(node) and not self.scene.runs(self.scene.mate(node)) for node in nodes)

    def has_effect(self, line: str) -> bool:
        scene, last = self.scene, line.split("&&")[-1]
        nodes = self.named(" ".join(re.findall(r"-h (\S+)", last)))
        if "CLUSTER FAILOVER" in last:
            return within(12, lambda: all(map(scene.is_primary, nodes)))
        if "BGSAVE" in last:
            saved = "rdb_bgsave_in_progress:0.*rdb_last_bgsave_status:ok"
            return within(5, lambda: all(re.search(saved, scene.ask(node, "INFO", "persistence"), re.S) for node in nodes))
        if setting := re.search(r"--cluster call .* CONFIG SET (\S+) (\S+)", last):
            return all(
                scene.settings(node).get(setting[1]) == setting[2]
                for node in scene.nodes
                if scene.replies(node) and scene.own_slots(node)
            )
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
                    line = line.split("  # ")[0].replace("BACKUP_HOST", BACKUP_IP).replace("BACKUP_PORT", str(lab.PORT))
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
        for node in self.named(names):
            self.scene.revive(node)
        time.sleep(3)

    def start_subject(self, _: str) -> None:
        self.start(str(self.followed[-1]["subject"]["nodes"]))

    def reconnect(self, names: str) -> None:
        """The nodes that the step names, or else that the finding is about, or else all that reply."""
        blocked = {node for node, _ in self.scene.blocked if "the other primaries" not in names or self.scene.is_primary(node)}
        choices = self.named(names), self.named(str(self.followed[-1]["subject"])), filter(self.scene.replies, blocked)
        for node in next(filter(None, map(blocked.intersection, choices)), set[Node]()):
            self.scene.reconnect(node)
        time.sleep(3)

    def free_disk(self, names: str) -> None:
        for node in self.named(names):
            self.scene.free_disk(node)

    def copy_all(self, names: str, pattern: str = "*") -> None:
        for node in self.named(names):
            self.copies.append(self.folder / "copies" / f"copy-{len(self.copies)}-of-node-{node.index}")
            self.scene.copy(node, self.copies[-1], pattern)

    def copy_rdb(self, names: str) -> None:
        self.copy_all(names, "dump.rdb")

    def copy_shard(self, names: str) -> None:
        self.copy_all(" ".join(f"{node.ip} {self.scene.mate(node).ip}" for node in self.named(names)))

    def look_for_aof(self, names: str) -> None:
        self.skip = 2 * any((node.dir / "appendonlydir").exists() for node in self.named(names))

    def restore(self, _: str) -> None:
        self.from_copies(
            [RESTORE.format(ip=node.ip) for node in self.scene.nodes if self.scene.replies(node) and self.scene.own_slots(node)]
        )

    def set_back(self, names: str) -> None:
        for node in self.named(names):
            for name in "repl-diskless-sync", "repl-diskless-sync-max-replicas":
                self.scene.ask(node, "CONFIG", "SET", name, self.scene.usual[node][name])

    def wait(self, _: str) -> None:
        time.sleep(5)

    def read(self, _: str) -> None:
        """Looking changes nothing."""
