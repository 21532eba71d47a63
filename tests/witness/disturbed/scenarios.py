"""The scenarios of operations.txt and obstacles.txt, and what the seed makes of them."""

import random
import re

from disturbed.situations import CHECK, SITUATIONS
from lab import Json
from witness import SERVERS

UNDISTURBED, IMPOSSIBLE = "none", "impossible"
SIGNALS = ("SIGINT", "SIGTERM", "SIGHUP")
# What happens to the victim while the call is stopped. `run N` lets the call go on for N seconds in between.
FAULTS = {
    "crash": "crash",  # it returns with its AOF after the call
    "restart": "restart",  # it returns at once, without any keys
    "failover": "failover",
    "flush": "flush",
    "freeze": "down freeze ; run 7",
    "lag": "lag ; add 20 ; run 7",
    "lag-crash": "lag ; run 3 ; crash",
}
REPETITIONS = ("twice", "together")  # the same command runs again after the call, or while the call is stopped
WRONG_CALLS = ("wrong-node", "wrong-cluster", "old")  # old: the situation has moved on


def plan_call(dice: random.Random, number: int, suite: list[list[str]]) -> Json:
    """The next scenario of the shuffled suite."""
    scenario = [re.sub(r"\[(.*?)\]", lambda match: dice.choice(match[1].split(",")), cell) for cell in suite[number % len(suite)]]
    situation, disturbance, detail, steps = [*scenario, "", ""][:4]
    if disturbance not in (UNDISTURBED, IMPOSSIBLE, *SIGNALS, *FAULTS, *REPETITIONS, *WRONG_CALLS):
        raise ValueError(f"unknown disturbance {disturbance}")
    words = detail if disturbance in WRONG_CALLS else SITUATIONS[situation].words
    moments = [it for it in SITUATIONS[situation].moments if disturbance not in SIGNALS or CHECK not in it[0]]
    return dict(
        name=f"{words.split()[0]}/{situation}/{disturbance}",
        situation=situation,
        disturbance=disturbance,
        words=words,
        victim=detail if disturbance in FAULTS else "",
        before=steps.split(" ; ") if steps else [],
        server=dice.choice(SERVERS),
        shard=dice.randrange(3),
        moment=dice.choice(moments),
    )
