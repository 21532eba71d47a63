"""A testbed with the faults of findings.txt that change files, processes, clocks, certificates and the members of the cluster."""

import os
import re
import resource
import signal
from pathlib import Path

import lab
from lab import Node
from load_testbed import LoadTestbed, name_key
from shape import name_tls_files


class HostTestbed(LoadTestbed):
    # Files and processes

    def do_conf(self, node: Node, line: str) -> None:
        with node.dir.with_suffix(".conf").open("a") as file:
            print(line, file=file)

    def do_edit(self, node: Node, pattern: str, replacement: str) -> None:
        """Changes the nodes.conf of a stopped node, which stands in for a race."""
        file = node.dir / "nodes.conf"
        file.write_text(re.sub(pattern, replacement, file.read_text()))

    def do_mark_importing(self, node: Node, slot: str, source: str) -> None:
        self.do_edit(node, r"myself.*", rf"\g<0> [{slot}-<-{source}]")

    def do_delete(self, node: Node, name: str) -> None:
        """Unlike `remove`, it does not wait until the node has stopped."""
        (node.dir / name).unlink()

    def do_wipe(self, node: Node) -> None:
        """Restarts a node without its volume."""
        self.apply(["down kill", "remove dump.rdb appendonlydir nodes.conf", "start"], [node.index])

    def do_revive(self, node: Node) -> None:
        self.revive(node)

    def do_few_files(self, node: Node) -> None:
        """Lowers only the soft limit, which needs no privilege to raise again."""
        _, hard = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (8, hard))

    def stop_child(self, node: Node) -> int:
        """Stops the child process that saves, and returns its id."""
        child = int(Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children").read_text())
        os.kill(child, signal.SIGSTOP)
        return child

    def do_own_clock(self, node: Node) -> None:
        """From its next start on, the server has a wall clock that `clock` sets."""
        library, program = node.dir.with_suffix(".so"), node.dir.with_suffix(".sh")
        source = Path(__file__).with_name("clock.c")
        lab.run("cc", "-shared", "-fPIC", f'-DCLOCK_FILE="{node.dir}.clock"', "-o", library, source)
        program.write_text(f'#!/bin/sh\nLD_PRELOAD={library} exec {node.program} "$@"\n')
        program.chmod(0o755)
        node.program = str(program)

    def do_clock(self, node: Node, seconds: str) -> None:
        new = node.dir.with_suffix(".new")
        new.write_text(seconds)
        new.replace(node.dir.with_suffix(".clock"))

    def do_certificate(self, node: Node, days: str) -> None:
        """Writes a certificate that ends after so many days to the file `$certificate`."""
        authority, certificate, key = name_tls_files(self.folder).values()
        request, renewed = node.dir.with_suffix(".csr"), node.dir.with_suffix(".pem")
        convert = ["openssl", "x509", "-copy_extensions", "copy"]
        lab.run(*convert, "-x509toreq", "-ext", "subjectAltName", "-in", certificate, "-key", key, "-out", request)

        signature: list[str | Path] = ["-CA", authority, "-CAkey", self.folder / "ca.key"]
        lab.run(*convert, "-req", "-in", request, *signature, "-days", days, "-out", renewed)

    # Members and slots

    def do_break_link(self, node: Node) -> None:
        """The replica of the node loses its link, and its login fails from now on."""
        self.mate(node)("CONFIG", "SET", "masterauth", "wrong")
        node("CLIENT", "KILL", "TYPE", "replica")

    def do_forget(self, node: Node) -> None:
        for other in filter(self.runs, set(self.nodes) - {node}):
            other("CLUSTER", "FORGET", node.id)

    def do_join(self, node: Node, role: str) -> None:
        """A new server joins as an empty `primary`, or as a `replica` of the node."""
        new = self.add_server()
        for member in self.nodes[:-1]:
            member("CLUSTER", "MEET", new.ip, lab.PORT)
        lab.until(lambda: all(new.id in it("CLUSTER", "NODES") and it.id in new("CLUSTER", "NODES") for it in self.nodes))

        if role == "replica":
            new("CLUSTER", "REPLICATE", node.id)
            lab.until(lambda: self.is_linked(new))

    def do_open_slot(self, node: Node) -> None:
        """Writes the key `moved`, and opens `$slot` to the next shard."""
        node("SET", name_key(node, "moved"), "value")
        self.apply(["at other CLUSTER SETSLOT $slot IMPORTING $id", "CLUSTER SETSLOT $slot MIGRATING $other_id"], [node.index])

    def do_drop_slot(self, node: Node, slot: str) -> None:
        """No node owns the slot any more. The second round is for a node that has heard from the owner during the first."""
        self.apply([f"unassign everywhere {slot} {slot}", "wait 1", f"unassign everywhere {slot} {slot}"], [node.index])

    def do_disown(self, node: Node) -> None:
        """The next shard gets `$slot`, and the node keeps its keys."""
        self.apply(["drop_slot $slot", "at other CLUSTER ADDSLOTS $slot", "wait 3"], [node.index])

    def do_scatter(self, node: Node) -> None:
        """The next shard gets every second slot that has no keys. A reply to CLUSTER NODES then has more than 20 kB."""
        other = self.other(node)
        slots = set(lab.SLOTS[node.shard][::2]) - set(map(lab.slot, lab.TAGS[node.shard]))
        for command in ["MULTI"], ["CLUSTER", "DELSLOTS", *slots], ["CLUSTER", "ADDSLOTS", *slots], ["CLUSTER", "BUMPEPOCH"]:
            other(*command)
        other("EXEC")
        lab.until(lambda: slots.isdisjoint(self.own_slots(node)))

    def do_second_cluster(self, node: Node) -> None:
        """Starts a cluster at 127.0.0.31 and 127.0.0.32. It has the higher epoch for the slots of the first shard only."""
        config = self.shape.render_config(self.folder)
        winner, loser = self.foreign = [Node(index, self.folder, self.server, self.persistence, config) for index in (20, 21)]
        winner("CLUSTER", "ADDSLOTSRANGE", 0, lab.SLOTS[0][-1])
        winner("CLUSTER", "SET-CONFIG-EPOCH", 100)
        loser("CLUSTER", "ADDSLOTSRANGE", lab.SLOTS[1][0], lab.SLOTS[-1][-1])
        winner("CLUSTER", "MEET", loser.ip, lab.PORT)
        lab.until(lambda: all("state:ok" in it("CLUSTER", "INFO") for it in self.foreign))
