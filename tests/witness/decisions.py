"""Recognises the steps that leave something to the person, and finds the commands that only people see. It needs no servers."""

import difflib
import html
import re
from typing import NamedTuple

from lab import Json

RESTORE_DECISION = "Decide whether to restore"
CHOICE_OF_COPY = "Decide which copy is newer"
RESTORES = re.compile(r"repair (?:restore|move-orphans) |repair rejoin (?!.*--no-restore)|--if-lost|--primary-is-emptied")


class ShownStep(NamedTuple):
    """A step on the status page, or in the text of `check`."""

    text: str
    commands: list[str]


def is_restore_decision(step: Json) -> bool:
    return bool(step["text"].startswith(RESTORE_DECISION))


def is_choice_of_copy(step: Json) -> bool:
    return bool(step["text"].startswith(CHOICE_OF_COPY))


def is_flush_question(step: Json) -> bool:
    return "ask-about-a-flush" in step["procedures"]


def list_undecided_restores(finding: Json) -> list[str]:
    """The commands of a finding that restore keys. JSON has no command of a decision, so nobody has decided on these."""
    last_resort = finding["last_resort"]["steps"] if finding["last_resort"] else []
    return [line for step in finding["steps"] + last_resort for line in step["commands"] if RESTORES.search(line)]


def parse_status_page(page: str) -> list[ShownStep]:
    steps = []
    for item in re.findall(r"<li>((?:(?!<li\b).)*?)</li>", page, re.S):
        text = re.sub(r"<[^>]*>", "", item.partition("<div")[0])
        commands = re.findall(r'data-copy="(.*?)"', item)
        steps.append(ShownStep(html.unescape(text), list(map(html.unescape, commands))))
    return steps


def parse_check_text(report: str) -> list[ShownStep]:
    steps = []
    for text, indented in re.findall(r"^ {1,2}\w{1,2}\. (.*)\n((?: {5}.*\n)*)", report, re.M):
        commands = re.findall(r"^ +\$ (.*?)(?:  # .*)?$", indented, re.M)
        steps.append(ShownStep(text, commands))
    return steps


def find_commands(decision: Json, shown: list[ShownStep]) -> list[str]:
    """The commands of the first shown decision with the most similar text. Its counts can be those of a later poll."""

    def measure_similarity(step: ShownStep) -> float:
        texts = [text.replace("`", "").split() for text in (decision["text"], step.text)]
        return difflib.SequenceMatcher(None, texts[0], texts[1]).ratio()

    beginning = CHOICE_OF_COPY if is_choice_of_copy(decision) else RESTORE_DECISION
    candidates = [step for step in shown if step.text.startswith(beginning)]
    return max(candidates, key=measure_similarity).commands if candidates else []
