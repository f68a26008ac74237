// A command that can be sent again when nobody knows whether it was run.
//
// Its answer is written beside what it changes, in the same delta, as a
// register that no client of Redis sees and that expires. A home that finds
// that *receipt* gives the answer again and runs nothing.
//
// Anomaly: a home that fails may take a delta with it that no other owner has.
// Then the command is run again, and when that home is back it has taken effect
// twice.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_RECEIPTS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_RECEIPTS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/command_set.h"

namespace dovetail::redis {

inline constexpr absl::Duration kReceiptLives = absl::Minutes(1);

// Commands with one `sender` have to be sent one after the other, with growing
// numbers: each may take the place of the receipts before it.
crdt::Words WithReceipt(const crdt::Words& command, const std::string& sender,
                        uint64_t number);

bool HasReceipt(const crdt::Words& words);
// So many words stand before the command.
inline constexpr size_t kReceiptWords = 3;
// Requires: it has one.
absl::StatusOr<crdt::CommandPlan> PlanOnce(const crdt::Command& command,
                                           crdt::Objects& objects);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_RECEIPTS_H_
