#include "src/client/dispatch/delayed_retries.h"

#include <algorithm>
#include <utility>

#include "net/client_types.h"

namespace dovetail::internal {

std::optional<absl::Duration> DelayedRetries::RetryDelay(
    const Pending& pending, const Result& result, absl::Duration now) const {
  const auto hint = net::RetryAfterOf(result.status());
  if (!hint || net::MayHaveTakenEffect(result.status()) ||
      !pending.ticket.MayRetry() || pending.refused >= retries_max_ ||
      now + 2 * *hint >= pending.deadline) {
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
      groups_[group.id].push_back(std::move(operations[i]));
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

std::vector<Pending> DelayedRetries::Take(GroupId id) {
  auto group = groups_.extract(id);
  if (group.empty()) return {};
  return std::move(group.mapped());
}

std::vector<Pending> DelayedRetries::TakeAll() {
  std::vector<Pending> all;
  for (auto& [id, group] : std::exchange(groups_, {})) {
    for (Pending& pending : group) all.push_back(std::move(pending));
  }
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
        groups_[id].push_back(std::move(pending));
      }
    }
  }
  return expired;
}

}  // namespace dovetail::internal
