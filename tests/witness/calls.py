"""Judges one printed command by the facts of the testbed: was its refusal right, and is its result there?"""

import re
import shlex
from pathlib import Path

import lab
from lab import Node
from markers import markers_saved_in
from testbed import Testbed, within

PROGRAM = "redis-cluster-exporter"
EXTRA_SECONDS = {"meet": 60, "rejoin": 25, "restore": 25}  # for the ban of CLUSTER FORGET, or for a reply before a failover
FLAGS_WITH_VALUE = re.compile(r"--(?:seed|user|file|primary|replaces|min-keys|to|from|on|flushes|\w+\.[\w.-]+)")
CHANGES = re.compile(
    r"FAILOVER|CONFIG SET|SETSLOT|ADDSLOTS|MEET|FORGET|REPLICATE|BGSAVE|BGREWRITE|PAUSE|MIGRATE|BUMPEPOCH|add-node"
    r"|CLUSTER RESET|CONFIG REWRITE|ACL SETUSER|CLIENT KILL|SCRIPT (?:LOAD|FLUSH)|FUNCTION LOAD|MEMORY PURGE|UNLINK|XGROUP"
)
FAILURE = re.compile(r"^.*(?:\bERR\b|Could not connect|CLUSTERDOWN|NOAUTH|WRONGPASS|NOPERM|MISCONF|not found).*", re.M)
ABSENT_NODES_SECONDS = 70  # `rejoin --each` waits about a minute for nodes that stay away
REFUSED = (1, 3)  # exit codes of `repair`: refused or failed, and cannot tell
HOLD_SECONDS = 600  # a sync delay of this length is a hold


def split_line(line: str) -> list[str]:
    """The single calls that a call with --each stands for."""
    lists = [word.split(",") for word in shlex.split(line, comments=True) if word != "--each"]
    return [shlex.join(values[n % len(values)] for values in lists) for n in range(max(map(len, lists)))]


