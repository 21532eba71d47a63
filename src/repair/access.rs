//! Decides where the search for the cluster begins and which login goes to which server, and polls the cluster.

mod login;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use itertools::Itertools;

use secrecy::SecretString;

use super::error::{RepairError, Result};
use super::terminal::read_password_line;
use rce_analysis::history::History;
use rce_cluster::commands::CommandId;
use rce_cluster::model::address::Target;
use rce_cluster::model::cluster_view::ClusterView;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::formats::join_first;
use rce_cluster::model::server_version::Feature;
use rce_config::{
    self as config, Cluster, Config, Credentials, Poll, Secret, Sources, Web, describe_path, is_stream,
};
use rce_daemon::run::known_names::fetch_names;
use rce_daemon::run::output::print_error;
use rce_operations::arguments::Repair;
use rce_operations::decision::Refusal;
use rce_operations::nodes::{find_node, is_host_name, is_id, parse_target};
use rce_polling::dns::Resolver;
use rce_polling::poll::{NameUse, Poller, PollerContext};
use rce_polling::query::Connector;

/// How long a connection and its TLS handshake may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The flag that names the file with the operator's password. With the value `-`, the password is the first line of standard input.
pub(super) const PASSWORD_FILE: &str = "--cluster.password-file";

const TLS_SCHEME: &str = "rediss://";

/// The name of a cluster for which nobody has configured one.
const UNNAMED: &str = "default";

const NEEDED_COMMANDS: [CommandId; 6] = [
    CommandId::Ping,
    CommandId::Info,
    CommandId::ClusterInfo,
    CommandId::ClusterNodes,
    CommandId::ConfigGet,
    CommandId::CommandStats,
];

/// Everything that is needed to connect to a cluster: its seeds, its TLS settings and the logins.
#[derive(Clone)]
pub(super) struct Access {
    /// The configuration of the cluster, with the configured login. Without configured seeds, its seed is the first address in
    /// the arguments.
    cluster: Cluster,
    poll: Poll,
    /// The addresses in the arguments.
    further_seeds: Vec<Target>,
    /// The login that the person has given. It goes to every server.
    operator_login: Option<Credentials>,
    /// The user name that goes with the password of the person.
    username: String,
    /// Whether the password was typed, or came through a pipe.
    has_password_from_input: bool,
    /// The configured seeds and the nodes that were discovered from them. The configured login is sent only to these addresses.
    configured_nodes: BTreeSet<Target>,
    /// The commands that the next poll leaves out.
    unneeded: Vec<CommandId>,
    /// The arguments that are names of pods or hosts. A poll waits for the DNS names of the nodes only if there is such an argument.
    host_names: Vec<String>,
    /// The address of a running exporter with the same configuration, which may know the host names of nodes. It is queried at most
    /// once, and is `None` afterwards.
    exporter: Option<Web>,
}

impl Access {
    /// Reads the configuration. `nodes` are the arguments that name nodes, and `password` comes from the environment.
    pub(super) fn new(
        command: &Repair,
        nodes: &[&String],
        sources: &Sources,
        password: Option<SecretString>,
    ) -> Result<Self> {
        command.refuse_separate_port().map_err(RepairError::Invalid)?;
        let addresses = list_addresses(command, nodes, sources.names_clusters());
        let mut sources = sources.clone().without_sharding();
        let username = sources.flags.remove("--cluster.username").or(command.user.clone());
        let password_file = sources.flags.remove(PASSWORD_FILE);

        if let Some(file) = sources.config_file().filter(|file| !file.exists() && !addresses.is_empty()) {
            print_error(&format!(
                "warning: {} does not exist here: going on without it",
                describe_path(&file)
            ));
            sources.file = None;
            sources.environment.remove(&format!("{}CONFIG__FILE", config::PREFIX));
        }

        let mut this = if sources.names_clusters() {
            Self::from_configuration(sources, addresses)?
        } else {
            Self::from_arguments(sources, addresses)?
        };
        this.host_names = nodes.iter().copied().filter(|it| is_host_name(it)).cloned().collect();
        this.username = username.or(this.cluster.operator.username.clone()).unwrap_or(this.username);

        this.has_password_from_input =
            password_file.as_ref().is_some_and(|file| file == "-" || is_stream(file.as_ref()));
        let password = match password_file {
            Some(file) if file == "-" => Some(Secret::Value(read_password_line()?)),
            Some(file) => Some(Secret::File(file.into())),
            None => password.map(Secret::Value),
        };
        match password {
            Some(password) => this.set_password(password),
            None => this.configured_nodes.extend(this.cluster.seeds.iter().cloned()),
        }

        let credentials = this.operator_login.as_ref().unwrap_or(&this.cluster.credentials);
        Cluster { credentials: credentials.clone(), ..this.cluster.clone() }.read_pipes();
        Ok(this)
    }

