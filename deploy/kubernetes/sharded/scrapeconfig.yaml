# Each pod lists the clusters that it monitors, each a target of its own. If Prometheus runs in another namespace, add
# that of the exporter to the host names: redis-cluster-exporter-shards.monitoring.svc.
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata:
  name: redis-cluster-exporter
  labels:
    app.kubernetes.io/name: redis-cluster-exporter
spec:
  jobName: redis-cluster
  scrapeInterval: 15s
  httpSDConfigs:
    - url: http://redis-cluster-exporter-0.redis-cluster-exporter-shards:19121/api/v1/sd
      refreshInterval: 30s
    - url: http://redis-cluster-exporter-1.redis-cluster-exporter-shards:19121/api/v1/sd
      refreshInterval: 30s
    - url: http://redis-cluster-exporter-2.redis-cluster-exporter-shards:19121/api/v1/sd
      refreshInterval: 30s
  metricRelabelings:
    # The target has the cluster's name too; Prometheus keeps the scraped one under this name.
    - { action: labeldrop, regex: exported_redis_cluster }
