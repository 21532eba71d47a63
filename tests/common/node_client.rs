//! A client of one fake node, used as a poll would use it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rce_cluster::commands::Replies;
use rce_cluster::model::address::Target;
use rce_config::{Cluster, Credentials, Secret};
use rce_polling::dns::Resolver;
use rce_polling::query::{Connector, NodeClient};
use rce_polling::schedule::QueryOptions;

/// The timeout of a query.
pub const TIMEOUT: Duration = Duration::from_millis(400);

pub fn cluster() -> Cluster {
    Cluster::with_defaults("test")
}

/// A cluster whose password is in this file.
pub fn with_password_file(path: PathBuf) -> Cluster {
    let credentials = Credentials { password: Some(Secret::File(path)), ..Credentials::default() };
    Cluster { credentials, ..cluster() }
}

pub struct TestClient {
    pub node: NodeClient,
    pub connector: Arc<Connector>,
}

impl TestClient {
    pub fn new(target: Target) -> Self {
        Self::with_cluster(cluster(), target)
    }

    pub fn with_cluster(cluster: Cluster, target: Target) -> Self {
        Self::with_timeout(cluster, target, TIMEOUT)
    }

    pub fn with_timeout(cluster: Cluster, target: Target, timeout: Duration) -> Self {
        Self::with_resolver(cluster, target, timeout, Resolver::system())
    }

    pub fn with_resolver(
        cluster: Cluster,
        target: Target,
        timeout: Duration,
        resolver: Arc<Resolver>,
    ) -> Self {
        let connector = Arc::new(Connector::new(Arc::new(cluster), timeout, resolver));
        Self { node: NodeClient::new(target, connector.clone()), connector }
    }

    pub async fn query(&mut self) -> Replies {
        self.query_with(false, &[]).await
    }

    /// Queries the node with the slow commands.
    pub async fn query_slow(&mut self) -> Replies {
        self.query_with(true, &[]).await
    }

    pub async fn query_with(&mut self, slow: bool, count_slots: &[u16]) -> Replies {
        let options = self.options(slow, count_slots);
        self.node.query(options).await
    }

    fn options<'a>(&self, slow: bool, count_slots: &'a [u16]) -> QueryOptions<'a> {
        let links = slow || !self.node.is_connected();
        QueryOptions { slow, tables: true, settings: false, links, count_slots, ..QueryOptions::default() }
    }
}

/// The kind of the failure, or `none`.
pub fn kind(replies: &Replies) -> &'static str {
    replies.error.as_ref().map_or("none", |failure| failure.kind())
}
