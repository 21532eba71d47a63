# The job for the series that no rule reads fires no alert about the exporter. Written by hand.
rule_files: [../exporter.rules.yml]
evaluation_interval: 30s
tests:
  - name: a pair of exporters; the slow scrapes of one are rare, and those of the other fail
    interval: 30s
    input_series:
      - { series: 'up{instance="rce-1:19121",job="j"}', values: '1+0x80' }
      - { series: 'up{instance="rce-2:19121",job="j"}', values: '1+0x80' }
      - { series: 'up{instance="rce-1:19121",job="j-other"}', values: '1 _x7 1 _x7 1 _x7 1 _x7 1 _x7 1 _x7 1 _x7 1 _x7 1 _x7 1' }
      - { series: 'up{instance="rce-2:19121",job="j-other"}', values: '1+0x10 0+0x69' }
      - { series: 'rediscluster_up{instance="rce-1:19121",job="j",redis_cluster="orders"}', values: '1+0x80' }
      - { series: 'rediscluster_up{instance="rce-2:19121",job="j",redis_cluster="orders"}', values: '1+0x80' }
      - { series: 'rediscluster_alert{instance="rce-1:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '0+0x80' }
      - { series: 'rediscluster_alert{instance="rce-2:19121",job="j",redis_cluster="orders",check="cluster_unreachable"}', values: '0+0x80' }
      - { series: 'rediscluster_node_info{instance="rce-1:19121",job="j",redis_cluster="orders",node_id="a"}', values: '1+0x80' }
      - { series: 'rediscluster_node_info{instance="rce-2:19121",job="j",redis_cluster="orders",node_id="a"}', values: '1+0x80' }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[40m])', eval_time: 40m, exp_samples: [] }
