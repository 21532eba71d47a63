shard: { index: -1, count: 3 }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:10: shard.index: "-1" is neither a number from 0 nor the name of a pod, which ends in one: exporter-3
