# shellcheck shell=bash
# The Helm chart under a real kubelet, next to a cluster with a password and changing addresses.
source tests/installed/pods.sh

readonly CHART=deploy/helm/redis-cluster-exporter

test_upgrade() {
  install_exporter "$PREVIOUS/chart"
  await 'the previous release names the pods' prints orders-5 print_page
  install_exporter "$CHART" --set image.tag=stable
  install_exporter "$CHART"
  await 'the new pod has read the state of the old one' prints state_read monitoring logs deployment/redis-cluster-exporter
  check 'a plain drain accepts the pod' kubectl drain node --dry-run=server --pod-selector app.kubernetes.io/name=redis-cluster-exporter
  await 'the cluster is whole' is_whole
}

test_saved_keys() {
  local examples line
  examples=$(print_block reference/repair.md 'saved keys.resp')
  await 'a key is written' prints OK client orders-0 SET '{b}before' kept
  run_pasted "$(head -n 2 <<<"$examples")"
  check 'the login comes before the only question' test "$(grep -oE 'Password|Go on' "$WORK/output" | paste -sd ,)" = 'Password,Go on'
  monitoring delete pod --all
  check 'the pod is replaced' monitoring rollout status deployment redis-cluster-exporter --timeout 100s
  run_pasted "$(sed 2d <<<"$examples"; print_block reference/repair.md 'cat - keys.resp')"

  mount -o remount,size=8m "/var/lib/$(monitoring get pvc redis-cluster-exporter -o 'jsonpath={.spec.volumeName}')"
  head -c 7M /dev/urandom | client orders-0 -x SET '{b}large' >/dev/null
  run_pasted "$(head -n 2 <<<"$examples") || true"
  cp "$WORK/output" "$WORK/refusal"
  check 'a file leaves room for the state' grep 'must stay free' "$WORK/refusal"
  grep -oP '(?<=\$ )printf [^\r]*' "$WORK/refusal" >"$WORK/lines"
  while read -r -u 3 line; do
    run_pasted "$line"
    check 'the cluster has the large key' prints '^1' client orders-0 DEL '{b}large'
  done 3<"$WORK/lines"
}

test_changed_secret() {
  local pod
  for pod in "${PODS[@]}"; do
    printf '%s\n' 'ACL SETUSER monitor resetpass >changed' 'CLIENT KILL USER monitor' | client "$pod" >/dev/null
  done
  await 'the old password fails' prints WRONGPASS print_page
  monitoring patch secret redis-cluster-exporter --patch '{ "stringData": { "redis": "changed" } }'
  for pod in "${PODS[@]}"; do await "the exporter logs in to $pod again" prints user=monitor client "$pod" CLIENT LIST; done
}

# firewall POD ARGUMENT...: stands in for a NetworkPolicy
firewall() {
  local process
  for process in $(pgrep -x redis-server); do
    [[ $(nsenter --target "$process" --uts hostname) != "$1" ]] || nsenter --target "$process" --net iptables "${@:2}"
  done
}

test_split_brain() {
  local pod line peers
  await 'the cluster is whole' is_whole
  check 'a key is written' prints OK client orders-0 SET '{b}before' kept
  peers=$(for pod in "${PODS[@]:1}"; do find_address "$pod"; done | paste -sd ,)
  firewall orders-0 --append OUTPUT --destination "$peers" --jump DROP
  firewall orders-0 --append INPUT --source "$peers" --jump DROP
  check 'the cut-off primary takes a write' prints OK client orders-0 SET '{b}during' rescued
  await 'check reports a split brain' prints '^P1 +split_brain' exporter check
  awk '/^P[123] / { is_shown = /split_brain/ } /^ *Last resort/ { is_shown = 0 } is_shown' "$WORK/output" | tee "$WORK/steps"
  while read -r -u 3 line; do
    case $line in
      '$ '*) run_pasted "${line#$ }" ;;
      '# pods '*NetworkPolicies*) firewall orders-0 --flush ;;
    esac
  done 3<"$WORK/steps"
  await 'the cluster is whole again' is_whole
  check 'the write to the losing primary is back' prints rescued client orders-1 -c GET '{b}during'
}

# follow_page PATTERN: waits until the regular steps on the status page have this command, and pastes all their commands
follow_page() {
  local line
  await "the steps have: $1" prints "$1" list_regular_commands
  cp "$WORK/output" "$WORK/steps"
  while read -r -u 3 line; do run_pasted "${line#$ }"; done 3<"$WORK/steps"
}

list_regular_commands() {
  print_page | sed '/Last resort/,$d' | grep -E '^\$ kubectl (scale|--namespace monitoring exec)'
}

find_volume() {
  redis get pvc "data-$1" -o 'jsonpath={.spec.volumeName}'
}

