poll: { interval: 5s }
# wanted: clusters: none: name a node of a cluster on the command line, as in 10.0.0.1:6379, or a file that lists clusters with --config.file
