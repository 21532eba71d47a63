//! The names of the roles that code reads. A role is a placeholder in the steps of a runbook, such as `REPLICA`, that a finding fills
//! with nodes or words. Roles that only the templates of steps read have no constant here.

/// The role of failed primaries whose slots are served without them, and that must not start with their old files.
pub const ABANDONED: &str = "ABANDONED";

/// The role of nodes that must come back before slots of their shards change.
pub const ABSENT: &str = "ABSENT";

/// The role of the replicas that the steps promote.
pub const CHOSEN: &str = "CHOSEN";

/// The role of nodes that are down, and that have stopped again after each of several recent starts.
pub const CRASHING: &str = "CRASHING";

/// The role of nodes that run, but are cut off from their peers.
pub const CUTOFF: &str = "CUTOFF";

/// The role of primaries that lose all their slots when a split brain ends.
pub const DEMOTED: &str = "DEMOTED";

/// The role of nodes that do not reply, and whose disk may be full although no save of theirs was seen to fail.
pub const DOUBTFUL_DISK: &str = "DOUBTFUL_DISK";

/// The role of nodes that have lost their keys.
pub const EMPTIED: &str = "EMPTIED";

/// The role of nodes whose keys are saved before any step reconnects them.
pub const ENDANGERED: &str = "ENDANGERED";

/// The role of nodes that do not reply, and whose last save was seen to fail. They may not start until their disk is repaired.
pub const FAILED_SAVE: &str = "FAILED_SAVE";

/// The role of nodes that cannot save to disk.
pub const FAILING: &str = "FAILING";

/// For each node with the role [`RIVAL`], a text with the age of its primary's RDB file. The steps print it after the name of that
/// primary.
pub const FILE_AGES: &str = "FILE_AGES";

/// The role of nodes whose fork for a save, a rewrite or a full sync may have been refused.
pub const FORKING: &str = "FORKING";

/// The role of nodes that the steps treat as permanently lost.
pub const GONE: &str = "GONE";

/// The role of a node whose memory has filled within minutes.
pub const GROWN: &str = "GROWN";

/// The role of primaries that hold back full syncs.
pub const HOLDING: &str = "HOLDING";

/// The role of primaries that hold back full syncs although no replica with keys to save waits for them. The steps allow full syncs
/// there again.
pub const IDLE: &str = "IDLE";

/// The role of nodes that the steps bring back into the cluster.
pub const JOINING: &str = "JOINING";

/// The role of a replica with keys in slots that its shard does not own. No client can read them.
pub const HIDING: &str = "HIDING";

/// The role of nodes that may still have the keys that their primary lacks.
pub const KEEPER: &str = "KEEPER";

/// The role of the primary that loses the disputed slots when a split brain ends.
pub const LOSER: &str = "LOSER";

/// The role of nodes that have lost most of their keys. They are never saved, because their old file may still have the keys.
pub const LOST_KEYS: &str = "LOST_KEYS";

/// The role of nodes that may have missed a flush, or the loss of slots. They delete their keys when they return, even if their primary
/// holds back full syncs.
pub const MISSED_DELETION: &str = "MISSED_DELETION";

/// The role of former primaries that are down, and whose slots may be spread over several shards now. On its return, such a node
/// deletes the keys of the first slots that it learns it has lost, and then replicates the owner of the other slots. So holding back
/// full syncs does not protect its keys.
pub const MISSED_SLOT_MOVE: &str = "MISSED_SLOT_MOVE";

/// The role of the node that a finding is about, by default the first of its subject.
pub const NODE: &str = "NODE";

/// The role of nodes whose keys are saved, but left out of the general restore step, because the cluster has all their writes, or
/// because the finding has its own step for these keys.
pub const NOT_RESTORED: &str = "NOT_RESTORED";

/// The role of stopped nodes that no step starts, because other nodes could then delete newer keys.
pub const NOT_STARTED: &str = "NOT_STARTED";

/// The role of a fragmented node on which active defragmentation is turned off.
pub const OFF: &str = "OFF";

/// The role of a node that has wasted memory outside the allocator.
pub const OUTSIDE: &str = "OUTSIDE";

/// The role of the primaries that own the slots of a finding, or have owned them.
pub const OWNER: &str = "OWNER";

/// The name of the new pod of a node. The server in that pod is not in the cluster yet.
pub const POD: &str = "POD";

