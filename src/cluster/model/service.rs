//! What managed services and related servers do differently from a cluster on servers of one's own.
//!
//! [`SERVICES`] has one row for each service. [`ServiceFacts`] is what holds for one cluster: replies show some of it, the
//! row of its service has the rest, and the configuration can set each fact.

mod refused_commands;
pub(crate) mod replacements;
mod table;

pub use replacements::Replacement;
pub use table::{SELF_HOSTED, SERVICES};

use super::units;

/// A managed service, or a server that is not Redis or Valkey: a row of [`SERVICES`].
#[derive(Debug, PartialEq)]
pub struct Service {
    /// Value of the configuration key `service`.
    pub name: &'static str,
    /// The name of the service for people: "AWS ElastiCache".
    pub title: &'static str,
    /// Endings of the host names that the service gives to its clusters; `*` is a region.
    pub domains: &'static [&'static str],
    /// The Redis commands that the service refuses, in groups. An entry such as `CONFIG` covers all subcommands, and `CONFIG SET` only
    /// one.
    pub refused_commands: &'static [&'static [&'static str]],
    /// Whether a user can be given the right to run a command that the service refuses with `NOPERM`.
    pub can_grant_rights: bool,
    /// Whether an announced address identifies a machine: nodes with the same address share a machine, and other nodes do not.
    pub addresses_are_hosts: bool,
    /// Whether nodes observe each other and decide on failovers by votes, as nodes of Redis Cluster do.
    pub has_gossip: bool,
    /// Whether `CLUSTER NODES` contains the replicas.
    pub shows_replicas: bool,
    /// `maxmemory` as a share of the memory of a node; `None` if it is not known.
    pub maxmemory_ratio: Option<f64>,
    /// What to use instead of CONFIG SET.
    pub change_setting: Instruction,
    /// What to use instead of CLUSTER FAILOVER.
    pub start_failover: Instruction,
    /// How to add or remove shards and replicas, and to choose larger nodes.
    pub change_size: Instruction,
    /// What to use instead of ACL SETUSER.
    pub change_user: Instruction,
    /// What to use instead of BGSAVE.
    pub save_data: Instruction,
    /// What to do instead of the commands that repair the roles, addresses and slots of nodes.
    pub repair_cluster: Instruction,
}

/// How a user carries out an administrative action on a service, such as changing a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Instruction {
    /// The instruction as a sentence.
    pub text: &'static str,
    /// A command line of the provider, with names to fill in as capitals; `None` if there is none.
    pub shell_command: Option<&'static str>,
}

/// The properties of the servers of one cluster, combined from the table of services, the replies and the configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceFacts {
    /// The service; [`SELF_HOSTED`] if none was configured or recognised.
    pub service: &'static Service,
    /// As in [`Service`], unless replies show or the configuration sets something else. That also holds for the next four fields.
    pub can_grant_rights: bool,
    /// As in [`Service`].
    pub addresses_are_hosts: bool,
    /// As in [`Service`].
    pub has_gossip: bool,
    /// As in [`Service`].
    pub shows_replicas: bool,
    /// As in [`Service`].
    pub maxmemory_ratio: Option<f64>,
    /// The configured `cluster-node-timeout`, for nodes that do not report it.
    pub node_timeout_seconds: Option<f64>,
    /// Commands that every node which replied refuses as unknown, in the form of [`Service::refused_commands`].
    pub absent_commands: Vec<&'static str>,
    /// Whether connections to the nodes use TLS.
    pub uses_tls: bool,
}

/// What the configuration sets about the service of a cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceSettings {
    /// Key `service`; `None` for `auto`: the service is recognised by host names and replies.
    pub service: Option<&'static Service>,
    /// Key `service_facts`.
    pub facts: FactSettings,
    /// Host names of the configured seeds. The service can be recognised by their domain.
    pub seed_hosts: Vec<String>,
    /// Whether connections to the nodes use TLS.
    pub uses_tls: bool,
}

/// Facts about the servers of a cluster. Keys of `service_facts:`; an absent key has the value that holds for the service.
#[derive(Clone, Copy, Debug, Default, PartialEq, serde::Deserialize, serde::Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct FactSettings {
    /// Whether a user can be given the right to run a command that is refused with NOPERM.
    #[serde(deserialize_with = "units::switch")]
    pub can_grant_rights: Option<bool>,
    /// Whether an announced address is a machine: `memory_exhaustion` and `failure_domain_risk` then add up its nodes.
    #[serde(deserialize_with = "units::switch")]
    pub addresses_are_hosts: Option<bool>,
    /// Whether nodes observe each other over the cluster bus. If not, an owner that does not reply to two polls leaves its
    /// slots uncovered.
    #[serde(deserialize_with = "units::switch")]
    pub has_gossip: Option<bool>,
    /// Whether `CLUSTER NODES` contains the replicas. If not, replicas that only their primaries report do not count as unknown nodes.
    #[serde(deserialize_with = "units::switch")]
    pub shows_replicas: Option<bool>,
    /// `maxmemory` as a share of the memory of a node, where INFO does not report that memory.
    #[serde(deserialize_with = "units::number")]
    pub maxmemory_ratio: Option<f64>,
    /// `cluster-node-timeout`, if nodes do not report it.
    #[serde(deserialize_with = "units::seconds")]
    pub node_timeout_seconds: Option<f64>,
}

