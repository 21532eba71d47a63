clusters:
  - { name: a, seeds: [h], expect: { primaries: 3, replicas_per_primary: 2, nodes: 6 } }
# wanted: 2:77: clusters[0].expect.nodes: 6 is less than the 9 that primaries and replicas make
