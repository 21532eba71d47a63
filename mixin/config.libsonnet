{
  _config+:: {
    // Label matchers for every metric of the exporter, such as 'job="redis-cluster", env="production"'.
    selector: '',

    // Limits of the alerts that Prometheus computes. Those of the checks are set in the exporter's configuration, under
    // `limits`: its metrics, pages and alerts follow them.
    thresholds: {
      // RedisClusterFindingsDropped: findings without a series.
      findingsDropped: 0,
      // RedisClusterPollsOverrun: polls that took longer than their interval, within 15 minutes.
      pollsOverrun: 5,
      // RedisClusterFrameStale: panics of a poll loop within 15 minutes.
      pollsPanicked: 3,
    },

    // Names of alerts to leave out.
    disabledAlerts: [],

    // Changes of single alerts by name: { RedisClusterPollsOverrun+: { 'for': '1h', labels+: { team: 'cache' } } }
    alerts: {},

    // Address of Grafana, such as 'https://grafana.example.com'. If it is set, each alert links to the dashboard of its cluster.
    grafanaUrl: '',

    // For all dashboards.
    dashboardTags: ['redis-cluster-exporter'],
    dashboardRefresh: '30s',
  },
}
