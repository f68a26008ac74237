#include "replica/edge/pending.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "replica/store/keys.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

// Ten bytes, by which RocksDB finds the end of a log (rocks_settings.cc).
constexpr absl::string_view kPendingPrefix = "edge/write";
constexpr absl::string_view kSavedPrefix = "edge/saved";
constexpr char kSavedCountsKey[] = "ek";

std::string KeyOfPlace(absl::string_view prefix, uint64_t place) {
  std::string key(prefix);
  AppendBigEndian(key, place, sizeof place);
  return key;
}
std::string PendingKey(uint64_t at) { return KeyOfPlace(kPendingPrefix, at); }
std::string SavedKey(uint64_t at) { return KeyOfPlace(kSavedPrefix, at); }

void PutSavedCounts(const SavedCounts& saved, WriteBatch& batch) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Varint(saved.end);
  out.Varint(saved.shown_until);
  out.Varint(saved.bytes);
  out.Byte(saved.in_doubt ? 1 : 0);
  batch.Put(Family::kMeta, kSavedCountsKey, bytes);
}

static_assert(kSavedPrefix.size() == kPendingPrefix.size());
uint64_t PlaceOf(absl::string_view key) {
  return ReadBigEndian(key.substr(kPendingPrefix.size()));
}

absl::Status Unreadable(absl::string_view key, const absl::Status& why) {
  return absl::DataLossError(absl::StrCat("pending write ", PlaceOf(key),
                                          " is corrupt: ", why.message()));
}

// The pending or saved writes from the key `begin` up to `end`.
absl::Status ScanWrites(Storage& storage, const std::string& begin,
                        const std::string& end,
                        absl::FunctionRef<bool(LoggedWrite&&)> visit) {
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(
      Family::kLog, begin, end,
      [&](absl::string_view key, absl::string_view value) {
        absl::StatusOr<PendingWrite> write = PendingWrite::Decode(value);
        if (!write.ok()) damage = Unreadable(key, write.status());
        return write.ok() &&
               visit({PlaceOf(key), value.size(), *std::move(write)});
      }));
  return damage;
}

absl::Status CheckSendable(const PendingWrite& write, size_t bytes) {
  const auto over = [](absl::string_view what, size_t has, size_t most) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "including the values it replaces, the write has ", has, " ", what,
        "; the limit is ", most, ": split it into smaller writes"));
  };
  if (write.operations.size() > crdt::kOperationsPerBatchMax) {
    return over("operations (kOperationsPerBatchMax)", write.operations.size(),
                crdt::kOperationsPerBatchMax);
  }
  if (const size_t sent = BytesInCall(write, bytes);
      sent > kPendingWriteBytesMax) {
    return over("bytes (kPendingWriteBytesMax)", sent, kPendingWriteBytesMax);
  }
  if (bytes <= crdt::kTokenBytesMax) return absl::OkStatus();
  for (const crdt::Operation& one : write.operations) {
    const size_t token = one.observed ? one.observed->Encode().size() : 0;
    if (token > crdt::kTokenBytesMax) {
      return over("bytes in a token (kTokenBytesMax)", token,
                  crdt::kTokenBytesMax);
    }
  }
  return absl::OkStatus();
}

}  // namespace

size_t BytesInCall(const PendingWrite& write, size_t bytes) {
  // Structs, pointers and padding of Cap'n Proto.
  for (const crdt::Operation& one : write.operations) {
    bytes += 192 + 32 * one.fields.size() + 16 * one.elements.size();
  }
  return bytes;
}

void PendingLog::Count(PendingWrite::State state, size_t bytes, int sign) {
  using State = PendingWrite::State;
  const auto one = static_cast<uint64_t>(sign);
  if (state == State::kLastWord) {
    counts_.last_words += one;
    return;
  }
  counts_.bytes += one * bytes;
  (state == State::kWaiting   ? counts_.waiting
   : state == State::kRefused ? counts_.refused
                              : counts_.taken) += one;
  if (state == State::kRegional) counts_.regional += one;
}

absl::Status PendingLog::Open() {
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(storage_.Scan(
      Family::kLog, kPendingPrefix, RangeEnd(kPendingPrefix),
      [&](absl::string_view key, absl::string_view value) {
        if (value.size() < 2) {
          damage = Unreadable(key, PendingWrite::Decode(value).status());
          return false;
        }
        Count(static_cast<PendingWrite::State>(value[1]), value.size(), 1);
        end_ = PlaceOf(key) + 1;
        if (value[0] < PendingWrite::kVersionWithLifetimes) return true;
        // Damage is reported when the write is sent; local work can continue.
        if (const auto write = PendingWrite::Decode(value); write.ok()) {
          AddToChains(PlaceOf(key), *write);
        }
        return true;
      }));
  DOVETAIL_RETURN_IF_ERROR(damage);
  return OpenSaved();
}

