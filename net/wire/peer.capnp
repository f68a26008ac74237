# The wire between nodes: one-way frames, each a PeerFrame. The meaning of the
# messages stands in replica/protocol/message.h, the connection's rules in
# net/peer/peer_link.h. Fields are only ever added.
@0xfbccf6da258f1f9d;

using Cxx = import "/capnp/c++.capnp";
# A forwarded request is what the client has sent.
using Client = import "operation.capnp";
using Load = import "admin.capnp".NodeLoad;
using Health = import "admin.capnp".HealthReport;
$Cxx.namespace("dovetail::net::peer_wire");

struct PeerFrame {
  union {
    # First on every connection, from both ends.
    hello @0 :Hello;
    # Instead of a hello: why this connection is closed again.
    refused @1 :Text;
    # From the dialer only.
    messages @2 :List(PeerMessage);
    # From the dialer, so that silence means that it is gone.
    keepalive @3 :Void;
    # From the dialer: replica/cluster/cluster.h has what they mean.
    gossip @4 :Data;         # replica/cluster/gossip_message.h
    clusterConfig @5 :Data;  # docs/formats.md, "Cluster configuration"
    configRequest @6 :Void;
    # From the dialer, if the other's hello says that it knows them: a piece of
    # a zstd stream over frames, cut anywhere (docs/formats.md, "Frames").
    compressed @11 :Data;
    # From the dialer, if the other's hello says `knowsLists`.
    published @12 :Publication;
    # From the dialer, if the other announces the feature `redis-queries`.
    query @13 :Query;
    # From the dialer, if the other announces the feature `votes`.
    vote @14 :Data;  # replica/cluster/vote_message.h
  }
  # Beside messages: the committed ring by which the sender placed them.
  ringEpoch @7 :UInt64;
  ringDigestHigh @8 :UInt64;
  ringDigestLow @9 :UInt64;
  # Beside a keepalive: what the sender carries. Null: it does not say.
  load @10 :Load;
  health @15 :Health;  # likewise, if the other announces `health-reports`
}

struct Hello {
  protocol @0 :UInt32;
  cluster @1 :Text;
  node @2 :UInt64;     # the hash of its name
  members @3 :UInt32;  # no longer used
  partitions @4 :UInt32;
  # The actor of this start of the process.
  incarnation @5 :UInt64;
  memberNames @6 :Text;  # no longer used
  # HOST:PORT for clients.
  clientAddress @7 :Text;
  name @8 :Text;
  # HOST:PORT for the other nodes.
  peerAddress @9 :Text;
  zone @10 :Text;
  region @11 :Text;
  # It understands compressed frames.
  expands @12 :Bool;
  # It understands rollQuestion and rollAnswer.
  answersRolls @13 :Bool;
  # It takes the place of a connection of the same process, which sends what it
  # has and then ends.
  replaces @14 :Bool;
  # It understands a configuration with rules of who may do what.
  knowsRights @15 :Bool;
  # It understands followQuery and followAnswer.
  answersFollows @16 :Bool;
  # It understands Abridged and baseUnknown.
  knowsAbridged @17 :Bool;
  # It checks session tokens against seals, and takes over those of others.
  knowsSeals @18 :Bool;
  # It understands strings, placement by slot, `commands`, and a configuration
  # that is opened for Redis.
  knowsRedis @19 :Bool;
  # It understands sorted sets, lists, `published`, the commands that came with
  # them, and a configuration that is opened for these.
  knowsLists @20 :Bool;
  # It understands the type hll, parcels, the commands that came with them, the
  # writes of a connection in `commands`, and a configuration that has all that.
  knowsHll @21 :Bool;
  # HOST:PORT for clients of Redis Cluster; empty if it takes none.
  redisAddress @22 :Text;
  # It understands RowSlice.
  knowsSlices @23 :Bool;
  # It understands `forward.author`.
  knowsAuthors @24 :Bool;
  # It understands `PeerMessage.client`.
  knowsClients @25 :Bool;
  # The features that have no field above, as bits: replica/features.h.
  features @26 :UInt64;
  # It started on an empty disk as a first member, and knows of no member that
  # did not: replica/cluster/announcements.h.
  founder @27 :Bool;
  nonce @28 :UInt64;  # random, of its disk: replica/origin/origin.h
}

# What a client of Redis has published, for the subscribers at the receiver.
struct Publication {
  channel @0 :Data;
  message @1 :Data;
}

# Between the Redis listeners of two nodes: src/redis/peer_queries.h.
struct Query {
  id @0 :UInt64;
  reply @1 :Bool;
  words @2 :List(Data);
}

