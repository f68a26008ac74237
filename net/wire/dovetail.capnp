# What clients and nodes say to each other: the calls. What they carry stands in
# operation.capnp and admin.capnp. One call carries many operations: a call for
# each would cost thirty times as much (docs/benchmarks.md).
#
# Rules for changing these files: fields and union members are only ever added,
# with new numbers; a change of meaning raises the protocol version. Keys,
# elements, fields and values are bytes (Data), never assumed to be text.
# net/wire/client_codec.h turns these into the plain structs of replica/request.h
# and enforces the limits of crdt/limits.h.
@0xb9d0f6c1a2e84f17;

using Cxx = import "/capnp/c++.capnp";
using Operations = import "operation.capnp";
using Admin = import "admin.capnp";
$Cxx.namespace("dovetail::net::wire");

# The version of what stands here. A node serves versions
# oldestProtocolVersion..protocolVersion, see HelloReply.
const protocolVersion :UInt32 = 4;
const oldestProtocolVersion :UInt32 = 4;

# What a connection starts with: the bootstrap capability.
interface Dovetail {
  # First call of a connection; it may be pipelined with those that follow.
  hello @0 HelloRequest -> HelloReply;

  # Runs the operations and answers when all are decided: results in the same
  # order. Each succeeds or fails by itself. The writes to one key that succeed
  # take effect in the order of the list, if all or none of them have conditions.
  execute @1 Operations.ExecuteRequest -> Operations.ExecuteReply;

  # One page of the objects of a bucket, in order of key and type, as R replicas
  # of each partition know them together.
  list @2 Operations.ListRequest -> Operations.ListReply;

  status @3 () -> (status :Admin.NodeStatus, error :Operations.Error);

  # What this node holds of each partition from number `first` on, for comparing
  # replicas.
  digest @4 (first :UInt32)
      -> (digests :Admin.NodeDigests, error :Operations.Error);

  # The cluster as this node sees it: who is in it, who owns what.
  cluster @5 () -> (cluster :Admin.ClusterView);

  # Changes of the membership, which take effect when they are committed.
  clusterAdmin @6 Admin.ClusterAdmin -> Admin.ClusterAdminReply;

  # The properties and indexes of buckets: shows or changes them.
  buckets @7 Admin.BucketRequest -> Admin.BucketReply;

  # Copies this node's data, as it is, to the folder `name` of its backup_dir.
  backup @8 (name :Text) -> Admin.BackupReply;

  # Answered when the client is to leave this node, which is stopping. Who has
  # asked ends the connection itself, once nothing is owed to it: so no call is
  # ever on its way to a node that can no longer answer it.
  farewell @9 () -> ();

  # Who may do what: shows or changes it.
  rights @10 Admin.RightsRequest -> Admin.RightsReply;

  # What has changed in some buckets and prefixes: how an edge reads. The answer
  # may wait a minute for a change. Bytes: docs/formats.md, "Following changes".
  # `json` is as in ListRequest. A call replaces the waiting one with the same
  # `watch`; releases without a web port ignore that number.
  follow @11 (ask :Data, json :Bool, watch :UInt8)
      -> (answer :Data, error :Operations.Error);

  # The edges whose name contains `filter` that this node has heard from.
  edges @12 (filter :Text) -> Admin.EdgesReply;

  # This node's copy of the object of an observed token, and which of the token's
  # dots it has seen.
  inspect @13 (token :Data) -> Admin.InspectReply;

  # Backups over this port, compaction, and the sizes of buckets.
  maintain @14 Admin.MaintenanceRequest -> Admin.MaintenanceReply;

  # Only on the web port, where it must have succeeded before any other call.
  # `token` is a JWT, and `user` its percent-encoded subject. Repeat it with a new
  # token within `lifetimeMs`. After a first call that fails, reconnect.
  login @15 (token :Text) -> (user :Text, lifetimeMs :UInt64, error :Operations.Error);
}

# What the client port serves while its node waits to create a cluster, and only
# to nodes. Bytes: docs/formats.md, "Rendezvous".
interface Rendezvous {
  exchange @0 (message :Data) -> (message :Data);
}

struct HelloRequest {
  protocolVersion @0 :UInt32;  # the newest that the client speaks
  client @1 :Text;             # name and version, for the node's log
  # Makes the operations of an exactly-once session this client's own: 16 random
  # bytes, from which the session's number follows (net/tls/session_owner.h).
  # Without rights to check, it is not needed.
  sessionSecret @2 :Data;
  # Asks for HelloReply.edge. From then on the node sends a heartbeat (a message
  # with a null root) when that has changed, and each second in which a part of
  # an unfinished frame has arrived.
  edge @3 :Bool;
}

struct HelloReply {
  protocolVersion @0 :UInt32;        # the newest that this node speaks
  oldestProtocolVersion @1 :UInt32;  # and the oldest
  server @2 :Text;                   # name and version
  nodeId @3 :UInt64;
  nodeName @4 :Text;
  partitions @5 :UInt32;
  epoch @6 :UInt64;  # of the ring that the node goes by
  # Since 1970, by the middle of the clocks that the node knows of. 0: it knows
  # too few.
  timeMs @7 :UInt64;
  edge @8 :EdgeInfo;  # null unless asked for
  ownTimeMs @9 :UInt64;  # by the node's own clock
  ordersWrites @10 :Bool;  # as `execute` says; false from release 0.4.0
  # The IDs of the cluster and of those restored into it. Empty in a cluster that
  # is still forming, and from release 0.4.0.
  originIds @11 :List(UInt64);
}

struct EdgeInfo {
  cluster @0 :Text;
  origin @1 :Data;  # as in ClusterView
  provisional @2 :Bool;
  isolated @3 :Bool;  # the node cannot reach a majority of the members
  # Of the buckets in which the client has any permission.
  defaultTtls @4 :List(DefaultTtl);
  hasRegions @5 :Bool;  # the ring has more than one
  schemas @6 :List(Admin.Schema);  # of the same buckets as defaultTtls

  struct DefaultTtl {
    bucket @0 :Data;
    ms @1 :UInt64;
  }
}
