"""The outages. To add one, write a function that changes the rows or the nodes of a cluster, and add it to FAULTS."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace

from cluster import (
    GHOSTS,
    LOST_ZONE,
    PORT,
    SLOTS,
    ZONES,
    Cluster,
    Counter,
    Node,
    make_id,
)
from network import Network


def lose_zone(cluster: Cluster, end: Callable[[Node], None]) -> list[Node]:
    lost = [node for node in cluster.nodes if node.zone == LOST_ZONE]
    for node in lost:
        if node.is_running:
            end(node)
    cluster.suspected_lines = {}
    return lost


def one_node(cluster: Cluster, network: Network) -> None:
    """One replica refuses connections."""
    network.refuse(cluster.nodes[-1])
    cluster.fail_over(cluster.nodes[0].table, cluster.nodes[-1:])


def narrow(cluster: Cluster, network: Network) -> None:
    """Node tables reach the exporter with 500 Mbit/s at most."""
    network.bytes_per_second = 500e6 / 8


def zone_refused(cluster: Cluster, network: Network) -> None:
    """Zone b, a third of the nodes, refuses connections. The replicas of its primaries are promoted."""
    cluster.fail_over(cluster.nodes[0].table, lose_zone(cluster, network.refuse))


def zone_dark(cluster: Cluster, network: Network) -> None:
    """The same, but all packets to zone b are dropped."""
    cluster.fail_over(cluster.nodes[0].table, lose_zone(cluster, network.black_hole))


def zone_suspected(cluster: Cluster, network: Network) -> None:
    """The seconds before the failovers of zone-dark: each node flags another half of zone b as PFAIL."""
    lost = lose_zone(cluster, network.black_hole)
    cluster.suspected_lines = {
        node.index: cluster.format_line(node, replace(node.row, flag="fail?", is_connected=False)) for node in lost
    }


def zone_cut(cluster: Cluster, network: Network) -> None:
    """Zone b is cut off from its peers but not from the exporter: a split brain in a third of the shards."""
    cluster.split(lambda node: node.zone == LOST_ZONE)


def halves(cluster: Cluster, network: Network) -> None:
    """A partition in two halves. A quarter of the shards is whole on each side, and the others are divided."""
    cut_off = {2 * shard + 1 for shard in range(cluster.shards) if shard % 4 in (1, 3)}
    primaries = [2 * shard for shard in range(cluster.shards) if shard % 4 in (2, 3)]
    cut_off.update(primaries[: (cluster.shards - 1) // 2])
    cluster.split(lambda node: node.index in cut_off)


def tenth(cluster: Cluster, network: Network) -> None:
    """A tenth of the shards is cut off, each with both its nodes."""
    cluster.split(lambda node: node.index // 2 % 10 == 1)


def restart(cluster: Cluster, network: Network, keeps_keys: bool = True) -> None:
    """All nodes are restarted, and load their keys."""
    for node in cluster.nodes:
        network.disconnect(node)
        node.started, node.run_id = time.time(), make_id(node.run_id)
        node.replication_id = make_id(node.replication_id)
        node.requests, node.refusals, node.offset, node.commands = Counter(), Counter(), Counter(), 0
        node.keys_per_slot *= keeps_keys


def restart_empty(cluster: Cluster, network: Network) -> None:
    """All nodes are restarted without their keys."""
    restart(cluster, network, keeps_keys=False)


def findings(cluster: Cluster, network: Network) -> None:
    """Every node has fragmented memory, every replica lags, and the zones have different settings."""
    for node in cluster.nodes:
        node.fragmentation = 1.8
        node.settings = {
            "maxmemory-policy": ("noeviction", "allkeys-lru", "volatile-lru")[node.zone],
            "timeout": str(300 * node.zone),
        }
        if node.row.primary is None:
            node.offset.base += 30_000_000
        else:
            node.lag_bytes = 30_000_000


def ranges(cluster: Cluster, network: Network) -> None:
    """Years of rebalancing have left about 8000 ranges of slots."""
    starts = list(range(0, SLOTS, 2))
    cluster.random.shuffle(starts)
    owners = [node for node in cluster.nodes if node.row.slots]
    for number, node in enumerate(owners):
        node.row.slots = frozenset(slot for start in starts[number :: len(owners)] for slot in (start, start + 1))


def ghosts(cluster: Cluster, network: Network) -> None:
    """The node tables have 300 failed nodes that nobody has removed. Half of them have lost their address."""
    long_ago = int(time.time() - 7 * 86400) * 1000
    for number in range(len(cluster.ghost_lines), len(cluster.ghost_lines) + GHOSTS):
        start = f"{cluster.next_host(len(ZONES))}:{PORT}@{PORT + 10000} master,fail" if number % 2 else ":0@0 master,fail,noaddr"
        cluster.ghost_lines.append(
            f"{make_id(cluster.name, 'ghost', number)} {start} - {long_ago} {long_ago} 0 disconnected\n".encode()
        )


def reshard(cluster: Cluster, network: Network) -> None:
    """A tenth of the primaries each give away a slot in every second."""
    owners = [node for node in cluster.nodes if node.row.slots and node.is_running]
    cluster.moves = list(zip(owners[1::10], owners[2::10], strict=False))


FAULTS: dict[str, Callable[[Cluster, Network], None]] = {
    fault.__name__.replace("_", "-"): fault
    for fault in (
        *(one_node, zone_refused, zone_dark, zone_suspected, zone_cut, halves, tenth),
        *(restart, restart_empty, findings, ranges, ghosts, reshard, narrow),
    )
}
