clusters:
  - { name: a, seeds: ["rediss://h", "h:1"] }
# wanted: 2:16: clusters[0].seeds: some are TLS and some are not: wanted one of both
