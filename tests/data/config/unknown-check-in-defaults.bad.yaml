defaults: { checks: { gossip: { severity: P2 } } }
clusters: [{ name: a, seeds: [h] }, { name: b, seeds: [i] }]
# wanted: 1:23: defaults.checks: unknown check
