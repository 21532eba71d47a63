# shellcheck shell=bash
# Starts Kubernetes with one node in the namespaces of the test. It has no route out, and enforces neither limits nor network policies.
source tests/installed/common.sh

readonly NODE=10.244.0.1 KUBE=$WORK/kubernetes
export KUBECONFIG=$KUBE/kubeconfig PATH=$PATH:${CACHE:?}/kubernetes/bin

# start_daemon COMMAND...
start_daemon() {
  "$@" >"$KUBE/$1.log" 2>&1 &
}

describe_failure() {
  tail -n 3 "$KUBE"/*.log
  kubectl get pods,pvc --all-namespaces -o wide
  kubectl get events --all-namespaces --field-selector type=Warning --sort-by lastTimestamp | tail -n 10
}

# cover FILE TEXT: lets the test see a text of its own in a file of the machine
cover() {
  local copy
  copy=$(mktemp -p /run)
  echo "$2" >"$copy"
  [[ ! -e $1 ]] || mount --bind "$copy" "$1"
}

# Keeps the daemons from changing the machine. Only the settings of the network belong to the test.
isolate_node() {
  local name
  for name in /var/lib /var/log; do
    mkdir -p "$KUBE$name"
    mount --bind "$KUBE$name" "$name"
  done
  mount --make-shared /var/lib
  mount --make-shared /run
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  for name in /proc/sys /sys; do mount -o remount,bind,ro "$name"; done
  # The kubelet demands these values.
  for name in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
    kernel/keys/root_maxbytes=25000000; do cover "/proc/sys/${name%=*}" "${name#*=}"; done
  cover /etc/resolv.conf "nameserver $NODE"
  mkfifo /run/kmsg
  exec 9<>/run/kmsg
  mount --bind /run/kmsg /dev/kmsg
}

create_network() {
  hostname node
  # A bridge otherwise takes the MAC address of one of its pods, and the other pods lose their gateway when that one ends.
  ip link add cni0 up address 02:00:00:00:00:01 type bridge
  ip address add "$NODE/24" dev cni0
  ip route add 10.96.0.0/16 dev cni0
  echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
  jq -n '{ cniVersion: "1.0.0", name: "pods", plugins: [{ type: "bridge", bridge: "cni0", isDefaultGateway: true, hairpinMode: true,
    ipam: { type: "host-local", subnet: "10.244.0.0/24" } }] }' | install -D /dev/stdin "$KUBE/cni/pods.conflist"
}

# import_image ROOT TAG JSON: makes an image of a directory, with this configuration
import_image() (
  cd "$(mktemp -d -p "$KUBE")" || exit
  tar -c -C "$1" -f layer.tar .
  jq -n --argjson config "$3" --arg digest "sha256:$(sha256sum layer.tar | head -c 64)" --arg architecture "$(dpkg --print-architecture)" \
    '{ $architecture, os: "linux", $config, rootfs: { type: "layers", diff_ids: [$digest] } }' >config.json
  jq -n --arg tag "$2" '[{ Config: "config.json", RepoTags: [$tag], Layers: ["layer.tar"] }]' >manifest.json
  tar -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import - >/dev/null
  rm -r layer.tar "$1"
)

start_containerd() {
  cat >"$KUBE/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$KUBE/cni" }
disable_apparmor = true
disable_cgroup = true
restrict_oom_score_adj = true
sandbox_image = "localhost/pause:1"
END
  start_daemon containerd --config "$KUBE/containerd.toml"
  await 'containerd runs' ctr version
  install -D "$(command -v catatonit)" "$KUBE/pause/pause"
  import_image "$KUBE/pause" localhost/pause:1 '{ "Entrypoint": ["/pause", "-P"], "User": "65535" }'
}

start_control_plane() {
  local token api=https://$NODE:6443 client=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" >"$KUBE/tokens"
  openssl genrsa -out "$KUBE/accounts.key" 2>/dev/null
  install -m 600 /dev/stdin "$KUBECONFIG" <<END
clusters: [{ name: test, cluster: { server: "$api", certificate-authority: $KUBE/apiserver.crt } }]
users: [{ name: admin, user: { token: "$token" } }]
contexts: [{ name: test, context: { cluster: test, user: admin } }]
current-context: test
END
  start_daemon etcd --data-dir "$KUBE/etcd" --unsafe-no-fsync
  start_daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --{advertise,bind}-address="$NODE" --cert-dir "$KUBE" \
    --token-auth-file "$KUBE/tokens" --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \
    --kubelet-preferred-address-types InternalIP --service-account-issuer "$api" --service-account-{,signing-}key-file="$KUBE/accounts.key"
  await 'the API server is ready' kubectl get --raw /readyz
  start_daemon kube-controller-manager "${client[@]}" --root-ca-file "$KUBE/apiserver.crt" --flex-volume-plugin-dir /var/lib/plugins \
    --node-monitor-grace-period 5m
  start_daemon kube-scheduler "${client[@]}"
  start_daemon kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/24 --oom-score-adj 0 \
    --conntrack-{max-per-core,tcp-timeout-established,tcp-timeout-close-wait}=0
  printf '%s\n' 'cluster.local in-addr.arpa {' "bind $NODE" 'kubernetes {' "kubeconfig $KUBECONFIG test" '}' '}' \
    '. {' "bind $NODE" 'template ANY ANY {' 'rcode NXDOMAIN' '}' '}' >"$KUBE/Corefile"
  start_daemon coredns -conf "$KUBE/Corefile"
}

start_kubelet() {
  cat >"$KUBE/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $NODE
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupsPerQOS: false
clusterDNS: [$NODE]
clusterDomain: cluster.local
enforceNodeAllocatable: []
evictionHard: { nodefs.available: 0% }
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
maxOpenFiles: $(ulimit -Hn)
oomScoreAdj: 0
protectKernelDefaults: true
resolvConf: ""
syncFrequency: 10s
volumePluginDir: /var/lib/plugins
END
  # The kubelet must see the hierarchies in which the test stays with its caller. It may not change them, and runc must not see them.
  install /dev/stdin "$KUBE/kubelet" <<END
#!/bin/sh -e
while read -r path options; do
  mkdir -p "\$path"
  mount -t cgroup -o "\$options" cgroup "\$path"
  mount -o remount,bind,ro "\$path"
done <"$WORK/hidden-hierarchies"
exec kubelet --config "$KUBE/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip $NODE
END
  start_daemon unshare --mount --propagation unchanged "$KUBE/kubelet"
  await 'the node is ready' kubectl wait --for condition=Ready node/node --timeout 5s
}

# Each volume is a file system of its own, so that a test can fill it.
create_volumes() {
  local name
  for name in volume-{1..24}; do
    mkdir "/var/lib/$name"
    mount -t tmpfs -o size=64m,mode=755 tmpfs "/var/lib/$name"
    jq -n --arg name "$name" '{ apiVersion: "v1", kind: "PersistentVolume", metadata: { $name }, spec: {
      capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"], local: { path: "/var/lib/\($name)" },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/hostname", operator: "Exists" }] }] } } } }'
  done | kubectl create -f - >/dev/null
}

isolate_node
create_network
start_containerd
start_control_plane
start_kubelet
create_volumes
