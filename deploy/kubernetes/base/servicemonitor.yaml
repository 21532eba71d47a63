apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: redis-cluster-exporter
spec:
  endpoints:
    - port: http
      # A longer interval delays alerts.
      interval: 15s
      # The address of the status page for links in alerts and dashboards, if people reach it at another one:
      # relabelings:
      #   - { targetLabel: exporter_url, replacement: "https://redis.example.com" }
  selector:
    matchLabels:
      app.kubernetes.io/name: redis-cluster-exporter
