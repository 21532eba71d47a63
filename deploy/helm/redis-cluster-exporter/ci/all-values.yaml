# Sets the values that the other examples leave out, so that the tests render every template in full.
shardCount: 2
persistence: {enabled: true, size: 2Gi, storageClass: fast}
web: {existingSecret: w, tls: true}
scrapeConfig:
  enabled: true
  tlsConfig: {ca: {secret: {name: w, key: ca.crt}}}
  basicAuth: {username: {name: p, key: u}, password: {name: p, key: p}}
serviceMonitor: {enabled: true}
scrape: split
exporterUrl: "https://{pod}.example.com"
commonLabels: {team: cache}
podLabels: {a: b}
nodeSelector: {x: "y"}
tolerations: [{operator: Exists}]
priorityClassName: high
imagePullSecrets: [{name: reg}]
extraArgs: ["--log.level=debug"]
extraEnv: [{name: A, value: b}]
extraVolumes: [{name: v, emptyDir: {}}]
extraVolumeMounts: [{name: v, mountPath: /v}]
service: {type: NodePort, annotations: {a: b}}
serviceAccount: {annotations: {a: b}}
networkPolicy: {enabled: true, extraEgress: [{ports: [{port: 443}]}], redisPorts: [7000, 7001]}
podAnnotations: {a: b}
topologySpreadConstraints: [{maxSkew: 1, topologyKey: z, whenUnsatisfiable: ScheduleAnyway}]
extraManifests:
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: "{{ .Release.Name }}-more" }
