"""A literal, tired operator: does what the keys of the steps ask for, and thinks no further.

It follows `action`, `nodes`, `commands` and `must_succeed`. It ends a list when a step that must succeed fails. It runs no
command that is a choice, except a restore that the scenario wants, and the promotion of a replica with the newer files.
For BACKUP_HOST, it starts a temporary server from the newest
copy of each shard. For NEW_HOST, it starts an empty server. It has no backup unless the scenario makes one.
A scenario can give it answers for other placeholders, and deeds for steps that it would not understand.
"""

import json
import re
import time
from pathlib import Path

import lab
from calls import Call
from decisions import find_commands, is_choice_of_copy, is_flush_question, is_restore_decision, list_undecided_restores
from exporter import findings, list_open, name_of, read_shown_steps
from lab import Json, Node
from markers import markers_in, markers_loaded_from, markers_saved_in, slot_of
from samples import read_directory, read_values
from scripted_testbed import ScriptedTestbed
from terminal import BACKUP_IP, Terminal
from testbed import within

# A variable of the shell, such as `${REDISCLI_AUTH}`, is no placeholder.
PLACEHOLDER = re.compile(r"(?<![${])\b(?:[A-Z]+_[A-Z_]+|HOST|PORT|FILE|SEED|SETTING|VALUE|FOREIGN|(?<!CLUSTER )SLOTS)\b")

# What is done by hand: the action of a step, and a method that gets its nodes. Other actions are not understood.
ACTIONS = {
    "copy_data_directory": "copy_all",
    "copy_rdb_file": "copy_rdb",
    "end_child_process": "read",  # the commands of the step end it
    "find_volume": "read",
    "inspect": "read",
    "keep_stopped": "keep_stopped",
    "reconnect": "reconnect",
    "repair_disk": "free_disk",
    "restart": "restart",
    "resume": "resume",
    "resume_or_start": "start",
    "save_on_host": "save_on_host",
    "start": "start",
    "start_temporary_server": "read",  # the commands of the step start it
    "start_with_old_volume": "miss_volume",
}
# The same for steps with neither an action nor a command: a pattern in the text, and a method that gets its groups.
PATTERNS = [
    (r"^Follow (?:the steps of `)?(\w+)", "follow_other"),
    (r"^Read the alerts again when the nodes are back, and follow (\w+)", "follow_other"),
    (r"^Wait ", "wait"),
    (r"^(?:Read|Look|Check|Find|Confirm|Decide|Test|Leave|Keep)\b", "read"),
]
# A condition in a text that the operator heeds, besides the questions of decisions.py.
NEVER_HAD_KEYS = "only if they never had keys"
NEEDS_OWN_FILE = "Way forward: The RDB file of a server has all its keys."
KEPT_HOLD = "stays, because these absent nodes may need it"


