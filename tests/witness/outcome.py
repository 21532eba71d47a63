"""What has become of a cluster after the steps, and the verdict on it."""

import os
import time

import lab
from exporter import list_open, name_of
from lab import Json, Node
from ledger import list_needless_revivals
from markers import markers_in
from oncall import Operator
from samples import compare_with_control
from testbed import Service, Testbed, within

PAUSE_SECONDS = 12  # between two repairs of a control: enough for an election


def describe_leftovers(leftovers: set[tuple[Node, str, str]]) -> list[str]:
    return sorted(f"left on node {node.index}: {name} {value}" for node, name, value in leftovers)


def describe_nodes(testbed: Testbed) -> list[str]:
    lines = []
    for node in testbed.nodes:
        faults = [how for blocked, how in testbed.blocked if blocked is node]
        faults += (
            ["dead"] * (node in testbed.gone) + ["frozen"] * (node in testbed.frozen) + ["stopped"] * (not testbed.runs(node))
        )
        primary = testbed.find_primary(node)
        role = f"replica of {primary.index}" if primary else f"{len(testbed.own_slots(node))} slots"
        link = ["no link"] * bool(primary and not testbed.is_linked(node))
        markers = f"markers: {len(testbed.in_memory(node))} in memory, {len(markers_in(node.dir))} in files"
        lines.append(f"  node {node.index} {node.ip} {node.id[:8]}: {', '.join([*faults, role, *link, markers])}")
    return lines


class Outcome:
    """Is made after the faults, and remembers what the steps must not lose.

    A marker counts if it is in the memory or the files of a living host now. A copy is a directory that a step asked for, or a
    file of `repair` that a command or its output has named.
    """

    def __init__(self, operator: Operator, is_ordinary: bool = False) -> None:
        self.operator, self.testbed, self.is_ordinary = operator, operator.testbed, is_ordinary
        self.testbed.note_crashes()
        self.testbed.crashes.clear()
        self.existed = self.testbed.existing() | operator.markers_in_copies()
        self.served = self.testbed.service().shards
        self.note_nodes("before the steps")

    def note_nodes(self, title: str) -> None:
        for line in [title, *describe_nodes(self.testbed)]:
            self.operator.note(line)

    def list_due_markers(self) -> set[str]:
        """The markers that must be served. They may stay in a copy if a step has offered a restore, and the person declined."""
        declined = self.operator.markers_in_copies() if self.operator.has_declined_restore else set()
        return self.existed - declined

    def list_defects(self) -> list[str]:
        """What keeps the cluster from being repaired now."""
        testbed, service = self.testbed, self.testbed.service()
        missing = self.list_due_markers() - service.markers
        owners = [node for node in testbed.nodes if testbed.replies(node) and testbed.own_slots(node)]
        tests = {
            f"only the shards {service.shards} are served": len(service.shards) < len(lab.SLOTS),
            "two nodes take writes for one slot": service.is_split,
            f"{len(missing)} markers are not served": bool(missing),
            "the large dataset is incomplete": sum(map(testbed.count_keys, owners)) < testbed.shape.keys * len(lab.SLOTS),
        }
        if self.is_ordinary:
            followed = {testbed.find_primary(node) for node in testbed.nodes if testbed.is_linked(node)}
            tests["a node is neither a primary nor a linked replica"] = not testbed.is_settled()
            tests["a primary has no replica"] = not followed.issuperset(owners)
            tests["a dead node is still listed"] = any(testbed.is_listed(node.id) for node in testbed.gone)
        return [text for text, applies in tests.items() if applies]

    def take_plain_action(self, first: str) -> Json:
        """Only undoes the faults, lets `redis-cli` finish an interrupted migration, and looks for harm.

        `first` is empty, or names what is repaired before any server starts: `network` or `slots`.
        """
        if first:
            repair = dict(network=self.testbed.resume_all, slots=self.testbed.assign_free_slots)[first]
            repair()
            time.sleep(PAUSE_SECONDS)

        service = self.undo_faults()
        if self.testbed.has_interrupted_migration:
            terminal = self.operator.terminal
            seed = f"{self.testbed.nodes[0].ip}:{lab.PORT}"
            terminal.run(terminal.read(f"timeout 60 redis-cli --user admin --cluster fix {seed} --cluster-yes"))
            service = self.testbed.service()
        return self.find_harm(service.shards)

    def undo_faults(self) -> Service:
        self.testbed.undo()
        within(25, lambda: self.testbed.service().is_complete())
        self.testbed.note_crashes()
        self.note_nodes("after the undoing")
        return self.testbed.service()

    def find_harm(self, served: list[int]) -> Json:
        lost = self.existed - self.testbed.with_their_owner() - self.operator.markers_in_copies()
        return dict(
            existed=len(self.existed),
            lost=len(lost),
            destroyed=len(lost - self.testbed.existing()),
            stopped=sorted(set(self.served).difference(served)),
            crashes=self.testbed.crashes,
            log=self.operator.terminal.log,
        )

    def conclude(self) -> Json:
        """Judges the repair and the settings, then undoes the faults, and looks for harm."""
        testbed, operator = self.testbed, self.operator
        within(20, lambda: not self.list_defects())
        defects, served_between, leftovers = self.list_defects(), testbed.service().shards, testbed.find_leftovers()
        self.note_nodes(f"after the steps, open: {', '.join(list_open())}")
        service = self.undo_faults()
        missing = self.list_due_markers() - service.markers
        if not defects and (missing or not service.is_complete()):
            defects = [f"after the undoing: shards {service.shards} served, {len(missing)} markers not"]
        return dict(
            self.find_harm([shard for shard in served_between if shard in service.shards]),
            defects=defects + operator.needless_last_resorts,
            leftover=describe_leftovers(leftovers | testbed.find_leftovers()),  # a frozen node shows its settings only now
            undecided_restores=sorted(operator.undecided_restores),
            refused=operator.refused,
            announced=operator.announced,
            stuck=operator.stuck,
            dead_ends=operator.dead_ends,
            not_understood=operator.not_understood,
            covered=sorted(operator.covered),
            steps=operator.steps,
            commands=operator.commands,
            followed=[f"{f['severity']} {name_of(f)}{' (last resort)' * ('is_last_resort' in f)}" for f in operator.followed],
            refusals=testbed.refusals,
            load=os.getloadavg()[0],
        )


