# Ingress: Prometheus, and everyone who may read the status page. Egress: DNS and Redis. Adapt both to your cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redis-cluster-exporter
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: redis-cluster-exporter
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
        # Namespaces of Redis pods whose preStop hook asks the exporter: see docs/kubernetes.md.
        - namespaceSelector:
            matchLabels:
              redis-cluster-exporter/access: "true"
      ports:
        - { protocol: TCP, port: http }
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
    # Redis at any address, and at any port that your seeds may have. You can limit it to the ports of your nodes; the
    # exporter needs only those for clients, not those of the cluster bus.
    - ports:
        - { protocol: TCP, port: 1024, endPort: 65535 }
