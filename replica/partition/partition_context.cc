#include "replica/partition/partition_context.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/entry_rows.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

crdt::EventSet PartitionContext::Early() const {
  crdt::EventSet early = context_.superseded.dots();
  early.UnionWith(alive_);
  return early;
}

void PartitionContext::AddEvents(const crdt::DotRun& events) {
  context_.applied.InsertRun(events);
  EventsHaveCome(events);
}

void PartitionContext::AddEvents(const crdt::EventSet& events) {
  ++leaps_;
  const crdt::EventSet early = Early().Intersect(events);
  context_.applied.UnionWith(events);
  early.ForEachRun([&](const crdt::DotRun& run) {
    EventsHaveCome(run);
    return true;
  });
  if (!folds_.empty()) RemoveFolded();
}

void PartitionContext::RemoveFolded() {
  crdt::EventSet listed = context_.applied.OfClients();
  listed.UnionWith(Early().OfClients());
  const absl::StatusOr<crdt::EventSet> folded = applied().FoldedAround(listed);
  if (!folded.ok()) return;  // what stays listed is redundant, not wrong
  context_.applied.Subtract(*folded);
  Early().Intersect(*folded).ForEachRun([this](const crdt::DotRun& run) {
    EventsHaveCome(run);
    return true;
  });
  seals_changed_ = !seals_.empty();  // their row has the size of E
}

void PartitionContext::AdoptFold(const Fold& fold) {
  context_.applied.Subtract(fold.events);
  AddEvents(crdt::DotRun{fold.name.actor, fold.name.counter, 1});
  seals_changed_ = !seals_.empty();
}

void PartitionContext::EventsHaveCome(const crdt::DotRun& events) {
  if (!bytes_.shares.empty()) bytes_.shares.Release(id_, events);
  if (!alive_.empty() && alive_.IntersectsRun(events)) {
    alive_.EraseRun(events);
    alive_changed_ = true;
  }
  const crdt::Superseded& superseded = context_.superseded;
  if (superseded.empty() || !superseded.dots().IntersectsRun(events)) return;
  DOVETAIL_MARK("apply: an event some dots of which were superseded already");
  if (DOVETAIL_MUTANT("superseded: kept after its event has come")) return;
  for (const auto& [dot, row_key] : superseded.Of(events)) {
    rows_.DeleteOther(Family::kMeta, SupersededAtKey(id_, dot, row_key));
  }
  if (!superseded.anywhere().empty()) anywhere_changed_ = true;
  context_.superseded.EraseRun(events);
  DOVETAIL_CHECK(!superseded.dots().IntersectsRun(events));
  Count();
  DOVETAIL_MARK_IF("superseded: all of their events have come",
                   superseded.empty());
}

void PartitionContext::Count() {
  const crdt::Superseded& superseded = context_.superseded;
  const size_t now =
      TokenShares::MemoryOf(superseded.size(), superseded.leaf_bytes());
  bytes_.total += now - counted_;
  counted_ = now;
}

void PartitionContext::Supersede(absl::string_view row_key, crdt::Dot dot) {
  if (applied().Covers(dot) || DOVETAIL_MUTANT("superseded: not remembered") ||
      !context_.superseded.Insert(row_key, dot)) {
    return;
  }
  Count();
  if (DOVETAIL_MUTANT("superseded: not written")) return;
  rows_.PutOther(Family::kMeta, SupersededAtKey(id_, dot, row_key), "");
}

void PartitionContext::SupersedeBetween(absl::string_view begin,
                                        absl::string_view end,
                                        const crdt::Superseded& theirs) {
  if (theirs.empty()) return;
  // The range may begin or end among the entries of a leaf.
  theirs.Between(LeafKeyOf(begin), end)
      .ForEach([&](absl::string_view row_key, crdt::Dot dot) {
        const std::string place = crdt::IsClient(dot.actor)
                                      ? EntryKey(row_key, dot)
                                      : std::string(row_key);
        if (place >= begin && (end.empty() || place < end))
          Supersede(row_key, dot);
      });
}

