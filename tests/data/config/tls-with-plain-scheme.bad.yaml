clusters:
  - { name: a, seeds: ["redis://h"], tls: {} }
# wanted: 2:38: clusters[0].tls: the seeds are redis:// or valkey://, which is without TLS: wanted one of both
