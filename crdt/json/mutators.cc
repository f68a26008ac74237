#include "crdt/json/mutators.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/flatten.h"
#include "crdt/json/patch.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

absl::StatusOr<ParsedJson> ParseWritten(const Operation& write) {
  DOVETAIL_ASSIGN_OR_RETURN(ParsedJson json, ParsedJson::Parse(write.value));
  for (const std::string& pointer : write.elements)
    DOVETAIL_RETURN_IF_ERROR(MarkAtomic(json.root(), pointer));
  DOVETAIL_RETURN_IF_ERROR(CheckIsDocument(json.root()));
  return json;
}

std::vector<Dot> ReplacedRoots(const DeltaBuilder& builder, const Leaf& held) {
  std::vector<Dot> roots = builder.Observe(Path(), held).dots;
  if (const Leaf* const written = builder.Written(Path())) {
    for (const Dot root : RootsOf(*written)) roots.push_back(root);
  }
  return roots;
}

Timestamp LatestOf(const Leaf& held, const std::vector<Dot>& dots) {
  Timestamp latest;
  for (const Dot dot : dots) {
    if (const Payload* const payload = held.Find(dot))
      latest = std::max(latest, std::get<JsonEntry>(*payload).stamp());
  }
  return latest;
}

absl::Status EmitEdit(DeltaBuilder& builder, const JsonEdit& edit,
                      const Leaf& held) {
  if (edit.empty()) return absl::OkStatus();
  const Timestamp stamp = edit.entries.empty()
                              ? Timestamp()
                              : builder.Stamp(LatestOf(held, edit.superseded));
  DeltaLeaf change = edit.At(builder.Mint(edit.entries.size()), stamp);
  builder.Emit(Path(), std::move(change.store), std::move(change.superseded));
  return absl::OkStatus();
}

// For an edit that was resolved elsewhere, and may be forged.
absl::Status CheckForeignEdit(const DeltaBuilder& builder,
                              const JsonEdit& edit) {
  const Dot next = builder.next_event();
  for (const std::vector<Dot>& dots :
       {edit.superseded, MissingParents(edit.entries)}) {
    for (const Dot dot : dots) {
      if (dot.actor != next.actor || dot < next) continue;
      return absl::InvalidArgumentError(
          absl::StrCat("the edit refers to event ", ToString(dot),
                       ", which has not occurred"));
    }
  }
  for (const JsonEdit::Target& target : edit.targets) {
    if (std::ranges::none_of(target.lineage, [&builder](Dot dot) {
          return builder.HasSuperseded(Path(), dot);
        }))
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        ToString(builder.operation().object),
        ": the document has expired since it was read, or an earlier operation "
        "of the same batch has removed or replaced ",
        target.pointer.empty() ? "it" : QuoteJson(target.pointer),
        "; nothing was written"));
  }
  return absl::OkStatus();
}

// Resolves `patch`, and `more` patches without a token after it. Says in
// `changed` which of all these have an effect.
absl::StatusOr<JsonEdit> Resolve(const Operation& patch,
                                 absl::Span<const Operation> more,
                                 const Leaf& held, ContinuesIncrement continues,
                                 const SchemaRule* schema,
                                 std::vector<bool>& changed) {
  if (patch.positions.writer == 0) {
    return absl::InvalidArgumentError(
        "a patch with an operation id needs `positions`");
  }
  const Leaf* leaf = &held;
  if (patch.observed) {
    DOVETAIL_ASSIGN_OR_RETURN(leaf, EntriesOf(*patch.observed));
  }
  // A token may show a sum that its writer has continued since.
  const auto is_current = [&](Dot dot) {
    return !patch.observed && continues(dot);
  };
  JsonEditor editor(*leaf, patch.positions, is_current);
  editor.set_schema(schema);
  changed.clear();
  for (size_t i = 0; i <= more.size(); ++i) {
    const size_t before = editor.changes();
    const absl::Status run =
        RunPatch(i == 0 ? patch.value : more[i - 1].value, editor);
    if (!run.ok()) {
      return absl::Status(run.code(), absl::StrCat(ToString(patch.object), ": ",
                                                   run.message()));
    }
    changed.push_back(editor.changes() > before);
  }
  return std::move(editor).Finish();
}

// The patches that can share the builder's current pass over the document.
absl::Span<const Operation> PatchesAfter(const DeltaBuilder& builder) {
  const Operation& first = builder.operation();
  const auto can_join = [&first](const Operation& it) {
    return it.verb == Verb::kPatch && it.object == first.object &&
           !it.observed && !first.observed && Validate(it).ok();
  };
  const absl::Span<const Operation> rest = builder.following();
  return rest.first(static_cast<size_t>(
      std::ranges::find_if_not(rest, can_join) - rest.begin()));
}

}  // namespace

absl::Status WriteJson(DeltaBuilder& builder) {
  const Operation& write = builder.operation();
  DOVETAIL_ASSIGN_OR_RETURN(const ParsedJson json, ParseWritten(write));
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, builder.Read(Path()));
  std::vector<Dot> replaced = ReplacedRoots(builder, held);
  JsonFlattener flat(builder.next_event(),
                     builder.Stamp(LatestOf(held, replaced)),
                     write.value.size());
  DOVETAIL_RETURN_IF_ERROR(
      flat.AddValue(json.root(), {}, "", nullptr, builder.schema()));
  builder.Mint(flat.entries().size());
  builder.Emit(Path(), std::move(flat.entries()), std::move(replaced));
  return absl::OkStatus();
}

