// What clients ask of a node and what they are told: plain data. The wire form
// is net/wire/dovetail.capnp.
#ifndef DOVETAIL_REPLICA_REQUEST_H_
#define DOVETAIL_REPLICA_REQUEST_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/operation.h"
#include "crdt/query.h"
#include "crdt/session.h"
#include "replica/causality/session_token.h"
#include "replica/ids.h"
#include "replica/protocol/offline_info.h"
#include "replica/query/index_definition.h"

namespace dovetail::replica {

// Chosen by the host, unique while the request is in flight.
enum class RequestId : uint64_t {};

enum class Durability : uint8_t {
  kWal = 0,    // in the log of the operating system, fsynced within a second
  kFsync = 1,  // on stable storage before the acknowledgement
};

// How many replicas must have answered.
struct Level {
  enum class Kind : uint8_t {
    kDefault = 0,
    kCount,
    kQuorum,       // a majority of all owners
    kAll,          // every owner
    kLocalOne,     // one of this node's region
    kLocalQuorum,  // a majority of the owners in this node's region
    kEachQuorum,   // a majority in each region
  };
  Kind kind = Kind::kDefault;
  uint32_t count = 0;  // kCount: 1..N
  static Level Count(uint32_t n) { return {Kind::kCount, n}; }
  static Level One() { return Count(1); }
  static Level Quorum() { return {Kind::kQuorum, 0}; }
  static Level All() { return {Kind::kAll, 0}; }
  static Level LocalOne() { return {Kind::kLocalOne, 0}; }
  static Level LocalQuorum() { return {Kind::kLocalQuorum, 0}; }
  static Level EachQuorum() { return {Kind::kEachQuorum, 0}; }
  friend bool operator==(const Level&, const Level&) = default;
};
// As a user writes it: "default", "2", "local_quorum".
std::string ToString(const Level& level);

// Who counts when owners of the partition cannot be reached.
enum class Quorums : uint8_t {
  kDefault = 0,
  kSloppy,  // the next reachable nodes stand in for them
  kStrict,  // owners alone
};

// What a request leaves unsaid is what its bucket says (bucket_properties.h),
// and if that says nothing, what the node is configured for.
struct RequestOptions {
  Level read;   // R
  Level write;  // W
  Quorums quorums = Quorums::kDefault;
  // Unsaid: as the bucket says, else ShardOptions::durability_default.
  std::optional<Durability> durability = std::nullopt;
  // From arrival; zero: as the bucket says, else
  // ShardOptions::request_timeout_default.
  absl::Duration timeout = absl::ZeroDuration();
  // Coordinate at this node whatever it is to the partition, and take what it
  // holds for an answer even if it is no owner: how replicas are inspected.
  // It has no effect on the write of an author that is not trusted.
  bool here = false;
  // Another node has passed the request on; once is enough.
  bool forwarded = false;
  // The host sets it; clients cannot send one.
  ClientTag client = ClientTag::kNone;
  // Caps whichever timeout applies. The client library lowers it to the time
  // that its caller will still wait.
  absl::Duration timeout_max = absl::InfiniteDuration();
};

// The longest that `options` let a request take; infinite if only the bucket
// or the node limits it.
inline absl::Duration TimeLimitOf(const RequestOptions& options) {
  return options.timeout > absl::ZeroDuration()
             ? std::min(options.timeout, options.timeout_max)
             : options.timeout_max;
}

// What a write does to an object that has expired in its coordinator's copy.
enum class IfExpired : uint8_t {
  kRefuse,  // Unavailable, without effect
  kDelete,  // the object is deleted first
  kRevive,  // a write of a value cancels the time; others are refused
  kIgnore,  // an upload is applied as it is
};

struct ExpiryCheck {
  // When the coordinator looked. What expires while the write waits counts as
  // alive. 0: when the write runs.
  uint64_t now_ms = 0;
  // Its copy has all that a majority had after that.
  bool confirmed = false;
  // Otherwise, or if the clock or a restore leaves a doubt.
  IfExpired in_doubt = IfExpired::kRefuse;
};

// Whom a coordinator asks for the events that a write under a schema builds on,
// if it lacks any (requests/event_search.h).
enum class EventSearch : uint8_t {
  kNone,
  kSomeOwners,  // others are out of reach
  kAllOwners,
  kAskedAllOwners,  // and it has all that they had
};

// How a write without a token comes to replace the acknowledged writes that its
// coordinator has missed (requests/read_first.h).
struct Observation {
  enum class Overwrites : uint8_t {
    kUnchecked,
    kReadFirst,
    kReported,  // the replicas name what it has missed (requests/conflicts.h)
  };
  enum class IfUnchanged : uint8_t {
    kSucceed,
    kConfirm,  // requests/no_op_check.h
    kRefuse,   // too few owners were read to tell that nothing is there
  };
  Overwrites overwrites = Overwrites::kUnchecked;
  IfUnchanged if_unchanged = IfUnchanged::kSucceed;
  std::vector<NodeId> stand_ins = {};  // that answered its read
};

// The rwsets of which at least one must contain the subject of a write.
using MemberGuard = std::vector<crdt::ObjectId>;

// One operation, or several as one atomic batch on one partition.
struct WriteRequest {
  std::vector<crdt::Operation> operations;
  // A client's operation id: the same request again, at any node, takes effect
  // once (crdt/session.h). It acts on what it carries alone.
  std::optional<crdt::OperationId> id = std::nullopt;
  // What the client has seen of the partition: the write comes after it. The
  // reply then has a token too.
  std::optional<SessionToken> session = std::nullopt;
  // The gate of a node sets it; clients cannot send one.
  AuthorId author = AuthorId::kTrusted;
  std::optional<OfflineInfo> offline = std::nullopt;  // only with `id`
  // Of one with conditions: how often nodes have forwarded it.
  uint8_t hops = 0;
  ExpiryCheck expiry = {};  // the coordinator sets it; never sent
  // The encoded subject of an end user. The gate sets it with `author`.
  std::string subject = {};
  EventSearch search = EventSearch::kNone;  // as `expiry`
  Observation observation = {};             // as `expiry`
  // If its call has another write to one of its keys, the number that the host
  // gave that call. Such writes take effect in order. Clients cannot send one.
  uint64_t pipeline = 0;
  // The gate sets them if a membership admits a write that changes who has
  // access (conditions/member_guard.h). Clients cannot send any.
  std::vector<MemberGuard> guards = {};