impl Service {
    /// The service with this name.
    pub fn find(name: &str) -> Option<&'static Self> {
        SERVICES.into_iter().find(|service| service.name == name)
    }

    /// Finds the service by the domain of a host name.
    pub fn find_by_host(host: &str) -> Option<&'static Self> {
        let domain = Self::find_domain(host)?;
        SERVICES.into_iter().find(|service| service.domains.contains(&domain))
    }

    /// Finds the first of the [`Self::domains`] of all services that fits a host name.
    pub fn find_domain(host: &str) -> Option<&'static str> {
        let host = host.to_ascii_lowercase();
        let matches = |domain: &&str| match domain.split_once('*') {
            Some((before, end)) => host.strip_suffix(end).is_some_and(|start| start.contains(before)),
            None => host.ends_with(domain),
        };
        SERVICES.into_iter().flat_map(|service| service.domains).copied().find(matches)
    }

    /// Finds the service that names itself in the field `os` of INFO.
    pub fn find_by_os(os: &str) -> Option<&'static Self> {
        match os {
            "Amazon ElastiCache" => Self::find("elasticache"),
            "Amazon MemoryDB" => Self::find("memorydb"),
            _ => None,
        }
    }
}

impl ServiceFacts {
    /// The default facts of a service, before replies and configuration are taken into account.
    pub fn from_service(service: &'static Service) -> Self {
        Self {
            service,
            can_grant_rights: service.can_grant_rights,
            addresses_are_hosts: service.addresses_are_hosts,
            has_gossip: service.has_gossip,
            shows_replicas: service.shows_replicas,
            maxmemory_ratio: service.maxmemory_ratio,
            node_timeout_seconds: None,
            absent_commands: Vec::new(),
            uses_tls: false,
        }
    }

    /// The beginning of a `redis-cli` command line for these servers. Without `--tls` it would get no reply.
    pub fn redis_cli(&self) -> &'static str {
        if self.uses_tls { "redis-cli --tls" } else { "redis-cli" }
    }

    /// Names the servers for the subject of a sentence: the title of the service, or "this server" if they are self-hosted.
    pub fn server_name(&self) -> &'static str {
        if self.service.name == SELF_HOSTED.name { "this server" } else { self.service.title }
    }

    /// Whether a provider runs the servers, so that their users have no access to hosts and files.
    pub fn is_managed(&self) -> bool {
        self.refuses("SHUTDOWN")
    }

    /// Whether each thread of a server numbers its own entries of the slow log.
    pub fn has_slow_log_per_thread(&self) -> bool {
        self.service.name == table::DRAGONFLY.name
    }

    /// Whether each request costs money.
    pub fn charges_for_requests(&self) -> bool {
        self.service.name == table::ELASTICACHE_SERVERLESS.name
    }

    /// Whether the servers refuse a command to everybody. `command` begins with the words of the command, in any case, and
    /// can have arguments: `CONFIG SET maxmemory 1gb`.
    pub fn refuses(&self, command: &str) -> bool {
        let is_part = |refused: &&str| {
            let mut words = command.split_ascii_whitespace();
            refused.split(' ').all(|part| words.next().is_some_and(|word| word.eq_ignore_ascii_case(part)))
        };
        self.service.refused_commands.iter().copied().flatten().chain(&self.absent_commands).any(is_part)
    }
}

impl Default for ServiceFacts {
    fn default() -> Self {
        Self::from_service(&SELF_HOSTED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(name: &str) -> &'static Service {
        Service::find(name).unwrap()
    }

    #[test]
    fn names_are_unique_and_in_snake_case() {
        let mut names: Vec<_> = SERVICES.iter().map(|service| service.name).collect();
        assert!(names.iter().all(|name| name.bytes().all(|c| c.is_ascii_lowercase() || c == b'_')));

        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), SERVICES.len());
        assert!(!names.contains(&"auto"), "the configuration uses it for no service");
    }

    #[test]
    fn host_names_show_the_service() {
        for (host, service) in [
            ("clustercfg.orders.abc123.use1.cache.amazonaws.com", Some("elasticache")),
            ("orders-abc123.serverless.use1.cache.amazonaws.com", Some("elasticache_serverless")),
            ("clustercfg.orders.abc123.memorydb.us-east-1.amazonaws.com", Some("memorydb")),
            ("orders.redis.cache.windows.net", Some("azure_cache")),
            ("Orders.WestEurope.Redis.Azure.net", Some("azure_managed")),
            ("redis-12000.c1.eu-west-1-3.ec2.redns.redis-cloud.com", Some("redis_enterprise")),
            ("orders-project.aivencloud.com", Some("aiven")),
            ("r-abc123.redis.rds.aliyuncs.com", Some("tair")),
            ("redis-0.redis.default.svc.cluster.local", None),
            ("10.0.0.1", None),
            ("ü", None),
        ] {
            assert_eq!(Service::find_by_host(host).map(|service| service.name), service, "{host}");
        }
    }

    #[test]
    fn refuses_commands_by_their_first_words() {
        let facts = ServiceFacts::from_service(find("elasticache"));
        assert!(facts.refuses("CONFIG SET maxmemory 1gb"));
        assert!(facts.refuses("config get save"));
        assert!(facts.refuses("CLUSTER FAILOVER"));
        assert!(!facts.refuses("CLUSTER NODES"));
        assert!(!facts.refuses("CLUSTER"));
        assert!(!facts.refuses(""));

        let plain = ServiceFacts::default();
        assert!(!plain.refuses("CONFIG SET maxmemory 1gb"));

        let renamed = ServiceFacts { absent_commands: vec!["CONFIG"], ..plain };
        assert!(renamed.refuses("CONFIG SET maxmemory 1gb"));
        assert!(!renamed.refuses("CLUSTER FAILOVER"));
    }

    #[test]
    fn refused_commands_are_written_in_capitals_with_one_space() {
        for service in SERVICES {
            for command in service.refused_commands.iter().copied().flatten() {
                assert!(command.split(' ').all(|word| !word.is_empty()), "{command:?}");
                assert_eq!(*command, command.to_uppercase());
            }
        }
    }
}
