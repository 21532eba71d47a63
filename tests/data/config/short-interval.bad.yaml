poll: { interval: 50ms, timeout: 10ms }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:9: poll.interval: 50ms is less than 100ms
