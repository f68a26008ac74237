#include "replica/partition/secondary_indexes.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/object_codec.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {

void AppendEntriesOfRow(const FieldIndexes& indexes, absl::string_view row_key,
                        absl::string_view row,
                        std::vector<std::string>& entries) {
  if (indexes.empty()) return;
  const absl::StatusOr<ParsedRowKey> at = ParseRowKey(row_key);
  const auto covers = [&](const auto& index) {
    return index->Covers(at->object);
  };
  if (!at.ok() || at->path != crdt::Path() ||
      std::ranges::none_of(indexes, covers))
    return;
  crdt::Leaf document;
  if (!at->header) {
    document = DecodeLeafRow(at->object, crdt::Type::kJson, row)
                   .value_or(crdt::Leaf());
  } else if (const auto header = DecodeHeader(at->object, row); header.ok()) {
    if (const crdt::Leaf* const leaf = header->leaves.Find({}))
      document = *leaf;
  }
  for (const auto& index : indexes) {
    if (!covers(index)) continue;
    for (std::string& entry : index->EntriesOf(at->object.key, document))
      entries.push_back(std::move(entry));
  }
}

SecondaryIndexes::SecondaryIndexes(RowStore& rows, PartitionId partition)
    : rows_(rows), partition_(partition) {
  AppendBigEndian(entry_value_, Index(partition), 2);
}

absl::Status SecondaryIndexes::Load(Storage& storage) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> saved,
      storage.Get(Family::kMeta, SecondaryIndexesKey(partition_)));
  changed_ |= saved || !all_.empty();
  all_.clear();
  if (!saved) return absl::OkStatus();
  crdt::Reader in(*saved);
  in.ExpectVersion();
  for (size_t left = in.Count(6); left > 0; --left) {
    IndexDefinition definition = IndexDefinition::ReadFrom(in);
    if (!in.ok()) break;
    State& state = all_.emplace_back();
    state.index = std::make_shared<const FieldIndex>(std::move(definition));
    if (in.Byte() != 1) state.next.emplace(in.Bytes(kRowKeyBytesMax));
  }
  const absl::Status read = in.Finish();
  return read.ok() ? read
                   : absl::DataLossError(absl::StrCat(
                         "the state of the secondary indexes is corrupt: ",
                         read.message()));
}

void SecondaryIndexes::Save() {
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(all_.size());
  for (const auto& [index, next] : all_) {
    index->definition().AppendTo(out);
    out.Byte(next && !DOVETAIL_MUTANT("index: a restart ends a build") ? 0 : 1);
    if (next && !DOVETAIL_MUTANT("index: a restart ends a build"))
      out.Bytes(*next);
  }
  rows_.PutOther(Family::kMeta, SecondaryIndexesKey(partition_),
                 std::move(value));
}

bool SecondaryIndexes::Define(const FieldIndexes& indexes, Rows rows) {
  std::vector<State> defined;
  size_t kept = 0;
  for (const auto& index : indexes) {
    const auto known = std::ranges::find_if(all_, [&](const State& it) {
      return it.index->prefix() == index->prefix();
    });
    State& state = defined.emplace_back(State{index, std::nullopt});
    if (known != all_.end()) {
      ++kept;
      state.next = known->next;
    } else if (rows == Rows::kSome) {
      state.next.emplace();
    }
  }
  const bool differs = kept != all_.size() || kept != defined.size();
  all_ = std::move(defined);
  if (differs) Save();
  changed_ |= differs;
  return differs;
}

void SecondaryIndexes::Restart(const KeyRange& damaged) {
  if (all_.empty() || DOVETAIL_MUTANT("index: damage is ignored")) return;
  for (auto& [index, next] : all_) {
    if (damaged.begin < RangeEnd(index->prefix()) &&
        BeforeEnd(index->prefix(), damaged.end))
      next.emplace();
  }
  changed_ = true;
  Save();
}

void SecondaryIndexes::Advance(absl::string_view bucket,
                               const std::optional<std::string>& next) {
  for (State& it : all_) {
    if (it.next && it.index->definition().bucket == bucket &&
        (!next || *it.next < *next))
      it.next = next;
  }
  Save();
}

void SecondaryIndexes::OnChange(const crdt::ObjectId& object,
                                const crdt::Leaf& before,
                                const crdt::Leaf& after) {
  for (const auto& [index, next] : all_) {
    if (!index->Covers(object)) continue;
    std::vector<std::string> old = index->EntriesOf(object.key, before);
    auto gone = old.begin();
    const auto remove = [this](std::string& entry) {
      if (!DOVETAIL_MUTANT("index: old values stay"))
        rows_.DeleteOther(Family::kIndex, std::move(entry));
    };
    for (std::string& entry : index->EntriesOf(object.key, after)) {
      while (gone != old.end() && *gone < entry) remove(*gone++);
      const bool stays = gone != old.end() && *gone == entry;
      if (stays) ++gone;
      if (!stays || next) Put(std::move(entry));
    }
    std::for_each(gone, old.end(), remove);
  }
}

void SecondaryIndexes::Build(const crdt::ObjectId& object,
                             const crdt::Leaf& document) {
  for (const auto& [index, next] : all_) {
    if (!next || !index->Covers(object)) continue;
    for (std::string& entry : index->EntriesOf(object.key, document))
      Put(std::move(entry));
  }
}

void SecondaryIndexes::Put(std::string entry) {
  rows_.PutOther(Family::kIndex, std::move(entry), entry_value_);
}

FieldIndexes SecondaryIndexes::Built() const {
  FieldIndexes built;
  for (const auto& [index, next] : all_) {
    if (!next) built.push_back(index);
  }
  return built;
}

bool SecondaryIndexes::Covers(const crdt::ObjectId& object) const {
  return std::ranges::any_of(
      all_, [&](const State& it) { return it.index->Covers(object); });
}

bool SecondaryIndexes::Keeps(absl::string_view entry) const {
  return std::ranges::any_of(all_, [&](const State& it) {
    return absl::StartsWith(entry, it.index->prefix()) && it.next != "";
  });
}

}  // namespace dovetail::replica
