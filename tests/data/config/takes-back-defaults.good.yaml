defaults:
  username: monitor
  password: secret
  tls: {}
  limits: { fragmentation_ratio: 1.7 }
clusters:
  - name: plain
    seeds: ["unix:///run/redis.sock"]
    tls:
    username:
    password:
    limits:
  - { name: nested, seeds: [h], tls: , username: , password: , limits: { fragmentation_ratio: } }
