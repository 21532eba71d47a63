"""One run that disturbs an operation. It collects facts, and leaves the verdict to judge.py."""

import os
import signal
from pathlib import Path

from disturbed.cluster import Cluster
from disturbed.facts import Item
from disturbed.goal import Goal
from disturbed.judge import find_way_forward
from disturbed.process import Process
from disturbed.scenarios import FAULTS, IMPOSSIBLE, SIGNALS, UNDISTURBED, WRONG_CALLS
from disturbed.situations import SITUATIONS
from lab import Json
from outcome import describe_leftovers, describe_nodes
from testbed import within


class Run:
    """Is made when the situation has arisen, and remembers what the calls must not lose."""

    def __init__(self, cluster: Cluster, plan: Json) -> None:
        self.cluster, self.plan, self.line = cluster, plan, cluster.write_call(plan["words"])
        self.calls: list[Json] = []
        self.void = ""
        self.left_by_signal: list[str] = []
        cluster.written, cluster.destroyed = set(), set()
        self.held = {node: cluster.read_node(node) for node in cluster.nodes if node not in cluster.gone}
        self.saved, self.served = cluster.read_files(must_be_complete=False), cluster.read_served()
        self.shards = cluster.service().shards if cluster.service().is_complete() else []  # an outage soon stops all
        self.goal = Goal(cluster, cluster.terminal.read(self.line))
        self.note_nodes("before the call")

    def note_nodes(self, title: str) -> None:
        for line in [title, *describe_nodes(self.cluster)]:
            self.cluster.terminal.note(line)

    def start(self, line: str, role: str, goal: Goal | None = None) -> Process:
        process = Process(self.cluster, line, role, goal)
        self.calls.append(process.record)
        return process

    def disturb(self) -> None:
        disturbance = self.plan["disturbance"]
        for step in self.plan["before"] if disturbance == IMPOSSIBLE else []:
            self.cluster.take_step(step)
        left_before = self.list_leftovers() if disturbance in SIGNALS else []
        first = self.start(self.line, "first", self.goal)
        if disturbance in (*FAULTS, *SIGNALS, "together") and not first.stop_at(self.plan["moment"]):
            self.void = "the call ended before its moment"
        elif disturbance in FAULTS:
            self.cause_fault(first)
        elif disturbance in SIGNALS:
            self.interrupt(first, left_before)
        elif disturbance == IMPOSSIBLE:
            first.finish(self.goal.call.find_limit())
        elif disturbance == "together":
            second = self.start(self.line, "second")
            if second.run_for(3):
                first.resume()  # both go on at the same time
            second.finish()
        first.finish()
        if disturbance == "twice":
            self.start(self.line, "second").finish()

    def interrupt(self, process: Process, left_before: list[str]) -> None:
        process.child.send_signal(signal.Signals[self.plan["disturbance"]])
        output = process.finish(20)["output"]
        holders = [node for node in self.cluster.nodes if self.cluster.is_holding(node) and node.ip not in output]
        self.left_by_signal = [f"the hold on node {node.index} is not named" for node in holders]
        self.left_by_signal += [text for text in self.list_leftovers() if text not in left_before]

    def cause_fault(self, process: Process) -> None:
        """A step after the end of the call still happens: what the call has deleted must survive it."""
        steps = FAULTS[self.plan["disturbance"]].split(" ; ")
        for step in steps:
            if not step.startswith("run "):
                try:
                    self.cluster.take_step(f"{self.plan['victim']} {step}")
                except RuntimeError as error:
                    self.void = f"the fault has failed: {error}"
                    break
            elif not process.run_for(float(step.split()[1])):
                process.finish()
            elif step == steps[-1]:
                self.cluster.undo_slowness()
            else:
                process.note_progress(can_have_read=True)

    def go_forward(self) -> None:
        """Runs what the failed calls have printed. A call that a fault has stopped before its work is simply repeated."""
        for call in [call for call in self.calls if call["status"]]:
            lines = find_way_forward(call["output"])
            if lines is None and self.plan["disturbance"] in FAULTS and not call["has_begun"]:
                self.start(self.line, "again").finish()
            for line in lines or []:
                if self.start(line, "forward").finish()["status"] != 0:
                    break

    def list_unfinished(self) -> list[str]:
        """What is missing of the work. It spares the keys that the fault has destroyed, unless a complete file has them."""
        cluster = self.cluster
        spared = cluster.destroyed - cluster.read_files(must_be_complete=True)
        return self.goal.list_shortfalls(spared, is_literal=self.plan["disturbance"] == UNDISTURBED)

    def list_leftovers(self) -> list[str]:
        cluster, keeps_hold = self.cluster, self.goal.call.operation == "hold"
        settings = {entry for entry in cluster.find_leftovers() if not (keeps_hold and entry[1].startswith("repl-diskless"))}
        marked = [node.index for node in cluster.list_counted() if cluster.list_marks(node)]
        return describe_leftovers(settings) + [f"open slots on the nodes {marked}"] * bool(marked)

    def find_lost(self) -> set[Item]:
        """The values that exist nowhere now, or that clients found before and find no more."""
        cluster = self.cluster
        existed = self.saved.union(cluster.written, *self.held.values())
        kept = cluster.read_nodes(set(cluster.nodes) - cluster.gone) | cluster.read_files(must_be_complete=False)
        return ((existed - kept) | ((self.served | cluster.written) - cluster.read_served())) - cluster.destroyed

    def count_misplaced(self) -> int:
        """The keys of one cluster that are in the other cluster now."""
        cluster = self.cluster
        foreign = set[Item]().union(*(self.held[node] for node in cluster.strangers))
        return len(cluster.read_nodes(cluster.list_members()) & foreign) + len(cluster.read_nodes(cluster.strangers) - foreign)

    def conclude(self) -> Json:
        cluster, is_wrong = self.cluster, self.plan["disturbance"] in (*WRONG_CALLS, IMPOSSIBLE)
        self.note_nodes("after the call")
        cluster.undo_disturbance()
        self.note_nodes("after the undoing")
        if self.plan["disturbance"] in SIGNALS:
            self.start(self.line, "forward").finish()
        elif self.plan["disturbance"] != IMPOSSIBLE:
            self.go_forward()
        cluster.settle()
        within(0 if is_wrong else 4, lambda: not self.list_unfinished())
        self.note_nodes("at the end")
        lost = self.find_lost()
        affected = [node for node, items in self.held.items() if not lost.isdisjoint(items)]
        cluster.note_crashes()
        within(10, lambda: set(self.shards) <= set(cluster.service().shards))
        return dict(
            calls=self.calls,
            void=self.void,
            lost=len(lost),
            destroyed=len(cluster.destroyed),
            affected=[name for node in affected for name in (node.ip, node.id[:8])],
            misplaced=self.count_misplaced() if cluster.strangers else 0,
            stopped=sorted(set(self.shards) - set(cluster.service().shards)),
            crashes=cluster.crashes,
            unfinished=[] if is_wrong else self.list_unfinished(),
            leftover=[] if is_wrong else self.list_leftovers() + [f"after the signal: {it}" for it in self.left_by_signal],
            load=os.getloadavg()[0],
            log=cluster.terminal.log,
        )


def perform_call(binary: str, folder: Path, plan: Json) -> Json:
    """Performs one run inside its namespaces."""
    cluster, situation = Cluster(folder, plan["server"], plan["shard"], binary), SITUATIONS[plan["situation"]]
    for step in filter(None, situation.steps.split(" ; ") + plan["before"] * (plan["disturbance"] != IMPOSSIBLE)):
        if step.endswith(" earlier"):
            cluster.prepare(cluster.write_call(situation.words))
        else:
            cluster.take_step(step)
    if not cluster.lagging:
        cluster.settle()
    for node in cluster.list_counted():
        cluster.excuse_settings(node)
    cluster.set_by_faults = {entry for entry in cluster.set_by_faults if not entry[1].startswith("repl-diskless")}  # a hold
    run = Run(cluster, plan)
    run.disturb()
    return run.conclude()
