//! Writes the commands that give the exporter's user all permissions that a configuration needs, for `access` and for `acl.txt`.
//!
//! The commands only add rules. So they also work for a user that exists, and take nothing from an application that shares it.

use std::sync::Arc;

use rce_cluster::commands::CONFIG_GET_WARNING;
use rce_config::{Cluster, DEFAULT_USER};
use rce_output::generators::{AclRules, PASSWORD_RULE};
use rce_polling::poll::format_cluster_call;

/// The user that is created if the configuration names none.
const NEW_USER: &str = "monitor";

pub(super) fn write_acl_script(clusters: &[Arc<Cluster>]) -> String {
    let mut text = format!(
        "# Run these commands in a shell. Put the password of an administrator into REDISCLI_AUTH, and that of the\n\
         # exporter's user into MONITOR_PASSWORD. On a managed service, give the user these rules in its console.\n\
         # Warning: {CONFIG_GET_WARNING}.\n\
         # You can leave that rule out. `redis-cluster-exporter access`, without a configuration, explains each rule.\n"
    );
    for cluster in clusters {
        text += &write_cluster(cluster);
    }
    text
}

fn write_cluster(cluster: &Cluster) -> String {
    let rules = AclRules::new(cluster.opt_ins, &cluster.watched_keys, !cluster.watched_schedules.is_empty());
    let mut text = format!("\n# Cluster {}\n", cluster.name);

    // The user `default` never gets a password here, because that would lock out all clients that have none.
    let own_user = match find_printable_user(cluster) {
        Some(user) if user != DEFAULT_USER => Some(user),
        Some(_) => {
            text += &format!(
                "# Afterwards, set `username: {NEW_USER}` and that password in the configuration.\n"
            );
            None
        }
        None => {
            text += &format!(
                "# Its user name cannot be read, or may be a password. Replace {NEW_USER} with that name.\n"
            );
            None
        }
    };

    if cluster.opt_ins.key_prefixes {
        text += "# The user can read the names, sizes and TTLs of all keys, and no value. On Redis 6.2, leave out +pexpiretime.\n";
    }
    if rules.has_keys() {
        text += "# If the user has ~* already, leave out the rules with %R~. On Redis 6.2, write ~ in the place of %R~.\n";
    }

    let user = own_user.as_deref().unwrap_or(NEW_USER);
    text + &rules.format_for_shell(&format_cluster_call(cluster), user, &format!("on {PASSWORD_RULE}"))
}

/// The exporter's user; `None` if it is unknown, or if it may be a password in the wrong place.
fn find_printable_user(cluster: &Cluster) -> Option<String> {
    if cluster.operator.is_user_doubtful {
        return None;
    }
    cluster.credentials.read_user_name()
}
