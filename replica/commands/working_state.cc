#include "replica/commands/working_state.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/expiry.h"
#include "crdt/limits.h"
#include "crdt/mutate.h"
#include "crdt/types/order.h"
#include "replica/partition/default_ttl.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

namespace {

// What it is like to go from the root of a tree to a leaf, and on to the next
// key.
constexpr size_t kWayDownBytes = 512;
constexpr size_t kOrderKeyBytes = 16;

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

absl::Status WorkingState::Check(const crdt::Operation& operation) const {
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(operation));
  return CheckValueSize(settings_.buckets, operation);
}

absl::Status WorkingState::Suppose(const crdt::Operation& operation) {
  DOVETAIL_RETURN_IF_ERROR(Check(operation));
  const ObjectId& object = operation.object;
  DOVETAIL_ASSIGN_OR_RETURN(const Outline outline, OutlineOf(object));
  Changed& changed =
      changed_.try_emplace(object, Changed{false, outline.size, {}})
          .first->second;
  const bool deletes = operation.verb == crdt::Verb::kDelete;
  if (deletes || crdt::HasExpired(outline.expires_ms, now_ms_)) {
    changed = {true, 0, {}};
    orders_.erase(object);
    orders_.try_emplace(object);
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
    DOVETAIL_RETURN_IF_ERROR(SupposeLeaf(part, changed));
  }
  return absl::OkStatus();
}

absl::Status WorkingState::SupposeLeaf(const crdt::DeltaLeaf& part,
                                       Changed& changed) {
  const crdt::Type root = part.object.type;
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf before, Get(part.object, part.path));
  Leaf after = before;
  if (crdt::TotalOf(after) != nullptr && !crdt::ClientDotsOf(part).empty()) {
    DOVETAIL_RETURN_IF_ERROR(crdt::Expand(*this, part.object, part.path,
                                          crdt::Entries::kLive,
                                          crdt::kLeafDotsMax, after));
  }
  for (const crdt::Dot dot : part.superseded) after.Erase(dot);
  for (const auto& [dot, payload] : part.store.entries())
    after.Set(dot, payload);
  if (crdt::IsOrdered(root)) {
    DOVETAIL_RETURN_IF_ERROR(WithTree(part.object, [&](OrderTree& tree) {
      return tree.Replace(crdt::OrderKeyOf(root, part.path, before),
                          crdt::OrderKeyOf(root, part.path, after));
    }));
  }
  const crdt::Type type = crdt::LeafTypeOf(root, part.path.bytes());
  changed.size -= crdt::IsVisible(type, before) ? 1 : 0;
  changed.size += crdt::IsVisible(type, after) ? 1 : 0;
  changed.leaves[part.path] = std::move(after);
  return absl::OkStatus();
}

absl::StatusOr<std::string> WorkingState::Order::Get(uint64_t number) {
  const auto found = nodes.find(number);
  if (found != nodes.end()) return found->second;
  return stored ? stored->Get(number) : std::string();
}

absl::Status WorkingState::LoadOrder(const ObjectId& object, Order& order) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring there,
                            rows_.ExpiryOf(object));
  if (!there.large) {
    OrderTree tree(order, order.root, settings_.options.order_node_entries);
    absl::Status put;
    DOVETAIL_RETURN_IF_ERROR(rows_.Scan(
        object, Path(), Path(), [&](const Path& path, const Leaf& leaf) {
          put = tree.Replace(std::nullopt,
                             crdt::OrderKeyOf(object.type, path, leaf));
          return put.ok();
        }));
    return put;
  }
  StoredOrder& stored = order.stored.emplace(rows_.OrderOf(object));
  order.root = stored.root();
  if (stored.IsWhole(there.visible)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(stored.BuildSome(rows_, there.visible));
  lacks_order_ = true;
  return absl::UnavailableError("the key's order index is being rebuilt");
}

