#include "crdt/json/patch.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/json/diff.h"
#include "crdt/json/read.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

using Names = std::vector<std::string>;

enum class PatchOp : uint8_t {
  kSet,
  kRemove,
  kInsert,
  kMove,
  kIncrement,
  kUpdate,
  kSave,
  kPurge
};

struct PatchOpRow {
  PatchOp op;
  absl::string_view name;
  // Names of members, separated by spaces.
  absl::string_view required;
  absl::string_view optional = {};
};
constexpr PatchOpRow kPatchOps[] = {
    {PatchOp::kSet, "set", "path value", "atomic"},
    {PatchOp::kRemove, "remove", "path"},
    {PatchOp::kInsert, "insert", "path value", "atomic"},
    {PatchOp::kMove, "move", "from path"},
    {PatchOp::kIncrement, "increment", "path value"},
    {PatchOp::kUpdate, "update", "value", "atomic create"},
    {PatchOp::kSave, "save", "value", "atomic origins"},
    {PatchOp::kPurge, "purge", ""},
};

struct PatchStep {
  PatchOp op = PatchOp::kSet;
  Names path = {};
  Names from = {};
  JsonValue* value = nullptr;
  bool create = false;
};

absl::Status InvalidStep(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("invalid patch: ", why));
}

absl::StatusOr<std::string> StringOf(const JsonValue& value) {
  if (std::optional<std::string> text = value.AsString())
    return *std::move(text);
  return InvalidStep("a JSON Pointer must be a string");
}

// As generated clients send the members that a step does not use.
bool IsLeftOut(const JsonValue& member) {
  if (member.name == "create")
    return member.is_null() || member.text == "false";
  return member.is_null() ||
         ((member.name == "origins" || member.name == "atomic") &&
          member.shape != JsonValue::Shape::kScalar && member.children.empty());
}

absl::StatusOr<const PatchOpRow*> RowOf(const JsonValue& step) {
  const JsonValue* const op = step.Find("op");
  const std::string name = op == nullptr ? "" : op->AsString().value_or("");
  const auto* const row = std::ranges::find(kPatchOps, name, &PatchOpRow::name);
  if (row == std::end(kPatchOps)) {
    return InvalidStep(
        "each step needs an \"op\": set, remove, insert, move, increment, "
        "update, save or purge");
  }
  const auto split = [](absl::string_view names) {
    return std::vector<absl::string_view>(
        absl::StrSplit(names, ' ', absl::SkipEmpty()));
  };
  for (const absl::string_view member : split(row->required)) {
    if (step.Find(member) == nullptr)
      return InvalidStep(absl::StrCat("`", name, "` needs \"", member, "\""));
  }
  for (const JsonValue& member : step.children) {
    if (&member == op || IsLeftOut(member) ||
        std::ranges::count(split(row->required), member.name) +
                std::ranges::count(split(row->optional), member.name) >
            0)
      continue;
    return InvalidStep(absl::StrCat("`", name, "` takes no ",
                                    QuoteJson(member.name.substr(0, 100))));
  }
  return row;
}

absl::Status MarkOrigins(const JsonValue& origins, JsonValue& value) {
  if (!origins.is_object()) return InvalidStep("\"origins\" must be an object");
  for (const JsonValue& indexes : origins.children) {
    DOVETAIL_ASSIGN_OR_RETURN(JsonValue* const array,
                              FindByPointer(value, indexes.name));
    if (!array->is_array() || !indexes.is_array() ||
        array->children.size() != indexes.children.size())
      return InvalidStep("\"origins\" needs an index for each element");
    for (size_t i = 0; i < indexes.children.size(); ++i) {
      const int64_t index =
          JsonIntegerOf(indexes.children[i].text).value_or(-2);
      if (index < -1 || index > INT32_MAX)
        return InvalidStep("an origin must be an index, or -1");
      array->children[i].origin = static_cast<int32_t>(index);
    }
  }
  return absl::OkStatus();
}

