#include "replica/partition/range_progress.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/entry_rows.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr uint8_t kActive = 1;
constexpr uint8_t kBegun = 2;
constexpr uint8_t kFilling = 4;
constexpr uint8_t kMending = 8;
// What was superseded is told leaf by leaf.
constexpr uint8_t kByLeaf = 16;

// Adds what `some` says is superseded, and `other` knows at the same leaves.
void AddCommon(FoldTable& table, const crdt::Superseded& some,
               const FoldedContext& other, crdt::Superseded& common) {
  const Coverage applied = other.applied(table);
  some.ForEach([&](absl::string_view leaf, crdt::Dot dot) {
    if (other.superseded().Contains(leaf, dot) || applied.Covers(dot))
      common.Insert(leaf, dot);
  });
  common.InsertAnywhere(applied.Covered(some.anywhere()));
  common.InsertAnywhere(
      some.anywhere().Intersect(other.superseded().anywhere()));
}

}  // namespace

std::string RangeProgress::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  const bool by_leaf = common.compact().superseded.size() > 0;
  out.Byte(crdt::kCodecVersion);
  out.Byte(static_cast<uint8_t>(
      (active ? kActive : 0) | (begun ? kBegun : 0) | (filling ? kFilling : 0) |
      (mending ? kMending : 0) | (by_leaf ? kByLeaf : 0)));
  common.compact().applied.AppendTo(out);
  if (by_leaf) {
    common.compact().superseded.AppendTo(out);
  } else {
    common.compact().superseded.anywhere().AppendTo(out);
  }
  ahead.AppendTo(out);
  done.AppendTo(out);
  lost.AppendTo(out);
  return bytes;
}

absl::StatusOr<RangeProgress> RangeProgress::Decode(absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  RangeProgress progress;
  const uint8_t flags = in.Byte();
  if (flags > (kActive | kBegun | kFilling | kMending | kByLeaf)) {
    in.Fail("unknown flags");
  }
  progress.active = (flags & kActive) != 0;
  progress.begun = (flags & kBegun) != 0;
  progress.filling = (flags & kFilling) != 0;
  progress.mending = (flags & kMending) != 0;
  crdt::Context context;
  DOVETAIL_ASSIGN_OR_RETURN(context.applied, crdt::EventSet::ReadFrom(in));
  if ((flags & kByLeaf) != 0) {
    DOVETAIL_ASSIGN_OR_RETURN(context.superseded,
                              crdt::Superseded::ReadFrom(in, kRowKeyBytesMax));
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet anywhere,
                              crdt::EventSet::ReadFrom(in));
    context.superseded.InsertAnywhere(anywhere);
  }
  progress.common = FoldedContext(std::move(context));
  DOVETAIL_ASSIGN_OR_RETURN(progress.ahead, crdt::EventSet::ReadFrom(in));
  progress.done = KeyRanges::ReadFrom(in);
  progress.lost = KeyRanges::ReadFrom(in);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return progress;
}

absl::Status RangeProgress::Read(FoldTable& table, const FoldedContext& theirs,
                                 const crdt::EventSet& theirs_ahead) {
  const Coverage there = theirs.applied(table);
  if (!begun || DOVETAIL_MUTANT("ranges: claims all of its last source")) {
    begun = true;
    common = theirs;
  } else if (!there.Covers(common.compact().applied)) {
    // A source never has less than before, unless it is another one, or was set
    // back: then only what all of them had can be claimed.
    DOVETAIL_MARK("ranges: goes on with a source that has less");
    crdt::Context both;
    DOVETAIL_ASSIGN_OR_RETURN(both.applied,
                              there.Intersect(common.compact().applied));
    if (!DOVETAIL_MUTANT(
            "ranges: of two sources only the events are compared")) {
      AddCommon(table, common.superseded(), theirs, both.superseded);
      AddCommon(table, theirs.superseded(), common, both.superseded);
    }
    both.superseded.Subtract(both.applied);
    common = FoldedContext(std::move(both));
  }
  // What has been folded since would pile up in a long transfer.
  if (!table.empty()) ahead = there.Missing(ahead);
  ahead.UnionWith(there.compact());
  ahead.UnionWith(theirs_ahead);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<crdt::Dot>> RangeProgress::Covered(
    FoldTable& table, absl::string_view key, const crdt::Leaf& written) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto known, common.At(table, key, written));
  std::vector<crdt::Dot> dots;
  for (const crdt::Leaf::Entry& entry : written.entries()) {
    if (known.Contains(entry.first) && done.Contains(PlaceOf(key, entry)))
      dots.push_back(entry.first);
  }
  return dots;
}

}  // namespace dovetail::replica
