poll: { interval: 5x, timeout: 9s }
clusters:
  - { name: a, seedz: [h], expect: { primaries: -1 } }
  - { name: "a/b", seeds: [7000, "h:x"] }
# wanted: 1:9: poll.interval: "5x" is not a duration: wanted numbers with units, such as 500ms, 5s or 1m30s
# wanted: 3:16: clusters[0]: unknown key, did you mean `seeds`?
# wanted: 3:38: clusters[0].expect.primaries: "-1" is not a whole number from 0 to 4294967295
# wanted: 4:7: clusters[1].name: wanted 1 to 128 bytes without / and control characters
# wanted: 4:28: clusters[1].seeds[0]: wanted text and found a number: quote it
# wanted: 4:34: clusters[1].seeds[1]: the port is not a number from 1 to 65535
