// Commands (crdt/command_set.h) that a client asks for, and what it is told.
#ifndef DOVETAIL_REPLICA_COMMAND_REQUEST_H_
#define DOVETAIL_REPLICA_COMMAND_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/command_set.h"
#include "replica/ids.h"
#include "replica/request.h"

namespace dovetail::replica {

// Of the words in one batch, with kWordBytes for each; and of its answers.
inline constexpr size_t kCommandBatchBytesMax = 8 << 20;
inline constexpr size_t kWordBytes = 32;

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
};

// Of the first commands; those behind them were not run, and may be sent again.
// Errors: those of a ClientReply. A write that may have taken effect says so
// (maybe.h).
using CommandAnswers = std::vector<absl::StatusOr<std::string>>;

struct CommandReply {
  RequestId id{};
  CommandAnswers answers;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMAND_REQUEST_H_
