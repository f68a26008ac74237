// Where the nodes keep what belongs with a key of a client.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_TAG_BESIDE_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_TAG_BESIDE_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "replica/ids.h"

namespace dovetail::redis {

// A "{tag}" that puts a key into the partition of `key`, however many there
// are. The key's own would not do: it may have none, and a brace in it.
const std::string& TagBeside(absl::string_view key);
// One that puts it into that one of so many.
const std::string& TagIn(replica::PartitionId partition, uint32_t partitions);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_TAG_BESIDE_H_