    fn from_arguments(sources: Sources, seeds: Vec<String>) -> Result<Self> {
        if seeds.is_empty() {
            let text = "No argument is an address. Name a node with --seed HOST:PORT, or give --config.file.";
            return Err(RepairError::Invalid(text.to_owned()));
        }
        let (mut cluster, config) = load_cluster(&Sources { seeds, ..sources }, &[])?;
        let further_seeds = cluster.seeds.split_off(1);
        Ok(Self::with_seeds(cluster, config, further_seeds))
    }

    fn from_configuration(mut sources: Sources, addresses: Vec<String>) -> Result<Self> {
        let (flags, other_flags) =
            sources.flags.into_iter().partition(|(flag, _)| flag.starts_with("--cluster.tls."));
        sources.flags = other_flags;
        let mut given = Sources { flags, seeds: addresses, ..Sources::default() };
        let has_tls_flags = !given.flags.is_empty();
        let has_addresses = !given.seeds.is_empty();

        // The configuration accepts TLS flags only together with a seed. So a placeholder seed is added if there is none, and removed
        // below.
        if !has_addresses {
            given.seeds.push("localhost".to_owned());
        }
        let (mut arguments, _) = load_cluster(&given, &[])?;
        if !has_addresses {
            arguments.seeds.clear();
        }

        let (mut cluster, config) = load_cluster(&sources, &arguments.seeds)?;
        if has_tls_flags || cluster.tls.is_none() {
            cluster.service.uses_tls = arguments.tls.is_some();
            cluster.tls = arguments.tls;
        }

        let mut this = Self::with_seeds(cluster, config, Vec::new());
        this.further_seeds = arguments.seeds.into_iter().map(|seed| this.translate(seed)).collect();
        Ok(this)
    }

    /// Translates an address with `address_map`. An address without an entry is returned unchanged.
    pub(super) fn translate(&self, target: Target) -> Target {
        match &target {
            Target::Tcp(address) => self.cluster.address_map.get(address).cloned().unwrap_or(target),
            Target::Unix(_) => target,
        }
    }

    /// The name of the cluster, if somebody has configured one.
    pub(super) fn find_configured_name(&self) -> Option<&str> {
        Some(&*self.cluster.name).filter(|name| *name != UNNAMED)
    }

    pub(super) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The login that a server gets.
    pub(super) fn login_for(&self, target: &Target) -> Credentials {
        let configured = self.configured_nodes.contains(target).then_some(&self.cluster.credentials);
        self.operator_login.as_ref().or(configured).cloned().unwrap_or_default()
    }

    /// A connector for one server. Without `may_use_tls` it connects in plain text.
    pub(super) fn create_connector(&self, target: &Target, may_use_tls: bool) -> Connector {
        let tls = if may_use_tls { self.cluster.tls.clone() } else { None };
        let cluster = Cluster { credentials: self.login_for(target), tls, ..self.cluster.clone() };
        Connector::new(Arc::new(cluster), CONNECT_TIMEOUT.max(self.poll.timeout), Resolver::system())
    }