absl::Status WorkingState::WithTree(
    const ObjectId& object, absl::FunctionRef<absl::Status(OrderTree&)> use) {
  DOVETAIL_RETURN_IF_ERROR(AddWork(kWayDownBytes));
  const auto [found, is_new] = orders_.try_emplace(object);
  Order& order = found->second;
  if (is_new) DOVETAIL_RETURN_IF_ERROR(LoadOrder(object, order));
  OrderTree tree(order, order.root, settings_.options.order_node_entries);
  absl::Status used = use(tree);
  if (!absl::IsDataLoss(used) || !order.stored) return used;
  order.stored->GiveUp();
  lacks_order_ = true;
  return used;
}

absl::StatusOr<uint64_t> WorkingState::RankOf(const ObjectId& object,
                                              absl::string_view order_key) {
  absl::StatusOr<uint64_t> rank;
  DOVETAIL_RETURN_IF_ERROR(WithTree(object, [&](OrderTree& tree) {
    rank = tree.RankOf(order_key);
    return rank.status();
  }));
  return rank;
}

absl::Status WorkingState::WalkOrder(
    const ObjectId& object, uint64_t rank, bool down,
    absl::FunctionRef<bool(absl::string_view)> visit) {
  absl::Status within;
  DOVETAIL_RETURN_IF_ERROR(WithTree(object, [&](OrderTree& tree) {
    return tree.Walk(rank, down, [&](absl::string_view key) {
      within = AddWork(kOrderKeyBytes + key.size());
      return within.ok() && visit(key);
    });
  }));
  return within;
}

std::string WorkingState::Watch(const std::string& bucket,
                                const std::string& key) {
  return absl::StrCat(
      crdt::ActorBits(settings_.process), ".",
      rows_.watches().Watch(KeyWatches::PrintOf(bucket, key), ++watches_made_));
}

absl::StatusOr<crdt::Objects::Outline> WorkingState::OutlineOf(
    const ObjectId& object) {
  const bool has_default_ttl = DefaultTtlOf(settings_.buckets, object) > 0;
  const auto changed = changed_.find(object);
  if (changed == changed_.end()) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring stored,
                              rows_.ExpiryOf(object));
    has_met_expired_ |= crdt::HasExpired(stored.expires_ms(), now_ms_);
    // Its header has been decoded, and that of a string has its text.
    const bool text = object.type == crdt::Type::kString && stored.visible > 0;
    DOVETAIL_RETURN_IF_ERROR(text ? Get(object, Path()).status()
                                  : AddWork(kLeafBytes));
    return Outline{stored.visible, stored.expires_ms(), has_default_ttl};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf setting, Get(object, Path::OfExpiry()));
  Leaf value;
  if (object.type == crdt::Type::kString) {
    DOVETAIL_ASSIGN_OR_RETURN(value, Get(object, Path()));
  }
  const auto times = crdt::ExpiryTimes::Of(object.type, setting, value);
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring stored,
                            rows_.ExpiryOf(object));
  // No stored write cancels a time that is only supposed.
  const bool is_stored = !changed->second.deleted && times == stored.times;
  return Outline{changed->second.size,
                 is_stored ? stored.expires_ms() : times.InForce({}),
                 has_default_ttl};
}

absl::StatusOr<crdt::TypeBits> WorkingState::TypesUnder(
    const std::string& bucket, const std::string& key, crdt::TypeBits types) {
  DOVETAIL_RETURN_IF_ERROR(
      AddWork(kLeafBytes * static_cast<size_t>(std::popcount(types))));
  const ObjectId first{bucket, key, crdt::kAllTypes[0]};
  DOVETAIL_ASSIGN_OR_RETURN(crdt::TypeBits found,
                            rows_.TypesBeside(first, types));
  for (auto it = changed_.lower_bound(first);
       it != changed_.end() && it->first.bucket == bucket &&
       it->first.key == key;
       ++it) {
    found |= crdt::BitOf(it->first.type);
  }
  return found & types;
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
