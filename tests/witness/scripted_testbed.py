"""A testbed whose scenario also tells what only a person knows or can do, and what must be true after the steps."""

import re
import shlex
import time
from pathlib import Path
from typing import NamedTuple

import redis

import lab
from exporter import list_findings, start_exporter
from host_testbed import HostTestbed
from lab import Json, Node
from shape import Shape
from testbed import within

SWEEP_INTERVAL = "3s"  # so that a run need not wait for the counts of keys
LIMIT = re.compile(r".*_(?:seconds|bytes|ratio)")


class Deed(NamedTuple):
    """What the person does on a node at the first step that has this action, or this pattern in its text."""

    pattern: str
    node: Node
    words: tuple[str, ...]


class Proof(NamedTuple):
    """A text that the reply of a node to a command must contain."""

    node: Node
    text: str
    command: tuple[str, ...]


class ScriptedTestbed(HostTestbed):
    def __init__(self, binary: str, folder: Path, plan: Json, samples: int) -> None:
        self.binary, self.plan = binary, plan
        self.exporter_settings = dict(limits={key: value for key, value in plan.items() if LIMIT.fullmatch(key)})
        self.answers: dict[str, str] = {}  # by the part of a command that they replace
        self.deeds: list[Deed] = []
        self.last_deeds: list[Deed] = []
        self.last_step = ""  # a pattern in the text of the step at which the person stops
        self.proofs: list[Proof] = []
        self.due_outputs: list[str] = []
        super().__init__(folder, plan["server"], plan["persistence"], Shape(**plan["shape"]), samples)

    def is_finding_open(self) -> bool:
        return bool(list_findings(self.plan["finding"]))

    def read_reply(self, node: Node, command: tuple[str, ...]) -> str:
        try:
            return str(node(*command))
        except redis.RedisError as error:
            return str(error)

    # The faults

    def do_watch(self, node: Node) -> None:
        """Starts the exporter, and lets it poll three times. The steps may go back to the settings of this moment."""
        for member in self.nodes:
            self.excuse_settings(member)

        interval = self.plan.get("interval", "2s")
        poll = dict(interval=interval, slow_interval=interval, sweep_interval=SWEEP_INTERVAL)
        start_exporter(self.binary, self, self.exporter_settings, poll)
        time.sleep(5)

    def do_until(self, node: Node, text: str, *command: str) -> None:
        lab.until(lambda: text in self.read_reply(node, command))

    def do_until_closed(self, node: Node) -> None:
        """Waits until the check has no finding, in any situation."""
        check, _, _ = self.plan["finding"].partition("/")
        lab.until(lambda: not list_findings(check), self.plan["patience"])

    def do_flood(self, node: Node, *command: str) -> None:
        """Sends the command with a value of 1 MB, ten times a second, until the finding opens."""

        def send() -> bool:
            for _ in range(10):
                self.read_reply(node, (*command, "x" * 1_000_000))
            return self.is_finding_open()

        within(40, send)

    # What the person knows

    def do_answer(self, node: Node, placeholder: str, value: str) -> None:
        self.answers[placeholder] = value

    def do_look_up(self, node: Node, placeholder: str, pattern: str, *command: str) -> None:
        """The answer is the group of a pattern in the reply to a command."""
        self.answers[placeholder] = re.findall(pattern, node(*command))[0]

    def do_stop_child(self, node: Node) -> None:
        self.answers["PID"] = str(self.stop_child(node))

    def do_code(self, node: Node, code: str = lab.LIBRARY) -> None:
        """The person has this code in a file, for a command with `-x`."""
        (self.folder / "code").write_text(code)
        self.answers[" -x "] = f" -x <{self.folder}/code "

    def fill_in(self, line: str) -> str:
        for placeholder, value in self.answers.items():
            line = line.replace(placeholder, value)
        return line

    # What the person does

    def do_on(self, node: Node, pattern: str, *words: str) -> None:
        self.deeds.append(Deed(pattern, node, words))

    def do_afterwards(self, node: Node, *words: str) -> None:
        self.last_deeds.append(Deed("", node, words))

    def do_stop_at(self, node: Node, pattern: str) -> None:
        self.last_step = pattern

    def take_deeds(self, step: Json) -> list[Deed]:
        """Removes the deeds that belong to a step, and returns them."""
        due = [deed for deed in self.deeds if deed.pattern == step["action"] or re.match(deed.pattern, step["text"])]
        self.deeds = [deed for deed in self.deeds if deed not in due]
        return due

    def perform(self, deeds: list[Deed]) -> None:
        for deed in deeds:
            self.apply([shlex.join(deed.words)], [deed.node.index])

    # After the steps

    def do_expect(self, node: Node, text: str, *command: str) -> None:
        self.proofs.append(Proof(node, text, command))

    def do_prints(self, node: Node, text: str) -> None:
        self.due_outputs.append(text)

    def holds(self, proof: Proof) -> bool:
        return within(20, lambda: proof.text in self.read_reply(proof.node, proof.command))

    def list_unmet(self, transcript: str) -> list[str]:
        unmet = [f"no step is {deed.pattern}" for deed in self.deeds]
        unmet += [f"no command has printed {text}" for text in self.due_outputs if text not in transcript]
        for proof in self.proofs:
            if not self.holds(proof):
                unmet.append(f"node {proof.node.index} has no {proof.text} in its reply to {' '.join(proof.command)}")
        return unmet