absl::Status PendingLog::CommitWith(const PendingWrite& write, RowStore& rows,
                                    CommitMode mode) {
  std::string encoded = write.Encode();
  const size_t bytes = encoded.size();
  DOVETAIL_RETURN_IF_ERROR(CheckSendable(write, bytes));
  if (counts_.bytes + bytes > bytes_max_) {
    return absl::ResourceExhaustedError(absl::StrCat(
        counts_.writes(), " pending writes (", counts_.bytes,
        " bytes) are waiting for upload; the limit is ", bytes_max_,
        " bytes (pending_bytes_max): sync, or raise the limit"));
  }
  // The place is spent also if this fails: the batch may turn up at a restart.
  rows.PutOther(Family::kLog, PendingKey(end_++), std::move(encoded));
  DOVETAIL_RETURN_IF_ERROR(rows.Commit(mode, SpaceUseOf(write.operations)));
  Count(write.state, bytes, 1);
  AddToChains(end_ - 1, write);
  return absl::OkStatus();
}

absl::Status PendingLog::CommitWithout(const std::vector<LoggedWrite>& gone,
                                       RowStore& rows) {
  for (const LoggedWrite& logged : gone) {
    rows.DeleteOther(Family::kLog, PendingKey(logged.place));
  }
  DOVETAIL_RETURN_IF_ERROR(
      rows.Commit(CommitMode::kWritten, SpaceUse::kRemoval));
  for (const LoggedWrite& logged : gone) {
    Count(logged.write.state, logged.bytes, -1);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<LoggedWrite>> PendingLog::FindPending(
    uint64_t place) {
  std::optional<LoggedWrite> found;
  DOVETAIL_RETURN_IF_ERROR(ScanWrites(storage_, PendingKey(place),
                                      PendingKey(place + 1),
                                      [&](LoggedWrite&& logged) {
                                        found = std::move(logged);
                                        return false;
                                      }));
  return found;
}

absl::Status PendingLog::Scan(uint64_t from,
                              absl::FunctionRef<bool(LoggedWrite&&)> visit) {
  bool at_begin = from <= begin_;
  return ScanWrites(storage_, PendingKey(std::max(from, begin_)),
                    PendingKey(end_), [&](LoggedWrite&& logged) {
                      if (std::exchange(at_begin, false)) begin_ = logged.place;
                      return visit(std::move(logged));
                    });
}

absl::Status PendingLog::Remove(const std::vector<LoggedWrite>& safe) {
  WriteBatch batch;  // of deletes alone, which a full disk takes too
  for (const LoggedWrite& logged : safe) {
    batch.Delete(Family::kLog, PendingKey(logged.place));
  }
  const bool saves = saves_ && !safe.empty();
  absl::Status status = saves ? Save(safe, batch) : absl::OkStatus();
  if (!saves || absl::IsResourceExhausted(status)) {
    DOVETAIL_RETURN_IF_ERROR(forgetting_(safe));
    status = storage_.Commit(batch, CommitMode::kWritten);
  }
  DOVETAIL_RETURN_IF_ERROR(status);
  for (const LoggedWrite& logged : safe) {
    Count(logged.write.state, logged.bytes, -1);
    for (const Lifetime& one : logged.write.lifetimes) {
      chains_.Remove(logged.place,
                     logged.write.operations[one.operation].object);
    }
  }
  if (counts_.writes() + counts_.last_words == 0) begin_ = end_;
  return absl::OkStatus();
}

absl::Status PendingLog::SetState(LoggedWrite& logged,
                                  PendingWrite::State state,
                                  const absl::Status& refusal) {
  if (logged.write.state == state && logged.write.refusal == refusal) {
    return absl::OkStatus();
  }
  PendingWrite changed = logged.write;
  changed.state = state;
  changed.refusal = refusal;
  const std::string encoded = changed.Encode();
  // It replaces a row. A full disk must not hide why an upload was refused.
  WriteBatch batch;
  batch.set_space_use(SpaceUse::kRemoval);
  batch.Put(Family::kLog, PendingKey(logged.place), encoded);
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  Count(logged.write.state, logged.bytes, -1);
  Count(state, encoded.size(), 1);
  logged.bytes = encoded.size();
  logged.write = std::move(changed);
  return absl::OkStatus();
}

void PendingLog::AddToChains(uint64_t place, const PendingWrite& write) {
  for (const Lifetime& one : write.lifetimes) {
    chains_.Add(place, write.operations[one.operation].object, one);
  }
}

absl::Status PendingLog::RebuildChains() {
  if (chains_.empty()) return absl::OkStatus();
  chains_ = {};
  return Scan(0, [this](LoggedWrite&& logged) {
    AddToChains(logged.place, logged.write);
    return true;
  });
}

OfflineInfo PendingLog::OfflineInfoOf(const LoggedWrite& logged) const {
  const PendingWrite& write = logged.write;
  OfflineInfo info{write.lifetimes, absl::IsResourceExhausted(write.refusal)};
  for (Lifetime& one : info.lifetimes) {
    one.final_ms =
        chains_.FinalMs(logged.place, write.operations[one.operation].object)
            .value_or(one.after_ms);
  }
  if (write.is_resent) info.resent = write.expiring;
  return info;
}

// --- Saved writes ---

absl::Status PendingLog::OpenSaved() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, kSavedCountsKey));
  if (!bytes) return absl::OkStatus();
  crdt::Reader in(*bytes);
  in.ExpectVersion();
  saved_ = {in.Varint(), in.Varint(), in.Varint(), in.Byte() != 0};
  end_ = std::max(end_, saved_.end);
  if (in.Finish().ok()) return absl::OkStatus();
  return absl::DataLossError("the stored counts of saved writes are corrupt");
}

