#include "tests/sim/judge/oracle_draft.h"

#include <algorithm>
#include <set>
#include <utility>

namespace dovetail::oracle {
namespace {

constexpr size_t kClearDotsMax = 1'000;

}  // namespace

const Place& Draft::place(size_t id) const {
  const size_t past = past_.place_count();
  return id < past ? past_.place(id) : *new_place_list_[id - past];
}
const Fact& Draft::fact(size_t id) const {
  const size_t past = past_.fact_count();
  return id < past ? past_.fact(id) : new_facts_[id - past];
}
const Entry& Draft::entry(size_t id) const {
  const size_t past = past_.entry_count();
  return id < past ? past_.entry(id) : new_entries_[id - past];
}

size_t Draft::PlaceOf(const Place& place) {
  const size_t past = past_.Find(place);
  if (past < past_.place_count()) return past;
  const auto [it, inserted] =
      new_places_.emplace(place, past_.place_count() + new_places_.size());
  if (inserted) new_place_list_.push_back(&it->first);
  return it->second;
}

void Draft::TakeAwayFact(size_t fact) {
  part_.seen.push_back(fact);
  live_.facts[fact] = false;
}

std::vector<size_t> Draft::LiveAt(size_t place) const {
  std::vector<size_t> facts;
  if (place < past_.place_count()) facts = past_.facts_at(place);
  for (size_t i = 0; i < new_facts_.size(); ++i) {
    if (new_facts_[i].place == place) facts.push_back(past_.fact_count() + i);
  }
  std::erase_if(facts, [this](size_t id) { return !live_.facts[id]; });
  return facts;
}

bool Draft::TakeAway(size_t place, const Sight* token) {
  std::vector<size_t> facts;
  if (token != nullptr) {
    for (size_t id : token->facts) {
      if (fact(id).place == place) facts.push_back(id);
    }
  } else {
    facts = LiveAt(place);
  }
  for (size_t id : facts) TakeAwayFact(id);
  return !facts.empty();
}

// What the batch has written counts, though no token knows of it; what it took
// away does not. Of a removal that wins a token does not say that it is one:
// who holds it knows.
bool Draft::IsThere(const Sight* token) const {
  std::map<size_t, bool> shown;  // by place
  const auto see = [&](size_t id) {
    const size_t at = fact(id).place;
    if (place(at).expiry) return;
    const bool put_out = fact(id).put_out && live_.facts[id];
    const auto [it, inserted] = shown.try_emplace(at, !put_out);
    if (!inserted && put_out) it->second = false;
  };
  for (size_t id = 0; id < live_.facts.size(); ++id) {
    const bool its_own = id >= past_.fact_count();
    if (live_.facts[id] && (token == nullptr || its_own)) see(id);
  }
  if (token != nullptr) {
    for (const size_t id : token->facts) {
      const auto& taken = part_.seen;
      if (std::find(taken.begin(), taken.end(), id) == taken.end()) see(id);
    }
  }
  bool any = std::any_of(shown.begin(), shown.end(),
                         [](const auto& one) { return one.second; });
  if (token == nullptr) {
    for (const auto& [id, tally] : live_.tallies) any |= !tally.spent();
    return any;
  }
  for (const auto& [id, tally] : part_.told) any |= !tally.spent();
  for (const auto& [id, tally] : token->tallies) {
    any |= !tally.spent() && part_.told.count(id) == 0 &&
           part_.retired.count(id) == 0;
  }
  return any;
}

void Draft::Write(Fact fact, uint64_t& next) {
  fact.actor = part_.actor;
  fact.counter = next++;
  part_.written.push_back(past_.fact_count() + new_facts_.size());
  live_.facts.push_back(true);
  new_facts_.push_back(std::move(fact));
}

void Draft::Tell(size_t entry, const Tally& tally) {
  if (part_.retired.count(entry) != 0) return;
  part_.told[entry].Join(tally);
  // Here too, even if it was retired by an earlier write: see AddAmount.
  live_.tallies[entry].Join(tally);
}

bool Draft::RetireSpent(const std::vector<Field>& fields, uint64_t actor) {
  bool any = false;
  const std::map<size_t, Tally> tallies = live_.tallies;
  for (const auto& [id, tally] : tallies) {
    if (!tally.spent() || entry(id).actor != actor ||
        place(entry(id).place).fields != fields) {
      continue;
    }
    Retire(id);
    any = true;
  }
  return any;
}

void Draft::Retire(size_t entry) {
  part_.retired.insert(entry);
  part_.told.erase(entry);
  live_.tallies.erase(entry);
}

// A writer goes on with its latest entry there, unless all of it is reset: then
// it retires that one and begins anew. The latest is one that the writer has
// before it or, if there is none, one that it retired long ago and that a token
// reset earlier in this batch: that one is retired again, and so it is for
// those that have not heard of the first time.
void Draft::AddAmount(size_t place, int64_t amount, uint64_t& next) {
  Require(amount != 0, "amounts are not 0");
  const auto moved = static_cast<uint64_t>(amount < 0 ? -amount : amount);
  std::optional<size_t> own;
  for (const auto& [id, tally] : live_.tallies) {
    if (entry(id).place == place && Owns(id)) own = id;
  }
  if (own.has_value() && !live_.tallies[*own].spent()) {
    Tally tally = live_.tallies[*own];
    ++tally.known.position;
    tally.known.total += amount;
    tally.known.moved += moved;
    Tell(*own, tally);
    ++next;
    return;
  }
  if (own.has_value()) Retire(*own);
  const size_t begun = past_.entry_count() + new_entries_.size();
  new_entries_.push_back({place, part_.actor, next});
  Tell(begun, {{1, amount, moved}, {}});
  ++next;
}

bool Draft::RemoveBelow(const std::vector<Field>& fields, const Sight* token) {
  const auto is_below = [&](size_t id) {
    return StartsWith(place(id).fields, fields);
  };
  std::vector<size_t> facts;
  if (token != nullptr) {
    facts = token->facts;
  } else {
    for (size_t id = 0; id < live_.facts.size(); ++id) {
      if (live_.facts[id]) facts.push_back(id);
    }
  }
  std::erase_if(facts, [&](size_t id) { return !is_below(fact(id).place); });
  for (size_t id : facts) TakeAwayFact(id);

  size_t resets = 0;
  // A copy, as resetting changes what is live.
  const std::map<size_t, Tally> tallies =
      token != nullptr ? token->tallies : live_.tallies;
  for (const auto& [id, tally] : tallies) {
    if (tally.spent() || !is_below(entry(id).place)) continue;
    ++resets;
    if (token == nullptr && Owns(id)) {
      Retire(id);
    } else {
      Tell(id, {tally.known, tally.known});
    }
  }
  Require(facts.size() + resets <= kClearDotsMax,
          "a clear takes one delta (1,000 dots)");
  return facts.size() + resets > 0;
}

// Whole elements in byte order, of up to 1,000 facts together.
bool Draft::ClearSet(const std::optional<std::string>& after) {
  std::map<std::string, std::vector<size_t>> by_element;
  for (size_t id = 0; id < live_.facts.size(); ++id) {
    const Place& at = place(fact(id).place);
    if (at.expiry || !live_.facts[id]) continue;
    if (!after || at.element > *after) {
      by_element[at.element].push_back(id);
    }
  }
  size_t taken = 0;
  std::string last;
  for (const auto& [element, facts] : by_element) {
    if (taken > 0 && taken + facts.size() > kClearDotsMax) {
      resume_after_ = last;
      break;
    }
    taken += facts.size();
    last = element;
    for (const size_t id : facts) TakeAwayFact(id);
  }
  const bool all = !resume_after_.has_value();
  const bool never = all && TakeAway(PlaceOf({{}, "", true}), nullptr);
  return taken > 0 || never;
}

bool Draft::RunOnElements(const Mutation& mutation, const Sight* token,
                          uint64_t& next) {
  const bool adds = mutation.verb == Verb::kAdd;
  const bool writes = adds || mutation.target_kind() == Kind::kRemoveSet;
  bool did = false;
  const std::set<std::string> elements(mutation.elements.begin(),
                                       mutation.elements.end());
  for (const std::string& element : elements) {
    const size_t at = PlaceOf({mutation.fields, element, false});
    did |= TakeAway(at, token);
    if (!writes) continue;
    Fact fact;
    fact.place = at;
    fact.put_out = !adds;
    Write(std::move(fact), next);
    did = true;
  }
  return did;
}

// Each part that an element falls into is written anew, with all that it had
// counted here. A token does not count.
void Draft::Count(const Mutation& mutation, uint64_t& next) {
  std::map<size_t, std::set<std::string>> by_part;
  for (size_t i = 0; i < mutation.elements.size(); ++i) {
    by_part[mutation.parts.at(i)].insert(mutation.elements[i]);
  }
  for (auto& [part, elements] : by_part) {
    Fact anew;
    anew.place = PlaceOf({{}, std::to_string(part), false});
    anew.counted = std::move(elements);
    for (const size_t id : LiveAt(anew.place)) {
      anew.counted.insert(fact(id).counted.begin(), fact(id).counted.end());
      TakeAwayFact(id);
    }
    Write(std::move(anew), next);
  }
}

bool Draft::RunAddOrRemove(const Mutation& mutation, const Sight* token,
                           uint64_t& next) {
  const Kind kind = mutation.target_kind();
  if (kind == Kind::kHll) {
    Count(mutation, next);
    return true;
  }
  if (kind != Kind::kCounter && kind != Kind::kString && kind != Kind::kScore) {
    return RunOnElements(mutation, token, next);
  }
  const size_t at = PlaceOf({mutation.fields, "", false});
  if (kind == Kind::kString) {
    // Of words beside numbers the timestamps decide, which may not be known.
    const std::vector<size_t> texts = LiveAt(at);
    refused_ |= !texts.empty() && std::ranges::none_of(texts, [&](size_t id) {
      return IntegerIn(fact(id).value).has_value();
    });
  }
  AddAmount(at, mutation.amount, next);
  return true;
}

void Draft::RunWrite(const Mutation& mutation, const Sight* token,
                     uint64_t& next) {
  const Kind kind = mutation.target_kind();
  Fact fact;
  fact.place = PlaceOf({mutation.fields, "", false});
  fact.value = mutation.value;
  if (kind != Kind::kMultiValue) fact.stamp = mutation.stamp;
  if (kind == Kind::kString || kind == Kind::kScore) {
    // What was added goes with the texts, and of an object its time.
    RemoveBelow(mutation.fields, token);
    fact.at_ms = static_cast<uint64_t>(mutation.amount);
  } else if (mutation.verb == Verb::kWrite) {
    TakeAway(fact.place, token);
  }
  Write(std::move(fact), next);
}

bool Draft::RunExpire(const Mutation& mutation, const Sight* token,
                      uint64_t& next) {
  Fact setting;
  setting.place = PlaceOf({{}, "", true});
  setting.for_ever = mutation.verb != Verb::kExpire;
  if (mutation.verb == Verb::kPersist &&
      mutation.object.kind != Kind::kString) {
    return TakeAway(setting.place, token);
  }
  if (!IsThere(token)) return false;
  TakeAway(setting.place, token);
  Write(std::move(setting), next);
  return true;
}

bool Draft::Run(const Mutation& mutation, const Sight* token, uint64_t& next) {
  const Kind kind = mutation.target_kind();
  const uint64_t first = next;
  bool did = true;
  Fact fact;
  switch (mutation.verb) {
    case Verb::kAdd:
    case Verb::kRemove:
      did = RunAddOrRemove(mutation, token, next);
      break;
    case Verb::kClear:
    case Verb::kReset:
    case Verb::kDelete:
      did = kind == Kind::kSet && mutation.fields.empty() && token == nullptr
                ? ClearSet(mutation.resume_after)
                : RemoveBelow(mutation.fields, token);
      break;
    case Verb::kRemoveField: {
      std::vector<Field> child = mutation.fields;
      child.push_back(mutation.child);
      did = RemoveBelow(child, token);
      break;
    }
    case Verb::kWrite:
    case Verb::kWriteBlind:
      RunWrite(mutation, token, next);
      break;
    case Verb::kEnable:
    case Verb::kDisable:
      fact.place = PlaceOf({mutation.fields, "", false});
      did = TakeAway(fact.place, token);
      if ((mutation.verb == Verb::kEnable) == (kind == Kind::kEnableFlag)) {
        Write(std::move(fact), next);
        did = true;
      }
      break;
    case Verb::kExpire:
    case Verb::kPersist:
    case Verb::kExpireNever:
      did = RunExpire(mutation, token, next);
      break;
  }
  // What only takes away mints an event as well, or nobody could tell who has
  // not heard of it.
  if (did && next == first) ++next;
  return did;
}

bool Draft::HasEffect() const {
  const auto is_past_fact = [this](size_t id) {
    return id < past_.fact_count();
  };
  const auto is_past_entry = [this](size_t id) {
    return id < past_.entry_count();
  };
  return std::any_of(live_.facts.begin() +
                         static_cast<std::ptrdiff_t>(past_.fact_count()),
                     live_.facts.end(), [](bool live) { return live; }) ||
         std::any_of(part_.seen.begin(), part_.seen.end(), is_past_fact) ||
         !part_.told.empty() ||
         std::any_of(part_.retired.begin(), part_.retired.end(), is_past_entry);
}

void Draft::AddTo(History& history, uint64_t first) && {
  for (const Place* place : new_place_list_) history.AddPlace(*place);
  for (Fact& fact : new_facts_) {
    fact.counter += first;
    history.AddFact(std::move(fact));
  }
  for (Entry& entry : new_entries_) {
    entry.counter += first;
    history.AddEntry(entry);
  }
  part_.first = first;
  history.AddPart(std::move(part_));
}

}  // namespace dovetail::oracle
