// Converts between JSON and maps. An object is a map, and every other value is
// a register that holds its JSON text. So is an object that a map cannot
// represent: one that is empty, too deep, or has an empty or overlong key.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_DOCUMENT_JSON_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_DOCUMENT_JSON_H_

#include <deque>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/client/handles.h"

namespace dovetail::internal {

// Rejects what would not be read back: duplicate keys, integers over 64 bits.
absl::StatusOr<nlohmann::json> ParseDocument(absl::string_view text);

absl::StatusOr<nlohmann::json> DocumentOf(const View& map);

// Three-way merge: applies the changes from `original` to `edited` to
// `current`. As everywhere, an update wins over a removal that did not see it.
void ApplyEdit(const nlohmann::json& original, const nlohmann::json& edited,
               nlohmann::json& current);

// If the edit touches 1 to `most` members, drops the others from both objects
// and returns the names, sorted. Otherwise changes and returns nothing.
std::vector<std::string> KeepEditedMembers(nlohmann::json& original,
                                           nlohmann::json& edited, size_t most);

// The valid batches that turn `stored`, a whole read of `map` with a token,
// into `wanted`.
absl::StatusOr<std::deque<Batch>> DiffDocument(const Place& map,
                                               const Reading<View>& stored,
                                               const nlohmann::json& wanted);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_DOCUMENT_JSON_H_
