// Commands (crdt/command_set.h) that a client asks for, and what it is told.
#ifndef DOVETAIL_REPLICA_PROTOCOL_COMMAND_REQUEST_H_
#define DOVETAIL_REPLICA_PROTOCOL_COMMAND_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "crdt/command_set.h"
#include "crdt/dot.h"
#include "replica/ids.h"
#include "replica/request.h"

namespace dovetail::replica {

// Of the words in one batch, with kWordBytes for each; and of its answers.
inline constexpr size_t kCommandBatchBytesMax = 8 << 20;
inline constexpr size_t kWordBytes = 32;
// Of CommandBatch::own_writes.
inline constexpr size_t kOwnWritesMax = 8;

// What is on its way from one partition to another lies under such a key
// (src/redis/commands/parcels.h). Commands alone write there.
inline constexpr absl::string_view kParcelPrefix = "dovetail:parcel:";
inline bool IsParcel(absl::string_view key) {
  return absl::StartsWith(key, kParcelPrefix);
}

// Commands on keys of one partition, to be run in this order.
struct CommandBatch {
  std::string bucket;
  std::vector<crdt::Words> commands;
  uint8_t dialect = 0;
  uint64_t chance = 0;
  // Nothing comes between them, and what they write is one delta. A large
  // object that they delete goes before it, in deltas of its own.
  bool transaction = false;
  // It ends before the command or transaction whose answers would pass this;
  // with `first_whole`, never before the first.
  size_t answer_bytes_max = kCommandBatchBytesMax / 2;
  bool first_whole = true;
  // What its connection has written here, as the replies had it. A home that
  // lacks any of it runs nothing.
  std::vector<crdt::DotRun> own_writes = {};
  friend bool operator==(const CommandBatch&, const CommandBatch&) = default;
};
size_t BytesOf(const crdt::Words& words);
size_t BytesOf(const CommandBatch& batch);

struct CommandRequest {
  RequestId id{};
  PartitionId partition{};
  CommandBatch batch;
  // It may be parked (crdt::CommandPlan::waits), and so takes no place of
  // others.
  bool waits = false;
  ClientTag client = ClientTag::kNone;  // as in RequestOptions
};

// Of the first commands; those behind them were not run, and may be sent again.
// Errors: those of a ClientReply. A write that may have taken effect says so
// (maybe.h).
using CommandAnswers = std::vector<absl::StatusOr<std::string>>;

// What comes of CommandBatch::own_writes, and for those of the next batch.
struct OwnWrites {
  bool lacking = false;  // then all answers are errors, and nothing was done
  // Events of the home up to the last that the batch has made, if the owners
  // have confirmed these. Else none.
  crdt::DotRun made = {};
  friend bool operator==(const OwnWrites&, const OwnWrites&) = default;
};

struct CommandReply {
  RequestId id{};
  CommandAnswers answers;
  OwnWrites own_writes = {};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_COMMAND_REQUEST_H_
