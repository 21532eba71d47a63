//! Names of the messages in the log: the values of their field `event`. Alerts on logs match these names, so they never change.
//! The texts of the messages may.

/// Defines a constant for each name, and the list of all.
macro_rules! log_messages {
    ($($visibility:vis $constant:ident = $name:literal: $meaning:literal,)*) => {
        $(#[doc = $meaning] $visibility const $constant: &str = $name;)*

        /// All names with their meanings.
        pub const LOG_MESSAGES: &[(&str, &str)] = &[$(($constant, $meaning)),*];
    };
}

log_messages! {
    pub LISTENING = "listening": "The exporter accepts HTTP connections at the address in the field `address`",
    pub STOPPING = "stopping": "The exporter has received a signal, and begins to shut down",
    pub STOPPED = "stopped": "The exporter has answered all open HTTP requests, and exits",
    pub FAILED = "failed": "The program failed, and exits with code 1",
    pub PANIC = "panic": "The exporter has hit a bug. The field `panic` shows the place in the code",
    pub POLL_LOOP_PANICKED = "poll_loop_panicked": "The task that polls a cluster has hit a bug. The exporter starts the task again",
    pub HTTP_SERVER_PANICKED = "http_server_panicked": "The HTTP server has hit a bug",
    pub CLUSTER_UP = "cluster_up": "At least one node of the cluster replies",
    pub CLUSTER_DOWN = "cluster_down": "No node of the cluster replies",
    pub OUT_OF_FILES = "out_of_files": "The exporter has reached its limit of open files. The field `nodes` has the number of nodes that it cannot query",
    pub NODE_UP = "node_up": "A node that was down replies again",
    pub NODE_DOWN = "node_down": "A node does not reply to a required command. The message is repeated when the kind of error changes",
    pub PASSWORD_COMMAND_FAILED = "password_command_failed": "The program of `password_command` has given no password. The field `stderr` has the end of its standard error. If the errors change, the message is repeated at most once a minute",
    pub TLS_FALLBACK = "tls_fallback": "The key `tls` has no value and the servers do not use TLS, so the exporter connects in plain text",
    pub JOINED = "joined": "A node has joined the cluster",
    pub LEFT = "left": "A node has left the cluster",
    pub ADDRESS_CHANGED = "address_changed": "A node has a new address. The field `before` has the previous address",
    pub ROLE_CHANGED = "role_changed": "A node has changed between primary and replica. The field `role` has the new role",
    pub SLOTS_MOVED = "slots_moved": "The slots of a node have changed. The fields `gained` and `lost` have the numbers of slots. During a reshard, a node gets one line at once, and one with the sum of its further changes",
    pub FAILOVER = "failover": "A replica took over the slots of its primary. The field `before` names the previous primary",
    pub CLUSTER_REPLACED = "cluster_replaced": "The seeds lead to a different cluster than before. The exporter monitors the new cluster",
    pub NODE_RESTARTED = "node_restarted": "A node is another process than at its previous reply. The field `sign` names what points to the cause",
    pub NODE_STALLED = "node_stalled": "A node has served no client for the `seconds` in that field",
    pub KEYS_FLUSHED = "keys_flushed": "A flush has removed the `keys` of a primary",
    pub KEYS_EVICTED = "keys_evicted": "A primary has evicted a large `share` of its keys at once",
    pub SETTING_CHANGED = "setting_changed": "A `setting` has changed from `before` to `value` on some `nodes`",
    pub FINDING_OPENED = "finding_opened": "A P1 finding has begun. The fields `check`, `subject` and `summary` describe it",
    pub FINDING_CLOSED = "finding_closed": "A P1 finding has ended after so many `seconds`. The field `ending` is `clear` if its problem is over",
    pub ALERT_DUE = "alert_due": "A problem has lasted long enough for the alert of its `check`",
    pub ALERT_ENDED = "alert_ended": "An alert is no longer due",
    pub INCIDENT_ENDED = "incident_ended": "The last finding of an incident with an alert has ended. The fields have its figures. After a relapse, the message is repeated with the same `id`",
    pub CONFIG_RELOADED = "config_reloaded": "The exporter has reloaded its configuration",
    pub CONFIG_REJECTED = "config_rejected": "The new configuration is invalid. The exporter keeps the previous configuration",
    pub CONFIG_WARNING = "config_warning": "The configuration probably has a mistake. The exporter uses it anyway",
    pub CONFIG_RESTART_REQUIRED = "config_restart_required": "Some changed keys take effect only after a restart. The field `settings` names them",
    pub WEB_CONFIG_RELOADED = "web_config_reloaded": "The exporter has reloaded the file that `web.config_file` names",
    pub WEB_CONFIG_REJECTED = "web_config_rejected": "The changed file that `web.config_file` names is invalid. The exporter keeps the previous settings",
    pub WEB_CONFIG_IGNORED = "web_config_ignored": "The file that `web.config_file` names has a value that this exporter ignores",
    pub STATE_READ = "state_read": "The exporter has read the state file of a cluster. If the file is old or has other nodes, not all of it is used",
    pub STATE_NOT_READ = "state_not_read": "The exporter cannot use the state file of a cluster, and leaves the file where it is",
    pub STATE_SET_ASIDE = "state_set_aside": "The exporter cannot use a state file, and has renamed it. The field `file` has the new name",
    pub STATE_SAVE_FAILED = "state_save_failed": "The exporter cannot save the state of a cluster. The message is repeated when the reason changes",
    pub STATE_SAVED = "state_saved": "Saving the state of a cluster works again after a failure",
    pub LISTEN_FAILED = "listen_failed": "After a reload, the exporter cannot listen at a new address. It keeps the previous addresses",
    pub HTTP_ACCEPT_FAILED = "http_accept_failed": "The operating system does not let the exporter accept new HTTP connections",
    pub HTTP_CONNECTIONS_CLOSED = "http_connections_closed": "At shutdown, the exporter closed HTTP connections whose requests did not finish in time",
    pub LOG_LEVEL_UNCHANGED = "log_level_unchanged": "After a reload, the exporter cannot change the log level",
    pub SYSTEMD_NOT_NOTIFIED = "systemd_not_notified": "The exporter cannot report its state to systemd",
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::model::event_log::TopologyChange;

    #[test]
    fn names_are_unique_and_those_of_topology_changes() {
        let names: BTreeSet<&str> = LOG_MESSAGES.iter().map(|(name, _)| *name).collect();

        assert_eq!(names.len(), LOG_MESSAGES.len());
        assert!(TopologyChange::KINDS.iter().all(|kind| names.contains(kind)), "{names:?}");
    }
}
