#include "replica/edge/mirror.h"

#include <algorithm>
#include <bit>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/condition.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "crdt/limits.h"
#include "crdt/siblings.h"
#include "replica/causality/edge_events.h"
#include "replica/edge/lifetimes.h"
#include "replica/edge/list_push.h"
#include "replica/edge/observe.h"
#include "replica/edge/overlay.h"
#include "replica/edge/resend.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/partition/persisted.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

constexpr char kPartitionsKey[] = "eq";
constexpr uint32_t kListedMax = 10'000;
constexpr uint32_t kExpiredPerStep = 1000;
constexpr size_t kSweptPerStep = 100;

// A program can put together a token that no node would take.
absl::Status CheckGivenToken(const crdt::ObservedToken& token) {
  for (const auto& [path, leaf] : token.leaves) {
    if (!path.HasPrefix(token.scope)) {
      return absl::InvalidArgumentError(
          "the token lists an element outside the path that was read");
    }
  }
  return crdt::ObservedToken::Decode(token.Encode()).status();
}

absl::StatusOr<Observed> ObserveWithNevers(ObjectRows& rows,
                                           const LocalWrite& write) {
  std::vector<crdt::Operation> all = crdt::NeverAfterPersists(write.operations);
  if (all.empty()) return Observe(rows, write.operations, write.removed_until);
  all.insert(all.begin(), write.operations.begin(), write.operations.end());
  return Observe(rows, all, write.removed_until);
}

// A write that extends or resets a counter's entry carries what that was.
const crdt::Tally* TallyBefore(const PendingWrite& write,
                               const crdt::DeltaLeaf& leaf, crdt::Dot entry) {
  for (const crdt::Operation& one : write.operations) {
    if (one.object != leaf.object || !one.observed) continue;
    const auto seen = one.observed->leaves.find(leaf.path);
    if (seen == one.observed->leaves.end()) continue;
    const crdt::ObservedLeaf& it = seen->second;
    const auto at = static_cast<size_t>(
        std::ranges::lower_bound(it.dots, entry) - it.dots.begin());
    if (at < it.tallies.size() && it.dots[at] == entry) return &it.tallies[at];
  }
  return nullptr;
}

using DocumentOrphans = std::pair<crdt::ObjectId, std::vector<crdt::Dot>>;

// A write that corrects a refused one is sent before it. What it has put under
// the containers of that write would wait for them forever.
crdt::Operation RemovalOfOrphans(const crdt::ObjectId& document,
                                 std::vector<crdt::Dot> orphans) {
  crdt::Operation removal;
  removal.object = document;
  removal.verb = crdt::Verb::kEdit;
  removal.value = crdt::JsonEdit{{}, std::move(orphans), {}, {}}.Encode();
  return removal;
}

absl::Status TakeOutOfRows(const PendingWrite& write, MirrorRows& rows,
                           std::vector<DocumentOrphans>& found) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(write));
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const auto take_out = [&](crdt::Leaf& held) {
      for (const auto& [dot, payload] : leaf.store.entries()) {
        if (!held.Contains(dot)) continue;
        if (const crdt::Tally* before = TallyBefore(write, leaf, dot)) {
          held.Set(dot, *before);
        } else {
          held.Erase(dot);
        }
      }
      if (!crdt::IsDocument(leaf)) return absl::OkStatus();
      if (auto orphans = crdt::DropUnreachable(held); !orphans.empty())
        found.emplace_back(leaf.object, std::move(orphans));
      // Until the replaced values are back, the rest would be a fragment.
      if (!leaf.superseded.empty()) crdt::OmitRoots(held);
      return absl::OkStatus();
    };
    DOVETAIL_RETURN_IF_ERROR(rows.Update(
        leaf.object, leaf.path, crdt::Scope::Of(delta.events, leaf), take_out));
  }
  return absl::OkStatus();
}

// Such a write has been accepted, and may have moved a stored value there.
absl::Status KeepAsLostEdits(const std::vector<DocumentOrphans>& found,
                             uint64_t from, PendingLog& log,
                             LostEditLog& lost) {
  absl::Status kept;
  DOVETAIL_RETURN_IF_ERROR(log.ScanSaved(from, [&](LoggedWrite&& saved) {
    for (const auto& [document, orphans] : found)
      kept.Update(lost.AddOrphans(saved, document, orphans));
    return kept.ok();
  }));
  return kept;
}

}  // namespace

