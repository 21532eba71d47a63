# Everything at once, to look at: a cluster of six nodes, the exporter, Prometheus with the rules, Alertmanager, and
# Grafana with the dashboards.
#
#   docker compose -f deploy/docker/compose.yml up
#
# http://localhost:19121 the status page, :9090 Prometheus, :9093 Alertmanager, :3000 Grafana. Break something:
#
#   docker compose -f deploy/docker/compose.yml pause node-1
name: redis-cluster-exporter

# A node of the cluster; without persistence, so that every start is a new one.
x-node: &node
  image: valkey/valkey:9.1
  command:
    - valkey-server
    - --cluster-enabled
    - "yes"
    - --cluster-node-timeout
    - "5000"
    - --save
    - ""
  tmpfs: [/data]

# Ports on this machine alone; nothing is written to but volumes.
x-hardened: &hardened
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped

services:
  node-1: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.11 } } }
  node-2: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.12 } } }
  node-3: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.13 } } }
  node-4: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.14 } } }
  node-5: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.15 } } }
  node-6: { <<: *node, networks: { cluster: { ipv4_address: 172.30.19.16 } } }

  # Makes a cluster of the nodes, once.
  form-cluster:
    image: valkey/valkey:9.1
    networks: [cluster]
    depends_on: [node-1, node-2, node-3, node-4, node-5, node-6]
    entrypoint: [bash, -euc]
    command:
      - |
        for last in 11 12 13 14 15 16; do
          until [[ $$(valkey-cli -h 172.30.19.$$last ping) == PONG ]]; do sleep 0.5; done
        done
        if valkey-cli -h 172.30.19.11 cluster info | grep -q cluster_known_nodes:6; then exit 0; fi
        valkey-cli --cluster create --cluster-yes --cluster-replicas 1 \
          172.30.19.11:6379 172.30.19.12:6379 172.30.19.13:6379 \
          172.30.19.14:6379 172.30.19.15:6379 172.30.19.16:6379

  exporter:
    <<: *hardened
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    image: redis-cluster-exporter
    command:
      - --cluster.name=demo
      - --storage.path=/var/lib/redis-cluster-exporter
      - 172.30.19.11:6379
      - 172.30.19.12:6379
      - 172.30.19.13:6379
    volumes: ["exporter-state:/var/lib/redis-cluster-exporter"]
    networks: [cluster, monitoring]
    ports: ["127.0.0.1:19121:19121"]
    depends_on:
      form-cluster: { condition: service_completed_successfully }

  prometheus:
    <<: *hardened
    image: prom/prometheus:v3.5.3
    command: [--config.file=/etc/prometheus/prometheus.yml, --web.external-url=http://localhost:9090]
    networks: [monitoring]
    ports: ["127.0.0.1:9090:9090"]
    tmpfs: ["/prometheus:uid=65534,gid=65534"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../../alerts:/etc/prometheus/rules:ro

  alertmanager:
    <<: *hardened
    image: prom/alertmanager:v0.33.1
    command: [--config.file=/etc/alertmanager/alertmanager.yml, --storage.path=/alertmanager, --cluster.listen-address=]
    networks: [monitoring]
    ports: ["127.0.0.1:9093:9093"]
    tmpfs: ["/alertmanager:uid=65534,gid=65534"]
    volumes:
      - ../../alerts/alertmanager.example.yml:/etc/alertmanager/alertmanager.yml:ro

  grafana:
    image: grafana/grafana:11.6.0
    networks: [monitoring]
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/redis-clusters/fleet.json
    volumes:
      - ../grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./grafana-datasource.yml:/etc/grafana/provisioning/datasources/prometheus.yml:ro
      - ../../dashboards:/var/lib/grafana/dashboards/redis-clusters:ro

volumes:
  exporter-state:

networks:
  cluster:
    ipam:
      config: [{ subnet: 172.30.19.0/24 }]
  monitoring:
