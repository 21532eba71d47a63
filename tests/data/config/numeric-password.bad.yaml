clusters:
  - { name: a, seeds: [h], password: 0123 }
# wanted: 2:28: clusters[0].password: wanted text and found a number: quote it