absl::Status ReadArgument(const JsonValue& member, PatchStep& step) {
  if (member.name == "path" || member.name == "from") {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string pointer, StringOf(member));
    Names& names = member.name == "path" ? step.path : step.from;
    DOVETAIL_ASSIGN_OR_RETURN(names, ParsePointer(pointer));
    if (pointer.empty() && step.op != PatchOp::kSet)
      return InvalidStep("only `set` applies to the whole document");
  } else if (member.name == "atomic") {
    if (!member.is_array()) return InvalidStep("\"atomic\" must be an array");
    for (const JsonValue& one : member.children) {
      DOVETAIL_ASSIGN_OR_RETURN(const std::string pointer, StringOf(one));
      DOVETAIL_RETURN_IF_ERROR(MarkAtomic(*step.value, pointer));
    }
  } else if (member.name == "create") {
    step.create = member.text == "true";
    if (!step.create && member.text != "false")
      return InvalidStep("\"create\" must be true or false");
  } else if (member.name == "origins") {
    return MarkOrigins(member, *step.value);
  } else if (member.name == "value" && step.op == PatchOp::kIncrement &&
             !JsonIntegerOf(member.text)) {
    return InvalidStep("the amount must be an integer of at most 64 bits");
  }
  return absl::OkStatus();
}

struct ParsedPatch {
  ParsedJson json;
  std::vector<PatchStep> steps = {};
};

absl::StatusOr<ParsedPatch> ParsePatch(absl::string_view text) {
  // The array of steps and the step enclose a value.
  DOVETAIL_ASSIGN_OR_RETURN(
      ParsedJson json,
      ParsedJson::Parse(text, kJsonDepthMax + 2, kJsonValuesMax));
  ParsedPatch patch{std::move(json)};
  std::vector<JsonValue>& steps = patch.json.root().children;
  if (!patch.json.root().is_array())
    return InvalidStep("it must be a JSON array of steps");
  if (steps.size() > kJsonStepsMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the patch has ", steps.size(), " steps; the limit is ",
                     kJsonStepsMax, " (kJsonStepsMax)"));
  }
  for (JsonValue& given : steps) {
    DOVETAIL_ASSIGN_OR_RETURN(const PatchOpRow* const row, RowOf(given));
    PatchStep& step = patch.steps.emplace_back(PatchStep{row->op});
    step.value = FindByPointer(given, "/value").value_or(nullptr);
    if (!absl::StrContains(row->required, "value")) step.value = nullptr;
    for (const JsonValue& member : given.children) {
      if (absl::StrContains(row->required, member.name) || !IsLeftOut(member))
        DOVETAIL_RETURN_IF_ERROR(ReadArgument(member, step));
    }
  }
  return patch;
}

// Runs one step.
class StepRunner {
 public:
  using Place = JsonEditor::Place;

  explicit StepRunner(JsonEditor& editor)
      : editor_(editor), tree_(editor.tree()) {}

  absl::Status Run(const PatchStep& step) {
    const bool replaces_all = step.op == PatchOp::kSet && step.path.empty();
    if (replaces_all) return editor_.SetRoot(*step.value, Merging::kReplaces);
    if (tree_.root() == nullptr) {
      if (!step.create && step.op != PatchOp::kSave &&
          step.op != PatchOp::kPurge)
        return absl::FailedPreconditionError("the document does not exist");
    } else if (tree_.KindOf(*tree_.root()) == JsonKind::kOmitted) {
      return OmittedError();
    }
    switch (step.op) {
      case PatchOp::kSet:
      case PatchOp::kInsert:
        return Put(step.op, step.path, *step.value);
      case PatchOp::kRemove:
        return Remove(step.path);
      case PatchOp::kMove:
        return Move(step.from, step.path);
      case PatchOp::kIncrement:
        return Increment(step.path, *JsonIntegerOf(step.value->text));
      case PatchOp::kUpdate:
        return UpdateDocument(editor_, *step.value);
      case PatchOp::kSave:
        return SaveDocument(editor_, *step.value);
      case PatchOp::kPurge:
        break;
    }
    editor_.Purge();
    return absl::OkStatus();
  }

 private:
  bool IsArray(const Place& place) const {
    return tree_.KindOf(*place.node) == JsonKind::kArray;
  }

