apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../../deploy/kubernetes/base]
namespace: monitoring
configMapGenerator:
  - name: redis-cluster-exporter
    behavior: replace
    literals: ['config.yaml=clusters: [{ name: orders, seeds: [10.0.0.1] }]']
images:
  - { name: redis-cluster-exporter, newName: registry.example/exporter, newTag: test }
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: redis-cluster-exporter }
      spec: { template: { spec: { volumes: [{ name: secret-0, secret: { secretName: own } }] } } }
