clusters:
  - { name: a, seeds: [h], limits: { replication_lag_bytes: ten } }
# wanted: 2:38: clusters[0].limits.replication_lag_bytes: "ten" is not a number of bytes: wanted a number, or one with a unit, such as 10MB or 512MiB
