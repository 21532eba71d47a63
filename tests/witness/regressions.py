#!/usr/bin/env python3
"""Outages whose steps once went wrong, each with the outcome that must be reached. See docs/development/witness.md."""

import json
import re
import shutil
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import isolation
import lab
from calls import REFUSED
from exporter import CLUSTER, fetch, findings, list_open, start_exporter
from lab import Json
from oncall import Operator
from outcome import Outcome, list_problems
from play import make_step, wait_for_finding
from plays import OPEN_SLOT_LIMITS
from scene import Scene, within
from shape import Shape
from terminal import BACKUP_IP

NO_FAILOVER = "mate CONFIG SET cluster-replica-no-failover yes"


class NotArisen(Exception):
    """The situation of a case has not come about, so the case fails."""


class Run:
    """One case on its cluster. Faults are steps as in faults.txt, for node 0, whose replica is node 3."""

    def __init__(self, scene: Scene, binary: str) -> None:
        self.scene, self.nodes, self.binary, self.operator = scene, scene.nodes, binary, Operator(scene, binary)
        self.problems: list[str] = []

    def watch(self, settings: Json | None = None) -> None:
        start_exporter(self.binary, self.scene, settings)
        time.sleep(10)
        self.scene.existing()  # remembers what each node has, in case it hides that later

    def cause(self, fault: str) -> None:
        self.scene.cause(fault.split(" ; "), [0])

    def find(self, name: str) -> Json:
        if not (finding := wait_for_finding(name)):
            raise NotArisen(f"no finding {name}, but {', '.join(list_open())}")
        return finding

    def find_step(self, finding: Json, pattern: str) -> tuple[Json, str]:
        """The first step with a command that matches, and that command."""
        for step in finding["steps"]:
            for line in step["commands"]:
                if re.search(pattern, line):
                    return step, line
        raise NotArisen(f"no step has a command like {pattern}: {finding['steps']}")

    def wait_until(self, text: str, seconds: float, test: Callable[[], object]) -> None:
        if not within(seconds, test):
            raise NotArisen(f"waited in vain until {text}; open: {', '.join(list_open())}")

    def expect(self, text: str, holds: object) -> None:
        self.problems += [] if holds else [f"expected: {text}"]

    def repair(self, finding: Json | None = None, rounds: int = 0) -> None:
        """Follows a finding, and then others. The cluster must be repaired, by the judge of the follower."""
        outcome = Outcome(self.operator)
        if finding:
            self.operator.follow(finding)
        self.operator.work(rounds)
        self.problems += list_problems(outcome.conclude())


def dead_host_holds_syncs(run: Run) -> None:
    run.watch()
    run.cause("down dead ; wait 12")
    finding = run.find("node_failed")
    run.expect("the steps cover a node that never returns", "NEW_HOST" in json.dumps([finding["steps"], finding["last_resort"]]))
    run.repair(finding)
    new = run.scene.add_server()
    new("CLUSTER", "MEET", run.nodes[3].ip, lab.PORT)
    lab.until(lambda: new("CLUSTER", "REPLICATE", run.nodes[3].id))
    run.expect("a new replica syncs", within(25, lambda: run.scene.is_linked(new)))


def dead_host_replica_away(how: str) -> Callable[[Run], None]:
    def play(run: Run) -> None:
        run.watch()
        run.cause(f"at mate down {how} ; down dead ; wait 10")
        run.repair(run.find("slots_uncovered"), rounds=1)

    return play


def dead_host_replica_not_elected(run: Run) -> None:
    def names_promotion(text: str) -> bool:
        return run.nodes[3].ip in text and "promote" in text.lower()

    def list_alerts() -> list[str]:
        """The series of the alerts that are due, and those with their texts."""
        return re.findall(r'^rediscluster_alert.*"(?:slots_uncovered|failover_stalled)".* 1$', fetch("/metrics"), re.M)

    run.watch()
    run.cause(f"{NO_FAILOVER} ; down dead")
    run.wait_until(
        "the alert is due", 90, lambda: re.search(r'^rediscluster_alert\{.*"slots_uncovered".* 1$', fetch("/metrics"), re.M)
    )
    finding = run.find("slots_uncovered")
    run.expect(f"the alert has the promotion of the replica: {list_alerts()}", any(map(names_promotion, list_alerts())))
    run.expect("the first step has the promotion of the replica", names_promotion(json.dumps(finding["steps"][0])))
    run.repair(finding)