bool IsPartitionCount(uint32_t count) {
  return std::has_single_bit(count) && count <= 1 << 16;
}

Mirror::Mirror(Storage& storage, MirrorOptions options)
    : storage_(storage),
      options_(std::move(options)),
      rows_(storage, options_.cache_bytes, options_.narrow_entries_max),
      subscriptions_(storage, rows_.turn()),
      pending_(storage, options_.pending_bytes_max,
               [this](const auto& safe) { return InsistOn(safe); }) {
  DOVETAIL_CHECK(IsPartitionCount(options_.partitions_guess));
}

absl::Status Mirror::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> learnt,
                            storage_.Get(Family::kMeta, kPartitionsKey));
  if (learnt && !(absl::SimpleAtoi(*learnt, &partitions_) &&
                  IsPartitionCount(partitions_))) {
    return absl::DataLossError("the stored partition count is corrupt");
  }
  DOVETAIL_ASSIGN_OR_RETURN(cluster_, KnownCluster::Load(storage_));
  DOVETAIL_RETURN_IF_ERROR(schemas_.Open());
  DOVETAIL_RETURN_IF_ERROR(indexes_.Open());
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.Open());
  pending_.set_saves(!subscriptions_.all().empty());
  DOVETAIL_RETURN_IF_ERROR(pending_.Open());
  DOVETAIL_RETURN_IF_ERROR(lost_edits_.Open());
  if (DOVETAIL_MUTANT("edge: keeps its actor")) return GoOnAsLastWriter();
  return absl::OkStatus();
}

absl::Status Mirror::GoOnAsLastWriter() {
  if (partitions_ == 0) return absl::OkStatus();
  const auto note = [this](LoggedWrite&& logged) {
    const crdt::Delta delta = DeltaOf(logged.write).value();
    if (delta.events.first >> kGuessedRangeBits != 0) return true;
    writer_ = {delta.events.actor, logged.write.secret};
    uint64_t& next = NumberingOf(*PartitionOfAll(logged.write.operations)).next;
    next = std::max(next, delta.events.last() + 1);
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(pending_.ScanSaved(0, note));
  return pending_.Scan(0, note);
}

absl::Status Mirror::Subscribe(const Subscription& subscription) {
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.Add(subscription, partitions_));
  pending_.set_saves(true);
  return absl::OkStatus();
}

absl::Status Mirror::Unsubscribe(const Subscription& subscription) {
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.Remove(subscription));
  pending_.set_saves(!subscriptions_.all().empty());
  return absl::OkStatus();
}

absl::Status Mirror::LearnPartitions(uint32_t partitions) {
  if (!IsPartitionCount(partitions)) {
    return absl::FailedPreconditionError(
        absl::StrCat("it reports ", partitions,
                     " partitions, which is not a valid partition count"));
  }
  if (partitions == partitions_) return absl::OkStatus();
  if (partitions_ != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("it belongs to another cluster: it has ", partitions,
                     " partitions, but this edge's cluster has ", partitions_));
  }
  WriteBatch batch;
  batch.set_space_use(SpaceUse::kRemoval);  // no download begins without it
  batch.Put(Family::kMeta, kPartitionsKey, absl::StrCat(partitions));
  absl::Status kept = storage_.Commit(batch, CommitMode::kWritten);
  // On a full disk it goes on guessing: sending is what makes room.
  if (absl::IsResourceExhausted(kept)) return absl::OkStatus();
  if (!kept.ok()) return kept;
  partitions_ = partitions;
  const absl::Status ended = EndWriter();  // its numbers go by the guess
  return absl::IsResourceExhausted(ended) ? absl::OkStatus() : ended;
}

absl::Status Mirror::InsistOn(const std::vector<LoggedWrite>& safe) {
  if (partitions_ == 0 ||
      DOVETAIL_MUTANT("edge: forgets what was never shown")) {
    return absl::OkStatus();
  }
  std::map<PartitionId, crdt::EventSet> events;
  for (const LoggedWrite& logged : safe) {
    if (logged.write.state == PendingWrite::State::kLastWord) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(logged.write));
    const auto& [bucket, key, type] = delta.leaves.front().object;
    events[PartitionOf(bucket, key, partitions_)].InsertRun(delta.events);
  }
  return subscriptions_.Raise(events);
}

