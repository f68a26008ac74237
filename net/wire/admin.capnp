# What operators ask a node: how it and the cluster are, changes of members and
# of buckets' properties, backups. The calls stand in net/wire/dovetail.capnp, with
# the rules for changing any of it.
@0xbb856e1a3e5b0c68;

using Cxx = import "/capnp/c++.capnp";
using Error = import "operation.capnp".Error;
using Level = import "operation.capnp".Level;
using Quorums = import "operation.capnp".Quorums;
using Durability = import "operation.capnp".Durability;
$Cxx.namespace("dovetail::net::wire");

# --- Inspection ------------------------------------------------------------

struct NodeStatus {
  nodeId @0 :UInt64;
  nodeName @1 :Text;
  version @2 :Text;
  uptimeMs @3 :UInt64;
  actor @4 :Text;  # of this start of the process, 16 hexadecimal digits
  partitions @5 :UInt32;
  members @6 :List(Member);
  shards @7 :List(ShardStats);
  # Numbers of the storage engine by name, in bytes or counts as the name says.
  storage @8 :List(Number);
  transfers @9 :List(PartitionTransfer);  # by partition
}

# A partition that the node owns and does not yet have all of
# (replica/measure/transfer_rates.h).
struct PartitionTransfer {
  partition @0 :UInt16;
  fromNode @1 :Bool;  # `source` says which
  source @2 :UInt64;
  eventsLacking @3 :UInt64;
  rangesDone @4 :Float64;
  bytes @5 :UInt64;
  bytesPerSecond @6 :UInt64;
  known @7 :Bool;  # whether the time that is left is
  leftMs @8 :UInt64;
}

struct Member {
  id @0 :UInt64;
  name @1 :Text;
  address @2 :Text;  # HOST:PORT for clients
  up @3 :Bool;       # this node has a working link to it (or is it)
}

struct Number {
  name @0 :Text;
  value @1 :UInt64;
}

# Counters since the start; meanings in replica/shard/shard.h.
struct ShardStats {
  deltasApplied @0 :UInt64;
  deltasDuplicate @1 :UInt64;
  operationsMinted @2 :UInt64;
  commits @3 :UInt64;
  commitsFailed @4 :UInt64;
  fsyncs @5 :UInt64;
  cacheHits @6 :UInt64;
  cacheMisses @7 :UInt64;
  syncDeltasSent @8 :UInt64;
  readMismatches @9 :UInt64;
  clockRefusals @10 :UInt64;
  corruptions @11 :UInt64;
  logGaps @12 :UInt64;
  quarantined @13 :UInt64;  # partitions, now
  hints @14 :UInt64;        # deltas held for other nodes, now
  hintBytes @15 :UInt64;
  handedOver @16 :UInt64;
  emptying @18 :UInt64;  # partitions, now
  idsReused @17 :UInt64;
}

struct NodeDigests {
  nodeId @0 :UInt64;
  nodeName @1 :Text;
  partitions @2 :List(PartitionDigest);  # in order of partition
  more @3 :Bool;  # there are more after the last one
}

# Meanings in replica/shard/shard.h. A 128-bit hash is a high and a low half.
struct PartitionDigest {
  partition @0 :UInt16;
  rowsHigh @1 :UInt64;
  rowsLow @2 :UInt64;
  rowEntries @3 :UInt64;
  contextHigh @4 :UInt64;
  contextLow @5 :UInt64;
  events @6 :UInt64;
  logEntries @7 :UInt64;
  logBytes @8 :UInt64;
}

# --- The cluster -----------------------------------------------------------

struct ClusterView {
  cluster @0 :Text;
  nodeId @1 :UInt64;
  nodeName @2 :Text;
  config @3 :Data;  # docs/formats.md, "Cluster configuration"
  supersededEpoch @4 :UInt64;
  supersededBy @5 :Text;
  members @6 :List(ClusterMember);
  hints @7 :UInt64;
  hintBytes @8 :UInt64;
  dataBytes @9 :UInt64;
  transfersPaused @10 :Bool;
  # Some of those who talk to the answering node unencrypted though it has an
  # identity: address and name.
  plainClients @11 :List(Text);
  redis @12 :Bool;  # the cluster is opened for clients of Redis
  features @13 :List(Text);  # cluster-wide features that are enabled
  pendingFeatures @14 :List(Text);  # those that finishUpgrade would add
  upgradeBlockedBy @15 :Text;  # why finishUpgrade would fail; empty: it would not
  origin @16 :Data;  # docs/formats.md, "Cluster configuration"; empty: none
  provisional @17 :Bool;  # a new cluster whose initial members have not all met
  warnings @18 :List(Text);
  # With votes: `config` with the ring's disk IDs and the autopilot's settings.
  votingConfig @19 :Data;
  autopilot @20 :AutopilotStatus;  # null: off
  regionalGaps @21 :Data;  # of the ring in `votingConfig`; empty: none
  restoring @22 :List(Text);  # the clusters whose backups are being restored
  ruleFaults @23 :List(Text);  # permission rules that give more than they seem to
}

