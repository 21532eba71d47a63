//! Asks the exporter that runs on this machine for the host names of nodes. Unlike DNS, it remembers the name of a pod that is gone.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;

use super::healthcheck::connect_address;
use super::http_client::{self, encode};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::HostName;
use rce_config::Web;

/// The parts of `/api/v1/clusters/NAME` that lead to the names.
#[derive(Default, Deserialize)]
struct NamesBody {
    clusters: Vec<ListedCluster>,
}

#[derive(Deserialize)]
struct ListedCluster {
    topology: ListedTopology,
}

#[derive(Deserialize)]
struct ListedTopology {
    nodes: Vec<ListedNode>,
}

#[derive(Deserialize)]
struct ListedNode {
    id: String,
    host_name: Option<Arc<str>>,
}

/// The names that the status page of this cluster shows. Empty if no exporter answers in plain HTTP and without a login.
pub async fn fetch_names(web: &Web, cluster: &str) -> BTreeMap<NodeId, HostName> {
    let report = fetch_report(web, cluster).await.unwrap_or_default();
    let mut names = BTreeMap::new();
    for node in report.clusters.into_iter().flat_map(|cluster| cluster.topology.nodes) {
        if let (Some(id), Some(name)) = (NodeId::parse(node.id.as_bytes()), node.host_name) {
            names.insert(id, HostName { full: Arc::clone(&name), shown: Some(name) });
        }
    }
    names
}

async fn fetch_report(web: &Web, cluster: &str) -> Option<NamesBody> {
    let exporter = format!("http://{}", connect_address(*web.listen.first()?)).parse().ok()?;
    let path = format!("/api/v1/clusters/{}", encode(cluster));
    serde_json::from_slice(&http_client::get(&exporter, &path, "application/json").await.ok()?.body).ok()
}
