#include "src/edge/core/pending_lists.h"

#include <cstdint>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "crdt/check.h"
#include "replica/edge/refusals.h"

namespace dovetail::internal {
namespace {

using State = replica::PendingWrite::State;

constexpr size_t kScannedBytesPerLock = 256 << 10;

// Oldest first, until `visit` returns false.
absl::Status VisitPending(
    EdgeState& state, absl::FunctionRef<bool(replica::PendingWrite&)> visit) {
  uint64_t from = 0;
  bool more = true;
  for (size_t bytes = kScannedBytesPerLock;
       more && bytes >= kScannedBytesPerLock;) {
    bytes = 0;
    const auto lock = state.Lock();
    DOVETAIL_RETURN_IF_ERROR(
        state.mirror->pending().Scan(from, [&](replica::LoggedWrite&& logged) {
          from = logged.place + 1;
          bytes += logged.bytes;
          more = logged.write.state == State::kLastWord || visit(logged.write);
          return more && bytes < kScannedBytesPerLock;
        }));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<RefusedWrite>> ListRefused(EdgeState& state,
                                                      size_t limit) {
  std::vector<RefusedWrite> found;
  replica::Refusals refusals;
  DOVETAIL_RETURN_IF_ERROR(
      VisitPending(state, [&](replica::PendingWrite& write) {
        if (found.size() == limit ||
            state.mirror->pending().counts().refused == 0)
          return false;
        const bool blocked = write.state != State::kRefused;
        if (blocked && !refusals.IsBuiltOnBy(write)) return true;
        refusals.Add(write);
        found.push_back(
            {std::move(write.operations),
             absl::FromUnixMillis(static_cast<int64_t>(write.id.stamp.wall_ms)),
             blocked ? absl::FailedPreconditionError(
                           "not sent: it builds on a refused write")
                     : write.refusal});
        return true;
      }));
  return found;
}

absl::StatusOr<Listing> ListPending(EdgeState& state, size_t limit) {
  Listing listing;
  std::set<ObjectId> seen;
  DOVETAIL_RETURN_IF_ERROR(
      VisitPending(state, [&](replica::PendingWrite& write) {
        for (const Mutation& one : write.operations) {
          if (!seen.insert(one.object).second) continue;
          listing.more = seen.size() > limit;
          if (!listing.more) listing.objects.push_back(one.object);
        }
        return !listing.more;
      }));
  return listing;
}

absl::StatusOr<std::vector<PendingWrite>> ListPendingWrites(EdgeState& state,
                                                            size_t limit) {
  std::vector<PendingWrite> found;
  DOVETAIL_RETURN_IF_ERROR(
      VisitPending(state, [&](replica::PendingWrite& write) {
        if (found.size() == limit) return false;
        found.push_back(
            {std::move(write.operations),
             absl::FromUnixMillis(static_cast<int64_t>(write.id.stamp.wall_ms)),
             write.state == State::kWaiting    ? "waiting"
             : write.state == State::kTaken    ? "taken"
             : write.state == State::kRegional ? "regional"
                                               : "refused",
             write.refusal});
        return true;
      }));
  return found;
}

absl::StatusOr<std::vector<LostEdit>> ListLostEdits(EdgeState& state,
                                                    size_t limit) {
  const auto lock = state.Lock();
  DOVETAIL_ASSIGN_OR_RETURN(auto entries,
                            state.mirror->lost_edits().List(limit));
  std::vector<LostEdit> edits;
  for (replica::LostEditLog::Entry& one : entries) {
    edits.push_back({std::move(one.object),
                     absl::FromUnixMillis(static_cast<int64_t>(one.written_ms)),
                     std::move(one.step.op), std::move(one.step.pointer),
                     std::move(one.step.value)});
  }
  return edits;
}

}  // namespace dovetail::internal
