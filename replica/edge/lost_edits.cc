#include "replica/edge/lost_edits.h"

#include <algorithm>
#include <set>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/edge/overlay.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr absl::string_view kLostEditPrefix = "el";
constexpr char kLostEditCountsKey[] = "em";

absl::Status CorruptLostEdits() {
  return absl::DataLossError("the stored lost edits are corrupt");
}

// An edge numbers its events in each partition, so writes to different objects
// can share this prefix.
std::string LostEditPrefixOf(const crdt::OperationId& id) {
  std::string key(kLostEditPrefix);
  AppendBigEndian(key, id.stamp.wall_ms, 8);
  AppendBigEndian(key, crdt::ActorBits(id.first.actor), 8);
  AppendBigEndian(key, id.first.counter, 8);
  return key;
}

// Then comes a number and, for an orphan, its target.
constexpr size_t kLostEditPrefixBytes = kLostEditPrefix.size() + 24;
constexpr size_t kLostEditNumberBytes = 4;

std::optional<crdt::Dot> TargetOfOrphan(absl::string_view key) {
  constexpr size_t kAt = kLostEditPrefixBytes + kLostEditNumberBytes;
  if (key.size() != kAt + 16) return std::nullopt;
  return crdt::Dot{crdt::ActorId{ReadBigEndian(key.substr(kAt, 8))},
                   ReadBigEndian(key.substr(kAt + 8))};
}

std::string EncodeLostEdit(const crdt::LostStep& lost, uint64_t written_ms) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  for (const std::string* const text :
       {&lost.object.bucket, &lost.object.key, &lost.step.op,
        &lost.step.pointer, &lost.step.value})
    out.Bytes(*text);
  out.Varint(written_ms);
  return bytes;
}

absl::StatusOr<LostEditLog::Entry> DecodeLostEdit(absl::string_view bytes) {
  LostEditLog::Entry lost;
  lost.object.type = crdt::Type::kJson;
  crdt::Reader in(bytes);
  in.ExpectVersion();
  for (std::string* const text :
       {&lost.object.bucket, &lost.object.key, &lost.step.op,
        &lost.step.pointer, &lost.step.value})
    *text = std::string(in.Bytes(bytes.size()));
  lost.written_ms = in.Varint();
  if (!in.Finish().ok()) return CorruptLostEdits();
  return lost;
}

}  // namespace

absl::Status LostEditLog::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, kLostEditCountsKey));
  if (!bytes) return absl::OkStatus();
  crdt::Reader in(*bytes);
  in.ExpectVersion();
  counts_ = {in.Varint(), in.Varint()};
  if (!in.Finish().ok()) return CorruptLostEdits();
  return Scan([this](absl::string_view key, Entry&& entry) {
    if (TargetOfOrphan(key)) orphans_[entry.object].emplace_back(key);
    return true;
  });
}

absl::Status LostEditLog::Commit(WriteBatch batch, Counts counts) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Varint(counts.all);
  out.Varint(counts.unreported);
  batch.Put(Family::kMeta, kLostEditCountsKey, std::move(bytes));
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  counts_ = counts;
  return absl::OkStatus();
}

absl::Status LostEditLog::Add(const LoggedWrite& logged,
                              absl::Span<const uint32_t> lost) {
  return Add(logged, lost, Cause::kRemoved);
}

absl::Status LostEditLog::Add(const LoggedWrite& logged,
                              absl::Span<const uint32_t> lost, Cause cause) {
  const PendingWrite& write = logged.write;
  // A removal that overtakes a refused write is about to leave the log.
  if (!lost.empty() || pending_.counts().refused > 0)
    DOVETAIL_RETURN_IF_ERROR(removals_.Load(logged));
  // Also if a node has taken it before: that one may have missed the removal.
  if (lost.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<crdt::LostStep> steps,
      crdt::DescribeLostSteps(
          write.operations, write.id, lost,
          [&](crdt::Dot dot) { return removals_.Contains(logged, dot); }));
  // A retry can report the same steps, more or fewer.
  const std::string prefix = LostEditPrefixOf(write.id);
  std::multiset<std::string> kept;
  uint64_t index = 0;
  DOVETAIL_RETURN_IF_ERROR(storage_.Scan(
      Family::kMeta, prefix, RangeEnd(prefix),
      [&](absl::string_view key, absl::string_view value) {
        kept.emplace(value);
        index =
            1 + ReadBigEndian(key.substr(prefix.size(), kLostEditNumberBytes));
        return true;
      }));
  WriteBatch batch;
  Counts counts = counts_;
  std::vector<std::pair<crdt::ObjectId, std::string>> orphans;
  for (const crdt::LostStep& step : steps) {
    std::string value = EncodeLostEdit(step, write.id.stamp.wall_ms);
    if (kept.extract(value)) continue;
    std::string key = prefix;
    AppendBigEndian(key, index++, kLostEditNumberBytes);
    if (cause == Cause::kOrphaned) {
      AppendBigEndian(key, crdt::ActorBits(step.target.actor), 8);
      AppendBigEndian(key, step.target.counter, 8);
      orphans.emplace_back(step.object, key);
    }
    batch.Put(Family::kMeta, std::move(key), std::move(value));
    counts = {counts.all + 1, counts.unreported + 1};
  }
  if (batch.empty()) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(Commit(std::move(batch), counts));
  for (auto& [object, key] : orphans)
    orphans_[object].push_back(std::move(key));
  return absl::OkStatus();
}

