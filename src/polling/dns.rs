//! Resolves host names, and finds the names of addresses, with `/etc/hosts` and the DNS servers in `/etc/resolv.conf`. Other sources in
//! `nsswitch.conf` are not used.
//!
//! The system's resolver is not used, because it blocks one thread per lookup: lookups that hang would take the threads that parsing and
//! encoding need. Both files are read again for every name, and nothing is cached, so changes take effect at once.

#![allow(clippy::disallowed_methods, reason = "part of the shell: reads files and queries DNS servers")]

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use hickory_resolver::config::{
    LookupIpStrategy, NameServerConfig, ResolveHosts, ResolverConfig, ResolverOpts,
};
use hickory_resolver::lookup::Lookup;
use hickory_resolver::net::NetError;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::op::Query;
use hickory_resolver::proto::rr::{Name, RData, RecordType};
use hickory_resolver::{Hosts, TokioResolver, system_conf};
use itertools::Itertools;
use tokio::sync::Semaphore;

use rce_cluster::model::address::Address;
use rce_cluster::model::errors::QueryError;
use rce_cluster::model::sorting::Ordered;
use rce_cluster::model::text_encoding::convert_to_utf8;
use rce_config::bounded_read::{MIB, read_file};

/// Maximum size of each of the two files. A larger one counts as empty, like one that cannot be read.
const MAX_FILE_BYTES: u64 = 64 * MIB;

/// Names that are looked up at the same time. Each needs two sockets.
const MAX_LOOKUPS: usize = 512;

const DNS_PORT: u16 = 53;

const HOSTS_FILE: &str = "/etc/hosts";

/// Resolves host names.
#[derive(Debug)]
pub struct Resolver {
    resolv_conf: PathBuf,
    hosts: PathBuf,
    port: u16,
    limit: Semaphore,
    config: Mutex<Option<Arc<DnsConfig>>>,
}

/// The parsed content of the two files.
#[derive(Debug)]
struct DnsConfig {
    /// Content of `resolv.conf` and the hosts file, to detect changes.
    files: [Vec<u8>; 2],
    hosts: Hosts,
    /// A resolver per DNS server, in the configured order. One resolver for all would query two servers at once and use the
    /// first reply.
    servers: Vec<TokioResolver>,
    /// Maximum number of attempts with each DNS server in one lookup.
    attempts: usize,
}

impl Resolver {
    /// The shared resolver of this process, with the system's configuration.
    pub fn system() -> Arc<Self> {
        static SYSTEM: LazyLock<Arc<Resolver>> = LazyLock::new(|| {
            #[cfg(debug_assertions)]
            if let Some((resolv_conf, port)) = crate::fault_injection::dns_settings() {
                return Arc::new(Resolver::from_files(resolv_conf, HOSTS_FILE, port));
            }
            Arc::new(Resolver::from_files("/etc/resolv.conf", HOSTS_FILE, DNS_PORT))
        });
        Arc::clone(&SYSTEM)
    }

    /// A resolver that reads these files instead of the system's, and queries DNS servers on `port`.
    pub fn from_files(resolv_conf: impl Into<PathBuf>, hosts: impl Into<PathBuf>, port: u16) -> Self {
        let limit = Semaphore::new(MAX_LOOKUPS);
        let configured = Mutex::new(None);
        Self { resolv_conf: resolv_conf.into(), hosts: hosts.into(), port, limit, config: configured }
    }

