"""The situations in which a run calls an operation."""

from dataclasses import dataclass

# A moment is a pattern for commands in INFO commandstats, and how many of them the nodes have run for the call.
# A replica counts the writes of its primary again.
Moment = tuple[str, int]

DUMP, RESTORE, MIGRATE = "dump", r"restore[\w-]*", "migrate"
FAILOVER, CONFIG_SET = r"cluster\|failover", r"config\|set"
ADD_SLOTS = r"cluster\|(?:addslots\w*|delslots\w*|setslot)"
CHECK = "discard"  # a call tests its permissions with MULTI and DISCARD after it has decided, and before it changes anything


@dataclass(frozen=True)
class Situation:
    steps: str  # each begins with its node, and goes on with a verb of cluster.py or a command
    words: str  # of the usual call, after `repair`
    moments: tuple[Moment, ...]  # at which the call can be disturbed


def before_or_after(commands: str) -> tuple[Moment, ...]:
    return (f"{CHECK}|{commands}", 1), (commands, 1)


NO_FAILOVER = "R CONFIG SET cluster-replica-no-failover yes"
# The replica waits for a full sync with all keys, and the primary has only a few new keys.
EMPTIED = "P add 6000 ; P empty"
SITUATIONS = {
    "save": Situation("P add 6000", "save $P keys.resp", ((DUMP, 1), (DUMP, 2000))),
    "restore": Situation("P add 9000 ; P backup ; P forget", "restore keys.resp $P", ((RESTORE, 1), (RESTORE, 9000))),
    "orphans": Situation("O orphan P", "move-orphans $O", ((RESTORE, 1), (RESTORE, 2000), ("unlink|del", 1))),
    "migration": Situation("P add 6000 ; P migrate O", "close-slots $P $O", ((MIGRATE, 1), (MIGRATE, 20))),
    "marks": Situation("P add 200 ; P mark O", "close-slots $P", ((ADD_SLOTS, 1),)),
    "rejoin": Situation(EMPTIED, "rejoin $R --primary $P", ((DUMP, 1), (DUMP, 2000), (RESTORE, 1))),
    "handover": Situation("P add 200", "promote $R", before_or_after(FAILOVER)),
    "election": Situation(f"{NO_FAILOVER} ; P lose kill", "promote $R --replaces $P", before_or_after(FAILOVER)),
    "silent": Situation(
        f"{NO_FAILOVER} ; P lose lose", "promote $R --replaces $P --primary-is-gone", before_or_after(FAILOVER)[:1]
    ),
    "takeover": Situation(
        "P down kill ; O lose kill ; P lose kill", "promote $R --replaces $P --without-election", before_or_after(FAILOVER)
    ),
    "blocked": Situation("P block", "promote $R --replaces $P --primary-is-blocked", before_or_after(FAILOVER)),
    "emptied": Situation(EMPTIED, "promote $R --replaces $P --primary-is-emptied", ((FAILOVER, 1), (DUMP, 1))),
    "unassigned": Situation("P unassign everywhere $first $last", "assign $SLOTS --to $P", before_or_after(ADD_SLOTS)),
    "abandoned": Situation(
        "R lose kill ; P lose kill", "assign $SLOTS --to $O --from $P --owner-is-gone", before_or_after(ADD_SLOTS)
    ),
    "resync": Situation("P add 200 ; P downgrade", "resync $R", before_or_after(r"cluster\|reset")),
    "hold": Situation("", "hold $P", ((CONFIG_SET, 1),)),
    "release": Situation("P repair hold", "release $P", ((CONFIG_SET, 1),)),
    "newcomer": Situation("P add 200", "meet $P $N --as-replica", before_or_after(r"cluster\|meet")),
    "new-node": Situation("", "meet $P $N", before_or_after(r"cluster\|meet")),
    "ghost": Situation("R lose kill", "forget $R", before_or_after(r"cluster\|forget")),
    "functions": Situation("O FUNCTION FLUSH", "copy-functions $P $O", ((r"function\|dump", 1),)),
    "setting": Situation(
        "P at all CONFIG SET cluster-require-full-coverage no", "set cluster-require-full-coverage yes", ((CONFIG_SET, 1),)
    ),
}
