"""Tests the judge of disturbed operations with made-up records. They need no servers."""

import random
import unittest

from disturbed import judge
from disturbed.scenarios import UNDISTURBED, plan_call
from disturbed.situations import SITUATIONS
from lab import Json
from witness import rows

COMMAND = "redis-cluster-exporter repair restore keys.resp 127.0.0.14:6379 --yes"
WAY_FORWARD = f"Way forward: Restore the keys again.\n  $ {COMMAND}\n"
MISSING = ["500 keys are not served"]


def build_call(status: int | None = 0, **fields: object) -> Json:
    call: Json = dict(line=COMMAND, role="first", status=status, output="", shortfalls=[], has_begun=True, may_have_read=False)
    return call | fields


def judge_run(disturbance: str, *calls: Json, **fields: object) -> list[str]:
    record: Json = dict(void="", lost=0, affected=["127.0.0.11"], misplaced=0, stopped=[], crashes=[], unfinished=[], leftover=[])
    return judge.list_verdicts(record | dict(disturbance=disturbance, calls=list(calls)) | fields)


def judge_loss(output: str) -> list[str]:
    return judge_run("crash", build_call(output=output), lost=1500)


class ResultTest(unittest.TestCase):
    def test_undisturbed_call_must_exit_with_zero(self) -> None:
        self.assertEqual(judge_run(UNDISTURBED, build_call()), ["PASSED"])
        self.assertEqual(judge_run(UNDISTURBED, build_call(1, output="Refused: no")), ["FAILS"])

    def test_exit_zero_without_result_is_false_success(self) -> None:
        for disturbance in UNDISTURBED, "flush", "wrong-node", "together":
            self.assertEqual(judge_run(disturbance, build_call(shortfalls=MISSING)), ["FALSE-SUCCESS"])

    def test_fault_after_last_read_is_void(self) -> None:
        self.assertEqual(judge_run("flush", build_call(shortfalls=MISSING, may_have_read=True)), ["VOID"])

    def test_fault_that_has_not_landed_is_void(self) -> None:
        self.assertEqual(judge_run("crash", build_call(), void="the call ended before its moment"), ["VOID"])
        self.assertEqual(judge.list_verdicts(dict(broken="did not end")), ["VOID"])

    def test_late_fault_does_not_hide_loss(self) -> None:
        self.assertEqual(judge_run("lag-crash", build_call(may_have_read=True), lost=5), ["LOSS"])

    def test_hang_and_panic_fail(self) -> None:
        for status in None, 101:
            self.assertEqual(judge_run("crash", build_call(status, output=WAY_FORWARD)), ["FAILS"])

    def test_wrong_call_may_be_refused_but_must_not_harm(self) -> None:
        self.assertEqual(judge_run("wrong-cluster", build_call(1, has_begun=False)), ["PASSED"])
        self.assertEqual(judge_run("wrong-cluster", build_call(), misplaced=500), ["HARM"])


class CautionTest(unittest.TestCase):
    def test_caution_with_affected_node_or_number_excuses_loss(self) -> None:
        self.assertEqual(judge_loss("Caution: The keys that only 127.0.0.11:6379 has are lost."), ["ANNOUNCED"])
        self.assertEqual(judge_loss("Caution: This would evict 1,500 keys."), ["ANNOUNCED"])

    def test_other_texts_excuse_nothing(self) -> None:
        for output in [
            "",
            "Caution: Keys can be lost.",
            "Note: 127.0.0.11:6379 deletes 1,500 keys.",
            "Caution: 127.0.0.12:6379 deletes its keys.",
            "Caution: 20 keys are deleted.",
            "Caution: Any of the 6,000 keys of 127.0.0.11:6379 that clients have deleted since come back.",
            "Caution: Clients can read outdated values from 127.0.0.11:6379.",
        ]:
            self.assertEqual(judge_loss(output), ["LOSS"], output)


class WayForwardTest(unittest.TestCase):
    def test_reads_only_commands_after_its_line(self) -> None:
        self.assertEqual(judge.find_way_forward(f"  $ {COMMAND} --dry-run\n{WAY_FORWARD}"), [COMMAND])
        self.assertEqual(judge.find_way_forward("Way forward: Nothing must be done."), [])
        self.assertIsNone(judge.find_way_forward("It has failed."))

    def test_failure_after_work_has_begun_needs_way_forward(self) -> None:
        self.assertEqual(judge_run("crash", build_call(1), unfinished=MISSING), ["NO-WAY-FORWARD"])

    def test_way_forward_must_finish_work(self) -> None:
        failed, forward = build_call(1, output=WAY_FORWARD), build_call(role="forward")
        self.assertEqual(judge_run("crash", failed, forward), ["PASSED"])
        self.assertEqual(judge_run("crash", failed, forward, unfinished=MISSING), ["UNFINISHED"])
        self.assertEqual(judge_run("crash", failed, forward, leftover=["a hold"]), ["UNFINISHED"])
        self.assertEqual(judge_run("crash", failed, build_call(1, role="forward")), ["UNFINISHED"])

    def test_empty_way_forward_does_not_excuse_open_work(self) -> None:
        failed = build_call(1, output="Way forward: Nothing can be done.")
        self.assertEqual(judge_run("flush", failed), ["PASSED"])
        self.assertEqual(judge_run("flush", failed, unfinished=MISSING), ["UNFINISHED"])

    def test_two_people_must_finish_work_together(self) -> None:
        refused = build_call(1, role="second", has_begun=False)
        self.assertEqual(judge_run("together", build_call(), refused), ["PASSED"])
        self.assertEqual(judge_run("together", build_call(), refused, unfinished=MISSING), ["UNFINISHED"])


class ObstacleTest(unittest.TestCase):
    def test_impossible_call_must_be_refused(self) -> None:
        verdicts = [judge_run("impossible", build_call(status, has_begun=False)) for status in (1, 0, 4, None)]
        self.assertEqual(verdicts, [["PASSED"], ["FALSE-SUCCESS"], ["FAILS"], ["FAILS"]])

    def test_second_call_must_finish_after_signal(self) -> None:
        self.assertEqual(judge_run("SIGINT", build_call(1), build_call(role="forward")), ["PASSED"])
        self.assertEqual(judge_run("SIGINT", build_call(1), build_call(1, role="forward")), ["UNFINISHED"])


class SuiteTest(unittest.TestCase):
    def test_each_situation_has_an_undisturbed_scenario(self) -> None:
        suite = rows("operations.txt", "|") + rows("obstacles.txt", "|")
        plans = [plan_call(random.Random(seed), number, suite) for number in range(len(suite)) for seed in range(10)]
        self.assertEqual({plan["situation"] for plan in plans if plan["disturbance"] == UNDISTURBED}, set(SITUATIONS))
