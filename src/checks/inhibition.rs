//! Causes that are newer than the alerts of their consequences.

/// Each such cause, with the checks whose alerts Alertmanager inhibits for it in the same shard.
///
/// Alert rules of older versions have no alert for the cause, so the exporter never holds back an alert because of it. Unlike
/// [`Check::explains`](super::Check::explains), a row does not make the alert of the cause last longer.
const LATER_CAUSES: [(&str, &[&str]); 1] =
    [("connections_refused", &["clients_near_limit", "cert_expiring"])];

/// The checks that a cause inhibits in its shard by [`LATER_CAUSES`]; `None` if it is not such a cause.
pub(crate) fn find_older_consequences(cause: &str) -> Option<&'static [&'static str]> {
    LATER_CAUSES.iter().find(|(code, _)| *code == cause).map(|(_, consequences)| *consequences)
}