absl::Status Mirror::EndWriter() {
  const std::optional<EdgeWriter> writer = std::exchange(writer_, std::nullopt);
  if (!writer) return absl::OkStatus();
  for (const std::unique_ptr<Numbering>& numbering : numberings_) {
    if (numbering == nullptr || !numbering->last_word.IsDue()) continue;
    const crdt::LastWord& word = numbering->last_word;
    DOVETAIL_RETURN_IF_ERROR(
        pending_.CommitWith({PendingWrite::State::kLastWord,
                             {},
                             writer->secret,
                             {word.id(), {}},
                             {word.operation()}},
                            rows_.turn(), CommitMode::kWritten));
  }
  return absl::OkStatus();
}

Mirror::Numbering& Mirror::NumberingOf(PartitionId partition) {
  if (!writer_) {
    writer_ = options_.draw_writer();
    numberings_.clear();
  }
  const size_t index = Index(partition);
  if (index >= numberings_.size()) numberings_.resize(index + 1);
  std::unique_ptr<Numbering>& numbering = numberings_[index];
  if (numbering == nullptr) {
    const uint64_t range =
        partitions_ == 0 ? uint64_t{index} << kGuessedRangeBits : 0;
    numbering = std::make_unique<Numbering>(Numbering{range + 1});
  }
  return *numbering;
}

absl::StatusOr<PartitionId> Mirror::PartitionOfAll(
    const std::vector<crdt::Operation>& operations) const {
  if (operations.empty()) {
    return absl::InvalidArgumentError("the write has no operations");
  }
  if (operations.size() > crdt::kOperationsPerBatchMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the atomic batch has ", operations.size(),
                     " operations; the limit is ", crdt::kOperationsPerBatchMax,
                     " (kOperationsPerBatchMax)"));
  }
  const crdt::ObjectId& first = operations.front().object;
  const Hash128 hash = HashKey(first.bucket, first.key);
  for (const crdt::Operation& operation : operations) {
    DOVETAIL_RETURN_IF_ERROR(crdt::Validate(operation));
    if (operation.observed) {
      DOVETAIL_RETURN_IF_ERROR(CheckGivenToken(*operation.observed));
    }
    if (operation.object == first) continue;
    const Hash128 its = HashKey(operation.object.bucket, operation.object.key);
    if (partitions_ == 0 ? its != hash
                         : PartitionOfHash(its, partitions_) !=
                               PartitionOfHash(hash, partitions_)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "an atomic batch must stay within one partition: give ",
          crdt::ToString(first), " and ", crdt::ToString(operation.object),
          " the same bucket and {tag}"));
    }
  }
  return PartitionOfHash(
      hash, partitions_ == 0 ? options_.partitions_guess : partitions_);
}

absl::Status Mirror::Step(LocalWrite& write, uint64_t wall_ms) {
  if (crdt::HasConditions(write.operations)) {
    return absl::InvalidArgumentError(
        "an edge cannot check conditions, which need a majority of the "
        "replicas; nothing was written. Use a client for this batch");
  }
  rows_.turn().Mark();
  absl::Status status = TryStep(write, wall_ms);
  const bool in_parts =
      status.ok() && !write.done && crdt::ParseEntryPath(write.removed_until);
  write.resetting = in_parts ? resetting_ : nullptr;
  if (status.ok()) return status;
  rows_.turn().RollBack();
  if (write.reply.deltas == 0) return status;
  return MarkMaybe(absl::Status(
      status.code(),
      absl::StrCat(status.message(), "; the removal was partially applied")));
}

