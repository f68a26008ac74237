// The protocol between nodes: every message, who sends it, why, and what it
// means when it is lost.
//
// Links between two nodes may lose, repeat and reorder messages, also across
// restarts of either end. Nothing here depends on a message arriving: whatever
// is lost, the next summary finds and the delta log repairs. Each message
// concerns one partition, so that a receiver hands it to the shard that owns
// it; a node may send to itself, from shard to shard. net/wire/peer_codec turns
// them into bytes.
#ifndef DOVETAIL_REPLICA_PROTOCOL_MESSAGE_H_
#define DOVETAIL_REPLICA_PROTOCOL_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/context.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "crdt/query.h"
#include "replica/causality/fold.h"
#include "replica/ids.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/ownership/standing.h"
#include "replica/protocol/range_message.h"
#include "replica/protocol/roll_message.h"
#include "replica/request.h"
#include "replica/store/list_scan.h"

namespace dovetail::replica {

// Coordinator → every other owner, and stand-ins for those that cannot be
// reached, once per write: "apply this". Lost: the
// receiver lacks the events until the next sync; the write may miss its W.
struct Replicate {
  std::string delta;  // crdt::Delta::Encode()
  bool sync = false;  // answer only when it is on stable storage
  // See requests/relay.h. To a relay: whom to pass
  // it on to. From a relay: whom to answer.
  std::vector<NodeId> relay_to = {};
  std::optional<NodeId> coordinator = std::nullopt;
  bool wants_conflicts = false;  // in the Ack; only with Feature::kProtocol5
};

// Owner → coordinator, after the commit: "these events are applied here" (also
// when they had been before). Lost: the coordinator waits until its deadline.
struct Ack {
  crdt::DotRun events;
  bool synced = false;
  // That the owner goes by. If it is newer than the coordinator's, this one
  // does not know yet who has to have the write.
  RingStamp ring;
  // If asked for: what the delta has failed to replace here, by object
  // (requests/conflicts.h).
  std::vector<crdt::ObservedToken> conflicts = {};
};

// Owner → coordinator: "I cannot apply these", with the reason. Lost: as Ack.
struct Refuse {
  crdt::DotRun events;
  absl::Status reason;
};

// In a message whose E is told by its difference from a base, the E of an
// earlier summary (abridger.h): the field of E has only what is beyond that.
// Only to nodes that have said that they know it.
struct Abridgement {
  crdt::ActorId process{};   // the sender's; it numbers its bases
  uint64_t base = 0;         // 0: the empty set
  uint64_t becomes = 0;      // of a summary that is a base itself, its number
  crdt::EventSet gone = {};  // in the base, and not in E
};

// Replica → who has sent it an Abridgement: "I have no such base". Lost: the
// next one that it cannot read does it.
struct BaseUnknown {
  crdt::ActorId process{};
  uint64_t base = 0;
};

// Any replica → any owner, on reconnect, after a failed send, when told to by a
// reader, and periodically: "this is what I have applied". The receiver
// streams what the sender lacks, and answers with its own summary if it lacks
// something itself and `answer` is set. Lost: the next one does it.
struct Summary {
  crdt::EventSet applied;  // E
  crdt::EventSet durable;  // the part of E that survives a power loss
  bool answer = false;
  // Whether the sender takes what it lacks. An owner does; a node that stands
  // in for owners only hands over what it holds, and always gets an answer,
  // for it forgets what all owners say that they have (hinted handoff).
  bool pull = true;
  // Events applied within the last moments may be on their way already: the
  // sender of a periodic summary is not sent those (sync.h).
  bool periodic = false;
  // By which the sender knows whether it is an owner.
  RingStamp ring;
  // Of rows and X; replicas with the same E have the same. Zero: not said,
  // since a sync by ranges has not come to its end here.
  Hash128 state;
  // What the sender's word is worth by that ring.
  Standing standing = Standing::kComplete;
  // The sender's wall clock, in milliseconds since 1970 (peer_clocks.h); 0: not
  // said.
  uint64_t wall_ms = 0;
  // With it, `durable` has the events that are not.
  std::optional<Abridgement> abridged = std::nullopt;
  // That the sender has (seal.h), if the receiver knows seals.
  crdt::EventSet seals = {};
  // The sender has another source for what it
  // lacks, and is not to be streamed anything (repair/source_choice.h).
  bool declines = false;
};

// Replica → owner, in answer to a Summary: deltas from the log that the
// receiver lacked, at most ShardOptions::sync_chunk_bytes of them. With `more`
// the receiver sends its summary again, which is the flow control. Lost:
// nothing but time.
struct SyncDeltas {
  std::vector<std::string> deltas;
  bool more = false;
  // Events that the receiver lacked and the sender has, but no longer in its
  // log. If no owner has them there, only ranges can bring them (RangeQuery).
  crdt::EventSet unlogged;
};

// Names one read of one coordinator incarnation, so that an answer from before
// a restart matches nothing.
struct ReadTicket {
  crdt::ActorId incarnation{};
  uint64_t sequence = 0;
  friend auto operator<=>(const ReadTicket&, const ReadTicket&) = default;
};

// Coordinator → R-1 owners: "what do you hold of this?" `digest` is of the
// coordinator's own page: an equal one comes back as two words, not as data.
struct ReadQuery {
  ReadTicket ticket;
  crdt::ReadSpec spec;
  Hash128 digest;
  // A third replica may differ, and then it matters what is known to be
  // deleted by one whose page is the same: it sends its context too.
  bool want_context = false;
  // Asks for a window of counter entries in place of their totals
  // (crdt/entry_window.h).
  std::optional<crdt::Dot> entries_from = std::nullopt;
  // See requests/digest_read.h.
  std::optional<Hash128> rows_digest = std::nullopt;
};

// Owner → coordinator. Either `same`, or the page; and the whole context it is
// to be joined under, of the same moment (with `same` only if wanted). Or why
// there is neither.
struct ReadAnswer {
  ReadTicket ticket;
  absl::Status status;
  bool same = false;
  crdt::LeafPage page;
  crdt::Context context;
  // What the page is worth, by `ring`. If that is newer than the coordinator's,
  // this one does not know yet whom it has to ask.
  Standing standing = Standing::kComplete;
  RingStamp ring;
  std::optional<Abridgement> abridged = std::nullopt;
  // With the context: as in Summary.
  crdt::EventSet seals = {};
};

// A listing is of all partitions: its messages travel as partition 0's, whose
// shard knows the node's index. Tickets of listings are counted by themselves.

// Coordinator → as many nodes as make R owners of each partition: "which
// objects do you show?" `digest` is of the coordinator's own page. Lost: others
// are asked after a moment.
struct ListQuery {
  ReadTicket ticket;
  ListRequest request;
  Hash128 digest;
};

// Node → coordinator. Either `same`, or the page, in order; or why there is
// neither. Lost: as ListQuery.
struct ListAnswer {
  ReadTicket ticket;
  absl::Status status;
  bool same = false;
  std::vector<Listed> objects;
  bool more = false;  // not every object after the last one is named
  // Of these the answerer's index may lack objects: they are being filled, or
  // mended. In order.
  std::vector<PartitionId> unlisted = {};
  // The voted ring that all its shards use, if there is one.
  RingStamp ring = {};
  // Those that it owns and has completely under that ring, in order.
  std::vector<PartitionId> complete = {};
  uint32_t built_percent = 0;  // as IndexScan::progress has asked
};

// Coordinator of a listing → an owner, often itself: "does `required` of you,
// joined, show anything of this object?" The owner coordinates that read. Lost:
// the listing asks again.
struct PresenceQuery {
  ReadTicket ticket;
  uint32_t place = 0;  // of the object in the listing; comes back
  crdt::ObjectId object;
  uint32_t required = 1;   // R; 0: see scrub.h
  absl::Duration timeout;  // what is left of the listing's
  // What the listing's session has seen of the partition, if anything.
  std::optional<SessionToken> session = std::nullopt;
  // With votes: R is a majority in the owner's ring, or in its region.
  bool majority = false;
  bool local = false;
};

// Owner → coordinator of a listing. Lost: as PresenceQuery.
struct PresenceAnswer {
  ReadTicket ticket;
  uint32_t place = 0;
  absl::Status status;
  bool present = false;
};

// Coordinator of a listing with a session → owners of the partition, itself
// too: "have you applied all of this?" Who has not pulls it from the others.
// Before the pages are asked for, and once they are there. Lost: it asks again.
struct CoverQuery {
  ReadTicket ticket;
  crdt::EventSet seen;
};

// Owner → coordinator of a listing. Lost: as CoverQuery.
struct CoverAnswer {
  ReadTicket ticket;
  PartitionId partition{};
  absl::Status status;      // why it cannot say
  uint64_t missing = 0;     // so many of the events are not applied here
  crdt::ActorId process{};  // of this life alone is it true
};

// Node that owns nothing of the partition → an owner: "a client asked me for
// this; coordinate it in my stead". Unlike all others this message must not
// take effect twice: `number` counts those from one process to another, and one
// for an earlier process of the receiver is ignored. Lost: the client waits
// until its deadline; a write may or may not have taken effect.
struct Forward {
  ReadTicket ticket;
  uint64_t number = 0;       // 1, 2, … of this sender to this receiver
  crdt::ActorId receiver{};  // its incarnation
  RequestOptions options;
  std::variant<WriteRequest, ReadRequest> body;
  // The number of the write before it in its pipeline, or 0. Until that has
  // arrived, this one counts as lost.
  uint64_t after = 0;
};

// Owner that is about to stop → every peer: "forward nothing more of this
// partition to me"; and back: "I have sent my last". Only with
// Feature::kProtocol5. Lost: the owner asks again.
struct StopNotice {
  bool is_answer = false;
};

// The owner → the node that asked: "this came of it". Lost: as Forward.
struct Forwarded {
  ReadTicket ticket;
  absl::StatusOr<std::variant<WriteReply, ReadReply>> reply;
};

// A part of a row that is too large for one answer (repair/row_slices.h). Only
// to nodes that have said that they know it, and to those that have sent one.
struct RowSlice {
  uint64_t row = 0;     // names the row as it was when it was cut
  uint32_t number = 0;  // from 0
  bool last = false;    // in an answer
  friend bool operator==(const RowSlice&, const RowSlice&) = default;
};

// Replica that lacks what is in no log any more → an owner that has it: "where
// do we differ, and what do you hold there?" Lost: asked again, there or
// elsewhere (range_sync.h).
struct RangeQuery {
  ReadTicket ticket;
  uint64_t salt = 0;           // of the prints
  uint64_t context_print = 0;  // of the context that the asker has of it
  std::vector<RangeAsk> asks;
  std::optional<RowSlice> slice = std::nullopt;  // in the place of `asks`
  // The answer may be so many times the usual
  // size (repair/transfer_window.h).
  uint8_t chunks = 1;
  static constexpr uint8_t kChunksMax = 8;
};

// Owner → asker: the answers to the first of its questions, as many as fit in a
// message; rows and context are of the same moment, and on stable storage.
// Lost: as RangeQuery.
struct RangeAnswer {
  ReadTicket ticket;
  absl::Status status;
  bool context_same = false;  // the asker has it; `context` is empty
  crdt::Context context;
  // Events beyond that whose effects its rows may show: it has been brought up
  // to date by ranges itself, and waits for them (RangeProgress::ahead).
  crdt::EventSet ahead = {};
  std::vector<RangePart> parts;
  std::optional<Abridgement> abridged = std::nullopt;
  // Its last row has only the entries of this slice. Before the last slice it
  // has nothing but that row.
  std::optional<RowSlice> slice = std::nullopt;
};

// Who is over? RollQuestion and RollAnswer (roll_message.h) go to nodes alone
// that have said that they know them.

// The node that a follower is connected to → an owner: "answer this call"
// (follow_message.h). Only to nodes that have said that they know it. Lost: the
// follower gets an error, and asks again.
struct FollowQuery {
  ReadTicket ticket;
  uint64_t follower = 0;  // its connection at the sender
  std::string ask;        // FollowAsk::Encode()
};

// Owner → the node that asked. Lost: as FollowQuery.
struct FollowQueryAnswer {
  ReadTicket ticket;
  absl::Status status;
  std::string answer;  // FollowAnswer::Encode()
};

// About the home of a partition, and the commands that run there
// (commands/command_message.h). Only to nodes that have said that they know it.
struct CommandMessage {
  std::string bytes;
};

// Between replicas (repair/folder.h): "send me these folds", or "store these".
// Only to nodes that have announced it. Lost: it is sent again in the next
// round.
struct FoldMessage {
  crdt::EventSet wanted;
  std::vector<Fold> folds;
};

struct Message {
  PartitionId partition{};
  std::variant<Replicate, Ack, Refuse, Summary, SyncDeltas, ReadQuery,
               ReadAnswer, ListQuery, ListAnswer, PresenceQuery, PresenceAnswer,
               CoverQuery, CoverAnswer, Forward, Forwarded, RangeQuery,
               RangeAnswer, RollQuestion, RollAnswer, FollowQuery,
               FollowQueryAnswer, BaseUnknown, CommandMessage, FoldMessage,
               StopNotice>
      body;
  // Whose request it is, if it may cost the receiver much: a Forward, passed
  // commands, the ReadQuery for a large page. It waits there in a line of that
  // client. Only to nodes that have said that they know it.
  ClientTag client = ClientTag::kNone;
};

// A message on its way out.
struct Envelope {
  NodeId to{};
  Message message;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_MESSAGE_H_
