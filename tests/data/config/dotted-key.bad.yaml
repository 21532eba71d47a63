poll.interval: 7s
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:1: unknown key, known are poll, defaults, clusters, shard, storage, web, log
