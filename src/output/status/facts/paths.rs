//! The paths of pages, for links on other pages and in JSON.

use crate::status::ClusterStatus;
use rce_analysis::incidents::Incident;

/// Encodes a name as a segment of a URL path.
pub(in crate::status) fn encode_path_segment(name: &str) -> String {
    // Forms encode a space as `+`, paths as `%20`.
    url::form_urlencoded::byte_serialize(name.as_bytes()).collect::<String>().replace('+', "%20")
}

/// The path of the page of an incident.
pub(in crate::status) fn find_incident_path(status: &ClusterStatus<'_>, incident: &Incident) -> String {
    format!("/clusters/{}/incidents/{}", encode_path_segment(status.name), incident.id)
}
