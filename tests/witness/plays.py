"""The plays of procedures.py, their sabotages and their interruptions."""

import signal
from dataclasses import dataclass, field

from lab import Json


@dataclass(frozen=True)
class Play:
    """A fault, and either the finding whose steps repair it or the calls of `repair` that do."""

    fault: str  # steps as in faults.txt, for node 0; HOW stands for kill, freeze or lose
    operations: str  # of `repair`; each must succeed at least once
    finding: str = ""  # check/situation, or only the check
    calls: str = ""  # the words after `repair`; $0 is the address of node 0
    hows: str = "kill freeze lose"
    gone: tuple[int, ...] = ()  # nodes that never return, so that the play follows the last resort
    is_seen: bool = True  # whether the exporter starts before the fault
    settings: Json = field(default_factory=dict)  # of the exporter


@dataclass(frozen=True)
class Sabotage:
    """Causes a fault just before the first call of an operation in a play. That call must then fail."""

    play: str
    how: str
    operation: str
    fault: str  # steps as in faults.txt
    nodes: tuple[int, ...]


@dataclass(frozen=True)
class Interruption:
    """Sends a signal to the first call of an operation in a play, as soon as a node has run one of its commands."""

    play: str
    how: str
    operation: str
    commands: str  # a pattern for their names in INFO commandstats
    signal_number: signal.Signals = signal.SIGTERM


# Node 0 is a primary, `mate` (3) its replica, and `other` (1) the primary of the next shard.
# Where an operation needs both of its nodes, the broken node is the replica of the third shard.
BYSTANDER = "at other at other at mate down HOW"
# The replica has the old keys, and the primary has only a few new ones and holds back full syncs.
WAITING_REPLICA = (
    f"{BYSTANDER} ; CONFIG SET repl-diskless-sync-delay 86400 ; at mate down kill ; FLUSHALL ; DEBUG CHANGE-REPL-ID ; "
    "write 5 ; at mate start ; wait 3"
)
OPEN_SLOT_LIMITS = dict(limits=dict(migration_slow_seconds="2s", migration_stalled_seconds="4s", migration_idle_seconds="4s"))
PLAYS = {
    "emptied": Play(
        "at mate down HOW ; down kill ; remove dump.rdb ; start ; wait 3 ; write",
        "hold rejoin",
        "data_lost/silent_replica_may_have_the_keys",
    ),
    "shard-down": Play(
        "mate SAVE ; wait 6 ; at mate down HOW ; down kill", "set promote", "slots_uncovered/silent_replica_may_have_the_keys"
    ),
    "shard-down-unseen": Play(
        f"SAVE ; at mate down kill ; down kill ; {BYSTANDER} ; wait 10", "", "slots_uncovered", is_seen=False
    ),
    "owner-saved": Play(
        f"at mate down kill ; at mate remove dump.rdb ; at mate start ; down kill ; {BYSTANDER}", "", "slots_uncovered"
    ),
    "shard-silent": Play("at mate down HOW ; down HOW", "set", "slots_uncovered/owner_does_not_reply", hows="freeze lose"),
    "replica-down": Play("at mate down HOW", "", "node_failed"),
    "two-replicas-down": Play("at mate down HOW ; at other at mate down HOW", "", "node_failed"),
    "replica-replaced": Play("at mate down HOW", "forget", "node_failed", gone=(3,)),
    "split": Play(
        f"{BYSTANDER} ; down bus ; mate CLUSTER FAILOVER TAKEOVER ; write ; at mate write",
        "hold save rejoin",
        "split_brain",
    ),
    # A frozen replica applies the deletions as soon as it continues, so only the keys in its file can be saved.
    "given-away": Play("mate SAVE ; at mate down HOW ; give 4000", "restore", "data_lost/slots_were_given_away"),
    # The exporter needs 15 s to learn the usual rate of new connections.
    "no-new-clients": Play(f"wait 15 ; {BYSTANDER} ; down new", "promote", "connections_refused/no_connection_arrives"),
    "open-slots": Play(
        f"slots other IMPORTING $id ; slots self MIGRATING $other_id ; {BYSTANDER}",
        "close-slots",
        "migration_stalled/slots_left_open",
        settings=OPEN_SLOT_LIMITS,
    ),
    "not-elected": Play(
        f"{BYSTANDER} ; mate CONFIG SET cluster-replica-no-failover yes ; down kill", "promote", "slots_uncovered"
    ),
    "quorum": Play(f"{BYSTANDER} ; down kill ; at other down kill", "promote", "quorum_lost"),
    "disk-full": Play(f"{BYSTANDER} ; wait 8 ; diskfull ; BGSAVE", "save", "persistence_failing"),
    "replica-disk-full": Play("at mate diskfull ; mate BGSAVE ; wait 6 ; at mate down HOW", "", "node_failed"),
    "quorum-given-up": Play("down HOW ; at other down HOW", "promote", "quorum_lost", gone=(0, 1)),
    "shard-given-up": Play("at mate down HOW ; down HOW", "assign", "slots_uncovered", gone=(0, 3)),
    "held": Play("at mate down HOW", "hold release", calls="hold $0 ; release $0"),
    # The replica refuses to read until `save` changes two of its settings.
    "stale-replica-saved": Play(
        "mate CONFIG SET replica-serve-stale-data no cluster-replica-no-failover yes ; down HOW ; wait 10",
        "save promote",
        calls="save $3 replica.keys ; promote $3 --replaces $0 --primary-is-gone",
    ),
    "waiting-replica": Play(WAITING_REPLICA, "rejoin", calls="rejoin $3 --primary $0"),
    "waiting-replica-saved": Play(
        WAITING_REPLICA,
        "rejoin restore",
        calls="rejoin $3 --primary $0 --no-restore --file replica.keys ; restore replica.keys $0",
    ),
    "waiting-replica-promoted": Play(WAITING_REPLICA, "promote", calls="promote $3 --replaces $0 --primary-is-emptied"),
    "orphans": Play(f"orphan ; {BYSTANDER}", "move-orphans", calls="move-orphans $1"),
    "newcomer": Play(BYSTANDER, "meet", calls="meet $0 NEW_HOST:NEW_PORT"),
    "old-sync": Play(
        f"{BYSTANDER} ; ACL SETUSER repl -psync +sync ; CLIENT KILL TYPE replica ; wait 8 ; ACL SETUSER repl +psync",
        "resync",
        calls="resync $3",
    ),
    "no-functions": Play(f"at other FUNCTION FLUSH ; {BYSTANDER}", "copy-functions", calls="copy-functions $0 $1"),
}

