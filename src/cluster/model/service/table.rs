//! The table of services. What a service refuses and how it is administered is taken from its documentation.

use super::{Instruction, Service, refused_commands};

/// All services that the configuration can name. A host name belongs to the first one whose domain fits.
pub static SERVICES: [&Service; 11] = [
    &SELF_HOSTED,
    &ELASTICACHE_SERVERLESS,
    &ELASTICACHE,
    &MEMORYDB,
    &MEMORYSTORE,
    &AZURE_CACHE,
    &AZURE_MANAGED,
    &REDIS_ENTERPRISE,
    &AIVEN,
    &TAIR,
    &DRAGONFLY,
];

/// Redis or Valkey on servers of one's own, in containers or in Kubernetes. Every command exists.
pub static SELF_HOSTED: Service = SELF_HOSTED_ROW;

const SELF_HOSTED_ROW: Service = Service {
    name: "self_hosted",
    title: "Redis or Valkey on servers of your own",
    domains: &[],
    refused_commands: &[],
    can_grant_rights: true,
    addresses_are_hosts: true,
    has_gossip: true,
    shows_replicas: true,
    maxmemory_ratio: None,
    change_setting: command(
        "Change the setting on every node.",
        "redis-cli -h HOST -p PORT CONFIG SET SETTING VALUE",
    ),
    start_failover: command("Start the failover on a replica.", "redis-cli -h HOST -p PORT CLUSTER FAILOVER"),
    change_size: command(
        "Start a server and add it.",
        "redis-cli --cluster add-node NEW_HOST:PORT HOST:PORT",
    ),
    change_user: command(
        "Change the user on every node.",
        "redis-cli -h HOST -p PORT ACL SETUSER USER RULES",
    ),
    save_data: command("Save every primary to disk.", "redis-cli -h HOST -p PORT BGSAVE"),
    repair_cluster: command("Let redis-cli repair the slots.", "redis-cli --cluster fix HOST:PORT"),
};

const fn command(text: &'static str, shell_command: &'static str) -> Instruction {
    Instruction { text, shell_command: Some(shell_command) }
}

const fn text(text: &'static str) -> Instruction {
    Instruction { text, shell_command: None }
}

const AWS_REPAIRS: Instruction =
    text("AWS repairs the nodes. If that takes longer than some minutes, open a support case.");
const AZURE_REPAIRS: Instruction =
    text("Azure repairs the nodes. If that takes longer than some minutes, open a support case.");

static ELASTICACHE: Service = Service {
    name: "elasticache",
    title: "AWS ElastiCache",
    domains: &[".cache.amazonaws.com", ".cache.amazonaws.com.cn"],
    refused_commands: refused_commands::ADMINISTRATION,
    // By default a quarter of a node's memory is reserved.
    maxmemory_ratio: Some(0.75),
    change_setting: command(
        "Change the setting in the parameter group of the cluster.",
        "aws elasticache modify-cache-parameter-group --cache-parameter-group-name GROUP \
         --parameter-name-values ParameterName=SETTING,ParameterValue=VALUE",
    ),
    start_failover: command(
        "Let AWS fail over the shard.",
        "aws elasticache test-failover --replication-group-id CLUSTER --node-group-id SHARD",
    ),
    change_size: command(
        "Change the number of shards. For replicas use increase-replica-count, for larger nodes modify-replication-group.",
        "aws elasticache modify-replication-group-shard-configuration --replication-group-id CLUSTER \
         --node-group-count SHARDS --apply-immediately",
    ),
    change_user: command(
        "Give the user the permissions in ElastiCache.",
        "aws elasticache modify-user --user-id USER --append-access-string 'RULES'",
    ),
    save_data: command(
        "Create a backup of the cluster.",
        "aws elasticache create-snapshot --replication-group-id CLUSTER --snapshot-name BACKUP",
    ),
    repair_cluster: AWS_REPAIRS,
    ..SELF_HOSTED_ROW
};

pub(super) static ELASTICACHE_SERVERLESS: Service = Service {
    name: "elasticache_serverless",
    title: "AWS ElastiCache Serverless",
    domains: &[".serverless.*.cache.amazonaws.com", ".serverless.*.cache.amazonaws.com.cn"],
    refused_commands: refused_commands::ADMINISTRATION,
    addresses_are_hosts: false,
    has_gossip: false,
    change_setting: text("No setting can be changed."),
    start_failover: text("No failover can be started."),
    change_size: command(
        "The cache grows by itself, up to limits that can be changed.",
        "aws elasticache modify-serverless-cache --serverless-cache-name CACHE --cache-usage-limits LIMITS",
    ),
    change_user: command(
        "Give the user the permissions in ElastiCache.",
        "aws elasticache modify-user --user-id USER --append-access-string 'RULES'",
    ),
    save_data: command(
        "Create a backup of the cache.",
        "aws elasticache create-serverless-cache-snapshot --serverless-cache-name CACHE \
         --serverless-cache-snapshot-name BACKUP",
    ),
    repair_cluster: AWS_REPAIRS,
    ..SELF_HOSTED_ROW
};

