"""The result that a call of `repair` promises with exit code 0, read from its words and from the facts before it."""

from collections.abc import Collection

from calls import Call
from disturbed.facts import Facts, Item, list_names, read_file
from lab import Node
from markers import slot_of


def parse_slots(text: str) -> set[int]:
    ends = [part.split("-") for part in text.split(",")]
    return {slot for end in ends for slot in range(int(end[0]), int(end[-1]) + 1)}


class Goal:
    """Is made just before its call."""

    def __init__(self, facts: Facts, call: Call) -> None:
        self.facts, self.call = facts, call
        self.nodes = [node for word in call.arguments if not word.endswith(".resp") for node in facts.named(word)]
        self.nodes = self.nodes[-1:] if call.operation == "restore" else self.nodes
        self.slots: set[int] = set()
        self.owners = facts.find_owners(facts.list_members())
        self.keys = self.list_keys()  # that the call must account for

    def find_flag(self, flag: str) -> Node | None:
        return next(iter(self.facts.named(self.call.flags.get(flag, ""))), None)

    def list_keys(self) -> set[Item]:
        facts, call, nodes = self.facts, self.call, self.nodes
        match call.operation:
            case "save" | "rejoin":
                return facts.read_nodes(nodes[:1])
            case "restore":
                return read_file(call.directory / call.arguments[0])
            case "move-orphans":
                leader = facts.find_leader(nodes[0])
                return {item for item in facts.read_node(nodes[0]) if self.owners.get(slot_of(item[0])) is not leader}
            case "close-slots":
                self.slots = {slot for node in nodes for slot in facts.list_marks(node) if self.owners.get(slot) is nodes[0]}
                return {item for item in facts.read_nodes(facts.list_members()) if slot_of(item[0]) in self.slots}
            case "promote":
                return facts.read_nodes({nodes[0], facts.find_leader(nodes[0])} - facts.gone)
            case "assign":
                self.slots = parse_slots(call.arguments[0])
                return {item for item in facts.read_nodes(facts.list_counted()) if slot_of(item[0]) in self.slots}
        return set()

    def list_shortfalls(self, spared: Collection[Item] = (), is_literal: bool = True) -> list[str]:
        """What is missing of the result. Unless `is_literal`, another node of a shard or another file will do."""
        facts, call = self.facts, self.call
        wanted = self.keys.difference(spared)
        if call.operation == "save" and call.arguments[1:]:
            missing = wanted - (read_file(call.directory / call.arguments[1]) if is_literal else facts.read_files(True))
            return [f"{len(missing)} keys are not in a complete file"] * bool(missing)
        cluster = self.nodes[:1] if set(self.nodes[:1]) <= set(facts.strangers) else None
        absent = list_names(wanted) - list_names(facts.read_served(cluster)) if wanted and call.operation != "save" else set()
        tests = {f"{len(absent)} keys are not served": bool(absent)} | self.test_nodes(is_literal)
        return [text for text, applies in tests.items() if applies]

    def test_nodes(self, is_literal: bool) -> dict[str, bool]:
        facts, call, nodes = self.facts, self.call, self.nodes
        owners = facts.find_owners(facts.list_members())
        shard = facts.list_shard(nodes[0]) if nodes else []
        primaries = [node for node in shard if node in owners.values()]
        match call.operation:
            case "move-orphans":
                # A value that differs from the value of the owner may stay in place.
                left = self.keys & facts.read_nodes(primaries) & facts.read_nodes(set(owners.values()).difference(shard))
                return {f"{len(left)} orphans are left": bool(left)}
            case "close-slots":
                heirs = facts.list_shard(nodes[-1]) if is_literal else facts.list_members()
                marks = {slot for node in set(owners.values()) for slot in facts.list_marks(node)}
                return {
                    "slots are still open": bool(self.slots & marks),
                    "the slots have another owner": any(owners.get(slot) not in heirs for slot in self.slots),
                }
            case "rejoin" | "resync":
                return {
                    "the node is neither linked nor an owner": not all(facts.is_linked(it) or it in primaries for it in nodes),
                    "a hold is left": any(map(facts.is_holding, primaries)),
                }
            case "promote":
                replaced = self.find_flag("--replaces")
                return {"the node is not the primary": not any(it is nodes[0] or replaced not in (None, it) for it in primaries)}
            case "assign":
                heir = None if "--from" in call.flags else self.find_flag("--to")
                heirs = facts.list_shard(heir) if heir else facts.list_members()
                return {"the slots lack their owner": any(owners.get(slot) not in heirs for slot in self.slots)}
            case "hold":
                holders = [node for node in primaries if node is nodes[0] or not is_literal]
                return {"no primary has the hold": not any(map(facts.is_holding, holders))}
            case "release":
                return {"the node does not reply, or has a hold": not facts.replies(nodes[0]) or facts.is_holding(nodes[0])}
            case "meet" if "--as-replica" in call.flags:
                are_replicas = all(facts.is_linked(node) and facts.find_primary(node) in shard for node in nodes[1:])
                return {"the server is no linked replica of the shard": not are_replicas}
            case "set" | "meet" | "forget" | "copy-functions":
                return {"the result is missing": not call.has_effect()}
        return {}
