// Finds the row of a table of commands, or of errands, by its name.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace dovetail::redis {

template <class Row>
class RowsByName {
 public:
  // The rows must outlive it.
  explicit RowsByName(absl::Span<const Row* const> rows) {
    for (const Row* row : rows) rows_.emplace(row->name, row);
  }

  // Null if there is none.
  const Row* Find(absl::string_view name) const {
    const auto found = rows_.find(name);
    return found == rows_.end() ? nullptr : found->second;
  }

 private:
  absl::flat_hash_map<absl::string_view, const Row*> rows_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_
