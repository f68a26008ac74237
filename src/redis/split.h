// A command → what each partition is to run of it, and how the answers are put
// together. Nothing comes out of here that has not passed the gate.
#ifndef DOVETAIL_SRC_REDIS_SPLIT_H_
#define DOVETAIL_SRC_REDIS_SPLIT_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/access/gate.h"
#include "src/redis/backend.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {

struct Piece {
  replica::PartitionId partition{};
  net::Allowed<net::CommandCall> call;
};

struct Pieces {
  const CommandRow* row = nullptr;
  Protocol protocol = Protocol::kResp2;
  std::vector<Piece> each;  // at least one
};

// Requires: `words` fit `row`, and begin with its name. Errors: a
// Refusal (CROSSSLOT, or the key of a parcel); those of the gate.
absl::StatusOr<Pieces> Split(const CommandRow& row, Words words,
                             const std::string& bucket, Protocol protocol,
                             Backend& backend);

// Errors: a Refusal that says why Redis support is not enabled yet.
absl::Status CheckOpen(const Backend& backend);

// Whether they lie in more than one partition.
bool AreApart(const std::vector<absl::string_view>& keys,
              const Backend& backend);

// In RESP, of any error at the door.
std::string AnswerOf(const absl::Status& error);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_SPLIT_H_
