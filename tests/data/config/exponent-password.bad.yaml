defaults: { password: 1e5 }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:13: defaults.password: wanted text and found a number: quote it
