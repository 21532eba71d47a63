# Tests of the annotations in alerts/health.rules.yml, written by hand.
rule_files: [../health.rules.yml]
evaluation_interval: 1m
tests:
  - name: each alert has its own text, and links lead to the exporter that sees the problem, whatever the name of the cluster
    interval: 1m
    input_series:
      - { series: 'rediscluster_up{instance="blind",redis_cluster="a b?#+/\""}', values: 1 }
      - { series: 'rediscluster_alert{instance="blind",redis_cluster="a b?#+/\"",check="node_slow"}', values: 0 }
      - { series: 'rediscluster_alert{exporter_url="https://x",redis_cluster="a b?#+/\"",check="node_slow",redis_node="n",priority="P1"}', values: 1 }
      - { series: 'rediscluster_alert_text{redis_cluster="a b?#+/\"",check="node_slow",redis_node="m",text="Other."}', values: 1 }
      - { series: 'rediscluster_alert_text{redis_cluster="a b?#+/\"",check="node_slow",redis_node="n",text="5 %d {{ . }} <b>"}', values: 1 }
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisClusterNodeSlow
        exp_alerts:
          - exp_labels: { redis_cluster: 'a b?#+/"', check: node_slow, redis_node: "n", priority: P1 }
            exp_annotations:
              summary: "Slow node: clients wait for its replies."
              description: 'a b?#+/": 5 %d {{ . }} <b>'
              headline: ""
              finding: ""
              first_step: ""
              worst: ""
              runbook_url: https://x/runbooks/node_slow
              status_url: https://x/clusters/a%20b%3F%23%2B%2F%22

  - name: the steps of the second label follow those of the first
    interval: 1m
    input_series:
      - { series: 'rediscluster_alert{instance="rce",redis_cluster="orders",check="node_slow"}', values: 1 }
      - series: 'rediscluster_alert_text{redis_cluster="orders",check="node_slow",text="Slow. First: A. The status page has the remaining steps.",more_steps=" Step 2: B. The status page has the remaining steps."}'
        values: 1
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisClusterNodeSlow
        exp_alerts:
          - exp_labels: { redis_cluster: orders, check: node_slow }
            exp_annotations:
              summary: "Slow node: clients wait for its replies."
              description: "orders: Slow. First: A. The status page has the remaining steps. Step 2: B. The status page has the remaining steps."
              headline: ""
              finding: ""
              first_step: ""
              worst: ""
              runbook_url: http://rce/runbooks/node_slow
              status_url: http://rce/clusters/orders

  - name: while the exporter is away, the links stay and the text has no steps, which may be outdated
    interval: 1m
    input_series:
      - { series: 'rediscluster_up{instance="rce",redis_cluster="orders"}', values: 1 stale }
      - { series: 'rediscluster_alert{instance="rce",redis_cluster="orders",check="node_slow",redis_shard="s",redis_node="n"}', values: 1 stale }
      - { series: 'rediscluster_alert_text{redis_cluster="orders",check="node_slow",redis_shard="s",redis_node="n",text="Old."}', values: 1 stale }
    alert_rule_test:
      - eval_time: 2m
        alertname: RedisClusterNodeSlow
        exp_alerts:
          - exp_labels: { redis_cluster: orders, check: node_slow, redis_shard: s, redis_node: "n" }
            exp_annotations:
              summary: "Slow node: clients wait for its replies."
              description: "orders, shard s, node n. First: open the status page of the exporter, which has the steps for this case."
              headline: ""
              finding: ""
              first_step: ""
              worst: ""
              runbook_url: http://rce/runbooks/node_slow
              status_url: http://rce/clusters/orders

  - name: the parts are copied with their line ends, and a cluster that is unreachable with many others has another headline
    interval: 1m
    input_series:
      - { series: 'rediscluster_alert{instance="rce",redis_cluster="orders",check="cluster_unreachable"}', values: 1 }
      - { series: 'rediscluster_unreachable_together{redis_cluster="orders"}', values: 1 }
      - series: 'rediscluster_alert_text{redis_cluster="orders",check="cluster_unreachable",text="A. B.",headline="A.",finding="B.",first_step="Run:\n`a <b>`"}'
        values: 1
    alert_rule_test:
      - eval_time: 0m
        alertname: RedisClusterClusterUnreachable
        exp_alerts:
          - exp_labels: { redis_cluster: orders, check: cluster_unreachable, together: "true" }
            exp_annotations:
              summary: "Cluster unreachable: no node replies to the exporter, and clients may be cut off, too. Many clusters are unreachable at once: the exporter's own network may be the cause."
              description: "orders: Many clusters are unreachable at once: the exporter's own network may be the cause. A. B."
              headline: "Many clusters are unreachable at once: the exporter's own network may be the cause."
              finding: A. B.
              first_step: "Run:\n`a <b>`"
              worst: ""
              runbook_url: http://rce/runbooks/cluster_unreachable
              status_url: http://rce/clusters/orders

  - name: a dead shard keeps its label, and has the text of the new exporter that knows only its alias
    interval: 1m
    input_series:
      - { series: 'rediscluster_shard_alias_timestamp_seconds{instance="old",redis_cluster="orders",redis_shard="s",alias="x"}', values: 100 stale }
      - { series: 'rediscluster_alert{instance="new",redis_cluster="orders",check="slots_uncovered",redis_shard="x"}', values: _ 1 1 }
      - { series: 'rediscluster_alert_text{redis_cluster="orders",check="slots_uncovered",redis_shard="a",text="Other."}', values: _ 1 1 }
      - series: 'rediscluster_alert_text{redis_cluster="orders",check="slots_uncovered",redis_shard="x",text="Dead.",headline="H.",finding="F.",first_step="S.",worst="true"}'
        values: _ 1 1
    alert_rule_test:
      - eval_time: 2m
        alertname: RedisClusterSlotsUncovered
        exp_alerts:
          - exp_labels: { redis_cluster: orders, check: slots_uncovered, redis_shard: s }
            exp_annotations:
              summary: "Uncovered slots: no live node serves them, and commands on their keys fail."
              description: "orders: Dead."
              headline: H.
              finding: F.
              first_step: S.
              worst: "true"
              runbook_url: http://new/runbooks/slots_uncovered
              status_url: http://new/clusters/orders
