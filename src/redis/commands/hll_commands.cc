#include "src/redis/commands/hll_commands.h"

#include <optional>
#include <string>

#include "crdt/check.h"
#include "crdt/types/hll.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

using crdt::Sketch;

// What it takes to unite a part, however few its bytes are.
constexpr size_t kPartWorkBytes = 1 << 10;

absl::StatusOr<Object> FindHll(Call& call, const std::string& key) {
  absl::StatusOr<Object> hll = call.Find(key, crdt::Type::kHll);
  if (!IsRefusal(hll.status())) return hll;
  DOVETAIL_ASSIGN_OR_RETURN(const Object string,
                            call.Look(key, crdt::Type::kString));
  if (string.size == 0) return hll;
  return Refusal("WRONGTYPE Key is not a valid HyperLogLog string value.");
}

// Of those parts alone that `like` has. They are asked for one by one: a scan
// would pass over the rows of an hll that was deleted.
absl::StatusOr<Sketch> ReadParts(Call& call, const Object& hll,
                                 const Sketch* like) {
  Sketch sketch;
  for (size_t part = 0; hll.size > 0 && part < crdt::kSketchParts; ++part) {
    if (like != nullptr && !like->Has(part)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf leaf,
        call.objects().Get(hll.id, crdt::PathOfPart(part)));
    DOVETAIL_RETURN_IF_ERROR(
        call.objects().AddWork(leaf.size() * kPartWorkBytes));
    crdt::UniteLeaf(sketch, leaf);
  }
  return sketch;
}

// Of the keys in the words from `first` on.
absl::StatusOr<Sketch> UnionOfKeys(Call& call, size_t first) {
  Sketch all;
  for (size_t i = first; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const Object hll, FindHll(call, call[i]));
    DOVETAIL_ASSIGN_OR_RETURN(const Sketch one, ReadSketch(call, hll));
    all.Unite(one);
  }
  return all;
}

// Whether it has changed. Most additions to a large one change nothing, and
// write nothing.
absl::StatusOr<bool> Raise(Call& call, const Sketch& brought) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object hll, FindHll(call, call[1]));
  DOVETAIL_ASSIGN_OR_RETURN(const Sketch there, ReadParts(call, hll, &brought));
  const Sketch news = brought.Beyond(there);
  if (news.empty() && hll.size > 0) return false;
  call.Do(hll.id, crdt::Verb::kWrite).value = news.Encode();
  return true;
}

Answer PfAdd(Call& call) {
  Sketch brought;
  for (size_t i = 2; i < call.size(); ++i) brought.Add(call[i]);
  DOVETAIL_ASSIGN_OR_RETURN(const bool changed, Raise(call, brought));
  return Count(changed ? 1 : 0);
}

Answer PfCount(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Sketch all, UnionOfKeys(call, 1));
  return call[0] == kReadSketch ? ArrayOf({all.Encode()})
                                : Integer(all.Count());
}

Answer PfMerge(Call& call) {
  // Of two keys of a wrong type the first gives the error.
  DOVETAIL_RETURN_IF_ERROR(FindHll(call, call[1]).status());
  DOVETAIL_ASSIGN_OR_RETURN(const Sketch all, UnionOfKeys(call, 2));
  DOVETAIL_RETURN_IF_ERROR(Raise(call, all).status());
  return kOk;
}

Answer UniteSketch(Call& call) {
  const std::optional<Sketch> brought = Sketch::Decode(call[2]);
  if (!brought) return SyntaxError();
  DOVETAIL_RETURN_IF_ERROR(Raise(call, *brought).status());
  return kOk;
}

constexpr CommandRow kHllRows[] = {
    {"pfadd", -2, Effect::kWrites, PfAdd},
    {"pfcount", -2, Effect::kReads, PfCount, {1, -1, 1}},
    {"pfmerge", -2, Effect::kWrites, PfMerge, {1, -1, 1}},
    {kReadSketch, -2, Effect::kReads, PfCount, {1, -1, 1}},
    {kUniteSketch, 3, Effect::kWrites, UniteSketch},
};

}  // namespace

absl::StatusOr<Sketch> ReadSketch(Call& call, const Object& hll) {
  return ReadParts(call, hll, nullptr);
}

absl::Span<const CommandRow> HllCommands() { return kHllRows; }

}  // namespace dovetail::redis
