#include "tests/crdt/schema_model.h"

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "crdt/json/edit.h"

namespace dovetail::crdt::model {

const char kParcelSchema[] = R"({
  "required": ["title", "ship"], "additionalProperties": false,
  "properties": {
    "title": {"type": "string", "maxLength": 3},
    "by": {"type": "string", "x-author": true},
    "price": {"type": "integer", "readOnly": true},
    "stock": {"type": "integer", "minimum": 0},
    "state": {"enum": [1, 2]},
    "ship": {"type": "object", "required": ["n"],
             "properties": {"n": {"type": "integer", "maximum": 5}}},
    "bill": {"type": "object", "required": ["n"]},
    "lines": {"type": "array", "items": {"type": "object", "required": ["n"]}},
    "pair": {"x-atomic": true, "type": "array", "minItems": 2, "maxItems": 2},
    "notes": {}}})";

namespace {

using nlohmann::json;

template <class T>
T OneOf(std::initializer_list<T> choices, const DrawBelow& below) {
  return choices.begin()[below(choices.size())];
}

bool HasN(const json& value) {
  return value.is_object() && value.contains("n");
}

bool IsValidMember(const std::string& name, const json& value) {
  if (name == "title")
    return value.is_string() && value.get<std::string>().size() <= 3;
  if (name == "by") return value == "staff" || value == kParcelUser;
  if (name == "price") return value == 7;
  if (name == "stock") return value.is_number_integer() && value >= 0;
  if (name == "state") return value == 1 || value == 2;
  if (name == "ship")
    return HasN(value) && value["n"].is_number_integer() && value["n"] <= 5;
  if (name == "bill") return HasN(value);
  if (name == "lines")
    return value.is_array() && std::all_of(value.begin(), value.end(), HasN);
  if (name == "pair") return value.is_array() && value.size() == 2;
  return name == "notes";
}

json DrawParcelStep(bool as_user, const DrawBelow& below) {
  std::string path =
      OneOf({"/title", "/stock", "/stock", "/state", "/ship", "/ship/n",
             "/bill", "/bill/n", "/lines", "/lines/0", "/lines/0/n", "/lines/1",
             "/pair", "/notes", "/notes/n", "/other"},
            below);
  if (as_user && below(8) == 0) path = OneOf({"/by", "/price"}, below);
  const json value = json::parse(
      OneOf({"1", "2", "9", "-1", R"("eve")", R"("ann")", R"("long")", "{}",
             R"({"n":1})", R"({"n":4})", "[]", R"([{"n":1},{"n":2}])"},
            below));
  switch (below(10)) {
    case 0:
    case 1:
      return {{"op", "remove"}, {"path", path}};
    case 2:
    case 3:
      return {{"op", "increment"},
              {"path", path},
              {"value", OneOf({-2, -1, 1, 2}, below)}};
    case 4:
      return {{"op", "insert"}, {"path", "/lines/0"}, {"value", value}};
    case 5:
      return {{"op", "update"},
              {"create", true},
              {"value", json::parse(OneOf(
                            {R"({"title":"u"})", R"({"bill":{"x":1}})",
                             R"({"title":"v","ship":{"n":0},"bill":{"n":2}})"},
                            below))}};
    default: {
      json step = {{"op", "set"}, {"path", path}, {"value", value}};
      if (value.is_structured() && below(3) == 0)
        step["atomic"] = json::array({""});
      return step;
    }
  }
}

void SortDots(std::vector<Dot>& dots) {
  std::ranges::sort(dots);
  dots.erase(std::unique(dots.begin(), dots.end()), dots.end());
}

// Mostly a variation of an entry of `seen`, since few others would be accepted.
void AddForgedEntry(const Leaf& seen, const DrawBelow& below, JsonEdit& edit) {
  const auto any = [&]() -> const Leaf::Entry& {
    return seen.entries()[below(seen.size())];
  };
  const Leaf::Entry& model = any();
  JsonContent content = JsonOf(model).content();
  std::vector<Dot> parents(content.parents.begin(), content.parents.end());
  if (below(3) > 0) edit.superseded.push_back(model.first);
  const Leaf::Entry& other = any();
  const uint32_t twist = below(8);
  if (twist == 0) parents = {other.first};
  if (twist == 1 || twist == 2) {
    std::ranges::copy(JsonOf(other).parents(), back_inserter(parents));
    edit.superseded.push_back(other.first);
  }
  if (twist == 3 && !edit.entries.empty())
    parents = {edit.entries.entries().back().first};
  if (twist == 4) {
    content.kind = JsonKind::kIncrement;
    content.merging = Merging::kReplaces;
    content.value = OneOf({"-3", "3"}, below);
    if (below(2) == 0) parents = {model.first};
  }
  if (twist == 5) content.name = JsonOf(other).name();
  if (twist == 6 && content.kind == JsonKind::kScalar)
    content.value = OneOf({"-1", "9", R"("ann")"}, below);
  SortDots(parents);
  content.parents = parents;
  edit.entries.Append({JsonEdit::kActor, edit.entries.size() + 1},
                      JsonArena(0).Make(content, {}));
}

}  // namespace

std::string FaultOfParcel(const std::string& text) {
  const json document = json::parse(text);
  if (document.is_null()) return "";
  if (!document.contains("title") || !document.contains("ship"))
    return "a required member is missing in " + text;
  for (const auto& [name, value] : document.items()) {
    if (!IsValidMember(name, value)) return name + " is invalid in " + text;
  }
  return "";
}

Operation WriteOfValidParcel(const DrawBelow& below) {
  Operation write;
  write.verb = Verb::kWrite;
  write.value = OneOf(
      {R"({"title":"a","ship":{"n":4},"bill":{"n":4},"stock":2,"state":1})",
       R"({"title":"b","by":"staff","price":7,"ship":{"n":1},"stock":3,)"
       R"("lines":[{"n":1},{"n":2}],"notes":{"n":"long"}})"},
      below);
  return write;
}

Operation DrawParcelPatch(bool as_user, const DrawBelow& below) {
  json steps = json::array();
  if (below(12) == 0) {
    steps.push_back({{"op", "purge"}});
  } else {
    for (uint32_t left = 1 + below(4) / 3; left > 0; --left)
      steps.push_back(DrawParcelStep(as_user, below));
  }
  Operation patch;
  patch.verb = Verb::kPatch;
  patch.value = steps.dump();
  return patch;
}

Operation DrawForgedWrite(const ObjectId& object, const Leaf& seen,
                          const DrawBelow& below) {
  if (seen.empty()) return DrawParcelPatch(true, below);
  Operation forged;
  if (below(5) == 0) {
    forged.verb = Verb::kDelete;
    const Dot dot = seen.entries()[below(seen.size())].first;
    forged.observed = {object, {}, {{Path(), {{dot}, {}}}}};
    return forged;
  }
  JsonEdit edit;
  for (uint32_t left = 1 + below(3) / 2; left > 0; --left)
    AddForgedEntry(seen, below, edit);
  SortDots(edit.superseded);
  forged.verb = Verb::kEdit;
  forged.value = edit.Encode();
  return forged;
}

}  // namespace dovetail::crdt::model
