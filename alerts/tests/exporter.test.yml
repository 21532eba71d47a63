# Tests of alerts/exporter.rules.yml, written by hand.
rule_files: [../exporter.rules.yml]
evaluation_interval: 30s
tests:
  - name: the only exporter stops
    interval: 30s
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x10 stale' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x10 0+0x40' }
    alert_rule_test:
      - { eval_time: 5m, alertname: RedisClusterExporterAbsent, exp_alerts: [] }
      # Three minutes after the last scrape, not before.
      - { eval_time: 8m, alertname: RedisClusterExporterAbsent, exp_alerts: [] }
      - eval_time: 8m30s
        alertname: RedisClusterExporterAbsent
        exp_alerts:
          - exp_labels: { priority: P2, severity: warning }
            exp_annotations:
              summary: "No exporter: Prometheus scrapes no exporter, so no alert about any cluster can fire."
              description: "Prometheus has had no metrics of Redis Clusters for 3 minutes. First: open the targets page of Prometheus and read why the scrape fails. If the exporter is not listed there, restore the scrape configuration."
              runbook_url: http://prometheus:9090/targets
      - { eval_time: 15m, alertname: RedisClusterExporterScrapeFailing, exp_alerts: [] }
    promql_expr_test:
      # For routes by cluster.
      - expr: count by (redis_cluster) (ALERTS{alertname="RedisClusterNotWatched",alertstate="firing"})
        eval_time: 8m30s
        exp_samples: [{ labels: '{redis_cluster="orders"}', value: 1 }]

  - name: one of two exporters that share the clusters stops, and returns after two hours
    interval: 30s
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x10 stale _x238 1+0x20' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x10 stale _x238 1+0x20' }
      - { series: 'rediscluster_up{instance="rce-2:19121",job="j",redis_cluster="carts"}', values: '1+0x270' }
      - { series: 'rediscluster_alert{instance="rce-2:19121",job="j",redis_cluster="carts",check="cluster_unreachable"}', values: '1+0x270' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x10 0+0x238 1+0x20' }
      - { series: 'up{instance="rce-2:19121",job="j"}', values: '1+0x270' }
    alert_rule_test:
      - { eval_time: 8m, alertname: RedisClusterNotWatched, exp_alerts: [] }
      - eval_time: 9m
        alertname: RedisClusterNotWatched
        exp_alerts:
          - exp_labels: { redis_cluster: orders, priority: P2, severity: warning }
            exp_annotations:
              summary: "Unmonitored cluster: no exporter reports on it any more, so no alert about it can fire."
              description: "orders was monitored before. First: check that its exporter runs and is scraped. If it was removed on purpose, this alert ends within the hour."
              runbook_url: http://prometheus:9090/targets
      - { eval_time: 10m, alertname: RedisClusterExporterScrapeFailing, exp_alerts: [] }
      - eval_time: 11m
        alertname: RedisClusterExporterScrapeFailing
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', job: j, priority: P3, severity: info }
            exp_annotations:
              summary: "Failed scrapes: Prometheus gets no metrics from one of the exporters."
              description: "rce-1:19121 has not been scraped for 5 minutes. If another exporter monitors the same clusters, only the redundancy is lost. First: read the error on the targets page of Prometheus, then the log of the exporter."
              runbook_url: http://prometheus:9090/targets
    promql_expr_test:
      # The problem is still there after more than an hour, and so are the alerts.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples:
          - { labels: '{alertname="RedisClusterNotWatched"}', value: 1 }
          - { labels: '{alertname="RedisClusterExporterScrapeFailing"}', value: 1 }
      - { expr: 'ALERTS', eval_time: 130m }

  - name: all exporters are away for more than an hour, and one of them returns
    interval: 30s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_up{instance="rce-2:19121",job="j",redis_cluster="carts"}', values: '1+0x10 stale _x139 1+0x50' }
      - { series: 'rediscluster_alert{instance="rce-2:19121",job="j",redis_cluster="carts",check="cluster_unreachable"}', values: '1+0x10 stale _x139 1+0x50' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x10 0+0x190' }
      - { series: 'up{instance="rce-2:19121",job="j"}', values: '1+0x10 0+0x139 1+0x50' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{ labels: '{alertname="RedisClusterExporterAbsent"}', value: 1 }, { labels: '{alertname="RedisClusterNotWatched"}', value: 2 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="RedisClusterNotWatched"}', value: 1 }
          - { labels: '{alertname="RedisClusterExporterScrapeFailing"}', value: 1 }

  - name: one of two exporters goes away, and an exporter of something else
    interval: 30s
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_up{instance="rce-2:19121",job="j",redis_cluster="orders"}', values: '1+0x60' }
      - { series: 'rediscluster_alert{instance="rce-2:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x60' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x10 0+0x50' }
      - { series: 'up{instance="rce-2:19121",job="j"}', values: '1+0x60' }
      - { series: 'up{instance="other:9100",job="k"}', values: '0+0x60' }
    alert_rule_test:
      - { eval_time: 20m, alertname: RedisClusterExporterAbsent, exp_alerts: [] }
      - { eval_time: 20m, alertname: RedisClusterNotWatched, exp_alerts: [] }
      - { eval_time: 20m, alertname: RedisClusterExportersDisagree, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="RedisClusterExporterScrapeFailing",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{instance="rce-1:19121"}', value: 1 }]

  - name: a cluster is taken out of the configuration
    interval: 30s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x10 stale' }
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="carts"}', values: '1+0x60' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="carts",check="cluster_unreachable"}', values: '1+0x60' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x60' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 20m }

  - name: an exporter restarts within a minute
    interval: 15s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x20 stale _x3 1+0x40' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '1+0x20 stale _x3 1+0x40' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x20 0+0x4 1+0x40' }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[15m])', eval_time: 15m }
      - expr: count(ALERTS{alertname="RedisClusterExporterAbsent",alertstate="pending"})
        eval_time: 5m30s
        exp_samples: [{ labels: '{}', value: 1 }]

  - name: an exporter stands still for one cluster
    interval: 30s
    input_series:
      - { series: 'rediscluster_view_rank{instance="rce-1:19121",redis_cluster="orders"}', values: '6+0x20 -1+0x10 stale -1+0x40' }
      # No node replies.
      - { series: 'rediscluster_view_rank{instance="rce-1:19121",redis_cluster="carts"}', values: '0+0x60' }
    alert_rule_test:
      - { eval_time: 12m, alertname: RedisClusterFrameStale, exp_alerts: [] }
      - eval_time: 16m
        alertname: RedisClusterFrameStale
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', redis_cluster: orders, priority: P2, severity: warning }
            exp_annotations:
              summary: "Stale results: an exporter replies, but has stopped polling a cluster."
              description: "orders: the results of rce-1:19121 are minutes old or missing, and so are its alerts. First: read the log of the exporter. If the log has a panic, go back to the previous version, and report the panic. Otherwise restart the exporter."
              runbook_url: http://rce-1:19121/-/healthy

  - name: the poll loop of a cluster panics with every poll from the first one on, that of another panicked once
    interval: 30s
    input_series:
      - { series: 'rediscluster_exporter_polls_panicked_total{instance="rce-1:19121",redis_cluster="orders"}', values: '0 3 5+0.5x60' }
      - { series: 'rediscluster_exporter_polls_panicked_total{instance="rce-1:19121",redis_cluster="carts"}', values: '0x10 1x60' }
      - { series: 'rediscluster_poll_timestamp_seconds{instance="rce-1:19121",redis_cluster="carts"}', values: '1000+30x70' }
    promql_expr_test:
      - expr: count by (redis_cluster) (ALERTS{alertname="RedisClusterFrameStale",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{redis_cluster="orders"}', value: 1 }]

  - name: one of two exporters does not reach the cluster
    interval: 30s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",redis_cluster="orders"}', values: '1+0x4 0+0x20' }
      - { series: 'rediscluster_up{instance="rce-2:19121",redis_cluster="orders"}', values: '1+0x30' }
    alert_rule_test:
      - { eval_time: 4m, alertname: RedisClusterExportersDisagree, exp_alerts: [] }
      - eval_time: 5m
        alertname: RedisClusterExportersDisagree
        exp_alerts:
          - exp_labels: { redis_cluster: orders, priority: P2, severity: warning }
            exp_annotations:
              summary: "Exporter cut off: it does not reach a cluster that another exporter reaches."
              description: "orders does not reply to rce-1:19121, but to others. First: read the log of that exporter. It names the cause, such as the network or a password."
              runbook_url: http://rce-2:19121/runbooks/cluster_unreachable

  - name: two pairs of exporters have clusters of the same name, and two exporters the same cluster, which one of them does not reach
    interval: 1m
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x30' }
      - { series: 'rediscluster_up{instance="rce-2:19121",job="j",redis_cluster="orders"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-1:19121",job="j",redis_cluster="orders",redis_node="a:1",node_id="aa"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-2:19121",job="j",redis_cluster="orders",redis_node="a:1",node_id="bb"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-4:19121",job="j",redis_cluster="orders",redis_node="a:1",node_id="bb"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-3:19121",job="j",redis_cluster="orders",redis_node="a:1",node_id="aa"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-1:19121",job="j",redis_cluster="carts",redis_node="c:1",node_id="cc"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-2:19121",job="j",redis_cluster="carts",redis_node="c:1",node_id="cc"}', values: '1+0x30' }
      - { series: 'rediscluster_node_info{instance="rce-2:19121",job="j",redis_cluster="carts",redis_node="d:1",node_id="dd"}', values: '1+0x30' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x30' }
      - { series: 'up{instance="rce-2:19121",job="j"}', values: '1+0x30' }
    alert_rule_test:
      - { eval_time: 8m, alertname: RedisClusterNameNotUnique, exp_alerts: [] }
      - eval_time: 10m
        alertname: RedisClusterNameNotUnique
        exp_alerts:
          - exp_labels: { redis_cluster: orders, priority: P2, severity: warning }
            exp_annotations:
              summary: "Cluster name used twice: alerts mix up the clusters, so an unreachable cluster may fire no alert."
              description: "orders is the name of different clusters. First: compare the seeds of the exporters that report it. Different clusters need different names."
              runbook_url: http://prometheus:9090/targets
      # One scrape a minute is enough.
      - { eval_time: 30m, alertname: RedisClusterScrapedRarely, exp_alerts: [] }

  - name: an exporter is scraped every two minutes
    interval: 2m
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x30' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x30' }
      - { series: 'up{instance="other:9100",job="k"}', values: '1+0x30' }
    alert_rule_test:
      - eval_time: 31m
        alertname: RedisClusterScrapedRarely
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', job: j, priority: P3, severity: info }
            exp_annotations:
              summary: "Rare scrapes: with more than a minute between them, alerts fire late, and short ones are missed."
              description: "rce-1:19121 was scraped 5 times in 10 minutes. First: set the scrape interval of this target to 15s."
              runbook_url: http://prometheus:9090/targets

  - name: two exporters both without the cluster, and a cluster without trouble
    interval: 30s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",redis_cluster="orders"}', values: '0+0x30' }
      - { series: 'rediscluster_up{instance="rce-2:19121",redis_cluster="orders"}', values: '0+0x30' }
      - { series: 'rediscluster_findings_dropped{instance="rce-1:19121",redis_cluster="orders"}', values: '0+0x30' }
      - { series: 'rediscluster_exporter_config_last_reload_successful{instance="rce-1:19121"}', values: '1+0x30' }
      - { series: 'rediscluster_exporter_web_config_last_reload_successful{instance="rce-1:19121"}', values: '1+0x30' }
    alert_rule_test:
      - { eval_time: 15m, alertname: RedisClusterExportersDisagree, exp_alerts: [] }
      - { eval_time: 15m, alertname: RedisClusterFindingsDropped, exp_alerts: [] }
      - { eval_time: 15m, alertname: RedisClusterExporterReloadFailed, exp_alerts: [] }
      - { eval_time: 15m, alertname: RedisClusterExporterWebConfigRefused, exp_alerts: [] }

  - name: findings dropped, by both of two
    interval: 30s
    input_series:
      - { series: 'rediscluster_up{instance="rce-1:19121",redis_cluster="orders"}', values: '1+0x30' }
      - { series: 'rediscluster_findings_dropped{instance="rce-1:19121",redis_cluster="orders"}', values: '7+0x30' }
      - { series: 'rediscluster_findings_dropped{instance="rce-2:19121",redis_cluster="orders"}', values: '7+0x30' }
    alert_rule_test:
      - { eval_time: 4m30s, alertname: RedisClusterFindingsDropped, exp_alerts: [] }
      - eval_time: 5m
        alertname: RedisClusterFindingsDropped
        exp_alerts:
          - exp_labels: { redis_cluster: orders, priority: P3, severity: info }
            exp_annotations:
              summary: "Too many findings: some are missing from the metrics."
              description: "orders has 7 findings without a series. Every check still has its alert. But some affected nodes are missing from the metrics. First: open the status page, which lists all findings."
              runbook_url: http://rce-1:19121/clusters/orders

  - name: polls overrun, and hardly ever
    interval: 1m
    input_series:
      - { series: 'rediscluster_exporter_polls_overrun_total{instance="rce-1:19121",redis_cluster="orders"}', values: '0+1x60' }
      - { series: 'rediscluster_exporter_polls_overrun_total{instance="rce-1:19121",redis_cluster="carts"}', values: '0+0x30 1+0x30' }
      - { series: 'rediscluster_exporter_config_last_reload_successful{instance="rce-1:19121"}', values: '1+0x20 0+0x8 stale 0+0x30' }
      - { series: 'rediscluster_exporter_web_config_last_reload_successful{instance="rce-1:19121"}', values: '1+0x20 0+0x8 stale 0+0x30' }
    alert_rule_test:
      - { eval_time: 15m, alertname: RedisClusterPollsOverrun, exp_alerts: [] }
      - eval_time: 40m
        alertname: RedisClusterPollsOverrun
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', redis_cluster: orders, priority: P3, severity: info }
            exp_annotations:
              summary: "Slow polls: they take longer than the poll interval, so problems are found late."
              description: "orders: 15 polls of rce-1:19121 were skipped in 15 minutes. First: lower poll.timeout or raise poll.interval, and check that the exporter has enough CPU."
              runbook_url: http://rce-1:19121/clusters/orders
      - { eval_time: 30m, alertname: RedisClusterExporterReloadFailed, exp_alerts: [] }
      - eval_time: 31m
        alertname: RedisClusterExporterReloadFailed
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', priority: P3, severity: info }
            exp_annotations:
              summary: "Invalid configuration: an exporter rejected it and still uses the previous one."
              description: "rce-1:19121 could not reload its configuration. First: run redis-cluster-exporter config check with the new file. It lists all errors with their lines."
              runbook_url: http://rce-1:19121/
      - { eval_time: 30m, alertname: RedisClusterExporterWebConfigRefused, exp_alerts: [] }
      - eval_time: 31m
        alertname: RedisClusterExporterWebConfigRefused
        exp_alerts:
          - exp_labels: { instance: 'rce-1:19121', priority: P3, severity: info }
            exp_annotations:
              summary: "Invalid web configuration: an exporter rejected it and still uses the previous one."
              description: "rce-1:19121 could not read its web configuration or a certificate that it names. Removed users still have access, and the current certificate may expire. First: read the log of the exporter, which lists all errors with their lines."
              runbook_url: http://rce-1:19121/

  - name: polls and trends of a cluster without trouble
    interval: 30s
    input_series:
      - { series: 'rediscluster_poll_timestamp_seconds{instance="rce-1:19121",redis_cluster="orders"}', values: '1000+30x60' }
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x60' }
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x60' }
    alert_rule_test:
      - { eval_time: 30m, alertname: RedisClusterFrameStale, exp_alerts: [] }
      - { eval_time: 30m, alertname: RedisClusterExporterScrapeFailing, exp_alerts: [] }

  - name: only old exporters, a pair of old and new, and a new one that has stopped polling
    interval: 30s
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{instance="old",redis_cluster="orders"}', values: '1x3 stale 1x10' }
      - { series: 'rediscluster_check_unknown{instance="old",redis_cluster="orders",check="c"}', values: '0x3 stale 0x10' }
      - { series: 'rediscluster_up{instance="old",redis_cluster="pair"}', values: '1x14' }
      - { series: 'rediscluster_up{instance="new",redis_cluster="pair"}', values: '1x14' }
      - { series: 'rediscluster_alert{instance="new",redis_cluster="pair",check="cluster_unreachable"}', values: '0x14' }
      - { series: 'rediscluster_up{instance="new",redis_cluster="stopped"}', values: '1x14' }
      - { series: 'rediscluster_view_rank{instance="new",redis_cluster="stopped"}', values: '-1x14' }
    alert_rule_test:
      - { eval_time: 2m30s, alertname: RedisClusterExporterOutdated, exp_alerts: [] }
      - eval_time: 3m
        alertname: RedisClusterExporterOutdated
        exp_alerts:
          - exp_labels: { redis_cluster: orders, priority: P2, severity: warning }
            exp_annotations:
              summary: "Exporter older than the rules: no alert about the health of a cluster can fire."
              description: "orders has no exporter that reports which alerts are due. First: upgrade the exporter to 0.3 or later, or load the rules of its version. If the exporter is newer than that, check that no relabeling drops its metrics."
              runbook_url: http://prometheus:9090/targets

  - name: exporters of 0.1 and 0.2 stop polling, and a new one polls rarely
    interval: 30s
    input_series:
      - { series: 'rediscluster_poll_timestamp_seconds{instance="0.1",redis_cluster="orders"}', values: '0+30x4 120x20' }
      - { series: 'rediscluster_check_unknown{instance="0.1",redis_cluster="orders",check="c"}', values: '0x24' }
      - { series: 'rediscluster_poll_timestamp_seconds{instance="0.2",redis_cluster="orders"}', values: '0+30x4 120x20' }
      - { series: 'rediscluster_check_unknown{instance="0.2",redis_cluster="orders",check="c"}', values: '0x4 1x20' }
      - { series: 'rediscluster_poll_timestamp_seconds{instance="new",redis_cluster="orders"}', values: '0x24' }
      - { series: 'rediscluster_view_rank{instance="new",redis_cluster="orders"}', values: '6x24' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="RedisClusterFrameStale",alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{instance="0.1"}', value: 1 }, { labels: '{instance="0.2"}', value: 1 }]

  - name: a reload fails in an exporter whose clusters are targets of their own
    interval: 30s
    input_series:
      - { series: 'rediscluster_exporter_config_last_reload_successful{instance="a",redis_cluster="orders"}', values: '0x20' }
      - { series: 'rediscluster_exporter_config_last_reload_successful{instance="a",redis_cluster="carts"}', values: '0x20' }
      - { series: 'rediscluster_exporter_web_config_last_reload_successful{instance="a",redis_cluster="orders"}', values: '0x20' }
      - { series: 'rediscluster_exporter_web_config_last_reload_successful{instance="a",redis_cluster="carts"}', values: '0x20' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{instance="a",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RedisClusterExporterReloadFailed"}', value: 1 }
          - { labels: '{alertname="RedisClusterExporterWebConfigRefused"}', value: 1 }

  - name: nodes restart without their keys while the exporter is away
    interval: 5m
    external_url: http://prometheus:9090
    input_series:
      - { series: 'rediscluster_up{redis_cluster="a",redis_owner="x"}', values: '1+0x30' }
      - { series: 'rediscluster_node_keys{redis_cluster="a",redis_node="emptied",db="0"}', values: '1000x12' }
      - { series: 'rediscluster_node_uptime_seconds{redis_cluster="a",redis_node="emptied"}', values: '9000x12 60x4' }
      - { series: 'rediscluster_node_keys{redis_cluster="a",redis_node="loaded",db="0"}', values: '1000x17' }
      - { series: 'rediscluster_node_uptime_seconds{redis_cluster="a",redis_node="loaded"}', values: '9000x12 60x4' }
      - { series: 'rediscluster_node_keys{redis_cluster="a",redis_node="flushed",db="0"}', values: '1000x12 0x4' }
      - { series: 'rediscluster_node_uptime_seconds{redis_cluster="a",redis_node="flushed"}', values: '9000x17' }
      - { series: 'rediscluster_node_keys{redis_cluster="watched",redis_node="emptied",db="0"}', values: '1000x12 0x4' }
      - { series: 'rediscluster_node_uptime_seconds{redis_cluster="watched",redis_node="emptied"}', values: '9000x12 60x4' }
      - { series: 'rediscluster_slots_observed_seconds_total{redis_cluster="watched"}', values: '99000000x17' }
    alert_rule_test:
      - { eval_time: 64m, alertname: RedisClusterKeysMissing, exp_alerts: [] }
      - eval_time: 76m
        alertname: RedisClusterKeysMissing
        exp_alerts:
          - exp_labels: { redis_cluster: a, redis_owner: x, redis_node: emptied, priority: P2, severity: warning }
            exp_annotations:
              summary: "Keys missing: a node lost more than half of its keys in a restart that the exporter did not see."
              description: "a: emptied has fewer than half of the keys of an hour ago. First: copy the data directories of all nodes in its shard before the next save. Do not start any node that is down."
              runbook_url: http://prometheus:9090/targets

  - name: one of two clusters with the same name is down
    interval: 1m
    input_series:
      - { series: 'rediscluster_up{instance="a",redis_cluster="orders"}', values: '1x30' }
      - { series: 'rediscluster_up{instance="b",redis_cluster="orders"}', values: '1 0x29' }
      - { series: 'rediscluster_node_info{instance="a",redis_cluster="orders",node_id="aa"}', values: '1x30' }
      - { series: 'rediscluster_node_info{instance="b",redis_cluster="orders",node_id="bb"}', values: '1 stale' }
      - { series: 'rediscluster_node_name_info{instance="b",redis_cluster="orders",node_id="bb"}', values: '1x30' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname="RedisClusterNameNotUnique",alertstate="firing"})', eval_time: 30m, exp_samples: [{ labels: '{}', value: 1 }] }