struct PeerMessage {
  partition @0 :UInt16;
  client @118 :UInt16;  # of the sender, whose request this is; 0: not said
  union {
    replicate :group {
      delta @1 :Data;  # docs/formats.md, "delta"
      sync @2 :Bool;
      # The next three only with the feature `wide-area`.
      relayTo @128 :List(UInt64);  # nodes
      relayed @129 :Bool;
      coordinator @130 :UInt64;  # with `relayed`
      wantsConflicts @146 :Bool;  # only with the feature `protocol-5`
    }
    ack :group {
      events @3 :DotRun;
      synced @4 :Bool;
      epoch @67 :UInt64;
      ringHigh @72 :UInt64;  # with `epoch`: the ring that the sender goes by
      ringLow @73 :UInt64;
      conflicts @147 :List(Data);  # observed tokens, if they were wanted
    }
    refuse :group {
      events @5 :DotRun;
      reason @6 :Status;
    }
    summary :group {
      applied @7 :Data;  # docs/formats.md, "event set"
      durable @8 :Data;
      answer @9 :Bool;
      periodic @10 :Bool;
      pull @46 :Bool;
      epoch @53 :UInt64;
      ringHigh @74 :UInt64;  # as in ack
      ringLow @75 :UInt64;
      stateHigh @65 :UInt64;
      stateLow @66 :UInt64;
      standing @68 :UInt8;  # replica/ownership/standing.h
      wallMs @71 :UInt64;  # the sender's clock; 0: not said
      abridged @107 :Abridged;  # with it, `durable` is what is not
      seals @112 :Data;  # an event set; absent: none
      declines @131 :Bool;  # only with the feature `wide-area`
    }
    syncDeltas :group {
      deltas @11 :List(Data);
      more @12 :Bool;
      unlogged @54 :Data;  # an event set; absent: none
    }
    readQuery :group {
      ticket @13 :ReadTicket;
      spec @14 :ReadSpec;
      digestHigh @15 :UInt64;
      digestLow @16 :UInt64;
      wantContext @23 :Bool;
      entriesFrom @125 :DotRun;  # of one dot; only with wide counters
      # These three only with the feature `digest-reads`.
      hasRowsDigest @142 :Bool;
      rowsDigestHigh @143 :UInt64;
      rowsDigestLow @144 :UInt64;
    }
    readAnswer :group {
      ticket @17 :ReadTicket;
      status @18 :Status;
      same @19 :Bool;
      page @20 :LeafPage;
      # The context; with `same` if the query wanted it, else absent.
      applied @21 :Data;
      superseded @22 :Data;  # the dots alone, for nodes that know no more
      supersededAt @88 :Data;  # of the object's leaves; absent: as above
      standing @69 :UInt8;  # replica/ownership/standing.h
      epoch @70 :UInt64;
      ringHigh @76 :UInt64;  # as in ack
      ringLow @77 :UInt64;
      abridged @108 :Abridged;
      seals @113 :Data;  # as in summary
    }
    listQuery :group {
      ticket @24 :ReadTicket;
      bucket @25 :Data;
      prefix @26 :Data;
      after :union {
        none @27 :Void;
        some @28 :Object;
      }
      limit @29 :UInt32;
      digestHigh @30 :UInt64;
      digestLow @31 :UInt64;
      json @133 :Bool;  # always set: otherwise 0.4.0 omits documents
      # Only with the feature `queries`.
      start @136 :Data;
      end @137 :Data;
      index @138 :Client.IndexScan;
    }
    listAnswer :group {
      ticket @32 :ReadTicket;
      status @33 :Status;
      same @34 :Bool;
      objects @35 :List(Listed);  # in order, each once
      more @36 :Bool;
      unlisted @86 :List(UInt16);  # partitions, in order
      epoch @119 :UInt64;  # as in ack; only with the feature `votes`
      ringHigh @120 :UInt64;
      ringLow @121 :UInt64;
      complete @124 :List(UInt16);  # partitions, in order
      hidJson @134 :Bool;  # unused
      values @139 :List(Data);  # of an index: for each object, as stored
      builtPercent @140 :UInt8;
    }
    presenceQuery :group {
      ticket @37 :ReadTicket;
      place @38 :UInt32;
      object @39 :Object;
      required @40 :UInt32;
      timeoutUs @41 :UInt64;
      session @78 :Data;  # docs/formats.md, "session token"; absent: none
      majority @122 :Bool;  # only with the feature `votes`
      local @123 :Bool;
    }
    presenceAnswer :group {
      ticket @42 :ReadTicket;
      place @43 :UInt32;
      status @44 :Status;
      present @45 :Bool;
    }
    coverQuery :group {
      ticket @79 :ReadTicket;
      seen @80 :Data;  # an event set
    }
    coverAnswer :group {
      ticket @81 :ReadTicket;
      partition @82 :UInt16;
      status @83 :Status;
      missing @84 :UInt64;
      process @85 :UInt64;  # an actor
    }
    forward :group {
      ticket @47 :ReadTicket;
      number @48 :UInt64;
      receiver @49 :UInt64;
      request @50 :Client.ExecuteRequest;  # of one operation
      author @117 :UInt64;  # of a write (replica/ids.h)
      hops @141 :UInt8;  # of one with conditions, this one included
      subject @145 :Data;  # of an end user's write; only with `schemas`
      # Of a write whose call has others to the same key. It is taken only after
      # the one with the number `after`, unless that is 0.
      pipeline @148 :UInt64;
      after @149 :UInt64;
      guards @151 :List(List(Object));  # only with `protocol-5`
    }
    forwarded :group {
      ticket @51 :ReadTicket;
      reply @52 :Client.ExecuteReply;  # of one result
    }
    rangeQuery :group {
      ticket @55 :ReadTicket;
      salt @56 :UInt64;
      contextPrint @57 :UInt64;
      asks @58 :Data;  # docs/formats.md, "Hash-tree repair"
      unused @64 :Bool;  # whether the rows had to be vouched for: all are
      slice @115 :RowSlice;
      chunks @132 :UInt8 = 1;  # only with the feature `wide-area`
    }
    rangeAnswer :group {
      ticket @59 :ReadTicket;
      status @60 :Status;
      # Absent both: the asker has it.
      applied @61 :Data;
      superseded @62 :Data;
      supersededAt @89 :Data;  # of all leaves; both as in readAnswer
      parts @63 :Data;
      ahead @87 :Data;  # absent: none
      abridged @109 :Abridged;
      slice @116 :RowSlice;
    }
    # These two only if the other's hello says that it knows them.
    rollQuestion :group {
      roll @90 :Roll;
      epoch @91 :UInt64;
      ringHigh @92 :UInt64;  # as in ack
      ringLow @93 :UInt64;
      members @94 :List(Process);
      about @95 :List(UInt64);  # actors
    }
    rollAnswer :group {
      roll @96 :Roll;
      linked @97 :Bool;
      events @98 :Data;  # an event set
      alive @99 :List(UInt64);
      ofMembers @100 :List(UInt64);
    }
    # Likewise these two. Bytes: docs/formats.md, "Following changes".
    followQuery :group {
      ticket @101 :ReadTicket;
      follower @102 :UInt64;
      ask @103 :Data;
      json @135 :Bool;  # as in listQuery
    }
    followAnswer :group {
      ticket @104 :ReadTicket;
      status @105 :Status;
      answer @106 :Data;
    }
    baseUnknown :group {
      process @110 :UInt64;
      base @111 :UInt64;
    }
    commands @114 :Data;  # docs/formats.md, "Commands between nodes"
    folds :group {
      wanted @126 :Data;  # an event set
      folds @127 :List(Fold);
    }
    stopNotice @150 :Bool;  # true: the answer; only with `protocol-5`
  }
}