absl::Status PendingLog::Save(const std::vector<LoggedWrite>& safe,
                              WriteBatch batch) {
  SavedCounts saved = saved_;
  for (const LoggedWrite& logged : safe) {
    if (logged.write.state == PendingWrite::State::kLastWord) continue;
    const std::string encoded = logged.write.Encode();
    batch.Put(Family::kLog, SavedKey(logged.place), encoded);
    saved.end = std::max(saved.end, logged.place + 1);
    saved.shown_until = std::min(saved.shown_until, logged.place);
    saved.bytes += encoded.size();
    saved_begin_ = std::min(saved_begin_, logged.place);
  }
  PutSavedCounts(saved, batch);
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  saved_ = saved;
  return absl::OkStatus();
}

absl::Status PendingLog::ScanSaved(
    uint64_t from, absl::FunctionRef<bool(LoggedWrite&&)> visit) {
  from = std::max(from, saved_begin_);
  if (from >= saved_.end) return absl::OkStatus();
  return ScanWrites(storage_, SavedKey(from), SavedKey(saved_.end), visit);
}

absl::Status PendingLog::ChangeSaved(const SavedChange& change) {
  // Cursors cover the others already, perhaps under a fold.
  std::vector<LoggedWrite> laid_over = change.forget;
  std::erase_if(laid_over, [this](const LoggedWrite& logged) {
    return logged.place < saved_.shown_until;
  });
  DOVETAIL_RETURN_IF_ERROR(forgetting_(laid_over));
  SavedCounts saved = saved_;
  saved.shown_until = change.shown_until;
  saved.in_doubt = change.in_doubt;
  // It only deletes or moves writes, and eviction waits for it.
  WriteBatch batch;
  batch.set_space_use(SpaceUse::kRemoval);
  for (const auto* gone : {&change.resend, &change.forget}) {
    for (const LoggedWrite& logged : *gone) {
      batch.Delete(Family::kLog, SavedKey(logged.place));
      saved.bytes -= logged.bytes;
    }
  }
  PendingCounts counts = counts_;
  for (const LoggedWrite& logged : change.resend) {
    PendingWrite write = logged.write;
    write.state = PendingWrite::State::kWaiting;
    const std::string encoded = write.Encode();
    batch.Put(Family::kLog, PendingKey(end_++), encoded);
    ++counts.waiting;
    counts.bytes += encoded.size();
  }
  PutSavedCounts(saved, batch);
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  saved_ = saved;
  counts_ = counts;
  uint64_t place = end_ - change.resend.size();
  for (const LoggedWrite& logged : change.resend)
    AddToChains(place++, logged.write);
  if (!change.forget.empty()) saved_begin_ = change.forget.back().place + 1;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<PendingWrite>> PendingLog::Find(uint64_t place) {
  for (const std::string& key : {PendingKey(place), SavedKey(place)}) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                              storage_.Get(Family::kLog, key));
    if (!bytes) continue;
    absl::StatusOr<PendingWrite> write = PendingWrite::Decode(*bytes);
    if (!write.ok()) return Unreadable(key, write.status());
    return *std::move(write);
  }
  return std::nullopt;
}

absl::StatusOr<bool> PendingLog::IsPending(uint64_t place) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kLog, PendingKey(place)));
  return bytes.has_value();
}

}  // namespace dovetail::replica
