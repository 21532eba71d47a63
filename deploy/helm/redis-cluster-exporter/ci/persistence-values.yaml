# One exporter whose state survives a restart: the same objects as deploy/kubernetes/persistence.
persistence: { enabled: true }
config:
  clusters:
    - name: redis
      seeds: [redis-headless.redis.svc:6379]
      username: monitor
      password_file: /run/secrets/redis-cluster-exporter/redis
# kubectl create secret generic redis-cluster-exporter --from-file=redis=PASSWORD_FILE
existingSecrets: [redis-cluster-exporter]
serviceMonitor: { enabled: true }
prometheusRule: { enabled: true }
dashboards: { enabled: true }
networkPolicy: { enabled: true }
podDisruptionBudget: { enabled: true }
