//! Takes from the configuration what the analysis of a poll needs.

use std::time::Duration;

use rce_analysis::poll_result::AnalysisSettings;
use rce_cluster::model::address::AddressTranslator;
use rce_config::Cluster;

/// The settings of a configured cluster that parsing and checks need.
pub fn analysis_settings(cluster: &Cluster, interval: Duration) -> AnalysisSettings {
    let naming = AddressTranslator {
        address_map: cluster.address_map.clone(),
        prefer_hostnames: cluster.prefer_hostnames,
    };
    AnalysisSettings {
        cluster: cluster.name.clone(),
        naming,
        service: cluster.service.clone(),
        labels: cluster.labels.clone(),
        operator: cluster.operator.clone(),
        interval,
        limits: cluster.limits.clone(),
        expect: cluster.expect,
        overrides: cluster.checks.clone(),
        hides_command_stats: !cluster.command_stats,
        opt_ins: cluster.opt_ins,
    }
}
