#include "src/cli/json/schema_rewrite.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "crdt/json/schema.h"
#include "crdt/text.h"
#include "crdt/types/score.h"

namespace dovetail::cli {
namespace {

using crdt::JsonValue;
using Keywords = std::initializer_list<absl::string_view>;

JsonValue NewContainer(JsonValue::Shape shape) { return {.shape = shape}; }

void PutKeyword(JsonValue& object, absl::string_view name, JsonValue value) {
  value.name = name;
  auto& all = object.children;
  const auto at = std::ranges::lower_bound(all, name, {}, &JsonValue::name);
  if (at != all.end() && at->name == name) {
    *at = std::move(value);
  } else {
    all.insert(at, std::move(value));
  }
}

bool DropKeywords(JsonValue& object, Keywords names) {
  return std::erase_if(object.children, [names](const JsonValue& it) {
           return std::ranges::contains(names, it.name);
         }) > 0;
}

bool IsAnnotation(absl::string_view keyword) {
  return std::ranges::contains(
      Keywords{"$comment", "$id", "$schema", "deprecated", "description",
               "examples", "title"},
      keyword);
}

// The type whose values a keyword restricts; empty if it is not just one.
absl::string_view TypeRestrictedBy(absl::string_view keyword) {
  const auto is = [keyword](Keywords names) {
    return std::ranges::contains(names, keyword);
  };
  if (is({"minLength", "maxLength", "pattern"})) return "\"string\"";
  if (is({"minimum", "maximum"})) return "\"number\"";
  if (is({"items", "minItems", "maxItems"})) return "\"array\"";
  return is({"properties", "additionalProperties", "required"}) ? "\"object\""
                                                                : "";
}

std::vector<JsonValue> TypesOf(const JsonValue& schema) {
  const JsonValue* const type = schema.Find("type");
  if (type == nullptr) return {};
  return type->is_array() ? type->children : std::vector{*type};
}

bool HasType(const JsonValue& schema, absl::string_view quoted) {
  return std::ranges::contains(TypesOf(schema), quoted, &JsonValue::text);
}

bool AllowsOnlyIntegers(const JsonValue& schema) {
  return HasType(schema, "\"integer\"") && !HasType(schema, "\"number\"");
}

std::optional<double> NumberOf(const JsonValue* value) {
  double number = 0;
  if (value == nullptr || !absl::SimpleAtod(value->text, &number))
    return std::nullopt;
  return number;
}

// Adds the keywords of `other`. False if the two could not be read as one.
bool Conjoin(JsonValue& schema, const JsonValue& other) {
  if (!other.is_object()) return other.text == "true";
  const auto lists_members = [](const JsonValue& it) {
    return it.Find("properties") != nullptr ||
           it.Find("additionalProperties") != nullptr;
  };
  if (lists_members(schema) && lists_members(other)) return false;
  for (const JsonValue& keyword : other.children) {
    const JsonValue* const own = schema.Find(keyword.name);
    if (own == nullptr) {
      PutKeyword(schema, keyword.name, keyword);
    } else if (!IsAnnotation(keyword.name) && ToJson(*own) != ToJson(keyword)) {
      return false;
    }
  }
  return true;
}

// All values that `schema` allows, if it lists them and says no more.
std::optional<std::vector<JsonValue>> LiteralsOf(const JsonValue& schema) {
  std::optional<std::vector<JsonValue>> literals;
  for (const JsonValue& keyword : schema.children) {
    if (keyword.name == "type" || IsAnnotation(keyword.name)) continue;
    if (literals || (keyword.name != "const" && keyword.name != "enum"))
      return std::nullopt;
    literals = keyword.name == "enum" ? keyword.children : std::vector{keyword};
  }
  if (literals || TypesOf(schema).size() != 1) return literals;
  if (HasType(schema, "\"null\""))
    return std::vector<JsonValue>{{.text = "null"}};
  if (HasType(schema, "\"boolean\""))
    return std::vector<JsonValue>{{.text = "false"}, {.text = "true"}};
  return std::nullopt;
}

// With `is_exclusive`, as for oneOf, no value may fit two of the choices.
std::optional<JsonValue> UniteLiterals(const std::vector<JsonValue>& choices,
                                       bool is_exclusive) {
  JsonValue all = NewContainer(JsonValue::Shape::kArray);
  const auto is_listed = [&all](const JsonValue& value) {
    return std::ranges::contains(
        all.children, ToJson(value),
        [](const JsonValue& it) { return ToJson(it); });
  };
  for (const JsonValue& choice : choices) {
    const auto literals = LiteralsOf(choice);
    if (!literals ||
        (is_exclusive && std::ranges::any_of(*literals, is_listed)))
      return std::nullopt;
    all.children.append_range(*literals);
  }
  JsonValue united = NewContainer(JsonValue::Shape::kObject);
  PutKeyword(united, "enum", std::move(all));
  return united;
}

// A keyword restricts only the values of its own type, so alternatives of
// different types can share one schema.
std::optional<JsonValue> UniteTypes(const std::vector<JsonValue>& choices,
                                    bool is_exclusive) {
  JsonValue united = NewContainer(JsonValue::Shape::kObject);
  JsonValue types = NewContainer(JsonValue::Shape::kArray);
  std::map<absl::string_view, int> choices_by_type;
  for (const JsonValue& choice : choices) {
    std::set<absl::string_view> its;
    for (const JsonValue& type : TypesOf(choice)) {
      its.insert(type.text == "\"integer\"" ? "\"number\"" : type.text);
      types.children.push_back(type);
    }
    if (its.empty()) return std::nullopt;
    for (const absl::string_view type : its) {
      if (++choices_by_type[type] > 1 && is_exclusive) return std::nullopt;
    }
    for (const JsonValue& keyword : choice.children) {
      if (keyword.name == "type" || IsAnnotation(keyword.name)) continue;
      if (keyword.name != "x-atomic" &&
          !its.contains(TypeRestrictedBy(keyword.name)))
        return std::nullopt;
      PutKeyword(united, keyword.name, keyword);
    }
  }
  if (std::ranges::any_of(united.children, [&](const JsonValue& keyword) {
        return choices_by_type[TypeRestrictedBy(keyword.name)] > 1;
      }))
    return std::nullopt;
  PutKeyword(united, "type", std::move(types));
  return united;
}

// An object whose names are any strings.
void RewriteRecord(JsonValue& schema) {
  if (schema.Find("properties") != nullptr) return;
  const JsonValue* const patterns = schema.Find("patternProperties");
  const auto is_one_of = [patterns](Keywords all) {
    return patterns != nullptr && patterns->children.size() == 1 &&
           std::ranges::contains(all, patterns->children[0].name);
  };
  // The latter leave names with a line break to additionalProperties.
  if (is_one_of({"", ".*", "^[\\s\\S]*$"}) ||
      (is_one_of({"^.*$", "^(.*)$"}) &&
       schema.Find("additionalProperties") == nullptr)) {
    PutKeyword(schema, "additionalProperties", patterns->children[0]);
    DropKeywords(schema, {"patternProperties"});
  }
  const JsonValue* const names = schema.Find("propertyNames");
  if (names != nullptr && ToJson(*names) == R"({"type":"string"})")
    DropKeywords(schema, {"propertyNames"});
}

class SchemaRewriter {
 public:
  explicit SchemaRewriter(JsonValue& root) : root_(root) {}