# Meanings in replica/cluster/autopilot_config.h.
struct AutopilotStatus {
  state @0 :Text;
  next @1 :Text;
  reason @2 :Text;
  waiting @3 :Text;
}

struct SetAutopilot {
  on @0 :Bool;
  steadyMs @1 :Int64 = -1;  # here and below, -1: not given
  deadAfterMs @2 :Int64 = -1;
  diskMaxPercent @3 :Int64 = -1;
  holdMs @4 :Int64 = -1;
}

struct ClusterMember {
  id @0 :UInt64;
  name @1 :Text;
  zone @2 :Text;
  region @3 :Text;
  weight @4 :UInt32;
  clientAddress @5 :Text;
  peerAddress @6 :Text;
  condition @7 :Condition;
  sinceMs @8 :UInt64;
  reachable @9 :Bool;
  epoch @10 :UInt64;
  inRing @11 :Bool;
  partitions @12 :UInt32;
  staged @13 :Bool;
  # What it said last of what it carries, and how long ago that was. Null:
  # nothing since the start of the node that answers.
  load @14 :NodeLoad;
  loadAgeMs @15 :UInt64;
  slowFor @16 :List(Text);  # names of the nodes that find it slow
  # When its certificate ends, in ms since 1970; 0: not known, or there is none.
  identityEndsMs @17 :UInt64;
  excluded @18 :Bool;  # the autopilot drains it, or does not let it join
  health @19 :HealthReport;  # null: unreachable, or not reported yet
}

# Meanings of these three in net/health_report.h.
struct HealthReport {
  uptimeMs @0 :UInt64;
  stalledMs @1 :UInt64;
  diskBytes @2 :UInt64;
  diskFreeBytes @3 :UInt64;
  diskReserveBytes @4 :UInt64;
  fsyncUs @5 :UInt64;
  diskReadUs @6 :UInt64;
  memoryBytes @7 :UInt64;
  memoryBudgetBytes @8 :UInt64;
  identityEndsMs @9 :UInt64;
  lastBackupMs @10 :UInt64;
  quarantined @11 :UInt64;
  expiryHeldBack @12 :UInt64;
  transfers @13 :UInt64;
  transfersLeftMs @14 :UInt64;
  windowMs @15 :UInt64;
  reads @16 :UInt64;
  writes @17 :UInt64;
  failures @18 :UInt64;
  p50Us @19 :UInt64;
  p99Us @20 :UInt64;
  unreachable @21 :List(UInt64);
  lagging @22 :List(Lag);
  safety @23 :SafetyReport;
  tokenKeys @24 :TokenKeys;  # null without a web port
  restoring @25 :Bool;
  schemaFault @26 :Text;
  redisFault @27 :Text;

  struct Lag {
    node @0 :UInt64;
    ms @1 :UInt64;
  }
  struct TokenKeys {
    isLoaded @0 :Bool;
    usable @1 :UInt64;
    ageMs @2 :UInt64;
    refreshError @3 :Text;
    cacheError @4 :Text;
  }
}

struct SafetyReport {
  copies @0 :Data;
  newDisk @1 :Bool;
  transfersStalledMs @2 :UInt64;
  identityLifetimeMs @3 :UInt64;
  foreignCa @4 :Bool;
  failureCode @5 :UInt8;
  bucketsOverQuota @6 :UInt32;
  untrusted @7 :List(UInt64);
  duplicates @8 :List(Duplicate);
  bucketSizes @9 :List(QuotaUse);
  inDoubt @10 :List(UInt16);
  stuckFollows @11 :UInt32;

  struct Duplicate {
    node @0 :UInt64;
    address @1 :Text;
  }
  struct QuotaUse {
    bucketHash @0 :UInt64;
    size @1 :BucketSize;
  }
}

struct EdgeContact {
  name @0 :Text;
  address @1 :Text;
  lastContactMs @2 :UInt64;
  refusals @3 :UInt64;
  lastRefusalMs @4 :UInt64;
  lastRefusal @5 :Text;
}

struct EdgesReply {
  error @0 :Error;
  edges @1 :List(EdgeContact);
  more @2 :Bool;
}

# Meanings in replica/protocol/object_copy.h; bytes in docs/formats.md.
struct InspectReply {
  error @0 :Error;
  leaves @1 :List(Leaf);
  end @2 :Data;   # a path; null: the object has no further leaves
  seen @3 :Data;  # an observed token
  written @4 :UInt64;  # crdt::WriteTime::Pack

  struct Leaf {
    path @0 :Data;
    leaf @1 :Data;
  }
}

