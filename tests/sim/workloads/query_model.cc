#include "tests/sim/workloads/query_model.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/hlc.h"
#include "crdt/json/value.h"

namespace dovetail::sim {
namespace {

constexpr int kNumbers = 6;
constexpr int kDueOffset = 3;  // some dates are negative

int DrawNumber(replica::SplitMix& random) {
  return static_cast<int>(random.Below(kNumbers));
}

std::string ScalarOf(size_t field, int number) {
  if (field == kDue) return absl::StrCat(number - kDueOffset);
  if (field == kZip) return absl::StrCat(number);
  return absl::StrCat(field == kTags ? "\"t" : "\"s", number, "\"");
}

std::string TextOf(size_t field, int number, replica::SplitMix& random) {
  const std::string scalar = ScalarOf(field, number);
  if (field == kTags)
    return absl::StrCat("[", scalar, ",", ScalarOf(field, number + 1), "]");
  return field == kDue && random.Below(3) == 0 ? scalar + ".0" : scalar;
}

}  // namespace

FieldNumbers NumbersIn(const std::string& document) {
  const crdt::ParsedJson json = crdt::ParsedJson::Parse(document).value();
  const auto number = [](const crdt::JsonValue* value, size_t skip, int plus) {
    return value == nullptr
               ? kAbsentField
               : std::stoi(std::string(value->text.substr(skip))) + plus;
  };
  const crdt::JsonValue* const tags = json.root().Find("tags");
  const crdt::JsonValue* const address = json.root().Find("address");
  return {number(json.root().Find("status"), 2, 0),
          number(json.root().Find("due"), 0, kDueOffset),
          number(tags == nullptr ? nullptr : &tags->children.at(0), 2, 0),
          number(address == nullptr ? nullptr : address->Find("zip"), 0, 0)};
}

PossibleDocument::PossibleDocument(crdt::ObjectId object)
    : object_(std::move(object)) {
  numbers_.fill({kAbsentField});
}

crdt::Operation PossibleDocument::Step(const char* op,
                                       const std::string& pointer,
                                       const std::string& value) const {
  crdt::Operation patch;
  patch.object = object_;
  patch.verb = crdt::Verb::kPatch;
  patch.value = absl::StrCat("[{\"op\":\"", op, "\",\"path\":\"", pointer, "\"",
                             value.empty() ? "" : ",\"value\":", value, "}]");
  patch.positions.writer = 1;
  return patch;
}

PossibleDocument::Change PossibleDocument::Draw(replica::SplitMix& random,
                                                bool may_expire) {
  const uint64_t kind = changes_++ == 0 ? 0 : random.Below(16);
  const size_t field = random.Below(kQueriedFields);
  Change change;
  const auto draw = [&](size_t one) {
    return TextOf(one, change.numbers[one].emplace(DrawNumber(random)), random);
  };
  crdt::Operation& operation = change.operations.emplace_back();
  operation.object = object_;
  if (kind < 4) {
    operation.verb = crdt::Verb::kWrite;
    operation.value = "{\"status\":" + draw(kStatus);
    operation.value += ",\"due\":" + draw(kDue);
    operation.value += ",\"tags\":" + draw(kTags);
    operation.value += ",\"address\":{\"zip\":" + draw(kZip) + "}}";
  } else if (kind == 4) {
    operation.verb = crdt::Verb::kDelete;
    change.numbers.fill(kAbsentField);
  } else if (kind == 5) {
    operation = Step("remove", kQueriedPointers[field], "");
    change.numbers[field] = kAbsentField;
  } else if (kind == 6) {
    operation = Step("set", "/address", "{\"zip\":" + draw(kZip) + "}");
  } else if (kind == 7) {
    // Each replica indexes its own sum, so nothing is promised before the end.
    operation = Step("increment", kQueriedPointers[kZip], "1");
    change.numbers[kZip] = kAbsentField;
    in_doubt_ = true;
  } else if (kind == 8 && may_expire) {
    operation.verb = crdt::Verb::kExpireIn;
    operation.amount = static_cast<int64_t>(100 + random.Below(3000));
    change.numbers.fill(kAbsentField);
    in_doubt_ = true;
  } else {
    operation = Step("set", kQueriedPointers[field], draw(field));
  }
  in_doubt_ |= unanswered_++ > 0;
  for (size_t i = 0; i < kQueriedFields; ++i) {
    if (change.numbers[i]) numbers_[i].insert(*change.numbers[i]);
  }
  return change;
}

void PossibleDocument::OnAnswered(const Change& change,
                                  std::vector<replica::NodeId> quorum,
                                  absl::Duration now) {
  --unanswered_;
  // A coordinator that lacks the last change makes a concurrent one, and the
  // other's timestamp may be ahead.
  in_doubt_ |= quorum.empty() ||
               (std::ranges::count(quorum_, quorum.front()) == 0 &&
                change.begun - answered_ <=
                    absl::Milliseconds(crdt::HybridClock::kDriftMaxMs));
  quorum_ = std::move(quorum);
  answered_ = now;
  for (size_t i = 0; !in_doubt_ && i < kQueriedFields; ++i) {
    if (change.numbers[i]) numbers_[i] = {*change.numbers[i]};
  }
}

DrawnQuery::DrawnQuery(replica::SplitMix& random) {
  const uint64_t kind = random.Below(8);
  if (kind < 2) Require(kStatus, "==", DrawNumber(random));
  if (kind == 2) Require(kTags, "contains", DrawNumber(random));
  if (kind == 3) Require(kZip, "==", DrawNumber(random));
  if (random.Below(6) == 0) Require(kStatus, "!=", DrawNumber(random));
  if (kind > 3 || random.Below(3) == 0) {
    query_.order_by = kQueriedPointers[kDue];
    query_.descending = random.Below(2) == 0;
    Require(kDue, ">=", random.Below(2) == 0 ? 0 : DrawNumber(random));
    if (random.Below(2) == 0) Require(kDue, "<", DrawNumber(random));
  }
  constexpr const char* kPrefixes[] = {"", "", "{a}:", "{b}:", "{a}:1", "{"};
  query_.prefix = kPrefixes[random.Below(std::size(kPrefixes))];
  query_.limit = static_cast<uint32_t>(random.Below(4));
}

void DrawnQuery::Require(QueriedField field, const char* op, int number) {
  query_.where.push_back(
      {kQueriedPointers[field], op, ScalarOf(field, number)});
  const std::string how = op;
  std::set<int> allowed;
  for (int it = kAbsentField; it < kNumbers; ++it) {
    const bool holds = how == "!="          ? it != number
                       : it == kAbsentField ? false
                       : how == "=="        ? it == number
                       : how == ">="        ? it >= number
                       : how == "<"         ? it < number
                                            : it == number || it + 1 == number;
    if (holds && (!allowed_[field] || allowed_[field]->contains(it)))
      allowed.insert(it);
  }
  allowed_[field] = std::move(allowed);
}

bool DrawnQuery::Matches(const std::string& key,
                         const FieldNumbers& numbers) const {
  for (size_t i = 0; i < kQueriedFields; ++i) {
    if (allowed_[i] && !allowed_[i]->contains(numbers[i])) return false;
  }
  return absl::StartsWith(key, query_.prefix);
}

bool DrawnQuery::CertainlyMatches(const PossibleDocument& document) const {
  for (size_t i = 0; i < kQueriedFields; ++i) {
    if (allowed_[i] &&
        !std::ranges::includes(*allowed_[i], document.NumbersOf(i)))
      return false;
  }
  // A change in doubt can move it behind the cursor between two pages.
  if (!query_.order_by.empty() && document.NumbersOf(kDue).size() > 1)
    return false;
  return absl::StartsWith(document.object().key, query_.prefix);
}

bool DrawnQuery::Precedes(const replica::FoundDocument& a,
                          const replica::FoundDocument& b) const {
  const int sign = query_.order_by.empty() ? 0 : query_.descending ? -1 : 1;
  return std::pair(sign * NumbersIn(a.text)[kDue], a.key) <
         std::pair(sign * NumbersIn(b.text)[kDue], b.key);
}

std::string DrawnQuery::ToString() const {
  std::string text = absl::StrCat("find \"", query_.prefix, "\"");
  for (const replica::FieldPredicate& it : query_.where)
    absl::StrAppend(&text, " ", it.field, " ", it.op, " ", it.value);
  return absl::StrCat(text, query_.descending ? " descending" : "", " limit ",
                      query_.limit);
}

}  // namespace dovetail::sim