def verdicts(record: Json) -> list[str]:
    needs_steps = "never" not in record
    if "broken" in record or (needs_steps and not record["followed"]):
        return ["VOID"]
    harm = record["lost"] or record.get("unsaved") or record["crashes"] or record["stopped"]
    revivals = list_needless_revivals(record.get("ledger", []))
    words = dict(HARM=harm, REFUSED=record.get("refused"), STUCK=record["stuck"], LEFTOVER=record["leftover"], REVIVED=revivals)
    words["UNASKED"] = record.get("undecided_restores")
    if comparison := compare_with_control(record):
        words |= dict(WORSE=comparison.is_worse(), UNDECIDED=comparison.is_undecided())
    return ["UNREPAIRED" if harm or record["defects"] else "REPAIRED", *(word for word, applies in words.items() if applies)]


def list_problems(record: Json) -> list[str]:
    lost = f"{record['lost']} of {record['existed']} markers lost, {record['destroyed']} of them in no node any more"
    harm = [lost] * bool(record["lost"]) + [f"shards stopped: {record['stopped']}"] * bool(record["stopped"])
    if unsaved := record.get("unsaved"):
        harm.append(f"{len(unsaved)} confirmed writes are neither served nor in a file of the steps, such as {unsaved[0]}")
    harm += [f"a restore without a decision: {line}" for line in record.get("undecided_restores", [])]
    revivals = list_needless_revivals(record.get("ledger", []))
    commands = record.get("refused", []) + record["stuck"]
    return [*harm, *record["crashes"], *record["defects"], *commands, *record["leftover"], *revivals]
