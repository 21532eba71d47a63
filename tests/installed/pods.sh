# shellcheck shell=bash
# Installs Redis and the exporter in Kubernetes as the manual says, and acts as the person who pastes commands.
source tests/installed/kubernetes.sh

readonly SERVICE=orders.redis.svc.cluster.local URL=redis-cluster-exporter.monitoring.svc.cluster.local:19121
readonly PODS=(orders-{0..5})
# The options of redis-cli for the cluster that runs now.
tls=()

# print_block PAGE PATTERN: the first block of code in a page of the manual that matches
print_block() {
  awk -v pattern="$2" '/^```/ { if (is_code && text ~ pattern) { printf "%s", text; exit }; is_code = !is_code; text = ""; next }
    { sub(/^\$ /, ""); text = text $0 "\n" }' "docs/$1" | grep .
}

redis() {
  kubectl --namespace redis "$@"
}

monitoring() {
  kubectl --namespace monitoring "$@"
}

# client POD ARGUMENT...
client() {
  REDISCLI_AUTH=$PASSWORD timeout 20 redis-cli "${tls[@]}" -h "$1.$SERVICE" "${@:2}"
}

find_address() {
  redis get pod "$1" -o 'jsonpath={.status.podIP}{"\n"}'
}

exporter() {
  monitoring exec service/redis-cluster-exporter -- redis-cluster-exporter "$@" \
    --config.file=/etc/redis-cluster-exporter/config.yaml --cluster.name orders
}

# import_exporter PROGRAM TAG
import_exporter() {
  scripts/rootfs "$1" "$WORK/image"
  import_image "$WORK/image" "registry.example/redis-cluster-exporter:$2" '{ "User": "65532:65532", "Entrypoint": ["/usr/bin/redis-cluster-exporter"] }'
}

prepare() {
  local previous=$WORK/previous/usr/bin/redis-cluster-exporter
  dpkg-deb --extract "${PREVIOUS:?}"/*.deb "$WORK/previous"
  import_exporter "$previous" "$(sed -n 's/^version: //p' "$PREVIOUS/chart/Chart.yaml")"
  import_exporter "$previous" stable
  import_exporter "$PROGRAM" "$(sed -n 's/^version: //p' deploy/helm/redis-cluster-exporter/Chart.yaml)"
  add_programs "$WORK/image" redis-server redis-cli bash sh cat getent grep head sleep tee timeout
  import_image "$WORK/image" localhost/redis:1 '{ "Env": ["PATH=/bin"] }'
  create_certificates "$WORK/secrets" "DNS:$SERVICE,DNS:*.$SERVICE"
  ln -s "$PWD/deploy" "$WORK/deploy"
  kubectl create namespace redis
  kubectl create namespace monitoring
  redis create configmap redis-scripts --from-file deploy/scripts/wait-ok-to-stop
  monitoring create secret generic redis-cluster-exporter --from-literal "redis=$MONITOR_PASSWORD" --from-file "$WORK/secrets"
}

# start_cluster tls|plain: the shards are the pods 0 and 1, 2 and 3, and 4 and 5. They own the tags b, c and a.
start_cluster() {
  local pod number
  print_server_configuration /secrets >"$WORK/secrets/redis.conf"
  redis apply -f tests/installed/redis.yaml
  redis patch statefulset orders --patch "$(print_block reference/kubernetes.md preStop | sed -n '/^spec:/,$p')"
  if [[ $1 == tls ]]; then
    echo 'tls-port 6379' >>"$WORK/secrets/redis.conf"
    redis set env statefulset orders REDIS_TLS_CA_FILE=/secrets/ca.crt REDIS_TLS_CERT_FILE=/secrets/tls.crt REDIS_TLS_KEY_FILE=/secrets/tls.key
    tls=(--tls --cacert "$WORK/secrets/ca.crt" --cert "$WORK/secrets/tls.crt" --key "$WORK/secrets/tls.key")
  else
    sed -i '/^port\|^tls-/d' "$WORK/secrets/redis.conf"
    tls=()
  fi
  redis create secret generic redis --from-literal "password=$PASSWORD" --from-file "$WORK/secrets"
  redis scale statefulset orders --replicas 6
  for pod in "${PODS[@]}"; do await "$pod replies" prints PONG client "$pod" PING; done
  # shellcheck disable=SC2046 # one argument for each pod
  check 'the cluster is formed' client orders-0 --cluster create $(for pod in orders-{0,2,4}; do echo "$(find_address "$pod"):6379"; done) --cluster-yes
  for number in 0 2 4; do
    pod=orders-$((number + 1))
    client "$pod" CLUSTER MEET "$(find_address "orders-$number")" 6379 >/dev/null
    await "$pod is a replica" prints OK client "$pod" CLUSTER REPLICATE "$(client "orders-$number" CLUSTER MYID)"
  done
}

# remove_pods POD...: ends them without waiting for their hooks
remove_pods() {
  redis delete pod "$@" --grace-period 1 --ignore-not-found
}

remove_cluster() {
  redis delete statefulset orders --cascade=orphan
  remove_pods "${PODS[@]}"
  redis delete pvc,secret --all
}

# install_exporter CHART ARGUMENT...: with the values and the command of the manual, but without the objects of the Prometheus Operator
install_exporter() {
  local line secret=/run/secrets/redis-cluster-exporter
  print_block kubernetes.md existingSecrets | sed "/^serviceMonitor\|^prometheusRule/d; s/orders-redis-cluster-headless.redis.svc/$SERVICE/" >"$WORK/values.yaml"
  ((${#tls[@]} == 0)) ||
    sed -i "/username:/a\      tls: { ca_file: $secret/ca.crt, cert_file: $secret/tls.crt, key_file: $secret/tls.key }" "$WORK/values.yaml"
  line=$(print_block kubernetes.md 'helm upgrade')
  run_pasted "${line/deploy\/helm\/redis-cluster-exporter/$1} ${*:2}"
}

# run_pasted LINES: as a person who knows the password of the user `default`
run_pasted() {
  check "pasted: $1" env -C "$WORK" PASSWORD="$PASSWORD" timeout 200 python3 "$PWD/tests/installed/person.py" "$PASSWORD" "set -e; $1"
}

# print_page: the text of the status page, with each command on a line of its own after a dollar sign
print_page() {
  curl -sf "$URL/clusters/orders" | sed 's/<div class="command">/\n$ /g; s/<button class="copy"/\n&/g' | sed 's/<[^>]*>//g'
}

is_whole() {
  [[ $(client orders-2 CLUSTER NODES | wc -l) == 6 ]] && redis wait pod "${PODS[@]}" --for condition=Ready --timeout 1s &&
    prints ' 6 of 6 nodes' exporter check | tee "$WORK/report" && ! grep -q '^P[12] ' "$WORK/report"
}