# Meanings in replica/measure/node_load.h.
struct NodeLoad {
  epoch @0 :UInt64;
  dataBytes @1 :UInt64;
  entries @2 :UInt64;
  hints @3 :UInt64;
  hintBytes @4 :UInt64;
  held @5 :UInt32;
  filling @6 :UInt32;
  slow @7 :List(UInt64);
  transferRate @8 :UInt64;
  transferRateMax @9 :UInt64;
  diskBytes @10 :UInt64;
  diskFreeBytes @11 :UInt64;
  weight @12 :UInt32;
}

# As the node that answers sees it.
enum Condition {
  unknown @0;
  alive @1;
  suspect @2;
  dead @3;
  left @4;
}

struct ClusterAdmin {
  union {
    plan @0 :Void;               # shows what is staged
    stageJoins @1 :List(Text);   # names; none: all who are alive and no members
    abort @2 :Void;              # takes back all that is staged
    commit @3 :UInt64;           # the epoch the plan was made from, or 0
    leave @4 :Text;  # as those below, stages a change of a member, by names
    replace :group {
      name @5 :Text;
      by @6 :Text;
    }
    weight :group {
      member @7 :Text;
      weight @8 :UInt32;
    }
    remove @9 :Text;  # as leave; its disk is lost
    pause @10 :Void;  # transfers rest, in the whole cluster
    resume @11 :Void;
    enableRedis @13 :Void;  # opens the cluster for clients of Redis, for ever
    finishUpgrade @14 :Void;  # enables the default features of this release
    # The cluster configuration in a backup: merges its permissions and bucket
    # properties, and accepts the edges of its origin.
    restoreSettings @15 :Data;
    enableVotes @16 :Void;  # ring changes need a majority from now on
    autopilot @17 :SetAutopilot;
    drain @18 :Text;
    replicas :group {  # stages another replication factor
      count @19 :UInt32;
      region @20 :Text;  # empty: all
    }
    beginRestore @22 :Text;  # of a backup of the cluster with that name
    endRestore @23 :Text;
  }
  force @12 :Bool;  # beside commit: though data is still on its way
  withoutVote @21 :Bool;  # beside commit: though a majority is lost
}

struct ClusterAdminReply {
  union {
    error @0 :Error;
    plan @1 :ClusterPlan;
  }
}

struct ClusterPlan {
  epoch @0 :UInt64;
  staged @1 :List(Text);
  planned @2 :Bool;
  partitionsMoved @3 :UInt64;
  nodes @4 :List(NodeChange);
  belowN @5 :UInt64;
  zonesShared @6 :UInt64;
  changes @7 :List(Text);  # in words, in the order of `staged`
  bytesUnknown @8 :UInt64;
  belowNMeanwhile @9 :UInt64;
  transfersPaused @10 :Bool;
  secondsMeanwhile @11 :UInt64;  # at the limit of the rate; 0: nobody can tell
  warnings @12 :List(Text);
}

struct NodeChange {
  id @0 :UInt64;
  name @1 :Text;
  before @2 :UInt32;
  after @3 :UInt32;
  gained @4 :UInt32;
  lost @5 :UInt32;
  bytesIn @6 :UInt64;  # estimated
  bytesOut @7 :UInt64;
}

# --- Properties of buckets ---------------------------------------------------

struct BucketRequest {
  union {
    # Those after `after`, in byte order of their names, as many as fit a reply.
    list @0 :BucketList;
    describe @1 :Data;  # of one; none if it has none
    create @2 :BucketChange;
    update @3 :BucketChange;
    delete @4 :BucketDelete;
    # These are answered with all indexes of the bucket.
    listIndexes @5 :Data;
    createIndex @6 :Index;
    dropIndex @7 :Index;
    # These are answered with all schemas of the bucket.
    listSchemas @8 :Data;  # empty: of all buckets
    setSchema @9 :Schema;
    dropSchema @10 :Schema;  # without `text`
  }
}

struct Index {
  bucket @0 :Data;
  field @1 :Data;  # a JSON Pointer
  perTag @2 :Bool;
  descending @3 :Bool;
}

struct Schema {
  bucket @0 :Data;
  prefix @1 :Data;  # of keys, after the {tag} if they begin with one
  text @2 :Data;  # JSON Schema
}

struct BucketList {
  after @0 :Data;  # null: from the start
  # Also the names of buckets without properties of which the node that answers
  # holds an object.
  inUse @1 :Bool;
}

struct BucketChange {
  bucket @0 :Data;
  settings @1 :List(BucketSetting);  # the others stay as they are
}

struct BucketDelete {
  bucket @0 :Data;
  keepObjects @1 :Bool;  # it may hold objects: they stay
}