    /// Returns all addresses of a host, without duplicates, each with the port of `address`. An IP address is returned as it
    /// is.
    ///
    /// # Errors
    /// [`QueryError::Resolve`]: the name has no address, or no DNS server replied.
    pub async fn resolve(&self, address: &Address) -> Result<Vec<SocketAddr>, QueryError> {
        if let Ok(ip) = address.host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(ip, address.port)]);
        }

        let found = self.look_up(&address.host).await;
        let host = address.host.to_string();
        let found = found.map_err(|error| QueryError::Resolve { host, text: describe(&error) })?;

        let mut addresses: Vec<SocketAddr> = Vec::new();
        for found in found.into_iter().map(|ip| SocketAddr::new(ip, address.port)) {
            if !addresses.contains(&found) {
                addresses.push(found);
            }
        }
        Ok(addresses)
    }

    async fn look_up(&self, host: &str) -> Result<Vec<IpAddr>, NetError> {
        let configured = self.load_config()?;
        // The hosts file is searched here and not by the library. For a name with only an IPv4 address in that file, the library would
        // query DNS for IPv6.
        let in_hosts_file = find_in_hosts(&configured.hosts, host);
        if !in_hosts_file.is_empty() {
            return Ok(in_hosts_file);
        }
        Ok(self.query_servers(&configured, |server| server.lookup_ip(host)).await?.iter().collect())
    }

    /// The names of an address, without a dot at the end; `None` if no DNS server replied.
    pub async fn find_names(&self, ip: IpAddr) -> Option<Vec<String>> {
        let configured = self.load_config().ok()?;
        let name = Name::from(ip);
        let found = match configured.hosts.lookup_static_host(&Query::query(name.clone(), RecordType::PTR)) {
            Some(found) => Ok(found),
            // DNS has no names for loopback addresses.
            None if ip.is_loopback() => return Some(Vec::new()),
            None => {
                self.query_servers(&configured, |server| server.lookup(name.clone(), RecordType::PTR)).await
            }
        };

        match found {
            Ok(found) => Some(list_names(&found).map(|name| name.trim_end_matches('.').to_owned()).collect()),
            Err(error) => error.is_no_records_found().then(Vec::new),
        }
    }

    /// The hosts in the SRV records of a name; none if the lookup fails.
    pub(crate) async fn find_service_hosts(&self, host: &str) -> Vec<String> {
        let Ok(configured) = self.load_config() else { return Vec::new() };
        if host.parse::<IpAddr>().is_ok() || !find_in_hosts(&configured.hosts, host).is_empty() {
            return Vec::new();
        }
        let found = self.query_servers(&configured, |server| server.lookup(host, RecordType::SRV)).await;
        found.iter().flat_map(list_names).ordered().dedup().collect()
    }

    /// Queries one DNS server after the other, until one replies.
    async fn query_servers<'a, T, F: Future<Output = Result<T, NetError>>>(
        &self,
        configured: &'a DnsConfig,
        query: impl Fn(&'a TokioResolver) -> F,
    ) -> Result<T, NetError> {
        // The semaphore is never closed, so the permit always comes.
        let _permit = self.limit.acquire().await;
        let mut failure = NetError::Timeout;
        for _ in 0..configured.attempts {
            for server in &configured.servers {
                match query(server).await {
                    Err(error) if !error.is_no_records_found() => failure = error,
                    result => return result,
                }
            }
        }
        Err(failure)
    }

    /// The current configuration. Both files are read, and parsed only if they have changed.
    fn load_config(&self) -> Result<Arc<DnsConfig>, NetError> {
        let files =
            [&self.resolv_conf, &self.hosts].map(|path| read_file(path, MAX_FILE_BYTES).unwrap_or_default());
        let mut configured = self.config.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = configured.as_ref().filter(|known| known.files == files) {
            return Ok(Arc::clone(known));
        }

        let mut hosts = Hosts::default();
        // The files are decoded leniently, so that a comment that is not UTF-8 does not make all lookups fail.
        let [resolv_conf, hosts_file] =
            files.clone().map(|bytes| String::from_utf8_lossy(&convert_to_utf8(bytes)).replace('\r', "\n"));
        hosts.read_hosts_conf(hosts_file.as_bytes())?;
        let (servers, attempts) = self.build_resolvers(resolv_conf.as_bytes())?;
        Ok(Arc::clone(configured.insert(Arc::new(DnsConfig { files, hosts, servers, attempts }))))
    }

    fn build_resolvers(&self, resolv_conf: &[u8]) -> Result<(Vec<TokioResolver>, usize), NetError> {
        // Without a configured server, use the one on this machine, as the C library does.
        let local = NameServerConfig::udp_and_tcp(Ipv4Addr::LOCALHOST.into());
        let fallback = (ResolverConfig::from_name_servers(vec![local]), ResolverOpts::default());
        let (config, mut options) = find_dns_settings(resolv_conf).unwrap_or(fallback);
        let (domain, search, servers) = config.into_parts();

        options.ip_strategy = LookupIpStrategy::Ipv4AndIpv6;
        options.cache_size = 0;
        options.use_hosts_file = ResolveHosts::Never;
        let attempts = std::mem::take(&mut options.attempts).max(1);

        let mut resolvers = Vec::new();
        for mut server in servers {
            for connection in &mut server.connections {
                connection.port = self.port;
            }
            let config = ResolverConfig::from_parts(domain.clone(), search.clone(), vec![server]);
            let builder = TokioResolver::builder_with_config(config, TokioRuntimeProvider::default());
            resolvers.push(builder.with_options(options.clone()).build()?);
        }
        Ok((resolvers, attempts))
    }
}

/// The DNS servers and options in the text of `resolv.conf`; `None` if it is invalid or names no server.
#[cfg(not(target_vendor = "apple"))]
fn find_dns_settings(resolv_conf: &[u8]) -> Option<(ResolverConfig, ResolverOpts)> {
    system_conf::parse_resolv_conf(resolv_conf).ok()
}

/// The DNS servers of the system, because the library has no parser for `resolv.conf` on macOS. This is not tested.
#[cfg(target_vendor = "apple")]
fn find_dns_settings(_resolv_conf: &[u8]) -> Option<(ResolverConfig, ResolverOpts)> {
    system_conf::read_system_conf().ok()
}

/// The addresses of a name in the hosts file.
fn find_in_hosts(hosts: &Hosts, host: &str) -> Vec<IpAddr> {
    let Ok(name) = Name::from_str_relaxed(host) else { return Vec::new() };
    let mut addresses = Vec::new();
    for kind in [RecordType::A, RecordType::AAAA] {
        let Some(found) = hosts.lookup_static_host(&Query::query(name.clone(), kind)) else { continue };
        addresses.extend(found.answers().iter().filter_map(|record| record.data.ip_addr()));
    }
    addresses
}

/// The names to which PTR and SRV records point.
fn list_names(found: &Lookup) -> impl Iterator<Item = String> {
    found.answers().iter().filter_map(|record| match &record.data {
        RData::PTR(pointer) => Some(pointer.0.to_ascii()),
        RData::SRV(service) => Some(service.target.to_ascii()),
        _ => None,
    })
}

fn describe(error: &NetError) -> String {
    if error.is_no_records_found() {
        return "the name does not exist or has no address".to_owned();
    }
    error.to_string()
}
