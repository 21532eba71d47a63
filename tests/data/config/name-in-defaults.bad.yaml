defaults: { name: a, seeds: [h] }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:13: defaults.name: every cluster has its own name: give it under clusters
# wanted: 1:22: defaults.seeds: every cluster has its own seeds: give them under clusters
