# Prometheus with many clusters, each of which is a target of its own: scrapes stay small, and new clusters need no change here.
#
#   prometheus --config.file=deploy/prometheus/many.yml
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - ../../alerts/*.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]

scrape_configs:
  - job_name: redis-cluster
    scrape_interval: 15s
    http_sd_configs:
      - url: http://localhost:19121/api/v1/sd
        refresh_interval: 30s
      # A second exporter for the same clusters:
      # - url: http://exporter-2:19121/api/v1/sd
    metric_relabel_configs:
      # The target has the label redis_cluster, too, so Prometheus renames the scraped one. Both have the same value.
      - regex: exported_redis_cluster
        action: labeldrop
