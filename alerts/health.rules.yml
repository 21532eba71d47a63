# One alert for each check; `make docs` generates this file. The comments have the default limits and holds. Change them in the
# configuration of the exporter, and not here: `redis-cluster-exporter checks --config.file FILE` prints the values in force.
# The exporter decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# An alert fires if it is due for any exporter. While no exporter decides, it goes on for ten minutes, or longer if its hold is long.
# So it survives failed scrapes and restarts. The rule reads from ALERTS whether its alert fires.
#
#   - For causes and their symptoms: an alert that no exporter reports any more ends with any 0 of the check. A P1 waits for a minute.
#   - For symptoms: the alert does not expire while a cause fires, because Alertmanager would drop its end.
#   - A P1 finds the last decision with a subquery instead, so that it also survives a restart if the ruler does not store ALERTS.
#
# Five alerts need more, and have a comment on that.
#
# If you raise the priority of a check, set the interval of its group to 15s. `export` and the Helm chart do that for you.
# Causes stand before their symptoms, because vmalert sends alerts in the order of the file.
# Two alerts define the annotations that the others share. They copy the exporter's own text from rediscluster_alert_text.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
  - name: redis-cluster-p1
    interval: 15s
    rules:

      # Condition: rediscluster_check_firing{check="cluster_unreachable"} is 1, and rediscluster_up is 0, when no node replies to
      # the exporter. A few nodes with incomplete replies do not change that. rediscluster_node_ask_error{error} shows the kind of
      # error for each node.
      # The alert has the label together if at least three, and at least half, of the exporter's clusters are unreachable. The
      # network of the exporter is then a probable cause.
      # If the nodes only reject the login of the exporter, or the exporter does not trust their certificates, view_incomplete fires
      # instead.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.cluster_unreachable.hold is set.
      # Metrics: rediscluster_up, rediscluster_node_ask_error.
      - alert: RedisClusterClusterUnreachable
        # Not while another exporter reaches the cluster. A series that has ended because its labels have changed does not count,
        # and neither does one that has ended before the cluster was last reached.
        # The label together needs all exporters that have the gauge.
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,check,priority,severity) (
            last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m])
            and on (redis_cluster,redis_owner,redis_environment,priority) (max_over_time(rediscluster_alert{check="cluster_unreachable"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m])))
          * on (redis_cluster) group_left (together) (
            label_replace(min by (redis_cluster) (last_over_time(rediscluster_unreachable_together[90s])
              or on (redis_cluster) last_over_time(rediscluster_unreachable_together[10m])) == 1, "together", "true", "", "")
            or on (redis_cluster) group by (redis_cluster) (last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m]))) == 1
          unless on (redis_cluster) (
            max without (redis_owner, redis_environment, priority, severity) (last_over_time(rediscluster_alert{check="cluster_unreachable"}[2m])) == 0
            or last_over_time(min by (redis_cluster) (max by (redis_cluster, job, instance) (rediscluster_alert{check="cluster_unreachable"}))[10m:15s]) == 0
              unless on (redis_cluster) rediscluster_alert{check="cluster_unreachable"} == 1)
        labels: { check: cluster_unreachable }
        annotations:
          summary: >-
            Cluster unreachable: no node replies to the exporter, and clients may be cut off, too.
            {{- if $labels.together }} Many clusters are unreachable at once: the exporter's own network may be the cause.{{ end }}
          headline: >-
            {{ if $labels.together }}Many clusters are unreachable at once: the exporter's own network may be the cause.{{ else -}}
            {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `headline` }}{{ end }}{{ end }}
          finding: >-
            {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}
            {{- if $labels.together }}{{ first . | label `headline` }} {{ end }}{{ first . | label `finding` }}{{ end }}
          first_step: >-
            {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `first_step` }}{{ end }}
          worst: >-
            {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `worst` }}{{ end }}
          # The part after `or` is for a ruler with query_offset. Exporters before 0.9 remove their last text when the alert ends.
          description: >-
            {{ $labels.redis_cluster }}{{ with printf `redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
            | printf `rediscluster_alert_text{%[1]s} or on () last_over_time(rediscluster_alert_text{%[1]s}[2m])
            and on () max(rediscluster_alert{%[1]s}) == 0` | query }}:
            {{- if $labels.together }} Many clusters are unreachable at once: the exporter's own network may be the cause.{{ end }}
            {{ first . | label `text` }}{{ first . | label `more_steps` }}
            {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
            First: open the status page of the exporter, which has the steps for this case.{{ end }}
          runbook_url: >-
            {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
            or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/{{ $labels.check }}
          status_url: >-
            {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
            or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
            {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}

      # Condition: rediscluster_check_firing{check="slots_uncovered"} is 1, and rediscluster_slots_uncovered{reason} counts the
      # slots that no node serves. The owner is the primary to which these slots are assigned.
      # Default limits: none to configure.
      # Hold: 30s, unless checks.slots_uncovered.hold is set.
      # Metrics: rediscluster_slots_uncovered.
      - alert: RedisClusterSlotsUncovered
        # An exporter that has never seen a shard alive names it by an alias. The join restores the name that other exporters use.
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (label_replace(last_over_time(rediscluster_alert{check="slots_uncovered"}[40s])
            or last_over_time((1*rediscluster_alert{check="slots_uncovered"} or 0*last_over_time(rediscluster_alert{check="slots_uncovered"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="slots_uncovered"} == 0 and rediscluster_alert{check="slots_uncovered"} offset 1m))[10m:15s]), "alias", "$1", "redis_shard", "(.*)")
            * on (redis_cluster, alias) group_left (redis_shard) topk by (redis_cluster, alias) (1, last_over_time(rediscluster_shard_alias_timestamp_seconds[6h])
              or label_replace(last_over_time(rediscluster_alert{check="slots_uncovered"}[15m]), "alias", "$1", "redis_shard", "(.*)")) ^ 0
            or ALERTS{alertname="RedisClusterSlotsUncovered"} and on (redis_cluster) ALERTS{check=~"cluster_unreachable"} unless on (redis_cluster) rediscluster_alert{check="slots_uncovered"} == 0) == 1
        labels: { check: slots_uncovered }
        annotations:
          summary: "Uncovered slots: no live node serves them, and commands on their keys fail."
          <<: &with_alias
            headline: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[6h]), "redis_shard", "$1", "alias", "(.*)")`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `headline` }}{{ end }}
            finding: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[6h]), "redis_shard", "$1", "alias", "(.*)")`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `finding` }}{{ end }}
            first_step: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[6h]), "redis_shard", "$1", "alias", "(.*)")`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `first_step` }}{{ end }}
            worst: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[6h]), "redis_shard", "$1", "alias", "(.*)")`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `worst` }}{{ end }}
            # The part after `or` is for a ruler with query_offset. Exporters before 0.9 remove their last text when the alert ends.
            description: >-
              {{ $labels.redis_cluster }}{{ with printf `redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `rediscluster_alert_text{%[1]s} or on () last_over_time(rediscluster_alert_text{%[1]s}[2m])
              and on () max(rediscluster_alert{%[1]s}) == 0`
              | printf `%[5]s or on () rediscluster_alert_text{redis_cluster=%[1]q,check=%[2]q,redis_node=%[4]q} and on (redis_shard) label_replace(
              last_over_time(rediscluster_shard_alias_timestamp_seconds{redis_cluster=%[1]q,redis_shard=%[3]q}[6h]), "redis_shard", "$1", "alias", "(.*)")`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``) | query }}:
              {{ first . | label `text` }}{{ first . | label `more_steps` }}
              {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
              First: open the status page of the exporter, which has the steps for this case.{{ end }}
            runbook_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/{{ $labels.check }}
            status_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
              {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}

      # Condition: rediscluster_check_firing{check="split_brain"} is 1, and rediscluster_slots_contested counts the slots that have
      # two primaries. The primary with the higher configuration epoch is the winner: it will keep the slots. The other primary is
      # the loser.
      # The alert also fires if two servers have the same node id: see membership_disagrees.
      # Default limits: split_brain_polls 2.
      # Hold: 10s, unless checks.split_brain.hold is set.
      # Metrics: rediscluster_slots_contested.
      - alert: RedisClusterSplitBrain
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="split_brain"}[40s])
            or last_over_time((1*rediscluster_alert{check="split_brain"} or 0*last_over_time(rediscluster_alert{check="split_brain"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="split_brain"} == 0 and rediscluster_alert{check="split_brain"} offset 1m))[10m:15s])) == 1
        labels: { check: split_brain }
        annotations:
          summary: "Split brain: two primaries claim the same slots, and the writes to one will be lost."
          <<: &shared
            headline: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `headline` }}{{ end }}
            finding: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `finding` }}{{ end }}
            first_step: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `first_step` }}{{ end }}
            worst: >-
              {{ with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}{{ first . | label `worst` }}{{ end }}
            # The part after `or` is for a ruler with query_offset. Exporters before 0.9 remove their last text when the alert ends.
            description: >-
              {{ $labels.redis_cluster }}{{ with printf `redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)
              | printf `rediscluster_alert_text{%[1]s} or on () last_over_time(rediscluster_alert_text{%[1]s}[2m])
              and on () max(rediscluster_alert{%[1]s}) == 0` | query }}:
              {{ first . | label `text` }}{{ first . | label `more_steps` }}
              {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
              First: open the status page of the exporter, which has the steps for this case.{{ end }}
            runbook_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/{{ $labels.check }}
            status_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or rediscluster_up{redis_cluster=%[1]q} == 1
              or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])` $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
              {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}

      # Condition: rediscluster_check_firing{check="quorum_lost"} is 1, because rediscluster_voting_primaries_reachable is below
      # rediscluster_quorum_size. Voting primaries are the primaries that own slots. A failover needs the votes of a majority of
      # them, which is called the quorum.
      # Default limits: none to configure.
      # Hold: 15s, unless checks.quorum_lost.hold is set.
      # Metrics: rediscluster_voting_primaries_reachable, rediscluster_quorum_size.
      - alert: RedisClusterQuorumLost
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="quorum_lost"}[40s])
            or last_over_time((1*rediscluster_alert{check="quorum_lost"} or 0*last_over_time(rediscluster_alert{check="quorum_lost"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="quorum_lost"} == 0 and rediscluster_alert{check="quorum_lost"} offset 1m))[10m:15s])
            or ALERTS{alertname="RedisClusterQuorumLost"} and on (redis_cluster) ALERTS{check=~"cluster_unreachable"} unless on (redis_cluster) rediscluster_alert{check="quorum_lost"} == 0) == 1
        labels: { check: quorum_lost }
        annotations: { summary: "Quorum lost: too few voting primaries reach each other, so no failover can happen.", <<: *shared }

      # Condition: rediscluster_check_firing{check="failover_stalled"} is 1 when a primary has failed, and no replica was promoted
      # in time. By default, the exporter allows 2 × cluster-node-timeout + 5 s.
      # In the finding, replicas_with_old_keys lists the replicas that had lost their replication link before the primary failed.
      # They may lack writes.
      # Default limits: failover_timeout_factor 2, failover_grace_seconds 5s.
      # Hold: 15s, unless checks.failover_stalled.hold is set.
      # Metrics: rediscluster_slots_uncovered, rediscluster_failovers_total.
      - alert: RedisClusterFailoverStalled
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="failover_stalled"}[40s])
            or last_over_time((1*rediscluster_alert{check="failover_stalled"} or 0*last_over_time(rediscluster_alert{check="failover_stalled"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="failover_stalled"} == 0 and rediscluster_alert{check="failover_stalled"} offset 1m))[10m:15s])
            or ALERTS{alertname="RedisClusterFailoverStalled"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|quorum_lost"} unless on (redis_cluster) rediscluster_alert{check="failover_stalled"} == 0) == 1
        labels: { check: failover_stalled }
        annotations: { summary: "Failover stalled: a primary has failed, and no replica took over its slots.", <<: *shared }

      # Condition: rediscluster_check_firing{check="address_lost"} is 1 when nodes redirect clients to an address at which a running
      # primary does not reply. All nodes can still report cluster_state:ok.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.address_lost.hold is set.
      # Metrics: rediscluster_node_bus_links_down.
      - alert: RedisClusterAddressLost
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="address_lost"}[40s])
            or last_over_time((1*rediscluster_alert{check="address_lost"} or 0*last_over_time(rediscluster_alert{check="address_lost"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="address_lost"} == 0 and rediscluster_alert{check="address_lost"} offset 1m))[10m:15s])) == 1
        labels: { check: address_lost }
        annotations: { summary: "Address lost: nodes redirect clients to a wrong address for a live primary, so commands fail.", <<: *shared }

      # Condition: rediscluster_check_firing{check="commands_refused"} is 1 in each of these cases:
      # - A node replies with the error CLUSTERDOWN, OOM, MISCONF or NOREPLICAS.
      # - A primary keeps reporting cluster_state:fail, even if no client sends commands.
      # - A primary has paused writes because of CLIENT PAUSE.
      # - About half of the requests to a primary fail with any other error, and these errors explain that fewer requests succeed
      #   than usual.
      # Default limits: failed_requests_critical_ratio 0.45, fallen_requests_ratio 0.7.
      # Hold: 1m, unless checks.commands_refused.hold is set.
      # Metrics: rediscluster_node_errors_total, rediscluster_node_cluster_state_ok.
      - alert: RedisClusterCommandsRefused
        # The label related_check lets Alertmanager send one page for this alert and that of memory_exhaustion in the same shard.
        expr: |
          (max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="commands_refused"}[40s])
            or last_over_time((1*rediscluster_alert{check="commands_refused"} or 0*last_over_time(rediscluster_alert{check="commands_refused"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="commands_refused"} == 0 and rediscluster_alert{check="commands_refused"} offset 1m))[10m:15s])
            or ALERTS{alertname="RedisClusterCommandsRefused"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|quorum_lost|address_lost"} unless on (redis_cluster) rediscluster_alert{check="commands_refused"} == 0) == 1)
          * on (redis_cluster, redis_shard) group_left (related_check) group by (redis_cluster, redis_shard, related_check) (
            label_replace(last_over_time(rediscluster_finding{check="memory_exhaustion",redis_shard!=""}[15m]), "related_check", "$1", "check", "(.*)")
            or ALERTS{check="commands_refused",related_check="memory_exhaustion"}
            or on (redis_cluster, redis_shard) (last_over_time(rediscluster_alert{check="commands_refused"}[10m]) or ALERTS{check="commands_refused"}))
        labels: { check: commands_refused }
        annotations: { summary: "Commands refused: a node refuses writes or all commands, or about half of its requests fail.", <<: *shared }

      # Condition: rediscluster_check_firing{check="memory_exhaustion"} is 1 in two cases:
      # - A primary is close to its maxmemory, and cannot evict enough keys to make room.
      # - The nodes on one host together use almost all memory of that host. If they have a maxmemory and their RSS does not grow,
      #   they may use 95 %.
      # The threshold for both cases is limits.memory_used_ratio (default 0.8).
      # The default hold ends early if the memory will be full within two minutes.
      # Default limits: memory_used_ratio 0.8, host_memory_bytes (not set).
      # Hold: 5m, unless checks.memory_exhaustion.hold is set.
      # Metrics: rediscluster_node_memory_used_bytes, rediscluster_node_memory_limit_bytes.
      - alert: RedisClusterMemoryExhaustion
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="memory_exhaustion"}[40s])
            or last_over_time((1*rediscluster_alert{check="memory_exhaustion"} or 0*last_over_time(rediscluster_alert{check="memory_exhaustion"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="memory_exhaustion"} == 0 and rediscluster_alert{check="memory_exhaustion"} offset 1m))[10m:15s])) == 1
        labels: { check: memory_exhaustion }
        annotations: { summary: "Memory almost full: a node will soon refuse writes or be killed.", <<: *shared }

      # Condition: rediscluster_check_firing{check="clusters_merged"} is 1 when two clusters in the exporter's configuration contain
      # the same node id. The alert fires for both clusters.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.clusters_merged.hold is set.
      # Metrics: rediscluster_nodes_known.
      - alert: RedisClusterClustersMerged
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="clusters_merged"}[40s])
            or last_over_time((1*rediscluster_alert{check="clusters_merged"} or 0*last_over_time(rediscluster_alert{check="clusters_merged"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="clusters_merged"} == 0 and rediscluster_alert{check="clusters_merged"} offset 1m))[10m:15s])) == 1
        labels: { check: clusters_merged }
        annotations: { summary: "Clusters merged: two clusters share nodes and may overwrite each other's data.", <<: *shared }

      # Condition: rediscluster_check_firing{check="connections_refused"} is 1, and rediscluster_node_connect_up is 0. A primary has
      # twice in a row accepted no new connection from the exporter. Its counters or its certificate show that other clients cannot
      # connect either.
      # Default limits: monitoring_connections_per_second 1.
      # Hold: 30s, unless checks.connections_refused.hold is set.
      # Metrics: rediscluster_node_connect_up.
      - alert: RedisClusterConnectionsRefused
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="connections_refused"}[40s])
            or last_over_time((1*rediscluster_alert{check="connections_refused"} or 0*last_over_time(rediscluster_alert{check="connections_refused"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="connections_refused"} == 0 and rediscluster_alert{check="connections_refused"} offset 1m))[10m:15s])) == 1
        labels: { check: connections_refused }
        annotations: { summary: "New clients refused: a primary takes no new connections, and serves only those that are open.", <<: *shared }

      # Condition: rediscluster_check_firing{check="data_lost"} is 1 when more than half of the keys, and at least 100 keys, are
      # gone after one of these events:
      # - A primary restarted without its data, before a replica took over.
      # - An empty replica was promoted.
      # - Slots were assigned to another shard without their keys.
      # It also fires when a former primary has deleted writes that its successor never received, or when a primary restarts from an
      # older snapshot. For FLUSHALL, see keys_flushed.
      # A node whose maxmemory-policy allows eviction may be a cache, so its loss causes keys_flushed or no alert. The exporter
      # cannot see a loss that happened before it began to watch the cluster.
      # Default limits: none to configure.
      # Hold: 10s, unless checks.data_lost.hold is set.
      # Metrics: rediscluster_node_keys.
      - alert: RedisClusterDataLost
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="data_lost"}[40s])
            or last_over_time(max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="data_lost"})[10m:15s])) == 1
        labels: { check: data_lost }
        annotations: { summary: "Data lost: a shard has lost most of its keys, or writes that it had confirmed to clients.", <<: *shared }

      # Condition: rediscluster_check_firing{check="shard_overloaded"} is 1. The main thread of a primary is busy almost all of the
      # time: rediscluster_node_busy_ratio is above limits.busy_ratio (default 0.9). In addition, at least half of its replies to
      # the exporter take twice as long as usual, and at least limits.slow_reply_seconds (default 50 ms) longer.
      # Default limits: slow_reply_seconds 50ms, busy_ratio 0.9.
      # Hold: 2m, unless checks.shard_overloaded.hold is set.
      # Metrics: rediscluster_node_busy_ratio, rediscluster_node_response_seconds.
      - alert: RedisClusterShardOverloaded
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="shard_overloaded"}[40s])
            or last_over_time((1*rediscluster_alert{check="shard_overloaded"} or 0*last_over_time(rediscluster_alert{check="shard_overloaded"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="shard_overloaded"} == 0 and rediscluster_alert{check="shard_overloaded"} offset 1m))[10m:15s])) == 1
        labels: { check: shard_overloaded }
        annotations: { summary: "Overloaded shard: its primary is almost always busy, and clients wait for replies.", <<: *shared }

      # Condition: rediscluster_check_firing{check="slots_flapping"} is 1. The same slots have had three gaps in the last ten
      # minutes. A gap is a time in which no node serves the slots. Each restart of their primary is a gap, and so is each stall of
      # two seconds or more. The check also fires while repeated CLUSTER FAILOVER keeps the writes of a shard paused. Stop the
      # program that sends it.
      # Default limits: none to configure.
      # Hold: 0s, unless checks.slots_flapping.hold is set.
      # Metrics: rediscluster_slots_unserved_seconds_total.
      - alert: RedisClusterSlotsFlapping
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="slots_flapping"}[40s])
            or last_over_time((1*rediscluster_alert{check="slots_flapping"} or 0*last_over_time(rediscluster_alert{check="slots_flapping"}[10m])
              and on (redis_cluster) (rediscluster_alert{check="slots_flapping"} == 0 and rediscluster_alert{check="slots_flapping"} offset 1m))[10m:15s])
            or ALERTS{alertname="RedisClusterSlotsFlapping"} and on (redis_cluster) ALERTS{check=~"shard_overloaded"} unless on (redis_cluster) rediscluster_alert{check="slots_flapping"} == 0) == 1
        labels: { check: slots_flapping }
        annotations: { summary: "Flapping slots: commands on the same slots fail again and again, each time for seconds.", <<: *shared }
  - name: redis-cluster-p2
    interval: 20s
    rules:

      # Condition: rediscluster_check_firing{check="replica_orphaned"} is 1. A replica follows a node that is not a working primary
      # of this cluster. On the status page, fate shows why: that node has failed, is unknown to the cluster, belongs to another
      # cluster, or is a replica itself.
      # Default limits: none to configure.
      # Hold: 5m, unless checks.replica_orphaned.hold is set.
      # Metrics: rediscluster_node_replication_link_up.
      - alert: RedisClusterReplicaOrphaned
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="replica_orphaned"}
            or last_over_time(rediscluster_alert{check="replica_orphaned"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterReplicaOrphaned"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="replica_orphaned"}[10m])
              or ALERTS{alertname="RedisClusterReplicaOrphaned"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|failover_stalled|clusters_merged"})
              unless on (redis_cluster) rediscluster_alert{check="replica_orphaned"} == 0) == 1
        labels: { check: replica_orphaned }
        annotations: { summary: "Orphaned replica: its primary is gone, failed or in another cluster, so it protects no slots.", <<: *shared }

      # Condition: rediscluster_check_firing{check="replica_link_down"} is 1, and rediscluster_node_replication_link_up of a replica
      # is 0. Or the replica reconnects again and again, and does not catch up. A full sync counts only if it hangs, if it needs
      # more than another hour, or if clients read from the replica meanwhile.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.replica_link_down.hold is set.
      # Metrics: rediscluster_node_replication_link_up.
      - alert: RedisClusterReplicaLinkDown
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="replica_link_down"}
            or last_over_time(rediscluster_alert{check="replica_link_down"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterReplicaLinkDown"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="replica_link_down"}[10m])
              or ALERTS{alertname="RedisClusterReplicaLinkDown"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|failover_stalled|address_lost|replica_orphaned"})
              unless on (redis_cluster) rediscluster_alert{check="replica_link_down"} == 0) == 1
        labels: { check: replica_link_down }
        annotations: { summary: "Replication link down: a replica gets no new data from its primary.", <<: *shared }

      # Condition: rediscluster_check_firing{check="replication_lag_critical"} is 1. With the default limits, a replica is more than
      # 50 MB behind its primary. Or its lag is more than half of the replication backlog, or of the output buffer that the primary
      # allows for a replica. The check also fires for a replica that cannot use the backlog at all, because its primary has refused
      # PSYNC.
      # A lag of less than one second of writes is not compared with the backlog or the output buffer.
      # Default limits: replication_lag_critical_bytes 50MB, replication_lag_backlog_ratio 0.5,
      # replication_lag_output_buffer_ratio 0.5.
      # Hold: 1m, unless checks.replication_lag_critical.hold is set.
      # Metrics: rediscluster_node_replication_lag_bytes, rediscluster_node_replication_backlog_history_bytes.
      - alert: RedisClusterReplicationLagCritical
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="replication_lag_critical"}
            or last_over_time(rediscluster_alert{check="replication_lag_critical"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterReplicationLagCritical"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="replication_lag_critical"}[10m])
              or ALERTS{alertname="RedisClusterReplicationLagCritical"} and on (redis_cluster) ALERTS{check=~"replica_link_down"})
              unless on (redis_cluster) rediscluster_alert{check="replication_lag_critical"} == 0) == 1
        labels: { check: replication_lag_critical }
        annotations: { summary: "Critical replication lag: if the link breaks, a replica needs a full sync.", <<: *shared }

      # Condition: rediscluster_check_firing{check="replication_lag"} is 1. A replica is more than limits.replication_lag_bytes
      # (default 10 MB) behind its primary, or a write has been missing on it for more than limits.replication_lag_seconds (default
      # 30 s). Or it lacks most keys. After a sync, the limit in seconds does not apply if the lag will be gone within five minutes,
      # and no client reads from the replica.
      # Default limits: replication_lag_bytes 10MB, replication_lag_seconds 30s.
      # Hold: 1m, unless checks.replication_lag.hold is set.
      # Metrics: rediscluster_node_replication_lag_bytes, rediscluster_node_replication_lag_seconds.
      - alert: RedisClusterReplicationLag
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="replication_lag"}
            or last_over_time(rediscluster_alert{check="replication_lag"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterReplicationLag"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="replication_lag"}[10m])
              or ALERTS{alertname="RedisClusterReplicationLag"} and on (redis_cluster) ALERTS{check=~"replication_lag_critical|replica_link_down"})
              unless on (redis_cluster) rediscluster_alert{check="replication_lag"} == 0) == 1
        labels: { check: replication_lag }
        annotations: { summary: "Replication lag: reads from a replica are stale, and a failover would lose writes.", <<: *shared }

      # Condition: rediscluster_check_firing{check="resync_loop"} is 1, and rediscluster_node_resyncs_full_total rises. By default,
      # the alert fires at 3 full syncs in one shard within 15 minutes. It also fires if the primary closes a connection because of
      # its output buffer limit, and a full sync follows at once.
      # The full syncs of a single restart or failover do not count, and neither do those of backup tools.
      # Default limits: full_resyncs 3, full_resyncs_window_seconds 15m.
      # Hold: 0s, unless checks.resync_loop.hold is set.
      # Metrics: rediscluster_node_resyncs_full_total.
      - alert: RedisClusterResyncLoop
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="resync_loop"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterResyncLoop"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="resync_loop"}[10m])) == 1
        labels: { check: resync_loop }
        annotations: { summary: "Repeated full syncs: the replicas of a shard are rarely ready for a failover.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_failed"} is 1. A majority of the primaries flags a node as FAIL, because
      # the node has not replied on the cluster bus within cluster-node-timeout. On the status page, failed_for lists the nodes that
      # flag it.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.node_failed.hold is set.
      # Metrics: rediscluster_node_suspected_by, rediscluster_node_up.
      - alert: RedisClusterNodeFailed
        # An exporter that has never seen a shard alive names it by an alias. The join restores the name that other exporters use.
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (label_replace(rediscluster_alert{check="node_failed"}
            or last_over_time(rediscluster_alert{check="node_failed"}[40s]), "alias", "$1", "redis_shard", "(.*)")
            * on (redis_cluster, alias) group_left (redis_shard) topk by (redis_cluster, alias) (1, last_over_time(rediscluster_shard_alias_timestamp_seconds[6h])
              or label_replace(last_over_time(rediscluster_alert{check="node_failed"}[15m]), "alias", "$1", "redis_shard", "(.*)")) ^ 0
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeFailed"} and on (redis_cluster,redis_node) last_over_time(rediscluster_alert{check="node_failed"}[10m])
              or ALERTS{alertname="RedisClusterNodeFailed"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|split_brain|failover_stalled|address_lost"})
              unless on (redis_cluster) rediscluster_alert{check="node_failed"} == 0) == 1
        labels: { check: node_failed }
        annotations: { summary: "Failed node: a majority flags it as FAIL, and its shard has lost redundancy.", <<: *with_alias }

      # Condition: rediscluster_check_firing{check="replicas_missing"} is 1. A primary has fewer connected replicas than
      # expect.replicas_per_primary in the configuration of the exporter. Without that key, the exporter expects one replica for
      # each primary, unless the cluster has no replicas at all. Replicas that have failed stay missing after CLUSTER FORGET, until
      # others join or that key is 0.
      # Default limits: expect (not set).
      # Hold: 5m, unless checks.replicas_missing.hold is set.
      # Metrics: rediscluster_node_connected_replicas.
      - alert: RedisClusterReplicasMissing
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="replicas_missing"}
            or last_over_time(rediscluster_alert{check="replicas_missing"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterReplicasMissing"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="replicas_missing"}[10m])
              or ALERTS{alertname="RedisClusterReplicasMissing"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|address_lost|replica_link_down|node_failed"})
              unless on (redis_cluster) rediscluster_alert{check="replicas_missing"} == 0) == 1
        labels: { check: replicas_missing }
        annotations: { summary: "Replicas missing: if the primary fails, its slots may go down and data may be lost.", <<: *shared }

      # Condition: rediscluster_check_firing{check="failover_not_ready"} is 1 when a primary has replicas, but none of them could
      # take over well. A replica is also unfit if it would evict keys or refuse clients as a primary, for example because it uses
      # more than its maxmemory. The finding gives the reason for each replica under replicas.
      # Default limits: none to configure.
      # Hold: 5m, unless checks.failover_not_ready.hold is set.
      # Metrics: rediscluster_shard_failures_survived.
      - alert: RedisClusterFailoverNotReady
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="failover_not_ready"}
            or last_over_time(rediscluster_alert{check="failover_not_ready"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterFailoverNotReady"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="failover_not_ready"}[10m])
              or ALERTS{alertname="RedisClusterFailoverNotReady"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|failover_stalled|address_lost|replica_link_down|replicas_missing"})
              unless on (redis_cluster) rediscluster_alert{check="failover_not_ready"} == 0) == 1
        labels: { check: failover_not_ready }
        annotations: { summary: "No failover candidate: if the primary of a shard fails now, its slots go down or are served badly.", <<: *shared }

      # Condition: rediscluster_check_firing{check="membership_disagrees"} is 1 in each of these cases:
      # - CLUSTER NODES lists different sets of nodes on different nodes.
      # - A replica is connected to a primary, but no node lists this replica. The exporter reports it under unknown_replicas.
      # - Two servers have the same node id. The exporter reports them under same_id.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.membership_disagrees.hold is set.
      # Metrics: rediscluster_node_known_nodes.
      - alert: RedisClusterMembershipDisagrees
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="membership_disagrees"}
            or last_over_time(rediscluster_alert{check="membership_disagrees"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterMembershipDisagrees"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="membership_disagrees"}[10m])
              or ALERTS{alertname="RedisClusterMembershipDisagrees"} and on (redis_cluster) ALERTS{check=~"split_brain|clusters_merged"})
              unless on (redis_cluster) rediscluster_alert{check="membership_disagrees"} == 0) == 1
        labels: { check: membership_disagrees }
        annotations: { summary: "Membership differs: reachable nodes do not know the same set of nodes.", <<: *shared }

      # Condition: rediscluster_check_firing{check="nodes_unexpected"} is 1. The number of nodes, primaries or shards differs from
      # the number under expect: in the configuration of the exporter. Or the nodes disagree on how many slots are assigned. The
      # status page then shows their numbers as assigned_slots.
      # Default limits: expect (not set).
      # Hold: 5m, unless checks.nodes_unexpected.hold is set.
      # Metrics: rediscluster_nodes_known, rediscluster_primaries.
      - alert: RedisClusterNodesUnexpected
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="nodes_unexpected"}
            or last_over_time(rediscluster_alert{check="nodes_unexpected"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodesUnexpected"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="nodes_unexpected"}[10m])
              or ALERTS{alertname="RedisClusterNodesUnexpected"} and on (redis_cluster) ALERTS{check=~"clusters_merged|membership_disagrees"})
              unless on (redis_cluster) rediscluster_alert{check="nodes_unexpected"} == 0) == 1
        labels: { check: nodes_unexpected }
        annotations: { summary: "Unexpected cluster size: nodes are missing, or unknown nodes have joined.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_unreachable"} is 1. There are three cases:
      # - The node does not reply to the exporter. rediscluster_node_up is 0, and rediscluster_node_ask_error{error} shows why.
      # - The node replies on the connection that the exporter already has, but two attempts to open a new connection have failed.
      #   rediscluster_node_connect_up is 0.
      # - The node replies, but over a seventh of the exporter's requests lose a packet.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.node_unreachable.hold is set.
      # Metrics: rediscluster_node_up, rediscluster_node_connect_up.
      - alert: RedisClusterNodeUnreachable
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="node_unreachable"}
            or last_over_time(rediscluster_alert{check="node_unreachable"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeUnreachable"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="node_unreachable"}[10m])
              or ALERTS{alertname="RedisClusterNodeUnreachable"} and on (redis_cluster) ALERTS{check=~"quorum_lost|cluster_unreachable|address_lost|connections_refused|shard_overloaded|node_failed"})
              unless on (redis_cluster) rediscluster_alert{check="node_unreachable"} == 0) == 1
        labels: { check: node_unreachable }
        annotations: { summary: "Unreachable node: the exporter gets no reply or no new connection, but no majority flags it as FAIL.", <<: *shared }

      # Condition: rediscluster_check_firing{check="partitioned"} is 1, and rediscluster_partitions is above 1. The nodes form
      # groups that flag each other as PFAIL or FAIL. The exporter itself reaches all of these groups.
      # Default limits: none to configure.
      # Hold: 1m, unless checks.partitioned.hold is set.
      # Metrics: rediscluster_partitions.
      - alert: RedisClusterPartitioned
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="partitioned"}
            or last_over_time(rediscluster_alert{check="partitioned"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterPartitioned"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="partitioned"}[10m])
              or ALERTS{alertname="RedisClusterPartitioned"} and on (redis_cluster) ALERTS{check=~"split_brain|quorum_lost|address_lost"})
              unless on (redis_cluster) rediscluster_alert{check="partitioned"} == 0) == 1
        labels: { check: partitioned }
        annotations: { summary: "Network partition: groups of nodes cannot reach each other, and writes may be lost.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_suspected"} is 1. A node replies to the exporter on its client port, but
      # its cluster bus does not work. Other nodes flag it as PFAIL or FAIL, or they have no link to it.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.node_suspected.hold is set.
      # Metrics: rediscluster_node_suspected_by.
      - alert: RedisClusterNodeSuspected
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="node_suspected"}
            or last_over_time(rediscluster_alert{check="node_suspected"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeSuspected"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="node_suspected"}[10m])
              or ALERTS{alertname="RedisClusterNodeSuspected"} and on (redis_cluster) ALERTS{check=~"split_brain|address_lost|partitioned"})
              unless on (redis_cluster) rediscluster_alert{check="node_suspected"} == 0) == 1
        labels: { check: node_suspected }
        annotations: { summary: "Node cut off from peers: it replies to the exporter, but the cluster may fail it over.", <<: *shared }

      # Condition: rediscluster_check_firing{check="slot_maps_disagree"} is 1. The nodes that the alert names list other owners for
      # some slots than most nodes do. Normally such a difference ends within seconds, as long as the nodes can reach the owner of
      # the slots.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.slot_maps_disagree.hold is set.
      # Metrics: rediscluster_slot_maps.
      - alert: RedisClusterSlotMapsDisagree
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="slot_maps_disagree"}
            or last_over_time(rediscluster_alert{check="slot_maps_disagree"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterSlotMapsDisagree"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="slot_maps_disagree"}[10m])
              or ALERTS{alertname="RedisClusterSlotMapsDisagree"} and on (redis_cluster) ALERTS{check=~"split_brain|partitioned"})
              unless on (redis_cluster) rediscluster_alert{check="slot_maps_disagree"} == 0) == 1
        labels: { check: slot_maps_disagree }
        annotations: { summary: "Different slot maps: some nodes redirect clients to the wrong owner.", <<: *shared }

      # Condition: rediscluster_check_firing{check="epoch_collision"} is 1 when two primaries with slots have the same configuration
      # epoch (rediscluster_node_config_epoch).
      # Default limits: none to configure.
      # Hold: 2m, unless checks.epoch_collision.hold is set.
      # Metrics: rediscluster_node_config_epoch.
      - alert: RedisClusterEpochCollision
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="epoch_collision"}
            or last_over_time(rediscluster_alert{check="epoch_collision"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterEpochCollision"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="epoch_collision"}[10m])
              or ALERTS{alertname="RedisClusterEpochCollision"} and on (redis_cluster) ALERTS{check=~"slot_maps_disagree"})
              unless on (redis_cluster) rediscluster_alert{check="epoch_collision"} == 0) == 1
        labels: { check: epoch_collision }
        annotations: { summary: "Epoch collision: two primaries have the same epoch, so neither wins if both claim a slot.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_slow"} is 1. rediscluster_node_response_seconds shows how long a node takes
      # to reply to the exporter. The alert has five possible reasons:
      # - A node with clients has stalled for 250 ms or more, at least five times in five minutes. The stalls fill
      #   limits.stalled_ratio (default 0.01) of that time. rediscluster_node_stalls_total counts the stalls, and node_stalled has
      #   their fixes.
      # - A share of limits.slow_replies_ratio (default 0.1) of its last 40 replies is slow. A slow reply takes twice as long as
      #   usual, and at least limits.slow_reply_seconds (default 50 ms) longer. If most nodes are slow and their requests have
      #   fallen, suspect the network.
      # - Bursts of traffic fill its network link.
      # - The latest reply took longer than limits.node_response_seconds (default 1 s).
      # - The disk is too slow for the AOF. The status page then shows delayed_fsyncs.
      # Default limits: node_response_seconds 1s, node_response_critical_seconds 5s, slow_reply_seconds 50ms,
      # slow_replies_ratio 0.1, stalled_ratio 0.01.
      # Hold: 1m, unless checks.node_slow.hold is set.
      # Metrics: rediscluster_node_response_seconds, rediscluster_node_stalls_total.
      - alert: RedisClusterNodeSlow
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="node_slow"}
            or last_over_time(rediscluster_alert{check="node_slow"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeSlow"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="node_slow"}[10m])
              or ALERTS{alertname="RedisClusterNodeSlow"} and on (redis_cluster) ALERTS{check=~"shard_overloaded"})
              unless on (redis_cluster) rediscluster_alert{check="node_slow"} == 0) == 1
        labels: { check: node_slow }
        annotations: { summary: "Slow node: clients wait for its replies.", <<: *shared }

      # Condition: rediscluster_check_firing{check="fragmentation_high"} is 1 when all of these conditions are true for a node:
      # - Its mem_fragmentation_ratio is above limits.fragmentation_ratio (default 1.5).
      # - It wastes more memory than limits.fragmentation_bytes (default 100 MB).
      # - The wasted memory is more than limits.fragmentation_used_ratio (default 0.1) of its used memory.
      # A node with little data often has a ratio of 3 or more, and that is no problem.
      # Default limits: fragmentation_ratio 1.5, fragmentation_bytes 100MB, fragmentation_used_ratio 0.1.
      # Hold: 15m, unless checks.fragmentation_high.hold is set.
      # Metrics: rediscluster_node_memory_fragmentation_ratio, rediscluster_node_memory_fragmentation_bytes.
      - alert: RedisClusterFragmentationHigh
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="fragmentation_high"}
            or last_over_time(rediscluster_alert{check="fragmentation_high"}[40s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFragmentationHigh"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="fragmentation_high"}[25m])
              unless on (redis_cluster) rediscluster_alert{check="fragmentation_high"} == 0) == 1
        labels: { check: fragmentation_high }
        annotations: { summary: "High fragmentation: a node uses far more memory than its data needs.", <<: *shared }

      # Condition: rediscluster_check_firing{check="memory_swapping"} is 1 when the resident memory (RSS) of a node is less than
      # limits.swapping_ratio (default 0.9) of its used memory. The rest is in swap, or was allocated and never written.
      # A node that uses less than limits.swapping_used_bytes (default 1 GB) is not reported.
      # Default limits: swapping_ratio 0.9, swapping_used_bytes 1GB.
      # Hold: 5m, unless checks.memory_swapping.hold is set.
      # Metrics: rediscluster_node_memory_rss_bytes, rediscluster_node_memory_used_bytes.
      - alert: RedisClusterMemorySwapping
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="memory_swapping"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterMemorySwapping"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="memory_swapping"}[10m])) == 1
        labels: { check: memory_swapping }
        annotations: { summary: "Memory not resident: a node may be swapping, so that commands wait for the disk.", <<: *shared }

      # Condition: rediscluster_check_firing{check="eviction_pressure"} is 1 when a primary evicts keys, and the hit rate of its
      # shard has fallen by at least 5 percentage points. The hit rate is the share of reads that find their key, on the primary and
      # on its replicas. A fall of less than 10 points counts only if it causes a quarter more misses.
      # In a mass eviction, a primary evicts a quarter of its keys within two minutes. The finding then stays until the hit rate is
      # back, even if the evictions end. After a week, the lower hit rate counts as usual.
      # Default limits: none to configure.
      # Hold: 15m, unless checks.eviction_pressure.hold is set.
      # Metrics: rediscluster_node_keys_evicted_total, rediscluster_node_keyspace_misses_total.
      - alert: RedisClusterEvictionPressure
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="eviction_pressure"}
            or last_over_time(rediscluster_alert{check="eviction_pressure"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterEvictionPressure"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="eviction_pressure"}[25m])
              or ALERTS{alertname="RedisClusterEvictionPressure"} and on (redis_cluster) ALERTS{check=~"memory_exhaustion"})
              unless on (redis_cluster) rediscluster_alert{check="eviction_pressure"} == 0) == 1
        labels: { check: eviction_pressure }
        annotations: { summary: "Eviction pressure: a node evicts keys that clients still need.", <<: *shared }

      # Condition: rediscluster_check_firing{check="migration_stalled"} is 1 when a migration of slots from one primary (the source)
      # to another primary (the target) makes no progress or has failed. A slot is open while a node marks it as migrating or
      # importing. By default, slots must be open for 15 minutes, and no key may have moved for 5 minutes. One minute is enough if
      # requests get TRYAGAIN. A slot that is open on only one of the two nodes is reported without that wait.
      # Default limits: migration_stalled_seconds 15m, migration_idle_seconds 5m, migration_silent_seconds 1m,
      # migration_failed_seconds 1h.
      # Hold: 0s, unless checks.migration_stalled.hold is set.
      # Metrics: rediscluster_slots_open, rediscluster_migration_keys_remaining.
      - alert: RedisClusterMigrationStalled
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="migration_stalled"}
            or last_over_time(rediscluster_alert{check="migration_stalled"}[40s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterMigrationStalled"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="migration_stalled"}[10m])
              unless on (redis_cluster) rediscluster_alert{check="migration_stalled"} == 0) == 1
        labels: { check: migration_stalled }
        annotations: { summary: "Slot migration stalled or failed: clients may not find keys of slots that were left open.", <<: *shared }
  - name: redis-cluster-p2-part2
    interval: 20s
    rules:

      # Condition: rediscluster_check_firing{check="migration_unsafe"} is 1 when slots are being migrated to a primary (the target),
      # and one of these conditions is true:
      # - The target already uses more than limits.migration_target_memory_ratio (default 0.8) of its memory.
      # - The data that is still to come needs more than limits.migration_incoming_ratio (default 0.25) of the free memory of the
      #   target.
      # In a cache, a target with an allkeys-* policy is not reported, because it evicts keys to make room.
      # Default limits: migration_target_memory_ratio 0.8, migration_incoming_ratio 0.25.
      # Hold: 5m, unless checks.migration_unsafe.hold is set.
      # Metrics: rediscluster_node_memory_used_bytes, rediscluster_node_memory_limit_bytes.
      - alert: RedisClusterMigrationUnsafe
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="migration_unsafe"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterMigrationUnsafe"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="migration_unsafe"}[10m])) == 1
        labels: { check: migration_unsafe }
        annotations: { summary: "Unsafe slot migration: the target node may run out of memory.", <<: *shared }

      # Condition: rediscluster_check_firing{check="orphaned_keys"} is 1. A primary has orphaned keys: keys in slots that it neither
      # owns nor imports. Usually an interrupted slot migration has left them behind. Before Redis 7.2, a replica also keeps the
      # keys of slots that its primary has lost. It is reported until these keys are restored.
      # The exporter counts the keys once per poll.sweep_interval (default 5 minutes). It must find orphaned keys
      # limits.orphaned_keys_confirmations (default 2) times in a row. It counts only the keys of the first database. If a node has
      # keys in other databases (Valkey 9), the result of this check is unknown.
      # Default limits: orphaned_keys_confirmations 2.
      # Hold: 30m, unless checks.orphaned_keys.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterOrphanedKeys
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="orphaned_keys"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterOrphanedKeys"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="orphaned_keys"}[40m])) == 1
        labels: { check: orphaned_keys }
        annotations: { summary: "Orphaned keys: a node holds keys of slots that it does not own. Clients cannot read them.", <<: *shared }

      # Condition: rediscluster_check_firing{check="redirect_storm"} is 1. A node sends more MOVED and ASK replies per second than
      # limits.redirects_per_second (default 100). Redirects do not count just after the node's own shard has failed over or lost
      # slots. Neither do the ASK replies of a running migration. If clients do not follow the redirects, requests_failing reports
      # that.
      # Default limits: redirects_per_second 100.
      # Hold: 5m, unless checks.redirect_storm.hold is set.
      # Metrics: rediscluster_node_errors_total.
      - alert: RedisClusterRedirectStorm
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="redirect_storm"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterRedirectStorm"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="redirect_storm"}[10m])) == 1
        labels: { check: redirect_storm }
        annotations: { summary: "Redirect storm: clients send many commands to the wrong node and need a second round trip.", <<: *shared }

      # Condition: rediscluster_check_firing{check="persistence_failing"} is 1. The last AOF write, AOF rewrite or RDB save of a
      # node has failed. If the setting save is empty, the node saves only on request, and a failed RDB save is reported for one
      # day.
      # The check also fires when a save or an AOF rewrite has run for limits.save_duration_seconds (default 20 minutes), and four
      # times as long as usual.
      # Default limits: save_duration_seconds 20m.
      # Hold: 5m, unless checks.persistence_failing.hold is set.
      # Metrics: rediscluster_node_rdb_last_save_ok, rediscluster_node_aof_last_write_ok.
      - alert: RedisClusterPersistenceFailing
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="persistence_failing"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterPersistenceFailing"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="persistence_failing"}[10m])) == 1
        labels: { check: persistence_failing }
        annotations: { summary: "Persistence failing: a node cannot save its data and would lose it in a restart.", <<: *shared }

      # Condition: rediscluster_check_firing{check="clients_near_limit"} is 1 in two cases:
      # - The connections of a node use more than limits.clients_ratio (default 0.8) of its maxclients. Clients, replicas and the
      #   links of the cluster bus all count.
      # - The node has rejected connections.
      # The default hold ends early if the connections will reach the limit within two minutes.
      # When a primary is at its limit and rejects applications, the more urgent alert connections_refused fires.
      # Default limits: clients_ratio 0.8.
      # Hold: 5m, unless checks.clients_near_limit.hold is set.
      # Metrics: rediscluster_node_clients_connected, rediscluster_node_clients_max.
      - alert: RedisClusterClientsNearLimit
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="clients_near_limit"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterClientsNearLimit"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="clients_near_limit"}[10m])) == 1
        labels: { check: clients_near_limit }
        annotations: { summary: "Connection limit almost reached: a node will soon reject new clients.", <<: *shared }

      # Condition: Each link of the cluster bus has a send buffer. The server setting cluster-link-sendbuf-limit can limit it (from
      # 7.0 on), and by default does not. rediscluster_check_firing{check="bus_links_saturated"} is 1 in these cases:
      # - The node closes links because their buffers exceed the limit.
      # - Its pings to a working node have been late for 20 seconds, while it sends other messages.
      # - A send buffer is fuller than limits.bus_link_buffer_ratio (default 0.8) of the limit.
      # - Its send buffers have grown for 30 seconds.
      # Messages that wait for a frozen or failed node do not count.
      # Default limits: bus_link_buffer_ratio 0.8.
      # Hold: 5m, unless checks.bus_links_saturated.hold is set.
      # Metrics: rediscluster_node_bus_send_buffer_used_max_bytes.
      - alert: RedisClusterBusLinksSaturated
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="bus_links_saturated"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterBusLinksSaturated"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="bus_links_saturated"}[10m])) == 1
        labels: { check: bus_links_saturated }
        annotations: { summary: "Cluster bus saturated: messages between nodes wait in send buffers, or get lost.", <<: *shared }

      # Condition: rediscluster_check_firing{check="config_drift"} is 1 when nodes have different values for a setting that affects
      # failover, memory, replication or persistence. It is also 1 when an emergency value has stayed after its outage. That is a
      # value which the steps of another alert have asked for, such as cluster-require-full-coverage no.
      # Settings that often differ on purpose are not compared, such as save and replica-priority. maxmemory is compared only within
      # a shard, and appendonly only among the nodes of one role.
      # Default limits: none to configure.
      # Hold: 10m, unless checks.config_drift.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterConfigDrift
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="config_drift"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterConfigDrift"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="config_drift"}[20m])) == 1
        labels: { check: config_drift }
        annotations: { summary: "Configuration drift: nodes differ in a safety setting, so a failover may change behaviour.", <<: *shared }

      # Condition: rediscluster_check_firing{check="view_incomplete"} is 1. rediscluster_check_unknown names the checks that have no
      # result because of this problem. Too few primaries reply, or the exporter cannot use the replies or log in. The first
      # sentence of the finding names the reason.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.view_incomplete.hold is set.
      # Metrics: rediscluster_nodes_reachable, rediscluster_node_ask_error.
      - alert: RedisClusterViewIncomplete
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="view_incomplete"}
            or last_over_time(rediscluster_alert{check="view_incomplete"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterViewIncomplete"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="view_incomplete"}[10m])
              or ALERTS{alertname="RedisClusterViewIncomplete"} and on (redis_cluster) ALERTS{check=~"quorum_lost|cluster_unreachable"})
              unless on (redis_cluster) rediscluster_alert{check="view_incomplete"} == 0) == 1
        labels: { check: view_incomplete }
        annotations: { summary: "Incomplete view: the exporter cannot query enough nodes, so problems may go unnoticed.", <<: *shared }

      # Condition: rediscluster_check_firing{check="seeds_disagree"} is 1. One of the addresses under seeds: in the exporter's
      # configuration leads to a different cluster than the cluster that the exporter monitors.
      # Default limits: none to configure.
      # Hold: 5m, unless checks.seeds_disagree.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterSeedsDisagree
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="seeds_disagree"}
            or last_over_time(rediscluster_alert{check="seeds_disagree"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterSeedsDisagree"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="seeds_disagree"}[10m])
              or ALERTS{alertname="RedisClusterSeedsDisagree"} and on (redis_cluster) ALERTS{check=~"cluster_unreachable"})
              unless on (redis_cluster) rediscluster_alert{check="seeds_disagree"} == 0) == 1
        labels: { check: seeds_disagree }
        annotations: { summary: "Seeds disagree: they lead to different clusters, so a restarted exporter may monitor the wrong one.", <<: *shared }

      # Condition: rediscluster_check_firing{check="cluster_not_formed"} is 1 when the nodes reply, but none of them owns a slot.
      # Either the cluster was never created, or all nodes have lost their nodes.conf.
      # If the exporter has seen this cluster with slots before, slots_uncovered fires instead.
      # Default limits: none to configure.
      # Hold: 5m, unless checks.cluster_not_formed.hold is set.
      # Metrics: rediscluster_node_slots_owned.
      - alert: RedisClusterClusterNotFormed
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="cluster_not_formed"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterClusterNotFormed"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="cluster_not_formed"}[10m])) == 1
        labels: { check: cluster_not_formed }
        annotations: { summary: "Cluster not formed: its nodes serve no slots.", <<: *shared }

      # Condition: rediscluster_check_firing{check="slots_interrupted"} is 1. The same slots have had five short gaps in the last
      # hour. A gap is a time in which no node serves the slots. The check also fires if three manual failovers in ten minutes have
      # paused writes and timed out. Or a shard has had five handovers in a row, each within three minutes of the one before. For
      # each restart in the shard, two handovers do not count.
      # Default limits: none to configure.
      # Hold: 0s, unless checks.slots_interrupted.hold is set.
      # Metrics: rediscluster_slots_unserved_seconds_total.
      - alert: RedisClusterSlotsInterrupted
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="slots_interrupted"}
            or last_over_time(rediscluster_alert{check="slots_interrupted"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterSlotsInterrupted"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="slots_interrupted"}[10m])
              or ALERTS{alertname="RedisClusterSlotsInterrupted"} and on (redis_cluster) ALERTS{check=~"slots_flapping|shard_overloaded"})
              unless on (redis_cluster) rediscluster_alert{check="slots_interrupted"} == 0) == 1
        labels: { check: slots_interrupted }
        annotations: { summary: "Interrupted slots: commands on the same slots have failed for some seconds, several times in an hour.", <<: *shared }

      # Condition: rediscluster_check_firing{check="hostname_unresolved"} is 1 when nodes redirect clients to host names that the
      # exporter cannot resolve. The alert fires only if the exporter could follow the redirects to these nodes before, or resolves
      # another name in the same domain.
      # Default limits: none to configure.
      # Hold: 2m, unless checks.hostname_unresolved.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterHostnameUnresolved
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="hostname_unresolved"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterHostnameUnresolved"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="hostname_unresolved"}[10m])) == 1
        labels: { check: hostname_unresolved }
        annotations: { summary: "Host name does not resolve: clients may be unable to follow redirects.", <<: *shared }

      # Condition: rediscluster_check_firing{check="clients_rejected"} is 1 when a node has done one of these things in the last
      # minute:
      # - It has closed connections because all clients together used more memory than maxmemory-clients. evicted_clients in INFO
      #   counts these connections.
      # - It has closed connections because a single client exceeded the limit of its output buffer or query buffer.
      # - It is a replica without a link to its primary, and has refused more than one command per second with MASTERDOWN.
      # Default limits: none to configure.
      # Hold: 5m, unless checks.clients_rejected.hold is set.
      # Metrics: rediscluster_node_clients_evicted_total, rediscluster_node_client_output_buffer_disconnections_total.
      - alert: RedisClusterClientsRejected
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="clients_rejected"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterClientsRejected"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="clients_rejected"}[10m])) == 1
        labels: { check: clients_rejected }
        annotations: { summary: "Clients rejected: a node closes their connections or refuses their reads.", <<: *shared }

      # Condition: rediscluster_check_firing{check="failover_traffic_missing"} is 1 when a shard gets far fewer commands after a
      # failover than before. rediscluster_failover_traffic_ratio is the present rate of commands divided by the earlier rate. The
      # alert fires while this ratio stays below limits.failover_traffic_ratio (default 0.7). After a handover, the old primary must
      # also still redirect clients, or have done so until it stopped. Otherwise a job may simply have ended.
      # The exporter must have seen at least 20 commands per second on the shard for two minutes before the failover. The alert ends
      # after an hour, unless the old primary still redirects clients.
      # Default limits: failover_traffic_ratio 0.7, failover_traffic_seconds 30s.
      # Hold: 3m, unless checks.failover_traffic_missing.hold is set.
      # Metrics: rediscluster_failover_traffic_ratio.
      - alert: RedisClusterFailoverTrafficMissing
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="failover_traffic_missing"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFailoverTrafficMissing"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="failover_traffic_missing"}[10m])) == 1
        labels: { check: failover_traffic_missing }
        annotations: { summary: "Traffic missing after a failover: clients do not use the new primary.", <<: *shared }

      # Condition: rediscluster_check_firing{check="full_within_hours"} is 1 when the memory or the connections of a node will reach
      # their limit within six hours. The alert also fires when a TLS certificate expires within six hours.
      # A forecast needs steady growth, 30 minutes of history, and half of the limit in use. With less than two days of history, it
      # looks at most 100 minutes ahead.
      # Default limits: none to configure.
      # Hold: 10m, unless checks.full_within_hours.hold is set.
      # Metrics: rediscluster_node_full_in_seconds.
      - alert: RedisClusterFullWithinHours
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="full_within_hours"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFullWithinHours"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="full_within_hours"}[20m])) == 1
        labels: { check: full_within_hours }
        annotations: { summary: "Limit reached within hours: a node will refuse writes or connections.", <<: *shared }

      # Condition: rediscluster_check_firing{check="requests_failing"} is 1. With the default limits, the alert has these possible
      # reasons:
      # - On one node, 5 % of the requests or 5 % of the scripts fail. rediscluster_node_requests_failed_total rises.
      # - On one node, 5 % of the requests, writes or scripts have failed within five minutes, for example in short refusals that
      #   keep returning.
      # - On one node, half of the calls of a command fail, and that command worked before.
      # - Applications that could log in before are refused.
      # - Clients do not follow the redirects of a node, or still use a node that was removed from the cluster.
      # - Fewer requests succeed than the minimum under expect in the configuration of the exporter.
      # The shares count only if a node has at least limits.errors_per_second (default 0.5). Errors of normal operation never count.
      # Errors that began before the exporter started cause client_errors instead.
      # Default limits: expect (not set), failed_requests_ratio 0.05, failed_command_ratio 0.5, errors_per_second 0.5,
      # ignored_error_codes [], ignored_error_commands [].
      # Hold: 2m, unless checks.requests_failing.hold is set.
      # Metrics: rediscluster_node_requests_failed_total, rediscluster_node_requests_total.
      - alert: RedisClusterRequestsFailing
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="requests_failing"}
            or last_over_time(rediscluster_alert{check="requests_failing"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterRequestsFailing"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="requests_failing"}[10m])
              or ALERTS{alertname="RedisClusterRequestsFailing"} and on (redis_cluster) ALERTS{check=~"commands_refused"})
              unless on (redis_cluster) rediscluster_alert{check="requests_failing"} == 0) == 1
        labels: { check: requests_failing }
        annotations: { summary: "Failing requests: applications get errors, or fewer requests succeed than expected.", <<: *shared }

      # Condition: rediscluster_check_firing{check="keys_flushed"} is 1 in two cases:
      # - FLUSHALL or FLUSHDB has removed most keys of a primary within the last limits.flush_recent_seconds (default 15 minutes).
      # - A shard has lost data, and its maxmemory-policy allows eviction. If the data is no cache, follow data_lost.
      # Keys that expire within ten minutes do not count. Neither do the keys of a cache. A cache has a maxmemory and an allkeys-*
      # policy, or a volatile-* policy that it needs because it is nearly full or evicts.
      # The exporter cannot see a flush that happened before it began to watch the cluster.
      # Default limits: flush_recent_seconds 15m.
      # Hold: 10s, unless checks.keys_flushed.hold is set.
      # Metrics: rediscluster_node_keys.
      - alert: RedisClusterKeysFlushed
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="keys_flushed"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterKeysFlushed"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="keys_flushed"}[10m])) == 1
        labels: { check: keys_flushed }
        annotations: { summary: "Keys flushed or lost: a flush has emptied a primary, or a shard that may be a cache has lost data.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_saturated"} is 1. The main thread of a node is busy almost all of the time:
      # rediscluster_node_busy_ratio is above limits.busy_ratio (default 0.9). The alert names the command or activity that takes
      # most of the time.
      # A thread that only waits for its disk counts only if the replies are slow, too.
      # Default limits: busy_ratio 0.9.
      # Hold: 5m, unless checks.node_saturated.hold is set.
      # Metrics: rediscluster_node_busy_ratio.
      - alert: RedisClusterNodeSaturated
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="node_saturated"}
            or last_over_time(rediscluster_alert{check="node_saturated"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeSaturated"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="node_saturated"}[10m])
              or ALERTS{alertname="RedisClusterNodeSaturated"} and on (redis_cluster) ALERTS{check=~"shard_overloaded"})
              unless on (redis_cluster) rediscluster_alert{check="node_saturated"} == 0) == 1
        labels: { check: node_saturated }
        annotations: { summary: "Saturated node: its main thread is almost always busy, so more load will make clients wait.", <<: *shared }
  - name: redis-cluster-p3-symptoms
    interval: 30s
    rules:

      # Condition: rediscluster_check_firing{check="fragmentation_elevated"} is 1 when the mem_fragmentation_ratio of a node is
      # above limits.fragmentation_elevated_ratio (default 1.3). The node must also waste more than limits.fragmentation_bytes
      # (default 100 MB), and more than limits.fragmentation_used_ratio (default 0.1) of its used memory.
      # This is an early warning for fragmentation_high.
      # Default limits: fragmentation_elevated_ratio 1.3, fragmentation_bytes 100MB, fragmentation_used_ratio 0.1.
      # Hold: 1h, unless checks.fragmentation_elevated.hold is set.
      # Metrics: rediscluster_node_memory_fragmentation_ratio, rediscluster_node_memory_fragmentation_bytes.
      - alert: RedisClusterFragmentationElevated
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="fragmentation_elevated"}
            or last_over_time(rediscluster_alert{check="fragmentation_elevated"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterFragmentationElevated"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="fragmentation_elevated"}[1h10m])
              or ALERTS{alertname="RedisClusterFragmentationElevated"} and on (redis_cluster) ALERTS{check=~"fragmentation_high"})
              unless on (redis_cluster) rediscluster_alert{check="fragmentation_elevated"} == 0) == 1
        labels: { check: fragmentation_elevated }
        annotations: { summary: "Elevated fragmentation: a node uses more memory than its data needs.", <<: *shared }

      # Condition: rediscluster_check_firing{check="migration_slow"} is 1 when the same slots have been open for longer than
      # limits.migration_slow_seconds (default 5 minutes). A slot is open while it is being migrated from one primary (the source)
      # to another primary (the target).
      # The check also fires when no key of an open slot has moved for 75 seconds, as after an interrupted
      # redis-cli --cluster reshard.
      # Default limits: migration_idle_seconds 5m, migration_slow_seconds 5m.
      # Hold: 0s, unless checks.migration_slow.hold is set.
      # Metrics: rediscluster_migration_oldest_start_timestamp_seconds.
      - alert: RedisClusterMigrationSlow
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="migration_slow"}
            or last_over_time(rediscluster_alert{check="migration_slow"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterMigrationSlow"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="migration_slow"}[10m])
              or ALERTS{alertname="RedisClusterMigrationSlow"} and on (redis_cluster) ALERTS{check=~"migration_stalled"})
              unless on (redis_cluster) rediscluster_alert{check="migration_slow"} == 0) == 1
        labels: { check: migration_slow }
        annotations: { summary: "Slow slot migration: slots have been open for too long, or their keys have stopped moving.", <<: *shared }

      # Condition: A ghost is an entry in CLUSTER NODES for a node that no longer exists.
      # rediscluster_check_firing{check="ghost_nodes"} is 1 for these entries:
      # - an entry without an address (noaddr), or with an address at which another node replies
      # - a failed primary without slots
      # - a failed replica in whose place another replica has joined
      # - a failed node that most other nodes have already forgotten
      # - a handshake that never completes
      # Default limits: failover_recent_seconds 15m.
      # Hold: 1h, unless checks.ghost_nodes.hold is set.
      # Metrics: rediscluster_node_known_nodes.
      - alert: RedisClusterGhostNodes
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="ghost_nodes"}
            or last_over_time(rediscluster_alert{check="ghost_nodes"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterGhostNodes"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="ghost_nodes"}[1h10m])
              or ALERTS{alertname="RedisClusterGhostNodes"} and on (redis_cluster) ALERTS{check=~"slots_uncovered|address_lost|node_failed"})
              unless on (redis_cluster) rediscluster_alert{check="ghost_nodes"} == 0) == 1
        labels: { check: ghost_nodes }
        annotations: { summary: "Ghost nodes: removed nodes are still in the node tables and may return with old data.", <<: *shared }

      # Condition: rediscluster_check_firing{check="node_stalled"} is 1. A node had a stall: it served no client for longer than
      # limits.node_response_seconds (default 1 s). A stall is reported for limits.stall_recent_seconds (default 15 minutes). The
      # alert names the cause. node_slow reports repeated stalls, also shorter ones.
      # Default limits: node_response_seconds 1s, stall_recent_seconds 15m.
      # Hold: 0s, unless checks.node_stalled.hold is set.
      # Metrics: rediscluster_node_response_seconds, rediscluster_node_stalls_total.
      - alert: RedisClusterNodeStalled
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (rediscluster_alert{check="node_stalled"}
            or last_over_time(rediscluster_alert{check="node_stalled"}[40s])
            or on (redis_cluster,redis_shard,redis_node) (ALERTS{alertname="RedisClusterNodeStalled"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="node_stalled"}[10m])
              or ALERTS{alertname="RedisClusterNodeStalled"} and on (redis_cluster) ALERTS{check=~"slots_flapping|shard_overloaded"})
              unless on (redis_cluster) rediscluster_alert{check="node_stalled"} == 0) == 1
        labels: { check: node_stalled }
        annotations: { summary: "Stall: a node was blocked for seconds, and all its clients had to wait.", <<: *shared }
  - name: redis-cluster-p3
    interval: 1m
    rules:

      # Condition: rediscluster_check_firing{check="gossip_rate_high"} is 1 when a node sends far more messages over the cluster bus
      # than the number of nodes and cluster-node-timeout explain. It is also 1 when a node sends more than
      # limits.publish_bytes_per_second (default 10 MB) for PUBLISH. Before Valkey 9.1, and on Redis, these bytes are an estimate.
      # Far more is limits.gossip_factor (default 3) times the expected rate. Above limits.gossip_messages_per_second (default 500),
      # any rate above the expected one counts. A node is not reported while it takes part in a reshard.
      # Default limits: gossip_factor 3, gossip_messages_per_second 500, gossip_messages_critical_per_second 1000,
      # publish_bytes_per_second 10MB.
      # Hold: 30m, unless checks.gossip_rate_high.hold is set.
      # Metrics: rediscluster_node_bus_messages_sent_total, rediscluster_bus_messages_expected_per_second.
      - alert: RedisClusterGossipRateHigh
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="gossip_rate_high"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterGossipRateHigh"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="gossip_rate_high"}[40m])) == 1
        labels: { check: gossip_rate_high }
        annotations: { summary: "High gossip rate: a node sends more cluster bus messages than a stable cluster needs.", <<: *shared }

      # Condition: rediscluster_check_firing{check="slots_imbalanced"} is 1. One primary owns more slots than the mean of all
      # primaries, by more than limits.slots_imbalance_ratio. The default is 0.2, which means 20 % above the mean. If the imbalance
      # is intended, raise that limit in the configuration of the exporter.
      # The check is clear while a slot is migrating, and for 30 seconds after slots have moved.
      # Default limits: slots_imbalance_ratio 0.2.
      # Hold: 6h, unless checks.slots_imbalanced.hold is set.
      # Metrics: rediscluster_node_slots_owned.
      - alert: RedisClusterSlotsImbalanced
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="slots_imbalanced"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterSlotsImbalanced"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="slots_imbalanced"}[10m])) == 1
        labels: { check: slots_imbalanced }
        annotations: { summary: "Unbalanced slots: one primary owns many more slots than the others.", <<: *shared }

      # Condition: rediscluster_check_firing{check="load_imbalanced"} is 1 when one primary has more memory, keys or commands than
      # the average of all primaries, by more than limits.load_imbalance_ratio. The default is 0.2, which means 20 % above the
      # average.
      # A small or idle cluster is not reported. Each load counts only if its average is at least 100 MB of data, 100,000 keys, or
      # 1000 requests of applications per second.
      # If the servers have cluster-slot-stats-enabled, hottest_slots in the finding lists the slots with the most CPU time and
      # network traffic. While no load is measured, it lists the slots with the most keys.
      # Default limits: load_imbalance_ratio 0.2.
      # Hold: 6h, unless checks.load_imbalanced.hold is set.
      # Metrics: rediscluster_node_memory_used_bytes, rediscluster_node_keys, rediscluster_node_requests_total.
      - alert: RedisClusterLoadImbalanced
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="load_imbalanced"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterLoadImbalanced"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="load_imbalanced"}[10m])) == 1
        labels: { check: load_imbalanced }
        annotations: { summary: "Unbalanced load: one shard will reach its capacity before the others.", <<: *shared }

      # Condition: rediscluster_check_firing{check="config_risky"} is 1 when a server setting does not fit the load or the size of
      # this cluster. The finding names each setting, and why its value is risky.
      # maxmemory 0
      #     is reported if: The nodes of a host use more than half of its memory. Or a node uses more than 1 GB, and
      #     limits.host_memory_bytes is not set.
      # maxmemory
      #     is reported if: It is above 95 % of the memory of the host or container. The kernel then kills the server before it
      #     reaches its limit.
      # repl-backlog-size
      #     is reported if: It holds less than limits.backlog_write_seconds (default 1 minute) of writes, and the hosts have memory
      #     for more.
      # client-output-buffer-limit
      #     is reported if: A replica would exceed it during a full sync, and the hosts have memory for more.
      # cluster-node-timeout
      #     is reported if: It is below 2 s or above 60 s.
      # min-replicas-to-write
      #     is reported if: The loss of one replica would stop all writes of a primary.
      # repl-diskless-sync-delay
      #     is reported if: It holds back full syncs for five minutes or more.
      # Default limits: backlog_write_seconds 1m, ignored_risky_settings [].
      # Hold: 10m, unless checks.config_risky.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterConfigRisky
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="config_risky"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterConfigRisky"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="config_risky"}[20m])) == 1
        labels: { check: config_risky }
        annotations: { summary: "Risky settings: a failure will cost more time or data than necessary.", <<: *shared }

      # Condition: rediscluster_check_firing{check="nodes_differ"} is 1. One of the following is not the same on all nodes.
      # - The number of function libraries and the number of functions on the primaries. The code of the functions is not compared.
      # - The names and versions of modules.
      # - The settings notify-keyspace-events, timeout, tcp-keepalive, lua-time-limit, proto-max-bulk-len, client-query-buffer-limit
      #   and cluster-allow-pubsubshard-when-down. Within a shard, maxclients and maxmemory-clients are compared, too.
      # - The names of users, if the exporter's user has the optional permission +acl|users. Passwords and permissions are not
      #   compared.
      # Default limits: none to configure.
      # Hold: 15m, unless checks.nodes_differ.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterNodesDiffer
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="nodes_differ"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterNodesDiffer"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="nodes_differ"}[25m])) == 1
        labels: { check: nodes_differ }
        annotations: { summary: "Nodes differ in functions, modules, users or client settings: requests may fail after a failover.", <<: *shared }

      # Condition: rediscluster_check_firing{check="failure_domain_risk"} is 1 when one host or one availability zone contains:
      # - a primary and all its replicas, or
      # - at least half of the primaries that own slots. Without these primaries, no majority (quorum) is left to vote for a
      #   failover.
      # A host is the address that a node announces. An address behind NAT does not count, and neither does a cluster that is all on
      # loopback. Only Valkey reports zones, and the nodes must be in at least two.
      # Default limits: none to configure.
      # Hold: 1h, unless checks.failure_domain_risk.hold is set.
      # Metrics: rediscluster_shard_domain_failures_survived.
      - alert: RedisClusterFailureDomainRisk
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="failure_domain_risk"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFailureDomainRisk"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="failure_domain_risk"}[1h10m])) == 1
        labels: { check: failure_domain_risk }
        annotations: { summary: "Single point of failure: losing one host or zone would uncover slots or lose the quorum.", <<: *shared }

      # Condition: rediscluster_check_firing{check="too_few_primaries"} is 1. Fewer primaries own slots than limits.voting_primaries
      # (default 3). Only primaries that own slots vote on a failover. If the small number is intended, lower that limit in the
      # configuration of the exporter.
      # Default limits: voting_primaries 3.
      # Hold: 1h, unless checks.too_few_primaries.hold is set.
      # Metrics: rediscluster_voting_primaries.
      - alert: RedisClusterTooFewPrimaries
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="too_few_primaries"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterTooFewPrimaries"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="too_few_primaries"}[1h10m])) == 1
        labels: { check: too_few_primaries }
        annotations: { summary: "Too few voting primaries: if one fails, there may be no majority for a failover.", <<: *shared }

      # Condition: rediscluster_check_firing{check="lua_memory_high"} is 1 when the Lua scripts and functions of a node use more
      # memory than limits.lua_memory_bytes (default 5 MB).
      # Default limits: lua_memory_bytes 5MB.
      # Hold: 15m, unless checks.lua_memory_high.hold is set.
      # Metrics: rediscluster_node_memory_script_engines_bytes, rediscluster_node_memory_scripts_bytes.
      - alert: RedisClusterLuaMemoryHigh
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="lua_memory_high"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterLuaMemoryHigh"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="lua_memory_high"}[25m])) == 1
        labels: { check: lua_memory_high }
        annotations: { summary: "High script memory: Lua scripts use memory that eviction cannot free.", <<: *shared }

      # Condition: rediscluster_check_firing{check="big_keys"} is 1 when a primary has keys of about limits.big_key_bytes (default
      # 10 MB) or more.
      # The check needs Redis 8. It sees other types than strings only if the server has key-memory-histograms on.
      # Default limits: big_key_bytes 10MB.
      # Hold: 1h, unless checks.big_keys.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterBigKeys
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="big_keys"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterBigKeys"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="big_keys"}[1h10m])) == 1
        labels: { check: big_keys }
        annotations: { summary: "Big keys: a node blocks while such a key is migrated or deleted.", <<: *shared }

      # Condition: rediscluster_check_firing{check="versions_mixed"} is 1. The nodes run different server versions, or some nodes
      # run Redis and others run Valkey.
      # Default limits: none to configure.
      # Hold: 24h, unless checks.versions_mixed.hold is set.
      # Metrics: rediscluster_node_info.
      - alert: RedisClusterVersionsMixed
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="versions_mixed"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterVersionsMixed"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="versions_mixed"}[10m])) == 1
        labels: { check: versions_mixed }
        annotations: { summary: "Mixed versions: some commands work on some shards only, and a failover may break replication.", <<: *shared }

      # Condition: rediscluster_check_firing{check="failover_happened"} is 1 when the exporter has observed a failover within the
      # last limits.failover_recent_seconds (default 15 minutes).
      # The finding shows under uncovered for how long, at most, the slots had no working primary.
      # A handover is a planned failover with CLUSTER FAILOVER. If the exporter can confirm a handover, the alert has the label
      # planned="true" and notifies nobody. There is no alert either if another alert has reported the failure of the old primary.
      # Default limits: failover_recent_seconds 15m.
      # Hold: 0s, unless checks.failover_happened.hold is set.
      # Metrics: rediscluster_failovers_total.
      - alert: RedisClusterFailoverHappened
        # First without planned work, then with it: the alert has the label planned only if no exporter reports anything else.
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="failover_happened"}[64s])
              unless ignoring (redis_owner, redis_environment) last_over_time(rediscluster_alert_planned{check="failover_happened"}[64s]) == 1
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFailoverHappened",planned=""} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="failover_happened"}[10m])) == 1
          or ignoring (planned) label_replace(
            max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="failover_happened"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFailoverHappened"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="failover_happened"}[10m])) == 1,
            "planned", "true", "check", ".*")
        labels: { check: failover_happened }
        annotations: { summary: "Failover: a replica took over the slots of its primary.", <<: *shared }

      # Condition: rediscluster_check_firing{check="clock_skew"} is 1 when the clocks of two nodes differ by more than
      # limits.clock_skew_seconds (default 1 s), or when all clocks were set back. If they only differ from the clock of the
      # exporter, the note exporter_clock_differs appears.
      # Default limits: clock_skew_seconds 1s.
      # Hold: 10m, unless checks.clock_skew.hold is set.
      # Metrics: rediscluster_node_clock_offset_seconds.
      - alert: RedisClusterClockSkew
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="clock_skew"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterClockSkew"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="clock_skew"}[20m])) == 1
        labels: { check: clock_skew }
        annotations: { summary: "Clock skew: keys may expire early or late after a failover.", <<: *shared }

      # Condition: rediscluster_check_firing{check="cert_expiring"} is 1 when the TLS certificate of a node or of the exporter
      # expires within limits.certificate_remaining_seconds (default 14 days), or has expired.
      # The exporter reads the expiry date again once per poll.slow_interval.
      # Default limits: certificate_remaining_seconds 14d.
      # Hold: 1h, unless checks.cert_expiring.hold is set.
      # Metrics: rediscluster_finding. Only the status page has the values.
      - alert: RedisClusterCertExpiring
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="cert_expiring"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterCertExpiring"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="cert_expiring"}[1h10m])) == 1
        labels: { check: cert_expiring }
        annotations: { summary: "Certificate expiring: new TLS connections will fail.", <<: *shared }

      # Condition: rediscluster_check_firing{check="nodes_misplaced"} is 1. The alert has three possible reasons:
      # - A primary owns no slots.
      # - One shard has at least two replicas more than another shard.
      # - A node that was removed with CLUSTER FORGET has joined the cluster again within the last two hours.
      # Default limits: none to configure.
      # Hold: 1h, unless checks.nodes_misplaced.hold is set.
      # Metrics: rediscluster_node_slots_owned, rediscluster_node_connected_replicas.
      - alert: RedisClusterNodesMisplaced
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="nodes_misplaced"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterNodesMisplaced"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="nodes_misplaced"}[1h10m])) == 1
        labels: { check: nodes_misplaced }
        annotations: { summary: "Misplaced nodes: a primary has no slots, replicas are spread unevenly, or a removed node is back.", <<: *shared }

      # Condition: rediscluster_check_firing{check="full_within_days"} is 1 when one of these resources will reach its limit in
      # about a week or less:
      # - the memory of a node or of its host
      # - the number of connections
      # - the CPU time of the main thread
      # - the replication backlog, or the output buffer that a replica needs during a full sync
      # The alert also fires when that output buffer is already too small for the next full sync.
      # A forecast for a week needs steady growth, three days of history, and half of the limit in use.
      # Default limits: none to configure.
      # Hold: 1h, unless checks.full_within_days.hold is set.
      # Metrics: rediscluster_node_full_in_seconds.
      - alert: RedisClusterFullWithinDays
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="full_within_days"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterFullWithinDays"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="full_within_days"}[1h10m])) == 1
        labels: { check: full_within_days }
        annotations: { summary: "Limit reached within days: memory, connections, CPU time or a replication buffer will not suffice.", <<: *shared }

      # Condition: rediscluster_check_firing{check="client_errors"} is 1 when a node keeps replying with errors, but applications do
      # not seem to be affected. For example, the command has always failed about as often, or a forgotten client logs in with an
      # old password.
      # A node with fewer errors than limits.errors_per_second (default 0.5) is not reported.
      # Default limits: errors_per_second 0.5, ignored_error_codes [], ignored_error_commands [].
      # Hold: 30m, unless checks.client_errors.hold is set.
      # Metrics: rediscluster_node_request_errors_total.
      - alert: RedisClusterClientErrors
        expr: |
          max by (redis_cluster,redis_owner,redis_environment,redis_shard,redis_node,check,priority,severity) (last_over_time(rediscluster_alert{check="client_errors"}[64s])
            or on (redis_cluster,redis_shard,redis_node) ALERTS{alertname="RedisClusterClientErrors"} and on (redis_cluster,redis_shard,redis_node) last_over_time(rediscluster_alert{check="client_errors"}[40m])) == 1
        labels: { check: client_errors }
        annotations: { summary: "Client errors: some client keeps sending requests or logins that fail.", <<: *shared }
