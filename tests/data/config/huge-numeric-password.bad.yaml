clusters:
  - { name: a, seeds: [h], password: 18446744073709551615 }
# wanted: 2:28: number is too large: quote it to have it as text
