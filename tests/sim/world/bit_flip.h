// Corrupts a row in a way that its digest can reveal.
#ifndef DOVETAIL_TESTS_SIM_WORLD_BIT_FLIP_H_
#define DOVETAIL_TESTS_SIM_WORLD_BIT_FLIP_H_

#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "crdt/check.h"
#include "replica/partition/object_rows.h"
#include "tests/sim/disks/sim_disk.h"
#include "tests/sim/stream.h"

namespace dovetail::sim {

// Nullopt if the row does not decode.
inline std::optional<size_t> CountTextsInRow(const std::string& key,
                                             const std::string& value) {
  SimDisk disk;
  SimStorage storage(disk);
  replica::RowStore rows(storage, 0);
  rows.Put(key, value);
  std::optional<size_t> texts;
  const auto count = [&texts](const replica::FoundRow& row) {
    if (!row.object) return;
    texts = 0;
    for (const auto& [path, leaf] : row.leaves) {
      for (const auto& [dot, payload] : leaf.entries())
        *texts += std::holds_alternative<crdt::Text>(payload) ? 1 : 0;
    }
  };
  DOVETAIL_CHECK(replica::ForEachRow(rows, {key, key + '\0'}, count).ok());
  return texts;
}

// Nullopt for the bit that tells an increment of a string from a text, which no
// digest covers (docs/limits.md, "Disk corruption"). Requires: a value.
inline std::optional<std::string> FlipBit(const std::string& key,
                                          std::string value, Stream& chance) {
  const std::optional<size_t> before = CountTextsInRow(key, value);
  char& byte = value[chance.Below(value.size())];
  byte = static_cast<char>(byte ^ (1 << chance.Below(8)));
  const std::optional<size_t> after = CountTextsInRow(key, value);
  if (before && after && before != after) return std::nullopt;
  return value;
}

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_BIT_FLIP_H_
