clusters:
  - name: a
    seeds: [h]
    tls:
      cert_file: c.pem
      key_file: |
        -----BEGIN PRIVATE KEY-----
        hunter2
# wanted: 6:7: clusters[0].tls.key_file: found the content of a file or a URL, wanted the path of a file
