#include "replica/requests/token_wait.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "crdt/hooks.h"
#include "replica/partition/superseded_size.h"
#include "replica/partition/token_shares.h"
#include "replica/requests/event_search.h"

namespace dovetail::replica {
namespace {

// About a round trip within a region.
constexpr absl::Duration kTokenFirstPause = absl::Milliseconds(2);

// The entries that a write would add to X, or more.
struct AbsentEvents {
  std::vector<crdt::Dot> dots;
  SupersededSize size_after;
};

AbsentEvents AbsentEventsOf(const WriteRequest& write, const Partition& local,
                            size_t bytes_in_shard) {
  const crdt::Superseded& held = local.context().superseded();
  AbsentEvents absent{{}, {held.size(), held.leaf_bytes(), bytes_in_shard}};
  const auto add = [&](const crdt::ObjectId& object, const crdt::Path& path,
                       const std::vector<crdt::Dot>& dots) {
    std::string row_key;
    for (const crdt::Dot dot : dots) {
      if (IsEventOf(write, dot) || local.applied().Covers(dot)) continue;
      if (row_key.empty()) row_key = local.rows().KeyOf(object).LeafKey(path);
      absent.dots.push_back(dot);
      absent.size_after.AddDot(row_key.size());
    }
  };
  for (const crdt::Operation& operation : write.operations) {
    if (operation.verb == crdt::Verb::kEdit)
      add(operation.object, crdt::Path(), DotsNamedByEdit(operation));
    if (!operation.observed) continue;
    for (const auto& [path, seen] : operation.observed->leaves) {
      add(operation.object, path, seen.dots);
      add(operation.object, path, seen.entries.Dots());
    }
  }
  return absent;
}

bool MayLackRoom(const ShardOptions& options, AuthorId author,
                 const SupersededSize& size) {
  // End users have half of a limit, and an author has a share of what is left
  // of that. So a write can be refused once X is a tenth full.
  const size_t times = author == AuthorId::kTrusted ? 1 : 2 * (kTokenShare + 1);
  return !size.Fits(options, times);
}

bool CanReachAnOwner(const ShardCore& core, PartitionId partition) {
  return std::ranges::any_of(core.OwnersAndBefore(partition), [&](NodeId node) {
    return core.peers.IsUp(node);
  });
}

}  // namespace

std::vector<crdt::Dot> TokenWait::EventsToAwait(const ClientRequest& request,
                                                PartitionId partition) const {
  // X is usually empty, and then a write does not pay for this search.
  if (core_.superseded_bytes.total == 0) return {};
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write == nullptr || !core_.IsOwner(partition)) return {};
  const Partition& local = core_.Get(partition);
  if (!local.state().May(Use::kHold)) return {};
  const bool is_retry = write->id && local.applied().Covers(write->id->first);
  if (is_retry) return {};
  AbsentEvents absent =
      AbsentEventsOf(*write, local, core_.superseded_bytes.total);
  if (absent.dots.empty() ||
      !MayLackRoom(core_.options, write->author, absent.size_after) ||
      !CanReachAnOwner(core_, partition))
    return {};
  return std::move(absent.dots);
}

void TokenWait::Start(uint64_t ticket, const ClientRequest& request,
                      PartitionId partition, absl::Duration limit, Now now) {
  std::vector<crdt::Dot> events = EventsToAwait(request, partition);
  if (events.empty() || limit <= absl::ZeroDuration()) return;
  DOVETAIL_MARK("token: waits for its events while room is short");
  Waiting& waiting = waiting_[ticket];
  waiting.partition = partition;
  waiting.events = std::move(events);
  waiting.patience.deadline = now.steady + std::min(limit, kTokenWaitMax);
  waiting.patience.pause = kTokenFirstPause;
  Ask(ticket, waiting, now);
}

// Pulls are rate-limited and can be lost, so each poll asks again.
void TokenWait::Ask(uint64_t ticket, Waiting& waiting, Now now) {
  pull_(waiting.partition);
  alarms_.Set(ticket, waiting.patience, now.steady + waiting.patience.pause);
  waiting.patience.pause *= 2;
}

// It stops at the first missing event, so a large forged token is cheap.
bool TokenWait::HasCaughtUp(Waiting& waiting) const {
  const Coverage applied = core_.Get(waiting.partition).applied();
  while (!waiting.events.empty() && applied.Covers(waiting.events.back()))
    waiting.events.pop_back();
  return waiting.events.empty();
}

void TokenWait::Cancel(uint64_t ticket) {
  if (const auto ended = waiting_.extract(ticket))
    alarms_.Clear(ticket, ended.mapped().patience);
}

std::vector<uint64_t> TokenWait::OnTimers(Now now) {
  std::vector<uint64_t> ended;
  while (const std::optional<uint64_t> ticket = alarms_.Take(now)) {
    Waiting& waiting = waiting_.at(*ticket);
    if (waiting.patience.deadline > now.steady && !HasCaughtUp(waiting)) {
      Ask(*ticket, waiting, now);
      continue;
    }
    ended.push_back(*ticket);
    waiting_.erase(*ticket);
  }
  return ended;
}

}  // namespace dovetail::replica
