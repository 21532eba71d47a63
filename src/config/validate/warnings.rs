//! Warnings about what will keep the exporter from reaching a cluster. They are no errors: a file may appear later, and the other
//! clusters are monitored meanwhile.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::errors::Report;
use crate::{Cluster, Secret, Tls, describe_path, is_stream, tls_files, tls_key};
use rce_cluster::model::address::Target;

const NO_HOST: &str =
    "the host is no IPv4 address and no valid host name: an address has four numbers from 0 to 255";

/// Adds the warnings about clusters, each of which comes with its index in the configuration.
pub(super) fn add_warnings<'a>(clusters: impl Iterator<Item = (usize, &'a Cluster)>, report: &mut Report) {
    // The results are cached, because hundreds of clusters may share their TLS files.
    let mut by_files = BTreeMap::new();
    for (n, cluster) in clusters {
        let mut warnings = find_mistyped_hosts(cluster);
        // Pipes are not checked, because reading them would consume their content.
        let credentials = &cluster.credentials;
        for (key, secret) in
            [("username_file", &credentials.username), ("password_file", &credentials.password)]
        {
            if let Some(secret @ Secret::File(path)) = secret
                && !is_stream(path)
                && let Err(error) = secret.read()
            {
                warnings.push((key.to_owned(), format!("{}: {error}", describe_path(path))));
            }
        }

        if let Some(tls) = &cluster.tls {
            if tls.is_ambiguous {
                warnings.push(("tls".to_owned(), tls_key::AMBIGUOUS.to_owned()));
            }
            let files = [&tls.ca_file, &tls.cert_file, &tls.key_file];
            if !files.into_iter().flatten().any(|path| is_stream(path)) {
                warnings.extend_from_slice(by_files.entry(files).or_insert_with(|| check_tls_files(tls)));
            }
        }

        for (key, message) in warnings {
            report.warn(format!("clusters[{n}].{key}"), message);
        }
    }
}

fn find_mistyped_hosts(cluster: &Cluster) -> Vec<(String, String)> {
    let mut keys = Vec::new();
    for (n, seed) in cluster.seeds.iter().enumerate() {
        if seed.host().is_some_and(is_mistyped) {
            keys.push(format!("seeds[{n}]"));
        }
    }
    for (from, to) in &cluster.address_map {
        if is_mistyped(&from.host) || matches!(to, Target::Tcp(to) if is_mistyped(&to.host)) {
            keys.push(format!("address_map.{from}"));
        }
    }
    keys.into_iter().map(|key| (key, NO_HOST.to_owned())).collect()
}

/// Whether a host is neither an IP address nor a possible name: its last part is a number, or one of its parts is empty. Examples
/// are `10.0.0` and `redis..local`.
fn is_mistyped(host: &str) -> bool {
    let last = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    host.parse::<IpAddr>().is_err()
        && (last.chars().all(char::is_numeric) || host.contains("..") || host.starts_with('.'))
}

/// Tries to read the TLS files. Returns the key of each file that cannot be used, such as `tls.ca_file`, with the reason.
fn check_tls_files(tls: &Tls) -> Vec<(String, String)> {
    let mut errors =
        vec![("ca_file", tls.ca_file.as_deref().and_then(|file| tls_files::read_authorities(file).err()))];
    if let (Some(cert_file), Some(key_file)) = (&tls.cert_file, &tls.key_file) {
        match tls_files::certificates(cert_file) {
            Ok(_) => errors.push(("key_file", tls_files::read_identity(cert_file, key_file).err())),
            Err(error) => {
                errors.extend([("cert_file", Some(error)), ("key_file", tls_files::key(key_file).err())]);
            }
        }
    }
    errors.into_iter().filter_map(|(key, error)| Some((format!("tls.{key}"), error?))).collect()
}
