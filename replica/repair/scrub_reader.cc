#include "replica/repair/scrub_reader.h"

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace dovetail::replica {
namespace {

// Whether all could be read, and no entry is missing.
bool ReadScrubSlice(Storage& storage, PartitionId partition,
                    const KeyRange& range, bool with_index,
                    const FieldIndexes& indexes) {
  std::vector<std::pair<Family, std::string>> entries;
  std::vector<std::string> secondary;
  const auto collect = [&](absl::string_view key, absl::string_view value) {
    if (!with_index) return true;
    AppendEntriesOfRow(indexes, key, value, secondary);
    const auto row = ParseRowKey(key);
    if (!row.ok() || !row->header) return true;
    const auto header = DecodeHeader(row->object, value);
    if (!header.ok()) return true;  // the shard finds that
    if (header->visible > 0)
      entries.emplace_back(Family::kIndex, IndexKey(row->object));
    if (header->due_ms() > 0)
      entries.emplace_back(Family::kMeta,
                           ExpiryKey(partition, header->due_ms(), row->object));
    return true;
  };
  const auto view = storage.View(ReadMode::kBackground);
  bool sound = view->Scan(Family::kRows, range.begin, range.end, collect).ok();
  for (std::string& key : secondary)
    entries.emplace_back(Family::kIndex, std::move(key));
  for (const auto& [family, key] : entries) {
    sound &= view->Get(family, key).value_or(std::nullopt).has_value();
  }
  return sound;
}

}  // namespace

ScrubReader::Next ScrubReader::Prepare(const Partition& partition,
                                       const ScrubPlace& place, uint64_t rows,
                                       bool with_index) {
  if (!core_.background_reads && !slice_) return Next::kCheckRowsAndIndex;
  if (slice_ && !slice_->sound) return Next::kWait;
  const KeyRange range = partition.rows().SliceAt(place, rows).first;
  const uint64_t look = partition.state().looks();
  const std::optional<Slice> read = std::exchange(slice_, std::nullopt);
  if (read && read->range.begin == range.begin && read->look == look) {
    const bool grew = read->with_index && EndBefore(read->range.end, range.end);
    return *read->sound && !grew ? Next::kCheckRows : Next::kCheckRowsAndIndex;
  }
  if (!core_.background_reads) return Next::kCheckRowsAndIndex;
  slice_ = {range, look, with_index};
  core_.ReadInBackground(
      [id = partition.id(), range, with_index,
       indexes =
           partition.rows().objects().indexes().Built()](Storage& storage) {
        return ReadScrubSlice(storage, id, range, with_index, indexes);
      },
      [this, began = core_.steady](bool sound, Now now) {
        slice_->sound = sound;
        if (slice_->with_index)
          lookups_due_ = began + 10 * (now.steady - began);
        on_done_(now);
      });
  return Next::kWait;
}

}  // namespace dovetail::replica
