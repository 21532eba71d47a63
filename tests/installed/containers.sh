# shellcheck shell=bash
# Sets up podman with a storage of its own, and builds images without a registry.
source tests/installed/common.sh

configure_podman() {
  local directory
  for directory in /var/lib/containers /var/tmp /etc/containers; do
    mkdir -p "$WORK/root$directory" "$directory"
    mount --bind "$WORK/root$directory" "$directory"
  done
  echo 'nameserver 127.0.0.1' >"$WORK/resolv.conf"
  mount --bind "$WORK/resolv.conf" /etc/resolv.conf
  echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' >/etc/containers/policy.json
  cat >/etc/containers/containers.conf <<END
containers.default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=$(ulimit -Hu | sed s/unlimited/-1/):$(ulimit -Hu | sed s/unlimited/-1/)"]
containers.log_driver = "k8s-file"
network.network_backend = "netavark"
engine.runtime = "runc"
engine.cgroup_manager = "cgroupfs"
engine.events_logger = "file"
engine.compat_api_enforce_docker_hub = false
engine.pull_policy = "never"
END
}

# build_exporter_image TAG: the last stage of the Dockerfile. The program of this machine stands in for its build stage.
build_exporter_image() {
  scripts/rootfs "$PROGRAM" "$WORK/exporter/rootfs"
  printf '%s\n' 'FROM scratch AS build' 'COPY rootfs /rootfs' >"$WORK/exporter/Dockerfile"
  sed -n '/^FROM scratch/,$p' deploy/docker/Dockerfile >>"$WORK/exporter/Dockerfile"
  # Only this format keeps the health check.
  check 'the image is built' buildah bud --format docker --tag "$1" "$WORK/exporter"
}

# import_image ROOT TAG INSTRUCTION...
import_image() {
  local changes=("${@:3}")
  tar -c -C "$1" . | podman import --quiet --change 'ENV PATH=/bin' "${changes[@]/#/--change=}" - "$2" >/dev/null
}

# build_server_image TAG: Debian's Redis under the names of Valkey's programs. Like the official images, it has no protected mode.
build_server_image() {
  local root=$WORK/server
  add_programs "$root" redis-server redis-cli bash grep sleep
  ln -s redis-cli "$root/bin/valkey-cli"
  install /dev/stdin "$root/bin/valkey-server" <<<$'#!/bin/bash\nexec redis-server "$@" --protected-mode no'
  mkdir "$root/data"
  import_image "$root" "$1" 'WORKDIR /data'
}

# Without systemd, podman runs no health check by itself.
export DISABLE_HC_SYSTEMD=true
configure_podman
