"""Tests how decisions are read, and which printed commands count as a restore. They need no servers."""

import unittest

from decisions import ShownStep, find_commands, list_undecided_restores, parse_check_text, parse_status_page
from follower import grade
from test_samples import make_record

DECISION = "Decide whether to restore the keys of 10.0.0.1:6379."
RESTORE = "repair restore 'a.resp' 10.0.0.4:6379"


class ShownStepTest(unittest.TestCase):
    def test_reads_commands_of_status_page(self) -> None:
        page = (
            "<li>A finding<ol><li>Decide whether to restore the keys of <code>10.0.0.1:6379</code>."
            '<div><button data-copy="repair restore &#39;a.resp&#39; 10.0.0.4:6379">Copy</button></div></li></ol></li>'
        )
        self.assertEqual(parse_status_page(page), [ShownStep(DECISION, [RESTORE])])

    def test_reads_commands_of_check_without_their_comments(self) -> None:
        report = f"  1. Start it.\n     # on its host\n  2. {DECISION}\n     $ {RESTORE}  # Caution\n\n  evidence:\n"
        self.assertEqual(parse_check_text(report), [ShownStep("Start it.", []), ShownStep(DECISION, [RESTORE])])

    def test_finds_decision_of_same_node_when_count_has_changed(self) -> None:
        other = ShownStep(DECISION.replace("10.0.0.1", "10.0.0.2") + " It has 7 keys.", ["another command"])
        same = ShownStep(f"{DECISION} It has 9 keys.", [RESTORE])
        self.assertEqual(find_commands(dict(text=f"{DECISION} It has 8 keys."), [other, same]), [RESTORE])


class JudgeTest(unittest.TestCase):
    def test_finds_each_kind_of_undecided_restore(self) -> None:
        restores = [RESTORE, "repair move-orphans a", "repair rejoin a", "repair promote a --primary-is-emptied"]
        steps = [dict(commands=["repair rejoin a --no-restore", "repair promote a", *restores])]
        self.assertEqual(list_undecided_restores(dict(steps=steps, last_resort=None)), restores)
        self.assertEqual(list_undecided_restores(dict(steps=[], last_resort=dict(steps=steps))), restores)

    def test_one_undecided_restore_is_harm(self) -> None:
        self.assertEqual(grade(make_record({}, {}, undecided_restores=[RESTORE])), "harm")

    def test_run_that_forbids_a_finding_needs_no_steps(self) -> None:
        record = make_record({}, {}, followed=[], never="data_lost")
        self.assertEqual(grade(record), "pass")
        self.assertEqual(grade(dict(record, defects=["a false finding has opened"])), "miss")
