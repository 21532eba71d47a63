defaults:
  password:hunter2
  username: monitor
clusters: [{ name: a, seeds: [h] }]
# wanted: 2:11: a space is missing after the colon