class Operator:
    def __init__(self, testbed: ScriptedTestbed, binary: str, wants_restore: bool) -> None:
        self.wants_restore = wants_restore
        self.testbed, self.terminal = testbed, Terminal(testbed, binary)
        self.note = self.terminal.note
        self.also_follows = ""  # a check whose findings are followed even as P3
        self.followed: list[Json] = []
        self.refused: list[str] = []  # printed commands that have failed
        self.announced: list[str] = []  # the same, if the step has announced the failure, or a host is dead
        self.stuck: list[str] = []
        self.dead_ends: list[str] = []
        self.not_understood: list[str] = []
        self.needless_last_resorts: list[str] = []
        self.undecided_restores: set[str] = set()  # printed commands, even if they were not run
        self.covered: set[str] = set()  # the procedures of the steps, and the operations that have succeeded
        self.copies = list(testbed.backups)  # directories with the files of a server
        self.unsaved: set[str] = set()  # files that `repair save` has not written, because its node is dead
        self.older: set[str] = set()  # files that `repair rejoin` has reported as older copies
        self.new_server: Node | None = None
        self.steps = self.commands = 0
        self.obstacle = ""  # what the present list has asked for that nobody can do
        self.not_promoted: set[Node] = set()  # replicas whose primary has the newer copy
        self.has_declined_restore = False

    def markers_in_copies(self) -> set[str]:
        return set[str]().union(*map(markers_in, self.copies), *map(markers_saved_in, self.terminal.list_named_files()))

    def read_saved_samples(self) -> set[tuple[str, str]]:
        in_files = {item for file in self.terminal.list_named_files() for item in read_values([file]).items()}
        return in_files.union(*map(read_directory, self.copies))

    # Findings

    def work(self, rounds: int) -> int:
        """Returns the number of rounds that are left."""
        for done in range(rounds):
            self.note(f"open: {', '.join(list_open())}")
            if not (finding := self.choose()):
                return rounds - done
            self.follow(finding)
            time.sleep(4)  # two polls
            within(6, lambda: self.testbed.is_settled() and not self.choose())
        return 0

    def choose(self, check: str = "") -> Json | None:
        """The most urgent finding with steps that were not followed yet. If there is none, a P1 gets another try."""
        open_findings = findings()
        self.undecided_restores.update(*map(list_undecided_restores, open_findings))

        done = [finding["steps"] for finding in self.followed]
        due = [
            f
            for f in open_findings
            if (f["severity"] != "P3" or f["check"] == self.also_follows)
            and f["steps"]
            and check in ("", f["check"])
            and (f["steps"] not in done or (f["severity"] == "P1" and not check))
        ]
        return min(due, key=lambda finding: (finding["steps"] in done, finding["severity"]), default=None)

    def follow(self, finding: Json) -> None:
        """Follows the steps. The last resort is taken only if a host or a volume is gone, and the finding stays open."""

        def find_again() -> Json | None:
            return next((f for f in findings() if (f["check"], f["subject"]) == (finding["check"], finding["subject"])), None)

        self.obstacle = ""
        self.go_through(finding)
        obstacle, self.obstacle = self.obstacle, ""
        lost = self.testbed.gone | self.testbed.without_volume
        if not (obstacle or lost) or within(6, lambda: not find_again()) or not (now := find_again()):
            return
        is_same = now["situation"] == finding["situation"]
        is_about_lost_node = not lost.isdisjoint(self.testbed.named(json.dumps([now["subject"], now["last_resort"]])))
        if now["last_resort"] and (obstacle or (is_same and is_about_lost_node)):
            self.take_last_resort(now)
        elif obstacle and is_same:
            dead_end = f"dead end: {obstacle}, and {name_of(now)} has no last resort"
            (self.stuck if now["severity"] == "P1" else self.dead_ends).append(dead_end)

    def take_last_resort(self, finding: Json) -> None:
        testbed, resort = self.testbed, finding["last_resort"]
        lost = testbed.gone | testbed.without_volume
        given_up = {n for s in resort["steps"] if s["action"] == "keep_stopped" for n in testbed.named(" ".join(s["nodes"]))}
        given_up |= {n for s in resort["steps"] for line in s["commands"] for n in self.terminal.read(line).list_given_up()}
        if given_up - lost or not lost:
            nodes = sorted(node.index for node in given_up - lost)
            self.needless_last_resorts.append(f"needless last resort of {name_of(finding)}: nodes {nodes} are not gone")
        self.go_through(dict(finding, summary=resort["text"], steps=resort["steps"], is_last_resort=True))

    def go_through(self, finding: Json) -> None:
        self.followed.append(finding)
        self.note(
            f"{finding['severity']} {name_of(finding)}{', last resort' * ('is_last_resort' in finding)}: {finding['summary']}"
        )
        self.undecided_restores.update(list_undecided_restores(finding))

        has_ended = False
        for step in self.add_wanted_restores(finding):
            if has_ended:
                self.note(f"  (not reached) {step['text']}")
            else:
                has_ended = not self.take(step)

    def add_wanted_restores(self, finding: Json) -> list[Json]:
        """The steps of a finding. If the person wants a restore, each decision on it gets the commands that people see."""
        steps: list[Json] = finding["steps"]
        if not self.wants_restore:
            return steps

        shown = read_shown_steps()
        if "is_last_resort" in finding:
            shown.reverse()  # the usual steps come first, and can have a decision with the same text
        return [dict(step, commands=find_commands(step, shown)) if is_restore_decision(step) else step for step in steps]

    # Steps

    def take(self, step: Json) -> bool:
        """Follows a step, and returns whether it lets the operator go on with the next one."""
        self.steps += 1
        self.covered.update(step["procedures"])
        self.note(f"  - {step['text']}")
        if NEVER_HAD_KEYS in step["text"] and self.testbed.unassigned:
            self.note("    left out: the slots had keys")
            return True

        if is_restore_decision(step):
            self.decide_on_restore(step)
            return True

        if is_choice_of_copy(step):
            self.choose_copies(step)
            return True

        if any(map(self.promotes_older_copy, step["commands"])):
            self.note("    left out: the primary has the newer copy")
            return True

        if is_flush_question(step) and self.testbed.flushed_on_purpose:
            self.note("    the flush was intended")
            return False

        if self.testbed.last_step and re.match(self.testbed.last_step, step["text"]):
            self.note("    the person stops here, as an earlier step has asked")
            return False

        deeds = self.testbed.take_deeds(step)
        self.testbed.perform(deeds)
        is_understood = self.by_hand(step) or bool(deeds)
        if not is_understood and (step["on_host"] or not step["commands"]):
            self.not_understood.append(step["text"])
            self.note("    not understood")
        self.commands += len(step["commands"])
        results = [self.fill_in_and_run(line, step) for line in step["commands"]]
        time.sleep(2)
        return all(results) or not step["must_succeed"]

    def decide_on_restore(self, step: Json) -> None:
        self.note(f"    decision: {'yes' if self.wants_restore else 'no'}")
        if not self.wants_restore:
            self.has_declined_restore = True
        elif not step["commands"]:
            self.stuck.append(f"a decision shows no command: {step['text']}")
        else:
            self.commands += len(step["commands"])
            for line in step["commands"]:
                if not self.older.isdisjoint(line.split()):
                    self.note(f"    left out, because the copy is older: {line}")
                    continue
                self.fill_in_and_run(f"{line} --yes", step)  # a person would answer on the terminal
        time.sleep(2)

    def choose_copies(self, step: Json) -> None:
        """Compares the times of both copies in each shard. The step names first the primaries, and then their replicas."""
        testbed = self.testbed
        primary_names, replica_names = step["text"].split(". ")[0].split(", or the ")
        promotions = [self.terminal.read(f"{line} --yes") for line in find_commands(step, read_shown_steps())]

        for primary in self.within_reach(primary_names):
            for replica in [node for node in self.within_reach(replica_names) if node.shard == primary.shard]:
                is_primary_newer = testbed.find_time_of_copy(primary) >= testbed.find_time_of_copy(replica)
                self.note(f"    decision: node {primary.index if is_primary_newer else replica.index} has the newer copy")

                if is_primary_newer and not promotions:
                    self.not_promoted.add(replica)
                    self.start(primary.ip)
                if promotions and not is_primary_newer:
                    self.start(replica.ip)
                    for call in [part for it in promotions for part in it.parts or [it] if replica in part.nodes]:
                        self.run(call, step)
        time.sleep(2)

    def promotes_older_copy(self, line: str) -> bool:
        return "repair promote" in line and not self.not_promoted.isdisjoint(self.testbed.named(line.partition("--replaces")[0]))

    def by_hand(self, step: Json) -> bool:
        if any("NEW_HOST" in line for line in step["commands"]):
            return True  # the command starts the new server
        if step["action"]:
            verbs = [(" ".join(step["nodes"]), verb) for action, verb in ACTIONS.items() if action == step["action"]]
        else:
            matches = [(re.search(pattern, step["text"]), verb) for pattern, verb in PATTERNS]
            verbs = [(" ".join(match.groups()), verb) for match, verb in matches if match and not step["commands"]]
        for names, verb in verbs:
            nodes = self.testbed.named(names)
            self.note(f"    by hand: {verb} {[node.index for node in nodes]}")
            if verb not in ("stop", "keep_stopped"):
                self.notice_dead_hosts(nodes)
            getattr(self, verb)(names)
        return bool(verbs)

    def notice_dead_hosts(self, nodes: list[Node]) -> None:
        for node in self.testbed.gone.intersection(nodes):
            self.obstacle = f"the host of node {node.index} is dead"
            self.note(f"    {self.obstacle}")

    def fill_in_and_run(self, line: str, step: Json) -> bool:
        line = self.testbed.fill_in(line)
        if "BACKUP_HOST" in line:
            return self.restore_copies(line.replace("BACKUP_HOST", BACKUP_IP).replace("BACKUP_PORT", str(lab.PORT)), step)
        if "cut-aof FILE" in line and self.copies:
            line = line.replace("FILE", str(self.copies[-1] / "appendonlydir"))
        if "NEW_HOST" in line:
            if re.search("add-node|repair meet", line) or not self.new_server:  # other commands mean the latest new server
                self.new_server = self.testbed.add_server()
            line = line.replace("NEW_HOST", self.new_server.ip).replace("NEW_PORT", str(lab.PORT))
        return self.run(self.terminal.read(line), step)

    def run(self, call: Call, step: Json) -> bool:
        """Runs a command, and returns whether it has succeeded."""
        if PLACEHOLDER.search(call.line.split(" #")[0]):
            self.stuck.append(f"placeholder: {call.line}")
            return False
        self.testbed.audit()  # a rescue hides the loss that was its reason
        status, output = self.terminal.run(call)
        if status and call.operation == "rejoin" and NEEDS_OWN_FILE in output:
            self.announced.append(call.line[:300])
            return self.save_hidden_keys(output.split(NEEDS_OWN_FILE, 1)[1], step)
        self.older.update(re.findall(r"(\S+) is an older copy", output))
        for part, its_status in call.list_results(status, output):
            lacks_file = bool(its_status) and part.operation == "restore" and part.arguments[0] in self.unsaved
            # One `rejoin --each` keeps the hold of a shard while it misses a node of that shard.
            waits_for_dead_node = part.operation == "rejoin" and call.needs_dead_node() and KEPT_HOLD in output
            if its_status and waits_for_dead_node:
                self.announced.append(part.line[:300])
            elif not lacks_file:
                self.judge_call(part, its_status, output, step["must_succeed"])
            if its_status and part.needs_dead_node():
                self.notice_dead_hosts(part.nodes)
                self.unsaved.update(part.arguments[1:] if part.operation == "save" else [])
        if status == 0 and call.operation:
            self.covered.add(call.operation)
        if status == 0 and call.operation == "restore":
            self.covered.add("restore-from-copy" if BACKUP_IP in call.line else "restore-from-file")
        return status == 0

    def save_hidden_keys(self, way_forward: str, step: Json) -> bool:
        """Follows what `rejoin` prints for keys that no client can read. No poll shows them before their node is back."""
        for line in re.findall(r"\$ (.*)", way_forward):
            call = self.terminal.read(line)
            if not self.run(call, step):
                return False
            if call.operation == "save":
                self.copy_rdb(call.arguments[0])
        return True

    def judge_call(self, call: Call, status: int | None, output: str, must_succeed: bool) -> None:
        problem = call.find_problem(status, output, must_succeed)
        text = f"{problem}: {call.line[:300]} -> {output.strip()[-300:]!r}"

        if problem and status:
            self.refused.append(text)
        elif problem:
            self.stuck.append(text)
        elif status and call.operation:
            self.announced.append(call.line[:300])

    def restore_copies(self, line: str, step: Json) -> bool:
        """Runs a command with a temporary server for one RDB file or AOF of each shard: the newest, which has most markers."""
        newest: dict[int, tuple[Path, str]] = {}
        files = [(markers_loaded_from(copy, is_aof=aof == "yes"), copy, aof) for copy in self.copies for aof in ("no", "yes")]
        for markers, copy, aof in sorted(files, key=lambda file: len(file[0])):
            slots = set(map(slot_of, markers))
            newest |= {shard: (copy, aof) for shard, its_slots in enumerate(lab.SLOTS) if not slots.isdisjoint(its_slots)}
        results = []
        for copy, aof in dict.fromkeys(newest.values()):
            if self.is_needed(copy, aof):
                self.note(f"    temporary server for {copy.name}, appendonly {aof}")
                with self.terminal.serve_copy(copy, aof):
                    results.append(self.run(self.terminal.read(line), step))
        self.commands += len(results[1:])
        return all(results)

    def is_needed(self, copy: Path, aof: str) -> bool:
        """The person restores a copy only while clients miss some of its markers."""
        return not markers_loaded_from(copy, is_aof=aof == "yes") <= self.testbed.with_their_owner()

    # By hand

    def within_reach(self, names: str) -> list[Node]:
        """Without names, a step means all stopped servers."""
        nodes = self.testbed.named(names) if names else [node for node in self.testbed.nodes if not self.testbed.runs(node)]
        return [node for node in nodes if node not in self.testbed.gone]

    def follow_other(self, check: str) -> None:
        if finding := self.choose(check):
            self.follow(finding)

    def stop(self, names: str) -> None:
        for node in self.testbed.named(names):
            self.testbed.stop(node)

    def keep_stopped(self, names: str) -> None:
        self.stop(names)
        self.testbed.kept_stopped.update(self.testbed.named(names))

    def start(self, names: str) -> None:
        for node in (nodes := self.within_reach(names)):
            self.testbed.revive(node)
        time.sleep(3 * bool(nodes))

    def restart(self, names: str) -> None:
        self.stop(names)
        self.start(names)

    def resume(self, names: str) -> None:
        for node in (nodes := self.within_reach(names)):
            self.testbed.resume(node)
        time.sleep(3 * bool(nodes))

    def miss_volume(self, _: str) -> None:
        """No fault keeps an old volume anywhere."""
        self.obstacle = "there is no old volume"

    def save_on_host(self, names: str) -> None:
        for node in self.within_reach(names):
            if self.testbed.ask(node, "DBSIZE") and self.testbed.ask(node, "BGSAVE"):
                self.copy_rdb(node.ip)

    def reconnect(self, names: str) -> None:
        """The nodes that the step names, or else that the finding is about, or else all that reply."""
        testbed = self.testbed
        blocked = {node for node, _ in testbed.blocked} - testbed.gone
        choices = testbed.named(names), testbed.named(str(self.followed[-1]["subject"])), filter(testbed.replies, blocked)
        for node in next(filter(None, map(blocked.intersection, choices)), set[Node]()):
            testbed.reconnect(node)
        time.sleep(3)

    def free_disk(self, names: str) -> None:
        for node in self.testbed.named(names):
            self.testbed.free_disk(node)

    def copy_all(self, names: str, pattern: str = "*") -> None:
        for node in self.within_reach(names):
            self.copies.append(self.testbed.folder / "copies" / f"copy-{len(self.copies)}-of-node-{node.index}")
            self.testbed.copy(node, self.copies[-1], pattern)

    def copy_rdb(self, names: str) -> None:
        self.copy_all(names, "dump.rdb")

    def wait(self, _: str) -> None:
        time.sleep(5)

    def read(self, _: str) -> None:
        """Looking changes nothing."""
