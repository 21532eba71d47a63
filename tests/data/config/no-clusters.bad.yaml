poll: { interval: 5s }
# wanted: clusters: none: list a cluster with its seeds, or give the address of any node on the command line
