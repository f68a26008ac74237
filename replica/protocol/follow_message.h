// `follow`: how a device that mirrors a part of the data asks what has changed.
//
// An answer has leaves as they are now, never history. For each partition the
// device keeps two sets of events:
//
//   shown    what the last owner that answered had applied. Only an owner that
//            has all of it may answer, so nothing that was removed shows again
//   unseen   the part of `shown` whose changes the device has yet to fetch
//
// An owner finds the leaves that events have changed in its journal
// (partition/journal.h). If that does not reach back far enough, the device
// compares: it names what it holds, with sums, and is sent what differs.
//
// One shard of one owner answers a call, for those of its partitions that it
// has; the device asks again for the others. From then on a *position* in that
// shard's journal stands for `shown`, so that events travel once.
//
// `shown` may name folds (replica/causality/fold.h), which a device cannot
// open: so it names the writers that it cares about, and the owner lists their
// folded events. Of a wide leaf (crdt/wide_leaf.h) only excerpts travel.
//
// Grammar: docs/formats.md, "Following changes".
#ifndef DOVETAIL_REPLICA_PROTOCOL_FOLLOW_MESSAGE_H_
#define DOVETAIL_REPLICA_PROTOCOL_FOLLOW_MESSAGE_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "crdt/codec.h"
#include "crdt/event_set.h"
#include "crdt/leaf.h"
#include "crdt/path.h"
#include "crdt/type.h"
#include "crdt/wide_leaf.h"
#include "replica/ids.h"
#include "replica/protocol/subscription.h"
#include "replica/request.h"

namespace dovetail::replica {

// Of an encoded question or answer: it fits the frame of a client.
inline constexpr size_t kFollowBytesMax = 3584 << 10;
// Of the leaves in an answer; the last one or the last delta may exceed it.
inline constexpr size_t kFollowPageBytesMax = 256 << 10;
// Of the events in a question or answer; the last partition may exceed it.
inline constexpr size_t kFollowEventBytesMax = 256 << 10;
inline constexpr size_t kFollowCutsMax = 1024;
inline constexpr size_t kFollowWritersMax = 100'000;
inline constexpr absl::Duration kFollowWaitMax = absl::Seconds(60);

// A bound within an object may be a crdt::EntryPath. These lie
// before all client entries of a leaf. After the first, a wide leaf is compared
// by its total; after the second, entry by entry.
inline constexpr crdt::Dot kBeforeTotal{{}, 0};
inline constexpr crdt::Dot kBeforeEntries{{}, 1};

// The part of the leaf at `path` that lies after `after` and up to `last`.
crdt::Scope ScopeBetween(const crdt::Path& path, const crdt::Path& after,
                         const crdt::Path& last);

// A point in the order of objects, then of their leaves.
struct LeafPlace {
  crdt::ObjectId object;
  crdt::Path after;  // empty: before the first leaf
  friend auto operator<=>(const LeafPlace&, const LeafPlace&) = default;
};

// The leaves of an object that follow those of the previous cut.
struct HeldCut {
  crdt::ObjectId object;
  crdt::Path last;  // empty: up to the end of the object
  uint64_t sum = 0;
  // The cut is all client entries of a wide leaf, and `sum` is the low hash of
  // its total.
  bool total = false;
  friend bool operator==(const HeldCut&, const HeldCut&) = default;
};
// What a leaf adds to the sum of its cut, and about what it takes in an answer.
struct LeafWeight {
  uint64_t sum = 0;
  size_t bytes = 0;
};
LeafWeight Weigh(crdt::Type root, const crdt::Path& path,
                 const crdt::Leaf& leaf);

// All that the device holds of its partitions between two places.
struct HeldPage {
  std::optional<LeafPlace> from;   // none: from the beginning
  std::optional<LeafPlace> until;  // none: to the end
  std::vector<HeldCut> cuts;       // in order
  friend bool operator==(const HeldPage&, const HeldPage&) = default;
};

struct FollowAsk {
  struct Part {
    PartitionId partition{};
    uint64_t position = 0;  // in `journal`; 0: `shown` is given
    crdt::EventSet shown = {};
    crdt::EventSet unseen = {};
    // With `shown`: the owner must have these, too.
    crdt::EventSet required = {};
    // With the total of a wide leaf: the device probably has all
    // changes of these events.
    crdt::EventSet fetched = {};
    friend bool operator==(const Part&, const Part&) = default;
  };
  std::vector<Subscription> subscriptions;
  // In order. None: it only asks whether the subscriptions are allowed.
  std::vector<Part> parts;
  // The partition among them whose owner is to answer: `node` if that is one,
  // else another one with each `attempt`.
  PartitionId lead{};
  NodeId node{};
  uint64_t attempt = 0;
  uint64_t journal = 0;  // as the last answer named it; 0: none has
  // With nothing to tell, the answer waits so long for a change.
  absl::Duration wait;
  size_t page_bytes = kFollowPageBytesMax;
  bool names_only = false;          // of objects, without their leaves
  std::optional<HeldPage> compare;  // none: it asks the journal
  // Of the writes that the device lays over answers. Ascending.
  std::vector<crdt::ActorId> writers;
  // Release 0.4.0 asks so if `parts` is empty. Otherwise it is refused.
  bool is_version_1 = false;

