// Edges before release 0.3.0 were not sent documents, so their cursors have
// passed changes that they never saw.
#ifndef DOVETAIL_REPLICA_MIGRATION_EARLIER_EDGE_H_
#define DOVETAIL_REPLICA_MIGRATION_EARLIER_EDGE_H_

#include <optional>
#include <string>

namespace dovetail::replica::migration {

// The key in the edge's metadata, and its values.
inline constexpr char kJsonStateKey[] = "ej";
inline constexpr char kJsonMissing[] = "0";
inline constexpr char kJsonFollowed[] = "1";

struct JsonState {
  bool is_saved = false;         // otherwise, all cursors have to compare again
  bool lacks_documents = false;  // until those comparisons have ended
};

inline JsonState JsonStateOf(const std::optional<std::string>& stored,
                             bool has_cursors) {
  return {stored.has_value(), stored ? *stored == kJsonMissing : has_cursors};
}

}  // namespace dovetail::replica::migration

#endif  // DOVETAIL_REPLICA_MIGRATION_EARLIER_EDGE_H_
