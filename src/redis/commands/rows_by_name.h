// Finds the row of a table of commands, or of multi-step commands, by its name.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace dovetail::redis {

template <class Row>
class RowsByName {
 public:
  RowsByName(std::initializer_list<absl::Span<const Row>> families) {
    for (const absl::Span<const Row> rows : families) all_.append_range(rows);
    std::ranges::sort(all_, {}, &Row::name);
    for (const Row& row : all_) rows_.emplace(row.name, &row);
  }
  RowsByName(const RowsByName&) = delete;
  RowsByName& operator=(const RowsByName&) = delete;

  // Sorted by name.
  std::vector<const Row*> All() const {
    std::vector<const Row*> rows;
    for (const Row& row : all_) rows.push_back(&row);
    return rows;
  }

  // Null if there is none.
  const Row* Find(absl::string_view name) const {
    const auto found = rows_.find(name);
    return found == rows_.end() ? nullptr : found->second;
  }

 private:
  std::vector<Row> all_;
  absl::flat_hash_map<absl::string_view, const Row*> rows_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_
