# Example configuration of Alertmanager. It routes by priority: P1 pages at once, P2 must be seen within the hour, P3 is a
# ticket.
#
# `redis-cluster-exporter export DIR --receiver slack` writes this file with receivers that show the finding and its steps.
# For webhooks, replace the URLs; the rest works unchanged.
#
# Every alert has the labels priority, severity and redis_cluster (alerts about the exporter may lack redis_cluster), and the
# annotations summary, description and runbook_url. Alerts about a cluster also have status_url, and the labels redis_owner
# and redis_environment if the cluster has the keys owner and environment.
route:
  receiver: default
  # Each group_by and each equal has redis_environment and the external label cluster, so that environments can share an Alertmanager.
  group_by: [redis_cluster, redis_environment, cluster]
  routes:
    # A confirmed handover needs nobody. Remove this route to get a ticket for each of them.
    - matchers: [alertname="RedisClusterFailoverHappened", planned="true"]
      receiver: planned-work
    - matchers: [priority="P1"]
      receiver: pager
      # Pages are not delayed: the alerts that they explain have a lower priority or fire later, and a second problem of a
      # cluster is a group of its own.
      group_by: [redis_cluster, alertname, redis_environment, cluster]
      group_wait: 1s
      # Not shorter: each Alertmanager of a cluster waits 15 s for the one before it, and would send resolved alerts again.
      group_interval: 1m
      repeat_interval: 1h
      routes:
        # An exporter that is cut off from many clusters sends one page to each owner. The alerts arrive in two evaluations.
        - matchers: [together="true"]
          group_by: [redis_owner, alertname, redis_environment, cluster]
          group_wait: 20s
        # With the label related_check, these two alerts report one problem, and so open one incident.
        - matchers: [alertname="RedisClusterCommandsRefused", related_check=""]
        - matchers: [alertname=~"RedisClusterCommandsRefused|RedisClusterMemoryExhaustion"]
          group_by: [redis_cluster, redis_environment, cluster]
        # A problem that grows beyond its second limit stays one incident.
        - matchers: [alertname=~"RedisClusterReplicationLag|RedisClusterReplicationLagCritical"]
          group_by: [redis_cluster, redis_environment, cluster]
    - matchers: [priority="P2"]
      receiver: within-the-hour
      # In a group with other alerts, Alertmanager would send the end of an alert that it has inhibited or silenced.
      group_by: [redis_cluster, alertname, redis_environment, cluster]
      # Longer than the interval of the rules, so that the cause fires, too, and inhibits its symptoms.
      group_wait: 25s
      group_interval: 5m
      repeat_interval: 4h
      routes:
        # An exporter that fails concerns all its clusters.
        - matchers: [alertname=~"RedisClusterNotWatched|RedisClusterExportersDisagree|RedisClusterFrameStale|RedisClusterExporterOutdated"]
          group_by: [redis_owner, alertname, redis_environment, cluster]
        - matchers: [together="true"]
          group_by: [redis_owner, alertname, redis_environment, cluster]
        # With the label related_check, these two alerts report one problem, and so open one incident.
        - matchers: [alertname="RedisClusterCommandsRefused", related_check=""]
        - matchers: [alertname=~"RedisClusterCommandsRefused|RedisClusterMemoryExhaustion"]
          group_by: [redis_cluster, redis_environment, cluster]
        # A problem that grows beyond its second limit stays one incident.
        - matchers: [alertname=~"RedisClusterReplicationLag|RedisClusterReplicationLagCritical"]
          group_by: [redis_cluster, redis_environment, cluster]
    - matchers: [priority="P3"]
      receiver: ticket
      group_by: [redis_cluster, alertname, redis_environment, cluster]
      group_wait: 5m
      group_interval: 1h
      repeat_interval: 72h
      routes:
        - matchers: [together="true"]
          group_by: [redis_owner, alertname, redis_environment, cluster]

receivers:
  # Alerts without a priority do not come from this exporter: route them as before.
  - name: default
  # Wakes somebody up: a pager service, a phone.
  - name: pager
    webhook_configs:
      - url: http://pager.example/p1
  # Seen by somebody on duty within the hour: a chat room, a pager with low urgency.
  - name: within-the-hour
    webhook_configs:
      - url: http://chat.example/p2
  # A ticket queue. It gets tickets at any time: an alert that ends before business hours, such as a failover at night, would
  # otherwise never be seen.
  - name: ticket
    webhook_configs:
      - url: http://tickets.example/p3
  # Notifies nobody.
  - name: planned-work

