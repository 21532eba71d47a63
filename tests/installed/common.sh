# shellcheck shell=bash
# What all three tests need. Sourcing it completes the namespaces that `run` has created.
set -euo pipefail

# From `run`: the program, and a directory that is removed afterwards.
readonly PROGRAM=${PROGRAM:?} WORK=${WORK:?}
readonly PASSWORD=operator-secret MONITOR_PASSWORD=monitor-secret

# Replaces /sys by one that has only the network and the cgroups of the test. runc would find mounts that are merely hidden.
mount_own_system() {
  local mounts path type options
  mounts=$(awk '$3 ~ /^cgroup2?$/ && $4 !~ /(^|,)(memory|cpuset)(,|$)/ { print $2, $3, $4 }' /proc/mounts)
  awk '$3 == "cgroup" && $4 ~ /(^|,)(memory|cpuset)(,|$)/ { print $2, $4 }' /proc/mounts >"$WORK/hidden-hierarchies"
  umount --recursive /sys/fs/cgroup
  mount -t sysfs sysfs /sys
  [[ $mounts == "/sys/fs/cgroup "* ]] || mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
  while read -r path type options; do
    mkdir -p "$path"
    mount -t "$type" -o "$options" "$type" "$path"
  done <<<"$mounts"
  mount -t tmpfs -o mode=755 tmpfs /run
  mount -t tmpfs tmpfs /dev/shm
  ip link set lo up
}

fail() {
  echo "FAILED: $*" >&2
  ! declare -F describe_failure >/dev/null || describe_failure >&2
  exit 1
}

# check WHAT COMMAND...: the command must succeed
check() {
  "${@:2}" >"$WORK/output" 2>&1 || fail "$1"$'\n'"$(<"$WORK/output")"
  echo "ok: $1"
}

# await WHAT COMMAND...: the command must succeed within three minutes
await() {
  local end=$((SECONDS + 180))
  until "${@:2}" >"$WORK/output" 2>&1; do
    ((SECONDS < end)) || fail "$1"$'\n'"$(<"$WORK/output")"
    sleep 0.5
  done
  echo "ok: $1"
}

# prints PATTERN COMMAND...: succeeds if the output of the command matches, whatever its exit code
prints() {
  local text
  text=$("${@:2}" 2>&1) || true
  echo "$text"
  grep -qE -- "$1" <<<"$text"
}

not() {
  ! "$@"
}

# add_programs ROOT PROGRAM...: copies programs of this machine with their libraries
add_programs() {
  local program library
  for program in "${@:2}"; do
    install -D "$(command -v "$program")" "$1/bin/$program"
    for library in $(ldd "$1/bin/$program" | grep -o '/[^ ]*'); do install -D "$library" "$1$library"; done
  done
}

# create_certificates DIRECTORY NAMES: ca.crt, and tls.crt with tls.key for servers and clients with these alternative names
create_certificates() {
  local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 30)
  mkdir -p "$1"
  openssl req -x509 "${key[@]}" -subj /CN=authority -keyout "$WORK/ca.key" -out "$1/ca.crt" 2>/dev/null
  openssl req -x509 "${key[@]}" -subj /CN=orders -CA "$1/ca.crt" -CAkey "$WORK/ca.key" -keyout "$1/tls.key" -out "$1/tls.crt" \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=$2" 2>/dev/null
  chmod 644 "$1"/*
}

# print_server_configuration DIRECTORY: a node with TLS by the certificates there, a password, and a user that can only monitor
print_server_configuration() {
  cat <<END
port 0
tls-cluster yes
tls-replication yes
tls-ca-cert-file $1/ca.crt
tls-cert-file $1/tls.crt
tls-key-file $1/tls.key
cluster-enabled yes
cluster-node-timeout 5000
repl-diskless-sync-delay 0
appendonly yes
requirepass $PASSWORD
masterauth $PASSWORD
user monitor on >$MONITOR_PASSWORD $(grep -om 1 'resetkeys resetchannels -@all [^"]*links +config|get [^"]*' <(grep -v myshardid docs/reference/kubernetes.md))
END
}

mount_own_system
