"""The sockets of the simulated nodes."""

from __future__ import annotations

import ctypes
import select
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from cluster import (
    PORT,
    Connection,
    Node,
)
from replies import parse_requests, reply_cluster_nodes, reply_info

NETWORK = "198.18.0.0/15"  # Reserved for benchmarks. It is routed to the loopback device of the namespace.
SO_ATTACH_FILTER = 26


def enter_network() -> None:
    """Makes NETWORK local. Refuses to run in a namespace from which packets could leave."""
    devices = [line.split(":")[0].strip() for line in Path("/proc/net/dev").read_text().splitlines()[2:]]
    routes = Path("/proc/net/route").read_text().splitlines()[1:]
    if routes or any(name.startswith(("eth", "en", "wl")) for name in devices):
        sys.exit("run this in a network namespace of its own: unshare -rn COMMAND")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["ip", "route", "replace", "local", NETWORK, "dev", "lo", "src", "127.0.0.1"], check=True)


class Network:
    """The sockets of all nodes."""

    def __init__(self, watched: Node) -> None:
        self.poller, self.watched = select.epoll(), watched
        self.handlers: dict[int, Callable[[], None]] = {}
        self.sent_tables = self.sent_bytes = 0
        self.bytes_per_second: float | None = None

    def register(self, descriptor: int, handler: Callable[[], None]) -> None:
        self.handlers[descriptor] = handler
        self.poller.register(descriptor, select.EPOLLIN)

    def listen(self, node: Node) -> None:
        listener = node.listener = socket.create_server((node.host, PORT), backlog=64)
        listener.setblocking(False)
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.register(listener.fileno(), lambda: self.accept(node, listener))

    def accept(self, node: Node, listener: socket.socket) -> None:
        try:
            connection = Connection(node, listener.accept()[0])
        except OSError:
            return
        connection.socket.setblocking(False)
        node.connections.add(connection)
        self.register(connection.socket.fileno(), lambda: self.serve(connection))

    def serve(self, connection: Connection) -> None:
        was_blocked = bool(connection.unsent)
        try:
            if not was_blocked:
                self.read(connection)
            while connection.unsent:
                sent = connection.socket.send(connection.unsent[0])
                if rest := connection.unsent.popleft()[sent:]:
                    connection.unsent.appendleft(rest)
        except BlockingIOError:
            pass
        except (OSError, ValueError):
            return self.close(connection)
        if was_blocked != bool(connection.unsent):
            self.poller.modify(connection.socket, select.EPOLLOUT if connection.unsent else select.EPOLLIN)

    def read(self, connection: Connection) -> None:
        data, node, now = connection.socket.recv(65536), connection.node, time.time()
        if not data:
            raise ConnectionResetError
        replies, connection.unread = parse_requests(connection.unread + data)
        if node is self.watched and reply_info in replies:
            print("poll", self.sent_tables, self.sent_bytes, flush=True)
        texts = []
        for reply in replies:
            texts.append(reply(node, now))
            node.commands += 1
        if text := b"".join(texts):
            connection.unsent.append(memoryview(text))
        self.sent_tables += replies.count(reply_cluster_nodes)
        self.sent_bytes += len(text)
        if self.bytes_per_second and reply_cluster_nodes in replies:
            time.sleep(len(text) / self.bytes_per_second)

    def close(self, connection: Connection) -> None:
        del self.handlers[connection.socket.fileno()]
        connection.node.connections.discard(connection)
        connection.socket.close()

    def disconnect(self, node: Node) -> None:
        for connection in list(node.connections):
            self.close(connection)

    def refuse(self, node: Node) -> None:
        """The server has ended, and its host refuses connections."""
        assert node.listener
        node.is_running = False
        del self.handlers[node.listener.fileno()]
        node.listener.close()
        self.disconnect(node)

    def black_hole(self, node: Node) -> None:
        """The host is gone: a socket filter drops every packet."""
        assert node.listener
        node.is_running = False
        drop_all = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
        for each in [node.listener, *(connection.socket for connection in node.connections)]:
            each.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(drop_all)))