absl::Status Mirror::TryStep(LocalWrite& write, uint64_t wall_ms) {
  DOVETAIL_ASSIGN_OR_RETURN(const PartitionId partition,
                            PartitionOfAll(write.operations));
  for (crdt::Operation& one : write.operations) {
    crdt::MakeAbsolute(one, wall_ms);
  }
  DOVETAIL_ASSIGN_OR_RETURN(const bool dropped, DropExpired(write, wall_ms));
  if (dropped) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(
      PositionPushes(rows_.objects(), wall_ms, write.operations));
  DOVETAIL_ASSIGN_OR_RETURN(Observed observed,
                            ObserveWithNevers(rows_.objects(), write));

  Numbering& numbering = NumberingOf(partition);
  PendingWrite made;
  made.secret = writer_->secret;
  // No hybrid clock: tokens order the writes of a device, and a clock that was
  // once years ahead would stay there.
  made.id = {{writer_->actor, numbering.next}, {wall_ms, 0}};
  made.operations = std::move(observed.operations);
  OwnEntries own(storage_, writer_->actor);
  DOVETAIL_RETURN_IF_ERROR(
      crdt::CheckStringAdditions(rows_.objects(), write.operations, made.id));
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::SessionDelta built,
      Build(made, write.applies_default_ttl, own, numbering.increments));
  std::vector<bool> not_observed(write.operations.size(), true);
  for (size_t i = 0; i < built.not_observed.size(); ++i) {
    if (!built.not_observed[i] && observed.origins[i] < not_observed.size())
      not_observed[observed.origins[i]] = false;
  }
  DOVETAIL_RETURN_IF_ERROR(
      IgnoreRemovalsOfNever(rows_.objects(), write.operations, not_observed));
  if (!built.delta && write.reply.deltas == 0)
    DOVETAIL_RETURN_IF_ERROR(CheckNothingToRemove(write.operations));
  write.done = !observed.more_after;
  const bool synced = write.done && write.durability == Durability::kFsync;
  if (built.delta) {
    DOVETAIL_RETURN_IF_ERROR(Apply(*built.delta, own));
    DOVETAIL_RETURN_IF_ERROR(FinishLifetimes(rows_.objects(), made));
    if (pending_.saves()) {
      DOVETAIL_RETURN_IF_ERROR(RecordExpiringValues(rows_.objects(), made));
    }
    absl::Status committed = pending_.CommitWith(
        made, rows_.turn(),
        synced ? CommitMode::kSynced : CommitMode::kWritten);
    if (absl::IsResourceExhausted(committed)) return committed;
    if (!committed.ok()) {
      writer_.reset();  // the batch may turn up at a restart, with its numbers
      return MarkMaybe(std::move(committed));
    }
    numbering.next += built.delta->events.count;
    numbering.last_word.Note(*built.delta);
    numbering.increments.Note(*built.delta);
    ++write.reply.deltas;
  } else if (synced) {
    // That it is gone already may not be on disk yet.
    DOVETAIL_RETURN_IF_ERROR(storage_.Sync());
  }
  write.removed_until = observed.more_after.value_or(crdt::Path());
  write.reply.receipt.durability = write.durability;
  if (!built.edits.empty()) write.reply.first_edit = built.edits.front();
  write.reply.not_observed.resize(write.operations.size(), true);
  for (size_t i = 0; i < not_observed.size(); ++i) {
    if (!not_observed[i]) write.reply.not_observed[i] = false;
  }
  return absl::OkStatus();
}

absl::StatusOr<crdt::SessionDelta> Mirror::Build(
    PendingWrite& made, bool applies_default_ttl, OwnEntries& own,
    const crdt::OwnIncrements& increments) {
  for (crdt::Operation& one : made.operations) {
    if (AddsToCounter(one)) {
      DOVETAIL_RETURN_IF_ERROR(own.Carry(one, rows_.objects()));
    }
  }
  const bool is_purge = IsPurge(made.operations);
  DOVETAIL_RETURN_IF_ERROR(QualifyPatchError(
      made.operations, crdt::ResolvePatches(made.operations, made.id,
                                            rows_.objects(), increments)));
  if (is_purge) {
    DOVETAIL_RETURN_IF_ERROR(
        schemas_.Spare(made.operations[0], rows_.objects()));
  }
  const auto build = [&made] {
    return crdt::BuildSessionDelta(
        made.operations, made.id,
        [&](crdt::Timestamp) { return made.id.stamp; }, crdt::Effort::kLimited);
  };
  DOVETAIL_ASSIGN_OR_RETURN(crdt::SessionDelta built, build());
  const DefaultTtls none;
  const DefaultTtls& ttls = applies_default_ttl ? cluster_.default_ttls : none;
  DOVETAIL_ASSIGN_OR_RETURN(
      const bool appended,
      BeginLifetimes(rows_.objects(), ttls, built.not_observed, made));
  if (!appended) return built;
  DOVETAIL_ASSIGN_OR_RETURN(crdt::SessionDelta all, build());
  built.delta = std::move(all.delta);
  return built;
}

