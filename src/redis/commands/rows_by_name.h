// Finds the row of a table of commands, or of errands, by its name.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_ROWS_BY_NAME_H_

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "replica/features.h"

namespace dovetail::redis {

template <class Row>
class RowsByName {
 public:
  struct Family {
    absl::Span<const Row> rows;
    replica::FeatureSet needs = {};  // added to those of each row
  };

  RowsByName(std::initializer_list<Family> families) {
    for (const Family& family : families) {
      for (const Row& row : family.rows) {
        all_.emplace_back(row).needs.Add(family.needs);
      }
    }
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
