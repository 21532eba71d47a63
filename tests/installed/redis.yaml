# Six Redis pods. The test adds the hook and the probe of the manual. As in Bitnami's chart, a server announces the address of its pod, and
# starts only when DNS has the names of all pods.
apiVersion: v1
kind: Service
metadata: { name: orders }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: redis }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: orders }
spec:
  replicas: 0
  serviceName: orders
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: redis } }
  template:
    metadata: { labels: { app: redis } }
    spec:
      automountServiceAccountToken: false
      containers:
        - name: redis
          image: localhost/redis:1
          command:
            - bash
            - -c
            - |
              until getent hosts orders-{0..5}.orders >/dev/null; do sleep 1; done
              exec redis-server /secrets/redis.conf --dir /data --cluster-announce-ip "$POD_IP"
          volumeMounts: [{ name: data, mountPath: /data }, { name: secrets, mountPath: /secrets }]
      volumes: [{ name: secrets, secret: { secretName: redis } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