NO_CONFIG = "ACL SETUSER admin -config|set"
NO_SLOTS = "ACL SETUSER admin -cluster|addslots -cluster|addslotsrange -cluster|setslot"
VOTERS = (1, 2)
SABOTAGES = {
    "full-disk": Sabotage("disk-full", "kill", "save", "diskfull", (0,)),
    "dump-refused": Sabotage("split", "kill", "save", "ACL SETUSER admin -dump", (0,)),
    "hold-refused": Sabotage("emptied", "kill", "hold", NO_CONFIG, (0,)),
    "release-frozen": Sabotage("held", "kill", "release", "down freeze", (0,)),
    "setting-refused": Sabotage("shard-down", "kill", "set", NO_CONFIG, VOTERS),
    "node-dies-again": Sabotage("emptied", "kill", "rejoin", "down kill", (3,)),
    "no-votes": Sabotage("not-elected", "kill", "promote", "down freeze", VOTERS),
    "takeover-frozen": Sabotage("quorum", "kill", "promote", "down freeze", (3, 4)),
    "handover-no-votes": Sabotage("no-new-clients", "kill", "promote", "down freeze", VOTERS),
    "missing-database": Sabotage("given-away", "freeze", "restore", "database", (1,)),
    "restore-frozen": Sabotage("given-away", "freeze", "restore", "down freeze", (1, 4)),
    "target-full": Sabotage("open-slots", "kill", "close-slots", "CONFIG SET maxmemory 1", (1,)),
    "heir-refuses": Sabotage("shard-given-up", "kill", "assign", NO_SLOTS, VOTERS),
    "forget-refused": Sabotage("replica-replaced", "kill", "forget", "ACL SETUSER admin -cluster|forget", (0, 1, 2, 4, 5)),
    "owner-full": Sabotage("orphans", "kill", "move-orphans", "CONFIG SET maxmemory 1", (0,)),
    "bus-closed": Sabotage("newcomer", "kill", "meet", "down bus", (6,)),
    "reset-refused": Sabotage("old-sync", "kill", "resync", "ACL SETUSER admin -cluster|reset", (3,)),
    "functions-refused": Sabotage("no-functions", "kill", "copy-functions", "ACL SETUSER admin -function|restore", (1,)),
}
INTERRUPTIONS = {
    "save": Interruption("stale-replica-saved", "kill", "save", r"config\|set", signal.SIGINT),
    "restore": Interruption("given-away", "kill", "restore", r"restore[\w-]*"),
    "hold": Interruption("emptied", "freeze", "hold", r"config\|set", signal.SIGHUP),
    "release": Interruption("held", "kill", "release", r"config\|set"),
    "rejoin": Interruption("waiting-replica", "kill", "rejoin", "dump", signal.SIGINT),
    "move-orphans": Interruption("orphans", "kill", "move-orphans", r"cluster\|setslot|dump|migrate"),
    "promote": Interruption("waiting-replica-promoted", "kill", "promote", r"cluster\|failover"),
    "assign": Interruption("shard-given-up", "kill", "assign", r"cluster\|(?:bumpepoch|addslots\w*|delslots\w*|setslot)"),
    "close-slots": Interruption("open-slots", "kill", "close-slots", "migrate", signal.SIGINT),
    "set": Interruption("shard-down", "kill", "set", r"config\|set"),
    "forget": Interruption("replica-replaced", "kill", "forget", r"cluster\|forget"),
    "meet": Interruption("newcomer", "kill", "meet", r"cluster\|meet"),
    "resync": Interruption("old-sync", "kill", "resync", r"cluster\|reset"),
    "copy-functions": Interruption("no-functions", "kill", "copy-functions", r"function\|dump"),
}