absl::Status Mirror::Apply(const crdt::Delta& delta, OwnEntries& own) {
  DOVETAIL_RETURN_IF_ERROR(schemas_.Check(delta, rows_.objects()));
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const crdt::Type type =
        crdt::LeafTypeOf(leaf.object.type, leaf.path.bytes());
    if (crdt::HasTallies(type)) {
      DOVETAIL_RETURN_IF_ERROR(own.Note(delta.events, leaf, rows_.turn()));
    }
    const auto join = [&](crdt::Leaf& held) -> absl::Status {
      if (crdt::AddsSibling(type, leaf)) {
        DOVETAIL_RETURN_IF_ERROR(
            crdt::CheckSiblings(type, held, leaf.superseded));
      }
      DOVETAIL_RETURN_IF_ERROR(crdt::CheckLeafRoom(held, leaf));
      DOVETAIL_RETURN_IF_ERROR(crdt::CheckRemovesAllSiblings(held, leaf));
      if (!crdt::IsDocument(leaf)) return JoinOwn(delta.events, leaf, held);
      DOVETAIL_RETURN_IF_ERROR(CheckTargets(delta.events, leaf, held));
      DOVETAIL_RETURN_IF_ERROR(JoinOwn(delta.events, leaf, held));
      crdt::DropUnreachable(held);
      return absl::OkStatus();
    };
    DOVETAIL_RETURN_IF_ERROR(rows_.Update(
        leaf.object, leaf.path,
        crdt::HasTallies(type) ? crdt::Scope::Of(delta.events, leaf)
                               : crdt::Scope{true, {}},
        join));
  }
  return absl::OkStatus();
}

absl::Status Mirror::QualifyPatchError(
    const std::vector<crdt::Operation>& operations, absl::Status error) const {
  if (!absl::IsFailedPrecondition(error)) return error;
  // Those before the one that has failed are edits now.
  const auto patch =
      std::ranges::find(operations, crdt::Verb::kPatch, &crdt::Operation::verb);
  if (patch == operations.end() || patch->observed ||
      subscriptions_.HeldOf(patch->object) == Held::kWhole)
    return error;
  return absl::UnavailableError(absl::StrCat(
      error.message(),
      " on this edge, which has not downloaded it; subscribe to it and sync"));
}

absl::Status Mirror::CheckNothingToRemove(
    const std::vector<crdt::Operation>& operations) const {
  for (const crdt::Operation& one : operations) {
    const Held held = subscriptions_.HeldOf(one.object);
    // A patch has found its document, or it would have failed.
    if (one.observed || !IsRemoval(one) || crdt::IsPatchOrEdit(one.verb) ||
        held == Held::kWhole ||
        DOVETAIL_MUTANT("edge: removes nothing of what it has not downloaded"))
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        crdt::ToString(one.object),
        ": this edge has not downloaded it, so it cannot tell what to remove; "
        "nothing was written. ",
        held == Held::kNotHeld ? "Subscribe to it and sync" : "Sync first"));
  }
  return absl::OkStatus();
}

absl::Status Mirror::CheckTargets(const crdt::DotRun& events,
                                  const crdt::DeltaLeaf& edit,
                                  const crdt::Leaf& held) const {
  const auto& [bucket, key, type] = edit.object;
  if (subscriptions_.HeldOf(edit.object) != Held::kWhole ||
      crdt::HasOmittedRoot(held))
    return absl::OkStatus();
  const FollowCursor& cursor =
      subscriptions_.CursorOf(PartitionOf(bucket, key, partitions_));
  const auto has_arrived = [&](crdt::Dot dot) {
    return !cursor.compares && !events.Contains(dot) &&
           (dot.actor == events.actor ||
            (cursor.shown.Contains(dot) && !cursor.unseen.Contains(dot)));
  };
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<crdt::Dot> lost,
                            crdt::FindLostEntries(held, edit, has_arrived));
  return lost.empty() ? absl::OkStatus()
                      : crdt::LostEditError(edit.object, held);
}

