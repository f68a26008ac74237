// Partition and the disk: loading, checkpoints, the log and its truncation.
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/partition.h"
#include "replica/store/keys.h"
#include "replica/store/log_entry.h"

namespace dovetail::replica {
namespace {

absl::Status LoadSums(Storage& storage, PartitionId partition,
                      DigestSums& sums) {
  absl::Status loaded;
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(
      Family::kMeta, SumsKey(partition, 0), SumsKey(partition, kDigestBlocks),
      [&](absl::string_view key, absl::string_view value) {
        loaded = sums.LoadBlock(static_cast<uint8_t>(key.back()), value);
        return loaded.ok();
      }));
  return loaded;
}

// The cases that a start may meet.
void MarkLoad([[maybe_unused]] bool checkpoint,
              [[maybe_unused]] uint64_t log_entries,
              [[maybe_unused]] bool deltas_after_it) {
  DOVETAIL_MARK_IF("load: a log without a checkpoint",
                   !checkpoint && log_entries > 0);
  DOVETAIL_MARK_IF("load: a checkpoint and deltas after it",
                   checkpoint && deltas_after_it);
  DOVETAIL_MARK_IF("load: all of the log was truncated",
                   checkpoint && log_entries == 0);
}

}  // namespace

absl::Status Partition::Load() {
  if (entries_.own_from_before &&
      !DOVETAIL_MUTANT("counter: a failed turn lets go of entries")) {
    // The turn that let go has failed.
    entries_.own_from = *entries_.own_from_before;
  }
  shares_.TakeBackTurn();
  known_.Forget();
  entries_.over.clear();
  log_.Reset(0);
  rows_.sums() = {};
  rows_.ForgetPieces();
  once_in_turn_.clear();
  emptied_ = {};
  repair_.Reset();
  ++loads_;
  DOVETAIL_RETURN_IF_ERROR(LoadTenure());
  DOVETAIL_RETURN_IF_ERROR(rows_.objects().indexes().Load(storage_));
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> emptying,
                            storage_.Get(Family::kMeta, EmptyingKey(id_)));
  state_.SetEmptying(emptying.has_value());
  if (state_.emptying()) {
    DOVETAIL_MARK("load: goes on being emptied");
    ++version_;
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(const bool checkpoint, LoadCheckpoint());
  DOVETAIL_RETURN_IF_ERROR(folds().Load());
  DOVETAIL_RETURN_IF_ERROR(LoadSuspicion());
  if (state_.suspect()) {
    // Nothing has been applied since the checkpoint that it began with.
    const absl::Status recounted = log_.Recount();
    Note(recounted);
    // What passes is no damage: the next start may be able to.
    if (!recounted.ok() && !absl::IsDataLoss(recounted)) return recounted;
  } else {
    DOVETAIL_RETURN_IF_ERROR(LoadLog());
  }
  if (DOVETAIL_MUTANT("actor: kept over restarts")) {
    applied().compact().OfActor(actor_).ForEachRun(
        [&](const crdt::DotRun& run) {
          next_counter_ = std::max(next_counter_, run.last() + 1);
          return true;
        });
  }

  DOVETAIL_RETURN_IF_ERROR(LoadContext());
  if (empty() && !state_.suspect() && !state_.quarantined() &&
      !progress_.mending) {
    state_.SetLook(Look::kDone);  // there is nothing, and what comes is new
  } else if (state_.look() != Look::kNotAsked || progress_.mending) {
    state_.BeginLook();  // what was cleared in a turn that failed is as it was
  }
  state_.SetNewborn(tenure_ ? !tenure_->complete
                            : empty() && !state_.suspect());
  rows_.pieces().Open();
  DOVETAIL_RETURN_IF_ERROR(repair_.LoadUnrecorded(storage_));
  MarkLoad(checkpoint, log_.entries(), log_.since_checkpoint() > 0);
  ++version_;
  return absl::OkStatus();
}