  static absl::Status Missing(const Place& above, absl::string_view name) {
    std::string pointer = above.Pointer();
    AppendToPointer(pointer, name);
    return absl::FailedPreconditionError(
        absl::StrCat("the document has nothing at ", QuoteJson(pointer)));
  }

  // `past_end`: 1 where the index after the last element is allowed, else 0.
  absl::StatusOr<size_t> IndexIn(Place& array, absl::string_view name,
                                 size_t past_end) {
    const size_t size = tree_.Children(*array.node).size();
    const size_t index = name == "-" ? size : IndexOf(name).value_or(SIZE_MAX);
    if (index < size + past_end) return index;
    return absl::FailedPreconditionError(
        absl::StrCat(QuoteJson(name), " is no index in the array at ",
                     QuoteJson(array.Pointer()), ", whose length is ", size));
  }

  absl::StatusOr<Place*> Child(Place& container, absl::string_view name) {
    size_t index = 0;
    JsonTree::Node* node = tree_.FindMember(*container.node, name);
    if (IsArray(container)) {
      DOVETAIL_ASSIGN_OR_RETURN(index, IndexIn(container, name, 0));
      node = container.node->children[index];
    }
    if (node == nullptr) return Missing(container, name);
    return &places_.emplace_back(Place{node, &container, index});
  }

  // The object or array that the last name of `path` is in. With `creates`, a
  // missing one becomes a mergeable array.
  absl::StatusOr<Place*> Container(const Names& path, bool creates = false) {
    Place* place = &places_.emplace_back(Place{tree_.root()});
    for (size_t i = 0; i + 1 < path.size(); ++i) {
      if (creates && i + 2 == path.size() && !IsArray(*place) &&
          tree_.FindMember(*place->node, path[i]) == nullptr) {
        DOVETAIL_RETURN_IF_ERROR(editor_.SetMember(
            *place, path[i], {JsonValue::Shape::kArray}, Merging::kMerges));
      }
      DOVETAIL_ASSIGN_OR_RETURN(place, Child(*place, path[i]));
      const JsonKind kind = tree_.KindOf(*place->node);
      if (kind == JsonKind::kObject || kind == JsonKind::kArray) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          QuoteJson(place->Pointer()),
          kind == JsonKind::kAtomic ? " is atomic, so set it as a whole"
                                    : " is neither an object nor an array"));
    }
    return place;
  }

  absl::Status Put(PatchOp op, const Names& path, const JsonValue& value) {
    const std::string& name = path.back();
    const bool creates = op == PatchOp::kInsert && (name == "-" || name == "0");
    DOVETAIL_ASSIGN_OR_RETURN(Place* const into, Container(path, creates));
    if (!IsArray(*into)) {
      if (op != PatchOp::kInsert)
        return editor_.SetMember(*into, name, value, Merging::kReplaces);
      return absl::FailedPreconditionError(absl::StrCat(
          "cannot insert into ", QuoteJson(into->Pointer()),
          ", which is an object; to append to an array, end the path in /-"));
    }
    const bool inserts = op == PatchOp::kInsert || name == "-";
    DOVETAIL_ASSIGN_OR_RETURN(const size_t index,
                              IndexIn(*into, name, inserts ? 1 : 0));
    return inserts
               ? editor_.Insert(*into, index, value, Merging::kReplaces)
               : editor_.SetElement(*into, index, value, Merging::kReplaces);
  }

  void Remove(const Place& child) {
    if (!IsArray(*child.above))
      return editor_.RemoveMember(*child.above, *child.node);
    editor_.Detach(*child.above, child.index);
    editor_.Remove(child);
  }

  absl::Status Remove(const Names& path) {
    DOVETAIL_ASSIGN_OR_RETURN(Place* const from, Container(path));
    const absl::StatusOr<Place*> child = Child(*from, path.back());
    if (child.ok()) Remove(**child);
    return IsArray(*from) ? child.status() : absl::OkStatus();
  }

  absl::Status Move(const Names& from, const Names& to) {
    DOVETAIL_ASSIGN_OR_RETURN(Place* const array, Container(from));
    DOVETAIL_ASSIGN_OR_RETURN(Place* const moved, Child(*array, from.back()));
    if (!IsArray(*array) ||
        !std::equal(from.begin(), from.end() - 1, to.begin(), to.end() - 1)) {
      return absl::InvalidArgumentError(
          "a move must stay within one array, where it keeps concurrent edits; "
          "to give those up, insert or set a copy and remove the original");
    }
    if (from == to) return absl::OkStatus();
    JsonTree::Node& element = editor_.Detach(*array, moved->index);
    DOVETAIL_ASSIGN_OR_RETURN(const size_t index,
                              IndexIn(*array, to.back(), 1));
    return editor_.Move(element, *array, index);
  }

  absl::Status Increment(const Names& path, int64_t amount) {
    DOVETAIL_ASSIGN_OR_RETURN(Place* const container, Container(path));
    if (!IsArray(*container) &&
        tree_.FindMember(*container->node, path.back()) == nullptr)
      DOVETAIL_RETURN_IF_ERROR(editor_.AddZero(*container, path.back()));
    DOVETAIL_ASSIGN_OR_RETURN(Place* const integer,
                              Child(*container, path.back()));
    if (amount == 0 && tree_.IntegerAt(*integer->node)) return absl::OkStatus();
    return editor_.Increment(*integer, amount);
  }

  JsonEditor& editor_;
  JsonTree& tree_;
  std::deque<Place> places_;
};