    /// A connector without TLS and without a login.
    pub(super) fn create_anonymous_connector(&self) -> Connector {
        let cluster = Cluster { credentials: Credentials::default(), tls: None, ..self.cluster.clone() };
        Connector::new(Arc::new(cluster), CONNECT_TIMEOUT, Resolver::system())
    }

    fn with_seeds(cluster: Cluster, config: Config, further_seeds: Vec<Target>) -> Self {
        Self {
            cluster,
            poll: config.poll,
            further_seeds,
            operator_login: None,
            username: "default".to_owned(),
            has_password_from_input: false,
            configured_nodes: Default::default(),
            unneeded: Default::default(),
            host_names: Default::default(),
            exporter: Some(config.web),
        }
    }

    /// Polls the cluster. A node keeps the host name that it had in the previous poll, or that a running exporter remembers.
    ///
    /// `first` is the first poll of the run. If the seeds now lead to another cluster, the poll is repeated with the remaining
    /// addresses of `first` as seeds.
    pub(super) async fn poll(&mut self, previous: &ClusterView, first: &ClusterView) -> Arc<ClusterView> {
        let is_other = |view: &ClusterView| {
            first.members.len() > 1
                && view.members.len() > 1
                && view.ids().all(|id| first.member(id).is_none())
        };

        let mut view = Arc::unwrap_or_clone(self.poll_nodes(previous).await);
        if is_other(&view) {
            let foreign = view.known_addresses();
            self.cluster.seeds =
                first.known_addresses().into_iter().filter(|it| !foreign.contains(it)).cloned().collect();
            self.further_seeds.clear();
            let again = Arc::unwrap_or_clone(self.poll_nodes(first).await);
            view = if is_other(&again) { ClusterView::default() } else { again };
        }

        view.add_known_names(&previous.host_names);
        let is_unknown = |name: &String| matches!(find_node(&view, name), Err(Refusal::UnknownNode(_)));
        let needs_names = view.has_reply() && self.host_names.iter().any(is_unknown);
        if let Some(exporter) = self.exporter.take_if(|_| needs_names) {
            view.add_known_names(&fetch_names(&exporter, &self.cluster.name).await);
        }
        Arc::new(view)
    }

    /// Polls without any history. The addresses in the `previous` poll help if no seed replies any longer.
    async fn poll_nodes(&mut self, previous: &ClusterView) -> Arc<ClusterView> {
        self.unneeded = list_unneeded_commands(previous);
        if self.uses_configured_login() {
            let seeds = Vec::from_iter(
                self.configured_nodes.iter().filter(|node| self.is_configured_seed(node, previous)).cloned(),
            );
            let view = self.poll_from(seeds, self.cluster.credentials.clone()).await;
            self.configured_nodes.extend(view.known_addresses().into_iter().cloned());
            if view.has_reply() || self.further_seeds.iter().all(|seed| self.configured_nodes.contains(seed))
            {
                return view;
            }
            return self.poll_from(self.further_seeds.clone(), Credentials::default()).await;
        }

        let login = self.operator_login.clone().unwrap_or_default();
        let view = self.poll_all_seeds(previous, &login).await;
        let is_refused = view.query_errors.iter().any(|error| matches!(error, QueryError::Auth(_)));
        if view.has_reply() || !is_refused || self.operator_login.is_none() {
            return view;
        }

        let without_login = self.poll_all_seeds(previous, &Credentials::default()).await;
        if without_login.has_reply() { without_login } else { view }
    }

    /// Whether a node of the configured cluster serves as a seed of the next poll: it is a configured seed, or it replied in the
    /// previous poll.
    fn is_configured_seed(&self, node: &Target, previous: &ClusterView) -> bool {
        self.cluster.seeds.contains(node)
            || previous.members.iter().any(|member| member.replies_at() == Some(node) && member.is_up())
    }

