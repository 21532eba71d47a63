# Alerts about the exporter itself, and about keys lost in its absence. They work with any name of the scrape job.
#
# The exporter cannot decide these alerts: they are about its absence, about several exporters, or about the time before it started.
#
# The last `* on` of a rule only adds redis_owner and redis_environment from rediscluster_up. Its `or` keeps the alert of a
# cluster without that series, and `^ 0` keeps the value. If exporters disagree about the owner, each owner gets an alert, or topk chooses one.
groups:
  - name: redis-cluster-exporter
    interval: 20s
    rules:
      # Condition: Prometheus has no series of any exporter.
      # Default limits: none.
      # Hold: 3m, set by `for` below.
      # Metrics: rediscluster_up.
      - alert: RedisClusterExporterAbsent
        expr: absent(rediscluster_up)
        for: 3m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "No exporter: Prometheus scrapes no exporter, so no alert about any cluster can fire."
          description: >-
            Prometheus has had no metrics of Redis Clusters for 3 minutes. First: open the targets page of Prometheus and read why the
            scrape fails. If the exporter is not listed there, restore the scrape configuration.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: No exporter reports a cluster that was reported before.
      # Default limits: none.
      # Hold: 3m, set by `for` below.
      # Metrics: rediscluster_up.
      - alert: RedisClusterNotWatched
        # For a day while the scrapes of its exporter fail, and for an hour if the target is gone. Not if the exporter is still
        # scraped: then the cluster was removed from its configuration. The first three lines find its last owners.
        expr: |
          group by (redis_cluster, redis_owner, redis_environment) (ALERTS{alertname="RedisClusterNotWatched"}
            or on (redis_cluster) last_over_time(rediscluster_up[90s]) or on (redis_cluster) last_over_time(rediscluster_up[1h])
            or on (redis_cluster) last_over_time(rediscluster_up[1d:30m]))
          and on (redis_cluster) (last_over_time(rediscluster_up[1h]) unless on (job, instance) up == 1
            or last_over_time(rediscluster_up[1d:30m]) and on (job, instance) up == 0)
          unless on (redis_cluster) rediscluster_up
        for: 3m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Unmonitored cluster: no exporter reports on it any more, so no alert about it can fire."
          description: >-
            {{ $labels.redis_cluster }} was monitored before. First: check that its exporter runs and is scraped. If it was
            removed on purpose, this alert ends within the hour.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: The exporters of a cluster poll it, but report no decision about any alert.
      # Default limits: none.
      # Hold: 3m, set by `for` below.
      # Metrics: rediscluster_alert.
      - alert: RedisClusterExporterOutdated
        # One check stands for all. An exporter decides nothing about it either if it is blind, has stopped polling, or has it disabled.
        expr: |
          group by (redis_cluster, redis_owner, redis_environment) (last_over_time(rediscluster_up[2m]))
            unless on (redis_cluster) last_over_time(rediscluster_alert{check="cluster_unreachable"}[2m])
            unless on (redis_cluster) last_over_time(rediscluster_view_rank[2m]) < 1
            unless on (redis_cluster) (last_over_time(rediscluster_view_rank[2m])
              unless on (redis_cluster) last_over_time(rediscluster_check_unknown{check="cluster_unreachable"}[2m]))
        for: 3m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Exporter older than the rules: no alert about the health of a cluster can fire."
          description: >-
            {{ $labels.redis_cluster }} has no exporter that reports which alerts are due. First: upgrade the exporter to 0.3 or later, or load
            the rules of its version. If the exporter is newer than that, check that no relabeling drops its metrics.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: All checks of a cluster are unknown on one exporter, or its poll loop keeps panicking.
      # Default limits: 3 panics in 15 minutes.
      # Hold: 2m, set by `for` below.
      # Metrics: rediscluster_view_rank, rediscluster_poll_timestamp_seconds, rediscluster_exporter_polls_panicked_total.
      - alert: RedisClusterFrameStale
        # Once the last poll is three intervals ago, an exporter has the view rank -1. A poll loop that panics in its first poll has
        # no results. Versions without that rank only keep the time of their last poll.
        expr: |
          (last_over_time(rediscluster_view_rank[2m]) == -1
            or increase(rediscluster_exporter_polls_panicked_total[15m]) > 3
            or changes(rediscluster_poll_timestamp_seconds[3m]) == 0 unless on (instance, redis_cluster) last_over_time(rediscluster_view_rank[3m]))
          * on (instance, redis_cluster) group_left (redis_owner, redis_environment) topk by (instance, redis_cluster) (1,
            rediscluster_up or on (instance, redis_cluster) last_over_time(rediscluster_up[15m]) or on (instance, redis_cluster) (
              last_over_time(rediscluster_view_rank[2m]) or last_over_time(rediscluster_exporter_polls_panicked_total[15m]) or rediscluster_poll_timestamp_seconds)) ^ 0
        for: 2m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Stale results: an exporter replies, but has stopped polling a cluster."
          description: >-
            {{ $labels.redis_cluster }}: the results of {{ $labels.instance }} are minutes old or missing, and so are its alerts. First:
            read the log of the exporter. If the log has a panic, go back to the previous version, and report the panic. Otherwise
            restart the exporter.
          runbook_url: '{{ or $labels.exporter_url (print `http://` $labels.instance) }}/-/healthy'

      # Condition: One exporter reaches a cluster, and another does not. An exporter that has stopped polling does not count.
      # Default limits: none.
      # Hold: 2m, set by `for` below.
      # Metrics: rediscluster_up.
      - alert: RedisClusterExportersDisagree
        expr: |
          group by (redis_cluster, redis_owner, redis_environment) (last_over_time(rediscluster_up[90s])) and on (redis_cluster)
            stddev by (redis_cluster) (last_over_time(rediscluster_up[90s])
              unless on (job, instance, redis_cluster) last_over_time(rediscluster_view_rank[90s]) == -1) > 0
        for: 2m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Exporter cut off: it does not reach a cluster that another exporter reaches."
          description: >-
            {{ $labels.redis_cluster }} does not reply to
            {{- range query (printf `rediscluster_up{redis_cluster=%q} == 0` $labels.redis_cluster) }} {{ .Labels.instance }}{{ else }} one exporter{{ end }},
            but to others. First: read the log of that exporter. It names the cause, such as the network or a password.
          runbook_url: >-
            {{ with query (printf `rediscluster_up{redis_cluster=%q} == 1` $labels.redis_cluster) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/cluster_unreachable

  # The alerts with long holds.
  - name: redis-cluster-exporter-slow
    interval: 1m
    rules:
      # Condition: The scrapes of one exporter fail, while another exporter is scraped.
      # Default limits: none.
      # Hold: 5m, set by `for` below.
      # Metrics: up.
      - alert: RedisClusterExporterScrapeFailing
        expr: |
          group by (job, instance) (up == 0)
            and on (job, instance) (last_over_time(rediscluster_up[1h]) or last_over_time(rediscluster_up[1w:1h]))
            unless on () absent(rediscluster_up)
        for: 5m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Failed scrapes: Prometheus gets no metrics from one of the exporters."
          description: >-
            {{ $labels.instance }} has not been scraped for 5 minutes. If another exporter monitors the same clusters, only the redundancy is
            lost. First: read the error on the targets page of Prometheus, then the log of the exporter.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: Exporters report different clusters under one name.
      # Default limits: none.
      # Hold: 9m, set by `for` below.
      # Metrics: rediscluster_node_name_info.
      - alert: RedisClusterNameNotUnique
        # No node is known to all exporters that report a cluster of this name. Unlike node_info, node_name_info stays while a cluster is down.
        expr: |
          (max by (redis_cluster) (count by (redis_cluster, node_id) (
              group by (redis_cluster, node_id, job, instance) (rediscluster_node_name_info or rediscluster_node_info)))
            < count by (redis_cluster) (group by (redis_cluster, job, instance) (rediscluster_node_name_info or rediscluster_node_info)))
          * on (redis_cluster) group_right () group by (redis_cluster, redis_owner, redis_environment) (rediscluster_up)
        for: 9m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Cluster name used twice: alerts mix up the clusters, so an unreachable cluster may fire no alert."
          description: >-
            {{ $labels.redis_cluster }} is the name of different clusters. First: compare the seeds of the exporters that report it.
            Different clusters need different names.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: Prometheus scrapes an exporter less than about once a minute.
      # Default limits: 9 scrapes in 10 minutes.
      # Hold: 15m, set by `for` below.
      # Metrics: up.
      - alert: RedisClusterScrapedRarely
        expr: |
          min by (job, instance) (count_over_time(up[10m])) < 9
            and on (job, instance) rediscluster_up
        for: 15m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Rare scrapes: with more than a minute between them, alerts fire late, and short ones are missed."
          description: >-
            {{ $labels.instance }} was scraped {{ $value }} times in 10 minutes. First: set the scrape interval of this target to 15s.
          runbook_url: '{{ $externalURL }}/targets'

      # Condition: A cluster has more findings than series for them.
      # Default limits: 0 findings without a series.
      # Hold: 5m, set by `for` below.
      # Metrics: rediscluster_findings_dropped.
      - alert: RedisClusterFindingsDropped
        expr: |
          (max by (redis_cluster) (rediscluster_findings_dropped) > 0)
          * on (redis_cluster) group_right () group by (redis_cluster, redis_owner, redis_environment) (last_over_time(rediscluster_up[5m]))
        for: 5m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Too many findings: some are missing from the metrics."
          description: >-
            {{ $labels.redis_cluster }} has {{ $value }} findings without a series. Every check still has its alert. But some affected nodes
            are missing from the metrics. First: open the status page, which lists all findings.
          runbook_url: >-
            {{ with query (printf `rediscluster_up{redis_cluster=%q}` $labels.redis_cluster) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
            {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}

      # Condition: Polls take longer than their interval.
      # Default limits: 5 polls in 15 minutes.
      # Hold: 15m, set by `for` below.
      # Metrics: rediscluster_exporter_polls_overrun_total.
      - alert: RedisClusterPollsOverrun
        expr: |
          (increase(rediscluster_exporter_polls_overrun_total[15m]) > 5)
          * on (instance, redis_cluster) group_left (redis_owner, redis_environment) topk by (instance, redis_cluster) (1,
            last_over_time(rediscluster_up[5m]) or on (instance, redis_cluster) rediscluster_exporter_polls_overrun_total) ^ 0
        for: 15m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Slow polls: they take longer than the poll interval, so problems are found late."
          description: >-
            {{ $labels.redis_cluster }}: {{ printf `%.0f` $value }} polls of {{ $labels.instance }} were skipped in 15 minutes. First: lower
            poll.timeout or raise poll.interval, and check that the exporter has enough CPU.
          runbook_url: >-
            {{ or $labels.exporter_url (print `http://` $labels.instance) }}/clusters/
            {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}

      # Condition: The last reload of the configuration has failed.
      # Default limits: none.
      # Hold: 10m, set by `for` below.
      # Metrics: rediscluster_exporter_config_last_reload_successful.
      - alert: RedisClusterExporterReloadFailed
        # One alert for each exporter, also if each of its clusters is a target.
        expr: min without (redis_cluster) (last_over_time(rediscluster_exporter_config_last_reload_successful[5m])) == 0
        for: 10m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Invalid configuration: an exporter rejected it and still uses the previous one."
          description: >-
            {{ $labels.instance }} could not reload its configuration. First: run redis-cluster-exporter config check with the new file. It
            lists all errors with their lines.
          runbook_url: '{{ or $labels.exporter_url (print `http://` $labels.instance) }}/'

      # Condition: The last reload of the web configuration has failed.
      # Default limits: none.
      # Hold: 10m, set by `for` below.
      # Metrics: rediscluster_exporter_web_config_last_reload_successful.
      - alert: RedisClusterExporterWebConfigRefused
        expr: min without (redis_cluster) (last_over_time(rediscluster_exporter_web_config_last_reload_successful[5m])) == 0
        for: 10m
        labels:
          priority: P3
          severity: info
        annotations:
          summary: "Invalid web configuration: an exporter rejected it and still uses the previous one."
          description: >-
            {{ $labels.instance }} could not read its web configuration or a certificate that it names. Removed users still have access, and
            the current certificate may expire. First: read the log of the exporter, which lists all errors with their lines.
          runbook_url: '{{ or $labels.exporter_url (print `http://` $labels.instance) }}/'

      # Condition: A node that has restarted has far fewer keys than an hour ago.
      # Default limits: half of at least 200 keys.
      # Hold: 4m, set by `for` below.
      # Metrics: rediscluster_node_keys.
      - alert: RedisClusterKeysMissing
        # data_lost needs an exporter that saw the keys. This is for nodes that started within the hour, and so did every exporter.
        # A node that is no cache is compared with the keys of an hour ago:
        # 1. at its address, unless it had another one then;
        # 2. of its id; or if id and address are new, of the smallest primary whose address is gone. The primaries together must
        #    have lost half as many keys without an expiry, which they do not in a reshard or a failover.
        expr: |
          (
            sum without (db) (max by (redis_cluster, redis_node, db) (rediscluster_node_keys or 0 * rediscluster_node_uptime_seconds))
              < (sum without (db) (max by (redis_cluster, redis_node, db) (rediscluster_node_keys offset 1h)) >= 200) / 2
              unless on (redis_cluster, redis_node) (
                rediscluster_node_info and on (redis_cluster, node_id) rediscluster_node_info offset 1h
                  unless on (redis_cluster, redis_node, node_id) rediscluster_node_info offset 1h)
            or (
              max by (redis_cluster, redis_node) (
                rediscluster_node_info * on (redis_cluster, node_id) group_left () max by (redis_cluster, node_id) (
                  rediscluster_node_info offset 1h * on (redis_cluster, redis_node) group_left ()
                    sum without (db) (max by (redis_cluster, redis_node, db) (rediscluster_node_keys offset 1h))))
              or group by (redis_cluster, redis_node) (
                rediscluster_node_uptime_seconds unless on (redis_cluster, redis_node) rediscluster_node_uptime_seconds offset 1h
                  unless on (redis_cluster, redis_node) (rediscluster_node_info and on (redis_cluster, node_id) rediscluster_node_info offset 1h)
              ) * on (redis_cluster) group_left () min by (redis_cluster) (
                sum without (db) (rediscluster_node_keys offset 1h) >= 200
                  unless on (redis_cluster, redis_node) (rediscluster_node_uptime_seconds or rediscluster_node_info{role="replica"} offset 1h))
            ) >= 200
              > 2 * sum without (db) (max by (redis_cluster, redis_node, db) (rediscluster_node_keys or 0 * rediscluster_node_uptime_seconds))
              < on (redis_cluster) group_left () 2 * (
                sum by (redis_cluster) (
                  max by (redis_cluster, redis_node, db) (
                    rediscluster_node_keys offset 1h - rediscluster_node_keys_expiring offset 1h or rediscluster_node_keys offset 1h)
                  unless on (redis_cluster, redis_node) rediscluster_node_info{role="replica"} offset 1h)
                - sum by (redis_cluster) (
                  max by (redis_cluster, redis_node, db) (
                    rediscluster_node_keys - rediscluster_node_keys_expiring or rediscluster_node_keys or 0 * rediscluster_node_uptime_seconds)
                  unless on (redis_cluster, redis_node) rediscluster_node_info{role="replica"}))
              unless on (redis_cluster, redis_node) rediscluster_node_info{role="replica"}
          )
            * on (redis_cluster) group_left (redis_owner, redis_environment) topk by (redis_cluster) (1,
              rediscluster_up or on (redis_cluster) rediscluster_node_uptime_seconds) ^ 0
            and on (redis_cluster, redis_node) (rediscluster_node_uptime_seconds < 3600 unless rediscluster_node_loading == 1)
            unless on (redis_cluster, redis_node) rediscluster_node_memory_cache == 1
            unless on (redis_cluster) rediscluster_slots_observed_seconds_total >= 16384 * 3600
        for: 4m
        labels:
          priority: P2
          severity: warning
        annotations:
          summary: "Keys missing: a node lost more than half of its keys in a restart that the exporter did not see."
          description: >-
            {{ $labels.redis_cluster }}: {{ $labels.redis_node }} has fewer than half of the keys of an hour ago. First: copy the data directories
            of all nodes in its shard before the next save. Do not start any node that is down.
          runbook_url: '{{ $externalURL }}/targets'
