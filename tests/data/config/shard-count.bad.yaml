shard: { index: 0, count: 0 }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:20: shard.count: 0: wanted 1 to 1024
