#include "replica/partition/write_times.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/types/string_value.h"
#include "replica/partition/default_ttl.h"

namespace dovetail::replica {
namespace {

using LeavesOfObject = absl::Span<const crdt::DeltaLeaf>;

bool IsOneLeaf(crdt::Type type) {
  return !crdt::HasElements(type) && !crdt::HasFields(type) &&
         type != crdt::Type::kHll;
}

// What a delta does to one object.
struct ObjectChange {
  explicit ObjectChange(LeavesOfObject leaves) {
    for (const crdt::DeltaLeaf& leaf : leaves) {
      if (leaf.path.IsExpiry()) {
        setting = &leaf;
      } else if (crdt::AddsValue(leaf)) {
        adds_value = true;
        if (leaf.object.type == crdt::Type::kString && HasText(leaf.store))
          text = &leaf.store;
      }
    }
  }
  static bool HasText(const crdt::Leaf& leaf) {
    return std::ranges::any_of(leaf.entries(), [](const auto& entry) {
      return std::holds_alternative<crdt::Text>(entry.second);
    });
  }
  bool adds_setting() const {
    return setting != nullptr && !setting->store.empty();
  }

  bool adds_value = false;
  const crdt::DeltaLeaf* setting = nullptr;
  const crdt::Leaf* text = nullptr;  // of a string
};

absl::StatusOr<crdt::ExpiryTimes> TimesAfter(ObjectRows& rows,
                                             const crdt::ObjectId& object,
                                             const ObjectExpiry& before,
                                             const ObjectChange& change) {
  crdt::Leaf setting;
  crdt::Leaf value;
  if (before.times.latest_ms > 0) {
    DOVETAIL_ASSIGN_OR_RETURN(setting,
                              rows.Get(object, crdt::Path::OfExpiry()));
  }
  if (change.setting != nullptr) {
    for (const crdt::Dot dot : change.setting->superseded) setting.Erase(dot);
    for (const auto& [dot, time] : change.setting->store.entries())
      setting.Set(dot, time);
  }
  if (object.type == crdt::Type::kString && setting.empty() &&
      change.text == nullptr) {
    DOVETAIL_ASSIGN_OR_RETURN(value, rows.Get(object, crdt::Path()));
  }
  return crdt::ExpiryTimes::Of(object.type, setting,
                               change.text != nullptr ? *change.text : value);
}

absl::StatusOr<std::optional<crdt::WriteTime>> WriteTimeFor(
    ObjectRows& rows, const ExpiryClock& clock, WasUntimed was_untimed,
    LeavesOfObject leaves) {
  const ObjectChange change(leaves);
  if (!change.adds_value)
    return change.adds_setting() ? std::optional(crdt::WriteTime())
                                 : std::nullopt;
  const crdt::ObjectId& object = leaves.front().object;
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring before,
                            rows.ExpiryOf(object));
  crdt::ExpiryTimes times = before.times;
  if (change.setting != nullptr || change.text != nullptr) {
    DOVETAIL_ASSIGN_OR_RETURN(times, TimesAfter(rows, object, before, change));
  }
  uint64_t own_ms = 0;  // the expiry time that the delta brings
  if (change.adds_setting()) {
    own_ms = times.latest_ms;
  } else if (change.text != nullptr) {
    own_ms = DOVETAIL_MUTANT("ttl: a string takes an unseen time for its own")
                 ? times.latest_ms
                 : crdt::UntilOf(*change.text);
  }
  const bool brings_time = own_ms > 0;
  uint64_t at_ms = clock.written_ms != 0 ? clock.written_ms : clock.now_ms;
  if (brings_time) {
    at_ms = std::min(at_ms, own_ms);
  } else if (times.latest_ms == at_ms && clock.now_ms != 0) {
    ++at_ms;  // the object has expired in this very millisecond
  }
  const bool gets_time =
      brings_time || std::ranges::count(clock.timed, object) > 0;
  const crdt::WriteTime stored = before.written();
  // A write that has waited may replace a later one, whose write time it then
  // takes over (ForgetReplacedWrites).
  if (stored.at_ms > at_ms && !gets_time && IsOneLeaf(object.type) &&
      !DOVETAIL_MUTANT("ttl: a slow overwrite lowers the write time"))
    at_ms = stored.at_ms;
  const bool untimed =
      !gets_time &&
      (times.latest_ms == 0 ||
       (times.provisional && (stored.untimed || was_untimed(object))));
  return crdt::WriteTime{std::min(at_ms, crdt::kExpiresMsMax), untimed};
}

template <class Compute>
absl::Status SetWriteTimes(crdt::Delta& delta, Compute compute) {
  for (absl::Span<crdt::DeltaLeaf> rest = absl::MakeSpan(delta.leaves);
       !rest.empty();) {
    const size_t count = CountLeavesOfObject(rest);
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<crdt::WriteTime> written,
                              compute(rest.first(count)));
    for (crdt::DeltaLeaf& leaf : rest.first(count)) leaf.written = written;
    rest.remove_prefix(count);
  }
  return absl::OkStatus();
}

