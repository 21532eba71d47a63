clusters:
  - seeds: [h]
# wanted: 2:5: clusters[0].name: missing: wanted the value of the label redis_cluster
