apiVersion: v2
name: redis-cluster-exporter
description: Prometheus exporter for Redis and Valkey Clusters, with alerts and dashboards
type: application
# Both follow Cargo.toml.
version: 0.14.0
appVersion: 0.14.0
kubeVersion: ">=1.26.0-0"
keywords: [redis, valkey, prometheus, exporter, monitoring]
