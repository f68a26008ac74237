#include "src/client/dispatch/delayed_retries.h"

#include <algorithm>
#include <limits>
#include <span>
#include <variant>

#include "net/client_types.h"
#include "replica/request.h"
#include "src/client/dispatch/write_order.h"

namespace dovetail::internal {
namespace {

std::span<const crdt::Operation> OrderedMutations(const Pending& pending) {
  const auto* write = std::get_if<replica::WriteRequest>(&pending.operation);
  if (write == nullptr || write->id) return {};
  return write->operations;
}

}  // namespace

std::optional<absl::Duration> DelayedRetries::RetryDelay(
    const Pending& pending, const Result& result, absl::Duration now) const {
  const auto hint = net::RetryAfterOf(result.status());
  if (!hint || net::MayHaveTakenEffect(result.status()) ||
      pending.refused >= retries_max_ || now + 2 * *hint >= pending.deadline) {
    return std::nullopt;
  }
  return hint;
}

std::optional<DelayedRetries::Group> DelayedRetries::AddRefused(
    std::vector<Pending>& operations, std::vector<Result>& results,
    absl::Duration now) {
  Group group{next_id_++, absl::ZeroDuration()};
  size_t kept = 0;
  for (size_t i = 0; i < operations.size(); ++i) {
    if (const auto delay = RetryDelay(operations[i], results[i], now)) {
      group.delay = std::max(group.delay, *delay);
      ++operations[i].refused;
      Add(group.id, std::move(operations[i]));
      continue;
    }
    if (kept < i) {
      operations[kept] = std::move(operations[i]);
      results[kept] = std::move(results[i]);
    }
    ++kept;
  }
  if (kept == operations.size()) return std::nullopt;
  operations.resize(kept);
  results.resize(kept);
  return group;
}

void DelayedRetries::Add(GroupId id, Pending pending) {
  for (const crdt::Operation& mutation : OrderedMutations(pending)) {
    uint64_t& first =
        blocked_.try_emplace({HashOfKey(mutation.object), id}, pending.sequence)
            .first->second;
    first = std::min(first, pending.sequence);
  }
  groups_[id].push_back(std::move(pending));
}

std::optional<DelayedRetries::GroupId> DelayedRetries::Blocker(
    const Pending& pending) const {
  return FindWriteBefore(pending.sequence, pending);
}

bool DelayedRetries::HasKeyOf(const Pending& pending) const {
  return FindWriteBefore(std::numeric_limits<uint64_t>::max(), pending)
      .has_value();
}

std::optional<DelayedRetries::GroupId> DelayedRetries::FindWriteBefore(
    uint64_t sequence, const Pending& pending) const {
  if (blocked_.empty()) return std::nullopt;
  for (const crdt::Operation& mutation : OrderedMutations(pending)) {
    const size_t key = HashOfKey(mutation.object);
    for (auto it = blocked_.lower_bound({key, 0});
         it != blocked_.end() && it->first.first == key; ++it) {
      if (it->second < sequence) return it->first.second;
    }
  }
  return std::nullopt;
}

std::vector<Pending> DelayedRetries::Take(GroupId id) {
  auto group = groups_.extract(id);
  if (group.empty()) return {};
  for (const Pending& pending : group.mapped()) {
    for (const crdt::Operation& mutation : OrderedMutations(pending))
      blocked_.erase({HashOfKey(mutation.object), id});
  }
  return std::move(group.mapped());
}

std::vector<Pending> DelayedRetries::TakeAll() {
  std::vector<Pending> all;
  for (auto& [id, group] : std::exchange(groups_, {})) {
    for (Pending& pending : group) all.push_back(std::move(pending));
  }
  blocked_.clear();
  return all;
}

std::vector<Pending> DelayedRetries::TakeExpired(absl::Duration now) {
  const auto is_late = [now](const Pending& it) { return now > it.deadline; };
  std::vector<GroupId> affected;
  for (const auto& [id, group] : groups_) {
    if (std::ranges::any_of(group, is_late)) affected.push_back(id);
  }
  std::vector<Pending> expired;
  for (const GroupId id : affected) {
    for (Pending& pending : Take(id)) {
      if (is_late(pending)) {
        expired.push_back(std::move(pending));
      } else {
        Add(id, std::move(pending));
      }
    }
  }
  return expired;
}

}  // namespace dovetail::internal