static MEMORYDB: Service = Service {
    name: "memorydb",
    title: "AWS MemoryDB",
    domains: &[".memorydb.*.amazonaws.com", ".memorydb.*.amazonaws.com.cn"],
    refused_commands: refused_commands::ADMINISTRATION,
    maxmemory_ratio: Some(0.75),
    change_setting: command(
        "Change the setting in the parameter group of the cluster.",
        "aws memorydb update-parameter-group --parameter-group-name GROUP \
         --parameter-name-values ParameterName=SETTING,ParameterValue=VALUE",
    ),
    start_failover: command(
        "Let AWS fail over the shard.",
        "aws memorydb failover-shard --cluster-name CLUSTER --shard-name SHARD",
    ),
    change_size: command(
        "Change the number of shards. --replica-configuration and --node-type change the rest.",
        "aws memorydb update-cluster --cluster-name CLUSTER --shard-configuration ShardCount=SHARDS",
    ),
    change_user: command(
        "Replace the permissions of the user in MemoryDB: add the new ones to those that it has.",
        "aws memorydb update-user --user-name USER --access-string 'RULES'",
    ),
    save_data: command(
        "Create a backup of the cluster.",
        "aws memorydb create-snapshot --cluster-name CLUSTER --snapshot-name BACKUP",
    ),
    repair_cluster: AWS_REPAIRS,
    ..SELF_HOSTED_ROW
};

static MEMORYSTORE: Service = Service {
    name: "memorystore",
    title: "Google Cloud Memorystore",
    refused_commands: refused_commands::MEMORYSTORE,
    can_grant_rights: false,
    // All nodes have the address of the endpoint, with a port each.
    addresses_are_hosts: false,
    // The default: of 13 GB, 10.4 GB are for keys.
    maxmemory_ratio: Some(0.8),
    change_setting: command(
        "Change the setting of the cluster.",
        "gcloud redis clusters update CLUSTER --region=REGION --update-redis-config=SETTING=VALUE",
    ),
    start_failover: text("No failover can be started."),
    change_size: command(
        "Change the number of shards. --replica-count and --node-type change the rest.",
        "gcloud redis clusters update CLUSTER --region=REGION --shard-count=SHARDS",
    ),
    change_user: text("No permissions can be granted."),
    save_data: command(
        "Create a backup of the cluster.",
        "gcloud redis clusters create-backup CLUSTER --region=REGION",
    ),
    repair_cluster: text(
        "Google repairs the nodes. If that takes longer than some minutes, open a support case.",
    ),
    ..SELF_HOSTED_ROW
};

static AZURE_CACHE: Service = Service {
    name: "azure_cache",
    title: "Azure Cache for Redis",
    domains: &[".redis.cache.windows.net", ".redis.cache.usgovcloudapi.net", ".redis.cache.chinacloudapi.cn"],
    refused_commands: refused_commands::ADMINISTRATION,
    addresses_are_hosts: false,
    change_setting: command(
        "Change the setting of the cache.",
        "az redis update --name CACHE --resource-group GROUP --set redisConfiguration.SETTING=VALUE",
    ),
    start_failover: command(
        "Restart the primary of the shard, so that its replica takes over.",
        "az redis force-reboot --name CACHE --resource-group GROUP --reboot-type PrimaryNode --shard-id SHARD",
    ),
    change_size: command(
        "Change the number of shards. --sku and --vm-size change the size of the nodes.",
        "az redis update --name CACHE --resource-group GROUP --set shardCount=SHARDS",
    ),
    change_user: command(
        "Create an access policy with the permissions, and assign it to the user.",
        "az redis access-policy create --name CACHE --resource-group GROUP --access-policy-name POLICY \
         --permissions 'RULES'",
    ),
    save_data: command(
        "Export the data of the cache.",
        "az redis export --name CACHE --resource-group GROUP --prefix BACKUP --container URL",
    ),
    repair_cluster: AZURE_REPAIRS,
    ..SELF_HOSTED_ROW
};