  absl::StatusOr<RewrittenSchema> Run() {
    RewrittenSchema result{ToJson(Rewrite(root_, "")), {}};
    if (bytes_ > kExpandedBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "with its references written out, the schema exceeds the limit of ",
          crdt::kSchemaBytesMax, " bytes (kSchemaBytesMax)"));
    }
    for (const auto& [warning, places] : warnings_)
      result.warnings.push_back(
          absl::StrCat(warning, ": ", absl::StrJoin(places, ", ")));
    return result;
  }

 private:
  // A nested schema is copied once for each level.
  static constexpr size_t kExpandedBytesMax = 256 * crdt::kSchemaBytesMax;
  static constexpr size_t kReferenceDepthMax = 32;

  // `place` is that of the values in a document.
  JsonValue Rewrite(const JsonValue& given, const std::string& place) {
    if (bytes_ > kExpandedBytesMax) return {.text = "false"};
    if (!given.is_object()) return given;
    JsonValue schema = NewContainer(JsonValue::Shape::kObject);
    for (const JsonValue& keyword : given.children) {
      if (keyword.name == "$defs" || keyword.name == "definitions") continue;
      bytes_ += keyword.name.size() + ToJson(keyword).size();
      schema.children.push_back(keyword);
    }
    DropAnnotations(schema, place);
    RewriteRecord(schema);
    RewriteBound(schema, "exclusiveMinimum", "minimum", 1);
    RewriteBound(schema, "exclusiveMaximum", "maximum", -1);
    RewriteSubschemas(schema, place);
    for (const char* keyword : {"$ref", "allOf", "anyOf", "oneOf"})
      Inline(schema, keyword, place);
    if (AllowsOnlyIntegers(schema) && schema.Find("minimum") != nullptr &&
        schema.Find("maximum") != nullptr) {
      Warn(
          "an integer with a minimum and a maximum can be set, but never "
          "incremented",
          place);
    }
    return schema;
  }