class Call:
    """A command line, with the facts from just before it runs. `operation` is empty unless it calls `repair`."""

    def __init__(self, line: str, testbed: Testbed, directory: Path) -> None:
        self.line, self.testbed, self.directory = line, testbed, directory
        self.operation = ""
        self.arguments: list[str] = []
        self.flags: dict[str, str] = {}
        if line.startswith(f"{PROGRAM} repair "):
            words = iter(shlex.split(line, comments=True)[2:])
            for word in words:
                if word.startswith("--"):
                    self.flags[word] = next(words, "") if FLAGS_WITH_VALUE.fullmatch(word) else ""
                else:
                    self.arguments.append(word)
            self.operation = self.arguments.pop(0)
        self.parts = [Call(single, testbed, directory) for single in split_line(line)] if "--each" in self.flags else []
        self.nodes = testbed.named(" ".join(self.list_targets()))
        self.markers: set[str] = set()
        self.has_no_keys = False
        self.unrestored: set[str] = set()  # markers that the call must not bring back
        if "--no-restore" in self.flags and not self.parts:
            self.unrestored = set[str]().union(*map(testbed.in_memory, self.nodes)) - testbed.with_their_owner()
        for node in self.nodes if self.operation in ("save", "promote") else []:
            within(30, lambda: testbed.info(node, "loading") != "1")  # noqa: B023 (called at once)
            self.markers = testbed.in_memory(node)
            self.has_no_keys = bool(testbed.find_primary(node)) and testbed.count_keys(node) == 0

    def list_targets(self) -> list[str]:
        """The words that name the nodes which the command needs."""
        targets = {
            "": re.findall(r"-h (\S+)", self.line)[-1:],
            "assign": [self.flags.get("--to", "")],
            "forget": [],
            "restore": [],
            "set": self.arguments[2:],
            "meet": self.arguments,
            "copy-functions": self.arguments,
        }
        return targets.get(self.operation, self.arguments[:1])

    def list_given_up(self) -> list[Node]:
        """The nodes that the command treats as gone."""
        words = self.arguments * (self.operation == "forget") + [self.flags.get("--from", "")]
        return self.testbed.named(" ".join(words + [self.flags.get("--replaces", "")] * ("--primary-is-gone" in self.flags)))

    def find_limit(self) -> float:
        """The seconds after which the command hangs."""
        if self.parts and self.operation == "promote":  # one after the other
            return sum(part.find_limit() for part in self.parts)
        if self.parts and self.operation == "rejoin":
            return self.parts[0].find_limit() + ABSENT_NODES_SECONDS
        if self.operation:
            return (
                4 * self.testbed.shape.timeout / 1000 + 15 + self.testbed.shape.keys / 1000 + EXTRA_SECONDS.get(self.operation, 0)
            )
        own_limit = re.match(r"timeout (\d+)", self.line)
        return 20 + int(own_limit[1] if own_limit else 0)

    def needs_dead_node(self) -> bool:
        """Whether the command needs a dead host, or a node id that was on a lost volume."""
        lost_ids = [node.id[:8] for node in self.testbed.without_volume]
        return not self.testbed.gone.isdisjoint(self.nodes) or any(id in word for id in lost_ids for word in self.list_targets())

    def is_refusal_right(self) -> bool:
        """Whether `repair` had to refuse for a reason that no list can know in advance. That is so only in these cases:

        - `set cluster-require-full-coverage yes` finds slots that are not served. Its step names that condition.
        - `promote` finds that a replica has come back without keys. Its step announces that, too.
        - `meet` cannot reach the bus port of a server that is in no cluster. No poll uses that port.
        - The call needs a dead host, or the node id of a lost volume.
        """
        if self.operation == "set" and self.arguments[:2] == ["cluster-require-full-coverage", "yes"]:
            return not self.testbed.service().is_complete()
        if self.operation == "meet" and any(map(self.is_blocked_outsider, self.nodes)):
            return True
        return self.needs_dead_node() or (self.operation == "promote" and self.has_no_keys)

    def is_blocked_outsider(self, node: Node) -> bool:
        is_blocked = any(blocked is node for blocked, _ in self.testbed.blocked)
        return is_blocked and node in self.testbed.without_volume

    def list_results(self, status: int | None, output: str) -> list[tuple["Call", int | None]]:
        """Each single call with its status. A call that the last line does not name must have its result."""
        if not self.parts or not (last := re.search(r"^Done for \d+ of \d+\.(.*)", output, re.M)):
            return [(part, status) for part in self.parts or [self]]
        return [(part, status if part.arguments[0] in last[1] else 0) for part in self.parts]

    def find_problem(self, status: int | None, output: str, must_succeed: bool) -> str:
        """Why the operator is stuck after this command; empty if not."""
        if status is None:
            return "hangs"
        if status and self.operation:
            return "" if status in REFUSED and self.is_refusal_right() else f"exit {status}"
        if status and self.needs_dead_node():
            return ""
        if not self.operation and CHANGES.search(self.line) and (status or FAILURE.search(output)):
            return "fails"
        if status:
            return f"exit {status}" if must_succeed else ""
        return "" if within(12, self.has_effect) else "no effect"

    def has_effect(self) -> bool:
        testbed, nodes, arguments = self.testbed, self.nodes, self.arguments
        replying = list(filter(testbed.replies, testbed.nodes))
        match self.operation:
            case "promote":  # or another replica of the shard has taken over
                siblings = [replica for replica in testbed.replicas for node in nodes if replica.shard == node.shard]
                return any(map(testbed.is_primary, nodes + siblings))
            case "hold" | "release":
                delays = [int(testbed.settings(node).get("repl-diskless-sync-delay", 0)) for node in nodes]
                return all((delay >= HOLD_SECONDS) == (self.operation == "hold") for delay in delays)
            case "rejoin" | "resync":
                has_restored = self.unrestored and self.unrestored & testbed.with_their_owner()
                return not has_restored and all(testbed.is_linked(node) or testbed.own_slots(node) for node in nodes)
            case "save" if arguments[1:]:
                file = self.directory / arguments[1]
                return file.exists() and self.markers <= markers_saved_in(file)
            case "save":
                return all(testbed.info(node, "rdb_last_bgsave_status") == "ok" for node in nodes)
            case "restore":
                return markers_saved_in(self.directory / arguments[0]) <= testbed.with_their_owner()
            case "assign":
                ends = {int(number) for number in re.findall(r"\d+", arguments[0])}
                return ends <= set[int]().union(*map(testbed.own_slots, replying))
            case "close-slots":
                return not any("[" in testbed.ask(node, "CLUSTER", "NODES") for node in testbed.named(" ".join(arguments)))
            case "set":
                members = [node for node in replying if len(testbed.ask(node, "CLUSTER", "NODES").splitlines()) > 1]
                return all(self.has_setting(node, *arguments[:2]) for node in nodes or members)
            case "forget" if "--on" not in self.flags:
                return not any(testbed.is_listed(node.id) for node in self.list_given_up() if node in testbed.gone)
            case "meet" if "--as-replica" in self.flags:
                return all(map(testbed.is_linked, testbed.named(" ".join(arguments[1:]))))
            case "meet":
                return all(testbed.ask(a, "CLUSTER", "MYID") in testbed.ask(b, "CLUSTER", "NODES") for a in nodes for b in nodes)
            case "copy-functions":
                return all(testbed.ask(node, "FUNCTION", "LIST") for node in nodes)
            case "" if "CLUSTER FAILOVER" in self.line:
                return all(map(testbed.is_primary, nodes))
            case "" if setting := re.search(r"CONFIG SET (\S+) '?([^'#]*?)'?(?: +#.*)?$", self.line):
                return all(self.has_setting(node, setting[1], setting[2]) for node in nodes)
            case "" if "CLUSTER REPLICATE" in self.line:
                return all(map(testbed.find_primary, nodes))
            case "" if added := re.search(rf"add-node (\S+):{lab.PORT} .*--cluster-(?:slave|replica)", self.line):
                return all(map(testbed.find_primary, testbed.named(added[1])))
        return True

    def has_setting(self, node: Node, name: str, value: str) -> bool:
        present = self.testbed.settings(node).get(name)
        if present and name == "client-output-buffer-limit":  # the reply has all classes of clients
            return value.replace("replica", "slave") in present
        return present == value
