clusters:
  - { name: a, seeds: [h], checks: { split_brain: { severity: P4 } } }
# wanted: 2:53: clusters[0].checks.split_brain.severity: "P4" is no severity: wanted P1, P2 or P3
