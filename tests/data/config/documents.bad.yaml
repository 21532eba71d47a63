clusters: [{ name: a, seeds: [h] }]
---
log: { level: debug }
# wanted: 3:1: only single YAML document expected but multiple found
