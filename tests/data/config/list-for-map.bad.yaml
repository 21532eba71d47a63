log: [info, json]
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:1: log: found a list, wanted a map of keys
