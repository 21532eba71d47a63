# One exporter with its rules and dashboards. Your own overlay sets the clusters and the image:
#
#   resources: [../base]
#   namespace: monitoring
#   configMapGenerator:
#     - { name: redis-cluster-exporter, behavior: replace, files: [config.yaml] }
#   images:
#     - { name: redis-cluster-exporter, newName: registry.example/redis-cluster-exporter, newTag: "0.14.0" }
#
# ServiceMonitor and PrometheusRule need the Prometheus Operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - networkpolicy.yaml
  - poddisruptionbudget.yaml
  - ../../../alerts
  - service.yaml
  - serviceaccount.yaml
  - servicemonitor.yaml
  - ../../../dashboards
# Its name changes with its content, so that a change starts new pods. An invalid file never replaces the running ones.
configMapGenerator:
  - name: redis-cluster-exporter
    files: [config.yaml]
labels:
  - pairs:
      app.kubernetes.io/name: redis-cluster-exporter
    # Not in selectors, because kustomize would also add it to the selector for the DNS server.
    includeTemplates: true
images:
  - name: redis-cluster-exporter
    newTag: "0.14.0"
