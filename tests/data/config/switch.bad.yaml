clusters:
  - { name: a, seeds: [h], prefer_hostnames: yes }
# wanted: 2:28: clusters[0].prefer_hostnames: "yes" is neither true nor false