def emergency_setting_stays(run: Run) -> None:
    def list_steps(value: str) -> list[Json]:
        steps = [step for finding in findings() for step in finding["steps"]]
        return [step for step in steps if f"cluster-require-full-coverage {value}" in " ".join(step["commands"])]

    run.watch()
    run.cause("at mate down kill ; down kill")
    run.operator.take(run.find_step(run.find("slots_uncovered"), "cluster-require-full-coverage no")[0])
    run.cause("wait 8 ; start ; at mate start")
    run.scene.set_by_faults.clear()
    run.wait_until("all slots are served", 50, lambda: run.scene.service().is_complete() and run.scene.is_settled())
    run.wait_until("the emergency value is left", 0, run.scene.find_leftovers)
    time.sleep(10)
    run.expect("no step spreads the emergency value", not within(35, lambda: list_steps("no")))
    run.expect("a step sets the value back", list_steps("yes"))
    for step in list_steps("yes")[:1]:
        run.operator.take(step)
    run.repair()


def unassigned_few_keys(run: Run) -> None:
    run.scene.existing()
    run.cause("unassign everywhere $first $last ; wait 2 ; unassign everywhere $first $last")
    run.wait_until("the slots are unassigned", 5, lambda: not run.scene.own_slots(run.nodes[0]))
    run.watch()
    run.repair(run.find("slots_uncovered"))


def new_addresses_replicas_stay_behind(run: Run) -> None:
    run.cause("wait 2 ; at all down kill ; at all nft ip daddr $$ip drop ; at all move ; at all start")
    run.watch()
    run.operator.follow(run.find("address_lost"))
    if not within(15, run.scene.is_settled):
        run.operator.work(3)
    run.expect("all replicas are linked", within(15, run.scene.is_settled))
    run.repair()


def dead_nodes_come_back(run: Run) -> None:
    def find_return() -> Json | None:
        return next((f for f in findings() if re.search("forg[eo]t|came back|(is|are) back|returned", f["summary"])), None)

    def count_listed(flag: str = "") -> int:
        return sum(bool(re.search(f"^{node.id} .*{flag}", run.nodes[0]("CLUSTER", "NODES"), re.M)) for node in spares)

    spares = run.nodes[6:8]
    run.watch()
    run.cause("at second down dead ; at other at second down dead")
    run.wait_until("both are flagged", 40, lambda: count_listed("fail ") == 2)
    time.sleep(5)
    run.scene.apply([f"CLUSTER FORGET {node.id}" for node in spares], range(3))
    run.wait_until("both are listed again", 100, lambda: count_listed() == 2)
    # The last poll can be from before that.
    time.sleep(7)
    run.wait_until("a finding reports their return", 30, find_return)
    for _ in spares:
        if finding := find_return():
            run.expect("the first step forgets them", "repair forget" in " ".join(finding["steps"][0]["commands"]))
            run.operator.go_through(finding)
            time.sleep(4)
    run.expect("no node lists them", not any(run.scene.is_listed(node.id) for node in spares))
    run.repair()


def make_backup(run: Run) -> None:
    """Saves node 0, and takes its file away as a copy that the operator has."""
    run.operator.copies.append(run.scene.folder / "backup")
    run.operator.copies[-1].mkdir()
    run.nodes[0]("SAVE")
    shutil.move(run.nodes[0].dir / "dump.rdb", run.operator.copies[-1])


