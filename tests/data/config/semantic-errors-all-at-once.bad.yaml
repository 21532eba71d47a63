poll: { interval: 1s, timeout: 2s, slow_interval: 500ms, concurrency: 0 }
clusters:
  - { name: a, seeds: ["h:0"] }
  - { name: a, seeds: ["h"] }
log: { level: loud, format: xml }
# wanted: 1:23: poll.timeout: 2s is not less than the interval of 1s
# wanted: 1:36: poll.slow_interval: 500ms is less than the interval of 1s
# wanted: 1:58: poll.concurrency: wanted at least 1
# wanted: 3:24: clusters[0].seeds[0]: the port is not a number from 1 to 65535
# wanted: 4:7: clusters[1].name: taken by another cluster
# wanted: 5:8: log.level: "loud" is no level: wanted error, warn, info, debug or trace
# wanted: 5:21: log.format: "xml" is no format: wanted logfmt or json
