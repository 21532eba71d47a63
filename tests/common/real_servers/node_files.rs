//! Changes the files of real nodes: lost volumes, new addresses, and exchanged identities.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use super::{Cluster, free_port};

impl Cluster {
    /// Kills a node and starts it at the same address without its files: empty, and with a new id.
    pub fn lose_volume(&self, address: &str) {
        self.kill(address);
        self.erase(address);
        self.start(address);
    }

    /// Starts an empty node with the configuration of the others and returns its address. No other node knows it yet.
    pub fn add(&mut self) -> String {
        let (address, dir) = self.elsewhere();
        std::fs::create_dir(&dir).expect("a directory");
        self.write_conf(&self.node_dir(&self.nodes[0]), &dir);

        self.start(&address);
        self.nodes.push(address.clone());
        address
    }

    /// Starts a killed node on other ports, with the files that it had, and returns its address.
    pub fn start_elsewhere(&mut self, node: &str) -> String {
        let (address, dir) = self.elsewhere();
        std::fs::rename(self.node_dir(node), &dir).expect("renamed");
        self.write_conf(&dir, &dir);

        self.start(&address);
        let old = self.nodes.iter().position(|one| one == node).expect("a node of this cluster");
        self.nodes[old].clone_from(&address);
        address
    }

    /// Exchanges the node ids and node tables of two killed nodes, of this cluster or of two: what happens when pods get
    /// each other's IP address.
    pub fn exchange_identity(&self, node: &str, other: &Self, other_node: &str) {
        let one = self.file(node, "nodes.conf");
        let two = other.file(other_node, "nodes.conf");

        let kept = std::fs::read(&one).expect("nodes.conf");
        std::fs::copy(&two, &one).expect("nodes.conf");
        std::fs::write(&two, kept).expect("nodes.conf");
    }

    /// Deletes node id, node table and data of a killed node. It starts as a new node, like a pod that lost its volume.
    pub fn erase(&self, node: &str) {
        for entry in std::fs::read_dir(self.node_dir(node)).expect("a directory") {
            let path = entry.expect("an entry").path();
            if path.file_name().is_some_and(is_file_of_script) {
                continue;
            }

            if path.is_dir() {
                std::fs::remove_dir_all(path).expect("removed");
            } else {
                std::fs::remove_file(path).expect("removed");
            }
        }
    }

    /// A free address, and the directory for a node there.
    fn elsewhere(&self) -> (String, PathBuf) {
        let host = self.nodes[0].rsplit_once(':').expect("host:port").0;
        let address = format!("{host}:{}", free_port());
        let dir = self.node_dir(&address);
        (address, dir)
    }

    /// Writes the configuration of the node in `from` for a node in `to`; the directory's name is the port.
    fn write_conf(&self, from: &Path, to: &Path) {
        let conf = std::fs::read_to_string(from.join("conf")).expect("conf");
        let port = to.file_name().expect("a name").to_str().expect("UTF-8");
        let moved = conf.lines().map(|line| match line.split_once(' ') {
            Some(("port", _)) => format!("port {port}\n"),
            Some(("cluster-port", _)) => format!("cluster-port {}\n", free_port()),
            _ => format!("{line}\n"),
        });
        std::fs::write(to.join("conf"), moved.collect::<String>()).expect("conf");
    }
}

/// Whether a file in the directory of a node belongs to `scripts/cluster`, and not to the data of the server.
fn is_file_of_script(name: &OsStr) -> bool {
    ["conf", "log", "pid"].iter().any(|own| name == *own)
}