absl::StatusOr<bool> Partition::LoadCheckpoint() {
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<std::string> checkpoint,
                            storage_.Get(Family::kMeta, CheckpointKey(id_)));
  if (checkpoint) {
    crdt::Reader in(*checkpoint);
    in.ExpectVersion();
    log_.Reset(in.Varint());
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::EventSet events,
                              crdt::EventSet::ReadFrom(in));
    DOVETAIL_RETURN_IF_ERROR(in.Finish());
    known_.AddEvents(events);
    DOVETAIL_RETURN_IF_ERROR(LoadSums(storage_, id_, rows_.sums()));
  }
  return checkpoint.has_value();
}

absl::Status Partition::LoadSuspicion() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> suspect,
                            storage_.Get(Family::kMeta, SuspectKey(id_)));
  state_.SetSuspect(suspect.has_value());
  if (!state_.suspect()) return absl::OkStatus();
  DOVETAIL_MARK("load: rows may have gone with a table");
  state_.Quarantine(absl::DataLossError(
      "an unreadable SST file was dropped from the database"));
  return absl::OkStatus();
}

absl::Status Partition::LoadTenure() {
  tenure_.reset();
  tenure_changed_ = false;
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, TenureKey(id_)));
  if (!bytes) return absl::OkStatus();
  crdt::Reader in(*bytes);
  in.ExpectVersion();
  Tenure tenure;
  const uint8_t complete = in.Byte();
  if (complete > 1) in.Fail("invalid completeness flag");
  tenure.complete = complete == 1;
  if (in.remaining() < kRingStampBytesMin) {
    // Of an earlier version, which named rings by their epochs.
    tenure.ring.epoch = in.Varint();
  } else {
    tenure.ring = ReadRingStamp(in);
    tenure.parent = ReadRingStamp(in);
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  tenure_ = tenure;
  return absl::OkStatus();
}

void Partition::SetTenure(const Tenure& tenure) {
  tenure_ = tenure;
  state_.SetNewborn(!tenure.complete);
  tenure_changed_ = true;
  ++version_;  // peers are told
}

void Partition::SetUnheard(bool unheard) {
  state_.SetUnheard(unheard);
  ++version_;  // peers are told
}

void Partition::WriteTenure() {
  if (!tenure_changed_) return;
  tenure_changed_ = false;
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Byte(tenure_->complete ? 1 : 0);
  AppendRingStamp(out, tenure_->ring);
  AppendRingStamp(out, tenure_->parent);
  store_.PutOther(Family::kMeta, TenureKey(id_), bytes);
}

// X, and how far a sync by ranges has come.
absl::Status Partition::LoadContext() {
  DOVETAIL_RETURN_IF_ERROR(known_.Load(storage_));
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<std::string> progress,
                            storage_.Get(Family::kMeta, RangesKey(id_)));
  if (progress) {
    DOVETAIL_ASSIGN_OR_RETURN(progress_, RangeProgress::Decode(*progress));
    DOVETAIL_MARK_IF("load: a sync by ranges under way", progress_.active);
  }
  return absl::OkStatus();
}

absl::Status Partition::LoadLog() {
  const uint64_t checkpoint = log_.sequence();
  return log_.Count([&](const LogEntry& entry) {
    // The checkpoint has the earlier ones, perhaps under a fold.
    if (entry.sequence > checkpoint || folds().empty())
      known_.AddEvents(entry.events);
    if (entry.sequence > checkpoint ||
        (entry.sequence == checkpoint &&
         DOVETAIL_MUTANT("load: the checkpoint's last delta counts twice"))) {
      rows_.sums().Apply(entry.changes);
    }
    return true;
  });
}

void Partition::FlushTurn() {
  once_in_turn_.clear();
  rows_.FlushPieces();
  WriteTenure();
  repair_.Flush();
  known_.Flush();
}

void Partition::Checkpoint() { log_.Checkpoint(rows_); }

absl::StatusOr<size_t> Partition::Truncate(const crdt::EventSet& stable,
                                           size_t max) {
  const crdt::EventSet removable = log_.events().Intersect(stable);
  if (removable.empty()) return 0;
  DOVETAIL_MARK_IF("truncate: checkpoints first", log_.since_checkpoint() > 0);
  if (log_.since_checkpoint() > 0 &&
      !DOVETAIL_MUTANT("truncate: without a checkpoint")) {
    Checkpoint();
  }
  return log_.Truncate(removable, max);
}

}  // namespace dovetail::replica
