"""How the cluster of a run is built: its size, its login and its use of TLS."""

from dataclasses import dataclass
from pathlib import Path

import lab

# What replaces the line `user default off`. The other users of lab.CONFIG always exist.
LOGINS = dict(acl="user default off", password="requirepass {password}", open="protected-mode no")


@dataclass(frozen=True)
class Shape:
    shards: int = 3
    replicas: int = 1  # of each shard
    login: str = "acl"  # a key of LOGINS
    tls: int = 0  # 1: only TLS, with a private authority and client certificates
    tls_bus: int = 0  # 1: TLS among the nodes, and a plain port for clients
    timeout: int = 5000  # cluster-node-timeout
    full_coverage: str = "yes"
    keys: int = 0  # of 1 kB on each shard, next to the markers; they compress well
    cache: int = 0  # 1: allkeys-lru
    names: int = 0  # 1: the seeds are host names
    moves: int = 0  # 1: a server that the operator starts gets a new address, as a pod does
    zones: int = 0  # 1: the nodes are in three zones, which Valkey reports
    more_config: str = ""

    def list_tls_settings(self, folder: Path) -> dict[str, object]:
        """The settings of the port that clients use."""
        return {"port": 0, "tls-port": lab.PORT, **name_tls_files(folder)} if self.tls else {}

    def render_config(self, folder: Path) -> str:
        """The template for the configuration file of a node."""
        settings = self.list_tls_settings(folder) | {
            "logfile": "{dir}.log",
            "repl-diskless-sync-delay": 5,
            "crash-memcheck-enabled": "no",
            "cluster-node-timeout": self.timeout,
            "cluster-require-full-coverage": self.full_coverage,
        }
        if self.tls_bus:
            settings |= {"tls-port": lab.PORT + 1, "cluster-port": lab.PORT + 10000, **name_tls_files(folder)}
        if self.tls or self.tls_bus:
            settings |= {"tls-cluster": "yes", "tls-replication": "yes"}
        if self.cache:
            settings["maxmemory-policy"] = "allkeys-lru"
        lines = "".join(f"{name} {value}\n" for name, value in settings.items())
        return f"{lab.CONFIG.replace(LOGINS['acl'], LOGINS[self.login])}{lines}{self.more_config}\n"


def name_tls_files(folder: Path) -> dict[str, str]:
    """The files of `make_certificates` by their setting: the authority, the certificate and its key."""
    return {"tls-ca-cert-file": f"{folder}/ca.pem", "tls-cert-file": f"{folder}/node.pem", "tls-key-file": f"{folder}/node.key"}


def make_certificates(folder: Path) -> None:
    """Makes an authority, and one certificate for all servers and clients."""
    authority, certificate, key = name_tls_files(folder).values()
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 300".split()
    names = [f"IP:127.0.0.{n}" for n in range(11, 51)] + [f"DNS:node-{n}.test" for n in range(20)]
    extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=" + ",".join(names)]
    signature: list[str | Path] = ["-CA", authority, "-CAkey", folder / "ca.key"]
    lab.run(*request, "-subj", "/CN=authority", "-keyout", folder / "ca.key", "-out", authority)
    lab.run(*request, "-subj", "/CN=node", "-keyout", key, "-out", certificate, *signature, *extensions)
