#include "src/backup/expiry_times.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/types/string_value.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"

namespace dovetail::backup {
namespace {

absl::StatusOr<bool> SetsTime(absl::string_view log_key,
                              absl::string_view value) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::LogEntry entry,
                            replica::DecodeLogEntry(log_key, value));
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta,
                            crdt::Delta::Decode(entry.delta));
  return std::ranges::any_of(delta.leaves, [](const crdt::DeltaLeaf& leaf) {
    return !leaf.store.empty() &&
           (leaf.path.IsExpiry() || (leaf.object.type == crdt::Type::kString &&
                                     crdt::UntilOf(leaf.store) != 0));
  });
}

}  // namespace

absl::StatusOr<bool> HasExpiryTimes(const Source& source) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto storage, OpenDatabase(source.directory));
  absl::StatusOr<bool> found = false;
  const auto goes_on = [&found] { return found.ok() && !*found; };
  for (uint32_t i = 0; i < source.origin.partitions && goes_on(); ++i) {
    const auto partition = static_cast<replica::PartitionId>(i);
    const std::string index = replica::ExpiryPrefix(partition);
    DOVETAIL_RETURN_IF_ERROR(
        storage->Scan(replica::Family::kMeta, index, replica::RangeEnd(index),
                      [&found](absl::string_view, absl::string_view) {
                        found = true;
                        return false;
                      }));
    if (!goes_on()) break;
    const std::string log = replica::LogPrefix(partition);
    DOVETAIL_RETURN_IF_ERROR(
        storage->Scan(replica::Family::kLog, log, replica::RangeEnd(log),
                      [&](absl::string_view key, absl::string_view value) {
                        found = SetsTime(key, value);
                        return goes_on();
                      }));
  }
  return found;
}

}  // namespace dovetail::backup
