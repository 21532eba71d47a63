clusters:
  - name: a
      password:hunter2
    seeds: [h]
# wanted: 3:15: a space is missing after the colon
