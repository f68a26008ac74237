// The string, as Redis has it: a register and a counter in one leaf. It shows
// the latest text plus every addition that no write or removal had seen:
//
//   5 everywhere.   A: write 10  ∥  B: add 1.   Everywhere: 11.
//
// A write supersedes the texts that it observed, as in a register, and takes
// back the additions that it observed, as a counter's reset does. A text that
// is no integer hides additions until the next write takes them back.
//
// A write also says when the string expires, or that it does not, and removes
// the settings of expiry.h that it observed. That time stands in the text, so
// that of two concurrent writes one wins with both its value and its time.
//
// Anomalies: those of the register; additions made apart may add up to a number
// beyond int64, which is shown and cannot be added to.
#ifndef DOVETAIL_CRDT_TYPES_STRING_VALUE_H_
#define DOVETAIL_CRDT_TYPES_STRING_VALUE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/leaf.h"
#include "crdt/mutate.h"
#include "crdt/path.h"

namespace dovetail::crdt {

// Writes operation().value, to expire at operation().amount (0: never). Errors:
// as WriteRegister.
absl::Status WriteString(DeltaBuilder& builder, const Path& path);
// Adds operation().amount. Errors: InvalidArgument if what this replica shows
// is no integer, or the sum is none of 64 bits; as AddToCounter.
absl::Status AddToString(DeltaBuilder& builder, const Path& path);

// What a reader sees; nullopt: it is absent.
std::optional<std::string> StringValue(const Leaf& leaf);
// When the text that is shown expires; 0: never.
uint64_t UntilOf(const Leaf& leaf);

// Of digits as they are printed, and no others: not "007", "+7", "-0" or " 7".
std::optional<int64_t> IntegerOf(absl::string_view text);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_STRING_VALUE_H_
