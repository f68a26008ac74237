#include "replica/commands/working_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/expiry.h"
#include "crdt/mutate.h"

namespace dovetail::replica {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

namespace {

size_t WorkOf(const Path& path, const Leaf& leaf) {
  size_t bytes = kLeafBytes + path.bytes().size();
  for (const auto& [dot, payload] : leaf.entries()) {
    bytes += crdt::PayloadBytesMax(payload);
  }
  return bytes;
}

}  // namespace

absl::Status WorkingState::AddWork(size_t bytes) {
  work_ += bytes;
  if (work_ <= kWorkBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the command or transaction reads and writes too much at "
                   "once; the limit is ",
                   kWorkBytesMax, " bytes (kWorkBytesMax); nothing was done"));
}

absl::StatusOr<Leaf> WorkingState::Get(const ObjectId& object,
                                       const Path& path) {
  DOVETAIL_ASSIGN_OR_RETURN(Leaf leaf, Find(object, path));
  DOVETAIL_RETURN_IF_ERROR(AddWork(WorkOf(path, leaf)));
  return leaf;
}

absl::Status WorkingState::Scan(
    const ObjectId& object, const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  absl::Status within;
  DOVETAIL_RETURN_IF_ERROR(
      Walk(object, prefix, after, [&](const Path& path, const Leaf& leaf) {
        within = AddWork(WorkOf(path, leaf));
        return within.ok() && visit(path, leaf);
      }));
  return within;
}

absl::Status WorkingState::Suppose(const crdt::Operation& operation) {
  const ObjectId& object = operation.object;
  DOVETAIL_ASSIGN_OR_RETURN(const Outline outline, OutlineOf(object));
  Changed& changed =
      changed_.try_emplace(object, Changed{false, outline.size, {}})
          .first->second;
  const bool deletes = operation.verb == crdt::Verb::kDelete;
  if (deletes || crdt::HasExpired(outline.expires_ms, now_ms_)) {
    changed = {true, 0, {}};
  }
  if (deletes) return absl::OkStatus();
  // A write replaces all that is here, so its timestamp decides nothing.
  const auto any_stamp = [](crdt::Timestamp observed) { return observed; };
  crdt::DeltaBuilder builder(*this, {kSupposingActor, next_event_}, any_stamp);
  DOVETAIL_RETURN_IF_ERROR(builder.Add(operation).status());
  const std::optional<crdt::Delta> delta = builder.Finish();
  if (!delta) return absl::OkStatus();
  next_event_ += delta->events.count;
  for (const crdt::DeltaLeaf& part : delta->leaves) {
    DOVETAIL_ASSIGN_OR_RETURN(Leaf leaf, Get(object, part.path));
    const crdt::Type type = crdt::LeafTypeOf(object.type, part.path.bytes());
    changed.size -= crdt::IsVisible(type, leaf) ? 1 : 0;
    for (const crdt::Dot dot : part.superseded) leaf.Erase(dot);
    for (const auto& [dot, payload] : part.store.entries()) {
      leaf.Set(dot, payload);
    }
    changed.size += crdt::IsVisible(type, leaf) ? 1 : 0;
    changed.leaves[part.path] = std::move(leaf);
  }
  return absl::OkStatus();
}

absl::StatusOr<crdt::Objects::Outline> WorkingState::OutlineOf(
    const ObjectId& object) {
  const auto changed = changed_.find(object);
  if (changed == changed_.end()) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring stored,
                              rows_.ExpiryOf(object));
    // Its header has been decoded, and that of a string has its text.
    const bool text = object.type == crdt::Type::kString && stored.visible > 0;
    DOVETAIL_RETURN_IF_ERROR(text ? Get(object, Path()).status()
                                  : AddWork(kLeafBytes));
    return Outline{stored.visible, stored.expires_ms};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf setting, Get(object, Path::OfExpiry()));
  if (object.type != crdt::Type::kString) {
    return Outline{changed->second.size, crdt::ExpiresMs(setting)};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf value, Get(object, Path()));
  return Outline{changed->second.size, crdt::ExpiresMsOfString(setting, value)};
}

absl::StatusOr<Leaf> WorkingState::Find(const ObjectId& object,
                                        const Path& path) {
  if (const auto changed = changed_.find(object); changed != changed_.end()) {
    const auto leaf = changed->second.leaves.find(path);
    if (leaf != changed->second.leaves.end()) return leaf->second;
    if (changed->second.deleted) return Leaf();
  }
  return rows_.Get(object, path);
}

absl::Status WorkingState::Walk(
    const ObjectId& object, const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  const auto changed = changed_.find(object);
  if (changed == changed_.end())
    return rows_.Scan(object, prefix, after, visit);
  const std::map<Path, Leaf>& leaves = changed->second.leaves;
  auto next = leaves.lower_bound(std::max(prefix, after));
  bool go_on = true;
  // Shows the changed leaves up to `last`, or all that are left.
  const auto show_changed = [&](const Path* last) {
    for (; go_on && next != leaves.end() && next->first.HasPrefix(prefix) &&
           (last == nullptr || next->first <= *last);
         ++next) {
      const bool passed = after != Path() && next->first.HasPrefix(after);
      go_on =
          passed || next->second.empty() || visit(next->first, next->second);
    }
  };
  if (!changed->second.deleted) {
    DOVETAIL_RETURN_IF_ERROR(rows_.Scan(
        object, prefix, after, [&](const Path& path, const Leaf& leaf) {
          show_changed(&path);
          go_on = go_on && (leaves.contains(path) || visit(path, leaf));
          return go_on;
        }));
  }
  show_changed(nullptr);
  return absl::OkStatus();
}

}  // namespace dovetail::replica
