#include "src/cli/bucket_text.h"

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"

namespace dovetail::cli {

std::vector<PropertyRow> RowsOf(const BucketSettings& settings) {
  const BucketProperties is = replica::PropertiesOf(settings);
  const auto quorums = [](Quorums value) {
    if (value == Quorums::kDefault) return "default";
    return value == Quorums::kStrict ? "strict" : "sloppy";
  };
  const auto durability = [](std::optional<Durability> value) {
    if (!value) return "default";
    return *value == Durability::kFsync ? "fsync" : "wal";
  };
  return {
      {"r", replica::ToString(is.read)},
      {"w", replica::ToString(is.write)},
      {"quorums", quorums(is.quorums)},
      {"durability", durability(is.durability)},
      {"timeout", is.timeout == absl::ZeroDuration()
                      ? "default"
                      : absl::FormatDuration(is.timeout)},
      {"value_bytes_max",
       is.value_bytes_max == 0 ? "default" : absl::StrCat(is.value_bytes_max)},
      {"ttl", is.ttl_ms == 0 ? "default"
                             : absl::FormatDuration(absl::Milliseconds(
                                   static_cast<int64_t>(is.ttl_ms)))},
      {"quota", is.quota_bytes == 0 ? "default" : absl::StrCat(is.quota_bytes)},
      {"audit", kAuditNames.at(static_cast<size_t>(is.audit))},
  };
}

std::string PropertiesText(const BucketSettings& settings) {
  std::vector<std::string> words;
  for (const PropertyRow& row : RowsOf(settings)) {
    if (row.value == "default") continue;
    words.push_back(absl::StrCat(row.name, "=", row.value));
  }
  return words.empty() ? "(all default)" : absl::StrJoin(words, " ");
}

}  // namespace dovetail::cli
