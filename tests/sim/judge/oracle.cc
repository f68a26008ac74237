#include "tests/sim/judge/oracle.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "tests/sim/judge/oracle_draft.h"

namespace dovetail::oracle {
namespace {

using Drafts = std::map<Object, Draft>;
using Histories = std::map<Object, History>;

// Runs the batch; the histories stay as they are.
Expectation Rehearse(const std::vector<Mutation>& batch, uint64_t actor,
                     const Events& before, const Histories& histories,
                     const std::vector<Sight>& sights, Drafts& drafts) {
  static const History& never_written = *new History(Kind::kMap);
  Expectation result;
  uint64_t next = 0;
  for (const Mutation& mutation : batch) {
    const Sight* token = nullptr;
    if (mutation.token.has_value()) {
      token = &sights.at(static_cast<size_t>(*mutation.token));
      Require(token->object == mutation.object, "a token is of its object");
    }
    auto draft = drafts.find(mutation.object);
    if (draft == drafts.end()) {
      const auto past = histories.find(mutation.object);
      draft = drafts
                  .try_emplace(
                      mutation.object,
                      past == histories.end() ? never_written : past->second,
                      actor, before)
                  .first;
    }
    result.not_observed.push_back(!draft->second.Run(mutation, token, next));
  }
  for (const auto& [object, draft] : drafts) {
    if (draft.HasEffect()) result.events = next;
    result.refused = result.refused || draft.refused();
    if (draft.resume_after()) result.resume_after = draft.resume_after();
  }
  return result;
}

}  // namespace

Expectation Oracle::Expect(const std::vector<Mutation>& batch, uint64_t actor,
                           const Events& before) const {
  Drafts drafts;
  return Rehearse(batch, actor, before, histories_, sights_, drafts);
}

void Oracle::Record(const std::vector<Mutation>& batch, uint64_t actor,
                    uint64_t first, uint64_t count, const Events& before) {
  Drafts drafts;
  Rehearse(batch, actor, before, histories_, sights_, drafts);
  for (auto& [object, draft] : drafts) {
    History& history =
        histories_.try_emplace(object, object.kind).first->second;
    std::move(draft).AddTo(history, first);
  }
  all_.Insert(actor, first, count);
}

std::vector<Listed> Oracle::ListOf(SightId id) const {
  const Sight& sight = sights_[static_cast<size_t>(id)];
  const auto found = histories_.find(sight.object);
  if (found == histories_.end()) return {};
  const History& history = found->second;
  std::vector<Listed> list;
  for (const size_t fact : sight.facts) {
    list.push_back(
        {history.fact(fact).actor, history.fact(fact).counter, 0, 0});
  }
  for (const auto& [entry, tally] : sight.tallies) {
    if (tally.spent()) continue;
    list.push_back({history.entry(entry).actor, history.entry(entry).counter,
                    tally.known.total, tally.reset.total, tally.known.moved,
                    tally.reset.moved});
  }
  std::sort(list.begin(), list.end());
  return list;
}

void Oracle::Retire(const Object& object, const std::vector<Field>& fields,
                    uint64_t of, uint64_t actor, uint64_t first,
                    const Events& before) {
  const auto it = histories_.find(object);
  if (it == histories_.end()) return;
  Draft draft(it->second, actor, before);
  if (draft.RetireSpent(fields, of)) std::move(draft).AddTo(it->second, first);
}

void Oracle::GaveUp(uint64_t actor) {
  for (auto& [object, history] : histories_) history.GaveUp(actor);
}

void Oracle::SetStamp(const Object& object, uint64_t actor, uint64_t counter,
                      Stamp stamp) {
  const auto history = histories_.find(object);
  Require(history != histories_.end(), "a stamp is of something written");
  history->second.SetStamp(actor, counter, stamp);
}

SightId Oracle::See(const Object& object, const std::vector<Field>& fields,
                    const Events& visible) {
  Sight sight{object, {}, {}};
  const auto it = histories_.find(object);
  if (it != histories_.end()) {
    const History& history = it->second;
    const Live live = history.LiveFor(visible);
    for (size_t id = 0; id < live.facts.size(); ++id) {
      if (live.facts[id] && history.IsBelow(history.fact(id).place, fields)) {
        sight.facts.push_back(id);
      }
    }
    for (const auto& [id, tally] : live.tallies) {
      if (history.IsBelow(history.entry(id).place, fields)) {
        sight.tallies.emplace(id, tally);
      }
    }
  }
  sights_.push_back(std::move(sight));
  return SightId{sights_.size() - 1};
}

void Oracle::SetTime(const Object& object, uint64_t actor, uint64_t counter,
                     uint64_t at_ms) {
  const auto history = histories_.find(object);
  Require(history != histories_.end(), "a time is of something written");
  history->second.SetTime(actor, counter, at_ms);
}

std::vector<Oracle::Setting> Oracle::SettingsOf(const Object& object,
                                                const Events& visible) const {
  std::vector<Setting> settings;
  const auto it = histories_.find(object);
  if (it == histories_.end()) return settings;
  const Live live = it->second.LiveFor(visible);
  for (const Fact* fact : it->second.Settings(live)) {
    settings.push_back(
        {fact->actor, fact->counter, fact->for_ever ? kNever : fact->at_ms});
  }
  if (!settings.empty() || object.kind != Kind::kString) return settings;
  const std::vector<const Fact*> texts = it->second.LiveAt(Place(), live);
  if (std::ranges::none_of(texts, &Fact::at_ms)) return settings;
  // Which text is shown is open until their timestamps are known.
  for (const Fact* text : texts) {
    if (texts.size() > 1 && text->stamp == Stamp()) {
      return {{text->actor, text->counter, 0}};
    }
  }
  const Fact& shown = *Latest(texts);
  return {
      {shown.actor, shown.counter, shown.at_ms == 0 ? kNever : shown.at_ms}};
}

uint64_t Oracle::ExpiresAt(const Object& object, const Events& visible) const {
  uint64_t latest = 0;
  for (const Setting& setting : SettingsOf(object, visible)) {
    if (setting.at_ms == 0 || setting.at_ms == kNever) return 0;
    latest = std::max(latest, setting.at_ms);
  }
  return latest;
}

View Oracle::Read(const Object& object, const std::vector<Field>& fields,
                  const Events& visible) const {
  const auto it = histories_.find(object);
  if (it != histories_.end()) {
    return it->second.Read(fields, it->second.LiveFor(visible));
  }
  const History never_written(object.kind);
  return never_written.Read(fields, Live());
}

std::vector<Object> Oracle::Objects() const {
  std::vector<Object> objects;
  for (const auto& [object, history] : histories_) objects.push_back(object);
  return objects;
}

size_t Oracle::WritesOf(const Object& object) const {
  const auto it = histories_.find(object);
  return it == histories_.end() ? 0 : it->second.part_count();
}

bool Oracle::HasAllWritesOf(const Object& object, const Events& visible) const {
  const auto it = histories_.find(object);
  return it == histories_.end() || it->second.IsWithin(visible);
}

bool Oracle::WroteValue(const Object& object, uint64_t actor,
                        uint64_t counter) const {
  const auto it = histories_.find(object);
  if (it == histories_.end()) return false;
  for (size_t id = 0; id < it->second.fact_count(); ++id) {
    const Fact& fact = it->second.fact(id);
    if (fact.actor == actor && fact.counter == counter) return true;
  }
  return false;
}

}  // namespace dovetail::oracle
