shard: { count: 3 }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:1: shard.index: missing: wanted 0 to 2