absl::Status DeleteJson(DeltaBuilder& builder) {
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, builder.Read(Path()));
  std::vector<Dot> removed = ReplacedRoots(builder, held);
  if (DOVETAIL_MUTANT("json: a delete supersedes every entry") &&
      !builder.operation().observed)
    removed = held.Dots();
  if (!removed.empty()) builder.Emit(Path(), Leaf(), std::move(removed));
  return RemoveExpiry(builder);
}

absl::Status PatchJson(DeltaBuilder& builder) {
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, builder.Read(Path()));
  std::vector<bool> changed;
  const auto resolve = [&](absl::Span<const Operation> more) {
    return Resolve(
        builder.operation(), more, held,
        [&](Dot dot) { return builder.Owns(dot); }, builder.schema(), changed);
  };
  const absl::Span<const Operation> more = PatchesAfter(builder);
  absl::StatusOr<JsonEdit> edit = resolve(more);
  // The limits of an edit are for each patch.
  if (absl::IsResourceExhausted(edit.status()) && !more.empty()) {
    builder.set_batch({});
    edit = resolve({});
  }
  DOVETAIL_RETURN_IF_ERROR(edit.status());
  if (changed.size() > 1) builder.TakeFollowing(changed);
  if (builder.operation().observed)
    DOVETAIL_RETURN_IF_ERROR(CheckForeignEdit(builder, *edit));
  return EmitEdit(builder, *edit, held);
}

absl::Status EditJson(DeltaBuilder& builder) {
  DOVETAIL_ASSIGN_OR_RETURN(const JsonEdit edit,
                            JsonEdit::Decode(builder.operation().value));
  DOVETAIL_RETURN_IF_ERROR(CheckForeignEdit(builder, edit));
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, builder.Read(Path()));
  return EmitEdit(builder, edit, held);
}

absl::Status ResolveOperation(Operation& patch, const Leaf& leaf,
                              ContinuesIncrement continues) {
  std::vector<bool> changed;
  DOVETAIL_ASSIGN_OR_RETURN(
      const JsonEdit edit,
      Resolve(patch, {}, leaf, continues, nullptr, changed));
  patch.verb = Verb::kEdit;
  patch.value = edit.Encode();
  patch.observed.reset();
  patch.positions = {};
  return absl::OkStatus();
}

absl::StatusOr<const Leaf*> EntriesOf(const ObservedToken& token) {
  static const Leaf* const kAbsent = new Leaf();
  if (token.object.type != Type::kJson)
    return absl::InvalidArgumentError("the token is not of a json document");
  const auto it = token.leaves.find(Path());
  if (it == token.leaves.end()) return kAbsent;
  if (it->second.entries.empty()) {
    return absl::InvalidArgumentError(
        "the token lacks the content of the document; read it again");
  }
  const auto is_reserved = [](Dot dot) {
    return dot.actor == JsonEdit::kActor;
  };
  if (std::ranges::any_of(it->second.entries.entries(), [&](const auto& entry) {
        return is_reserved(entry.first) ||
               std::ranges::any_of(JsonOf(entry).parents(), is_reserved);
      }))
    return absl::InvalidArgumentError("the token names an impossible event");
  return &it->second.entries;
}

void DropEntries(ObservedToken& token) {
  for (auto& [path, leaf] : token.leaves) leaf.entries = {};
}

size_t LongestJsonValue(const Operation& operation) {
  if (operation.verb == Verb::kWrite) {
    const absl::StatusOr<ParsedJson> json = ParseWritten(operation);
    return json.ok() ? LongestValueIn(json->root()) : 0;
  }
  if (operation.verb == Verb::kPatch)
    return OutlineOf(operation.value).value_or(PatchOutline()).longest_value;
  if (operation.verb != Verb::kEdit) return 0;
  const JsonEdit edit = JsonEdit::Decode(operation.value).value_or(JsonEdit());
  size_t longest = 0;
  for (const Leaf::Entry& entry : edit.entries.entries())
    longest = std::max(longest, LongestValueIn(JsonOf(entry)));
  return longest;
}

bool OnlyRemovesJson(const Operation& operation) {
  if (operation.verb == Verb::kPatch)
    return OutlineOf(operation.value).value_or(PatchOutline()).only_removes;
  return JsonEdit::Decode(operation.value).value_or(JsonEdit()).entries.empty();
}

bool MayCreateJson(const Operation& operation) {
  // Unless it creates the document, a patch of an absent one fails.
  if (operation.verb == Verb::kPatch) return !OnlyRemovesJson(operation);
  return HasRoot(
      JsonEdit::Decode(operation.value).value_or(JsonEdit()).entries);
}

Operation AsReadable(Operation operation) {
  if (operation.verb != Verb::kEdit) return operation;
  operation.verb = Verb::kPatch;
  operation.value =
      JsonEdit::Decode(operation.value).value_or(JsonEdit()).ToText();
  return operation;
}

}  // namespace dovetail::crdt
