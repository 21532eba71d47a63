# The old pod ends first: a new one on another node would wait for the volume forever.
- { op: replace, path: /spec/strategy/rollingUpdate, value: { maxSurge: 0, maxUnavailable: 1 } }
- { op: add, path: /spec/template/spec/containers/0/args/-, value: --storage.path=/var/lib/redis-cluster-exporter }
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: { name: state, mountPath: /var/lib/redis-cluster-exporter }
- op: add
  path: /spec/template/spec/volumes/-
  value: { name: state, persistentVolumeClaim: { claimName: redis-cluster-exporter } }
