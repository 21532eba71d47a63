log: { colour: red }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:8: log: unknown key, known are level, format
