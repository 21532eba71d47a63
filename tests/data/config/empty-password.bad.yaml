clusters:
  - { name: a, seeds: [h], password: "" }
# wanted: 2:28: clusters[0].password: empty: leave the key out