# In place of `applied`, which is absent then: a node that does not know this
# refuses the frame, and never takes the difference for the whole.
struct Abridged {
  process @0 :UInt64;  # an actor
  base @1 :UInt64;
  becomes @2 :UInt64;
  more @3 :Data;  # event sets, both
  gone @4 :Data;
}

# A part of a row that is too large for one answer (replica/protocol/message.h).
struct RowSlice {
  row @0 :UInt64;
  number @1 :UInt32;
  last @2 :Bool;
}

# Names one question of a roll call (replica/protocol/roll_message.h).
struct Roll {
  asker @0 :UInt64;  # an actor
  call @1 :UInt64;
  again @2 :Bool;
}

struct Process {
  node @0 :UInt64;
  actor @1 :UInt64;
}

struct DotRun {
  actor @0 :UInt64;
  first @1 :UInt64;
  count @2 :UInt64;
}

struct Status {
  # The number of the absl::StatusCode; only those that docs/semantics.md
  # lists.
  code @0 :UInt8;
  text @1 :Text;
}

struct ReadTicket {
  incarnation @0 :UInt64;
  sequence @1 :UInt64;
}

struct Object {
  bucket @0 :Data;
  key @1 :Data;
  type @2 :UInt8;
}

# An object of the bucket that was asked for.
struct Listed {
  key @0 :Data;
  type @1 :UInt8;
}

struct Field {
  name @0 :Data;
  type @1 :UInt8;
}

struct ReadSpec {
  bucket @0 :Data;
  key @1 :Data;
  type @2 :UInt8;
  fields @3 :List(Field);
  element :union {
    none @4 :Void;
    some @5 :Data;
  }
  afterElement :union {
    none @6 :Void;
    some @7 :Data;
  }
  afterField :union {
    none @8 :Void;
    some @9 :Field;
  }
  limit @10 :UInt64;
  wantToken @11 :Bool;
}

struct Fold {
  name @0 :DotRun;  # of one dot
  events @1 :Data;
}

struct LeafPage {
  leaves @0 :List(PageLeaf);  # in order of their paths, each once
  end @1 :Data;
  truncated @2 :Bool;
  entriesEnd @3 :DotRun;  # of one dot; only in answer to entriesFrom
  written @4 :UInt64;  # crdt::WriteTime::Pack
}

struct PageLeaf {
  path @0 :Data;
  # A type with this kind of payload: what is in `leaf` (docs/formats.md).
  type @1 :UInt8;
  leaf @2 :Data;
}
