pol: { interval: 5s }
clusters:
  - name: a
    seeds: [h]
    limits: { node_response_second: 1 }
    tls: { cafile: ca.pem }
web: { listenaddress: ":1" }
# wanted: 1:1: unknown key, did you mean `poll`?
# wanted: 5:15: clusters[0].limits: unknown key, did you mean `node_response_seconds`?
# wanted: 6:12: clusters[0].tls: unknown key, did you mean `ca_file`?
# wanted: 7:8: web: unknown key, did you mean `listen_address`?
