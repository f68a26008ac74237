#include "crdt/expiry.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/path.h"
#include "crdt/types/string_value.h"

namespace dovetail::crdt {

uint64_t ExpiresMs(const Leaf& leaf) {
  DOVETAIL_MARK_IF("expiry: concurrent settings", leaf.size() > 1);
  uint64_t latest = 0;
  for (const auto& [dot, payload] : leaf.entries()) {
    const uint64_t at_ms = std::get<Expiry>(payload).at_ms;
    latest = latest > 0 && DOVETAIL_MUTANT("expiry: the shortest wins")
                 ? std::min(latest, at_ms)
                 : std::max(latest, at_ms);
  }
  return latest;
}

ExpiryTimes ExpiryTimes::Of(Type type, const Leaf& setting, const Leaf& value) {
  if (setting.empty()) return {type == Type::kString ? UntilOf(value) : 0};
  return {
      ExpiresMs(setting),
      setting.size() > 1 && ProvisionalDots(setting).size() == setting.size()};
}

ExpiryTimes ExpiryTimes::Of(Type type, const Store& leaves) {
  uint64_t until_ms = 0;
  for (const auto& [path, leaf] : leaves.children()) {
    const std::string& bytes = path.bytes();
    if (bytes.empty()) {
      if (type == Type::kString) until_ms = UntilOf(leaf);
    } else if (bytes.front() != 0) {
      break;  // both sort before it
    } else if (path.IsExpiry()) {
      return Of(type, leaf, Leaf());
    }
  }
  return {until_ms};
}

bool ExpiryTimes::IsCancelled(const WriteTime& written) const {
  if (latest_ms == 0 || is_never()) return false;
  return (written.at_ms > latest_ms &&
          !DOVETAIL_MUTANT("ttl: a passed time covers later values")) ||
         (provisional && written.untimed &&
          !DOVETAIL_MUTANT("ttl: a default covers values without a TTL"));
}

bool HasExpired(uint64_t expires_ms, uint64_t now_ms) {
  return expires_ms > 0 && expires_ms <= now_ms;
}

void MakeAbsolute(Operation& operation, uint64_t now_ms) {
  if (operation.verb == Verb::kPersist &&
      operation.object.type == Type::kString) {
    operation.verb = Verb::kExpireAt;
    operation.amount = static_cast<int64_t>(kExpiresMsMax);
  }
  // What is no time to live must not become a time.
  if (operation.verb != Verb::kExpireIn || operation.amount < 1) return;
  const auto in_ms = static_cast<uint64_t>(operation.amount);
  const uint64_t at_ms =
      std::min(kExpiresMsMax, std::min(now_ms, kExpiresMsMax) +
                                  std::min(in_ms, kExpiresMsMax));
  operation.verb = Verb::kExpireAt;
  operation.amount = static_cast<int64_t>(at_ms);
}

std::vector<Operation> NeverAfterPersists(absl::Span<const Operation> batch) {
  std::vector<Operation> nevers;
  for (const Operation& one : batch) {
    if (!SetsExpiry(one.verb) && !RemovesObject(one)) continue;
    std::erase_if(nevers,
                  [&](const Operation& it) { return it.object == one.object; });
    if (one.verb != Verb::kPersist || one.object.type == Type::kString ||
        DOVETAIL_MUTANT("ttl: a persist stores nothing"))
      continue;
    Operation& never = nevers.emplace_back(one);
    never.verb = Verb::kExpireAt;
    never.amount = static_cast<int64_t>(kExpiresMsMax);
  }
  if (batch.size() + nevers.size() > kOperationsPerBatchMax) nevers.clear();
  return nevers;
}

std::array<Operation, 2> SetProvisionalExpiry(const ObjectId& object,
                                              uint64_t at_ms) {
  Operation setting;
  setting.object = object;
  setting.verb = Verb::kExpireAt;
  setting.observed = ObservedToken{object, Path(), {}};
  Operation mark = setting;
  setting.amount = static_cast<int64_t>(at_ms);
  mark.amount = kProvisionalMarkMs;
  return {std::move(setting), std::move(mark)};
}

std::vector<Dot> ProvisionalDots(const Leaf& leaf) {
  std::vector<Dot> dots;
  for (const auto& [dot, payload] : leaf.entries()) {
    const Dot before{dot.actor, dot.counter - 1};
    if (std::get<Expiry>(payload).at_ms == kProvisionalMarkMs &&
        leaf.Contains(before) && (dots.empty() || dots.back() != before)) {
      dots.insert(dots.end(), {before, dot});
    }
  }
  return dots;
}

absl::Status SetExpiry(DeltaBuilder& builder) {
  const Operation& operation = builder.operation();
  if (operation.verb == Verb::kExpireIn) {
    return absl::InvalidArgumentError(
        "a TTL must be converted to an absolute expiry time before it is "
        "written");
  }
  // A time that waits for a value would take one that was written long after.
  if (!builder.sets_times_ahead() &&
      !DOVETAIL_MUTANT("expiry: a time is set where nothing is")) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool there, builder.ObservesAnything());
    if (!there) {
      DOVETAIL_MARK("expiry: a time for what is not there");
      return absl::OkStatus();
    }
  }
  const Path path = Path::OfExpiry();
  DOVETAIL_ASSIGN_OR_RETURN(ObservedLeaf observed, builder.Observe(path));
  const Expiry expiry{static_cast<uint64_t>(operation.amount)};
  builder.Emit(path, Leaf(builder.Mint(), expiry), std::move(observed.dots));
  return absl::OkStatus();
}

absl::Status RemoveExpiry(DeltaBuilder& builder) {
  const Path path = Path::OfExpiry();
  DOVETAIL_ASSIGN_OR_RETURN(ObservedLeaf observed, builder.Observe(path));
  if (!observed.dots.empty()) {
    builder.Emit(path, Leaf(), std::move(observed.dots));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::crdt
