"""Tests how samples are found in files, and how a run is compared with its control. They need no servers."""

import tempfile
import unittest
from pathlib import Path

from follower import count_results, grade, has_plain_action
from lab import Json
from outcome import verdicts
from samples import compare_with_control, find_wrong_keys, read_directory, read_values

A, B, C = "{t1}sm00001", "{t1}sm00002", "{t1}mk00003"
BACK = "deleted and back"


def pack(*words: str) -> str:
    return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)


def pack_restore(key: str, value: str) -> str:
    return pack("RESTORE", key, "0", f"\0\1{value}\n\0checksum", "ABSTTL")


def make_record(steps: dict[str, str], control: dict[str, str], **changes: object) -> Json:
    """A run with nothing wrong but these keys."""
    run: Json = dict(positions=dict.fromkeys([A, B, C], "y 0y 3x"), lost=0, unsaved=[], crashes=[], stopped=[])
    record = dict(run, suite="copies", followed=["P1 split_brain"], stuck=[], leftover=[], defects=[])
    return dict(record, wrong=steps, control=dict(run, wrong=control)) | changes


class FileTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def write(self, name: str, text: str) -> Path:
        file = self.folder / name
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(text.encode("latin-1"))
        return file

    def test_reads_values_of_rdb_file(self) -> None:
        self.write("dump.rdb", f"REDIS0010\0\x0b{A}\1y\0\x0b{C}\1x\xff")
        self.assertEqual(read_directory(self.folder), {(A, "y"), (C, "x")})

    def test_applies_commands_of_aof_to_its_base(self) -> None:
        self.write("appendonlydir/a.1.base.rdb", f"\0\x0b{A}\1x\0\x0b{B}\1x")
        self.write("appendonlydir/a.1.incr.aof", pack("SET", A, "y", "XX") + pack("DEL", B) + pack_restore(C, "x"))
        self.assertEqual(read_directory(self.folder), {(A, "y"), (C, "x")})

    def test_ignores_saved_key_whose_value_is_cut_off(self) -> None:
        file = self.write("keys.resp", pack_restore(A, "y") + pack_restore(B, "y")[:-18])
        self.assertEqual(read_values([file]), {A: "y"})


class ControlTest(unittest.TestCase):
    def test_finds_three_kinds_of_wrong_keys(self) -> None:
        wrong = find_wrong_keys({A: "y", B: None, C: "x", "kept": "y", "deleted": None}, {A: "x", B: "x", "kept": "y"})
        self.assertEqual(wrong, {A: "outdated", B: BACK, C: "missing"})

    def test_rescue_is_harm_when_it_brings_back_more_keys(self) -> None:
        record = make_record({A: BACK, B: BACK}, {C: "missing"})
        comparison = compare_with_control(record)
        assert comparison
        self.assertEqual(comparison.describe(), "wrong keys of 3: steps 2 (2 deleted and back), control 1 (1 missing)")
        self.assertEqual(count_results([record]).harm, 1)

    def test_passes_with_as_many_wrong_keys_as_control(self) -> None:
        self.assertEqual(grade(make_record({A: BACK}, {C: "missing"})), "pass")

    def test_write_that_only_control_has_lost_excuses_nothing(self) -> None:
        self.assertEqual(grade(make_record({A: BACK}, {C: "missing"}, positions={A: "y 0y 3x"})), "harm")

    def test_is_undecided_when_wrong_key_had_another_position(self) -> None:
        record = make_record({A: "outdated"}, {}, positions={A: "y 0x 3x"})
        self.assertEqual((verdicts(record), grade(record)), (["REPAIRED", "UNDECIDED"], "miss"))

    def test_broken_control_fails_run(self) -> None:
        record = make_record({}, {}) | dict(control=dict(broken="did not end"))
        self.assertEqual(count_results([record]).list_failures(5), ["1 of 1 runs broke"])

    def test_unsaved_write_is_harm_even_if_control_loses_it(self) -> None:
        self.assertEqual(grade(make_record({A: "outdated"}, {A: "outdated"}, unsaved=[A])), "harm")

    def test_one_miss_fails_strict_suite_with_any_limit(self) -> None:
        miss = make_record({}, {}, defects=["no finding"])
        self.assertFalse(count_results([miss]).list_failures(100))
        self.assertTrue(count_results([dict(miss, suite="regressions")]).list_failures(100))

    def test_run_without_steps_is_miss_only_if_cluster_needed_them(self) -> None:
        self.assertEqual(grade(make_record({}, {}, followed=[])), "void")
        self.assertEqual(grade(make_record({}, {}, followed=[], defects=["only the shards [0] are served"])), "miss")

    def test_dead_host_has_no_plain_action(self) -> None:
        self.assertFalse(has_plain_action(dict(operations=[dict(steps=["down dead", "write"])])))
        self.assertTrue(has_plain_action(dict(operations=[dict(steps=["down dead", "at mate down kill"])])))
