defaults: { environment: "" }
clusters:
  - { name: a, seeds: [h], owner: "pay\nments" }
  - { name: b, seeds: [i], owner: "search ", environment: test }
# wanted: 1:13: defaults.environment: empty: leave the key out, or write it without a value to remove a default
# wanted: 3:28: clusters[0].owner: wanted 1 to 128 bytes without control characters, and no space at either end
# wanted: 4:28: clusters[1].owner: wanted 1 to 128 bytes without control characters, and no space at either end
