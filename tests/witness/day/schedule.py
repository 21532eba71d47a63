"""What happens when. All times are shares of the day, from 0 to 1."""

import itertools

# Time and visitors, as a share of the peak. Between two points, the number of visitors changes evenly.
VISITORS = [(0, 0.2), (0.08, 0.6), (0.12, 1), (0.18, 1), (0.22, 0.6), (0.68, 0.6), (0.73, 0.01), (0.92, 0.01), (1, 0.5)]
DEPLOYMENT, BATCH_START, BATCH_END, ROLLING_RESTART, NEW_SHARD = 0.24, 0.28, 0.38, 0.44, 0.56
# One run of the indexer ends as the rolling restart begins, and one at night, when it is almost all of the traffic.
INDEXER_RUNS = [(0.39, 0.44), (0.76, 0.83)]
# A replica has a full sync while many keys expire.
TOKENS_START, FULL_SYNC, TOKENS_END = 0.09, 0.15, 0.21
QUEUE_RESTS = [(0.13, 0.23), (0.43, 0.52), (0.78, 0.95)]
NIGHT, MORNING = 0.73, 0.92


def count_visitors(time: float) -> float:
    for (start, before), (end, after) in itertools.pairwise(VISITORS):
        if time <= end:
            return before + (after - before) * (max(time, 0) - start) / (end - start)
    return VISITORS[-1][1]
