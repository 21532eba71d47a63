# Grafana on http://localhost:3000 with the dashboards in it, beside a Prometheus on this host:
#
#   docker compose -f deploy/grafana/compose.yaml up
#
# For a Grafana that you run already, see docs/prometheus.md. It must not get the data source of this trial.
services:
  grafana:
    image: grafana/grafana:11.6.0
    network_mode: host
    environment:
      GF_SERVER_HTTP_ADDR: 127.0.0.1
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/redis-clusters/fleet.json
    volumes:
      - ./provisioning:/etc/grafana/provisioning:ro
      - ../../dashboards:/var/lib/grafana/dashboards/redis-clusters:ro
