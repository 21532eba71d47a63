clusters:
  - { name: a, seeds: [h], checks: { split_brains: { enabled: false } } }
# wanted: 2:38: clusters[0].checks: unknown check, did you mean `split_brain`?
