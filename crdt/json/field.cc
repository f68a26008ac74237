#include "crdt/json/field.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/decimal_sum.h"
#include "crdt/json/links.h"
#include "crdt/json/tree.h"

namespace dovetail::crdt {
namespace {

enum OrderTag : char {
  kNullTag = 1,
  kFalseTag,
  kTrueTag,
  kNegativeTag,
  kZeroTag,
  kPositiveTag,
  kStringTag,
  kEndTag,
};

std::string OrderKeyOfNumber(absl::string_view number) {
  const bool negative = absl::ConsumePrefix(&number, "-");
  DecimalParts parts = DecimalPartsOf(number);
  if (parts.digits.empty()) return {kZeroTag};
  const auto exponent = static_cast<uint32_t>(
      std::clamp<int64_t>(parts.exponent + std::ssize(parts.digits), INT32_MIN,
                          INT32_MAX) -
      INT32_MIN);
  std::string key(1, kPositiveTag);
  for (int shift = 24; shift >= 0; shift -= 8)
    key.push_back(static_cast<char>(exponent >> shift));
  key += parts.digits;
  if (!negative) return key;
  key.push_back('\0');
  for (char& byte : key) byte = static_cast<char>(~byte);
  key.front() = kNegativeTag;
  return key;
}

std::string AllDigitsOf(double number) {
  return absl::StrFormat("%.40e", number);
}

// Where rounding switches from one of two adjacent doubles to the other.
std::string OrderKeyOfMidpoint(double a, double b) {
  DecimalSum tenfold;
  for (const double each : {a, b}) tenfold.Add(AllDigitsOf(each), 5);
  return OrderKeyOfNumber(tenfold.ToText() + "e-1");
}

}  // namespace

std::string OrderKeyOfScalar(absl::string_view scalar) {
  if (scalar == "null") return {kNullTag};
  if (scalar == "false") return {kFalseTag};
  if (scalar == "true") return {kTrueTag};
  std::optional<std::string> text = JsonValue{.text = scalar}.AsString();
  if (!text) return OrderKeyOfNumber(scalar);
  text->insert(text->begin(), kStringTag);
  return *std::move(text);
}

OrderKeyRange OrderKeyRange::OfTypeOf(absl::string_view key) {
  if (key.front() == kNullTag) return {{kNullTag}, {kFalseTag}};
  if (key.front() <= kTrueTag) return {{kFalseTag}, {kNegativeTag}};
  if (key.front() <= kPositiveTag) return {{kNegativeTag}, {kStringTag}};
  return {{kStringTag}, {kEndTag}};
}

OrderKeyRange OrderKeyRange::EqualTo(absl::string_view scalar) {
  constexpr double kExactIntegersMax = 0x1p53;
  double number = 0;
  const bool is_rounded =
      absl::SimpleAtod(scalar, &number) && std::isnormal(number) &&
      scalar.find_first_of(".eE") != absl::string_view::npos &&
      (number != std::trunc(number) || std::abs(number) > kExactIntegersMax) &&
      IsSameScalar(AllDigitsOf(number), scalar);
  const double below = std::nextafter(number, -HUGE_VAL);
  const double above = std::nextafter(number, HUGE_VAL);
  if (!is_rounded || std::isinf(below) || std::isinf(above))
    return Only(OrderKeyOfScalar(scalar));
  OrderKeyRange range{OrderKeyOfMidpoint(below, number),
                      OrderKeyOfMidpoint(number, above)};
  // A number such as 1e23 is a midpoint itself.
  const OrderKeyRange itself = Only(OrderKeyOfScalar(scalar));
  return {std::min(range.begin, itself.begin), std::max(range.end, itself.end)};
}

void OrderKeyRange::Intersect(const OrderKeyRange& other) {
  begin = std::max(begin, other.begin);
  end = std::min(end, other.end);
}

void AppendOrderKeys(const JsonValue& value, std::vector<std::string>& keys) {
  const auto append = [&keys](const JsonValue& it) {
    if (it.shape == JsonValue::Shape::kScalar)
      keys.push_back(OrderKeyOfScalar(it.text));
  };
  append(value);
  if (value.is_array()) std::ranges::for_each(value.children, append);
}

absl::StatusOr<JsonField> JsonField::Parse(absl::string_view pointer) {
  constexpr absl::string_view kWildcard = "~*";
  const std::vector<absl::string_view> steps = absl::StrSplit(pointer, '/');
  std::vector<absl::string_view> plain = steps;
  std::ranges::replace(plain, kWildcard, absl::string_view("0"));
  DOVETAIL_ASSIGN_OR_RETURN(std::vector<std::string> names,
                            ParsePointer(absl::StrJoin(plain, "/")));
  JsonField field;
  for (size_t i = 0; i < names.size(); ++i) {
    field.names_.emplace_back(std::move(names[i]));
    if (steps[i + 1] == kWildcard) field.names_.back().reset();
  }
  if (field.names_.empty()) {
    return absl::InvalidArgumentError(
        "the field is empty; name one with a JSON Pointer, as in \"/status\"");
  }
  return field;
}

std::pair<size_t, size_t> JsonField::IndexesAt(size_t depth,
                                               size_t size) const {
  const std::optional<std::string>& name = names_[depth];
  if (!name) return {0, size};
  const size_t index = IndexOf(*name).value_or(SIZE_MAX);
  return index < size ? std::pair(index, index + 1) : std::pair(size, size);
}

void JsonField::ForEachBelow(const JsonValue& value, size_t depth,
                             Visit visit) const {
  if (depth == names_.size()) return visit(value);
  if (value.is_array()) {
    for (auto [i, end] = IndexesAt(depth, value.children.size()); i < end; ++i)
      ForEachBelow(value.children[i], depth + 1, visit);
  } else if (const std::optional<std::string>& name = names_[depth]) {
    if (const JsonValue* const member = value.Find(*name))
      ForEachBelow(*member, depth + 1, visit);
  }
}

// Descends one name at a time with all entries that can be the value there. The
// missing parent of an orphan can be any container on the way. A join can move
// any element to any index.
class JsonField::Search {
 public:
  Search(const JsonField& field, const Leaf& leaf)
      : field_(field), leaf_(leaf), links_(leaf, [this](uint32_t child, Dot) {
          if (!DOVETAIL_MUTANT("index: orphans are left out"))
            orphans_.push_back(child);
        }) {}