# One property. Its default takes it back.
struct BucketSetting {
  union {
    unknown @0 :Void;  # never valid
    r @1 :Level;
    w @2 :Level;
    quorums @3 :Quorums;
    durability @4 :Durability;
    noDurability @5 :Void;  # takes it back
    timeoutMs @6 :UInt32;
    valueBytesMax @7 :UInt32;  # of one value or element; 0: no own limit
    ttlMs @8 :UInt64;  # of objects that a write begins; 0: for ever
    quotaBytes @9 :UInt64;  # 0: none
    audit @10 :UInt8;  # what is logged: 0 nothing, 1 deletes, 2 all writes
  }
}

struct BucketReply {
  union {
    error @0 :Error;
    page @1 :BucketPage;  # asked for, or as it is after the change
  }
}

struct BucketPage {
  buckets @0 :List(BucketView);
  more @1 :Bool;
  indexes @2 :List(Index);
  schemas @3 :List(Schema);
}

struct BucketView {
  bucket @0 :Data;
  configured @1 :Bool;  # it has properties
  settings @2 :List(BucketSetting);  # those that are not their default
  changedMs @3 :UInt64;  # since 1970, of the last change
  changedAt @4 :UInt64;  # the node where it was made
}

# --- Rights ------------------------------------------------------------------

struct RightsRequest {
  union {
    list @0 :Void;
    grant @1 :RightsRule;   # these rights are added
    revoke @2 :RightsRule;  # or taken away
  }
  # As in RightsChange. Nodes before release 0.5.0 ignore them.
  isShared @3 :Bool;
  isExact @4 :Bool;
  lastsMs @5 :UInt64;
}

# Meanings in replica/access/rights.h.
struct RightsRule {
  who @0 :Text;
  bucket @1 :Data;
  prefix @2 :Data;
  rights @3 :UInt8;
}

struct RightsReply {
  union {
    error @0 :Error;
    rules @1 :List(RightsRule);  # all, as they are after a change
  }
}

struct BackupReply {
  union {
    error @0 :Error;
    made @1 :Backup;
  }
}

struct Backup {
  path @0 :Text;  # on the machine of the node
  files @1 :UInt64;
  bytes @2 :UInt64;
  copies @3 :Data;  # replica/ownership/copies.h
}

# --- Maintenance: meanings in net/maintenance.h ------------------------------

struct MaintenanceRequest {
  union {
    unknown @0 :Void;  # never valid
    copies :group {
      eventsFrom @1 :UInt32;
      wanted @2 :List(PartitionEvents);
    }
    takeSnapshot @3 :Text;
    readSnapshot :group {
      id @4 :Text;
      file @5 :Text;
      offset @6 :UInt64;
    }
    releaseSnapshot @7 :Text;
    noteBackup @8 :UInt64;
    compact @9 :Bool;  # false: only report the progress
    bucketSizes :group {
      buckets @10 :List(Data);
      ageMsMax @11 :UInt64;
    }
    # Since 0.4.0.
    hidden :group {
      bucket @12 :Data;
      prefix @13 :Data;
      after @14 :HiddenObject;
    }
    bulkChange :group {
      kind @15 :UInt8;  # 0 clear, 1 undelete, 2 rollback
      bucket @16 :Data;
      prefix @17 :Data;
      finished @18 :Bool;
      objects @19 :UInt64;
    }
    traffic @20 :Void;
  }
}

struct MaintenanceReply {
  error @0 :Error;
  copies :group {
    process @1 :UInt64;
    epoch @2 :UInt64;
    moving @3 :Bool;
    states @4 :Data;
    events @5 :List(PartitionEvents);
    eventsEnd @6 :UInt32;
  }
  data @7 :Data;
  dataHash @8 :UInt64;  # the low half of its XXH3-128
  compaction :group {
    running @9 :Bool;
    step @10 :Text;
    bytesBefore @11 :UInt64;
    bytesAfter @12 :UInt64;
    failure @13 :Text;
  }
  bucketSizes @14 :List(MeasuredBucket);
  hidden @15 :List(HiddenObject);
  traffic @16 :List(TrafficRow);

  struct TrafficRow {
    kind @0 :UInt8;  # 0 key, 1 partition, 2 bucket, 3 identity
    name @1 :Data;
    key @2 :Data;  # empty: the caller may not read it
    reads @3 :Float64;  # a second
    writes @4 :Float64;
  }

  struct MeasuredBucket {
    size @0 :BucketSize;  # null: not measured yet
    fresh @1 :Bool;
  }
}

struct HiddenObject {
  bucket @0 :Data;
  key @1 :Data;
  type @2 :UInt8;  # as in docs/formats.md
}

struct PartitionEvents {
  partition @0 :UInt16;
  events @1 :Data;  # an event set, as in docs/formats.md
}

struct BucketSize {
  objects @0 :UInt64;
  bytes @1 :UInt64;
  partitions @2 :UInt64;
}