lose_volume() {
  redis delete pvc "data-$1" --wait=false
  remove_pods "$1"
  await "$1 is an empty server" prints 'cluster_known_nodes:1\b' client "$1" CLUSTER INFO
}

test_lost_volume() {
  local old
  old=$(find_volume orders-3)
  lose_volume orders-3
  run_pasted "$(print_block runbooks/procedures.md claimRef |
    sed "s/OLD_VOLUME/$old/; s/NEW_VOLUME/$(find_volume orders-3)/; s/CLAIM/data-orders-3/g; s/POD/orders-3/; s/NAMESPACE/redis/")"
  await 'the pod is back with its old volume' prints master_link_status:up client orders-3 INFO replication
  await 'the cluster is whole again' is_whole
  lose_volume orders-3
  await 'check has the step, too' prints 'repair meet .* orders-3 --as-replica' exporter check
  follow_page 'repair meet .* orders-3 --as-replica'
  await 'the cluster is whole again' is_whole
}

test_stopped_pod() {
  run_pasted "$(print_block runbooks/procedures.md 'set image' | sed 's/POD/orders-3/; s/NAMESPACE/redis/')"
  await 'the server stays stopped' prints 'ErrImagePull|ImagePullBackOff' redis get pod orders-3
  remove_pods orders-5
  await 'another pod starts meanwhile' prints master_link_status:up client orders-5 INFO replication
  check 'the server is still stopped' not client orders-3 PING
  redis delete pod orders-3
  await 'it starts when its pod is deleted' is_whole
}

is_whole_or_unlinked() {
  is_whole || prints 'CLUSTER REPLICATE' exporter check
}

test_scale_down() {
  local pod primary
  await 'the last shard has a key' prints OK client orders-2 -c SET '{a}scaled' kept
  redis scale statefulset orders --replicas 4
  remove_pods orders-4 orders-5
  await 'check has the step, too' prints 'kubectl scale .* --replicas 6' exporter check
  check 'ok-to-stop knows the name of a missing pod' prints 'stop 10\.244.*orders-5' exporter ok-to-stop orders-5
  follow_page 'kubectl scale'
  await 'the cluster is whole, or has a further step' is_whole_or_unlinked
  # A replica that learns the new address of its primary from gossip goes on calling the old one. The primary refuses this command.
  if primary=$(grep -oPm 1 'CLUSTER REPLICATE \K\w{40}' "$WORK/output"); then
    for pod in orders-{4,5}; do client "$pod" CLUSTER REPLICATE "$primary"; done
  fi
  await 'the cluster is whole again' is_whole
  check 'the shard has its key' prints kept client orders-2 -c GET '{a}scaled'
}

test_planned_restart() {
  local pod line
  await 'plan restart has a plan' exporter plan restart
  tee "$WORK/plan" <"$WORK/output"
  redis get pods -o 'custom-columns=:status.podIP' --no-headers >"$WORK/old-addresses"
  while read -r -u 3 line; do
    [[ $line != '$ '* ]] || run_pasted "${line#$ }"
    for pod in "${PODS[@]}"; do [[ $line != [0-9]*'. Restart '*"($pod)"* ]] || redis delete pod "$pod"; done
  done 3<"$WORK/plan"
  check 'all pods have new addresses' not grep -Fwf "$WORK/old-addresses" <(redis get pods -o wide)
  await 'the cluster is whole after the restart' is_whole
  check 'it has its keys' prints kept client orders-1 -c GET '{b}before'
}

# test_rollout WHAT
test_rollout() {
  local writer
  await 'the cluster is whole' is_whole
  python3 tests/installed/writer.py "$SERVICE" "$PASSWORD" ${tls[0]:+"$WORK/secrets"} >"$WORK/writes" 2>&1 &
  writer=$!
  await 'a client writes' grep started "$WORK/writes"
  redis rollout restart statefulset orders
  check 'all pods are replaced' redis rollout status statefulset orders --timeout 600s
  kill "$writer" || true
  wait "$writer" || fail "a rolling update $1"$'\n'"$(<"$WORK/writes")"
  echo "ok: a rolling update $1: $(tail -n 1 "$WORK/writes")"
}

prepare
start_cluster tls
test_upgrade
test_split_brain
test_lost_volume
test_stopped_pod
test_scale_down
test_planned_restart
test_rollout 'with TLS and one exporter'
install_exporter "$CHART" --set shardCount=3
run_pasted "$(grep -oP 'kubectl .* check [^\r]*' "$WORK/output") | grep orders"
test_rollout 'with TLS and three exporters'
remove_cluster
start_cluster plain
install_exporter "$CHART"
test_saved_keys
test_rollout 'without TLS'
test_changed_secret