  std::vector<std::string> Run() && {
    for (uint32_t i = 0; i < leaf_.size(); ++i) {
      if (entry(i).is_root()) next_.push_back(i);
    }
    for (size_t depth = 0; depth <= field_.names_.size(); ++depth)
      Descend(depth);
    for (const uint32_t element : next_) AddScalar(element);
    if (DOVETAIL_MUTANT("index: conflicts are left out")) keys_.clear();
    if (has_sums_ || DOVETAIL_MUTANT("index: conflicts are left out"))
      AddVisible();
    std::ranges::sort(keys_);
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
    return std::move(keys_);
  }

 private:
  const JsonEntry& entry(uint32_t number) const {
    return JsonOf(leaf_.entries()[number]);
  }

  void Descend(size_t depth) {
    const bool last = depth == field_.names_.size();
    const bool takes_elements =
        last || IndexOf(field_.names_[depth].value_or("0"));
    const auto take_value = [this](uint32_t child) {
      if (entry(child).kind() <= JsonKind::kAtomic) next_.push_back(child);
    };
    const auto take = [&](uint32_t child) {
      if (entry(child).kind() == JsonKind::kElement) {
        if (takes_elements) links_.ForEachChild(child, take_value);
      } else if (!last && entry(child).name() == field_.names_[depth]) {
        take_value(child);
      }
    };
    // GCC 12 rejects std::exchange here as a use of uninitialized memory.
    const auto values = std::move(next_);
    next_.clear();
    for (const uint32_t value : values) {
      if (entry(value).kind() == JsonKind::kAtomic) {
        AddAtomic(entry(value).value(), depth);
      } else if (entry(value).kind() != JsonKind::kScalar) {
        links_.ForEachChild(value, take);
      } else if (last) {
        AddScalar(value);
      }
    }
    for (const uint32_t orphan : orphans_) {
      take(orphan);
      if (takes_elements && entry(orphan).name().empty()) take_value(orphan);
    }
    std::ranges::sort(next_);
    next_.erase(std::unique(next_.begin(), next_.end()), next_.end());
  }

  void AddScalar(uint32_t number) {
    if (entry(number).kind() != JsonKind::kScalar) return;
    bool incremented = false;
    if (JsonIntegerOf(entry(number).value()))
      links_.ForEachChild(number, [&](uint32_t) { incremented = true; });
    has_sums_ |= incremented;
    if (!incremented) keys_.push_back(OrderKeyOfScalar(entry(number).value()));
  }

  void AddAtomic(absl::string_view text, size_t depth) {
    const absl::StatusOr<ParsedJson> parsed = ParsedJson::Parse(text);
    if (!parsed.ok()) return;  // nor can a reader parse it
    field_.ForEachBelow(parsed->root(), depth, [this](const JsonValue& value) {
      AppendOrderKeys(value, keys_);
    });
  }

  // What a reader of this leaf sees outside of atomic values.
  void AddVisible() {
    JsonTree tree(leaf_);
    if (tree.root() != nullptr) AddVisibleBelow(tree, *tree.root(), 0);
  }

  void AddVisibleBelow(JsonTree& tree, JsonTree::Node& node, size_t depth) {
    const bool is_array = tree.KindOf(node) == JsonKind::kArray;
    if (depth < field_.names_.size()) {
      if (is_array) {
        const std::vector<JsonTree::Node*>& all = tree.Children(node);
        for (auto [i, end] = field_.IndexesAt(depth, all.size()); i < end; ++i)
          AddVisibleBelow(tree, *all[i], depth + 1);
      } else if (const auto& name = field_.names_[depth]) {
        if (JsonTree::Node* const member = tree.FindMember(node, *name))
          AddVisibleBelow(tree, *member, depth + 1);
      }
      return;
    }
    const auto add = [&](const JsonTree::Node* it) {
      if (tree.KindOf(*it) == JsonKind::kScalar)
        keys_.push_back(OrderKeyOfScalar(tree.TextOf(*it)));
    };
    add(&node);
    if (is_array) std::ranges::for_each(tree.Children(node), add);
  }

  const JsonField& field_;
  const Leaf& leaf_;
  PerEntry<uint32_t> orphans_;
  const JsonLinks links_;
  PerEntry<uint32_t> next_;
  bool has_sums_ = false;
  std::vector<std::string> keys_;
};

std::vector<std::string> JsonField::CandidatesIn(const Leaf& leaf) const {
  if (leaf.empty()) return {};
  return Search(*this, leaf).Run();
}

}  // namespace dovetail::crdt
