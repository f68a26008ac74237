#include "replica/edge/overlay.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr size_t kIndexedBytesPerStep = 128 << 10;
constexpr size_t kBuiltDeltasMax = 8;
constexpr size_t kLargeResetEntries = 64;

uint64_t HashOfLeaf(const crdt::ObjectId& object, const crdt::Path& path) {
  return HashBytes(IndexKey(object) + path.bytes()).low;
}

const crdt::DeltaLeaf* FindLeaf(const crdt::Delta& delta,
                                const crdt::ObjectId& object,
                                const crdt::Path& path) {
  const auto it = std::partition_point(
      delta.leaves.begin(), delta.leaves.end(), [&](const auto& leaf) {
        return std::tie(leaf.object, leaf.path) < std::tie(object, path);
      });
  const bool found =
      it != delta.leaves.end() && it->object == object && it->path == path;
  return found ? &*it : nullptr;
}

// E and X of a replica at one leaf, as deltas are applied to it.
struct KnownAtLeaf {
  const crdt::EventSet* applied = nullptr;
  crdt::EventSet more = {};

  bool Contains(crdt::Dot dot) const {
    return more.Contains(dot) || (applied != nullptr && applied->Contains(dot));
  }
  void Learn(const crdt::DotRun& events, const crdt::DeltaLeaf& leaf) {
    more.InsertRun(events);
    for (const crdt::Dot dot : leaf.superseded) more.Insert(dot);
    for (const auto& [dot, payload] : leaf.store.entries()) more.Insert(dot);
  }
};

}  // namespace

absl::StatusOr<crdt::Delta> DeltaOf(const PendingWrite& write) {
  absl::StatusOr<crdt::SessionDelta> built =
      crdt::BuildSessionDelta(write.operations, write.id,
                              [&](crdt::Timestamp) { return write.id.stamp; });
  if (built.ok() && built->delta) return *std::move(built->delta);
  return absl::DataLossError(absl::StrCat("the logged write ",
                                          crdt::ToString(write.id.first),
                                          " produces no delta"));
}

absl::StatusOr<bool> Overlay::CatchUp() {
  uint64_t until = log_.end();
  size_t bytes = 0;
  absl::Status damage;
  const auto index = [&](LoggedWrite&& logged) {
    if (bytes >= kIndexedBytesPerStep) until = std::min(until, logged.place);
    if (logged.place >= until) return false;
    bytes += logged.bytes;
    if (logged.write.state == PendingWrite::State::kLastWord) return true;
    const absl::StatusOr<crdt::Delta> delta = DeltaOf(logged.write);
    damage.Update(delta.status());
    if (!delta.ok()) return false;
    for (const crdt::DeltaLeaf& leaf : delta->leaves) {
      const std::pair key(HashOfLeaf(leaf.object, leaf.path), logged.place);
      if (index_.emplace(key, logged.write.id.first).second)
        ++writers_[delta->events.actor];
      latest_writer_ = delta->events.actor;
      const crdt::Leaf::Entries& entries = leaf.store.entries();
      if (entries.size() >= kLargeResetEntries && leaf.superseded.empty() &&
          crdt::CountClientEntries(leaf.store) == entries.size())
        spans_[key] = {entries.front().first, entries.back().first};
    }
    return true;
  };
  if (indexed_until_ == until) return true;
  DOVETAIL_RETURN_IF_ERROR(log_.Scan(indexed_until_, index));
  bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(log_.ScanSaved(
      std::max(indexed_until_, log_.saved().shown_until), index));
  DOVETAIL_RETURN_IF_ERROR(damage);
  indexed_until_ = until;
  return until == log_.end();
}

absl::Status Overlay::Lay(const crdt::ObjectId& object,
                          const crdt::EventSet& applied, FollowedLeaf& leaf) {
  return LayOver(object, &applied, leaf);
}

absl::Status Overlay::LayPending(const crdt::ObjectId& object,
                                 FollowedLeaf& leaf) {
  return LayOver(object, nullptr, leaf);
}

absl::Status Overlay::LayOver(const crdt::ObjectId& object,
                              const crdt::EventSet* applied,
                              FollowedLeaf& leaf) {
  DOVETAIL_CHECK(indexed_until_ == log_.end());
  if (index_.empty()) return absl::OkStatus();
  KnownAtLeaf known{applied};
  for (const crdt::Dot dot : leaf.superseded) known.more.Insert(dot);
  const uint64_t hash = HashOfLeaf(object, leaf.path);
  for (auto it = index_.lower_bound({hash, 0});
       it != index_.end() && it->first.first == hash; ++it) {
    const uint64_t place = it->first.second;
    if (applied != nullptr && applied->Contains(it->second)) continue;
    if (const auto span = spans_.find(it->first);
        span != spans_.end() && leaf.scope && !leaf.scope->Meets(span->second))
      continue;
    if (applied == nullptr ||
        DOVETAIL_MUTANT("edge: safe before the mirror has it")) {
      DOVETAIL_ASSIGN_OR_RETURN(const bool pending, log_.IsPending(place));
      if (!pending) continue;
    }
    if (!built_.contains(place)) {
      if (built_.size() >= kBuiltDeltasMax) built_.clear();
      DOVETAIL_ASSIGN_OR_RETURN(const auto write, log_.Find(place));
      if (!write) continue;
      DOVETAIL_ASSIGN_OR_RETURN(crdt::Delta delta, DeltaOf(*write));
      built_.emplace(place, std::move(delta));
    }
    const crdt::Delta& delta = built_.at(place);
    const crdt::DeltaLeaf* const own = FindLeaf(delta, object, leaf.path);
    if (own == nullptr) continue;
    if (crdt::Join(leaf.leaf, known, own->store,
                   crdt::DeltaLeafContext(delta.events, *own)) !=
        crdt::JoinResult::kOk) {
      return absl::DataLossError(
          absl::StrCat(crdt::ToString(object), ": a dot was reused"));
    }
    known.Learn(delta.events, *own);
  }
  return absl::OkStatus();
}

std::vector<uint64_t> Overlay::PlacesAt(const crdt::ObjectId& object,
                                        const crdt::Path& path) const {
  std::vector<uint64_t> places;
  const uint64_t hash = HashOfLeaf(object, path);
  for (auto it = index_.lower_bound({hash, 0});
       it != index_.end() && it->first.first == hash; ++it)
    places.push_back(it->first.second);
  return places;
}

std::vector<crdt::ActorId> Overlay::Writers() const {
  std::vector<crdt::ActorId> writers;
  writers.reserve(writers_.size() + 1);
  for (const auto& [writer, leaves] : writers_) writers.push_back(writer);
  if (latest_writer_ && !writers_.contains(*latest_writer_))
    writers.insert(std::ranges::lower_bound(writers, *latest_writer_),
                   *latest_writer_);
  return writers;
}

void Overlay::Lift(uint64_t place, const crdt::Delta& delta) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const std::pair key(HashOfLeaf(leaf.object, leaf.path), place);
    spans_.erase(key);
    if (index_.erase(key) > 0 && --writers_[delta.events.actor] == 0)
      writers_.erase(delta.events.actor);
  }
  built_.erase(place);
}

void Overlay::Clear() {
  indexed_until_ = 0;
  index_.clear();
  spans_.clear();
  writers_.clear();
  built_.clear();
}

}  // namespace dovetail::replica
