#include "crdt/json/edit.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/json/codec.h"
#include "crdt/json/read.h"
#include "crdt/json/value.h"
#include "crdt/limits.h"
#include "crdt/text.h"

// edit   = version, entries, superseded:dots, targets:varint, target...,
//          changes:varint, change..., removed:varint, pointer:bytes...
// target = pointer:bytes, lineage:dots
// change = op:8, entry:varint, target:varint, argument:varint
namespace dovetail::crdt {
namespace {

bool HasValidValue(const JsonEntry& entry) {
  const JsonKind kind = entry.kind();
  if (kind == JsonKind::kIncrement)
    return JsonIntegerOf(entry.value()).has_value();
  if (kind == JsonKind::kOmitted) return false;
  if (kind != JsonKind::kScalar && kind != JsonKind::kAtomic) return true;
  const absl::StatusOr<ParsedJson> parsed = ParsedJson::Parse(entry.value());
  return parsed.ok() && ToJson(parsed->root()) == entry.value() &&
         (kind == JsonKind::kScalar) == (parsed->root().Depth() == 0) &&
         (entry.merging() == Merging::kReplaces || entry.value() == "0");
}

// A value may be read as a member. Other entries are named by their positions.
bool HasValidName(const JsonEntry& entry) {
  return entry.kind() > JsonKind::kAtomic || IsUtf8(entry.name());
}

bool IsValid(const JsonEdit& edit) {
  const auto is_before = [](Dot dot, uint64_t end) {
    return dot.actor != JsonEdit::kActor || dot.counter < end;
  };
  uint64_t next = 1;
  for (const Leaf::Entry& one : edit.entries.entries()) {
    const JsonEntry& entry = JsonOf(one);
    if (one.first != Dot{JsonEdit::kActor, next} ||
        entry.stamp() != Timestamp() || !HasValidValue(entry) ||
        !HasValidName(entry) ||
        (entry.is_root() && entry.kind() != JsonKind::kObject) ||
        !std::ranges::all_of(entry.parents(),
                             [&](Dot it) { return is_before(it, next); }))
      return false;
    ++next;
  }
  uint64_t last = 0;
  const auto is_valid = [&](const JsonEdit::Change& change) {
    return change.op <= JsonEdit::Change::kIncrement &&
           std::exchange(last, change.entry) < change.entry &&
           change.entry < next && change.target < edit.targets.size();
  };
  return std::ranges::all_of(edit.changes, is_valid) &&
         std::ranges::all_of(edit.superseded,
                             [&](Dot it) { return is_before(it, next); });
}

}  // namespace

DeltaLeaf JsonEdit::At(Dot first, Timestamp stamp) const {
  const auto rename = [first](Dot dot) {
    return dot.actor == kActor
               ? Dot{first.actor, first.counter + dot.counter - 1}
               : dot;
  };
  const auto rename_all = [&](absl::Span<const Dot> dots, auto& into) {
    into.clear();
    for (const Dot dot : dots) into.push_back(rename(dot));
    std::ranges::sort(into);
    into.erase(std::unique(into.begin(), into.end()), into.end());
  };
  DeltaLeaf change;
  rename_all(superseded, change.superseded);
  JsonArena arena(EntriesBytesMax(entries));
  std::vector<Dot> parents;
  for (const Leaf::Entry& one : entries.entries()) {
    if (std::ranges::binary_search(superseded, one.first)) continue;
    JsonContent content = JsonOf(one).content();
    rename_all(content.parents, parents);
    content.parents = parents;
    change.store.Append(rename(one.first), arena.Make(content, stamp));
  }
  return change;
}

std::vector<JsonStep> JsonEdit::Describe(
    absl::FunctionRef<bool(const Change&)> select) const {
  JsonTree tree(entries);
  for (const Dot dot : superseded) {
    if (dot.actor == kActor) tree.Hide(static_cast<uint32_t>(dot.counter - 1));
  }
  const auto text_of = [&tree](JsonTree::Node* node) {
    return node == nullptr ? ""
                           : ReadNode(tree, *node).value_or(JsonText()).text;
  };
  std::vector<JsonStep> steps;
  for (const Change& change : changes) {
    const auto number = static_cast<uint32_t>(change.entry - 1);
    if (tree.IsHidden(number) || !select(change)) continue;
    constexpr const char* kOps[] = {"set", "set", "insert", "move",
                                    "increment"};
    JsonStep step{kOps[change.op],
                  targets[static_cast<size_t>(change.target)].pointer, ""};
    if (change.op == Change::kIncrement) {
      step.value = absl::StrCat(change.argument);
    } else {
      AppendToPointer(step.pointer, change.op == Change::kSetMember
                                        ? std::string(tree.entry(number).name())
                                        : absl::StrCat(change.argument));
    }
    const JsonEntry& added = tree.entry(number);
    if (added.kind() == JsonKind::kScalar &&
        added.merging() == Merging::kMerges)
      step.op = "increment";  // of a missing member
    if (change.op <= Change::kInsert) {
      step.value =
          text_of(change.op == Change::kInsert ? tree.NewElement({number})
                                               : tree.NewNode({number}));
    }
    steps.push_back(std::move(step));
  }
  return steps;
}

std::string JsonEdit::ToText() const {
  std::vector<JsonStep> steps;
  for (const std::string& pointer : removed)
    steps.push_back({"remove", pointer, ""});
  const DeltaLeaf added = At({kActor, 1}, {});
  if (const auto root = ReadDocument(added.store); root.ok() && *root)
    steps.push_back({"set", "", (*root)->text});
  for (JsonStep& step : Describe([](const Change&) { return true; }))
    steps.push_back(std::move(step));
  const auto format = [](std::string* out, const JsonStep& step) {
    absl::StrAppend(out, "{\"op\":\"", step.op,
                    "\",\"path\":", QuoteJson(step.pointer),
                    step.value.empty() ? "" : ",\"value\":", step.value, "}");
  };
  return absl::StrCat("[", absl::StrJoin(steps, ",", format), "]");
}

std::string JsonEdit::Encode() const {
  std::string bytes;
  Writer out(&bytes);
  out.Byte(kCodecVersion);
  AppendJsonEntries(out, entries);
  AppendDots(out, superseded);
  out.Varint(targets.size());
  for (const Target& target : targets) {
    out.Bytes(target.pointer);
    AppendDots(out, target.lineage);
  }
  out.Varint(changes.size());
  for (const Change& change : changes) {
    out.Byte(change.op);
    out.Varint(change.entry);
    out.Varint(change.target);
    out.Varint(static_cast<uint64_t>(change.argument));
  }
  out.Varint(removed.size());
  for (const std::string& pointer : removed) out.Bytes(pointer);
  return bytes;
}

absl::StatusOr<JsonEdit> JsonEdit::Decode(absl::string_view bytes) {
  Reader in(bytes);
  in.ExpectVersion();
  JsonEdit edit;
  edit.entries = ReadJsonEntries(in, kJsonEntriesMax);
  edit.superseded = ReadDots(in);
  const auto count = [&in](size_t bytes_min) {
    const size_t found = in.Count(bytes_min);
    if (found > kJsonEntriesMax) in.Fail("too many changes");
    return found;
  };
  for (size_t left = count(2); left > 0 && in.ok(); --left)
    edit.targets.push_back({std::string(in.Bytes(bytes.size())), ReadDots(in)});
  for (size_t left = count(4); left > 0 && in.ok(); --left) {
    edit.changes.push_back({static_cast<Change::Op>(in.Byte()), in.Varint(),
                            in.Varint(), static_cast<int64_t>(in.Varint())});
  }
  for (size_t left = count(1); left > 0 && in.ok(); --left)
    edit.removed.emplace_back(in.Bytes(bytes.size()));
  if (in.ok() && !IsValid(edit)) in.Fail("invalid JSON edit");
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return edit;
}

}  // namespace dovetail::crdt