void PartitionContext::SupersedeAnywhere(const crdt::EventSet& dots) {
  const crdt::EventSet more =
      applied().Missing(dots).Minus(context_.superseded.anywhere());
  if (more.empty()) return;
  context_.superseded.InsertAnywhere(more);
  anywhere_changed_ = true;
}

void PartitionContext::KnowLive(absl::string_view row_key, crdt::Dot dot) {
  if (MayShow(row_key, dot)) return;
  DOVETAIL_MARK("ranges: a value whose event is still to come");
  alive_.Insert(dot);
  alive_changed_ = true;
}

void PartitionContext::AddSeals(const crdt::EventSet& seals) {
  seals_.UnionWith(seals);
  seals_changed_ = true;
}

void PartitionContext::Flush() {
  const auto write = [&](std::string key, const crdt::EventSet& dots) {
    if (dots.empty()) {
      rows_.DeleteOther(Family::kMeta, std::move(key));
    } else {
      rows_.PutOther(Family::kMeta, std::move(key), dots.Encode());
    }
  };
  if (std::exchange(anywhere_changed_, false)) {
    write(SupersededKey(id_), context_.superseded.anywhere());
  }
  if (std::exchange(alive_changed_, false)) write(AliveKey(id_), alive_);
  if (!std::exchange(seals_changed_, false)) return;
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(context_.applied.dot_count());
  seals_.AppendTo(out);
  rows_.PutOther(Family::kMeta, SealsKey(id_), std::move(value));
}

void PartitionContext::Forget() {
  ++leaps_;
  context_ = {};
  bytes_.shares.ReleaseAll(id_);
  folds_.Forget();
  Count();
  alive_ = seals_ = {};
  alive_changed_ = anywhere_changed_ = seals_changed_ = false;
}

void PartitionContext::DeletePieces() {
  folds_.Drop();
  rows_.DeleteOther(Family::kMeta, SupersededKey(id_));
  rows_.DeleteOther(Family::kMeta, AliveKey(id_));
  if (!seals_.empty()) rows_.DeleteOther(Family::kMeta, SealsKey(id_));
}

absl::Status PartitionContext::LoadSeals(Storage& storage) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> value,
                            storage.Get(Family::kMeta, SealsKey(id_)));
  if (!value) return absl::OkStatus();
  crdt::Reader in(*value);
  in.ExpectVersion();
  const uint64_t events = in.Varint();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet seals, crdt::EventSet::ReadFrom(in));
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  // An earlier release that gives the partition up leaves this row behind.
  if (events <= context_.applied.dot_count()) seals_ = std::move(seals);
  return absl::OkStatus();
}

absl::Status PartitionContext::Load(Storage& storage) {
  DOVETAIL_RETURN_IF_ERROR(LoadSeals(storage));
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> anywhere,
                            storage.Get(Family::kMeta, SupersededKey(id_)));
  if (anywhere) {
    // A release before this one did not say at which leaf.
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet dots,
                              crdt::EventSet::Decode(*anywhere));
    context_.superseded.InsertAnywhere(dots);
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> alive,
                            storage.Get(Family::kMeta, AliveKey(id_)));
  if (alive) {
    DOVETAIL_ASSIGN_OR_RETURN(alive_, crdt::EventSet::Decode(*alive));
  }
  absl::Status damage;
  const std::string prefix = SupersededAtPrefix(id_);
  DOVETAIL_RETURN_IF_ERROR(
      storage.Scan(Family::kMeta, prefix, RangeEnd(prefix),
                   [&](absl::string_view key, absl::string_view) {
                     const auto parsed = ParseSupersededAtKey(key);
                     damage = parsed.status();
                     if (!damage.ok()) return false;
                     context_.superseded.Insert(parsed->row_key, parsed->dot);
                     return true;
                   }));
  Count();
  DOVETAIL_RETURN_IF_ERROR(damage);
  if (!Early().Intersect(context_.applied).empty()) {
    return absl::DataLossError(absl::StrCat("the causal context of partition ",
                                            Index(id_), " is inconsistent"));
  }
  DOVETAIL_MARK_IF("load: dots known before their events",
                   !context_.superseded.empty());
  return absl::OkStatus();
}

}  // namespace dovetail::replica
