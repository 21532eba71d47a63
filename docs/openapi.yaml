openapi: 3.1.0
info:
  title: redis-cluster-exporter
  version: "1"
  summary: Findings, topology, events and incidents of Redis and Valkey Clusters, as JSON.
  description: |
    Replies show the last finished poll and never wait for a node. Times are seconds since the Unix epoch, by the
    exporter's clock. Slots are text as in CLUSTER NODES: `0-5460 5462`, empty for none. Unknown values are `null`.
    Within version 1 keys may be added; none is removed or changes its meaning.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://localhost:19121
security: []
paths:
  /api/v1/clusters:
    get:
      operationId: listClusters
      summary: Verdict, signals and findings of all clusters, in the order of the configuration.
      responses:
        "200":
          description: As `check --format json` prints it, without `shards` and `signal_history`.
          content: { application/json: { schema: { $ref: "#/components/schemas/Report" } } }
  /api/v1/clusters/{name}:
    get:
      operationId: getCluster
      summary: One cluster, with its topology and the node tables of its nodes.
      parameters: [{ $ref: "#/components/parameters/name" }]
      responses:
        "200":
          description: A list of one cluster.
          content: { application/json: { schema: { $ref: "#/components/schemas/ClusterReport" } } }
        "404": { $ref: "#/components/responses/NoSuchCluster" }
  /api/v1/clusters/{name}/events:
    get:
      operationId: listEvents
      summary: Events of one cluster, newest first.
      parameters: [{ $ref: "#/components/parameters/name" }]
      responses:
        "200":
          description: "The last 256 findings, the last 256 slot moves, the last 256 changed settings and the last 256 other events. With a state file, they include those from before the exporter started."
          content: { application/json: { schema: { $ref: "#/components/schemas/Events" } } }
        "404": { $ref: "#/components/responses/NoSuchCluster" }
  /api/v1/clusters/{name}/incidents:
    get:
      operationId: listIncidents
      summary: Incidents of one cluster, newest first.
      parameters: [{ $ref: "#/components/parameters/name" }]
      responses:
        "200":
          description: "The open incidents, and up to 30 of the last 30 days. With a state file, they include those from before the exporter started."
          content: { application/json: { schema: { $ref: "#/components/schemas/Incidents" } } }
        "404": { $ref: "#/components/responses/NoSuchCluster" }
  /api/v1/clusters/{name}/load:
    get:
      operationId: getLoad
      summary: The load of each shard that has slots, now and in the last half hour.
      parameters: [{ $ref: "#/components/parameters/name" }]
      responses:
        "200":
          description: "The figures of the charts on the status page, to three digits."
          content: { application/json: { schema: { $ref: "#/components/schemas/Load" } } }
        "404": { $ref: "#/components/responses/NoSuchCluster" }
  /api/v1/clusters/{name}/ok-to-stop:
    get:
      operationId: okToStop
      summary: Whether these nodes may be stopped now, all at the same time.
      description: "The status code is the answer, for `curl --fail` in scripts. Clients that prefer text/plain get text."
      parameters:
        - $ref: "#/components/parameters/name"
        - name: node
          in: query
          description: "host:port, host (all nodes there), node id, or pod name; can be repeated."
          schema: { type: array, items: { type: string } }
        - name: zone
          in: query
          description: "All nodes of this availability zone (INFO availability_zone, Valkey); can be repeated."
          schema: { type: array, items: { type: string } }
      responses:
        "200":
          description: "Yes."
          content: { application/json: { schema: { $ref: "#/components/schemas/StopAnswer" } } }
        "409":
          description: "No, with the reasons."
          content: { application/json: { schema: { $ref: "#/components/schemas/StopAnswer" } } }
        "503":
          description: "Cannot tell, with the reason."
          content: { application/json: { schema: { $ref: "#/components/schemas/StopAnswer" } } }
        "400":
          description: No node is given, or a parameter is unknown.
          content: { text/plain: { schema: { type: string } } }
        "404":
          description: No cluster of this name is configured, or it has no such node.
          content: { text/plain: { schema: { type: string } } }
  /api/v1/check:
    get:
      operationId: check
      summary: The report that `check --exporter` prints.
      parameters:
        - { name: cluster, in: query, description: One configured cluster. The default is all., schema: { type: string } }
        - { name: format, in: query, schema: { enum: [brief, text, json], default: text } }
        - { name: width, in: query, description: Columns of the brief form., schema: { type: integer, default: 100 } }
        - { name: terminal, in: query, description: Whether the brief form may wrap its first line., schema: { type: boolean, default: false } }
        - { name: colours, in: query, schema: { type: boolean, default: false } }
        - { name: url, in: query, description: The beginning of the links to runbooks., schema: { type: string, maxLength: 500 } }
      responses:
        "200":
          description: The report, and the worst verdict of its clusters. That of a cluster without a recent poll is unknown.
          content: { application/json: { schema: { $ref: "#/components/schemas/CheckReport" } } }
        "400":
          description: No cluster of this name is configured, or a value is invalid.
          content: { text/plain: { schema: { type: string } } }
  /api/v1/sd:
    get:
      operationId: serviceDiscovery
      summary: One target per cluster, for `http_sd_configs` of Prometheus.
      responses:
        "200":
          description: A list of target groups.
          content: { application/json: { schema: { $ref: "#/components/schemas/Targets" } } }
        "400":
          description: The request has no usable Host header.
          content: { text/plain: { schema: { type: string } } }
  /metrics:
    get:
      operationId: getMetrics
      summary: The metrics for Prometheus.
      parameters:
        - name: cluster
          in: query
          description: Only the cluster with this configured name, and the exporter itself.
          schema: { type: string }
        - name: series
          in: query
          description: Only the series that the alert rules read, or only all others. Without it, the reply has both sets.
          schema: { type: string, enum: [rules, other] }
      responses:
        "200":
          description: The Prometheus text format, or OpenMetrics if the Accept header asks for it.
          content:
            text/plain: { schema: { type: string } }
            application/openmetrics-text: { schema: { type: string } }
        "400":
          description: A parameter is repeated, or its value is unknown.
          content: { text/plain: { schema: { type: string } } }
