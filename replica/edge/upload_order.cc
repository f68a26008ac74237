#include "replica/edge/upload_order.h"

#include <algorithm>
#include <set>

#include "crdt/expiry.h"

namespace dovetail::replica {
namespace {

// For each object of `write`, by its hash.
absl::btree_map<uint64_t, Lifetime> LifetimesByHash(const PendingWrite& write) {
  absl::btree_map<uint64_t, Lifetime> all;
  for (const Lifetime& one : write.lifetimes)
    all[ExpiryChains::HashOf(write.operations[one.operation].object)] = one;
  for (const crdt::Operation& one : write.operations)
    all.try_emplace(ExpiryChains::HashOf(one.object));
  return all;
}

bool AddsExpiry(const Lifetime& lifetime) {
  return lifetime.after_ms != Lifetime::kNever &&
         (lifetime.before_ms == 0 || lifetime.before_ms == Lifetime::kNever);
}

}  // namespace

bool UploadOrder::Object::IsRecreatedBy(const PendingWrite& write,
                                        const Lifetime& lifetime) const {
  return last_parked && lifetime.before_ms == 0 &&
         crdt::HasExpired(expires_ms, write.id.stamp.wall_ms);
}

bool UploadOrder::MustWait(const PendingWrite& write, bool is_remedy) const {
  return std::ranges::any_of(LifetimesByHash(write), [&](const auto& entry) {
    const auto found = objects_.find(entry.first);
    if (found == objects_.end() || !found->second.last_parked) return false;
    const Object& object = found->second;
    return object.is_recreated || object.IsRecreatedBy(write, entry.second) ||
           (!is_remedy && (object.got_expiry || AddsExpiry(entry.second)));
  });
}

std::vector<crdt::Dot> UploadOrder::Add(const PendingWrite& write, Role role,
                                        absl::Duration now) {
  const bool is_parked = role != Role::kSent;
  std::set<crdt::Dot> predecessors;
  // Otherwise a removal could overtake an edit, which would count as lost.
  const bool has_documents =
      std::ranges::any_of(write.operations, [](const crdt::Operation& one) {
        return one.object.type == crdt::Type::kJson;
      });
  for (const auto& [hash, lifetime] : LifetimesByHash(write)) {
    Object& object = objects_[hash];
    const auto safe = safe_.find(hash);
    const bool is_recent = safe != safe_.end() && now < safe->second.until;
    if (is_recent) predecessors.insert(safe->second.dot);
    if (has_documents || is_recent || lifetime != Lifetime() ||
        log_.chains().Contains(hash) || object.expires_ms != Lifetime::kNever) {
      if (object.last_sent) predecessors.insert(*object.last_sent);
      if (object.last_parked && role == Role::kWaiting)
        predecessors.insert(*object.last_parked);
    }
    object.got_expiry |= is_parked && AddsExpiry(lifetime);
    object.is_recreated |= object.IsRecreatedBy(write, lifetime);
    object.expires_ms = lifetime.after_ms;
    (is_parked ? object.last_parked : object.last_sent) = write.id.first;
  }
  predecessors.erase(write.id.first);
  return {predecessors.begin(), predecessors.end()};
}

void UploadOrder::OnSafe(const PendingWrite& write, absl::Duration now) {
  for (const auto& [hash, lifetime] : LifetimesByHash(write)) {
    if (log_.chains().Contains(hash))
      safe_[hash] = {write.id.first, now + kLagMax};
    const auto found = objects_.find(hash);
    if (found != objects_.end() && !found->second.last_parked &&
        found->second.last_sent == write.id.first)
      objects_.erase(found);
  }
  if (now < prune_at_) return;
  prune_at_ = now + kLagMax;
  absl::erase_if(
      safe_, [now](const auto& entry) { return entry.second.until <= now; });
}

}  // namespace dovetail::replica