// A null in a nested object of an update may have to create that object.
bool OnlyRemoves(const PatchStep& step) {
  return step.op == PatchOp::kRemove || step.op == PatchOp::kPurge ||
         (step.op == PatchOp::kUpdate && !step.create &&
          std::ranges::all_of(step.value->children, &JsonValue::is_null));
}

size_t WithoutQuotes(absl::string_view text) {
  return text.size() - (text.size() >= 2 && text[0] == '"' ? 2 : 0);
}

}  // namespace

absl::StatusOr<JsonEdit> ResolvePatch(const Leaf& leaf, absl::string_view patch,
                                      PositionSeed seed,
                                      ContinuesIncrement continues) {
  JsonEditor editor(leaf, seed, continues);
  DOVETAIL_RETURN_IF_ERROR(RunPatch(patch, editor));
  return std::move(editor).Finish();
}

absl::Status RunPatch(absl::string_view patch, JsonEditor& editor) {
  DOVETAIL_ASSIGN_OR_RETURN(const ParsedPatch parsed, ParsePatch(patch));
  for (size_t i = 0; i < parsed.steps.size(); ++i) {
    if (editor.work() > kJsonEntriesPassedMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the purges and increments of the patch pass over more than ",
          kJsonEntriesPassedMax, " entries (kJsonEntriesPassedMax); split it"));
    }
    const absl::Status status = StepRunner(editor).Run(parsed.steps[i]);
    if (status.ok()) continue;
    if (parsed.steps.size() == 1) return status;
    return absl::Status(status.code(),
                        absl::StrCat("step ", i + 1, ": ", status.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<PatchOutline> OutlineOf(absl::string_view patch) {
  DOVETAIL_ASSIGN_OR_RETURN(const ParsedPatch parsed, ParsePatch(patch));
  PatchOutline outline;
  for (const PatchStep& step : parsed.steps) {
    outline.only_removes &= OnlyRemoves(step);
    if (step.value == nullptr) continue;
    outline.longest_value =
        std::max(outline.longest_value, LongestValueIn(*step.value));
  }
  return outline;
}

size_t LongestValueIn(const JsonValue& value) {
  if (value.atomic) return ToJson(value).size();
  size_t longest = WithoutQuotes(value.text);
  for (const JsonValue& child : value.children)
    longest = std::max(longest, LongestValueIn(child));
  return longest;
}

size_t LongestValueIn(const JsonEntry& entry) {
  return entry.kind() == JsonKind::kScalar || entry.kind() == JsonKind::kAtomic
             ? WithoutQuotes(entry.value())
             : 0;
}

}  // namespace dovetail::crdt
