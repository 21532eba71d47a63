clusters:
  - { name: a, seeds: [h], limits: { fragmentation_ratio: .nan } }
# wanted: 2:38: clusters[0].limits.fragmentation_ratio: ".nan" is not a number of at least 0