  // Null if it is not asked about.
  const Part* Find(PartitionId partition) const;
  std::string Encode() const;
  // Errors: InvalidArgument, also for cuts outside of the subscriptions.
  static absl::StatusOr<FollowAsk> Decode(absl::string_view bytes);
  friend bool operator==(const FollowAsk&, const FollowAsk&) = default;
};

// About what it takes in memory.
size_t MemoryOf(const FollowAsk& ask);

struct FollowedLeaf {
  crdt::Path path;
  crdt::Leaf leaf = {};                    // empty: there is none
  std::vector<crdt::Dot> superseded = {};  // X at this leaf (crdt/context.h)
  // `leaf` is an excerpt, of this scope and of its own dots.
  std::optional<crdt::Scope> scope = std::nullopt;
  // If that is a guess at what differs: the low hash of the other entries.
  std::optional<uint64_t> rest = std::nullopt;
  friend bool operator==(const FollowedLeaf&, const FollowedLeaf&) = default;
};

struct FollowedObject {
  crdt::ObjectId object;
  // Whether the object has no other leaves after `after` and up to `last`. An
  // empty path is no bound.
  bool complete = false;
  crdt::Path after = {};
  crdt::Path last = {};
  std::vector<FollowedLeaf> leaves = {};  // in order
  friend bool operator==(const FollowedObject&,
                         const FollowedObject&) = default;
};

struct FollowAnswer {
  enum class Verdict : uint8_t {
    kTold = 0,
    kCompare = 1,     // the journal does not reach
    kSendEvents = 2,  // the position means nothing here
    kBehind = 3,      // this owner lacks some of `shown`
  };
  struct Part {
    PartitionId partition{};
    Verdict verdict = Verdict::kTold;
    // Applied here beyond `shown`; with kBehind: lacking here.
    crdt::EventSet events = {};
    // From now on.
    crdt::EventSet unseen = {};
    // With kBehind: if each of these lacks an event, it is lost. Empty while
    // other nodes may have it.
    std::vector<NodeId> owners = {};
    // The owner's E, if it has folds. Except with kBehind, it
    // replaces `shown` before `events` are added.
    std::optional<crdt::EventSet> applied = std::nullopt;
    friend bool operator==(const Part&, const Part&) = default;
  };
  struct Refusal {
    size_t subscription = 0;  // its place in the question
    std::string why;
    friend bool operator==(const Refusal&, const Refusal&) = default;
  };
  // If there are any, nothing else is answered.
  std::vector<Refusal> refusals;
  NodeId node{};
  uint64_t journal = 0;
  uint64_t position = 0;
  std::vector<Part> parts;  // in order; the others are to be asked elsewhere
  std::vector<FollowedObject> objects;
  std::optional<LeafPlace>
      next;  // where a comparison goes on; none: it is over

  std::string Encode() const;
  // Errors: InvalidArgument.
  static absl::StatusOr<FollowAnswer> Decode(absl::string_view bytes);
  friend bool operator==(const FollowAnswer&, const FollowAnswer&) = default;
};

// The same, if it can be an answer to `ask`. Errors: Unavailable.
absl::StatusOr<FollowAnswer> DecodeAnswerTo(const FollowAsk& ask,
                                            absl::string_view bytes);

// About what events take in a question or answer.
inline size_t WireBytesOf(const crdt::EventSet& events) {
  return 12 * events.interval_count();
}

// For what a device keeps on its disk. Reading fails the reader.
void AppendPlace(crdt::Writer& out, const std::optional<LeafPlace>& place);
std::optional<LeafPlace> ReadPlace(crdt::Reader& in);
crdt::EventSet ReadEventSet(crdt::Reader& in);

// A call on its way to a shard, and back.
struct FollowRequest {
  RequestId id{};
  uint64_t follower = 0;  // names its connection at this node
  FollowAsk ask;          // about at least one partition
};
struct FollowReply {
  RequestId id{};
  // FollowAnswer::Encode(). Errors: InvalidArgument; Unavailable (no owner can
  // answer now); ResourceExhausted.
  absl::StatusOr<std::string> answer;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_FOLLOW_MESSAGE_H_
