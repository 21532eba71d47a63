defaults:
  password:hunter2
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:1: defaults: found text, wanted a map of keys: a space is missing after `password:`
