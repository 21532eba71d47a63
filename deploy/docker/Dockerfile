# docker build -f deploy/docker/Dockerfile -t redis-cluster-exporter .
#
# The image holds the program, the libraries it is linked with and the certificate authorities, and runs as nobody.
FROM rust:1.95-slim-bookworm AS build
# The authorities of today are wanted, not those of a version.
# hadolint ignore=DL3008
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --locked -j2 --release && \
    scripts/rootfs target/release/redis-cluster-exporter /rootfs

FROM scratch
COPY --from=build /rootfs /
USER 65532:65532
EXPOSE 19121
# Asks the exporter itself, at the address that follows from the arguments of process 1.
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s \
  CMD ["/usr/bin/redis-cluster-exporter", "healthcheck"]
ENTRYPOINT ["/usr/bin/redis-cluster-exporter"]
