# The table in README.md and values.schema.json are generated from this file by `make docs`: the comment above a key
# explains it.

# The configuration of the exporter. It has the same keys as the file config.example.yaml in the repository. Give at least the
# `seeds` of each cluster. A seed is the address of a node, from which the exporter finds all other nodes. If you install the
# chart more than once, do not use the same name for two different clusters.
config:
  clusters:
    - name: default
      seeds: ["redis-cluster:6379"]
# The name of an existing ConfigMap to use instead of `config`. The ConfigMap must have the configuration in its key
# `config.yaml`. Restart the pods after you change this ConfigMap.
existingConfigMap: ""
# The names of existing Secrets with passwords and certificates. The chart mounts each key of a Secret as the file
# `/run/secrets/SECRET/KEY`. Use these paths in `config`, for example as `password_file`.
existingSecrets: []

# The number of exporters that monitor the same clusters. With 2 exporters, monitoring continues if one exporter fails.
replicaCount: 1
# The number of exporters that divide the clusters among them. Each cluster is monitored by one of these exporters. Use this value
# if you have many clusters. `shardCount` and `replicaCount` cannot both be above 1.
shardCount: 1

persistence:
  # Keep the state of the exporter on a volume, so that the state survives a restart. The state has the open problems, the list of
  # events, and the history on which forecasts are based. The keys that `repair` saves are on the same volume.
  enabled: false
  # The size of each PersistentVolumeClaim that the chart creates.
  size: 1Gi
  # The storage class of the claims that the chart creates. If it is empty, Kubernetes uses its default storage class.
  storageClass: ""
  # The access modes of the claims. If you use `existingClaim`, list the access modes of that claim here. Without ReadWriteMany,
  # an upgrade stops the old pod before it starts the new pod.
  accessModes: [ReadWriteOnce]
  # The name of an existing PersistentVolumeClaim. The chart then creates no claim. If `shardCount` is above 1, the claim needs
  # the access mode ReadWriteMany. You cannot use an existing claim if `replicaCount` is above 1.
  existingClaim: ""
  # Use an emptyDir volume instead of a claim. The state then survives a restart of the container, but is lost when the pod is
  # replaced.
  emptyDir: false

repairFiles:
  # Without `persistence`, give the pod an emptyDir volume for the keys that `repair` saves. `kubectl drain` then needs
  # `--delete-emptydir-data`. If you turn it off, `repair` can save keys only to its standard output.
  emptyDir: true

image:
  # Registry and name of the image.
  repository: redis-cluster-exporter
  # The tag of the image. You can add a digest, as in `VERSION@sha256:…`. If the tag is empty, the chart uses its `appVersion`.
  tag: ""
  # When to pull the image: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
# The Secrets with the credentials for a private registry. Write each entry as `name: SECRET`.
imagePullSecrets: []

# The names of the Kubernetes objects are made from the name of the release and the name of the chart. This value replaces the
# name of the chart in these names.
nameOverride: ""
# The base name of all Kubernetes objects of the chart. If it is empty, the base name is made from the name of the release and the
# name of the chart.
fullnameOverride: ""
# Labels that the chart adds to all its objects.
commonLabels: {}
# The value of the label `release` on all objects. If you use kube-prometheus-stack, set this value to the name of its Helm
# release. By default, its Prometheus ignores ServiceMonitors and rules without that label.
releaseLabel: ""
# The URL at which people open the exporter in a browser. The links in alerts and dashboards use this URL. If `shardCount` is
# above 1, put `{pod}` into the URL. Each link then has the name of the right pod in that place. If the URL is empty, the links
# use the address that Prometheus scrapes.
exporterUrl: ""
# The URL at which people open Grafana in a browser. If it is set, each alert links to the dashboard of its cluster.
grafanaUrl: ""

web:
  # The name of an existing Secret whose key `web.yml` configures TLS and users for the HTTP server of the exporter. The chart
  # mounts each key of this Secret as the file `/run/secrets/SECRET/KEY`.
  existingSecret: ""
  # Set this value to true if `web.yml` turns on TLS. Prometheus and the health probes of Kubernetes then use HTTPS.
  tls: false
  # Set this value to true if `web.yml` requires client certificates. The kubelet has no client certificate. So its health probes
  # then only test whether they can open a TCP connection.
  clientCertificates: false

# The series that the ServiceMonitor or the ScrapeConfig scrapes. `all` scrapes all series at `interval`. `split` scrapes the
# series that the alert rules read at `interval`, and the others every 30s. `rules` scrapes only the series that the alert rules
# read, so most panels of the dashboards stay empty.
scrape: all

serviceMonitor:
  # Create a ServiceMonitor, so that the Prometheus Operator finds the exporter.
  enabled: false
  # Labels for the ServiceMonitor. Set the labels by which your Prometheus selects ServiceMonitors.
  labels: {}
  # The time between scrapes. If it is empty, it is 15s, or 5s with `scrape: split`. A longer time delays urgent alerts.
  interval: ""
  # Relabeling rules for the scrape target.
  relabelings: []
  # Relabeling rules for the scraped metrics.
  metricRelabelings: []
  # The TLS settings with which Prometheus scrapes the exporter, such as `ca`. Set them if `web.tls` is true.
  tlsConfig: {}
  # The user name and password with which Prometheus logs in to the exporter. Give both as references to keys of a Secret.
  basicAuth: {}