# Alerts whose cause is known are not sent. A cause inhibits alerts about its own shard and alerts without a shard, which are
# about the whole cluster. Only causes that concern the whole cluster inhibit alerts about every shard. An alert about the state
# of one node does not inhibit one about the state of another. No cause inhibits an alert that is more urgent, whatever priorities
# the exporter's configuration gives them.
inhibit_rules:
  - source_matchers: [alertname="RedisClusterSlotsUncovered", priority="P1"]
    target_matchers: [alertname=~"RedisClusterFailoverStalled|RedisClusterCommandsRefused"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotsUncovered", priority="P1"]
    target_matchers: [alertname=~"RedisClusterFailoverStalled|RedisClusterCommandsRefused", redis_shard=""]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotsUncovered", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicasMissing|RedisClusterReplicaOrphaned|RedisClusterFailoverNotReady|RedisClusterNodeFailed|RedisClusterGhostNodes", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotsUncovered", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicasMissing|RedisClusterReplicaOrphaned|RedisClusterFailoverNotReady|RedisClusterNodeFailed|RedisClusterGhostNodes", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSplitBrain", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeFailed|RedisClusterNodeSuspected|RedisClusterPartitioned|RedisClusterSlotMapsDisagree|RedisClusterMembershipDisagrees", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSplitBrain", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeFailed|RedisClusterNodeSuspected|RedisClusterPartitioned|RedisClusterSlotMapsDisagree|RedisClusterMembershipDisagrees", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterQuorumLost", priority="P1"]
    target_matchers: [alertname=~"RedisClusterFailoverStalled"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterQuorumLost", priority="P1"]
    target_matchers: [alertname=~"RedisClusterCommandsRefused"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterQuorumLost", priority="P1"]
    target_matchers: [alertname=~"RedisClusterCommandsRefused", redis_shard=""]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterQuorumLost", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable|RedisClusterPartitioned|RedisClusterViewIncomplete", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterFailoverStalled", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicaOrphaned|RedisClusterFailoverNotReady|RedisClusterNodeFailed", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterFailoverStalled", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicaOrphaned|RedisClusterFailoverNotReady|RedisClusterNodeFailed", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterCommandsRefused", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterRequestsFailing", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterCommandsRefused", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterRequestsFailing", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMemoryExhaustion", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterEvictionPressure", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMemoryExhaustion", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterEvictionPressure", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterClusterUnreachable", priority="P1"]
    target_matchers: [alertname=~"RedisClusterSlotsUncovered|RedisClusterQuorumLost"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterClusterUnreachable", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable|RedisClusterViewIncomplete|RedisClusterSeedsDisagree", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterClustersMerged", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaOrphaned|RedisClusterNodesUnexpected|RedisClusterMembershipDisagrees", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterAddressLost", priority="P1"]
    target_matchers: [alertname=~"RedisClusterCommandsRefused"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterAddressLost", priority="P1"]
    target_matchers: [alertname=~"RedisClusterCommandsRefused", redis_shard=""]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterAddressLost", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicasMissing|RedisClusterFailoverNotReady|RedisClusterNodeFailed|RedisClusterNodeUnreachable|RedisClusterNodeSuspected|RedisClusterPartitioned|RedisClusterGhostNodes", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterAddressLost", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown|RedisClusterReplicasMissing|RedisClusterFailoverNotReady|RedisClusterNodeFailed|RedisClusterNodeUnreachable|RedisClusterNodeSuspected|RedisClusterPartitioned|RedisClusterGhostNodes", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterConnectionsRefused", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterConnectionsRefused", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotsFlapping", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterSlotsInterrupted|RedisClusterNodeStalled", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotsFlapping", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterSlotsInterrupted|RedisClusterNodeStalled", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterShardOverloaded", priority="P1"]
    target_matchers: [alertname=~"RedisClusterSlotsFlapping"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterShardOverloaded", priority="P1"]
    target_matchers: [alertname=~"RedisClusterSlotsFlapping", redis_shard=""]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterShardOverloaded", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable|RedisClusterNodeSlow|RedisClusterSlotsInterrupted|RedisClusterNodeSaturated|RedisClusterNodeStalled", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterShardOverloaded", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable|RedisClusterNodeSlow|RedisClusterSlotsInterrupted|RedisClusterNodeSaturated|RedisClusterNodeStalled", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicationLagCritical", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicationLag", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_node, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicaLinkDown", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicasMissing|RedisClusterFailoverNotReady", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicaLinkDown", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicasMissing|RedisClusterFailoverNotReady", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicaLinkDown", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicationLagCritical|RedisClusterReplicationLag", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_node, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicasMissing", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterFailoverNotReady", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicasMissing", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterFailoverNotReady", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterReplicaOrphaned", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicaLinkDown", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_node, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterNodeFailed", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicasMissing|RedisClusterGhostNodes", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterNodeFailed", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterReplicasMissing|RedisClusterGhostNodes", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterNodeFailed", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeUnreachable", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_node, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterPartitioned", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodeSuspected|RedisClusterSlotMapsDisagree", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotMapsDisagree", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterEpochCollision", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterSlotMapsDisagree", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterEpochCollision", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMembershipDisagrees", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodesUnexpected", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMembershipDisagrees", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterNodesUnexpected", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterFragmentationHigh", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterFragmentationElevated", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_node, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMigrationStalled", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterMigrationSlow", priority!="P1"]
    equal: [redis_cluster, redis_shard, redis_environment, cluster]
  - source_matchers: [alertname="RedisClusterMigrationStalled", priority!="P3"]
    target_matchers: [alertname=~"RedisClusterMigrationSlow", redis_shard="", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
  # An exporter that is cut off from a cluster has an incomplete view of it, for just as long.
  - source_matchers: [alertname="RedisClusterExportersDisagree"]
    target_matchers: [alertname="RedisClusterViewIncomplete", priority!="P1"]
    equal: [redis_cluster, redis_environment, cluster]