components:
  parameters:
    name:
      name: name
      in: path
      required: true
      description: The configured name.
      schema: { type: string }
  responses:
    NoSuchCluster:
      description: No cluster of this name is configured.
      content: { text/plain: { schema: { type: string } } }
  schemas:
    Report:
      type: object
      required: [version, clusters]
      properties:
        version: { const: 1 }
        clusters: { type: array, items: { $ref: "#/components/schemas/Summary" } }
    ClusterReport:
      type: object
      required: [version, clusters]
      properties:
        version: { const: 1 }
        clusters: { type: array, minItems: 1, maxItems: 1, items: { $ref: "#/components/schemas/Cluster" } }
    CheckReport:
      type: object
      required: [version, verdict, report]
      properties:
        version: { const: 1 }
        verdict: { enum: [P1, P2, P3, ok, unknown] }
        report: { anyOf: [{ type: string }, { $ref: "#/components/schemas/Report" }] }
    Summary:
      type: object
      required: [name, verdict, judged_at, impact, stale, signals, findings, migrations, unknown, not_applicable, notes]
      properties: &summary
        name: { type: string, description: The configured name. }
        owner: { type: string, description: The configured owner; absent without one. }
        environment: { type: string, description: The configured environment; absent without one. }
        verdict:
          enum: [P1, P2, P3, ok, unknown]
          description: "The highest priority that fires, ok, or unknown if too few nodes reply."
        judged_at: { type: [number, "null"], description: Time of the poll; null before the first. }
        impact:
          type: [array, "null"]
          items: { $ref: "#/components/schemas/Impact" }
          description: "Trouble that clients have now: empty without any, null if that is not known."
        stale: { type: boolean, description: Whether the last poll is older than three poll intervals. }
        signals: { anyOf: [{ $ref: "#/components/schemas/Signals" }, { type: "null" }], description: Null before the first poll. }
        shards: { type: array, items: { $ref: "#/components/schemas/Shard" }, description: "Those with a problem first. Absent before the first poll, and in the list of all clusters." }
        signal_history: { $ref: "#/components/schemas/SignalHistory" }
        usage: { $ref: "#/components/schemas/Usage" }
        findings: { type: array, items: { $ref: "#/components/schemas/Finding" }, description: Worst first. }
        migrations: { type: array, items: { $ref: "#/components/schemas/Transfer" }, description: "Speed and progress of the slots that move now, by source and target." }
        unknown: { type: array, items: { $ref: "#/components/schemas/Unknown" }, description: Checks without a result. }
        not_applicable: { type: array, items: { $ref: "#/components/schemas/Unknown" }, description: "Checks whose data does not exist on these servers, as on some managed services." }
        notes: { type: array, items: { $ref: "#/components/schemas/Note" }, description: "Information that affects no verdict and no alert." }
    Cluster:
      type: object
      required: [name, verdict, judged_at, impact, stale, signals, findings, migrations, unknown, not_applicable, notes, topology, views]
      properties:
        <<: *summary
        topology: { anyOf: [{ $ref: "#/components/schemas/Topology" }, { type: "null" }], description: Null before the first poll. }
        views: { anyOf: [{ $ref: "#/components/schemas/Views" }, { type: "null" }], description: Null before the first poll. }
    Signals:
      type: object
      description: |
        Describes a node, a shard or a cluster. Lag, fragmentation, gossip and the time until full are those of the worst node. The other
        values are those of the primaries. A sum is null if one of its parts is.
      required: [slot_coverage, lag, fragmentation, gossip, memory_used_bytes, memory_limit_bytes, keys, hit_ratio, full_in_seconds]
      properties:
        slot_coverage:
          anyOf:
            - type: "null"
            - type: object
              required: [covered, slots, severity]
              properties:
                covered: { type: integer, description: Slots with a live owner. }
                slots: { type: integer, description: "Slots of the primary, or 16384." }
                severity: &signal_severity { enum: [P1, P2, P3, null], description: Of the worst finding about this signal. }
        lag:
          anyOf:
            - type: "null"
            - type: object
              required: [node, bytes, seconds, limit_bytes, limit_seconds, severity]
              properties:
                node: { $ref: "#/components/schemas/Label" }
                bytes: { type: integer }
                seconds: { type: [number, "null"] }
                limit_bytes: { type: [integer, "null"] }
                limit_seconds: { type: number }
                severity: *signal_severity
        fragmentation:
          anyOf:
            - type: "null"
            - type: object
              required: [node, ratio, wasted_bytes, limit_ratio, limit_bytes, is_low, severity]
              properties:
                node: { $ref: "#/components/schemas/Label" }
                ratio: { type: number }
                wasted_bytes: { type: integer }
                limit_ratio: { type: number }
                limit_bytes: { type: integer, description: A check fires only above both limits. }
                is_low: { type: boolean, description: Whether the node uses and wastes so little that its ratio means nothing. }
                severity: *signal_severity
        gossip:
          anyOf:
            - type: "null"
            - type: object
              required: [node, per_second, limit_per_second, severity]
              properties:
                node: { $ref: "#/components/schemas/Label" }
                per_second: { type: number, description: "Sent cluster bus messages in the last minute, without those of type publish." }
                limit_per_second: { type: number }
                severity: *signal_severity
        memory_used_bytes: { type: [integer, "null"] }
        memory_limit_bytes: { type: [integer, "null"], description: "maxmemory, else the memory of the host. Null for a cluster in which a primary has no maxmemory." }
        keys: { type: [integer, "null"] }
        hit_ratio: { type: [number, "null"], description: "Share of the recent reads of the shard or cluster that found their key. Null without reads, and for a replica." }
        full_in_seconds: { type: [number, "null"], description: Time until the memory is full. 0 if it is full. Null without a forecast. }
    Shard:
      type: object
      description: A primary with its replicas. In a split brain, each of the two primaries has an entry.
      required: [shard, slots, signals, nodes]
      properties:
        shard: { type: string }
        slots: { $ref: "#/components/schemas/Slots" }
        signals: { $ref: "#/components/schemas/Signals" }
        nodes:
          type: array
          description: The primary first.
          items:
            type: object
            required: [node, role, up, signals]
            properties:
              node: { $ref: "#/components/schemas/Label" }
              role: { enum: [primary, replica, null] }
              up: { type: boolean }
              signals: { $ref: "#/components/schemas/Signals" }
              ping_p50_seconds: { type: [number, "null"], description: "The median of the PINGs of the last two to four minutes. Null if the node gets none, or does not reply." }
              ping_p99_seconds: { type: [number, "null"] }
              ping_p99_is_lower_limit: { type: boolean, description: Whether the p99 is above the last bound of the histogram. }
    Usage:
      type: object
      description: "What the whole cluster is used for. Absent before the first poll, and in the list of all clusters."
      required: [commands, clients, key_prefixes, unexplained_memory_bytes, unexplained_by_shard]
      properties:
        commands:
          type: array
          description: The commands of applications between the last two slow polls, those with the most time first.
          items:
            type: object
            required: [command, calls_per_second, time_ratio, mean_seconds, p99_seconds]
            properties:
              command: { type: string }
              calls_per_second: { type: number }
              time_ratio: { type: number, description: Share of the time of all these commands. }
              mean_seconds: { type: number }
              p99_seconds: { type: [number, "null"], description: Null without LATENCY HISTOGRAM. }
              p99_is_lower_limit: { type: boolean, description: Whether the p99 is above the last bound of the histogram. }
        clients:
          type: array
          description: Those with the most connections first; empty without client_stats.
          items:
            type: object
            required: [user, client_name, connections]
            properties:
              user: { type: string }
              client_name: { type: string }
              connections: { type: integer }
        key_prefixes:
          type: array
          description: Estimates, those with the most memory first and other last; empty without key_prefixes, and while a shard has no sample.
          items:
            type: object
            required: [prefix, keys, memory_bytes, memory_without_ttl_bytes]
            properties:
              prefix: { type: string }
              keys: { type: number }
              memory_bytes: { type: number }
              memory_without_ttl_bytes: { type: [number, "null"], description: Null if the TTLs cannot be read. }
        unexplained_memory_bytes: { type: [number, "null"], description: The memory of the keys that the samples do not explain. }
        unexplained_by_shard:
          type: array
          items:
            type: object
            required: [shard, memory_bytes]
            properties:
              shard: { type: string }
              memory_bytes: { type: number }
    SignalHistory:
      type: object
      description: The worst value of the cluster in each step of the last half hour, oldest first. Absent where `shards` is.
      required: [start, step_seconds, slots_covered, replication_lag_bytes, fragmentation_ratio, gossip_per_second]
      properties:
        start: { type: number }
        step_seconds: { type: integer }
        slots_covered: { type: array, items: { type: [number, "null"] } }
        replication_lag_bytes: { type: array, items: { type: [number, "null"] } }
        fragmentation_ratio: { type: array, items: { type: [number, "null"] }, description: Low fragmentation counts as 1. }
        gossip_per_second: { type: array, items: { type: [number, "null"] } }
    Finding:
      type: object
      required: [check, severity, since, subject, summary, changes, impact, evidence, situation, cause, steps, commands, last_resort, runbook]
      properties:
        check: { $ref: "#/components/schemas/Code" }
        severity: { $ref: "#/components/schemas/Severity" }
        since: { type: number, description: Time of the first of the consecutive polls that show it. }
        subject: { $ref: "#/components/schemas/Subject" }
        summary: { type: string, description: One sentence with the values. }
        changes: { $ref: "#/components/schemas/Changes" }
        impact: { anyOf: [{ $ref: "#/components/schemas/Impact" }, { type: "null" }], description: Trouble that it causes for clients; only findings about slots have it. }
        evidence: { type: object, description: Observed values by name. }
        situation: { type: [string, "null"], description: "The section of the runbook that describes the case; null if the runbook has the same steps for all findings." }
        cause: { type: [string, "null"], description: "The check of the root cause, whose steps come first. This finding has none then. It can be its own check, if another finding has the steps for several nodes." }
        steps: { type: array, items: { $ref: "#/components/schemas/Step" }, description: "What to do, in this order." }
        commands: { type: array, items: { type: string }, description: The commands of all steps. }
        last_resort: { anyOf: [{ $ref: "#/components/schemas/LastResort" }, { type: "null" }], description: "The way out if a node or volume is gone permanently. It is no part of steps and commands." }
        runbook: { type: string, pattern: "^/runbooks/[a-z_]+$" }
    Changes:
      type: array
      maxItems: 3
      description: Numbers of the servers that rose at the same time, the largest rise first. They need not be the cause.
      items:
        type: object
        required: [text, node, field, unit, before, now]
        properties:
          text: { type: string, description: One sentence with both values. }
          node: { $ref: "#/components/schemas/Label" }
          field: { type: string, description: "The field of INFO or CLUSTER INFO, such as evicted_keys or cmdstat_get." }
          unit: { enum: [per_second, bytes_per_second, time_ratio, bytes, count] }
          before: { type: number, description: The highest value five to ten minutes earlier. }
          now: { type: number }
    LastResort:
      type: object
      required: [text, steps]
      properties:
        text: { type: string, description: "When to choose it, and what is lost by it." }
        steps: { type: array, items: { $ref: "#/components/schemas/Step" } }
    Step:
      type: object
      required: [text, commands, comments, on_host, action, nodes, must_succeed, procedures]
      properties:
        text: { type: string }
        commands: { type: array, items: { type: string }, description: "Each is one program with its arguments: redis-cli, the exporter, or a tool of the host. It needs no terminal, and takes the password from REDISCLI_AUTH." }
        on_host: { type: [string, "null"], description: "Where to do it, if that is no command of the server." }
        comments: { type: array, items: { type: string }, description: "The comment of each command, in the same order; empty if it has none. A warning begins with `Caution:`." }
        action: { type: [string, "null"], description: "What is done by hand before the commands. The end of /runbooks/procedures lists the names." }
        nodes: { type: array, items: { $ref: "#/components/schemas/Label" }, description: "The nodes that the action is done to; empty if the exporter does not know them." }
        must_succeed: { type: boolean, description: "Whether the later steps may be followed only if each command of this step has exited with 0." }
        procedures: { type: array, items: { type: string }, description: "The procedures that the step belongs to, the outermost first. Each name is an anchor in /runbooks/procedures." }
    Transfer:
      type: object
      required: [source, target, moved_slots, keys_per_second, bytes_per_second, done_ratio, seconds_left]
      properties:
        source: { $ref: "#/components/schemas/Label" }
        target: { $ref: "#/components/schemas/Label" }
        moved_slots: { type: integer, description: Slots that have moved since the migration was first seen. }
        keys_per_second: { type: [number, "null"] }
        bytes_per_second: { type: [number, "null"] }
        done_ratio: { type: [number, "null"], description: "Share of the data in the open slots that has moved, 0 to 1; an estimate for atomic migrations." }
        seconds_left: { type: [number, "null"], description: Time until the slots that are open now have moved. }
    Impact:
      type: object
      required: [effect, slots_ratio, commands_ratio, commands_per_second]
      properties:
        effect: { enum: [commands_fail, two_primaries, redirected, new_clients_fail] }
        slots_ratio: { type: number, description: "Affected share of the 16384 slots, 0 to 1." }
        commands_ratio: { type: [number, "null"], description: "Their share of all commands before the fault, 0 to 1; null if that is not known. For a cluster, `commands_fail` includes the requests that fail on other slots, here and in the rate." }
        commands_per_second: { type: [number, "null"], description: Commands per second on these slots before the fault. }
    Unknown:
      type: object
      required: [check, why]
      properties:
        check: { $ref: "#/components/schemas/Code" }
        why: { type: string }
    Note:
      type: object
      required: [note, subject, summary, evidence, commands]
      properties:
        note: { enum: [announced_addresses_differ, clients_redirected, exporter_clock_differs, exporter_outside, hostnames_unresolved, key_prefixes_denied, optional_rights_missing, own_address_differs, pings_load_bus, publish_loads_bus, replica_age_unlimited, requests_stopped, seeds_failing, stream_entries_removed_unread, stream_groups_at_oldest_entry, stream_groups_gone, stream_groups_left_out, stream_groups_over_limit, stream_lag_unknown, watched_keys_denied, watched_keys_never_seen, watched_keys_not_read, watched_keys_of_other_type, watched_keys_unsupported, watched_schedules_of_other_type, writes_may_be_paused], description: Kind of note; later versions may have more. }
        subject: { $ref: "#/components/schemas/Subject" }
        summary: { type: string, description: One sentence with the values. }
        evidence: { type: object, description: "For missing permissions: effects (by refused command) and acl (the command that adds them). For failing seeds: advice (by seed)." }
        commands: { type: array, items: { type: string }, description: "Commands that solve it, in their order." }
    StopAnswer:
      type: object
      required: [version, cluster, ok_to_stop, nodes, polled_at, reasons, unknown, handovers, risks]
      properties:
        version: { const: 1 }
        cluster: { type: string, description: The configured name. }
        ok_to_stop: { enum: ["yes", "no", unknown] }
        nodes: { type: array, items: { $ref: "#/components/schemas/Label" } }
        polled_at: { type: [number, "null"], description: Time of the poll; null before the first. }
        reasons: { type: array, items: { $ref: "#/components/schemas/StopReason" }, description: Why the nodes must not be stopped. }
        unknown: { type: array, items: { type: string }, description: "What is not known, one sentence each." }
        handovers:
          type: array
          description: "Planned failovers after which the nodes may be stopped. Empty if none is needed, or none helps."
          items:
            type: object
            required: [from, to, command, wait_for]
            properties:
              from: { $ref: "#/components/schemas/Label" }
              to: { $ref: "#/components/schemas/Label" }
              command: { type: string, description: The shell command that starts the failover. }
              wait_for: { type: string, description: "The shell command that waits for its end, before the next handover. It fails if the handover does not happen." }
        risks: { type: array, items: { $ref: "#/components/schemas/StopReason" }, description: What could go wrong while the nodes are stopped. }
    StopReason:
      type: object
      required: [reason, subject, summary, evidence]
      properties:
        reason:
          enum: [failover_needed, owner_lost, quorum_lost, writes_refused, last_candidate, migration_open, slots_uncovered, split_brain, no_failover_candidate, nodes_differ, syncs_held_back, own_address_differs]
          description: Later versions may have more.
        subject: { $ref: "#/components/schemas/Subject" }
        summary: { type: string, description: One sentence with the values. }
        evidence: { type: object, description: Observed values by name. }
    Code: { type: string, pattern: "^[a-z_]+$", description: Name of a check in docs/reference/alerts.md. }
    Severity: { enum: [P1, P2, P3] }
    Subject:
      type: object
      description: Only the keys that apply; none for the whole cluster.
      properties:
        slots: { $ref: "#/components/schemas/Slots" }
        nodes: { type: array, minItems: 1, items: { $ref: "#/components/schemas/Label" } }
        shard: { type: string }
    Slots: { type: string, pattern: "^([0-9]+(-[0-9]+)?( [0-9]+(-[0-9]+)?)*)?$" }
    Label: { type: string, description: Value of the label redis_node. }
    NodeId: { type: string, pattern: "^[0-9a-f]{40}$" }
    Topology:
      type: object
      required: [current_epoch, voting_primaries, voting_primaries_reachable, quorum_size, slots, bus_messages_expected_per_second, nodes]
      properties:
        current_epoch: { type: [integer, "null"] }
        voting_primaries: { type: integer }
        voting_primaries_reachable: { type: integer }
        quorum_size: { type: integer }
        slots:
          type: object
          required: [covered, contested, uncovered, open]
          properties:
            covered: { $ref: "#/components/schemas/Slots", description: With a live owner. }
            contested: { $ref: "#/components/schemas/Slots", description: "Claimed by two or more primaries, each in its own node table." }
            uncovered:
              type: object
              description: By reason.
              required: [unassigned, owner_gone, owner_failed, owner_unreachable, owner_unresponsive, owner_loading]
              properties:
                unassigned: { $ref: "#/components/schemas/Slots" }
                owner_gone: { $ref: "#/components/schemas/Slots", description: "The owner does not reply, and its peers have no address for it, or another node replies there." }
                owner_failed: { $ref: "#/components/schemas/Slots" }
                owner_unreachable: { $ref: "#/components/schemas/Slots" }
                owner_unresponsive: { $ref: "#/components/schemas/Slots" }
                owner_loading: { $ref: "#/components/schemas/Slots" }
            open: { type: array, items: { $ref: "#/components/schemas/Migration" } }
        bus_messages_expected_per_second: { type: number, description: Upper bound per node at this size and node timeout. }
        nodes: { type: array, items: { $ref: "#/components/schemas/Node" } }
    Migration:
      type: object
      required: [mechanism, slots, source, target, since, progressed_at, keys_remaining]
      properties:
        mechanism: { enum: [setslot, atomic] }
        slots: { $ref: "#/components/schemas/Slots", description: Empty if only the number of migrations is known. }
        source: { type: [string, "null"], description: "Label of the node, or its id if it has no label." }
        target: { type: [string, "null"], description: As source. }
        since: { type: [number, "null"] }
        progressed_at: { type: [number, "null"], description: Time of the last poll in which the source had fewer keys than before. }
        keys_remaining: { type: [integer, "null"] }
    Node:
      type: object
      required:
        [node, host_name, id, shard, role, primary, up, error, version, config_epoch, slots, failed, suspected_by, cluster_state_ok,
         response_seconds, memory_used_bytes, memory_limit_bytes, replication_offset_bytes, replication_lag_bytes,
         replication_lag_seconds, replication_link, bus_messages_sent_per_second]
      properties:
        node: { $ref: "#/components/schemas/Label" }
        host_name: { type: [string, "null"], description: Short name of its pod or host. }
        id: { $ref: "#/components/schemas/NodeId" }
        shard: { type: string }
        role: { enum: [primary, replica, null] }
        primary: { type: [string, "null"], description: Label of the primary that it follows. }
        up: { type: boolean, description: Whether it replied to every required command in the last poll. }
        error:
          description: Why not.
          anyOf:
            - type: "null"
            - type: object
              required: [kind, reason]
              properties:
                kind: { enum: [resolve, connect, tls, auth, denied, timeout, loading, busy, rejected, unsupported, too_large, protocol] }
                reason: { type: string }
        version: { type: [string, "null"] }
        config_epoch: { type: integer }
        slots: { $ref: "#/components/schemas/Slots", description: "According to its own node table; if it does not reply, to those of its peers." }
        failed: { type: boolean, description: Whether a majority of the voting primaries that reply flag it as FAIL. }
        suspected_by: { type: integer, description: Peers that reply and flag it as PFAIL or FAIL. }
        cluster_state_ok: { type: [boolean, "null"], description: Whether the node itself reports cluster_state ok. }
        response_seconds: { type: [number, "null"] }
        memory_used_bytes: { type: [integer, "null"] }
        memory_limit_bytes: { type: [integer, "null"], description: "maxmemory, or the memory of the host if maxmemory is not set." }
        replication_offset_bytes: { type: [integer, "null"] }
        replication_lag_bytes: { type: [integer, "null"] }
        replication_lag_seconds: { type: [number, "null"] }
        replication_link:
          description: Null for primaries.
          anyOf:
            - type: "null"
            - type: object
              required: [up, down_seconds, sync_in_progress]
              properties:
                up: { type: boolean }
                down_seconds: { type: [integer, "null"] }
                sync_in_progress: { type: boolean }
        bus_messages_sent_per_second: { type: [number, "null"], description: Without messages of type publish; null in the first poll. }
    Views:
      type: object
      required: [partitions, slot_maps, shared, silent]
      properties:
        partitions: { $ref: "#/components/schemas/Groups", description: "Groups of nodes that see each other as alive, largest first." }
        slot_maps: { $ref: "#/components/schemas/Groups", description: "Groups of nodes with the same slot map. First the map that most voting primaries have." }
        shared:
          type: array
          description: Different node tables. First the one that most voting primaries have. Nodes that are in no list of a table are alive in it.
          items:
            type: object
            required: [held_by, slot_map, suspected, failed, unknown]
            properties:
              held_by: { $ref: "#/components/schemas/Labels" }
              slot_map: { type: integer, description: Index into slot_maps. }
              suspected: { $ref: "#/components/schemas/Labels" }
              failed: { $ref: "#/components/schemas/Labels" }
              unknown: { $ref: "#/components/schemas/Labels", description: Nodes that are missing in the table. }
        silent: { $ref: "#/components/schemas/Labels", description: Nodes that did not return their node table. }
    Labels: { type: array, items: { $ref: "#/components/schemas/Label" } }
    Groups: { type: array, items: { $ref: "#/components/schemas/Labels" } }
    Load:
      type: object
      required: [version, name, stale, start, step_seconds, shards]
      properties:
        version: { const: 1 }
        name: { type: string }
        stale: { type: boolean, description: Whether the last poll is older than three poll intervals. }
        start: { type: [number, "null"], description: When the first step of each history began; null before the first poll. }
        step_seconds: { type: number, description: Length of a step. }
        shards: { type: array, items: { $ref: "#/components/schemas/ShardLoad" }, description: In the order of their slots. }
    ShardLoad:
      type: object
      required: [shard, primary, slots, up, requests_per_second, failed_ratio, response_seconds, busy_ratio, commands, history]
      properties:
        shard: { type: string }
        primary: { $ref: "#/components/schemas/Label" }
        slots: { type: string }
        up: { type: [boolean, "null"], description: Whether the query of the primary has succeeded. }
        requests_per_second: { type: [number, "null"], description: Requests of applications to all nodes of the shard. }
        failed_ratio: { type: [number, "null"], description: The share of them that fails; null without requests. }
        response_seconds: { type: [number, "null"], description: Response time of the primary. }
        ping_max_seconds: { type: [number, "null"], description: The longest PING to the primary since the previous poll. }
        busy_ratio: { type: [number, "null"], description: Share of the time in which the main thread of the primary works. }
        commands:
          type: array
          description: The commands that take most of the time of the primary, most first.
          items: &command_time
            type: object
            required: [command, time_ratio]
            properties:
              command: { type: string, description: As in INFO commandstats. }
              time_ratio: { type: number, description: Share of the elapsed time. A script includes the commands that it calls. }
        replica_commands: { type: array, items: *command_time, description: "The same for the replicas, without replicated writes." }
        history:
          type: object
          description: "One value for each step, oldest first: the highest of its polls. The last step is not finished."
          required: [up, requests_per_second, failed_ratio, response_seconds, busy_ratio]
          properties:
            up: { type: array, items: { type: [boolean, "null"] }, description: False if any query in the step has failed. }
            requests_per_second: &series { type: array, items: { type: [number, "null"] } }
            failed_ratio: *series
            response_seconds: *series
            ping_max_seconds: *series
            busy_ratio: *series
    Incidents:
      type: object
      required: [version, name, incidents, incidents_without_alert]
      properties:
        version: { const: 1 }
        name: { type: string }
        incidents:
          type: array
          description: The incidents in which at least one alert became due. Their `first_alert` is never null.
          items: { $ref: "#/components/schemas/Incident" }
        incidents_without_alert:
          type: array
          description: The others, in which clients or slots were without service for 15 seconds. One moves to `incidents` when an alert becomes due.
          items: { $ref: "#/components/schemas/Incident" }
    Incident:
      type: object
      description: A period with P1 or P2 findings.
      required: [id, severity, summary, page, started_at, start_known, ended_at, end_known, first_alert, worst_moment, changes, clients_affected,
        failed_requests, peak, slots_not_served, lost_keys, exporter_away, not_observed, changes_before, events, omitted_events, chart, follow_ups]
      properties:
        id: { type: string, description: "It is unique within the cluster, and never changes." }
        severity: { enum: [P1, P2], description: "The highest priority of its alerts, or of its findings if no alert became due." }
        summary: { type: string, description: The incident in one line. }
        page: { type: string, description: "The path of its page. With `.md` appended, the path of its Markdown." }
        started_at: { type: number, description: "The first poll with one of its findings, or the first short outage that a finding sums up." }
        start_known: { type: boolean, description: "False if the exporter had just started, so that the problem may be older." }
        ended_at: { type: [number, "null"], description: "The first poll without its findings. It is null while one is open, also after a relapse." }
        end_known: { type: [boolean, "null"], description: "False if it ended in a time of `exporter_away`. Then `ended_at` is the last poll with a finding." }
        first_alert:
          type: [object, "null"]
          description: Null only in `incidents_without_alert`.
          required: [at, check, severity]
          properties: { at: { type: number }, check: { type: string }, severity: { enum: [P1, P2] } }
        changes: { $ref: "#/components/schemas/Changes" }
        worst_moment:
          type: object
          description: The most urgent finding of the poll with the highest priority and the most failing requests.
          required: [at, check, summary]
          properties: { at: { type: number }, check: { type: string }, summary: { type: string } }
        clients_affected:
          type: object
          required: [from, until, seconds, basis]
          properties:
            from: { type: [number, "null"], description: The first failure; null if none was seen. }
            until: { type: [number, "null"], description: The last failure so far. }
            seconds: { type: [number, "null"], description: "The time with failures, without the pauses between them." }
            basis: { $ref: "#/components/schemas/Basis" }
        failed_requests:
          type: object
          required: [count, at_least, at_most, basis, counted_errors, estimated, reasons_for_limits]
          properties:
            count: { type: [integer, "null"], description: Null if its limits differ from it by more than a fifth. }
            at_least: { type: integer }
            at_most: { type: [integer, "null"] }
            basis: { $ref: "#/components/schemas/Basis" }
            counted_errors: { type: integer, description: The errors that servers have counted. A request that a client repeats has several. }
            estimated:
              type: object
              description: The limits of the requests that hung, or went to slots without service. Some of them may have got one of the `counted_errors`.
              required: [at_least, at_most]
              properties: { at_least: { type: integer }, at_most: { type: [integer, "null"] } }
            reasons_for_limits:
              type: array
              description: Why `count` is null. docs/how-it-decides.md explains the reasons, and later versions may add some.
              items: { type: string, examples: [scripts, repeats, load_changed, not_observed, timeouts] }
        peak:
          type: object
          required: [failed_ratio, basis]
          properties:
            failed_ratio: { type: [number, "null"], minimum: 0, maximum: 1, description: The highest share of failing requests in a poll. It lacks the requests that have timed out. }
            basis: { $ref: "#/components/schemas/Basis" }
        slots_not_served:
          type: object
          required: [seconds, slots_ratio, basis]
          properties:
            seconds: { type: [number, "null"], description: The time in which at least one slot was not served. }
            slots_ratio: { type: [number, "null"], minimum: 0, maximum: 1, description: The highest share of such slots. }
            basis: { $ref: "#/components/schemas/Basis" }
        lost_keys:
          type: object
          required: [count, basis]
          properties:
            count: { type: [integer, "null"], description: The keys of shards that lost most of their keys. Single lost writes are not counted. }
            basis: { $ref: "#/components/schemas/Basis" }
        lost_writes: { type: [integer, "null"], description: "The lowest number of write commands that former primaries have lost. It is null if no loss is proven." }
        exporter_away:
          type: array
          description: The times of which the record has no polls. After a crash, `from` is the last saved poll, and the exporter may have stopped later.
          items: { type: object, required: [from, until], properties: { from: { type: number }, until: { type: number } } }
        not_observed:
          type: array
          description: The times in which no node replied, so that nothing is known about the clients.
          items: { type: object, required: [from, until], properties: { from: { type: number }, until: { type: number } } }
        changes_before: { type: array, maxItems: 15, items: { $ref: "#/components/schemas/IncidentEvent" }, description: "The changes of the 15 minutes before its start, oldest first." }
        events: { type: array, maxItems: 60, items: { $ref: "#/components/schemas/IncidentEvent" }, description: Oldest first. }
        omitted_events: { type: integer, description: "Number of events that both lists leave out, repetitions first." }
        follow_ups:
          type: object
          description: >-
            The steps that were still offered when their findings ended, such as a restore. The exporter cannot see saves and
            restores. The steps are for people: the cluster may have changed since.
          required: [steps, complete]
          properties:
            complete: { type: boolean, description: False if further steps are left out. }
            steps:
              type: array
              maxItems: 12
              items:
                type: object
                required: [at, check, text, shown_commands, done]
                properties:
                  at: { type: number, description: When the step was written. }
                  check: { type: string }
                  text: { type: string }
                  shown_commands: { type: array, items: { type: string }, description: The commands as the status page has shown them. }
                  done: { type: boolean, description: "Whether the servers show that nothing is left to do. For a restore, the cluster has all writes of its copies." }
        chart:
          type: object
          required: [start, step_seconds, failed_ratios]
          properties:
            start: { type: number }
            step_seconds: { type: number }
            failed_ratios: { type: array, maxItems: 120, items: { type: [number, "null"] }, description: The highest share of failing requests in each step. }
    IncidentEvent:
      type: object
      required: [at, kind, check, severity, text]
      properties:
        at: { type: number }
        kind: { type: string, description: "The kind of an event, or `alert_due`." }
        check: { type: [string, "null"], description: Only for findings and alerts. }
        severity: { enum: [P1, P2, null] }
        text: { type: string }
    Basis:
      enum: [measured, estimated, unknown]
      description: How the figures next to it were found.
    Events:
      type: object
      required: [version, name, events, dropped]
      properties:
        version: { const: 1 }
        name: { type: string }
        events:
          type: array
          items:
            oneOf:
              - $ref: "#/components/schemas/NodeEvent"
              - $ref: "#/components/schemas/AddressEvent"
              - $ref: "#/components/schemas/RoleEvent"
              - $ref: "#/components/schemas/SlotEvent"
              - $ref: "#/components/schemas/RestartEvent"
              - $ref: "#/components/schemas/TrafficEvent"
              - $ref: "#/components/schemas/FlushEvent"
              - $ref: "#/components/schemas/EvictionEvent"
              - $ref: "#/components/schemas/SettingEvent"
              - $ref: "#/components/schemas/OpenedEvent"
              - $ref: "#/components/schemas/ClosedEvent"
        dropped: { type: integer, description: Number of older events that were removed. }
    NodeEvent:
      type: object
      required: [at, kind, node, node_id]
      properties:
        at: { type: number }
        kind: { enum: [joined, left] }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
    AddressEvent:
      type: object
      required: [at, kind, node, node_id, before]
      properties:
        at: { type: number }
        kind: { enum: [address_changed, cluster_replaced, failover] }
        node: { $ref: "#/components/schemas/Label", description: "New address of the node; the new primary in a failover." }
        node_id: { $ref: "#/components/schemas/NodeId" }
        before: { $ref: "#/components/schemas/Label", description: "Previous address; the old primary in a failover; a node of the previous cluster if the seeds lead to another." }
    RoleEvent:
      type: object
      required: [at, kind, node, node_id, role]
      properties:
        at: { type: number }
        kind: { const: role_changed }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
        role: { enum: [primary, replica], description: New role. }
    SlotEvent:
      type: object
      required: [at, kind, node, node_id, gained, lost]
      properties:
        at: { type: number }
        kind: { const: slots_moved }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
        gained: { type: integer, description: Number of new slots. }
        lost: { type: integer, description: Number of lost slots. }
    RestartEvent:
      type: object
      required: [at, kind, node, node_id, new_node_id, started_at, last_seen_at, uptime_seconds, memory_bytes, maxmemory_bytes, sign]
      properties:
        at: { type: number, description: The first poll that showed the new process. }
        kind: { const: node_restarted }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
        new_node_id: { type: [string, "null"], description: "The id of the new process, if it has lost its nodes.conf." }
        started_at: { type: [number, "null"], description: "The start of the new process by its uptime, if that was more than three poll intervals before `at`." }
        last_seen_at: { type: number, description: "The poll with the last reply of the previous process. The next three values are from that reply." }
        uptime_seconds: { type: [integer, "null"] }
        memory_bytes: { type: [integer, "null"], description: "Resident memory (INFO used_memory_rss)." }
        maxmemory_bytes: { type: [integer, "null"], description: 0 if it had no limit. }
        sign:
          enum: [memory_grew, host_memory_full, fork, loading, blocked, host_silent, new_address, new_version, null]
          description: What points to the cause.
    TrafficEvent:
      type: object
      required: [at, kind, node, node_id, seconds]
      properties:
        at: { type: number }
        kind: { const: traffic_returned }
        node: { type: string }
        node_id: { type: string }
        seconds: { type: number }
    FlushEvent:
      type: object
      required: [at, kind, node, node_id, command, keys]
      properties:
        at: { type: number }
        kind: { const: keys_flushed }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
        command: { enum: [FLUSHALL, FLUSHDB, null], description: Null if CONFIG RESETSTAT has erased it. }
        keys: { type: integer, description: "Number of removed keys, as of the last poll before the flush." }
    EvictionEvent:
      type: object
      required: [at, kind, node, node_id, keys, share, cause, summary]
      properties:
        at: { type: number, description: The poll that showed the end of the mass eviction. }
        kind: { const: keys_evicted }
        node: { $ref: "#/components/schemas/Label" }
        node_id: { $ref: "#/components/schemas/NodeId" }
        keys: { type: integer, description: Number of keys before it. }
        share: { type: number, description: The share of these keys that was lost. }
        cause:
          enum: [clients, backlog, cluster_bus, scripts, maxmemory, larger_values, unknown]
          description: What took the memory of the keys. The first four are kinds of buffers.
        summary: { type: string }
    SettingEvent:
      type: object
      required: [at, kind, setting, before, value, nodes]
      properties:
        at: { type: number, description: The poll that read the new value. }
        kind: { const: setting_changed }
        setting: { type: string, description: "One of the settings that the exporter reads. None of them is secret." }
        before: { type: string }
        value: { type: string }
        nodes: { type: array, items: { $ref: "#/components/schemas/Label" } }
    OpenedEvent:
      type: object
      required: [at, kind, check, severity, subject, summary]
      properties:
        at: { type: number }
        kind: { const: finding_opened }
        check: { $ref: "#/components/schemas/Code" }
        severity: { $ref: "#/components/schemas/Severity" }
        subject: { $ref: "#/components/schemas/Subject" }
        summary: { type: string }
    ClosedEvent:
      type: object
      required: [at, kind, check, severity, subject, since, ending]
      properties:
        at: { type: number }
        kind: { const: finding_closed }
        check: { $ref: "#/components/schemas/Code" }
        severity: { $ref: "#/components/schemas/Severity" }
        subject: { $ref: "#/components/schemas/Subject" }
        since: { type: number }
        ending: { enum: [clear, unknown, not_applicable, disabled], description: "clear: the check no longer finds it; unknown: the check has no result; not_applicable: these servers have no data for it; disabled: the check was turned off." }
    Targets:
      type: array
      items:
        type: object
        required: [targets, labels]
        properties:
          targets: { type: array, items: { type: string } }
          labels:
            type: object
            required: [__param_cluster, redis_cluster]
            properties:
              __param_cluster: { type: string }
              redis_cluster: { type: string }
              __meta_redis_owner: { type: string }
              __meta_redis_environment: { type: string }
