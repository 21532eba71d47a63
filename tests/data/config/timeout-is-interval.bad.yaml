poll: { interval: 5s, timeout: 5s }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:23: poll.timeout: 5s is not less than the interval of 5s