    async fn poll_all_seeds(&self, previous: &ClusterView, login: &Credentials) -> Arc<ClusterView> {
        let view =
            self.poll_from([&self.cluster.seeds[..], &self.further_seeds].concat(), login.clone()).await;
        let other_seeds = if view.non_members.iter().any(|node| node.is_seed && !node.is_alone) {
            // The arguments lead to several clusters. The first seeds decide which cluster is meant, and not the majority of the seeds.
            self.cluster.seeds.clone()
        } else if !view.has_reply() {
            previous.known_addresses().into_iter().cloned().collect()
        } else {
            Vec::new()
        };

        if other_seeds.is_empty() {
            return view;
        }
        let other = self.poll_from(other_seeds, login.clone()).await;
        if other.count_reachable() > 0 { other } else { view }
    }

    async fn poll_from(&self, seeds: Vec<Target>, credentials: Credentials) -> Arc<ClusterView> {
        let mut poller = self.create_poller(seeds, credentials);
        let view = poller.poll().await.view;
        // An older server refuses a `CONFIG GET` with several settings. The connection then reads them one by one, which takes a second
        // poll.
        let needs_second_poll =
            view.members.iter().any(|node| node.has_feature(Feature::SeveralSettings) == Some(false));
        if needs_second_poll { poller.poll().await.view } else { view }
    }

    fn create_poller(&self, seeds: Vec<Target>, credentials: Credentials) -> Poller {
        let mut cluster = Cluster { seeds, credentials, ..self.cluster.clone() };
        cluster.watched_keys.clear();
        let cluster = Arc::new(cluster);
        let poller = Poller::new(&cluster, self.poll, History::default(), PollerContext::default())
            .with_complete_first_poll()
            .without_commands(self.unneeded.clone());
        if self.host_names.is_empty() { poller } else { poller.with_host_names(NameUse::Selection) }
    }
}

/// Lists the commands of a poll that `repair` does not need. Shard ids are read only if the previous poll shows that the servers
/// support them, because a server counts an unknown command as a failed request.
fn list_unneeded_commands(previous: &ClusterView) -> Vec<CommandId> {
    let mut known = previous.members.iter().filter_map(|node| node.has_feature(Feature::ShardIds));
    let has_shard_ids = known.all_equal_value() == Ok(true) && !previous.facts.is_managed();
    let is_needed =
        |id: &CommandId| NEEDED_COMMANDS.contains(id) || (*id == CommandId::ShardId && has_shard_ids);
    CommandId::ALL.into_iter().filter(|id| !is_needed(id)).collect()
}

/// The arguments that are addresses. A host without a port counts only if nothing else leads to the cluster.
fn list_addresses(command: &Repair, nodes: &[&String], has_configuration: bool) -> Vec<String> {
    let with_port = nodes.iter().copied().filter(|name| parse_target(name).is_some() || name.contains("://"));
    let mut addresses = Vec::from_iter(command.seeds.iter().chain(with_port).cloned());
    // A person who adds an address to a printed command leaves out the scheme. So one `rediss://` applies to all addresses.
    if addresses.iter().any(|name| name.starts_with(TLS_SCHEME)) {
        let plain = addresses.iter_mut().filter(|name| !name.contains("://") && !name.starts_with('/'));
        for name in plain {
            name.insert_str(0, TLS_SCHEME);
        }
    }
    if addresses.is_empty() && !has_configuration {
        return nodes.iter().copied().filter(|name| !is_id(name)).cloned().collect();
    }
    addresses
}

/// Loads the only cluster of the configuration, or the only one that has one of the addresses as a seed.
fn load_cluster(sources: &Sources, addresses: &[Target]) -> Result<(Cluster, Config)> {
    let config = config::load_selected(sources).map_err(|errors| RepairError::Invalid(errors.to_string()))?;
    let clusters = &config.clusters;
    let matching = Vec::from_iter(
        clusters.iter().filter(|cluster| clusters.len() == 1 || cluster.has_any_seed(addresses)),
    );
    if let [cluster] = matching[..] {
        return Ok((Cluster::clone(cluster), config));
    }
    let names = join_first(clusters.iter().map(|cluster| &cluster.name), 10);
    Err(RepairError::Invalid(format!(
        "The configuration has several clusters. Choose one with --cluster.name: {names}"
    )))
}
