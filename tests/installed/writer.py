"""Increments counters in all shards until SIGTERM. It follows redirects and repeats nothing, so any error or lost write ends it.

The arguments are a host, the password, and for TLS the directory of the certificates.
"""

import signal
import socket
import ssl
import sys
import threading
import time


def increment(host: str, key: str) -> str:
    server = socket.create_connection((host, 6379), timeout=10)
    if len(sys.argv) > 3:
        context = ssl.create_default_context(cafile=f"{sys.argv[3]}/ca.crt")
        context.load_cert_chain(f"{sys.argv[3]}/tls.crt", f"{sys.argv[3]}/tls.key")
        server = context.wrap_socket(server, server_hostname=sys.argv[1])
    with server, server.makefile() as replies:
        server.sendall(f"AUTH {sys.argv[2]}\r\nINCR {key}\r\n".encode())
        replies.readline()
        return replies.readline().strip()


end = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: end.set())
owners = {f"{{{tag}}}{time.time()}": socket.gethostbyname(sys.argv[1]) for tag in "abc"}
count = 0
while not end.is_set():
    count += 1
    for key in owners:
        for _ in range(16):
            reply = increment(owners[key], key)
            if not reply.startswith("-MOVED "):
                break
            owners[key] = reply.split()[2].rsplit(":", 1)[0]
        if reply != f":{count}":
            sys.exit(f"write {count} to {owners[key]} got the reply {reply!r}")
    if count == 1:
        print("started", flush=True)
    time.sleep(0.1)
print(f"{count * len(owners)} writes, none failed or lost")