// No delete is sent for these rows: the clock of a device may be wrong, and
// nodes remove what has really expired.
absl::StatusOr<bool> Mirror::DropExpired(LocalWrite& write, uint64_t wall_ms) {
  for (const crdt::Operation& one : write.operations) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring expiring,
                              rows_.objects().ExpiryOf(one.object));
    if (!expiring.HasExpired(wall_ms)) continue;
    const auto& [bucket, key, type] = one.object;
    // A later `expire` has to observe the "never" of an emptied object, unless
    // a default takes its place.
    if (expiring.is_abandoned() &&
        !(write.applies_default_ttl && cluster_.default_ttls.contains(bucket)))
      continue;
    if (partitions_ != 0 && subscriptions_.keys().Has(bucket, key) &&
        !DOVETAIL_MUTANT("edge: what it drops as expired is not read anew")) {
      DOVETAIL_RETURN_IF_ERROR(
          subscriptions_.ReadAnew(PartitionOf(bucket, key, partitions_)));
      rows_.turn().Mark();
    }
    DOVETAIL_RETURN_IF_ERROR(
        DropPart(one.object, write.expired_until[one.object]));
    return true;
  }
  return false;
}

absl::StatusOr<bool> Mirror::SweepExpired(uint64_t wall_ms) {
  const KeyRange range = ExpiryRange(PartitionId{0}, wall_ms);
  // Also after the clock was set back.
  if (swept_until_.empty() || swept_until_ > range.end)
    swept_until_ = range.begin;
  std::vector<std::string> keys;
  DOVETAIL_RETURN_IF_ERROR(
      storage_.Scan(Family::kMeta, swept_until_, range.end,
                    [&](absl::string_view key, absl::string_view) {
                      keys.emplace_back(key);
                      return keys.size() < kSweptPerStep;
                    }));
  for (const std::string& key : keys) {
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedExpiryKey due, ParseExpiryKey(key));
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring expiring,
                              rows_.objects().ExpiryOf(due.object));
    if (!expiring.is_abandoned() &&
        !subscriptions_.keys().Has(due.object.bucket, due.object.key)) {
      rows_.turn().Mark();
      if (absl::Status dropped = DropPart(due.object, swept_leaves_);
          !dropped.ok()) {
        rows_.turn().RollBack();
        return dropped;
      }
      DOVETAIL_ASSIGN_OR_RETURN(const bool more,
                                rows_.objects().Exists(due.object));
      if (more) return true;
    }
    swept_leaves_ = {};
    swept_until_ = key + '\0';
  }
  return keys.size() == kSweptPerStep;
}

absl::Status Mirror::DropPart(const crdt::ObjectId& object, crdt::Path& after) {
  const auto clear = [](crdt::Leaf& leaf) {
    leaf = crdt::Leaf();
    return absl::OkStatus();
  };
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring before,
                            rows_.objects().ExpiryOf(object));
  // Only its "never" ends. The next write has to see the tombstones.
  if (before.is_abandoned()) {
    return rows_.Update(object, crdt::Path::OfExpiry(), crdt::Scope::All(),
                        clear);
  }
  std::vector<crdt::Path> paths;
  crdt::Path end;
  size_t dots = 0;
  bool ends_within = false;
  DOVETAIL_RETURN_IF_ERROR(ForEachLeafPart(
      rows_.objects(), object, after, {}, WideLeaves::kEntries,
      [&](const LeafPart& part) {
        if (part.path.IsExpiry()) return true;
        const bool same = !paths.empty() && paths.back() == part.path;
        if (dots >= crdt::kDotsPerClearDelta) {
          ends_within = same;
          return false;
        }
        if (!same) paths.push_back(part.path);
        end = part.end;
        dots += std::max<size_t>(1, crdt::CountClientEntries(part.leaf));
        return true;
      }));
  // Within a wide leaf the base stays: a string's text may have its time.
  if (ends_within) {
    DOVETAIL_RETURN_IF_ERROR(rows_.Update(
        object, paths.back(),
        {false, ScopeBetween(paths.back(), after, end).spans}, clear));
    paths.pop_back();
  }
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring expiring,
                            rows_.objects().ExpiryOf(object));
  // The time goes last, or what is left would show again.
  const bool last = paths.size() + 1 == expiring.leaves ||
                    (dots == 0 && after == crdt::Path());
  after = std::move(end);
  if (last) paths.push_back(crdt::Path::OfExpiry());
  for (const crdt::Path& path : paths) {
    ForgetOwnEntry(object, path, rows_.turn());
    DOVETAIL_RETURN_IF_ERROR(
        rows_.Update(object, path, crdt::Scope::All(), clear));
  }
  if (last && !rows_.turn().dirty()) {
    return absl::DataLossError(
        absl::StrCat("rows of ", crdt::ToString(object), " are missing"));
  }
  return rows_.turn().Commit(CommitMode::kWritten, SpaceUse::kRemoval);
}

