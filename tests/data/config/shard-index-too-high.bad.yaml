shard: { index: exporter-3, count: 3 }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:10: shard.index: 3 is not less than the count: wanted 0 to 2