  // Whether the partition's leaseholder must decide on it.
  bool IsConditional() const {
    return !guards.empty() || std::ranges::any_of(operations, crdt::IsCondition,
                                                  &crdt::Operation::verb);
  }
};

struct ReadRequest {
  crdt::ReadSpec spec;
  // If not empty: exactly these nodes are asked beside the coordinator, and all
  // must answer, whatever R is: how an inspection joins given replicas.
  std::vector<NodeId> only;
  // What the client has seen of the partition: the answer shows all of it. The
  // reply then has a token too.
  std::optional<SessionToken> session = std::nullopt;
};

// Live objects of `bucket` whose key starts with `prefix`, in order of key and
// type, greater than `after` if that is given. As R owners of each partition
// know them, joined; with R = 1, as this node does.
struct ListRequest {
  std::string bucket;
  std::string prefix;
  std::optional<crdt::ObjectId> after;
  uint32_t limit = 1000;  // at least 1
  // What the client has seen, a token for each partition: the page shows all of
  // it. It adds nothing to the session.
  std::vector<SessionToken> session = {};
  // Only keys in [start, end). An empty end is no bound.
  std::string start = {};
  std::string end = {};
  std::optional<IndexScan> index = std::nullopt;

  bool Selects(absl::string_view key) const {
    return key.substr(0, prefix.size()) == prefix && key >= start &&
           (end.empty() || key < end);
  }
};

// Of its start, end and index.
size_t BytesOfBounds(const ListRequest& list);

struct ClientRequest {
  RequestId id{};
  RequestOptions options;
  std::variant<WriteRequest, ReadRequest, ListRequest> body;
};

// What an edge has of the keys that were read. A node has all.
enum class Held : uint8_t {
  kWhole,       // what it does not show was absent at its last sync
  kNotReadYet,  // subscribed, but the first sync is not through
  kNotHeld,     // not subscribed: it shows its own writes alone
};

// Who vouches for an answer.
struct Receipt {
  // Acknowledged (writes) or answered (reads) when the reply was made, in order
  // of arrival: the coordinator first, unless it has handed its copy over.
  std::vector<NodeId> nodes;
  // Those of them that own nothing of the partition and stood in for an owner,
  // and any that did so in the read before a write.
  std::vector<NodeId> stand_ins;
  uint32_t required = 0;  // the R or W that was asked for, resolved
  Durability durability = Durability::kWal;
  Held held = Held::kWhole;  // of a read, or of a removal
};

struct WriteReply {
  Receipt receipt;
  // Per operation: nothing it was to remove was observed, so it changed
  // nothing.
  std::vector<bool> not_observed;
  // How many deltas it took; more than one for clearing something large.
  uint32_t deltas = 0;
  // For a request with a session: what this adds to it.
  std::optional<SessionToken> session = std::nullopt;
  // Of an offline write, as in Lifetime::operation: the device had kept these
  // objects alive, but they expired here first.
  std::vector<uint32_t> too_late = {};
  // The dot of the first entry of the first kEdit, so that its draft can be
  // edited further.
  std::optional<crdt::Dot> first_edit = std::nullopt;
  // Of a write with an id: the entries of documents that came after the removal
  // of their parents, as offsets from its first event.
  std::vector<uint32_t> lost_entries = {};
  // From its first event to its last; empty if it changed nothing. A replica
  // that has applied these shows the write.
  crdt::DotRun events = {};
};

struct ReadReply {
  Receipt receipt;
  crdt::ReadResult result;
  std::optional<SessionToken> session = std::nullopt;  // as in WriteReply
};

struct ListReply {
  std::vector<crdt::ObjectId> objects;
  bool more = false;
  // Of an IndexScan: the indexed order key of each object, or the progress.
  std::vector<std::string> values = {};
  uint32_t built_percent = 0;
  Held held = Held::kWhole;
};

// Errors (docs/semantics.md, "Errors"): InvalidArgument, Unavailable (the
// level cannot be met now), DeadlineExceeded (not met in time; a write may
// still take effect), FailedPrecondition (not an owner), ResourceExhausted (a
// limit, or overload), DataLoss (this replica's copy is damaged).
struct ClientReply {
  RequestId id{};
  absl::StatusOr<std::variant<WriteReply, ReadReply, ListReply>> body;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUEST_H_