absl::StatusOr<crdt::ReadResult> Mirror::Read(const crdt::ReadSpec& spec,
                                              uint64_t wall_ms) {
  return crdt::Query(rows_.objects(), spec, wall_ms);
}

absl::Status Mirror::Step(LocalList& list, uint64_t wall_ms) {
  ListRequest& request = list.request;
  DOVETAIL_RETURN_IF_ERROR(
      Validate(Subscription{request.bucket, request.prefix}));
  ListReply& page = list.page;
  if (request.index) {
    const auto is_built = std::bind_front(&LocalIndexes::IsBuilt, &indexes_);
    DOVETAIL_RETURN_IF_ERROR(ChooseIndex(indexes_.All(), is_built, request));
    const IndexDefinition index = request.index->IndexIn(request.bucket);
    if (!is_built(index)) {
      const absl::Status built = indexes_.Step().status();
      if (!absl::IsResourceExhausted(built)) return built;
      list.done = request.index->progress;
      page.built_percent = 0;
      if (list.done) return absl::OkStatus();
      return absl::UnavailableError(absl::StrCat(
          ToString(index), " cannot be finished: ", built.message()));
    }
    page.built_percent = 100;
  }
  if (!list.scan) list.scan.emplace(request);
  page.held = std::max(page.held,
                       subscriptions_.HeldOf(request.bucket, request.prefix));
  const uint32_t limit =
      request.limit == 0 ? kListedMax : std::min(request.limit, kListedMax);
  list.done = true;
  uint32_t skipped = 0;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(list.scan->Scan(
      storage_, [&](absl::string_view key, absl::string_view value) {
        absl::StatusOr<std::optional<Listed>> object = list.scan->Parse(key);
        damage = object.status();
        if (!damage.ok()) return false;
        if (!*object || crdt::HasExpired(ExpiresOfIndexValue(value), wall_ms))
          return list.done = ++skipped <= kExpiredPerStep;
        list.page_bytes += key.size();
        page.more = page.objects.size() == limit ||
                    list.page_bytes > crdt::kReplyBytesMax;
        if (!page.more) AppendToReply(request, **std::move(object), page);
        return !page.more;
      }));
  return damage;
}

absl::Status Mirror::TakeBack(const std::vector<LoggedWrite>& newest_first,
                              uint64_t wall_ms) {
  // Its own sums have these additions in them, and its numbers get gaps.
  writer_.reset();
  std::set<crdt::ObjectId> objects;
  for (const LoggedWrite& logged : newest_first) {
    for (const crdt::Operation& one : logged.write.operations) {
      objects.insert(one.object);
    }
  }
  DOVETAIL_RETURN_IF_ERROR(subscriptions_.Refill(objects, partitions_));
  rows_.turn().Mark();
  std::vector<DocumentOrphans> found;
  absl::Status status;
  for (const LoggedWrite& logged : newest_first) {
    if (status.ok()) status = TakeOutOfRows(logged.write, rows_, found);
  }
  if (status.ok() && !found.empty())
    status = KeepAsLostEdits(found, newest_first.back().place, pending_,
                             lost_edits_);
  lost_edits_.OnDiscard();
  if (!status.ok()) {
    rows_.turn().RollBack();
    return status;
  }
  DOVETAIL_RETURN_IF_ERROR(pending_.CommitWithout(newest_first, rows_.turn()));
  for (auto& [document, orphans] : found) {
    LocalWrite write{{RemovalOfOrphans(document, std::move(orphans))}};
    while (!write.done) DOVETAIL_RETURN_IF_ERROR(Step(write, wall_ms));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
