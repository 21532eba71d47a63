clusters:
  - { name: a, seeds: [h], address_map: { "h": "i:1", "j:1": "k" } }
# wanted: 2:43: clusters[0].address_map: no port: wanted host:port, for IPv6 [address]:port
# wanted: 2:55: clusters[0].address_map: no port: wanted host:port, for IPv6 [address]:port
