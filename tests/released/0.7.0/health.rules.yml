# One alert for each check; `make docs` generates this file. Thresholds, priorities and disabled checks are set in the
# configuration of the exporter, which decides when an alert is due:
#
#   rediscluster_alert   1: the problem has lasted for the hold of its check.   0: it is over, or there is none.
#                        Absent: the hold is running, or the result is unknown.
#
# All rules but RedisClusterClusterUnreachable are made of the same parts. An alert fires
#   1. if it is due for any exporter of the cluster, even if a scrape has just failed,
#   2. or if it was due when an exporter last decided, so that it survives restarts and longer gaps,
#   3. unless the newest decision about the cluster is that all is well,
#   4. and unless it is now due only for another owner or environment, as after a restart with a new configuration.
#
# The first alert defines the annotations that all share. The description is the exporter's own text, with the steps to take.
# Links lead to the address that Prometheus scrapes, or to the label `exporter_url` of the target.
groups:
  - name: redis-cluster-p1
    interval: 15s
    rules:
      - alert: RedisClusterSlotsUncovered
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="slots_uncovered"}[40s])
            or last_over_time(rediscluster_alert{check="slots_uncovered"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="slots_uncovered"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="slots_uncovered"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="slots_uncovered"}[10m]))) == 1
        labels: { check: slots_uncovered }
        annotations:
          summary: "Uncovered slots: no live node serves them, and commands on their keys fail."
          <<: &shared
            description: >-
              {{ $labels.redis_cluster }}
              {{- with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
              $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}:
              {{ print (first . | label `text`) (first . | label `more_steps`) | reReplaceAll ` The status page has the remaining steps. ` ` ` }}
              {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
              First: open the status page of the exporter, which has the steps for this case.{{ end }}
            runbook_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])`
              $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/{{ $labels.check }}
            status_url: >-
              {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])`
              $labels.redis_cluster $labels.check) }}
              {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
              {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}
      - alert: RedisClusterSplitBrain
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="split_brain"}[40s])
            or last_over_time(rediscluster_alert{check="split_brain"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="split_brain"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="split_brain"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="split_brain"}[10m]))) == 1
        labels: { check: split_brain }
        annotations: { summary: "Split brain: two primaries claim the same slots, and the writes to one will be lost.", <<: *shared }
      - alert: RedisClusterQuorumLost
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="quorum_lost"}[40s])
            or last_over_time(rediscluster_alert{check="quorum_lost"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="quorum_lost"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="quorum_lost"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="quorum_lost"}[10m]))) == 1
        labels: { check: quorum_lost }
        annotations: { summary: "Quorum lost: too few voting primaries reach each other, so no failover can happen.", <<: *shared }
      - alert: RedisClusterFailoverStalled
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="failover_stalled"}[40s])
            or last_over_time(rediscluster_alert{check="failover_stalled"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failover_stalled"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failover_stalled"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failover_stalled"}[10m]))) == 1
        labels: { check: failover_stalled }
        annotations: { summary: "Failover stalled: a primary has failed, and no replica took over its slots.", <<: *shared }
      - alert: RedisClusterCommandsRefused
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="commands_refused"}[40s])
            or last_over_time(rediscluster_alert{check="commands_refused"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="commands_refused"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="commands_refused"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="commands_refused"}[10m]))) == 1
        labels: { check: commands_refused }
        annotations: { summary: "Commands refused: a node refuses writes or all commands, or about half of its requests fail.", <<: *shared }
      - alert: RedisClusterMemoryExhaustion
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="memory_exhaustion"}[40s])
            or last_over_time(rediscluster_alert{check="memory_exhaustion"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="memory_exhaustion"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="memory_exhaustion"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="memory_exhaustion"}[10m]))) == 1
        labels: { check: memory_exhaustion }
        annotations: { summary: "Memory almost full: a node will soon refuse writes or be killed.", <<: *shared }
      - alert: RedisClusterClusterUnreachable
        # Not while another exporter reaches the cluster. Those before 0.3 report that only as rediscluster_up. A series that has
        # ended because its labels have changed does not count. The label together needs all exporters that have the gauge.
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, check, priority, severity) (
            last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m])
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="cluster_unreachable"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m])))
          * on (redis_cluster) group_left (together) (
            label_replace(min by (redis_cluster) (last_over_time(rediscluster_unreachable_together[90s])
              or on (redis_cluster) last_over_time(rediscluster_unreachable_together[10m])) == 1, "together", "true", "", "")
            or on (redis_cluster) group by (redis_cluster) (last_over_time(rediscluster_alert{check="cluster_unreachable"}[10m]))) == 1
          unless on (redis_cluster) (
            max without (redis_owner, redis_environment, priority, severity) (last_over_time(rediscluster_alert{check="cluster_unreachable"}[2m])) == 0
            or last_over_time(rediscluster_up[2m]) == 1 and on (instance) last_over_time(rediscluster_exporter_build_info{version=~"0[.][12][.].*"}[2m]))
        labels: { check: cluster_unreachable }
        annotations:
          summary: >-
            Cluster unreachable: no node replies to the exporter, and clients may be cut off, too.
            {{- if $labels.together }} Many clusters are unreachable at once: the exporter's own network may be the cause.{{ end }}
          description: >-
            {{ $labels.redis_cluster }}
            {{- with query (printf `rediscluster_alert_text{redis_cluster=%q,check=%q,redis_shard=%q,redis_node=%q}`
            $labels.redis_cluster $labels.check (or $labels.redis_shard ``) (or $labels.redis_node ``)) }}:
            {{- if $labels.together }} Many clusters are unreachable at once: the exporter's own network may be the cause.{{ end }}
            {{ print (first . | label `text`) (first . | label `more_steps`) | reReplaceAll ` The status page has the remaining steps. ` ` ` }}
            {{- else }}{{ with $labels.redis_shard }}, shard {{ . }}{{ end }}{{ with $labels.redis_node }}, node {{ . }}{{ end }}.
            First: open the status page of the exporter, which has the steps for this case.{{ end }}
          runbook_url: >-
            {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])`
            $labels.redis_cluster $labels.check) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/runbooks/{{ $labels.check }}
          status_url: >-
            {{ with query (printf `rediscluster_alert{redis_cluster=%[1]q,check=%[2]q} == 1 or last_over_time(rediscluster_up{redis_cluster=%[1]q}[10m])`
            $labels.redis_cluster $labels.check) }}
            {{- or (first . | label `exporter_url`) (first . | label `instance` | print `http://`) }}{{ end }}/clusters/
            {{- urlquery $labels.redis_cluster | reReplaceAll `[+]` `%20` }}
      - alert: RedisClusterClustersMerged
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="clusters_merged"}[40s])
            or last_over_time(rediscluster_alert{check="clusters_merged"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="clusters_merged"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="clusters_merged"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="clusters_merged"}[10m]))) == 1
        labels: { check: clusters_merged }
        annotations: { summary: "Clusters merged: two clusters share nodes and may overwrite each other's data.", <<: *shared }
      - alert: RedisClusterAddressLost
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="address_lost"}[40s])
            or last_over_time(rediscluster_alert{check="address_lost"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="address_lost"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="address_lost"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="address_lost"}[10m]))) == 1
        labels: { check: address_lost }
        annotations: { summary: "Address lost: nodes redirect clients to a wrong address for a live primary, so commands fail.", <<: *shared }
      - alert: RedisClusterConnectionsRefused
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="connections_refused"}[40s])
            or last_over_time(rediscluster_alert{check="connections_refused"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="connections_refused"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="connections_refused"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="connections_refused"}[10m]))) == 1
        labels: { check: connections_refused }
        annotations: { summary: "New clients refused: a primary takes no new connections, and serves only those that are open.", <<: *shared }
      - alert: RedisClusterDataLost
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="data_lost"}[40s])
            or last_over_time(rediscluster_alert{check="data_lost"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="data_lost"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="data_lost"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="data_lost"}[10m]))) == 1
        labels: { check: data_lost }
        annotations: { summary: "Data lost: a shard has lost most of its keys, or writes that it had confirmed to clients.", <<: *shared }
      - alert: RedisClusterSlotsFlapping
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="slots_flapping"}[40s])
            or last_over_time(rediscluster_alert{check="slots_flapping"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="slots_flapping"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="slots_flapping"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="slots_flapping"}[10m]))) == 1
        labels: { check: slots_flapping }
        annotations: { summary: "Flapping slots: commands on the same slots fail again and again, each time for seconds.", <<: *shared }
      - alert: RedisClusterShardOverloaded
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="shard_overloaded"}[40s])
            or last_over_time(rediscluster_alert{check="shard_overloaded"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="shard_overloaded"})[10m:15s]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="shard_overloaded"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="shard_overloaded"}[10m]))) == 1
        labels: { check: shard_overloaded }
        annotations: { summary: "Overloaded shard: its primary is almost always busy, and clients wait for replies.", <<: *shared }
  - name: redis-cluster-p2
    rules:
      - alert: RedisClusterReplicationLag
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="replication_lag"}[40s])
            or last_over_time(rediscluster_alert{check="replication_lag"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="replication_lag"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="replication_lag"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="replication_lag"}[10m]))) == 1
        labels: { check: replication_lag }
        annotations: { summary: "Replication lag: reads from a replica are stale, and a failover would lose writes.", <<: *shared }
      - alert: RedisClusterReplicationLagCritical
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="replication_lag_critical"}[40s])
            or last_over_time(rediscluster_alert{check="replication_lag_critical"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="replication_lag_critical"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="replication_lag_critical"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="replication_lag_critical"}[10m]))) == 1
        labels: { check: replication_lag_critical }
        annotations: { summary: "Critical replication lag: if the link breaks, a replica needs a full sync.", <<: *shared }
      - alert: RedisClusterReplicaLinkDown
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="replica_link_down"}[40s])
            or last_over_time(rediscluster_alert{check="replica_link_down"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="replica_link_down"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="replica_link_down"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="replica_link_down"}[10m]))) == 1
        labels: { check: replica_link_down }
        annotations: { summary: "Replication link down: a replica gets no new data from its primary.", <<: *shared }
      - alert: RedisClusterResyncLoop
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="resync_loop"}[40s])
            or last_over_time(rediscluster_alert{check="resync_loop"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="resync_loop"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="resync_loop"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="resync_loop"}[10m]))) == 1
        labels: { check: resync_loop }
        annotations: { summary: "Repeated full syncs: the replicas of a shard are rarely ready for a failover.", <<: *shared }
      - alert: RedisClusterReplicasMissing
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="replicas_missing"}[40s])
            or last_over_time(rediscluster_alert{check="replicas_missing"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="replicas_missing"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="replicas_missing"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="replicas_missing"}[10m]))) == 1
        labels: { check: replicas_missing }
        annotations: { summary: "Replicas missing: if the primary fails, its slots may go down and data may be lost.", <<: *shared }
      - alert: RedisClusterReplicaOrphaned
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="replica_orphaned"}[40s])
            or last_over_time(rediscluster_alert{check="replica_orphaned"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="replica_orphaned"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="replica_orphaned"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="replica_orphaned"}[10m]))) == 1
        labels: { check: replica_orphaned }
        annotations: { summary: "Orphaned replica: its primary is gone, failed or in another cluster, so it protects no slots.", <<: *shared }
      - alert: RedisClusterFailoverNotReady
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="failover_not_ready"}[40s])
            or last_over_time(rediscluster_alert{check="failover_not_ready"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failover_not_ready"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failover_not_ready"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failover_not_ready"}[10m]))) == 1
        labels: { check: failover_not_ready }
        annotations: { summary: "No failover candidate: if the primary of a shard fails now, its slots go down.", <<: *shared }
      - alert: RedisClusterNodesUnexpected
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="nodes_unexpected"}[40s])
            or last_over_time(rediscluster_alert{check="nodes_unexpected"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="nodes_unexpected"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="nodes_unexpected"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="nodes_unexpected"}[10m]))) == 1
        labels: { check: nodes_unexpected }
        annotations: { summary: "Unexpected cluster size: nodes are missing, or unknown nodes have joined.", <<: *shared }
      - alert: RedisClusterNodeFailed
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_failed"}[40s])
            or last_over_time(rediscluster_alert{check="node_failed"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_failed"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_failed"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_failed"}[10m]))) == 1
        labels: { check: node_failed }
        annotations: { summary: "Failed node: a majority flags it as FAIL, and its shard has lost redundancy.", <<: *shared }
      - alert: RedisClusterNodeUnreachable
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_unreachable"}[40s])
            or last_over_time(rediscluster_alert{check="node_unreachable"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_unreachable"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_unreachable"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_unreachable"}[10m]))) == 1
        labels: { check: node_unreachable }
        annotations: { summary: "Unreachable node: the exporter gets no reply or no new connection, but no majority flags it as FAIL.", <<: *shared }
      - alert: RedisClusterNodeSuspected
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_suspected"}[40s])
            or last_over_time(rediscluster_alert{check="node_suspected"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_suspected"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_suspected"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_suspected"}[10m]))) == 1
        labels: { check: node_suspected }
        annotations: { summary: "Node cut off from peers: it replies to the exporter, but the cluster may fail it over.", <<: *shared }
      - alert: RedisClusterPartitioned
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="partitioned"}[40s])
            or last_over_time(rediscluster_alert{check="partitioned"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="partitioned"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="partitioned"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="partitioned"}[10m]))) == 1
        labels: { check: partitioned }
        annotations: { summary: "Network partition: groups of nodes cannot reach each other, and writes may be lost.", <<: *shared }
      - alert: RedisClusterSlotMapsDisagree
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="slot_maps_disagree"}[40s])
            or last_over_time(rediscluster_alert{check="slot_maps_disagree"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="slot_maps_disagree"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="slot_maps_disagree"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="slot_maps_disagree"}[10m]))) == 1
        labels: { check: slot_maps_disagree }
        annotations: { summary: "Different slot maps: some nodes redirect clients to the wrong owner.", <<: *shared }
      - alert: RedisClusterMembershipDisagrees
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="membership_disagrees"}[40s])
            or last_over_time(rediscluster_alert{check="membership_disagrees"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="membership_disagrees"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="membership_disagrees"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="membership_disagrees"}[10m]))) == 1
        labels: { check: membership_disagrees }
        annotations: { summary: "Membership differs: reachable nodes do not know the same set of nodes.", <<: *shared }
      - alert: RedisClusterEpochCollision
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="epoch_collision"}[40s])
            or last_over_time(rediscluster_alert{check="epoch_collision"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="epoch_collision"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="epoch_collision"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="epoch_collision"}[10m]))) == 1
        labels: { check: epoch_collision }
        annotations: { summary: "Epoch collision: two primaries have the same epoch, so neither wins if both claim a slot.", <<: *shared }
      - alert: RedisClusterNodeSlow
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_slow"}[40s])
            or last_over_time(rediscluster_alert{check="node_slow"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_slow"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_slow"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_slow"}[10m]))) == 1
        labels: { check: node_slow }
        annotations: { summary: "Slow node: clients wait for its replies.", <<: *shared }
      - alert: RedisClusterFragmentationHigh
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="fragmentation_high"}[40s])
            or last_over_time(rediscluster_alert{check="fragmentation_high"}[25m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="fragmentation_high"})[25m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="fragmentation_high"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="fragmentation_high"}[25m]))) == 1
        labels: { check: fragmentation_high }
        annotations: { summary: "High fragmentation: a node uses far more memory than its data needs.", <<: *shared }
      - alert: RedisClusterMemorySwapping
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="memory_swapping"}[40s])
            or last_over_time(rediscluster_alert{check="memory_swapping"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="memory_swapping"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="memory_swapping"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="memory_swapping"}[10m]))) == 1
        labels: { check: memory_swapping }
        annotations: { summary: "Memory swapped out: commands on a node wait for the disk.", <<: *shared }
      - alert: RedisClusterEvictionPressure
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="eviction_pressure"}[40s])
            or last_over_time(rediscluster_alert{check="eviction_pressure"}[25m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="eviction_pressure"})[25m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="eviction_pressure"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="eviction_pressure"}[25m]))) == 1
        labels: { check: eviction_pressure }
        annotations: { summary: "Eviction pressure: a node evicts keys that clients still need.", <<: *shared }
      - alert: RedisClusterMigrationStalled
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="migration_stalled"}[40s])
            or last_over_time(rediscluster_alert{check="migration_stalled"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="migration_stalled"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="migration_stalled"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="migration_stalled"}[10m]))) == 1
        labels: { check: migration_stalled }
        annotations: { summary: "Slot migration stalled or failed: clients may not find keys of slots that were left open.", <<: *shared }
  - name: redis-cluster-p2-part2
    rules:
      - alert: RedisClusterMigrationUnsafe
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="migration_unsafe"}[40s])
            or last_over_time(rediscluster_alert{check="migration_unsafe"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="migration_unsafe"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="migration_unsafe"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="migration_unsafe"}[10m]))) == 1
        labels: { check: migration_unsafe }
        annotations: { summary: "Unsafe slot migration: the target node may run out of memory.", <<: *shared }
      - alert: RedisClusterOrphanedKeys
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="orphaned_keys"}[40s])
            or last_over_time(rediscluster_alert{check="orphaned_keys"}[40m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="orphaned_keys"})[40m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="orphaned_keys"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="orphaned_keys"}[40m]))) == 1
        labels: { check: orphaned_keys }
        annotations: { summary: "Orphaned keys: a node holds keys of slots that it does not own. Clients cannot read them.", <<: *shared }
      - alert: RedisClusterRedirectStorm
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="redirect_storm"}[40s])
            or last_over_time(rediscluster_alert{check="redirect_storm"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="redirect_storm"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="redirect_storm"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="redirect_storm"}[10m]))) == 1
        labels: { check: redirect_storm }
        annotations: { summary: "Redirect storm: clients send many commands to the wrong node and need a second round trip.", <<: *shared }
      - alert: RedisClusterPersistenceFailing
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="persistence_failing"}[40s])
            or last_over_time(rediscluster_alert{check="persistence_failing"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="persistence_failing"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="persistence_failing"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="persistence_failing"}[10m]))) == 1
        labels: { check: persistence_failing }
        annotations: { summary: "Persistence failing: a node cannot save its data and would lose it in a restart.", <<: *shared }
      - alert: RedisClusterClientsNearLimit
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="clients_near_limit"}[40s])
            or last_over_time(rediscluster_alert{check="clients_near_limit"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="clients_near_limit"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="clients_near_limit"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="clients_near_limit"}[10m]))) == 1
        labels: { check: clients_near_limit }
        annotations: { summary: "Connection limit almost reached: a node will soon reject new clients.", <<: *shared }
      - alert: RedisClusterBusLinksSaturated
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="bus_links_saturated"}[40s])
            or last_over_time(rediscluster_alert{check="bus_links_saturated"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="bus_links_saturated"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="bus_links_saturated"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="bus_links_saturated"}[10m]))) == 1
        labels: { check: bus_links_saturated }
        annotations: { summary: "Cluster bus saturated: send buffers are almost full, and messages between nodes get lost.", <<: *shared }
      - alert: RedisClusterConfigDrift
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="config_drift"}[40s])
            or last_over_time(rediscluster_alert{check="config_drift"}[20m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="config_drift"})[20m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="config_drift"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="config_drift"}[20m]))) == 1
        labels: { check: config_drift }
        annotations: { summary: "Configuration drift: nodes differ in a safety setting, so a failover may change behaviour.", <<: *shared }
      - alert: RedisClusterViewIncomplete
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="view_incomplete"}[40s])
            or last_over_time(rediscluster_alert{check="view_incomplete"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="view_incomplete"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="view_incomplete"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="view_incomplete"}[10m]))) == 1
        labels: { check: view_incomplete }
        annotations: { summary: "Incomplete view: the exporter cannot query enough nodes, so problems may go unnoticed.", <<: *shared }
      - alert: RedisClusterSeedsDisagree
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="seeds_disagree"}[40s])
            or last_over_time(rediscluster_alert{check="seeds_disagree"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="seeds_disagree"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="seeds_disagree"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="seeds_disagree"}[10m]))) == 1
        labels: { check: seeds_disagree }
        annotations: { summary: "Seeds disagree: they lead to different clusters, so a restarted exporter may monitor the wrong one.", <<: *shared }
      - alert: RedisClusterClusterNotFormed
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="cluster_not_formed"}[40s])
            or last_over_time(rediscluster_alert{check="cluster_not_formed"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="cluster_not_formed"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="cluster_not_formed"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="cluster_not_formed"}[10m]))) == 1
        labels: { check: cluster_not_formed }
        annotations: { summary: "Cluster not formed: its nodes serve no slots.", <<: *shared }
      - alert: RedisClusterSlotsInterrupted
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="slots_interrupted"}[40s])
            or last_over_time(rediscluster_alert{check="slots_interrupted"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="slots_interrupted"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="slots_interrupted"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="slots_interrupted"}[10m]))) == 1
        labels: { check: slots_interrupted }
        annotations: { summary: "Interrupted slots: commands on the same slots have failed for some seconds, several times in an hour.", <<: *shared }
      - alert: RedisClusterHostnameUnresolved
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="hostname_unresolved"}[40s])
            or last_over_time(rediscluster_alert{check="hostname_unresolved"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="hostname_unresolved"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="hostname_unresolved"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="hostname_unresolved"}[10m]))) == 1
        labels: { check: hostname_unresolved }
        annotations: { summary: "Host name does not resolve: clients may be unable to follow redirects.", <<: *shared }
      - alert: RedisClusterClientsRejected
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="clients_rejected"}[40s])
            or last_over_time(rediscluster_alert{check="clients_rejected"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="clients_rejected"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="clients_rejected"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="clients_rejected"}[10m]))) == 1
        labels: { check: clients_rejected }
        annotations: { summary: "Clients rejected: a node closes their connections or refuses their reads.", <<: *shared }
      - alert: RedisClusterFailoverTrafficMissing
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="failover_traffic_missing"}[40s])
            or last_over_time(rediscluster_alert{check="failover_traffic_missing"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failover_traffic_missing"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failover_traffic_missing"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failover_traffic_missing"}[10m]))) == 1
        labels: { check: failover_traffic_missing }
        annotations: { summary: "Traffic missing after a failover: clients do not use the new primary.", <<: *shared }
      - alert: RedisClusterFullWithinHours
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="full_within_hours"}[40s])
            or last_over_time(rediscluster_alert{check="full_within_hours"}[20m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="full_within_hours"})[20m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="full_within_hours"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="full_within_hours"}[20m]))) == 1
        labels: { check: full_within_hours }
        annotations: { summary: "Limit reached within hours: a node will refuse writes or connections.", <<: *shared }
      - alert: RedisClusterRequestsFailing
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="requests_failing"}[40s])
            or last_over_time(rediscluster_alert{check="requests_failing"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="requests_failing"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="requests_failing"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="requests_failing"}[10m]))) == 1
        labels: { check: requests_failing }
        annotations: { summary: "Failing requests: applications get errors, or fewer requests succeed than expected.", <<: *shared }
      - alert: RedisClusterKeysFlushed
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="keys_flushed"}[40s])
            or last_over_time(rediscluster_alert{check="keys_flushed"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="keys_flushed"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="keys_flushed"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="keys_flushed"}[10m]))) == 1
        labels: { check: keys_flushed }
        annotations: { summary: "Keys flushed: FLUSHALL or FLUSHDB has emptied a primary that is no cache.", <<: *shared }
      - alert: RedisClusterNodeSaturated
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_saturated"}[40s])
            or last_over_time(rediscluster_alert{check="node_saturated"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_saturated"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_saturated"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_saturated"}[10m]))) == 1
        labels: { check: node_saturated }
        annotations: { summary: "Saturated node: its main thread is almost always busy, so more load will make clients wait.", <<: *shared }
  - name: redis-cluster-p3
    rules:
      - alert: RedisClusterFragmentationElevated
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="fragmentation_elevated"}[40s])
            or last_over_time(rediscluster_alert{check="fragmentation_elevated"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="fragmentation_elevated"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="fragmentation_elevated"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="fragmentation_elevated"}[1h10m]))) == 1
        labels: { check: fragmentation_elevated }
        annotations: { summary: "Elevated fragmentation: a node uses more memory than its data needs.", <<: *shared }
      - alert: RedisClusterGossipRateHigh
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="gossip_rate_high"}[40s])
            or last_over_time(rediscluster_alert{check="gossip_rate_high"}[40m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="gossip_rate_high"})[40m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="gossip_rate_high"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="gossip_rate_high"}[40m]))) == 1
        labels: { check: gossip_rate_high }
        annotations: { summary: "High gossip rate: a node sends more cluster bus messages than a stable cluster needs.", <<: *shared }
      - alert: RedisClusterMigrationSlow
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="migration_slow"}[40s])
            or last_over_time(rediscluster_alert{check="migration_slow"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="migration_slow"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="migration_slow"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="migration_slow"}[10m]))) == 1
        labels: { check: migration_slow }
        annotations: { summary: "Slow slot migration: keys still move, but slots have been open for too long.", <<: *shared }
      - alert: RedisClusterSlotsImbalanced
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="slots_imbalanced"}[40s])
            or last_over_time(rediscluster_alert{check="slots_imbalanced"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="slots_imbalanced"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="slots_imbalanced"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="slots_imbalanced"}[10m]))) == 1
        labels: { check: slots_imbalanced }
        annotations: { summary: "Unbalanced slots: one primary owns many more slots than the others.", <<: *shared }
      - alert: RedisClusterLoadImbalanced
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="load_imbalanced"}[40s])
            or last_over_time(rediscluster_alert{check="load_imbalanced"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="load_imbalanced"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="load_imbalanced"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="load_imbalanced"}[10m]))) == 1
        labels: { check: load_imbalanced }
        annotations: { summary: "Unbalanced load: one shard will reach its capacity before the others.", <<: *shared }
      - alert: RedisClusterConfigRisky
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="config_risky"}[40s])
            or last_over_time(rediscluster_alert{check="config_risky"}[20m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="config_risky"})[20m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="config_risky"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="config_risky"}[20m]))) == 1
        labels: { check: config_risky }
        annotations: { summary: "Risky settings: a failure will cost more time or data than necessary.", <<: *shared }
      - alert: RedisClusterNodesDiffer
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="nodes_differ"}[40s])
            or last_over_time(rediscluster_alert{check="nodes_differ"}[25m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="nodes_differ"})[25m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="nodes_differ"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="nodes_differ"}[25m]))) == 1
        labels: { check: nodes_differ }
        annotations: { summary: "Nodes differ in functions, modules, users or client settings: requests may fail after a failover.", <<: *shared }
      - alert: RedisClusterFailureDomainRisk
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="failure_domain_risk"}[40s])
            or last_over_time(rediscluster_alert{check="failure_domain_risk"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failure_domain_risk"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failure_domain_risk"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failure_domain_risk"}[1h10m]))) == 1
        labels: { check: failure_domain_risk }
        annotations: { summary: "Single point of failure: losing one host or zone would uncover slots or lose the quorum.", <<: *shared }
      - alert: RedisClusterTooFewPrimaries
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="too_few_primaries"}[40s])
            or last_over_time(rediscluster_alert{check="too_few_primaries"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="too_few_primaries"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="too_few_primaries"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="too_few_primaries"}[1h10m]))) == 1
        labels: { check: too_few_primaries }
        annotations: { summary: "Too few voting primaries: if one fails, there may be no majority for a failover.", <<: *shared }
      - alert: RedisClusterGhostNodes
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="ghost_nodes"}[40s])
            or last_over_time(rediscluster_alert{check="ghost_nodes"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="ghost_nodes"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="ghost_nodes"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="ghost_nodes"}[1h10m]))) == 1
        labels: { check: ghost_nodes }
        annotations: { summary: "Ghost nodes: removed nodes are still in the node tables and may return with old data.", <<: *shared }
      - alert: RedisClusterLuaMemoryHigh
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="lua_memory_high"}[40s])
            or last_over_time(rediscluster_alert{check="lua_memory_high"}[25m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="lua_memory_high"})[25m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="lua_memory_high"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="lua_memory_high"}[25m]))) == 1
        labels: { check: lua_memory_high }
        annotations: { summary: "High script memory: Lua scripts use memory that eviction cannot free.", <<: *shared }
      - alert: RedisClusterBigKeys
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="big_keys"}[40s])
            or last_over_time(rediscluster_alert{check="big_keys"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="big_keys"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="big_keys"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="big_keys"}[1h10m]))) == 1
        labels: { check: big_keys }
        annotations: { summary: "Big keys: a node blocks while such a key is migrated or deleted.", <<: *shared }
      - alert: RedisClusterVersionsMixed
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="versions_mixed"}[40s])
            or last_over_time(rediscluster_alert{check="versions_mixed"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="versions_mixed"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="versions_mixed"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="versions_mixed"}[10m]))) == 1
        labels: { check: versions_mixed }
        annotations: { summary: "Mixed versions: some commands work on some shards only, and a failover may break replication.", <<: *shared }
      - alert: RedisClusterFailoverHappened
        # The same lines twice: the alert has the label planned only if no exporter reports anything but planned work.
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) ((
            last_over_time(rediscluster_alert{check="failover_happened"}[40s])
            or last_over_time(rediscluster_alert{check="failover_happened"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failover_happened"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failover_happened"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failover_happened"}[10m])))
            unless ignoring (redis_owner, redis_environment) last_over_time(rediscluster_alert_planned{check="failover_happened"}[10m]) == 1) == 1
          or ignoring (planned) label_replace(
            max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="failover_happened"}[40s])
            or last_over_time(rediscluster_alert{check="failover_happened"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="failover_happened"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="failover_happened"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="failover_happened"}[10m]))) == 1,
            "planned", "true", "check", ".*")
        labels: { check: failover_happened }
        annotations: { summary: "Failover: a replica took over the slots of its primary.", <<: *shared }
      - alert: RedisClusterClockSkew
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="clock_skew"}[40s])
            or last_over_time(rediscluster_alert{check="clock_skew"}[20m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="clock_skew"})[20m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="clock_skew"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="clock_skew"}[20m]))) == 1
        labels: { check: clock_skew }
        annotations: { summary: "Clock skew: keys may expire early or late after a failover.", <<: *shared }
      - alert: RedisClusterCertExpiring
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="cert_expiring"}[40s])
            or last_over_time(rediscluster_alert{check="cert_expiring"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="cert_expiring"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="cert_expiring"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="cert_expiring"}[1h10m]))) == 1
        labels: { check: cert_expiring }
        annotations: { summary: "Certificate expiring: new TLS connections will fail.", <<: *shared }
      - alert: RedisClusterNodesMisplaced
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="nodes_misplaced"}[40s])
            or last_over_time(rediscluster_alert{check="nodes_misplaced"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="nodes_misplaced"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="nodes_misplaced"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="nodes_misplaced"}[1h10m]))) == 1
        labels: { check: nodes_misplaced }
        annotations: { summary: "Misplaced nodes: a primary has no slots, replicas are spread unevenly, or a removed node is back.", <<: *shared }
      - alert: RedisClusterFullWithinDays
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="full_within_days"}[40s])
            or last_over_time(rediscluster_alert{check="full_within_days"}[1h10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="full_within_days"})[1h10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="full_within_days"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="full_within_days"}[1h10m]))) == 1
        labels: { check: full_within_days }
        annotations: { summary: "Limit reached within days: memory, connections, CPU time or a replication buffer will not suffice.", <<: *shared }
      - alert: RedisClusterClientErrors
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="client_errors"}[40s])
            or last_over_time(rediscluster_alert{check="client_errors"}[40m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="client_errors"})[40m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="client_errors"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="client_errors"}[40m]))) == 1
        labels: { check: client_errors }
        annotations: { summary: "Client errors: some client keeps sending requests or logins that fail.", <<: *shared }
      - alert: RedisClusterNodeStalled
        expr: |
          max by (redis_cluster, redis_owner, redis_environment, redis_shard, redis_node, check, priority, severity) (
            last_over_time(rediscluster_alert{check="node_stalled"}[40s])
            or last_over_time(rediscluster_alert{check="node_stalled"}[10m])
            unless on (redis_cluster) last_over_time(max by (redis_cluster) (rediscluster_alert{check="node_stalled"})[10m:1m]) == 0
            and on (redis_cluster, redis_owner, redis_environment) (max_over_time(rediscluster_alert{check="node_stalled"}[90s]) == 1
              or on (redis_cluster) last_over_time(rediscluster_alert{check="node_stalled"}[10m]))) == 1
        labels: { check: node_stalled }
        annotations: { summary: "Stall: a node was blocked for seconds, and all its clients had to wait.", <<: *shared }