def restore_with_a_password(run: Run) -> None:
    make_backup(run)
    run.watch()
    run.cause("down kill ; start")
    run.wait_until("the replica is empty, too", 30, lambda: not run.scene.count_keys(run.nodes[3]))
    run.repair(run.find("data_lost"))


def restore_inflates_record(run: Run) -> None:
    def list_incidents() -> list[Json]:
        return list(json.loads(fetch(f"/api/v1/clusters/{CLUSTER}/incidents"))["incidents"])

    def count_failures() -> int:
        return sum(max(it["failed_requests"][key] or 0 for key in ("count", "at_least")) for it in list_incidents())

    def count_errors() -> int:
        """NOPERM is left out, because the polls of the exporter can cause it."""
        replies = " ".join(run.scene.ask(node, "INFO", "errorstats") for node in run.nodes)
        return sum(int(count) for code, count in re.findall(r"errorstat_(\w+):count=(\d+)", replies) if code != "NOPERM")

    for node in run.scene.primaries:
        lab.background(run.scene.write_forever, node)
    make_backup(run)
    run.watch()
    run.cause("wait 15 ; down freeze")
    run.wait_until("an incident follows the failover", 120, lambda: run.scene.is_primary(run.nodes[3]) and list_incidents())
    run.wait_until("all slots are served", 20, lambda: run.scene.service().is_complete())
    time.sleep(6)
    failures, errors = count_failures(), count_errors()
    with run.operator.terminal.serve_copy(run.operator.copies[0], "no"):
        run.operator.take(make_step(run.scene, f"restore {BACKUP_IP}:{lab.PORT} $3"))
    added = count_errors() - errors
    run.expect(f"the restore gets no error reply, but: {added}", added == 0)
    run.expect("the restore raises no finding", not within(20, lambda: "requests_failing" in " ".join(list_open())))
    run.expect("the record does not count the restore as failed requests", count_failures() < failures + 2000)
    run.problems += run.operator.stuck


def download_fails_with_field_expiry(run: Run) -> None:
    key = f"{{{lab.TAGS[0][0]}}}session"
    run.watch()
    run.cause("at mate down cut ; down kill ; start ; wait 4 ; write 100")
    run.nodes[0]("HSET", key, "field", "value")
    run.nodes[0]("HEXPIRE", key, 3600, "FIELDS", 1, "field")
    run.repair(run.find("data_lost"))
    seconds = [run.scene.ask(node, "HTTL", key, "FIELDS", 1, "field") for node in run.nodes]
    run.expect("the hash is served, and its field expires", any(reply and reply[0] > 0 for reply in seconds))


def stale_replica_is_not_promoted(run: Run) -> None:
    run.watch()
    run.cause(f"{NO_FAILOVER} ; mate CONFIG SET replica-serve-stale-data no ; down kill")
    run.repair(run.find("slots_uncovered"))
    run.expect("the replica has taken over", run.scene.is_primary(run.nodes[3]))


def migrate_to_the_plain_port(run: Run) -> None:
    slot = lab.slot(lab.TAGS[0][0])
    run.watch(OPEN_SLOT_LIMITS)
    run.cause(f"CLUSTER SETSLOT {slot} MIGRATING $other_id")
    run.repair(run.find("migration_stalled"))
    run.expect("the target owns the slot", slot in run.scene.own_slots(run.nodes[1]))
    run.expect("the owner has not failed over", run.scene.is_primary(run.nodes[0]))


def steps_for_a_named_user(run: Run) -> None:
    """The configuration does not name the operator's user, so the person must learn of `--user`."""
    run.watch(dict(operator=None))
    run.cause(f"{NO_FAILOVER} ; down kill")
    finding, terminal = run.find("slots_uncovered"), run.operator.terminal
    step, line = run.find_step(finding, "repair promote")
    status, output = terminal.run(terminal.read(line))
    run.expect("a refused login is not taken for an empty replica", not re.search("(no|few) keys|is empty", output))
    run.expect("the command works, or names --user", status == 0 or (status in REFUSED and "--user" in output))
    run.operator.take(dict(step, commands=[line.replace(" --yes", " --user admin --yes")]))
    run.expect("the replica has taken over", run.scene.is_primary(run.nodes[3]))
    run.repair()


