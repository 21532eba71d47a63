"""Tests the ledger and its rule with made-up requests. They need no servers."""

import unittest

from ledger import Ledger, Value, add_up, list_needless_revivals


class LedgerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.ledger = Ledger()
        self.write("kept", "1")
        self.write("deleted", "2")
        self.write("deleted", None)

    def write(self, key: str, value: Value, shard: int = 0) -> None:
        self.ledger.begin(key, shard, value)
        self.ledger.finish(key, is_applied=True)

    def write_without_reply(self, key: str, value: Value) -> None:
        self.ledger.begin(key, 0, value)
        self.ledger.abandon(key)

    def audit(self, **found: Value) -> dict[str, int]:
        """The counts that are not zero."""
        self.ledger.audit(self.ledger.copy_entries(), found)
        return {title: count for title, count in add_up(self.ledger.count(2)).items() if count}

    def is_violated(self) -> bool:
        return bool(list_needless_revivals(self.ledger.count(2)))

    def test_finds_nothing_when_owner_has_all_writes(self) -> None:
        self.assertEqual(self.audit(kept="1", deleted=None), {})

    def test_counts_missing_key_once(self) -> None:
        self.audit(kept=None)
        self.assertEqual(self.audit(kept=None), {"lost writes": 1})

    def test_counts_old_value(self) -> None:
        self.write("kept", "3")
        self.assertEqual(self.audit(kept="1"), {"old values": 1})

    def test_forbids_revival_when_no_write_was_lost(self) -> None:
        self.assertEqual(self.audit(kept="1", deleted="2"), {"deleted keys back": 1})
        self.assertTrue(self.is_violated())

    def test_allows_revival_when_rescue_has_restored_lost_write(self) -> None:
        self.audit(kept=None, deleted=None)
        self.audit(kept="1", deleted="2")
        self.assertFalse(self.is_violated())

    def test_forbids_revival_when_only_another_shard_has_lost_a_write(self) -> None:
        self.write("elsewhere", "3", shard=1)
        self.audit(elsewhere=None, deleted="2")
        self.assertTrue(self.is_violated())

    def test_accepts_both_states_after_request_without_reply(self) -> None:
        self.write_without_reply("kept", None)
        self.assertEqual(self.audit(kept=None), {})
        self.assertEqual(self.audit(kept="1"), {"unknown outcomes": 1})
        self.assertEqual(self.ledger.list_existing(0), [])

    def test_counts_missing_key_after_change_without_reply(self) -> None:
        self.write_without_reply("kept", "3")
        self.assertEqual(self.audit(kept=None), {"lost writes": 1})

    def test_request_without_reply_excuses_revival_only_if_owner_lacks_it(self) -> None:
        self.write_without_reply("kept", "3")
        self.audit(kept="3", deleted="2")
        self.assertTrue(self.is_violated())
        self.audit(kept="1")
        self.assertFalse(self.is_violated())

    def test_rejected_request_changes_nothing(self) -> None:
        for key in "kept", "new":
            self.ledger.begin(key, 0, "3")
            self.ledger.finish(key, is_applied=False)
        self.assertEqual(self.audit(kept="1"), {})
        self.assertNotIn("new", self.ledger.entries)

    def test_ignores_key_that_was_written_during_audit(self) -> None:
        before = self.ledger.copy_entries()
        self.write("kept", None)
        self.ledger.audit(before, dict(kept=None))
        self.assertEqual(self.audit(), {})

    def test_request_in_flight_excuses_nothing(self) -> None:
        self.ledger.begin("kept", 0, "3")
        self.audit(kept="1", deleted="2")
        self.assertTrue(self.is_violated())
