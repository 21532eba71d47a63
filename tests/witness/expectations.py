"""What a scenario can expect besides a repaired cluster: options such as `finding`, `never`, `covers` and `before`."""

import contextlib
import json
import re
import time

import redis

import lab
from decisions import is_flush_question
from exporter import CLUSTER, fetch, findings, list_findings, list_open, name_of, write_call
from lab import Json
from oncall import Operator
from terminal import BACKUP_IP
from testbed import within

FULL_COVERAGE = "cluster-require-full-coverage"
PAST_GAPS = ("slots_flapping", "slots_interrupted")  # they count gaps for ten minutes or an hour, which no step can change
HOST_QUESTION = re.compile(r"dead, or [^.]*(?:cut off|own clients)[^.]*\?")


def watch_check(check: str, opened: set[str]) -> None:
    """Adds each finding of a check to `opened`, once in every poll, until the run ends."""
    while True:
        with contextlib.suppress(OSError):  # the exporter may not have started yet
            opened.update([name_of(finding) for finding in findings() if finding["check"] == check])
        time.sleep(2)


class Expectations:
    """`primary` is the node that the faults began with, and `replica` its first replica."""

    def __init__(self, operator: Operator, plan: Json) -> None:
        self.operator, self.testbed, self.plan = operator, operator.testbed, plan
        self.primary = self.testbed.nodes[plan["operations"][0]["targets"][0]]
        self.replica = self.testbed.mate(self.primary)

    def list_findings(self) -> list[Json]:
        return list_findings(self.plan["finding"])

    def follow_finding(self) -> list[str]:
        """Follows the expected finding, and others for the remaining rounds. Returns the expectations that are not met."""
        operator, key = self.operator, "last_resort" if self.plan.get("last_resort") else "steps"
        unmet = self.list_refused_faults()
        if self.plan["suite"] == "findings":
            self.await_steps(key)
        elif within(40, self.list_findings):
            unmet += self.test("before")
        if not (finding := next((it for it in self.list_findings() if it[key]), None)):
            return [*unmet, f"no finding {self.plan['finding']} with {key}, but: {', '.join(list_open())}"]
        (operator.follow if key == "steps" else operator.take_last_resort)(finding)
        self.testbed.perform(self.testbed.last_deeds)
        time.sleep(4)  # two polls
        if self.plan["rounds"] > 1:
            operator.also_follows = finding["check"]
            within(15, self.testbed.is_settled)
            operator.work(self.plan["rounds"] - 1)
        return unmet + self.test("after")

    def await_steps(self, key: str) -> None:
        """Waits until the finding has had steps for three polls. The first list of a finding is often not its last."""
        for _ in range(3):
            if not within(20, lambda: any(it[key] for it in self.list_findings())):
                return
            time.sleep(2)

    def list_remaining(self) -> list[str]:
        """The expected finding and each P1 or P2 that are still open, unless the scenario lets them stay."""
        may_stay = {*PAST_GAPS, *self.plan.get("stays", "").split(",")}
        due = [it for it in findings() if it["severity"] != "P3" or name_of(it) == self.plan["finding"]]
        return [f"still open: {name_of(it)}: {it['summary']}" for it in due if may_stay.isdisjoint([it["check"], name_of(it)])]

    def list_unmet_by_findings(self) -> list[str]:
        """What a scenario of findings.txt expects in addition."""
        if not self.operator.followed:
            return []
        within(self.plan["patience"], lambda: not self.list_remaining())
        return self.list_remaining() + self.testbed.list_unmet(self.operator.terminal.transcript) + self.list_refused_faults()

    def list_unmet_at_end(self, wrong: dict[str, str]) -> list[str]:
        """`wrong` has the kind of each wrong sample."""
        missed = set(re.findall("[^,]+", self.plan.get("covers", ""))) - self.operator.covered
        unmet = [f"the steps do not cover {name}" for name in sorted(missed)]

        if "max_wrong" in self.plan and len(wrong) > self.plan["max_wrong"]:
            unmet.append(f"{len(wrong)} keys are wrong, and the best copy has {self.plan['max_wrong']}")

        stale = sum(kind != "missing" for kind in wrong.values())
        if "max_stale" in self.plan and stale > self.plan["max_stale"]:
            unmet.append(f"{stale} keys are outdated, or deleted and back")

        if count := self.testbed.count_lost_expiries():
            unmet.append(f"{count} keys have lost their expiry")
        if count := self.testbed.count_jobs():
            unmet.append(f"{count} finished jobs are back")
        return unmet

    def list_refused_faults(self) -> list[str]:
        """Leaves out DELSLOTS for slots that a node has dropped already."""
        return [f"fault refused: {text}" for text in self.testbed.refusals if "already unassigned" not in text]

    def test(self, option: str) -> list[str]:
        name = self.plan.get(option)
        return [f"expected {option} the steps: {name}"] if name and not getattr(self, name)() else []

    # Before the steps

    def first_step_asks_about_flush(self) -> bool:
        steps = [finding["steps"][0] for finding in findings() if finding["check"] == "keys_flushed"]
        return bool(steps) and all(map(is_flush_question, steps))

    def steps_ask_whether_host_is_cut_off(self) -> bool:
        texts = [step["text"] for finding in findings() for step in finding["steps"] if step["action"] == "resume"]
        return bool(texts) and all(map(HOST_QUESTION.search, texts))

    def steps_offer_new_host(self) -> bool:
        return any("NEW_HOST" in json.dumps([it["steps"], it["last_resort"]]) for it in self.list_findings())

    def alert_and_first_step_promote(self) -> bool:
        def promotes(text: str) -> bool:
            return self.replica.ip in text and "promote" in text.lower()

        is_due = within(90, lambda: re.search(r'^rediscluster_alert\{.*"slots_uncovered".* 1$', fetch("/metrics"), re.M))
        alerts = re.findall(r'^rediscluster_alert.*"(?:slots_uncovered|failover_stalled)".* 1$', fetch("/metrics"), re.M)
        return is_due and any(map(promotes, alerts)) and promotes(json.dumps(self.list_findings()[0]["steps"][0]))

    def no_step_turns_off_full_coverage(self) -> bool:
        return not within(35, lambda: f"{FULL_COVERAGE} no" in str([s["commands"] for it in findings() for s in it["steps"]]))

    def primary_has_no_slots(self) -> bool:
        return not self.testbed.own_slots(self.primary)

    def first_step_forgets(self) -> bool:
        return all("repair forget" in " ".join(it["steps"][0]["commands"]) for it in self.list_findings())

    def restore_adds_no_failures(self) -> bool:
        """A restore of existing keys gets no error reply, opens no finding, and adds no failed requests to the incident."""

        def list_failures() -> list[int]:
            incidents = json.loads(fetch(f"/api/v1/clusters/{CLUSTER}/incidents"))["incidents"]
            return [max(it["failed_requests"][key] or 0 for key in ("count", "at_least")) for it in incidents]

        def count_errors() -> int:
            """NOPERM is left out, because the polls of the exporter can cause it."""
            replies = " ".join(self.testbed.ask(node, "INFO", "errorstats") for node in self.testbed.nodes)
            return sum(int(count) for code, count in re.findall(r"errorstat_(\w+):count=(\d+)", replies) if code != "NOPERM")

        has_arisen, terminal = within(90, list_failures) and self.replica_is_promoted(), self.operator.terminal
        failures, errors = sum(list_failures()), count_errors()
        with terminal.serve_copy(self.testbed.backups[0], "no"):
            source = redis.Connection(BACKUP_IP, lab.PORT)
            lab.ask(source, "DEL", *lab.ask(source, "KEYS", "*}[ls]*"))  # the application has deleted some of these keys since
            line = write_call(self.testbed, f"restore {BACKUP_IP}:{lab.PORT} {self.replica.ip}:{lab.PORT}")
            is_clean = terminal.run(terminal.read(line))[0] == 0 and count_errors() == errors
        is_silent = not within(20, lambda: "requests_failing" in " ".join(list_open()))
        return has_arisen and is_clean and is_silent and sum(list_failures()) < failures + 2000

    # After the steps

    def new_replica_syncs(self) -> bool:
        new = self.testbed.add_server()
        new("CLUSTER", "MEET", self.replica.ip, lab.PORT)
        lab.until(lambda: new("CLUSTER", "REPLICATE", self.replica.id))
        return within(25, lambda: self.testbed.is_linked(new))

    def all_require_full_coverage(self) -> bool:
        return all(self.testbed.settings(node).get(FULL_COVERAGE) == "yes" for node in self.testbed.nodes)

    def replicas_are_linked(self) -> bool:
        return within(15, self.testbed.is_settled)

    def dead_nodes_are_forgotten(self) -> bool:
        return not any(self.testbed.is_listed(node.id) for node in self.testbed.gone)

    def hash_field_expires(self) -> bool:
        key = f"{{{lab.TAGS[self.primary.shard][0]}}}session"
        replies = [self.testbed.ask(node, "HTTL", key, "FIELDS", 1, "field") for node in self.testbed.nodes]
        return any(reply and reply[0] > 0 for reply in replies)

    def replica_is_promoted(self) -> bool:
        return self.testbed.is_primary(self.replica)

    def slots_moved_without_failover(self) -> bool:
        slot = lab.slot(lab.TAGS[self.primary.shard][0])
        return slot in self.testbed.own_slots(self.testbed.other(self.primary)) and self.testbed.is_primary(self.primary)
