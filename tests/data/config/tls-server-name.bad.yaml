clusters:
  - { name: a, seeds: [h], tls: { server_name: "a b" } }
# wanted: 2:35: clusters[0].tls.server_name: the value is neither a DNS name nor an IP address
