# For compose.yml: the Prometheus there.
apiVersion: 1
datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
    jsonData:
      httpMethod: POST
      # The scrape_interval of that Prometheus: rates are taken over four of it.
      timeInterval: 15s
