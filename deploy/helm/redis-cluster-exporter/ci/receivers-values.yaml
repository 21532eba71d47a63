# With kube-prometheus-stack: alerts go to all services, and their links to an Ingress.
releaseLabel: kube-prometheus-stack
exporterUrl: https://redis.example.com/
grafanaUrl: https://grafana.example.com/
serviceMonitor: { enabled: true }
prometheusRule: { enabled: true }
alertmanagerConfig:
  enabled: true
  existingSecret: redis-alerts
  receivers: [P1=pagerduty, P1=slack, P2=opsgenie, P2=webhook, teams, email]
  fields:
    email: { to: cache@example.com, from: alerts@example.com, smarthost: "mail.example.com:587", authUsername: alerts }
    opsgenie: { apiURL: "https://api.eu.opsgenie.com/" }