static AZURE_MANAGED: Service = Service {
    name: "azure_managed",
    title: "Azure Managed Redis",
    domains: &[".redis.azure.net", ".redisenterprise.cache.azure.net"],
    addresses_are_hosts: false,
    change_setting: command(
        "Change the setting of the database.",
        "az redisenterprise database update --cluster-name CACHE --resource-group GROUP --eviction-policy POLICY",
    ),
    start_failover: text("No failover can be started."),
    change_size: command(
        "Choose a larger size.",
        "az redisenterprise update --cluster-name CACHE --resource-group GROUP --sku SIZE",
    ),
    change_user: text("No permissions can be granted."),
    save_data: command(
        "Export the data of the database.",
        "az redisenterprise database export --cluster-name CACHE --resource-group GROUP --sas-uri URL",
    ),
    repair_cluster: AZURE_REPAIRS,
    ..REDIS_ENTERPRISE_ROW
};

static REDIS_ENTERPRISE: Service = REDIS_ENTERPRISE_ROW;

const REDIS_ENTERPRISE_ROW: Service = Service {
    name: "redis_enterprise",
    title: "Redis Enterprise and Redis Cloud",
    domains: &[".redis-cloud.com", ".redislabs.com", ".redns.redis-cloud.com"],
    refused_commands: refused_commands::ENTERPRISE,
    can_grant_rights: false,
    has_gossip: false,
    shows_replicas: false,
    change_setting: command(
        "Change the setting of the database, in the console or with rladmin.",
        "rladmin tune db DATABASE SETTING VALUE",
    ),
    start_failover: command(
        "Let the cluster manager fail over the shard; in Redis Cloud this is not possible.",
        "rladmin failover db DATABASE shard SHARD",
    ),
    change_size: text("Change the memory limit or the number of shards of the database in the console."),
    change_user: text("Change the permissions of the role of the user in the console."),
    save_data: text("Export the database in the console."),
    repair_cluster: text(
        "The cluster manager repairs the shards. If that takes longer than some minutes, open a support case.",
    ),
    ..SELF_HOSTED_ROW
};

static AIVEN: Service = Service {
    name: "aiven",
    title: "Aiven for Valkey",
    domains: &[".aivencloud.com"],
    refused_commands: refused_commands::ADMINISTRATION,
    can_grant_rights: false,
    change_setting: command(
        "Change the setting of the service; its name begins with valkey_.",
        "avn service update SERVICE -c valkey_SETTING=VALUE",
    ),
    start_failover: text("No failover can be started."),
    change_size: command("Choose a larger plan.", "avn service update SERVICE --plan PLAN"),
    change_user: text("No permissions can be granted."),
    save_data: text("Aiven makes backups itself: the console lists them under Backups."),
    repair_cluster: text(
        "Aiven repairs the nodes. If that takes longer than some minutes, open a support case.",
    ),
    ..SELF_HOSTED_ROW
};

static TAIR: Service = Service {
    name: "tair",
    title: "Alibaba Cloud Tair",
    domains: &[".redis.rds.aliyuncs.com"],
    refused_commands: refused_commands::TAIR,
    shows_replicas: false,
    change_setting: command(
        "Change the setting of the instance in the console, under Parameter Settings.",
        "aliyun r-kvstore ModifyInstanceConfig --InstanceId INSTANCE --Config '{\"SETTING\":\"VALUE\"}'",
    ),
    start_failover: command(
        "Let Alibaba Cloud switch primary and replica.",
        "aliyun r-kvstore SwitchInstanceHA --InstanceId INSTANCE --NodeId SHARD --SwitchMode 0",
    ),
    change_size: text("Change the number of shards or their size in the console."),
    change_user: text("Change the permissions of the account in the console, under Account Management."),
    save_data: command(
        "Create a backup of the instance.",
        "aliyun r-kvstore CreateBackup --InstanceId INSTANCE",
    ),
    repair_cluster: text(
        "Alibaba Cloud repairs the nodes. If that takes longer than some minutes, open a support case.",
    ),
    ..SELF_HOSTED_ROW
};

pub(super) static DRAGONFLY: Service = Service {
    name: "dragonfly",
    title: "Dragonfly",
    refused_commands: refused_commands::DRAGONFLY,
    has_gossip: false,
    change_setting: command(
        "Change the flag on every node.",
        "redis-cli -h HOST -p PORT CONFIG SET SETTING VALUE",
    ),
    start_failover: command(
        "Run this on the replica, then send all nodes a new configuration with DFLYCLUSTER CONFIG.",
        "redis-cli -h HOST -p PORT REPLTAKEOVER 10",
    ),
    change_size: text("Start the server and send all nodes a new configuration with DFLYCLUSTER CONFIG."),
    repair_cluster: text("Send all nodes a correct configuration with DFLYCLUSTER CONFIG."),
    ..SELF_HOSTED_ROW
};
