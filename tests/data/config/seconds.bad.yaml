clusters:
  - { name: a, seeds: [h], limits: { clock_skew_seconds: soon } }
# wanted: 2:38: clusters[0].limits.clock_skew_seconds: "soon" is not a number of seconds: wanted a number, or a duration such as 5s or 15m