absl::Status LostEditLog::AddOrphans(const LoggedWrite& logged,
                                     const crdt::ObjectId& document,
                                     absl::Span<const crdt::Dot> orphans) {
  if (std::ranges::count(logged.write.operations, document,
                         &crdt::Operation::object) == 0)
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(logged.write));
  std::vector<uint32_t> lost;
  for (auto it = std::ranges::lower_bound(orphans, logged.write.id.first);
       it != orphans.end() && delta.events.Contains(*it); ++it)
    lost.push_back(static_cast<uint32_t>(it->counter - delta.events.first));
  return Add(logged, lost, Cause::kOrphaned);
}

absl::Status LostEditLog::RetractOrphans(const crdt::ObjectId& document,
                                         const crdt::Leaf& leaf,
                                         absl::Span<const crdt::Dot> orphans) {
  const auto found = orphans_.find(document);
  if (found == orphans_.end() ||
      DOVETAIL_MUTANT("edge: an edit stays lost when its target returns"))
    return absl::OkStatus();
  const auto is_back = [&](const std::string& key) {
    const crdt::Dot target = *TargetOfOrphan(key);
    return leaf.Contains(target) &&
           !std::ranges::binary_search(orphans, target);
  };
  WriteBatch batch;
  Counts left = counts_;
  for (const std::string& key : found->second) {
    if (!is_back(key)) continue;
    batch.Delete(Family::kMeta, key);
    --left.all;
  }
  if (batch.empty()) return absl::OkStatus();
  left.unreported = std::min(left.unreported, left.all);
  DOVETAIL_RETURN_IF_ERROR(Commit(std::move(batch), left));
  std::erase_if(found->second, is_back);
  if (found->second.empty()) orphans_.erase(found);
  return absl::OkStatus();
}

absl::Status LostEditLog::Scan(
    absl::FunctionRef<bool(absl::string_view, Entry&&)> visit) {
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(
      storage_.Scan(Family::kMeta, kLostEditPrefix, RangeEnd(kLostEditPrefix),
                    [&](absl::string_view key, absl::string_view value) {
                      absl::StatusOr<Entry> entry = DecodeLostEdit(value);
                      damage = entry.status();
                      return entry.ok() && visit(key, *std::move(entry));
                    }));
  return damage;
}

absl::StatusOr<std::vector<LostEditLog::Entry>> LostEditLog::List(
    size_t limit) {
  std::vector<Entry> entries;
  DOVETAIL_RETURN_IF_ERROR(Scan([&](absl::string_view, Entry&& entry) {
    if (entries.size() == limit) return false;
    entries.push_back(std::move(entry));
    return true;
  }));
  return entries;
}

absl::StatusOr<uint64_t> LostEditLog::Dismiss(const std::optional<Key>& only) {
  WriteBatch batch;
  uint64_t dismissed = 0;
  Counts left;
  DOVETAIL_RETURN_IF_ERROR(Scan([&](absl::string_view key, Entry&& entry) {
    if (only && *only != Key(entry.object.bucket, entry.object.key)) {
      ++left.all;
    } else {
      ++dismissed;
      batch.Delete(Family::kMeta, std::string(key));
    }
    return true;
  }));
  left.unreported = std::min(counts_.unreported, left.all);
  batch.set_space_use(SpaceUse::kRemoval);
  if (dismissed > 0) DOVETAIL_RETURN_IF_ERROR(Commit(std::move(batch), left));
  std::erase_if(orphans_, [&only](const auto& it) {
    return !only || *only == Key(it.first.bucket, it.first.key);
  });
  return dismissed;
}

absl::StatusOr<uint64_t> LostEditLog::TakeUnreported() {
  const uint64_t unreported = counts_.unreported;
  if (unreported > 0) DOVETAIL_RETURN_IF_ERROR(Commit({}, {counts_.all, 0}));
  return unreported;
}

}  // namespace dovetail::replica
