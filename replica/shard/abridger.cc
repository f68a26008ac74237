#include "replica/shard/abridger.h"

#include <algorithm>
#include <variant>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// Of whole summaries to one peer, from all shards: about 5 MB a second, and a
// tenth of a core at the receiver.
constexpr int64_t kWholeIntervalsPerSecond = 500'000;
// So much of that may go at once.
constexpr absl::Duration kWholeBurst = absl::Milliseconds(50);
// More than a frame can hold of a whole set: differences must not add up to
// more than that.
constexpr size_t kExpandedIntervalsMax = 4 << 20;

const crdt::Context* ContextIn(const Message& message) {
  if (const auto* read = std::get_if<ReadAnswer>(&message.body)) {
    return &read->context;
  }
  const auto* ranges = std::get_if<RangeAnswer>(&message.body);
  return ranges == nullptr ? nullptr : &ranges->context;
}

// What a decoder checks of a whole set.
bool IsPlausible(const Message& message, const crdt::EventSet& applied) {
  const crdt::Context* const context = ContextIn(message);
  return applied.interval_count() <= kExpandedIntervalsMax &&
         (context == nullptr ||
          context->superseded.dots().Intersect(applied).empty());
}

// `base` without `gone` and with `more`, made from `like`: it shares the memory
// of that, and costs what they differ by.
crdt::EventSet Expanded(const crdt::EventSet& base, const crdt::EventSet& gone,
                        const crdt::EventSet& more,
                        const crdt::EventSet& like) {
  crdt::EventSet lacks = like.Minus(base);
  lacks.UnionWith(gone);
  lacks.Subtract(more);
  crdt::EventSet whole = like.Minus(lacks);
  whole.UnionWith(base.Minus(like).Minus(gone));
  whole.UnionWith(more);
  return whole;
}

}  // namespace

EventsInMessage EventsIn(Message& message) {
  if (auto* summary = std::get_if<Summary>(&message.body)) {
    return {&summary->applied, &summary->abridged};
  }
  if (auto* read = std::get_if<ReadAnswer>(&message.body)) {
    return {&read->context.applied, &read->abridged};
  }
  if (auto* ranges = std::get_if<RangeAnswer>(&message.body)) {
    return {&ranges->context.applied, &ranges->abridged};
  }
  return {};
}

bool Abridger::IsLarge(const crdt::EventSet& events) const {
  return !events.empty() &&
         events.interval_count() >= core_.options.abridged_intervals_min;
}

// --- Sending ---

bool Abridger::IsSettled(const Told& told) const {
  return core_.steady - told.last_at >= core_.options.sync_period_min / 2;
}

Abridger::Told* Abridger::ToldTo(const Key& key) {
  const auto told = told_.find(key);
  if (told == told_.end() || !core_.peers.IsLinked(key.second) ||
      told->second.bases.peer != core_.peers.linked().at(key.second)) {
    return nullptr;
  }
  return &told->second;
}

void Abridger::Abridge(std::vector<Envelope>& messages) {
  size_t kept = 0;
  for (Envelope& envelope : messages) {
    const auto [applied, abridged] = EventsIn(envelope.message);
    const Key key{envelope.message.partition, envelope.to};
    if (applied != nullptr && IsLarge(*applied)) {
      if (auto* summary = std::get_if<Summary>(&envelope.message.body)) {
        if (!AbridgeSummary(key, *summary)) continue;
      } else if (const Told* told = ToldTo(key)) {
        const Bases& bases = told->bases;
        const Base& base = IsSettled(*told) ? bases.last : bases.before;
        DOVETAIL_MARK_IF("abridged: an answer", base.number != 0);
        if (base.number != 0) *abridged = Against(base, *applied);
      }
    }
    if (&envelope != &messages[kept]) messages[kept] = std::move(envelope);
    ++kept;
  }
  messages.resize(kept);
}

bool Abridger::AbridgeSummary(const Key& key, Summary& summary) {
  Told* told = ToldTo(key);
  if (told == nullptr) {
    if (!TakeRoomForWhole(key, summary.applied)) return false;
    ++core_.stats.whole_summaries;
    if (!core_.peers.IsLinked(key.second)) return true;
    told = &(told_[key] = {{core_.peers.linked().at(key.second)},
                           -absl::InfiniteDuration(),
                           next_number_});
  }
  crdt::EventSet whole = summary.applied;
  summary.durable = whole.Minus(summary.durable);
  if (DOVETAIL_MUTANT("abridged: all counts as durable")) summary.durable = {};
  summary.abridged = Against(told->bases.last, summary.applied);
  if (!IsSettled(*told)) return true;
  summary.abridged->becomes = next_number_;
  told->bases.Add({next_number_++, std::move(whole)});
  told->last_at = core_.steady;
  return true;
}

Abridgement Abridger::Against(const Base& base, crdt::EventSet& events) const {
  Abridgement abridged{core_.identity.actor, base.number, 0,
                       base.events.Minus(events)};
  DOVETAIL_MARK_IF("abridged: less than its base", !abridged.gone.empty());
  events = events.Minus(base.events);
  return abridged;
}

