clusters:
  - { name: a, seeds: [h], password: !hunter2 }
# wanted: 2:46: what begins with ! is a tag: quote it to have it as text
