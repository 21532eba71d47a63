# shellcheck shell=bash
# The image as docs/production.md runs it, and the Compose file from a fault to a page. podman stands in for Docker.
source tests/installed/containers.sh

readonly COMPOSE_FILE=deploy/docker/compose.yml CLUSTER=redis-cluster-exporter_cluster

# find_image NAME: the image of the Compose file that begins with this name
find_image() {
  grep -om 1 "$1:[^ ]*$" "$COMPOSE_FILE"
}

build_monitoring_images() {
  add_programs "$WORK/prometheus" prometheus
  import_image "$WORK/prometheus" "$(find_image prom/prometheus)" 'WORKDIR /prometheus' \
    'ENTRYPOINT ["prometheus", "--storage.tsdb.path=/prometheus"]'
  add_programs "$WORK/alertmanager" prometheus-alertmanager
  cp -r --parents /usr/share/prometheus/alertmanager "$WORK/alertmanager"
  import_image "$WORK/alertmanager" "$(find_image prom/alertmanager)" 'ENTRYPOINT ["prometheus-alertmanager"]'
}

start_compose() {
  # podman knows no owner of a tmpfs. The pager of the example routes is this test.
  cat >"$WORK/override.yml" <<END
services:
  prometheus: { tmpfs: !override [/prometheus] }
  alertmanager: { tmpfs: !override [/alertmanager], extra_hosts: ["pager.example:192.0.2.80"] }
END
  ip address add 192.0.2.80 dev lo
  python3 tests/installed/pager.py 192.0.2.80 >"$WORK/pages" 2>/dev/null &
  podman system service --time 0 unix:///run/podman.sock 2>/dev/null &
  await 'podman offers the API of Docker' test -S /run/podman.sock
  check 'Compose starts all but Grafana' docker-compose --host unix:///run/podman.sock --file "$COMPOSE_FILE" \
    --file "$WORK/override.yml" up --detach --no-build --pull never exporter prometheus alertmanager
  await 'Prometheus has the metrics of six nodes' prints '"6"' \
    curl -s localhost:9090/api/v1/query --data-urlencode 'query=count(rediscluster_node_up == 1)'
}

has_all_links() {
  [[ $(curl -s localhost:19121/api/v1/clusters/demo | jq '[.. | objects | select(has("sync_in_progress") and .up)] | length') == 3 ]]
}

# write_configuration NAME: replaces the file as an editor does
write_configuration() {
  printf '%s\n' 'web: { listen_address: ":9121" }' "clusters: [{ name: $1, seeds: [172.30.19.11] }]" >"$WORK/config/new"
  mv "$WORK/config/new" "$WORK/config/config.yaml"
}

test_container() {
  mkdir "$WORK/config"
  write_configuration first
  podman run --detach --name single --network "$CLUSTER" --read-only --cap-drop ALL -p 127.0.0.1:9121:9121 \
    -v "$WORK/config:/etc/redis-cluster-exporter:ro" -v exporter-state:/var/lib/redis-cluster-exporter \
    redis-cluster-exporter --config.file /etc/redis-cluster-exporter/config.yaml --storage.path /var/lib/redis-cluster-exporter >/dev/null
  await 'a container with a configuration file monitors' prints '^rediscluster_up.*"first"} 1' curl -s localhost:9121/metrics
  local status
  status=/proc/$(podman inspect --format '{{.State.Pid}}' single)/status
  check 'it runs as user 65532' grep -P '^Uid:\t65532' "$status"
  check 'it has no capabilities' grep -P '^CapEff:\t0+$' "$status"
  check 'its health check finds the port of the file' podman healthcheck run single
  write_configuration second
  podman kill --signal HUP single >/dev/null
  await 'a reload reads a replaced file' prints '^rediscluster_up.*"second"} 1' curl -s localhost:9121/metrics
  test_repair
  podman stop single >/dev/null
  check 'it ends with 0' prints '^0$' podman inspect --format '{{.State.ExitCode}}' single
  check 'its state is in the volume' prints second ls "$(podman volume inspect --format '{{.Mountpoint}}' exporter-state)"
}

test_repair() {
  local repair=(podman exec -w /var/lib/redis-cluster-exporter single redis-cluster-exporter repair)
  local client=(redis-cli -c -h 172.30.19.11)
  # The first node owns the slot of this key.
  "${client[@]}" SET b kept >/dev/null
  check 'repair saves keys inside the image' "${repair[@]}" save 172.30.19.11:6379 keys.resp --yes
  "${client[@]}" DEL b >/dev/null
  check 'repair restores them' "${repair[@]}" restore keys.resp 172.30.19.11:6379 --yes
  check 'the key is back' prints kept "${client[@]}" GET b
}

test_page() {
  local shard address
  check 'the healthy cluster has paged nobody' test ! -s "$WORK/pages"
  shard=$(curl -s localhost:19121/api/v1/clusters/demo | jq -r '.clusters[0].topology.nodes | .[0].shard as $shard | .[] | select(.shard == $shard).node')
  for address in $shard; do podman pause "redis-cluster-exporter-node-${address:11:1}-1" >/dev/null; done
  await 'a frozen shard pages' grep '^/p1 .*RedisClusterSlotsUncovered' "$WORK/pages"
  for address in $shard; do podman unpause "redis-cluster-exporter-node-${address:11:1}-1" >/dev/null; done
  await 'the exporter sees the shard again' prints '^rediscluster_check_firing.*"slots_uncovered".* 0$' curl -s localhost:19121/metrics
}

build_exporter_image redis-cluster-exporter
build_server_image "$(find_image valkey/valkey)"
build_monitoring_images
start_compose
await 'all replicas are connected' has_all_links
check 'the exporter of the Compose file is healthy' podman healthcheck run redis-cluster-exporter-exporter-1
test_container
test_page