bool ReplacesEntries(const crdt::DotRun& events, const crdt::DeltaLeaf& change,
                     const crdt::Leaf& held) {
  if (crdt::IsDocument(change)) return crdt::ReplacesAll(events, change, held);
  return std::ranges::all_of(
      held.entries(), [&](const crdt::Leaf::Entry& entry) {
        const auto* const tally = std::get_if<crdt::Tally>(&entry.second);
        if (std::ranges::binary_search(change.superseded, entry.first))
          return true;
        if (tally == nullptr) return false;
        const auto reset = std::ranges::find(
            change.store.entries(), entry.first, &crdt::Leaf::Entry::first);
        const auto* const theirs =
            reset == change.store.entries().end()
                ? nullptr
                : std::get_if<crdt::Tally>(&reset->second);
        return tally->fully_reset() ||
               (theirs != nullptr && theirs->reset_added >= tally->added &&
                theirs->reset_subtracted >= tally->subtracted);
      });
}

}  // namespace

size_t CountLeavesOfObject(LeavesOfObject leaves) {
  size_t count = 1;
  while (count < leaves.size() && leaves[count].object == leaves.front().object)
    ++count;
  return count;
}

bool ReplacesUnseenValue(absl::Span<const crdt::Operation> operations,
                         const crdt::ObjectId& object,
                         const Coverage& applied) {
  const auto is_applied = [&](crdt::Dot dot) { return applied.Covers(dot); };
  // A counter's entries are updated in place, so they stay earlier values.
  const auto is_unseen = [&](const auto& leaf) {
    return leaf.second.tallies.empty() &&
           !std::ranges::all_of(leaf.second.dots, is_applied);
  };
  return std::ranges::any_of(operations, [&](const crdt::Operation& one) {
    return one.observed && one.object == object &&
           !one.observed->leaves.contains(crdt::Path::OfExpiry()) &&
           std::ranges::any_of(one.observed->leaves, is_unseen) &&
           !DOVETAIL_MUTANT(
               "ttl: an overwrite of an unseen value gets the default");
  });
}

absl::Status AddWriteTimes(ObjectRows& rows, const ExpiryClock& clock,
                           WasUntimed was_untimed, crdt::Delta& delta) {
  return SetWriteTimes(delta, [&](LeavesOfObject leaves) {
    return WriteTimeFor(rows, clock, was_untimed, leaves);
  });
}

absl::Status AddStoredWriteTimes(ObjectRows& rows, crdt::Delta& delta) {
  return SetWriteTimes(delta,
                       [&](LeavesOfObject leaves)
                           -> absl::StatusOr<std::optional<crdt::WriteTime>> {
                         DOVETAIL_ASSIGN_OR_RETURN(
                             const ObjectRows::Expiring here,
                             rows.ExpiryOf(leaves.front().object));
                         return here.recorded;
                       });
}

crdt::WriteTime WriteTimeBesideValues(const crdt::DeltaLeaf& leaf) {
  // An unknown write time would say that removing the expiry time leaves values
  // without a TTL. But these get a time, perhaps in a delta that is to follow.
  constexpr crdt::WriteTime kLongAgo{.at_ms = 1};
  const bool gets_time =
      leaf.path.IsExpiry() && leaf.written->at_ms != 0 &&
      !leaf.written->untimed &&
      !DOVETAIL_MUTANT("ttl: replacing a time cancels the next default");
  return gets_time ? kLongAgo : crdt::WriteTime();
}

absl::Status ForgetReplacedWrites(ObjectRows& rows, const crdt::DotRun& events,
                                  LeavesOfObject leaves) {
  const crdt::ObjectId& object = leaves.front().object;
  const std::optional<crdt::WriteTime>& written = leaves.front().written;
  if (!written || written->untimed || written->at_ms == 0)
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows.ExpiryOf(object));
  const crdt::WriteTime stored = here.written();
  // Other types may have hidden values, which a later delta can reveal.
  const bool is_one_leaf = IsOneLeaf(object.type);
  const crdt::WriteTime left{is_one_leaf ? 0 : stored.at_ms, false};
  if ((!stored.untimed && (!is_one_leaf || stored.at_ms <= written->at_ms)) ||
      here.visible > leaves.size() ||
      DOVETAIL_MUTANT("ttl: a recreated object keeps its write time"))
    return absl::OkStatus();
  uint64_t replaced = 0;
  for (const crdt::DeltaLeaf& leaf : leaves) {
    if (leaf.path.IsExpiry()) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              rows.Get(object, leaf.path));
    if (!ReplacesEntries(events, leaf, held)) return absl::OkStatus();
    replaced +=
        crdt::IsVisible(crdt::LeafTypeOf(object.type, leaf.path.bytes()), held)
            ? 1
            : 0;
  }
  if (replaced < here.visible) return absl::OkStatus();
  DOVETAIL_MARK("expiry: a delta replaces all values");
  return rows.ResetWriteTime(object, left);
}

absl::Status CoverObservedWrites(ObjectRows& rows,
                                 std::vector<crdt::Operation>& operations) {
  for (auto one = operations.begin(); one != operations.end(); ++one) {
    if (one->verb != crdt::Verb::kExpireAt) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::WriteTime written,
                              rows.WriteTimeOf(one->object));
    const auto replaces = [&](const crdt::Operation& earlier) {
      return earlier.object == one->object && ReplacesObject(earlier);
    };
    if (std::cmp_less_equal(written.at_ms, one->amount) ||
        (IsOneLeaf(one->object.type) &&
         std::any_of(operations.begin(), one, replaces)) ||
        DOVETAIL_MUTANT("ttl: an observed write cancels a time"))
      continue;
    one->amount = static_cast<int64_t>(written.at_ms);
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
