//! Asks the exporter that runs on this machine for the host names of nodes. Unlike DNS, it remembers the name of a pod that is gone.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::healthcheck::connect_address;
use super::http_client::{self, encode};
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::HostName;
use rce_polling::config::Web;

/// The names that the status page of this cluster shows. Empty if no exporter answers in plain HTTP and without a login.
pub async fn fetch_names(web: &Web, cluster: &str) -> BTreeMap<NodeId, HostName> {
    let report = fetch_report(web, cluster).await.unwrap_or_default();
    let mut names = BTreeMap::new();
    for node in report["clusters"][0]["topology"]["nodes"].as_array().into_iter().flatten() {
        let id = node["id"].as_str().and_then(|id| NodeId::parse(id.as_bytes()));
        if let (Some(id), Some(name)) = (id, node["host_name"].as_str().map(Arc::from)) {
            names.insert(id, HostName { full: Arc::clone(&name), shown: Some(name) });
        }
    }
    names
}

async fn fetch_report(web: &Web, cluster: &str) -> Option<serde_json::Value> {
    let exporter = format!("http://{}", connect_address(*web.listen.first()?)).parse().ok()?;
    let path = format!("/api/v1/clusters/{}", encode(cluster));
    serde_json::from_str(&http_client::get(&exporter, &path, "application/json").await.ok()?.body).ok()
}
