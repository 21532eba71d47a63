"""A testbed with the clients of findings.txt: they fill memory, hold connections or keep a node busy."""

import contextlib
import itertools
import socket
import time
from collections.abc import Callable

import redis

import lab
from decision_testbed import DecisionTestbed
from lab import Node
from testbed import NO_REPLY

CACHE_KEYS = 2000  # of 10 kB each
READ_CACHE = """for i = ARGV[1] + 1, ARGV[1] + ARGV[2] do
    local key = KEYS[1] .. i
    if redis.call('STRLEN', key) == 0 then redis.call('SETEX', key, 999, string.rep('x', 10000)) end
end"""
SCRIPT_KEYS = 5000  # that one script writes or deletes


def name_key(node: Node, name: str) -> str:
    """A key in the slot `$slot` of the node's shard."""
    return f"{{{lab.TAGS[node.shard][0]}}}{name}"


class LoadTestbed(DecisionTestbed):
    def repeat(self, pause: float, action: Callable[[], object]) -> None:
        """Repeats an action until `calm`, whatever the server replies."""

        def run() -> None:
            while not self.calmed.wait(pause):
                with contextlib.suppress(*NO_REPLY):
                    action()

        lab.background(run)

    def do_calm(self, node: Node) -> None:
        """Ends all that repeats, and closes the held connections."""
        self.calmed.set()
        time.sleep(0.5)
        while self.held:
            self.held.pop().close()
        time.sleep(0.5)

    def do_keys(self, node: Node, count: str, size: str, rounds: str = "1") -> None:
        for number in list(range(int(count))) * int(rounds):
            node("SET", name_key(node, f"value{number}"), "x" * int(size))

    def do_lists(self, node: Node) -> None:
        """Writes three lists of 8 MB, whose first elements are small. The list `largest` has one element more."""
        for name, length in dict(first=100, second=100, largest=101).items():
            node("RPUSH", name_key(node, name), *("x" * (5000 if n < 20 else 100_000) for n in range(length)))

    def do_scripts(self, node: Node, count: str) -> None:
        """Loads scripts of 100 kB."""
        for number in range(int(count)):
            node("SCRIPT", "LOAD", f"return {number} --{'x' * 100_000}")

    def do_fragment(self, node: Node, count: str, size: str, kept: str = "0") -> None:
        """Writes keys, and deletes them. With a `kept` of 8, every eighth key stays."""
        write = f"redis.call('SET', KEYS[1] .. i, string.rep('x', {size}))"
        delete = f"if {kept} == 0 or i % {kept} > 0 then redis.call('DEL', KEYS[1] .. i) end"
        connection = node.connection(30)
        for statement, first in itertools.product([write, delete], range(0, int(count), SCRIPT_KEYS)):
            lab.ask(connection, "EVAL", f"for i = {first + 1}, {first + SCRIPT_KEYS} do {statement} end", 1, name_key(node, ""))

    def do_fragment_buffers(self, node: Node) -> None:
        """The commands of an open transaction lie between those of one that is discarded. No defragmentation moves them."""
        kept, discarded = node.connection(30), node.connection(30)
        for connection in kept, discarded:
            lab.ask(connection, "MULTI")
        for _ in range(6000):
            for connection in [kept] + [discarded] * 15:
                lab.ask(connection, "ECHO", "x" * 1200)
        lab.ask(discarded, "DISCARD")
        self.repeat(60, kept.connect)  # keeps the connection from being collected

    def do_cache(self, node: Node, pause: str, count: str) -> None:
        """Fills a cache with 20 MB. After each pause, a client reads the next `count` keys, and writes those that it misses."""
        connection, key = node.connection(), name_key(node, "cached")
        for number in range(1, CACHE_KEYS + 1):
            node("SETEX", f"{key}{number}", 999, "x" * 10_000)

        starts = itertools.cycle(range(0, CACHE_KEYS, int(count)))
        self.repeat(float(pause), lambda: lab.ask(connection, "EVAL", READ_CACHE, 1, key, next(starts), count))

    def do_burst(self, node: Node) -> None:
        """For six seconds, a client requests more than the whole cache, and reads no reply."""
        requests = "".join(f"GET {name_key(node, 'cached')}{n % CACHE_KEYS + 1}\r\n" for n in range(2700))
        with socket.create_connection((node.ip, lab.PORT)) as client:
            client.sendall(f"AUTH app {lab.PASSWORD}\r\n{requests}".encode())
            time.sleep(6)

    def do_part(self, node: Node, size: str, sent: str) -> None:
        """A client with the name `partial` sends a part of a value, and then only a few bytes in each second."""
        client = socket.create_connection((node.ip, lab.PORT))
        client.sendall(f"AUTH app {lab.PASSWORD}\r\nCLIENT SETNAME partial\r\n".encode())
        time.sleep(0.5)  # before its login, a client may send no large value
        client.sendall(f"*2\r\n$4\r\nECHO\r\n${size}\r\n{'x' * int(sent)}".encode())
        self.repeat(0.2, lambda: client.sendall(b"x"))

    def do_knock(self, node: Node) -> None:
        """Opens and closes 20 connections a second."""
        self.repeat(0.05, lambda: socket.create_connection((node.ip, lab.PORT), 1).close())

    def do_crowd(self, node: Node) -> None:
        """Takes each connection that the node has left, now and later."""

        def take_all() -> None:
            while not self.calmed.is_set():
                client = socket.create_connection((node.ip, lab.PORT), 1)
                client.sendall(f"AUTH app {lab.PASSWORD}\r\n".encode())
                if not client.recv(100).startswith(b"+OK"):
                    return
                self.held.append(client)

        with contextlib.suppress(OSError):
            take_all()
        self.repeat(0.05, take_all)

    def do_stall(self, node: Node) -> None:
        """The node works only for a moment between two pauses."""
        connection = node.connection()
        self.repeat(0, lambda: lab.ask(connection, "DEBUG", "SLEEP", 0.3))

    def do_miss_stream(self, node: Node) -> None:
        """Repeats a SYNC until the replica acknowledges it before the child process of the primary has ended."""
        for _ in range(40):
            node("CLIENT", "KILL", "TYPE", "replica")
            time.sleep(5)
            if int(self.info(self.mate(node), "master_last_io_seconds_ago")) >= 2:
                return
        raise redis.RedisError("the primary has never missed the acknowledgement")
