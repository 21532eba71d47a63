defaults: { password: true }
clusters: [{ name: a, seeds: [h] }]
# wanted: 1:13: defaults.password: wanted text and found true or false: quote it
