// A document's entries as JSON text: its value, and what has lost against it.
#ifndef DOVETAIL_CRDT_JSON_READ_H_
#define DOVETAIL_CRDT_JSON_READ_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/json/tree.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// Compact, with sorted members.
struct JsonText {
  std::string text;
  std::vector<std::string> atomic = {};  // pointers of its atomic values
};
enum class AtomicPointers : uint8_t { kSkip, kList };

// Errors: ResourceExhausted (over kReplyBytesMax, or forged to be too deep);
// Unavailable (its content is omitted).
absl::StatusOr<JsonText> ReadNode(
    JsonTree& tree, JsonTree::Node& node,
    AtomicPointers atomic = AtomicPointers::kSkip);
// The same for the root. Nullopt: the document is absent.
absl::StatusOr<std::optional<JsonText>> ReadDocument(
    const Leaf& leaf, AtomicPointers atomic = AtomicPointers::kSkip);

// The error for a root of the kind kOmitted.
absl::Status OmittedError();
// Also after the object's name has been put before its message.
bool IsOmittedError(const absl::Status& status);

struct JsonConflict {
  std::string pointer;
  // As JSON text, the latest first. None equals the winner or another one.
  std::vector<std::string> losers;
  friend bool operator==(const JsonConflict&, const JsonConflict&) = default;
};
// In document order. Errors: as above.
absl::StatusOr<std::vector<JsonConflict>> ReadConflicts(const Leaf& leaf);

// For `explain`: each entry in the order of the dots, as in `/a/0 = "x"`.
std::vector<std::string> DescribeEntries(const Leaf& leaf);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_READ_H_
