#include "replica/query/matcher.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/json/decimal_sum.h"
#include "crdt/json/read.h"
#include "crdt/limits.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/protocol/subscription.h"

namespace dovetail::replica {
namespace {

using crdt::OrderKeyRange;

absl::StatusOr<OrderKeyRange> EqualToOperand(const FieldPredicate& predicate) {
  const auto invalid = [&](absl::string_view why) {
    return absl::InvalidArgumentError(
        absl::StrCat("the value to compare ",
                     crdt::QuoteJson(predicate.field.substr(0, 200)),
                     " with is invalid: ", why));
  };
  if (predicate.value.size() > crdt::kValueBytesMax)
    return invalid("it is longer than any value");
  const auto value = crdt::ParsedJson::Parse(predicate.value);
  if (!value.ok()) return invalid(value.status().message());
  if (value->root().shape != crdt::JsonValue::Shape::kScalar)
    return invalid("it must be a string, a number, a boolean or null");
  return OrderKeyRange::EqualTo(value->root().text);
}

// Otherwise a truncated cursor would name an earlier place.
constexpr size_t kChecksumBytes = 4;
std::string ChecksumOf(absl::string_view place) {
  std::string bytes;
  crdt::Writer(&bytes).Fixed64(HashBytes(place).low);
  return bytes.substr(0, kChecksumBytes);
}

std::string FingerprintOf(const std::string& bucket,
                          const DocumentQuery& query) {
  std::string bytes;
  crdt::Writer out(&bytes);
  for (const std::string* part : {&bucket, &query.prefix, &query.order_by})
    out.Bytes(*part);
  out.Byte(query.descending ? 1 : 0);
  const uint64_t hash = HashBytes(bytes).low;
  bytes.clear();
  out.Byte(crdt::kCodecVersion);
  out.Fixed64(hash);
  return bytes;
}

IndexScan ScanOf(const std::string& field, const OrderKeyRange& values) {
  // One more byte than an entry has tells all that matters.
  return {.field = field,
          .choice = IndexScan::Choice::kAny,
          .lower = values.begin.substr(0, kIndexValueBytesMax),
          .upper = values.end.substr(0, kIndexValueBytesMax + 1)};
}

absl::Status AddDraft(const crdt::ObservedToken& token, FoundDocument& found) {
  found.draft = token.Encode();
  const auto is_atomic = [](const crdt::Leaf::Entry& entry) {
    return crdt::JsonOf(entry).kind() == crdt::JsonKind::kAtomic;
  };
  const auto leaf = token.leaves.find(crdt::Path());
  if (leaf == token.leaves.end() ||
      std::ranges::none_of(leaf->second.entries.entries(), is_atomic))
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(
      std::optional<crdt::JsonText> read,
      crdt::ReadDocument(leaf->second.entries, crdt::AtomicPointers::kList));
  if (read) found.atomic = std::move(read->atomic);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Matcher> Matcher::Compile(std::string bucket,
                                         DocumentQuery query) {
  DOVETAIL_RETURN_IF_ERROR(Validate(Subscription{bucket, query.prefix}));
  if (query.where.size() > kPredicatesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the query has ", query.where.size(), " predicates; the limit is ",
        kPredicatesMax, " (kPredicatesMax)"));
  }
  Matcher matcher;
  for (const FieldPredicate& predicate : query.where)
    DOVETAIL_RETURN_IF_ERROR(matcher.AddTest(predicate));
  for (const Test& test : matcher.tests_) {
    const bool is_range = test.kind == Test::Kind::kRange;
    if (is_range && query.order_by.empty()) query.order_by = test.pointer;
  }
  for (const Test& test : matcher.tests_) {
    if (test.pointer == query.order_by &&
        (test.kind == Test::Kind::kRange || test.kind == Test::Kind::kEqual))
      matcher.order_values_.Intersect(test.values);
  }
  if (!query.order_by.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(matcher.order_,
                              crdt::JsonField::Parse(query.order_by));
  } else if (query.descending) {
    return absl::InvalidArgumentError(
        "a descending query needs a field to order by; keys only ascend");
  }
  matcher.fingerprint_ = FingerprintOf(bucket, query);
  matcher.bucket_ = std::move(bucket);
  matcher.query_ = std::move(query);
  DOVETAIL_RETURN_IF_ERROR(matcher.ReadTotals());
  DOVETAIL_RETURN_IF_ERROR(matcher.ReadCursor());
  return matcher;
}

absl::Status Matcher::AddTest(const FieldPredicate& predicate) {
  const std::string& op = predicate.op;
  DOVETAIL_ASSIGN_OR_RETURN(crdt::JsonField field,
                            crdt::JsonField::Parse(predicate.field));
  DOVETAIL_ASSIGN_OR_RETURN(const OrderKeyRange equal,
                            EqualToOperand(predicate));
  Test test{Test::Kind::kEqual, predicate.field, std::move(field), equal};
  if (op == "!=") {
    test.kind = Test::Kind::kNotEqual;
  } else if (op == "contains") {
    test.kind = Test::Kind::kContains;
  } else if (op == "<" || op == "<=" || op == ">" || op == ">=") {
    test.kind = Test::Kind::kRange;
    test.values = OrderKeyRange::OfTypeOf(equal.begin);
    (op[0] == '<' ? test.values.end : test.values.begin) =
        op == "<=" || op == ">" ? equal.end : equal.begin;
    for (Test& other : tests_) {
      if (other.kind != test.kind || other.pointer != test.pointer) continue;
      other.values.Intersect(test.values);
      return absl::OkStatus();
    }
  } else if (op != "==") {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown comparison ", crdt::QuoteJson(op.substr(0, 20)),
                     "; use ==, !=, <, <=, >, >= or contains"));
  }
  tests_.push_back(std::move(test));
  return absl::OkStatus();
}

