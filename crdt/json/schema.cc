#include "crdt/json/schema.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/json/field.h"
#include "crdt/json/value.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

bool IsOneOf(absl::string_view word,
             std::initializer_list<absl::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

absl::string_view WhyNotSupported(absl::string_view keyword) {
  if (IsOneOf(keyword, {"uniqueItems", "contains", "minContains", "maxContains",
                        "prefixItems", "additionalItems", "unevaluatedItems",
                        "minProperties", "maxProperties", "dependentRequired",
                        "dependentSchemas", "dependencies", "not", "if", "then",
                        "else"}))
    return "is not supported, because two valid edits could merge into a "
           "document that breaks it";
  // `schema set` rewrites these where it can (src/cli/json/schema_rewrite.h).
  if (IsOneOf(keyword, {"anyOf", "oneOf"}))
    return "is supported only for literals, and for alternatives that each "
           "have another type and only the keywords of that type";
  if (IsOneOf(keyword, {"$ref", "allOf"}))
    return "is supported only within this file, without recursion, and if the "
           "schemas that it combines have different keywords";
  return "is not supported; docs/schemas.md lists the keywords";
}

uint8_t TypesNamed(const JsonValue& name) {
  constexpr std::pair<absl::string_view, uint8_t> kTypes[] = {
      {"null", SchemaRule::kNull},
      {"boolean", SchemaRule::kBoolean},
      {"integer", SchemaRule::kInteger},
      {"number", SchemaRule::kInteger | SchemaRule::kFraction},
      {"string", SchemaRule::kString},
      {"array", SchemaRule::kArray},
      {"object", SchemaRule::kObject}};
  for (const auto& [text, bits] : kTypes) {
    if (name.AsString() == text) return bits;
  }
  return 0;
}

absl::Status Wrong(absl::string_view why) {
  return absl::InvalidArgumentError(why);
}

absl::Status NeedsAtomic() {
  return Wrong(
      "holds only for a value that is replaced as a whole; add \"x-atomic\": "
      "true");
}

// These say what is wrong with the value of a keyword.

absl::Status ReadTypes(const JsonValue& value, SchemaRule& rule) {
  rule.types = 0;
  for (const JsonValue& name :
       value.is_array() ? value.children : std::vector{value}) {
    if (TypesNamed(name) == 0) {
      return Wrong(
          "must be null, boolean, integer, number, string, array or object, "
          "or a list of these");
    }
    rule.types |= TypesNamed(name);
    absl::StrAppend(&rule.types_text, rule.types_text.empty() ? "" : " or ",
                    name.AsString().value_or(""));
  }
  return rule.types == 0 ? Wrong("must name a type") : absl::OkStatus();
}

absl::Status ReadBound(const JsonValue& value,
                       std::optional<SchemaRule::Bound>& bound) {
  if ((TypeBitOf(value) & (SchemaRule::kInteger | SchemaRule::kFraction)) == 0)
    return Wrong("must be a number");
  bound = {std::string(value.text), OrderKeyOfScalar(value.text)};
  return absl::OkStatus();
}

absl::Status ReadCount(const JsonValue& value, size_t& count) {
  double number = -1;
  if (TypeBitOf(value) != SchemaRule::kInteger ||
      !absl::SimpleAtod(value.text, &number) || number < 0)
    return Wrong("must be an integer that is not negative");
  count = static_cast<size_t>(std::min<double>(number, UINT32_MAX));
  return absl::OkStatus();
}

absl::Status ReadFlag(const JsonValue& value, bool& flag) {
  flag |= value.text == "true";
  return TypeBitOf(value) == SchemaRule::kBoolean
             ? absl::OkStatus()
             : Wrong("must be true or false");
}

absl::Status ReadChoice(const JsonValue& value, bool is_atomic,
                        SchemaRule& rule) {
  const bool is_enum = value.name == "enum";
  if (is_enum && !value.is_array()) return Wrong("must be an array");
  SchemaRule::Choice choice{is_enum ? "enum" : "const",
                            (is_enum ? "one of " : "") + ToJson(value),
                            {}};
  for (const JsonValue& one : is_enum ? value.children : std::vector{value}) {
    if (one.Depth() > 0 && !is_atomic) return NeedsAtomic();
    choice.keys.push_back(EqualityKeyOf(one));
  }
  std::ranges::sort(choice.keys);
  rule.choices.push_back(std::move(choice));
  return absl::OkStatus();
}

absl::Status ReadRequired(const JsonValue& value, SchemaRule& rule) {
  if (!value.is_array()) return Wrong("must be an array of names");
  for (const JsonValue& one : value.children) {
    const std::optional<std::string> name = one.AsString();
    if (!name) return Wrong("must be an array of names");
    auto member = std::ranges::lower_bound(rule.members, *name, {},
                                           &SchemaRule::Member::name);
    if (member == rule.members.end() || member->name != *name)
      member = rule.members.insert(member, {*name, &rule.OfMember(*name)});
    rule.required_count += std::exchange(member->is_required, true) ? 0 : 1;
  }
  return absl::OkStatus();
}

class SchemaReader {
 public:
  SchemaReader(std::deque<SchemaRule>& rules, const CompilePattern& compile)
      : rules_(rules), compile_(compile) {}

  // What a schema inherits from those that enclose it.
  struct Scope {
    std::string pointer;       // in the text of the schema
    const char* keyword = "";  // that it is the value of
    bool is_atomic = false;
    bool is_read_only = false;

    Scope Below(absl::string_view name) const {
      Scope below = *this;
      AppendToPointer(below.pointer, name);
      return below;
    }
    Scope Of(const char* its_keyword) const {
      Scope below = Below(its_keyword);
      below.keyword = its_keyword;
      return below;
    }
  };

  const SchemaRule* Read(const JsonValue& schema, Scope scope) {
    SchemaRule& rule = rules_.emplace_back();
    rule.is_read_only = scope.is_read_only;
    if (schema.text == "false") {
      rule.forbidden_by = scope.keyword;
      // For edits within a value that was stored before.
      rule.other_members = rule.items = &rule;
    }
    if (TypeBitOf(schema) == SchemaRule::kBoolean) return &rule;
    if (!schema.is_object()) {
      Note(scope, Wrong("must be an object, true or false"));
      return &rule;
    }
    const auto is_set = [&schema](absl::string_view keyword) {
      const JsonValue* const flag = schema.Find(keyword);
      return flag != nullptr && flag->text == "true";
    };
    scope.is_atomic |= is_set("x-atomic");
    scope.is_read_only |= is_set("readOnly");
    // First, because `required` refers to them.
    ReadSubschemas(schema, scope, rule);
    for (const JsonValue& keyword : schema.children) {
      Note(scope.Below(keyword.name),
           ReadKeyword(keyword, scope.is_atomic, rule));
    }
    return &rule;
  }

  // One line for each problem, under the code of the first.
  absl::Status Problems() const {
    if (problems_.empty()) return absl::OkStatus();
    return {code_, absl::StrCat(
                       "invalid schema:", problems_.size() == 1 ? " " : "\n  ",
                       absl::StrJoin(problems_, "\n  "))};
  }

 private:
  void Note(const Scope& scope, const absl::Status& fault) {
    constexpr size_t kProblemsMax = 50;
    if (fault.ok() || problems_.size() == kProblemsMax) return;
    if (problems_.empty()) code_ = fault.code();
    problems_.push_back(
        absl::StrCat(scope.pointer.empty() ? "it" : QuoteJson(scope.pointer),
                     " ", fault.message()));
  }

  void ReadSubschemas(const JsonValue& schema, const Scope& scope,
                      SchemaRule& rule) {
    if (const JsonValue* const items = schema.Find("items"))
      rule.items = Read(*items, scope.Of("items"));
    if (const JsonValue* const others = schema.Find("additionalProperties"))
      rule.other_members = Read(*others, scope.Of("additionalProperties"));
    const JsonValue* const properties = schema.Find("properties");
    if (properties == nullptr) return;
    const Scope within = scope.Of("properties");
    if (!properties->is_object())
      return Note(within, Wrong("must be an object"));
    for (const JsonValue& member : properties->children) {
      rule.members.push_back(
          {std::string(member.name), Read(member, within.Below(member.name))});
    }
  }

  absl::Status ReadKeyword(const JsonValue& value, bool is_atomic,
                           SchemaRule& rule) {
    const absl::string_view name = value.name;
    if (name == "type") return ReadTypes(value, rule);
    if (name == "required") return ReadRequired(value, rule);
    if (name == "minimum") return ReadBound(value, rule.minimum);
    if (name == "maximum") return ReadBound(value, rule.maximum);
    if (name == "minLength") return ReadCount(value, rule.length.min);
    if (name == "maxLength") return ReadCount(value, rule.length.max);
    if (name == "pattern") return ReadPattern(value, rule);
    if (name == "enum" || name == "const")
      return ReadChoice(value, is_atomic, rule);
    if (name == "minItems" || name == "maxItems") {
      if (!is_atomic) return NeedsAtomic();
      SchemaRule::Range& range = rule.item_count;
      return ReadCount(value, name == "minItems" ? range.min : range.max);
    }
    if (name == "x-atomic") return ReadFlag(value, rule.is_atomic);
    if (name == "x-author") return ReadFlag(value, rule.is_author);
    if (name == "readOnly") return ReadFlag(value, rule.is_read_only);
    if (IsOneOf(name, {"properties", "additionalProperties", "items", "$schema",
                       "$id", "$comment", "title", "description", "examples",
                       "deprecated"}))
      return absl::OkStatus();
    return Wrong(WhyNotSupported(name));
  }

  absl::Status ReadPattern(const JsonValue& value, SchemaRule& rule) {
    const std::optional<std::string> text = value.AsString();
    if (!text) return Wrong("must be a string");
    if (++patterns_ > kSchemaPatternsMax) {
      return absl::ResourceExhaustedError(
          absl::StrCat("exceeds the limit of ", kSchemaPatternsMax,
                       " patterns (kSchemaPatternsMax)"));
    }
    rule.pattern_text = std::string(value.text);
    if (compile_) {
      DOVETAIL_ASSIGN_OR_RETURN(rule.pattern, compile_(*text));
    }
    return absl::OkStatus();
  }

  std::deque<SchemaRule>& rules_;
  const CompilePattern& compile_;
  size_t patterns_ = 0;
  std::vector<std::string> problems_;
  absl::StatusCode code_ = absl::StatusCode::kOk;
};

}  // namespace

absl::StatusOr<JsonSchema> JsonSchema::Parse(absl::string_view text,
                                             const CompilePattern& compile) {
  if (text.size() > kSchemaBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the schema has ", text.size(), " bytes; the limit is ",
                     kSchemaBytesMax, " (kSchemaBytesMax)"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const ParsedJson json, ParsedJson::Parse(text));
  auto rules = std::make_shared<std::deque<SchemaRule>>();
  SchemaReader reader(*rules, compile);
  const SchemaRule* const root = reader.Read(json.root(), {"", "false"});
  DOVETAIL_RETURN_IF_ERROR(reader.Problems());
  if (root->is_atomic || (root->types & SchemaRule::kObject) == 0) {
    return absl::InvalidArgumentError(
        "invalid schema: a document is an object, and is never atomic");
  }
  return JsonSchema(std::move(rules));
}

JsonSchema JsonSchema::Unenforceable(absl::Status fault) {
  JsonSchema schema = Parse("false", nullptr).value();
  schema.fault_ = std::move(fault);
  return schema;
}

}  // namespace dovetail::crdt
