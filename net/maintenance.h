// The `maintain` call, with which tools work on one node's storage.
// net/access/gate.cc says which permission each request needs.
#ifndef DOVETAIL_NET_MAINTENANCE_H_
#define DOVETAIL_NET_MAINTENANCE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "crdt/dot.h"
#include "crdt/type.h"
#include "replica/ids.h"
#include "replica/measure/traffic_row.h"
#include "replica/shard/shard_stats.h"

namespace dovetail::net {

inline constexpr size_t kSnapshotChunkBytes = 1 << 20;
// Event sets are added to a request or reply until they exceed this.
inline constexpr size_t kEventsPageBytes = 512 << 10;
inline constexpr size_t kBucketSizesPerCall = 1000;
inline constexpr size_t kHiddenPerCall = 256;
// Where `backup undelete` and `backup rollback` record their progress.
inline constexpr char kUndeleteBucket[] = "dovetail:undelete";

// Encoded crdt::EventSets.
using EventsByPartition = std::map<replica::PartitionId, std::string>;

struct AskCopies {
  // Also asks for the applied events, starting with this partition.
  uint32_t events_from = UINT32_MAX;
  // A copy that lacks any of these is reported as CopyState::kNone.
  EventsByPartition wanted = {};
};
// Makes a checkpoint to fetch, and replaces any earlier one with that ID. Its
// file FILES (src/backup/snapshots.h) lists the other files.
struct TakeSnapshot {
  std::string id;
};
// Returns kSnapshotChunkBytes, or fewer at the end of the file.
struct ReadSnapshot {
  std::string id;
  std::string file;
  uint64_t offset = 0;
};
struct ReleaseSnapshot {
  std::string id;
};
// A backup of the whole cluster has succeeded; for the node's metrics.
struct NoteBackup {
  uint64_t began_ms_ago = 0;
};
struct Compact {
  bool start = false;  // otherwise it only reports the progress
};
// Returns at once, and measures those that are not fresh in the background.
struct AskBucketSizes {
  std::vector<std::string> buckets;
  uint64_t age_ms_max = 60'000;  // of a fresh size
};
// Objects that take space but show nothing (replica/store/keys.h), which no
// listing names. Returns fewer than kHiddenPerCall only at the end.
struct ListHidden {
  std::string bucket;
  std::string prefix = {};
  std::optional<crdt::ObjectId> after = std::nullopt;
};
// A command that changes many objects tells the audit log of itself.
struct NoteBulkChange {
  enum class Kind : uint8_t { kClear, kUndelete, kRollBack };
  Kind kind = Kind::kClear;
  std::string bucket;
  std::string prefix = {};  // only whether there is one is logged
  std::optional<uint64_t> objects = std::nullopt;  // once it has finished
};
struct AskTraffic {};
using MaintenanceRequest =
    std::variant<AskCopies, TakeSnapshot, ReadSnapshot, ReleaseSnapshot,
                 NoteBackup, Compact, AskBucketSizes, ListHidden,
                 NoteBulkChange, AskTraffic>;

struct NodeCopies {
  crdt::ActorId process{};
  uint64_t epoch = 0;
  bool moving =
      false;  // previous owners may still have data that the owners lack
  std::string states;  // replica::EncodeCopyStates
  EventsByPartition events;
  uint32_t events_end = 0;  // the first partition of the next page
};

struct MeasuredBucket {
  std::optional<replica::BucketSize> size;
  bool fresh = false;
};

// Only the member that the request asked for is set.
struct MaintenanceReply {
  NodeCopies copies = {};
  std::string data = {};
  replica::CompactionProgress compaction = {};
  std::vector<MeasuredBucket> bucket_sizes = {};
  std::vector<crdt::ObjectId> hidden = {};
  std::vector<replica::TrafficRow> traffic = {};
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_MAINTENANCE_H_