absl::Status Matcher::ReadTotals() {
  if (!query_.totals) {
    if (query_.sum.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("a query with `sum` needs `totals`");
  }
  if (query_.limit != 0 || !query_.after.empty()) {
    return absl::InvalidArgumentError(
        "a count or sum covers all matches, so it takes no limit and no "
        "cursor");
  }
  query_.drafts = false;
  if (query_.sum.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(sum_, crdt::JsonField::Parse(query_.sum));
  return absl::OkStatus();
}

absl::Status Matcher::ReadCursor() {
  if (query_.after.empty()) return absl::OkStatus();
  std::string bytes;
  bool valid = absl::WebSafeBase64Unescape(query_.after, &bytes);
  absl::string_view rest = bytes;
  valid = valid && absl::ConsumePrefix(&rest, fingerprint_);
  const absl::string_view checksum = rest.substr(0, kChecksumBytes);
  rest.remove_prefix(checksum.size());
  valid = valid && checksum == ChecksumOf(rest);
  after_place_ = std::string(rest);
  if (valid && order_) {
    after_value_ = ConsumeIndexValue(rest).value_or("");
    valid = !after_value_.empty();
  }
  after_key_ = std::string(rest);
  if (valid && !rest.empty() && rest.size() <= crdt::kKeyBytesMax)
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the cursor is invalid, or belongs to a query with another bucket, "
      "prefix or order");
}

std::string Matcher::CursorAt(absl::string_view place) const {
  return absl::WebSafeBase64Escape(
      absl::StrCat(fingerprint_, ChecksumOf(place), place));
}

bool Matcher::Passes(const Test& test, const crdt::JsonValue& document) {
  std::vector<std::string> keys;
  test.field.ForEachIn(document, [&](const crdt::JsonValue& value) {
    if (test.kind == Test::Kind::kRange ||
        value.is_array() == (test.kind == Test::Kind::kContains))
      crdt::AppendOrderKeys(value, keys);
  });
  const bool any = std::ranges::any_of(
      keys, [&](const std::string& key) { return test.values.Contains(key); });
  return any != (test.kind == Test::Kind::kNotEqual);
}

absl::StatusOr<std::optional<QueryMatch>> Matcher::Match(
    const std::string& key, crdt::ReadResult document) const {
  if (!document.view.present || document.view.values.empty())
    return std::nullopt;
  std::string& text = document.view.values.front();
  DOVETAIL_ASSIGN_OR_RETURN(const auto parsed, crdt::ParsedJson::Parse(text));
  for (const Test& test : tests_) {
    if (!Passes(test, parsed.root()) &&
        !DOVETAIL_MUTANT("query: every candidate matches"))
      return std::nullopt;
  }
  std::string place;
  if (order_) {
    std::vector<std::string> keys;
    order_->ForEachIn(parsed.root(), [&keys](const crdt::JsonValue& value) {
      crdt::AppendOrderKeys(value, keys);
    });
    std::erase_if(keys, [this](const std::string& it) {
      return !order_values_.Contains(it);
    });
    if (keys.empty()) return std::nullopt;
    const auto [least, greatest] = std::ranges::minmax_element(keys);
    place = EncodeIndexValue(query_.descending ? *greatest : *least,
                             query_.descending);
  }
  place += key;
  if (place <= after_place_) return std::nullopt;
  FoundDocument found{
      key, query_.totals ? ShareOfSum(parsed.root()) : std::move(text),
      document.expires_ms};
  if (query_.drafts && document.token)
    DOVETAIL_RETURN_IF_ERROR(AddDraft(*document.token, found));
  return QueryMatch{std::move(place), std::move(found)};
}

std::string Matcher::ShareOfSum(const crdt::JsonValue& document) const {
  if (!sum_) return "0";
  crdt::DecimalSum share;
  const auto add = [&share](const crdt::JsonValue& value) {
    if (value.text.find_first_of("-0123456789") == 0) share.Add(value.text);
  };
  sum_->ForEachIn(document, [&add](const crdt::JsonValue& value) {
    add(value);
    if (value.is_array()) std::ranges::for_each(value.children, add);
  });
  return share.ToText();
}

std::vector<Matcher::Source> Matcher::Sources() const {
  using Order = Source::Order;
  const Order by_key = order_ ? Order::kNone : Order::kKey;
  if (query_.scan || (tests_.empty() && !order_))
    return {{std::nullopt, by_key}};
  std::vector<Source> sources;
  for (const Test& test : tests_) {
    if (test.kind != Test::Kind::kEqual && test.kind != Test::Kind::kContains)
      continue;
    IndexScan scan = ScanOf(test.pointer, test.values);
    // Only the entries of one value are in the order of their keys.
    const Order order = test.values.IsOneKey() ? by_key : Order::kNone;
    if (order == Order::kKey && !after_key_.empty()) {
      scan.from_value = scan.lower;
      scan.from_key = after_key_;
    }
    sources.push_back({std::move(scan), order});
  }
  if (order_) {
    IndexScan scan = ScanOf(query_.order_by, order_values_);
    scan.choice = IndexScan::Choice::kAnyOfThisOrder;
    scan.descending = query_.descending;
    scan.from_value = after_value_.substr(0, kIndexValueBytesMax);
    // Values that were cut are not in order among themselves.
    if (after_value_.size() < kIndexValueBytesMax) scan.from_key = after_key_;
    sources.push_back({std::move(scan), Order::kPlace});
  }
  for (const Test& test : tests_) {
    if (test.kind == Test::Kind::kRange && test.pointer != query_.order_by)
      sources.push_back({ScanOf(test.pointer, test.values)});
  }
  std::erase_if(sources, [](const Source& it) {
    return it.scan->field.size() > kIndexFieldBytesMax;
  });
  return sources;
}

}  // namespace dovetail::replica
