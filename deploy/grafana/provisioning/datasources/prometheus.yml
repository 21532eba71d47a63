# The Prometheus that scrapes the exporter, only for the Grafana of compose.yaml. In another Grafana, this file overwrites the
# data source of the same name, and a second default data source prevents the start.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://localhost:9090
    isDefault: true
    jsonData:
      httpMethod: POST
      # The scrape_interval of that Prometheus: rates are taken over four of it.
      timeInterval: 15s
