cluster: { name: a, seeds: [h] }
# wanted: 1:1: unknown key, did you mean `clusters`?
