"""Simulates Valkey Clusters with switchable faults, in one process.

    unshare -rn python3 simulator.py --nodes 100

Each line of standard input is the name of a fault (see FAULTS), which all clusters then get. Standard output has the
lines `ready SEED...`, `applied FAULT`, and `poll TABLES BYTES` whenever a poll reaches the first node of the first
cluster, with all node tables and bytes sent so far.
"""

from __future__ import annotations

import argparse
import gc
import os
import resource
import sys
import time
from collections.abc import Iterator

from cluster import (
    PORT,
    ZONES,
    Cluster,
)
from faults import FAULTS
from network import Network, enter_network


def count_hosts(zone: int, second_byte: int) -> Iterator[str]:
    return (f"198.{second_byte}.{60 * zone + number // 250}.{number % 250 + 1}" for number in range(60 * 250))


def main() -> None:
    faults = "\n".join(f"  {name:15} {fault.__doc__}" for name, fault in FAULTS.items())
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"faults:\n{faults}", formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--nodes", type=int, default=30, help="nodes of each cluster")
    parser.add_argument("--clusters", type=int, default=1)
    parser.add_argument("--second", action="store_true", help="use other addresses and ids, next to another simulator")
    options = parser.parse_args()
    enter_network()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))

    hosts = [count_hosts(zone, 18 + options.second) for zone in range(len(ZONES) + 1)]
    clusters = [
        Cluster(f"{options.second}{number}", options.nodes, lambda zone: next(hosts[zone])) for number in range(options.clusters)
    ]
    network = Network(watched=clusters[0].nodes[0])
    for cluster in clusters:
        for node in cluster.nodes:
            network.listen(node)

    def apply_faults() -> None:
        names = os.read(0, 4096).decode()
        if not names:
            sys.exit()
        for name in names.split():
            for cluster in clusters:
                FAULTS[name](cluster, network)
                cluster.update()
            print("applied", name, flush=True)

    network.register(0, apply_faults)
    gc.freeze()
    print("ready", *(f"{cluster.nodes[0].host}:{PORT}" for cluster in clusters), flush=True)
    next_move = 0.0
    while True:
        for descriptor, _ in network.poller.poll(0.5):
            if handler := network.handlers.get(descriptor):
                handler()
        if time.time() >= next_move:
            next_move = time.time() + 1
            for cluster in clusters:
                if cluster.moves:
                    cluster.move_slots()


if __name__ == "__main__":
    main()