  void Warn(absl::string_view warning, const std::string& place) {
    warnings_[warning].insert(crdt::QuoteJson(place));
  }

  void DropAnnotations(JsonValue& schema, const std::string& place) {
    if (DropKeywords(schema, {"default"}))
      Warn("`default` is not filled in", place);
    if (DropKeywords(schema,
                     {"format", "contentEncoding", "contentMediaType"}) &&
        schema.Find("pattern") == nullptr)
      Warn("`format` is not checked without a `pattern`", place);
  }

  // To the next integer, or to the next number that a program can hold.
  void RewriteBound(JsonValue& schema, absl::string_view exclusive,
                    absl::string_view inclusive, int direction) {
    const std::optional<double> bound = NumberOf(schema.Find(exclusive));
    if (!bound) return;
    constexpr double kExactIntegersMax = 9007199254740992.0;
    const double next =
        AllowsOnlyIntegers(schema) && std::abs(*bound) < kExactIntegersMax
            ? direction * (std::floor(direction * *bound) + 1)
            : std::nextafter(*bound, direction * HUGE_VAL);
    if (!std::isfinite(next)) return;
    const std::optional<double> other = NumberOf(schema.Find(inclusive));
    if (!other || direction * next > direction * *other)
      PutKeyword(schema, inclusive,
                 {.text = texts_.emplace_back(crdt::ScoreText(next + 0.0))});
    DropKeywords(schema, {exclusive});
  }

  void RewriteSubschemas(JsonValue& schema, const std::string& place) {
    const auto rewrite = [this](JsonValue& value,
                                const std::string& its_place) {
      if (!value.is_object()) return;
      value.children = Rewrite(value, its_place).children;
    };
    for (JsonValue& keyword : schema.children) {
      if (keyword.name == "items" || keyword.name == "additionalProperties")
        rewrite(keyword, place + "/*");
      if (keyword.name != "properties") continue;
      for (JsonValue& member : keyword.children) {
        std::string below = place;
        crdt::AppendToPointer(below, member.name);
        rewrite(member, below);
      }
    }
  }

  // The schemas that must all hold in place of that keyword.
  std::optional<std::vector<JsonValue>> PartsOf(const JsonValue& keyword,
                                                const std::string& place) {
    if (keyword.name == "$ref") {
      const std::string target = keyword.AsString().value_or("");
      const auto found =
          crdt::FindByPointer(root_, absl::StripPrefix(target, "#"));
      if (!target.starts_with("#/") || !found.ok() ||
          open_.size() == kReferenceDepthMax || !open_.insert(target).second)
        return std::nullopt;
      std::vector<JsonValue> parts = {Rewrite(**found, place)};
      open_.erase(target);
      return parts;
    }
    if (!keyword.is_array() || keyword.children.empty()) return std::nullopt;
    std::vector<JsonValue> parts;
    for (const JsonValue& one : keyword.children)
      parts.push_back(Rewrite(one, place));
    if (keyword.name == "allOf" || parts.size() == 1) return parts;
    const bool is_exclusive = keyword.name == "oneOf";
    std::optional<JsonValue> united = UniteLiterals(parts, is_exclusive);
    if (!united) united = UniteTypes(parts, is_exclusive);
    if (!united) return std::nullopt;
    return std::vector{*std::move(united)};
  }

  void Inline(JsonValue& schema, absl::string_view name,
              const std::string& place) {
    const JsonValue* const keyword = schema.Find(name);
    if (keyword == nullptr) return;
    const auto parts = PartsOf(*keyword, place);
    JsonValue joined = schema;
    DropKeywords(joined, {name});
    if (parts && std::ranges::all_of(*parts, [&](const JsonValue& part) {
          return Conjoin(joined, part);
        }))
      schema = std::move(joined);
  }

  JsonValue& root_;
  size_t bytes_ = 0;            // about those that it has copied
  std::set<std::string> open_;  // the references that it is within
  std::deque<std::string> texts_;
  std::map<absl::string_view, std::set<std::string>> warnings_;
};

}  // namespace

absl::StatusOr<RewrittenSchema> RewriteSchema(crdt::JsonValue& schema) {
  return SchemaRewriter(schema).Run();
}

}  // namespace dovetail::cli
