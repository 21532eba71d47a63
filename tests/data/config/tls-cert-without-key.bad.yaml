clusters:
  - { name: a, seeds: [h], tls: { cert_file: c.pem } }
# wanted: 2:28: clusters[0].tls: cert_file and key_file go together
