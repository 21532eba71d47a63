# For compose.yml: the exporter by its name there, and the rules where they are mounted.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules/*.rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["alertmanager:9093"]

scrape_configs:
  - job_name: redis-cluster
    # A longer interval delays alerts.
    scrape_interval: 15s
    static_configs:
      - targets: ["exporter:19121"]
        # Where a browser on this machine reaches the exporter.
        labels: { exporter_url: "http://localhost:19121" }
