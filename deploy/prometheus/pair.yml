# Prometheus with two exporters that monitor the same clusters on different hosts. The rules combine their results, so that a
# problem sends one alert. For full redundancy, run two of these Prometheus servers and two Alertmanagers.
#
#   prometheus --config.file=deploy/prometheus/pair.yml
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  # Distinguishes this Prometheus from the other one. It is removed from alerts below, so that Alertmanager sees them as equal.
  external_labels: { replica: a }

rule_files:
  - ../../alerts/*.rules.yml

alerting:
  alert_relabel_configs:
    - regex: replica
      action: labeldrop
  alertmanagers:
    - static_configs:
        - targets: ["alertmanager-1:9093", "alertmanager-2:9093"]

scrape_configs:
  - job_name: redis-cluster
    scrape_interval: 15s
    static_configs:
      - targets: ["exporter-1:19121", "exporter-2:19121"]
