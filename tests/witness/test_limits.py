"""Tests when a tool fails. They need no servers."""

import unittest

import judge
from lab import Json
from limits import Tally


def make_run(before: float = 0, after: float = 0, stalled: float = 0, has_alert: bool = False, name: str = "pause") -> Json:
    """A run of `witness` with these shares of failed requests."""
    first, last = (dict(shards=[dict(failed=it, bad_seconds=9, slow=0)], stalled=0, labels=[]) for it in (before, after))
    alerts = [dict(at=30, subjects=[], labels=dict(priority="P1", check="slots_uncovered"))] * has_alert
    return dict(
        before=dict(first, stalled=stalled), after=last, end=last, alerts=alerts, operations=[dict(name=name, targets=[0])]
    )


def list_failures(*runs: Json) -> list[str]:
    return judge.count_results(list(runs)).list_failures(5)


class LimitTest(unittest.TestCase):
    def test_fails_without_runs(self) -> None:
        self.assertEqual(list_failures(), ["no run was judged"])

    def test_fails_when_more_than_a_fifth_is_void(self) -> None:
        self.assertFalse(Tally(10, broken=0, void=2, harm=0, misses={}).list_failures(5))
        self.assertTrue(Tally(10, broken=0, void=3, harm=0, misses={}).list_failures(5))

    def test_one_harm_fails_with_any_limit(self) -> None:
        self.assertEqual(Tally(200, broken=0, void=0, harm=1, misses={}).list_failures(100), ["harm in 1 of 200 runs"])

    def test_one_refused_command_fails_with_any_limit(self) -> None:
        tally = Tally(200, broken=0, void=0, harm=0, misses={}, refused=1)

        self.assertEqual(tally.list_failures(100), ["a printed command was refused in 1 of 200 runs"])

    def test_fails_only_above_limit_of_missed_alerts(self) -> None:
        missed, told = make_run(after=1), make_run(after=1, has_alert=True)
        self.assertEqual(list_failures(missed, *[told] * 19), [])
        self.assertEqual(list_failures(missed, *[told] * 18, make_run()), ["missed alerts in 1 of 19 runs, more than 5 %"])

    def test_fails_above_limit_of_false_alerts(self) -> None:
        self.assertEqual(list_failures(make_run(has_alert=True), make_run()), ["false alerts in 1 of 2 runs, more than 5 %"])

    def test_invisible_fault_is_no_miss(self) -> None:
        self.assertEqual(list_failures(make_run(after=1, name=judge.INVISIBLE), make_run()), [])

    def test_failures_before_operations_are_harm_unless_machine_stalled(self) -> None:
        self.assertEqual(list_failures(make_run(before=1)), ["harm in 1 of 1 runs"])
        self.assertEqual(judge.outcome(make_run(before=1, stalled=0.5)), "void")
