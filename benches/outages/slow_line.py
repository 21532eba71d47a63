"""Relays a port of loopback with a delay in both directions, and without a limit on the bandwidth."""

from __future__ import annotations

import queue
import socket
import time
from contextlib import suppress
from functools import partial

from measurement import run_in_background


def start_slow_line(port: int, target: int, round_trip: float) -> None:
    listener = socket.create_server(("127.0.0.1", port))

    def accept() -> None:
        while True:
            near, _ = listener.accept()
            far = socket.create_connection(("127.0.0.1", target))
            for source, sink in ((near, far), (far, near)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                parts: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
                run_in_background(partial(receive, source, parts, round_trip / 2))
                run_in_background(partial(deliver, parts, sink))

    run_in_background(accept)


def receive(source: socket.socket, parts: queue.SimpleQueue[tuple[float, bytes]], delay: float) -> None:
    """Queues each part with the time at which it is due. An empty part is the end."""
    with suppress(OSError):
        while part := source.recv(1 << 20):
            parts.put((time.monotonic() + delay, part))
    parts.put((0, b""))


def deliver(parts: queue.SimpleQueue[tuple[float, bytes]], sink: socket.socket) -> None:
    with suppress(OSError):
        for due, part in iter(parts.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(part)
        sink.shutdown(socket.SHUT_WR)
