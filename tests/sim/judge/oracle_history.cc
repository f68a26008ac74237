#include "tests/sim/judge/oracle_history.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <tuple>
#include <utility>

namespace dovetail::oracle {
namespace {

bool IsSet(Kind kind) {
  return kind == Kind::kSet || kind == Kind::kRemoveSet ||
         kind == Kind::kGrowSet || kind == Kind::kHll;
}

// The latest text, and if that is a number, with what was added.
std::string StringOf(const std::vector<const Fact*>& texts, int64_t added) {
  const std::string text = texts.empty() ? "0" : Latest(texts)->value;
  const std::optional<int64_t> number = IntegerIn(text);
  return number ? std::to_string(*number + added) : text;
}

// The latest plain text, raised to each ">" and then lowered to each "<".
std::string ScoreOf(const std::vector<const Fact*>& texts, int64_t millionths) {
  constexpr int64_t kMillion = 1'000'000;
  const auto units_in = [](const std::string& text) {
    Require(IntegerIn(text).has_value(), "scores are written as integers");
    return *IntegerIn(text);
  };
  std::vector<const Fact*> plain = texts;
  std::erase_if(plain, [](const Fact* text) {
    return text->value.starts_with('>') || text->value.starts_with('<');
  });
  std::optional<int64_t> units;
  if (!plain.empty()) units = units_in(Latest(plain)->value);
  for (const char bound : {'>', '<'}) {
    for (const Fact* text : texts) {
      if (!text->value.starts_with(bound)) continue;
      const int64_t its = units_in(text->value.substr(1));
      if (!units || (bound == '>' ? its > *units : its < *units)) units = its;
    }
  }
  const int64_t score = units.value_or(0) * kMillion + millionths;
  Require(score % (kMillion / 4) == 0, "scores are whole quarters");
  const char* const decimals[] = {"", ".25", ".5", ".75"};
  return (score < 0 ? "-" : "") + std::to_string(std::abs(score) / kMillion) +
         decimals[std::abs(score) % kMillion / (kMillion / 4)];
}

// What is read where nothing is.
View Absent(Kind kind) {
  View view;
  view.kind = kind;
  view.flag = kind == Kind::kDisableFlag;
  return view;
}

// Shows what is at one place; false if a reader cannot see it.
bool Show(const Place& place, const std::vector<const Fact*>& facts,
          const std::vector<const Tally*>& tallies, View& view) {
  bool present = !facts.empty();
  int64_t added = 0;
  for (const Tally* tally : tallies) {
    present |= !tally->spent();
    added += tally->number();
  }
  if (!present) return false;
  std::set<std::string> values;
  switch (view.kind) {
    case Kind::kRegister:
      values = {Latest(facts)->value};
      break;
    case Kind::kMultiValue:
      for (const Fact* fact : facts) values.insert(fact->value);
      break;
    case Kind::kSet:
    case Kind::kRemoveSet:
    case Kind::kGrowSet:
      if (std::ranges::any_of(facts, &Fact::put_out)) return false;
      values = {place.element};
      break;
    case Kind::kEnableFlag:
    case Kind::kDisableFlag:
      view.flag = view.kind == Kind::kEnableFlag;
      break;
    case Kind::kCounter:
      view.number = added;
      break;
    case Kind::kString:
      values = {StringOf(facts, added)};
      break;
    case Kind::kScore:
      values = {ScoreOf(facts, added)};
      break;
    case Kind::kHll:
      for (const Fact* fact : facts) {
        values.insert(fact->counted.begin(), fact->counted.end());
      }
      break;
    case Kind::kMap:
    case Kind::kSortedSet:
    case Kind::kList:
      Require(false, "nothing lies in a map but its fields");
  }
  view.values.assign(values.begin(), values.end());
  return true;
}

}  // namespace

bool StartsWith(const std::vector<Field>& fields,
                const std::vector<Field>& prefix) {
  return fields.size() >= prefix.size() &&
         std::equal(prefix.begin(), prefix.end(), fields.begin());
}

const Fact* Latest(const std::vector<const Fact*>& facts) {
  const auto last = std::ranges::max_element(facts, {}, [](const Fact* fact) {
    return std::tie(fact->stamp, fact->actor, fact->counter);
  });
  return last == facts.end() ? nullptr : *last;
}

std::optional<int64_t> IntegerIn(const std::string& text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::to_string(number) == text ? std::optional(number) : std::nullopt;
}

void Tally::Join(const Tally& other) {
  if (other.known.position > known.position) known = other.known;
  if (other.reset.position > reset.position) reset = other.reset;
}

size_t History::AddPlace(Place place) {
  const auto [it, inserted] = places_.emplace(std::move(place), places_.size());
  if (inserted) sites_.push_back({&it->first, {}});
  return it->second;
}

void History::AddFact(Fact fact) {
  sites_[fact.place].facts.push_back(facts_.size());
  facts_.push_back(std::move(fact));
}

size_t History::Find(const Place& place) const {
  const auto it = places_.find(place);
  return it == places_.end() ? place_count() : it->second;
}

bool History::IsBelow(size_t place, const std::vector<Field>& fields) const {
  return StartsWith(sites_[place].place->fields, fields);
}

void History::SetStamp(uint64_t actor, uint64_t counter, Stamp stamp) {
  for (Fact& fact : facts_) {
    if (fact.actor == actor && fact.counter == counter) fact.stamp = stamp;
  }
}

void History::SetTime(uint64_t actor, uint64_t counter, uint64_t at_ms) {
  for (Fact& fact : facts_) {
    if (fact.actor == actor && fact.counter == counter) fact.at_ms = at_ms;
  }
}

std::vector<const Fact*> History::LiveAt(const Place& place,
                                         const Live& live) const {
  std::vector<const Fact*> facts;
  const size_t at = Find(place);
  if (at == place_count()) return facts;
  for (const size_t fact : facts_at(at)) {
    if (live.facts[fact]) facts.push_back(&facts_[fact]);
  }
  return facts;
}

bool History::IsWithin(const Events& visible) const {
  return std::all_of(parts_.begin(), parts_.end(), [&](const Part& part) {
    return visible.Contains(part.actor, part.first);
  });
}

Live History::LiveFor(const Events& visible) const {
  Live live;
  live.facts.resize(facts_.size());
  std::vector<const Part*> here;
  for (const Part& part : parts_) {
    if (!visible.Contains(part.actor, part.first)) continue;
    here.push_back(&part);
    for (size_t fact : part.written) live.facts[fact] = true;
    for (const auto& [entry, tally] : part.told) {
      live.tallies[entry].Join(tally);
    }
  }
  // Only now, as a part may have come before what it saw.
  for (const Part* part : here) {
    for (size_t fact : part->seen) live.facts[fact] = false;
    for (size_t entry : part->retired) live.tallies.erase(entry);
  }
  return live;
}

View History::Read(const std::vector<Field>& fields, const Live& live) const {
  View view = Absent(KindAt(fields));
  TalliesAt tallies;
  for (const auto& [entry, tally] : live.tallies) {
    tallies[entries_[entry].place].push_back(&tally);
  }
  for (auto it = places_.lower_bound(Place{fields, "", false});
       it != places_.end() && StartsWith(it->first.fields, fields); ++it) {
    const auto& [place, id] = *it;
    if (place.expiry) continue;
    std::vector<const Fact*> facts;
    for (size_t fact : sites_[id].facts) {
      if (live.facts[fact]) facts.push_back(&facts_[fact]);
    }
    View shown = Absent(KindAt(place.fields));
    if (!Show(place, facts, tallies[id], shown)) continue;
    // Down to where it belongs. Places come in order, so what is below one
    // field comes together.
    View* at = &view;
    at->present = true;
    for (size_t depth = fields.size(); depth < place.fields.size(); ++depth) {
      const Field& child = place.fields[depth];
      if (at->fields.empty() || at->fields.back().first != child) {
        at->fields.emplace_back(child, Absent(child.kind));
      }
      at = &at->fields.back().second;
      at->present = true;
    }
    if (IsSet(at->kind)) {
      at->values.insert(at->values.end(), shown.values.begin(),
                        shown.values.end());
    } else {
      shown.present = true;
      *at = std::move(shown);
    }
  }
  if (view.kind == Kind::kHll) std::ranges::sort(view.values);
  return view;
}

}  // namespace dovetail::oracle
