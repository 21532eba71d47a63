clusters:
  - name: a
# wanted: 2:5: clusters[0].seeds: missing: wanted at least one address such as 10.0.0.1:6379