scrapeConfig:
  # Create a ScrapeConfig for the Prometheus Operator. Use it instead of the ServiceMonitor. With a ScrapeConfig, each Redis
  # cluster is a separate scrape target. It is recommended if `shardCount` is above 1. You cannot use it if `replicaCount` is
  # above 1.
  enabled: false
  # Labels for the ScrapeConfig. Set the labels by which your Prometheus selects ScrapeConfigs.
  labels: {}
  # The time between scrapes. If it is empty, it is 15s, or 5s with `scrape: split`.
  interval: ""
  # The TLS settings with which Prometheus scrapes the exporter, such as `ca`. Set them if `web.tls` is true.
  tlsConfig: {}
  # The user name and password with which Prometheus logs in to the exporter. Give both as references to keys of a Secret.
  basicAuth: {}

prometheusRule:
  # Create a PrometheusRule with all alert rules. Each alert gets the label `namespace` with the namespace of this release. If one
  # Prometheus scrapes several releases of this chart, turn this value on in only one release.
  enabled: false
  # Labels for the PrometheusRule. Set the labels by which your Prometheus selects PrometheusRules.
  labels: {}

alertmanagerConfig:
  # Create an AlertmanagerConfig. It routes each alert by its priority: P1 (the most urgent), P2 or P3. If one failure fires
  # several alerts, its inhibition rules suppress the alerts about the consequences.
  enabled: false
  # Labels for the AlertmanagerConfig. Set the labels by which your Alertmanager selects AlertmanagerConfigs.
  labels: {}
  # The services that receive the alerts: slack, pagerduty, opsgenie, teams, email or webhook. You can limit an entry to one
  # priority. For example, `[P1=pagerduty, slack]` sends P1 alerts to PagerDuty, and all other alerts to Slack.
  receivers: [slack]
  # The name of an existing Secret with the credentials of the receivers. The Secret needs one key for each receiver that you use:
  # `slack.url`, `pagerduty.key`, `opsgenie.key`, `teams.url`, `email.password` or `webhook.url`. If the name is empty, the Secret
  # must have the same name as the AlertmanagerConfig.
  existingSecret: ""
  # More settings for each receiver, with the field names of an AlertmanagerConfig. An example is `email: {to:
  # oncall@example.com}`. The receiver `email` needs `to`. It also needs `from` and `smarthost`, unless Alertmanager has defaults
  # for them. Add `authUsername` if the mail server requires a login.
  fields: {}

dashboards:
  # Create a ConfigMap for each Grafana dashboard. The dashboard sidecar of Grafana's Helm chart loads these ConfigMaps.
  enabled: false
  # Labels for the ConfigMaps of the dashboards. Grafana's sidecar finds the ConfigMaps by these labels.
  labels:
    grafana_dashboard: "1"
  # Annotations for the ConfigMaps of the dashboards. Grafana's sidecar can read the folder of the dashboards from an annotation.
  annotations:
    grafana_folder: Redis clusters

networkPolicy:
  # Create a NetworkPolicy for the exporter. Only the pods in `networkPolicy.from` may then connect to the exporter. The exporter
  # may connect only to DNS and to the ports of Redis.
  enabled: false
  # The pods that may connect to the exporter. The default allows the namespace `monitoring`, for Prometheus. It also allows
  # namespaces with the label `redis-cluster-exporter/access=true`. Set this label if your Redis pods have a preStop hook that
  # calls the exporter.
  from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    - namespaceSelector:
        matchLabels:
          redis-cluster-exporter/access: "true"
  # The ports of the Redis nodes to which the exporter may connect. If the list is empty, the chart takes the ports from `seeds`
  # and `address_map` in `config`. With `existingConfigMap`, an empty list allows all ports from 1024 up. If some nodes use other
  # ports, list the ports of all nodes here.
  redisPorts: []
  # Additional egress rules for the NetworkPolicy.
  extraEgress: []

podDisruptionBudget:
  # Create a PodDisruptionBudget, so that Kubernetes evicts only one exporter pod at a time.
  enabled: false

serviceAccount:
  # Create a ServiceAccount. It has no permissions, since the exporter does not use the Kubernetes API.
  create: true
  # The name of the ServiceAccount. If the name is empty, a ServiceAccount that the chart creates has the same name as the
  # Service. If the name is empty and `create` is false, the pods use the ServiceAccount `default`.
  name: ""
  # Annotations of the ServiceAccount.
  annotations: {}

service:
  # Type of the Service.
  type: ClusterIP
  # Port of the Service.
  port: 19121
  # Annotations of the Service.
  annotations: {}

# Additional flags of the exporter.
extraArgs: []
# Additional environment variables.
extraEnv: []
# Additional volumes.
extraVolumes: []
# Additional volume mounts.
extraVolumeMounts: []
# Additional Kubernetes objects, such as an Ingress. You can use Helm templates in these objects.
extraManifests: []

# The resource requests and limits of the container. The default has no CPU limit. A throttled exporter would measure long
# response times, and the Redis nodes would look slow. The memory limit must be at least 64 MiB, plus 0.5 MiB for each cluster, plus
# 0.07 MiB for each node. So the default is enough for 100 clusters of 20 nodes, or for 200 clusters of six.
resources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { memory: 256Mi }

# Annotations of the pods.
podAnnotations: {}
# Labels of the pods.
podLabels: {}
# Security context of the pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
# Security context of the container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
# Priority class of the pods.
priorityClassName: ""
# The pods run only on Kubernetes nodes that have these labels.
nodeSelector: {}
# Tolerations of the pods.
tolerations: []
# The affinity of the pods. If it is empty and `replicaCount` is above 1, each exporter must run on a different Kubernetes node.
affinity: {}
# The topology spread constraints of the pods. If the list is empty and `replicaCount` is above 1, Kubernetes puts the exporters
# into different zones if possible.
topologySpreadConstraints: []
