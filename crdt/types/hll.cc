#include "crdt/types/hll.h"

#include <optional>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/siblings.h"

namespace dovetail::crdt {

std::string NameOfPart(size_t part) {
  return std::string(1, static_cast<char>('a' + part));
}

bool IsNameOfPart(absl::string_view name) {
  return name.size() == 1 &&
         static_cast<size_t>(name.front() - 'a') < kSketchParts;
}

void UniteLeaf(Sketch& sketch, const Leaf& leaf) {
  for (const auto& [dot, payload] : leaf.entries()) {
    const auto* const value = std::get_if<Value>(&payload);
    if (value == nullptr) continue;
    if (const auto part = Sketch::Decode(value->bytes)) sketch.Unite(*part);
  }
}

bool AddsToHll(const Operation& operation) {
  return operation.object.type == Type::kHll &&
         (operation.verb == Verb::kAdd ||
          (operation.verb == Verb::kWrite && !operation.observed));
}

Sketch SketchOf(const Operation& operation) {
  Sketch sketch;
  if (operation.verb == Verb::kAdd) {
    for (const std::string& element : operation.elements) sketch.Add(element);
  } else {
    sketch = *Sketch::Decode(operation.value);
  }
  if (sketch.empty()) sketch.Begin(0);  // it is there, and counts 0
  return sketch;
}

absl::Status AddToHll(DeltaBuilder& builder) {
  const Sketch brought = SketchOf(builder.operation());
  const bool sees = AddsToHll(builder.operation());
  Sketch all = brought;
  for (size_t part = 0; part < kSketchParts; ++part) {
    if (!brought.Has(part)) continue;
    const Path path = PathOfPart(part);
    DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, builder.Read(path));
    ObservedLeaf replaced =
        sees ? ObserveLeaf(Type::kHll, held) : builder.Observe(path, held);
    DOVETAIL_RETURN_IF_ERROR(CheckSiblings(Type::kHll, held, replaced.dots));
    if (sees && !DOVETAIL_MUTANT("hll: an add forgets its part")) {
      UniteLeaf(all, held);
    }
    builder.Emit(path, Leaf(builder.Mint(), Value{all.EncodePart(part)}),
                 std::move(replaced.dots));
  }
  return absl::OkStatus();
}

void CarrySketch(const Sketch& seen, const ObservedToken& token,
                 Operation& operation) {
  const Sketch brought = SketchOf(operation);
  Sketch all = brought;
  all.Unite(seen);
  operation.verb = Verb::kWrite;
  operation.elements.clear();
  operation.value.clear();
  operation.observed = ObservedToken{operation.object, Path(), {}};
  for (size_t part = 0; part < kSketchParts; ++part) {
    if (!brought.Has(part)) continue;
    operation.value += all.EncodePart(part);
    const auto listed = token.leaves.find(PathOfPart(part));
    if (listed != token.leaves.end())
      operation.observed->leaves.insert(*listed);
  }
}

}  // namespace dovetail::crdt