absl::Duration Abridger::TimeOfWhole(const crdt::EventSet& events) const {
  return absl::Seconds(events.interval_count() * core_.identity.shards) /
         kWholeIntervalsPerSecond;
}

bool Abridger::TakeRoomForWhole(const Key& key, const crdt::EventSet& events) {
  const auto [partition, peer] = key;
  Pace& pace = paces_[peer];
  if (pace.free_at > core_.steady) {
    DOVETAIL_MARK("abridged: a whole summary waits for its time");
    if (core_.peers.IsUp(peer)) pace.waiting.insert(partition);
    return false;
  }
  pace.waiting.erase(partition);
  pace.free_at =
      std::max(pace.free_at, core_.steady - kWholeBurst) + TimeOfWhole(events);
  if (DOVETAIL_BUGGIFY("abridged: a whole summary is dear")) {
    pace.free_at = core_.steady + absl::Milliseconds(1);
  }
  return true;
}

absl::Duration Abridger::next_deadline() const {
  absl::Duration next = absl::InfiniteDuration();
  for (const auto& [peer, pace] : paces_) {
    if (!pace.waiting.empty()) next = std::min(next, pace.free_at);
  }
  return next;
}

void Abridger::OnTimers(Now now) {
  for (auto& [peer, pace] : paces_) {
    absl::Duration free_at = std::max(pace.free_at, now.steady - kWholeBurst);
    while (!pace.waiting.empty() && free_at <= now.steady) {
      auto next = pace.waiting.upper_bound(pace.last);
      if (next == pace.waiting.end()) next = pace.waiting.begin();
      pace.last = pace.waiting.extract(next).value();
      free_at += TimeOfWhole(core_.Get(pace.last).applied().compact());
      tell_(peer, pace.last);
    }
  }
}

void Abridger::OnBaseUnknown(NodeId from, PartitionId partition,
                             const BaseUnknown& unknown) {
  const auto told = told_.find({partition, from});
  // Else it has been seen to already.
  if (unknown.process != core_.identity.actor || told == told_.end() ||
      unknown.base < told->second.whole) {
    return;
  }
  told_.erase(told);
  tell_(from, partition);
}

// --- Receiving ---

bool Abridger::Expand(NodeId from, Message& message) {
  const auto [applied, abridged] = EventsIn(message);
  if (applied == nullptr) return true;
  const Key key{message.partition, from};
  const std::optional<Abridgement> how = std::exchange(*abridged, std::nullopt);
  auto* const summary = std::get_if<Summary>(&message.body);
  // A summary is kept until the next one, and is mostly what is here.
  const crdt::EventSet* const like =
      summary == nullptr ? nullptr
                         : &core_.Get(message.partition).applied().compact();
  if (how && how->base != 0) {
    const crdt::EventSet* const base = FindBase(key, *how);
    crdt::EventSet whole;
    if (base != nullptr) {
      whole =
          Expanded(*base, how->gone, *applied, like == nullptr ? *base : *like);
    }
    if (base == nullptr || !IsPlausible(message, whole)) {
      ++core_.stats.bases_unknown;
      return false;
    }
    *applied = std::move(whole);
  } else if (like != nullptr) {
    applied->ShareWith(*like);
  }
  if (summary == nullptr) return true;
  if (!how) {
    summary->durable.ShareWith(*applied);
    return true;
  }
  summary->durable = applied->Minus(summary->durable);
  if (how->becomes != 0) KeepBase(key, *how, *applied);
  return true;
}

const crdt::EventSet* Abridger::FindBase(const Key& key,
                                         const Abridgement& abridged) {
  const auto heard = heard_.find(key);
  if (heard != heard_.end() && heard->second.peer == abridged.process) {
    const Bases& bases = heard->second;
    if (DOVETAIL_MUTANT("abridged: any base will do"))
      return &bases.last.events;
    if (abridged.base == bases.last.number) return &bases.last.events;
    if (abridged.base == bases.before.number) return &bases.before.events;
    DOVETAIL_MARK_IF("abridged: too late for its base",
                     abridged.base < bases.before.number);
    if (abridged.base < bases.before.number) return nullptr;
  }
  DOVETAIL_MARK("abridged: its base is unknown");
  core_.Send(key.second, key.first,
             BaseUnknown{abridged.process, abridged.base});
  return nullptr;
}

void Abridger::KeepBase(const Key& key, const Abridgement& abridged,
                        const crdt::EventSet& events) {
  Bases& bases = heard_[key];
  if (bases.peer != abridged.process) bases = {abridged.process};
  if (abridged.becomes > bases.last.number) {
    bases.Add({abridged.becomes, events});
  }
}

// --- Forgetting ---

// Bases stay: the link may come back to the same process.
void Abridger::OnPeerDown(NodeId peer, Now /*now*/) { paces_.erase(peer); }

void Abridger::OnPlacement(Now /*now*/) {
  const auto is_over = [this](const auto& entry) {
    const auto [partition, peer] = entry.first;
    return !core_.placement.Concerns(peer, partition) ||
           !core_.placement.Concerns(core_.identity.self, partition);
  };
  std::erase_if(told_, is_over);
  std::erase_if(heard_, is_over);
}

}  // namespace dovetail::replica