/// The role of stopped primaries that stay stopped until a later poll shows whether their silent replica still runs.
pub const POSTPONED: &str = "POSTPONED";

/// The role of those nodes with the role [`RIVAL`] that the steps promote, unless a person decides that the RDB file of their primary
/// is newer.
pub const PREFERRED: &str = "PREFERRED";

/// The role of the primaries that the steps name, such as the primary of a replica.
pub const PRIMARY: &str = "PRIMARY";

/// The role of nodes that refuse commands, or the keys of a migration.
pub const REFUSING: &str = "REFUSING";

/// The role of nodes on which the steps turn `cluster-require-full-coverage` back on.
pub const RELAXED: &str = "RELAXED";

/// The role of nodes that are replaced by a new server in their pod.
pub const RENEWED: &str = "RENEWED";

/// The role of the replicas that the steps name, such as a failover candidate.
pub const REPLICA: &str = "REPLICA";

/// The role of returning nodes whose keys the steps save before a full sync deletes them.
pub const RESCUED: &str = "RESCUED";

/// For each node with the role [`CRASHING`], a text about its recent restarts. The steps print it after the name of the node.
pub const RESTARTS: &str = "RESTARTS";

/// The role of replicas whose copy may be newer or older than the RDB file of their stopped primary.
pub const RIVAL: &str = "RIVAL";

/// For each node with the role [`RIVAL`], a text with the age of its copy of the keys. The steps print it after the name of the node.
pub const RIVAL_AGES: &str = "RIVAL_AGES";

/// The role of nodes whose server runs or, in a finding about fragmentation, whose active defragmentation runs.
pub const RUNNING: &str = "RUNNING";

/// The role of those nodes with the role [`UNSAVED`] that are saved only as a precaution: the exporter has seen too little to know
/// whether they have the last copy of any keys.
pub const SAVED_IN_DOUBT: &str = "SAVED_IN_DOUBT";

/// The role of the servers through which a command of the exporter finds the cluster.
pub const SEED: &str = "SEED";

/// The role of nodes that do not reply.
pub const SILENT: &str = "SILENT";

/// The role of nodes from which something is copied or moved.
pub const SOURCE: &str = "SOURCE";

/// For each node with the role [`UNSAVED`], a text with the figures that help a person decide whether to restore its keys. The steps
/// print it after the name of the node.
pub const STAKES: &str = "STAKES";

/// The role of stopped replicas whose stopped primary starts first.
pub const STARTED_LATER: &str = "STARTED_LATER";

/// The role of stopped primaries that start from their own files.
pub const STARTING: &str = "STARTING";

/// The role of primaries that receive slots or restored keys.
pub const TARGET: &str = "TARGET";

/// The role of nodes whose free disk space must be checked before they return.
pub const UNCHECKED: &str = "UNCHECKED";

/// The role of a node that has allocated memory which the server does not count.
pub const UNCOUNTED: &str = "UNCOUNTED";

/// The role of nodes whose saved keys are restored only if a person decides so.
pub const UNDECIDED: &str = "UNDECIDED";

/// The role of replicas for which the primaries do not vote, although they reach them.
pub const UNELECTABLE: &str = "UNELECTABLE";

/// The role of a node that does not report where its wasted memory is.
pub const UNLOCATED: &str = "UNLOCATED";

/// The role of a node with memory that active defragmentation cannot move.
pub const UNMOVED: &str = "UNMOVED";

/// The role of a fragmented node whose settings for active defragmentation are not known.
pub const UNREAD: &str = "UNREAD";

/// The role of nodes that may have keys that no other node has. A step that saves them precedes one that can delete them.
pub const UNSAVED: &str = "UNSAVED";

/// The role of nodes that are away, and whose return depends on other steps.
pub const WAITING: &str = "WAITING";

/// The role of the primary that keeps the disputed slots when a split brain ends.
pub const WINNER: &str = "WINNER";

/// In a shard whose keys may exist in one place only, the role of the nodes that are known not to have that last copy.
pub const WITHOUT_COPY: &str = "WITHOUT_COPY";

/// The role of a failed node that seems to be blocked by its own work.
pub const WORKING: &str = "WORKING";

/// The role of nodes with a wrong announced bus port or a wrong clock.
pub const WRONG: &str = "WRONG";