def takeover_guard_matches_nofailover(run: Run) -> None:
    """The primaries come back between the reading of the steps and the takeover, and their replicas wait for a full sync."""
    scene, terminal = run.scene, run.operator.terminal
    run.watch()
    run.cause("down kill ; at other down kill")
    _, line = run.find_step(run.find("quorum_lost"), f"repair promote .*{run.nodes[3].ip}.*--without-election")
    for node in run.nodes[:2]:
        with node.dir.with_suffix(".conf").open("a") as file:
            file.write("repl-diskless-sync-delay 120\n")
    run.cause("start ; at other start")
    run.wait_until("all slots are served", 60, lambda: scene.service().is_complete())
    run.wait_until(
        "the flag is cleared", 60, lambda: not re.search(f"{run.nodes[0].id} .*,fail", run.nodes[3]("CLUSTER", "NODES"))
    )
    run.cause("write 500")
    written = scene.in_memory(run.nodes[0])
    run.expect("the command refuses", terminal.run(terminal.read(line))[0] in REFUSED)
    run.expect("the working primary is not replaced", not within(5, lambda: scene.is_primary(run.nodes[3])))
    run.expect("all acknowledged writes are served", written <= scene.service().markers)


class Case(NamedTuple):
    play: Callable[[Run], None]
    server: str = "redis-8.6"
    persistence: str = "none"
    shape: Shape = Shape()


CASES = {
    "dead-host-holds-syncs": Case(dead_host_holds_syncs),
    "dead-host-replica-stopped": Case(dead_host_replica_away("kill"), "redis-7.0", "aof"),
    "dead-host-replica-silent": Case(dead_host_replica_away("lose"), "valkey-9", "aof"),
    "dead-host-replica-not-elected": Case(dead_host_replica_not_elected),
    "emergency-setting-stays": Case(emergency_setting_stays, persistence="aof"),
    "unassigned-few-keys": Case(unassigned_few_keys, "redis-7.0"),
    "new-addresses-replicas-stay-behind": Case(new_addresses_replicas_stay_behind, persistence="aof"),
    "dead-nodes-come-back": Case(dead_nodes_come_back, "redis-7.0", shape=Shape(replicas=2)),
    "restore-with-a-password": Case(restore_with_a_password, "valkey-9", shape=Shape(login="password")),
    "restore-inflates-record": Case(restore_inflates_record, "redis-7.0", shape=Shape(keys=15000)),
    "download-fails-with-field-expiry": Case(download_fails_with_field_expiry, "valkey-9"),
    "stale-replica-is-not-promoted": Case(stale_replica_is_not_promoted),
    "migrate-to-the-plain-port": Case(migrate_to_the_plain_port, shape=Shape(tls_bus=1, timeout=15000)),
    "steps-for-a-named-user": Case(steps_for_a_named_user),
    "takeover-guard-matches-nofailover": Case(
        takeover_guard_matches_nofailover, persistence="rdb", shape=Shape(more_config="cluster-replica-no-failover yes")
    ),
}


def perform(binary: str, folder: Path, plan: Json) -> Json:
    case = CASES[plan["id"]]
    run = Run(Scene(folder, case.server, case.persistence, case.shape), binary)
    try:
        case.play(run)
    except NotArisen as reason:
        run.problems += [f"not arisen: {reason}", *(f"fault refused: {text}" for text in run.scene.refusals)]
    return dict(problems=run.problems, log=run.operator.terminal.log)


def main() -> bool:
    _, records = isolation.run_tests(__doc__, [dict(id=name) for name in CASES])
    failed = sum(bool(record["problems"]) for record in records)
    print(f"cases {len(records)}, failed {failed}")
    return bool(failed)


if __name__ == "__main__":
    isolation.enter_if_inside(perform)
    sys.exit(main())
