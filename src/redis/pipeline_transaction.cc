// Pipeline: what comes of EXEC.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "src/redis/pipeline.h"

namespace dovetail::redis {

std::vector<Pipeline::Unit> Pipeline::PartsOf(std::vector<Step> steps) {
  std::vector<Unit> parts;
  std::map<std::pair<replica::PartitionId, std::string>, size_t> places;
  for (Step& step : steps) {
    for (Unit& unit : UnitsOf(std::move(step))) {
      const auto [place, is_new] = places.try_emplace(
          {unit.partition, unit.commands.front().call->bucket}, parts.size());
      if (is_new) {
        parts.push_back(std::move(unit));
        continue;
      }
      Unit& part = parts[place->second];
      part.commands.push_back(std::move(unit.commands.front()));
      part.bytes += unit.bytes;
      part.announces = part.announces || unit.announces;
      part.is_awaited = part.is_awaited || unit.is_awaited;
    }
  }
  std::stable_partition(parts.begin(), parts.end(),
                        [](const Unit& part) { return !part.announces; });
  for (Unit& part : parts) part.transaction = true;
  return parts;
}

void Pipeline::QueueParts(std::vector<Unit> parts,
                          const std::shared_ptr<Slot>& head) {
  for (Unit& part : parts) Queue(std::move(part));
  for (auto slot = order_.rbegin(); *slot != head; ++slot) {
    (*slot)->deed_after = next_number_;
    (*slot)->within = true;
    (*slot)->head = head;
  }
}

void Pipeline::AddTransaction(std::vector<Step> steps,
                              std::vector<Pieces> guards, Protocol protocol) {
  Add(ArrayHeader(steps.size()));
  const std::shared_ptr<Slot> head = order_.back();
  std::vector<Unit> parts = PartsOf(std::move(steps));
  if (guards.empty()) return QueueParts(std::move(parts), head);

  std::set<std::pair<absl::string_view, absl::string_view>> watched;
  for (const Pieces& guard : guards) {
    watched.emplace(guard.each.front().call->bucket,
                    guard.each.front().call->words[1]);
  }
  const auto writes_watched = [&](const Unit& part) {
    return std::ranges::any_of(part.commands, [&](const Command& command) {
      return Commands().Writes(command.call->words) &&
             std::ranges::any_of(
                 Commands().KeysOf(command.call->words),
                 [&](absl::string_view key) {
                   return watched.contains({command.call->bucket, key});
                 });
    });
  };
  const auto guarded_parts =
      std::stable_partition(parts.begin(), parts.end(), writes_watched) -
      parts.begin();
  head->missing = 1;
  guarded_ = Guarded{head, protocol, std::move(parts), {}};
  if (guarded_parts > 1) {
    // Whichever went second could not be taken back, or could lose an update.
    return GiveUpGuarded(
        Error("CROSSSLOT the transaction modifies watched keys in multiple "
              "partitions; use a {tag}; nothing was done"));
  }
  const Unit* const first = guarded_parts == 1 || guarded_->parts.size() == 1
                                ? &guarded_->parts.front()
                                : nullptr;
  std::vector<Pieces> outer_guards;
  for (Pieces& guard : guards) {
    const Piece& piece = guard.each.front();
    const bool inner =
        first != nullptr && piece.partition == first->partition &&
        piece.call->bucket == first->commands.front().call->bucket;
    (inner ? guarded_->inner_guards : outer_guards).push_back(std::move(guard));
  }
  if (outer_guards.empty()) return RunGuardedPart();
  for (Unit& unit :
       UnitsOfGuards(std::move(outer_guards), &Pipeline::RunGuardedPart)) {
    Queue(std::move(unit));
  }
}

std::vector<Pipeline::Unit> Pipeline::UnitsOfGuards(std::vector<Pieces> guards,
                                                    void (Pipeline::*next)()) {
  const std::shared_ptr<Slot> slot = NewSlot(guards.front());
  slot->across = Across::kSum;
  slot->missing = guards.size();
  slot->done = [this, next, count = std::ssize(guards)](std::string unchanged) {
    if (IsError(unchanged)) return GiveUpGuarded(std::move(unchanged));
    NumberIn(unchanged) == count ? (this->*next)()
                                 : GiveUpGuarded(NilArray(guarded_->protocol));
  };
  std::vector<Unit> units;
  units.reserve(guards.size());
  for (Pieces& guard : guards)
    units.push_back(UnitOf(guard, std::move(guard.each.front()), slot));
  return units;
}

void Pipeline::RunGuardedPart() {
  if (guarded_->inner_guards.empty()) return RunOtherParts();
  Unit part = std::move(guarded_->parts.front());
  guarded_->parts.erase(guarded_->parts.begin());
  std::vector<Command> guards;
  for (Unit& unit : UnitsOfGuards(std::move(guarded_->inner_guards),
                                  &Pipeline::RunOtherParts)) {
    part.bytes += unit.bytes;
    guards.push_back(std::move(unit.commands.front()));
  }
  part.commands.insert(part.commands.begin(), guards.begin(), guards.end());
  Queue(std::move(part));
}

void Pipeline::RunOtherParts() {
  Guarded guarded = *std::exchange(guarded_, std::nullopt);
  guarded.head->missing = 0;
  QueueParts(std::move(guarded.parts), guarded.head);
}

void Pipeline::GiveUpGuarded(std::string answer) {
  const Guarded guarded = *std::exchange(guarded_, std::nullopt);
  for (auto slot = order_.rbegin(); *slot != guarded.head; ++slot)
    (*slot)->mute = true;
  for (const Unit& part : guarded.parts) {
    for (const Command& command : part.commands) Fill(*command.slot, "");
  }
  Fill(*guarded.head, std::move(answer));
}

}  // namespace dovetail::redis
