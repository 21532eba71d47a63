//! Metrics of memory usage, from INFO memory.

use super::SampleSource::Node;
use super::{Metric, SampleValue, from_info, from_info_equals, from_info_signed};
use rce_cluster::model::eviction::Eviction;
use rce_cluster::shard::is_cache;

pub(super) static METRICS: &[Metric] = &[
    Metric::gauge("node_memory_used_bytes", "Memory allocated by the server", from_info("used_memory")),
    Metric::gauge(
        "node_memory_rss_bytes",
        "Resident memory of the server process",
        from_info("used_memory_rss"),
    ),
    Metric::gauge(
        "node_memory_peak_bytes",
        "Highest memory usage since the server started",
        from_info("used_memory_peak"),
    ),
    Metric::gauge("node_memory_max_bytes", "Configured maxmemory; 0 means no limit", from_info("maxmemory")),
    Metric::gauge(
        "node_memory_limit_bytes",
        "Memory limit: maxmemory, or the memory of the host if maxmemory is not set (INFO maxmemory, \
         total_system_memory)",
        Node(|snapshot| snapshot.memory_limit().map(SampleValue::Uint)),
    ),
    Metric::gauge(
        "node_memory_evicting",
        "1 if the server evicts keys when maxmemory is reached: any policy except noeviction (INFO \
         maxmemory_policy)",
        Node(|snapshot| Some((snapshot.eviction()? != Eviction::NoKeys).into())),
    ),
    Metric::gauge(
        "node_memory_cache",
        "1 if the node is a cache for all its keys: it has a maxmemory and an allkeys-* policy (INFO maxmemory, \
         maxmemory_policy)",
        Node(|snapshot| snapshot.eviction().map(|_| is_cache(snapshot).into())),
    ),
    Metric::gauge("node_memory_system_bytes", "Memory of the host", from_info("total_system_memory")),
    Metric::gauge(
        "node_memory_fragmentation_ratio",
        "Fragmentation ratio: rediscluster_node_memory_rss_bytes / rediscluster_node_memory_used_bytes; 3 to \
         5 is normal for small idle servers, so compare the bytes too",
        from_info("mem_fragmentation_ratio"),
    ),
    Metric::gauge(
        "node_memory_fragmentation_bytes",
        "Memory wasted by fragmentation: rediscluster_node_memory_rss_bytes - \
         rediscluster_node_memory_used_bytes",
        from_info_signed("mem_fragmentation_bytes"),
    ),
    Metric::gauge(
        "node_memory_allocator_allocated_bytes",
        "Memory that the allocator has handed out",
        from_info("allocator_allocated"),
    ),
    Metric::gauge(
        "node_memory_allocator_active_bytes",
        "Memory in the active pages of the allocator",
        from_info("allocator_active"),
    ),
    Metric::gauge(
        "node_memory_allocator_resident_bytes",
        "Resident memory of the allocator",
        from_info("allocator_resident"),
    ),
    Metric::gauge(
        "node_memory_allocator_fragmentation_ratio",
        "Fragmentation that active defragmentation can reduce: about \
         rediscluster_node_memory_allocator_active_bytes / rediscluster_node_memory_allocator_allocated_bytes",
        from_info("allocator_frag_ratio"),
    ),
    Metric::gauge(
        "node_memory_allocator_fragmentation_bytes",
        "Memory that active defragmentation can free: about rediscluster_node_memory_allocator_active_bytes - \
         rediscluster_node_memory_allocator_allocated_bytes",
        from_info_signed("allocator_frag_bytes"),
    ),
    Metric::gauge(
        "node_memory_allocator_rss_ratio",
        "Pages that MEMORY PURGE can return to the system: rediscluster_node_memory_allocator_resident_bytes / \
         rediscluster_node_memory_allocator_active_bytes",
        from_info("allocator_rss_ratio"),
    ),
    Metric::gauge(
        "node_memory_allocator_rss_bytes",
        "Memory that MEMORY PURGE can return to the system: \
         rediscluster_node_memory_allocator_resident_bytes - rediscluster_node_memory_allocator_active_bytes",
        from_info_signed("allocator_rss_bytes"),
    ),
    Metric::gauge(
        "node_memory_rss_overhead_ratio",
        "Resident memory of the process compared with that of its allocator: rediscluster_node_memory_rss_bytes \
         / rediscluster_node_memory_allocator_resident_bytes",
        from_info("rss_overhead_ratio"),
    ),
    Metric::gauge(
        "node_memory_rss_overhead_bytes",
        "Resident memory outside the allocator: rediscluster_node_memory_rss_bytes - \
         rediscluster_node_memory_allocator_resident_bytes",
        from_info_signed("rss_overhead_bytes"),
    ),
    Metric::gauge(
        "node_memory_dataset_bytes",
        "Memory used by the data; absent if a nearly empty server reports an impossible value (INFO \
         used_memory_dataset)",
        Node(|snapshot| snapshot.dataset_memory().map(SampleValue::Uint)),
    ),
    Metric::gauge(
        "node_memory_overhead_bytes",
        "Memory used by everything except the data",
        from_info("used_memory_overhead"),
    ),
    Metric::gauge(
        "node_memory_startup_bytes",
        "Memory used right after the server started",
        from_info("used_memory_startup"),
    ),
    Metric::gauge(
        "node_memory_lua_bytes",
        "Memory used by the Lua engine for EVAL",
        from_info("used_memory_lua"),
    ),
    Metric::gauge(
        "node_memory_script_engines_bytes",
        "Memory used by all script engines, including functions, 7.0 and later",
        from_info("used_memory_vm_total"),
    ),
    Metric::gauge(
        "node_memory_scripts_bytes",
        "Memory used by cached scripts",
        from_info("used_memory_scripts"),
    ),
    Metric::gauge(
        "node_memory_functions_bytes",
        "Memory used by functions",
        from_info("used_memory_functions"),
    ),
    Metric::gauge(
        "node_memory_cluster_links_bytes",
        "Memory used by the cluster bus links",
        from_info("mem_cluster_links"),
    ),
    Metric::gauge(
        "node_memory_clients_bytes",
        "Memory used by the buffers of normal clients",
        from_info("mem_clients_normal"),
    ),
    Metric::gauge(
        "node_memory_replica_clients_bytes",
        "Memory used by the buffers of replicas",
        from_info("mem_clients_slaves"),
    ),
    Metric::gauge(
        "node_memory_replication_backlog_bytes",
        "Memory that the replication backlog uses now; how much it can hold is \
         rediscluster_node_replication_backlog_bytes",
        from_info("mem_replication_backlog"),
    ),
    Metric::gauge(
        "node_memory_replication_buffers_bytes",
        "Memory used by all replication buffers",
        from_info("mem_total_replication_buffers"),
    ),
    Metric::gauge(
        "node_memory_aof_buffer_bytes",
        "Memory used by the buffer of the append-only file",
        from_info("mem_aof_buffer"),
    ),
    Metric::gauge(
        "node_memory_slot_import_bytes",
        "Memory used by slots being imported, Valkey 9 and later",
        from_info("mem_cluster_slot_import"),
    ),
    Metric::gauge(
        "node_memory_slot_export_bytes",
        "Memory used by slots being exported, Valkey 9 and later",
        from_info("mem_cluster_slot_export"),
    ),
    Metric::gauge(
        "node_memory_not_counted_for_evict_bytes",
        "Memory that does not count towards maxmemory",
        from_info("mem_not_counted_for_evict"),
    ),
    Metric::gauge(
        "node_active_defrag_running",
        "1 while active defragmentation runs",
        Node(|snapshot| {
            let running = snapshot.unsigned("active_defrag_running")?;
            Some((running > 0).into())
        }),
    ),
    Metric::gauge(
        "node_lazyfree_pending_objects",
        "Objects waiting to be freed",
        from_info("lazyfree_pending_objects"),
    ),
    Metric::gauge("node_loading", "1 while the server loads its dataset", from_info_equals("loading", "1")),
    Metric::gauge(
        "node_loading_eta_seconds",
        "Estimated time until the dataset is loaded; only while the server loads it",
        from_info("loading_eta_seconds"),
    ),
];
