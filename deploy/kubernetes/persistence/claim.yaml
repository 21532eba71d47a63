apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: redis-cluster-exporter
  labels:
    app.kubernetes.io/name: redis-cluster-exporter
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
