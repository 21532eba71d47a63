clusters:
  - name: orders
    seedz: [10.0.0.1:6379]
# wanted: 3:5: clusters[0]: unknown key, did you mean `seeds`?
