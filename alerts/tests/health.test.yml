# Generated from generate/alerts/health_tests.rs by `make docs`. Do not edit.
rule_files: [../health.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="slots_uncovered",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="slots_uncovered",text="About slots_uncovered.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="split_brain",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="split_brain",text="About split_brain.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="quorum_lost",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="quorum_lost",text="About quorum_lost.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="failover_stalled",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="failover_stalled",text="About failover_stalled.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="commands_refused",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="commands_refused",text="About commands_refused.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="memory_exhaustion",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="memory_exhaustion",text="About memory_exhaustion.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="cluster_unreachable",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="cluster_unreachable",text="About cluster_unreachable.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="clusters_merged",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="clusters_merged",text="About clusters_merged.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="address_lost",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="address_lost",text="About address_lost.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="connections_refused",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="connections_refused",text="About connections_refused.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="data_lost",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="data_lost",text="About data_lost.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="slots_flapping",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="slots_flapping",text="About slots_flapping.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="shard_overloaded",priority="P1",severity="critical"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="shard_overloaded",text="About shard_overloaded.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="replication_lag_critical",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="replication_lag_critical",text="About replication_lag_critical.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="replication_lag",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="replication_lag",text="About replication_lag.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="replica_link_down",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="replica_link_down",text="About replica_link_down.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="resync_loop",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="resync_loop",text="About resync_loop.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="replicas_missing",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="replicas_missing",text="About replicas_missing.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="replica_orphaned",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="replica_orphaned",text="About replica_orphaned.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="failover_not_ready",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="failover_not_ready",text="About failover_not_ready.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="nodes_unexpected",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="nodes_unexpected",text="About nodes_unexpected.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_failed",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_failed",text="About node_failed.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_unreachable",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_unreachable",text="About node_unreachable.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_suspected",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_suspected",text="About node_suspected.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="partitioned",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="partitioned",text="About partitioned.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="slot_maps_disagree",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="slot_maps_disagree",text="About slot_maps_disagree.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="membership_disagrees",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="membership_disagrees",text="About membership_disagrees.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="epoch_collision",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="epoch_collision",text="About epoch_collision.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_slow",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_slow",text="About node_slow.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="fragmentation_high",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="fragmentation_high",text="About fragmentation_high.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="memory_swapping",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="memory_swapping",text="About memory_swapping.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="eviction_pressure",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="eviction_pressure",text="About eviction_pressure.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="migration_stalled",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="migration_stalled",text="About migration_stalled.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="migration_unsafe",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="migration_unsafe",text="About migration_unsafe.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="orphaned_keys",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="orphaned_keys",text="About orphaned_keys.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="redirect_storm",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="redirect_storm",text="About redirect_storm.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="persistence_failing",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="persistence_failing",text="About persistence_failing.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="clients_near_limit",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="clients_near_limit",text="About clients_near_limit.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="bus_links_saturated",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="bus_links_saturated",text="About bus_links_saturated.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="config_drift",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="config_drift",text="About config_drift.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="view_incomplete",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="view_incomplete",text="About view_incomplete.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="seeds_disagree",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="seeds_disagree",text="About seeds_disagree.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="cluster_not_formed",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="cluster_not_formed",text="About cluster_not_formed.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="slots_interrupted",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="slots_interrupted",text="About slots_interrupted.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="hostname_unresolved",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="hostname_unresolved",text="About hostname_unresolved.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="clients_rejected",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="clients_rejected",text="About clients_rejected.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="failover_traffic_missing",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="failover_traffic_missing",text="About failover_traffic_missing.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="full_within_hours",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="full_within_hours",text="About full_within_hours.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="requests_failing",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="requests_failing",text="About requests_failing.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="keys_flushed",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="keys_flushed",text="About keys_flushed.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_saturated",priority="P2",severity="warning"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_saturated",text="About node_saturated.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="fragmentation_elevated",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="fragmentation_elevated",text="About fragmentation_elevated.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="gossip_rate_high",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="gossip_rate_high",text="About gossip_rate_high.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="migration_slow",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="migration_slow",text="About migration_slow.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="slots_imbalanced",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="slots_imbalanced",text="About slots_imbalanced.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="load_imbalanced",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="load_imbalanced",text="About load_imbalanced.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="config_risky",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="config_risky",text="About config_risky.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="nodes_differ",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="nodes_differ",text="About nodes_differ.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="failure_domain_risk",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="failure_domain_risk",text="About failure_domain_risk.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="too_few_primaries",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="too_few_primaries",text="About too_few_primaries.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="ghost_nodes",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="ghost_nodes",text="About ghost_nodes.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="lua_memory_high",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="lua_memory_high",text="About lua_memory_high.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="big_keys",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="big_keys",text="About big_keys.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="versions_mixed",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="versions_mixed",text="About versions_mixed.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="failover_happened",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="failover_happened",text="About failover_happened.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="clock_skew",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="clock_skew",text="About clock_skew.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="cert_expiring",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="cert_expiring",text="About cert_expiring.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="nodes_misplaced",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="nodes_misplaced",text="About nodes_misplaced.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="full_within_days",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="full_within_days",text="About full_within_days.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="client_errors",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="client_errors",text="About client_errors.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce:19121",redis_cluster="orders",check="node_stalled",priority="P3",severity="info"}', values: 1 0 }
      - { series: 'rediscluster_alert_text{instance="rce:19121",redis_cluster="orders",check="node_stalled",text="About node_stalled.",headline="H.",finding="F.",first_step="S.",worst="true"}', values: 1 stale }
    alert_rule_test:
      - { eval_time: 1m, alertname: RedisClusterSlotsUncovered, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSlotsUncovered, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: slots_uncovered, priority: P1, severity: critical },
          exp_annotations: { summary: "Uncovered slots: no live node serves them, and commands on their keys fail.", description: "orders: About slots_uncovered.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/slots_uncovered", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSplitBrain, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSplitBrain, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: split_brain, priority: P1, severity: critical },
          exp_annotations: { summary: "Split brain: two primaries claim the same slots, and the writes to one will be lost.", description: "orders: About split_brain.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/split_brain", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterQuorumLost, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterQuorumLost, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: quorum_lost, priority: P1, severity: critical },
          exp_annotations: { summary: "Quorum lost: too few voting primaries reach each other, so no failover can happen.", description: "orders: About quorum_lost.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/quorum_lost", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFailoverStalled, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFailoverStalled, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: failover_stalled, priority: P1, severity: critical },
          exp_annotations: { summary: "Failover stalled: a primary has failed, and no replica took over its slots.", description: "orders: About failover_stalled.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/failover_stalled", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterCommandsRefused, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterCommandsRefused, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: commands_refused, priority: P1, severity: critical },
          exp_annotations: { summary: "Commands refused: a node refuses writes or all commands, or about half of its requests fail.", description: "orders: About commands_refused.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/commands_refused", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMemoryExhaustion, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMemoryExhaustion, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: memory_exhaustion, priority: P1, severity: critical },
          exp_annotations: { summary: "Memory almost full: a node will soon refuse writes or be killed.", description: "orders: About memory_exhaustion.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/memory_exhaustion", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClusterUnreachable, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClusterUnreachable, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: cluster_unreachable, priority: P1, severity: critical },
          exp_annotations: { summary: "Cluster unreachable: no node replies to the exporter, and clients may be cut off, too.", description: "orders: About cluster_unreachable.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/cluster_unreachable", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClustersMerged, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClustersMerged, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: clusters_merged, priority: P1, severity: critical },
          exp_annotations: { summary: "Clusters merged: two clusters share nodes and may overwrite each other's data.", description: "orders: About clusters_merged.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/clusters_merged", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterAddressLost, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterAddressLost, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: address_lost, priority: P1, severity: critical },
          exp_annotations: { summary: "Address lost: nodes redirect clients to a wrong address for a live primary, so commands fail.", description: "orders: About address_lost.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/address_lost", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterConnectionsRefused, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterConnectionsRefused, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: connections_refused, priority: P1, severity: critical },
          exp_annotations: { summary: "New clients refused: a primary takes no new connections, and serves only those that are open.", description: "orders: About connections_refused.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/connections_refused", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterDataLost, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterDataLost, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: data_lost, priority: P1, severity: critical },
          exp_annotations: { summary: "Data lost: a shard has lost most of its keys, or writes that it had confirmed to clients.", description: "orders: About data_lost.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/data_lost", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSlotsFlapping, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSlotsFlapping, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: slots_flapping, priority: P1, severity: critical },
          exp_annotations: { summary: "Flapping slots: commands on the same slots fail again and again, each time for seconds.", description: "orders: About slots_flapping.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/slots_flapping", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterShardOverloaded, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterShardOverloaded, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: shard_overloaded, priority: P1, severity: critical },
          exp_annotations: { summary: "Overloaded shard: its primary is almost always busy, and clients wait for replies.", description: "orders: About shard_overloaded.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/shard_overloaded", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterReplicationLagCritical, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterReplicationLagCritical, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: replication_lag_critical, priority: P2, severity: warning },
          exp_annotations: { summary: "Critical replication lag: if the link breaks, a replica needs a full sync.", description: "orders: About replication_lag_critical.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/replication_lag_critical", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterReplicationLag, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterReplicationLag, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: replication_lag, priority: P2, severity: warning },
          exp_annotations: { summary: "Replication lag: reads from a replica are stale, and a failover would lose writes.", description: "orders: About replication_lag.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/replication_lag", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterReplicaLinkDown, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterReplicaLinkDown, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: replica_link_down, priority: P2, severity: warning },
          exp_annotations: { summary: "Replication link down: a replica gets no new data from its primary.", description: "orders: About replica_link_down.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/replica_link_down", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterResyncLoop, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterResyncLoop, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: resync_loop, priority: P2, severity: warning },
          exp_annotations: { summary: "Repeated full syncs: the replicas of a shard are rarely ready for a failover.", description: "orders: About resync_loop.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/resync_loop", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterReplicasMissing, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterReplicasMissing, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: replicas_missing, priority: P2, severity: warning },
          exp_annotations: { summary: "Replicas missing: if the primary fails, its slots may go down and data may be lost.", description: "orders: About replicas_missing.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/replicas_missing", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterReplicaOrphaned, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterReplicaOrphaned, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: replica_orphaned, priority: P2, severity: warning },
          exp_annotations: { summary: "Orphaned replica: its primary is gone, failed or in another cluster, so it protects no slots.", description: "orders: About replica_orphaned.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/replica_orphaned", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFailoverNotReady, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFailoverNotReady, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: failover_not_ready, priority: P2, severity: warning },
          exp_annotations: { summary: "No failover candidate: if the primary of a shard fails now, its slots go down or are served badly.", description: "orders: About failover_not_ready.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/failover_not_ready", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodesUnexpected, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodesUnexpected, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: nodes_unexpected, priority: P2, severity: warning },
          exp_annotations: { summary: "Unexpected cluster size: nodes are missing, or unknown nodes have joined.", description: "orders: About nodes_unexpected.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/nodes_unexpected", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeFailed, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeFailed, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_failed, priority: P2, severity: warning },
          exp_annotations: { summary: "Failed node: a majority flags it as FAIL, and its shard has lost redundancy.", description: "orders: About node_failed.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_failed", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeUnreachable, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeUnreachable, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_unreachable, priority: P2, severity: warning },
          exp_annotations: { summary: "Unreachable node: the exporter gets no reply or no new connection, but no majority flags it as FAIL.", description: "orders: About node_unreachable.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_unreachable", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeSuspected, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeSuspected, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_suspected, priority: P2, severity: warning },
          exp_annotations: { summary: "Node cut off from peers: it replies to the exporter, but the cluster may fail it over.", description: "orders: About node_suspected.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_suspected", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterPartitioned, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterPartitioned, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: partitioned, priority: P2, severity: warning },
          exp_annotations: { summary: "Network partition: groups of nodes cannot reach each other, and writes may be lost.", description: "orders: About partitioned.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/partitioned", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSlotMapsDisagree, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSlotMapsDisagree, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: slot_maps_disagree, priority: P2, severity: warning },
          exp_annotations: { summary: "Different slot maps: some nodes redirect clients to the wrong owner.", description: "orders: About slot_maps_disagree.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/slot_maps_disagree", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMembershipDisagrees, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMembershipDisagrees, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: membership_disagrees, priority: P2, severity: warning },
          exp_annotations: { summary: "Membership differs: reachable nodes do not know the same set of nodes.", description: "orders: About membership_disagrees.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/membership_disagrees", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterEpochCollision, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterEpochCollision, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: epoch_collision, priority: P2, severity: warning },
          exp_annotations: { summary: "Epoch collision: two primaries have the same epoch, so neither wins if both claim a slot.", description: "orders: About epoch_collision.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/epoch_collision", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeSlow, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeSlow, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_slow, priority: P2, severity: warning },
          exp_annotations: { summary: "Slow node: clients wait for its replies.", description: "orders: About node_slow.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_slow", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFragmentationHigh, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFragmentationHigh, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: fragmentation_high, priority: P2, severity: warning },
          exp_annotations: { summary: "High fragmentation: a node uses far more memory than its data needs.", description: "orders: About fragmentation_high.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/fragmentation_high", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMemorySwapping, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMemorySwapping, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: memory_swapping, priority: P2, severity: warning },
          exp_annotations: { summary: "Memory not resident: a node may be swapping, so that commands wait for the disk.", description: "orders: About memory_swapping.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/memory_swapping", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterEvictionPressure, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterEvictionPressure, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: eviction_pressure, priority: P2, severity: warning },
          exp_annotations: { summary: "Eviction pressure: a node evicts keys that clients still need.", description: "orders: About eviction_pressure.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/eviction_pressure", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMigrationStalled, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMigrationStalled, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: migration_stalled, priority: P2, severity: warning },
          exp_annotations: { summary: "Slot migration stalled or failed: clients may not find keys of slots that were left open.", description: "orders: About migration_stalled.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/migration_stalled", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMigrationUnsafe, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMigrationUnsafe, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: migration_unsafe, priority: P2, severity: warning },
          exp_annotations: { summary: "Unsafe slot migration: the target node may run out of memory.", description: "orders: About migration_unsafe.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/migration_unsafe", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterOrphanedKeys, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterOrphanedKeys, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: orphaned_keys, priority: P2, severity: warning },
          exp_annotations: { summary: "Orphaned keys: a node holds keys of slots that it does not own. Clients cannot read them.", description: "orders: About orphaned_keys.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/orphaned_keys", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterRedirectStorm, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterRedirectStorm, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: redirect_storm, priority: P2, severity: warning },
          exp_annotations: { summary: "Redirect storm: clients send many commands to the wrong node and need a second round trip.", description: "orders: About redirect_storm.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/redirect_storm", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterPersistenceFailing, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterPersistenceFailing, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: persistence_failing, priority: P2, severity: warning },
          exp_annotations: { summary: "Persistence failing: a node cannot save its data and would lose it in a restart.", description: "orders: About persistence_failing.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/persistence_failing", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClientsNearLimit, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClientsNearLimit, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: clients_near_limit, priority: P2, severity: warning },
          exp_annotations: { summary: "Connection limit almost reached: a node will soon reject new clients.", description: "orders: About clients_near_limit.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/clients_near_limit", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterBusLinksSaturated, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterBusLinksSaturated, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: bus_links_saturated, priority: P2, severity: warning },
          exp_annotations: { summary: "Cluster bus saturated: messages between nodes wait in send buffers, or get lost.", description: "orders: About bus_links_saturated.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/bus_links_saturated", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterConfigDrift, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterConfigDrift, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: config_drift, priority: P2, severity: warning },
          exp_annotations: { summary: "Configuration drift: nodes differ in a safety setting, so a failover may change behaviour.", description: "orders: About config_drift.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/config_drift", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterViewIncomplete, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterViewIncomplete, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: view_incomplete, priority: P2, severity: warning },
          exp_annotations: { summary: "Incomplete view: the exporter cannot query enough nodes, so problems may go unnoticed.", description: "orders: About view_incomplete.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/view_incomplete", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSeedsDisagree, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSeedsDisagree, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: seeds_disagree, priority: P2, severity: warning },
          exp_annotations: { summary: "Seeds disagree: they lead to different clusters, so a restarted exporter may monitor the wrong one.", description: "orders: About seeds_disagree.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/seeds_disagree", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClusterNotFormed, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClusterNotFormed, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: cluster_not_formed, priority: P2, severity: warning },
          exp_annotations: { summary: "Cluster not formed: its nodes serve no slots.", description: "orders: About cluster_not_formed.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/cluster_not_formed", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSlotsInterrupted, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSlotsInterrupted, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: slots_interrupted, priority: P2, severity: warning },
          exp_annotations: { summary: "Interrupted slots: commands on the same slots have failed for some seconds, several times in an hour.", description: "orders: About slots_interrupted.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/slots_interrupted", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterHostnameUnresolved, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterHostnameUnresolved, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: hostname_unresolved, priority: P2, severity: warning },
          exp_annotations: { summary: "Host name does not resolve: clients may be unable to follow redirects.", description: "orders: About hostname_unresolved.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/hostname_unresolved", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClientsRejected, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClientsRejected, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: clients_rejected, priority: P2, severity: warning },
          exp_annotations: { summary: "Clients rejected: a node closes their connections or refuses their reads.", description: "orders: About clients_rejected.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/clients_rejected", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFailoverTrafficMissing, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFailoverTrafficMissing, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: failover_traffic_missing, priority: P2, severity: warning },
          exp_annotations: { summary: "Traffic missing after a failover: clients do not use the new primary.", description: "orders: About failover_traffic_missing.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/failover_traffic_missing", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFullWithinHours, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFullWithinHours, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: full_within_hours, priority: P2, severity: warning },
          exp_annotations: { summary: "Limit reached within hours: a node will refuse writes or connections.", description: "orders: About full_within_hours.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/full_within_hours", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterRequestsFailing, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterRequestsFailing, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: requests_failing, priority: P2, severity: warning },
          exp_annotations: { summary: "Failing requests: applications get errors, or fewer requests succeed than expected.", description: "orders: About requests_failing.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/requests_failing", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterKeysFlushed, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterKeysFlushed, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: keys_flushed, priority: P2, severity: warning },
          exp_annotations: { summary: "Keys flushed or lost: a flush has emptied a primary, or a shard that may be a cache has lost data.", description: "orders: About keys_flushed.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/keys_flushed", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeSaturated, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeSaturated, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_saturated, priority: P2, severity: warning },
          exp_annotations: { summary: "Saturated node: its main thread is almost always busy, so more load will make clients wait.", description: "orders: About node_saturated.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_saturated", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFragmentationElevated, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFragmentationElevated, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: fragmentation_elevated, priority: P3, severity: info },
          exp_annotations: { summary: "Elevated fragmentation: a node uses more memory than its data needs.", description: "orders: About fragmentation_elevated.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/fragmentation_elevated", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterGossipRateHigh, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterGossipRateHigh, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: gossip_rate_high, priority: P3, severity: info },
          exp_annotations: { summary: "High gossip rate: a node sends more cluster bus messages than a stable cluster needs.", description: "orders: About gossip_rate_high.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/gossip_rate_high", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterMigrationSlow, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterMigrationSlow, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: migration_slow, priority: P3, severity: info },
          exp_annotations: { summary: "Slow slot migration: slots have been open for too long, or their keys have stopped moving.", description: "orders: About migration_slow.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/migration_slow", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterSlotsImbalanced, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterSlotsImbalanced, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: slots_imbalanced, priority: P3, severity: info },
          exp_annotations: { summary: "Unbalanced slots: one primary owns many more slots than the others.", description: "orders: About slots_imbalanced.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/slots_imbalanced", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterLoadImbalanced, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterLoadImbalanced, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: load_imbalanced, priority: P3, severity: info },
          exp_annotations: { summary: "Unbalanced load: one shard will reach its capacity before the others.", description: "orders: About load_imbalanced.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/load_imbalanced", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterConfigRisky, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterConfigRisky, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: config_risky, priority: P3, severity: info },
          exp_annotations: { summary: "Risky settings: a failure will cost more time or data than necessary.", description: "orders: About config_risky.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/config_risky", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodesDiffer, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodesDiffer, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: nodes_differ, priority: P3, severity: info },
          exp_annotations: { summary: "Nodes differ in functions, modules, users or client settings: requests may fail after a failover.", description: "orders: About nodes_differ.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/nodes_differ", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFailureDomainRisk, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFailureDomainRisk, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: failure_domain_risk, priority: P3, severity: info },
          exp_annotations: { summary: "Single point of failure: losing one host or zone would uncover slots or lose the quorum.", description: "orders: About failure_domain_risk.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/failure_domain_risk", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterTooFewPrimaries, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterTooFewPrimaries, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: too_few_primaries, priority: P3, severity: info },
          exp_annotations: { summary: "Too few voting primaries: if one fails, there may be no majority for a failover.", description: "orders: About too_few_primaries.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/too_few_primaries", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterGhostNodes, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterGhostNodes, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: ghost_nodes, priority: P3, severity: info },
          exp_annotations: { summary: "Ghost nodes: removed nodes are still in the node tables and may return with old data.", description: "orders: About ghost_nodes.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/ghost_nodes", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterLuaMemoryHigh, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterLuaMemoryHigh, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: lua_memory_high, priority: P3, severity: info },
          exp_annotations: { summary: "High script memory: Lua scripts use memory that eviction cannot free.", description: "orders: About lua_memory_high.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/lua_memory_high", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterBigKeys, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterBigKeys, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: big_keys, priority: P3, severity: info },
          exp_annotations: { summary: "Big keys: a node blocks while such a key is migrated or deleted.", description: "orders: About big_keys.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/big_keys", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterVersionsMixed, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterVersionsMixed, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: versions_mixed, priority: P3, severity: info },
          exp_annotations: { summary: "Mixed versions: some commands work on some shards only, and a failover may break replication.", description: "orders: About versions_mixed.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/versions_mixed", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFailoverHappened, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFailoverHappened, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: failover_happened, priority: P3, severity: info },
          exp_annotations: { summary: "Failover: a replica took over the slots of its primary.", description: "orders: About failover_happened.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/failover_happened", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClockSkew, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClockSkew, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: clock_skew, priority: P3, severity: info },
          exp_annotations: { summary: "Clock skew: keys may expire early or late after a failover.", description: "orders: About clock_skew.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/clock_skew", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterCertExpiring, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterCertExpiring, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: cert_expiring, priority: P3, severity: info },
          exp_annotations: { summary: "Certificate expiring: new TLS connections will fail.", description: "orders: About cert_expiring.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/cert_expiring", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodesMisplaced, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodesMisplaced, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: nodes_misplaced, priority: P3, severity: info },
          exp_annotations: { summary: "Misplaced nodes: a primary has no slots, replicas are spread unevenly, or a removed node is back.", description: "orders: About nodes_misplaced.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/nodes_misplaced", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterFullWithinDays, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterFullWithinDays, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: full_within_days, priority: P3, severity: info },
          exp_annotations: { summary: "Limit reached within days: memory, connections, CPU time or a replication buffer will not suffice.", description: "orders: About full_within_days.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/full_within_days", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterClientErrors, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterClientErrors, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: client_errors, priority: P3, severity: info },
          exp_annotations: { summary: "Client errors: some client keeps sending requests or logins that fail.", description: "orders: About client_errors.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/client_errors", status_url: "http://rce:19121/clusters/orders" } }] }
      - { eval_time: 1m, alertname: RedisClusterNodeStalled, exp_alerts: [] }
      - { eval_time: 0m, alertname: RedisClusterNodeStalled, exp_alerts: [{
          exp_labels: { redis_cluster: orders, check: node_stalled, priority: P3, severity: info },
          exp_annotations: { summary: "Stall: a node was blocked for seconds, and all its clients had to wait.", description: "orders: About node_stalled.", headline: H., finding: F., first_step: S., worst: "true",
            runbook_url: "http://rce:19121/runbooks/node_stalled", status_url: "http://rce:19121/clusters/orders" } }] }
