clusters:
  - { name: a, seeds: [h], tls: 1 }
# wanted: 2:28: clusters[0].tls: found a number, wanted true, false or a map of keys
