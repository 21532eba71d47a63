# Prometheus with one exporter, whatever the number of clusters and nodes.
#
#   prometheus --config.file=deploy/prometheus/one.yml
global:
  scrape_interval: 15s
  evaluation_interval: 15s

# Paths start at the directory of this file.
rule_files:
  - ../../alerts/*.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]

scrape_configs:
  - job_name: redis-cluster
    # A longer interval delays alerts.
    scrape_interval: 15s
    static_configs:
      - targets: ["localhost:19121"]
        # Links in alerts lead to the target, or to this address:
        # labels: { exporter_url: "https://redis.example.com" }
