defaults:
  password: *hunter2
clusters: [{ name: a, seeds: [h] }]
# wanted: 2:13: what begins with * refers to an anchor: quote it to have it as text
