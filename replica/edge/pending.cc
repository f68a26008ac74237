#include "replica/edge/pending.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// Ten bytes, by which RocksDB finds the end of a log (rocks_settings.cc).
constexpr absl::string_view kPendingPrefix = "edge/write";

std::string PendingKey(uint64_t place) {
  std::string key(kPendingPrefix);
  AppendBigEndian(key, place, sizeof place);
  return key;
}

uint64_t PlaceOf(absl::string_view key) {
  return ReadBigEndian(key.substr(kPendingPrefix.size()));
}

absl::Status Unreadable(absl::string_view key, const absl::Status& why) {
  return absl::DataLossError(absl::StrCat("pending write ", PlaceOf(key),
                                          " does not decode: ", why.message()));
}

absl::Status CheckSendable(const PendingWrite& write, size_t bytes) {
  const auto over = [](absl::string_view what, size_t has, size_t most) {
    return absl::ResourceExhaustedError(
        absl::StrCat("with what it replaces here, the write has ", has, " ",
                     what, "; the limit is ", most, ": write it in parts"));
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

uint64_t& PendingLog::CountOf(PendingWrite::State state) {
  return state == PendingWrite::State::kWaiting ? counts_.waiting
         : state == PendingWrite::State::kTaken ? counts_.taken
                                                : counts_.refused;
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
        ++CountOf(static_cast<PendingWrite::State>(value[1]));
        counts_.bytes += value.size();
        end_ = PlaceOf(key) + 1;
        return true;
      }));
  return damage;
}

absl::Status PendingLog::CommitWith(const PendingWrite& write, RowStore& rows,
                                    CommitMode mode) {
  std::string encoded = write.Encode();
  const size_t bytes = encoded.size();
  DOVETAIL_RETURN_IF_ERROR(CheckSendable(write, bytes));
  if (counts_.bytes + bytes > bytes_max_) {
    return absl::ResourceExhaustedError(
        absl::StrCat(counts_.writes(), " writes of ", counts_.bytes,
                     " bytes wait for the cluster; the limit is ", bytes_max_,
                     " bytes (pending_bytes_max): sync, or raise the limit"));
  }
  // The place is spent also if this fails: the batch may turn up at a restart.
  rows.PutOther(Family::kLog, PendingKey(end_++), std::move(encoded));
  DOVETAIL_RETURN_IF_ERROR(rows.Commit(mode));
  ++CountOf(write.state);
  counts_.bytes += bytes;
  return absl::OkStatus();
}

absl::Status PendingLog::Scan(uint64_t from,
                              absl::FunctionRef<bool(LoggedWrite&&)> visit) {
  absl::Status damage;
  bool at_begin = from <= begin_;
  DOVETAIL_RETURN_IF_ERROR(storage_.Scan(
      Family::kLog, PendingKey(std::max(from, begin_)), PendingKey(end_),
      [&](absl::string_view key, absl::string_view value) {
        if (std::exchange(at_begin, false)) begin_ = PlaceOf(key);
        absl::StatusOr<PendingWrite> write = PendingWrite::Decode(value);
        if (!write.ok()) damage = Unreadable(key, write.status());
        return write.ok() &&
               visit({PlaceOf(key), value.size(), *std::move(write)});
      }));
  return damage;
}

absl::Status PendingLog::Remove(const std::vector<LoggedWrite>& safe) {
  WriteBatch batch;  // of deletes alone, which a full disk takes too
  for (const LoggedWrite& logged : safe) {
    batch.Delete(Family::kLog, PendingKey(logged.place));
  }
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  for (const LoggedWrite& logged : safe) {
    --CountOf(logged.write.state);
    counts_.bytes -= logged.bytes;
  }
  if (counts_.writes() == 0) begin_ = end_;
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
  WriteBatch batch;
  batch.Put(Family::kLog, PendingKey(logged.place), encoded);
  DOVETAIL_RETURN_IF_ERROR(storage_.Commit(batch, CommitMode::kWritten));
  --CountOf(logged.write.state);
  ++CountOf(state);
  counts_.bytes = counts_.bytes - logged.bytes + encoded.size();
  logged.bytes = encoded.size();
  logged.write = std::move(changed);
  return absl::OkStatus();
}

}  // namespace dovetail::replica
