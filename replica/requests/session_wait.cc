#include "replica/requests/session_wait.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/causality/session_token.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

namespace {

// The last one, by actor and counter. Requires: not empty.
crdt::Dot LastOf(const crdt::EventSet& events) {
  crdt::Dot last;
  events.ForEachRun([&last](const crdt::DotRun& run) {
    last = {run.actor, run.last()};
    return true;
  });
  return last;
}

}  // namespace

crdt::EventSet SessionWait::MissingFor(const Write& write) const {
  if (!write.request.session) return {};
  const Partition& mine = core_.Get(write.partition);
  const crdt::EventSet& seen = write.request.session->events;
  if (mine.applied().Covers(seen)) return {};
  if (DOVETAIL_MUTANT("session: a write waits for nothing")) return {};
  return mine.MissingOfSession(seen);
}

absl::Status SessionWait::CheckRoom(size_t bytes) const {
  if (bytes_ + bytes <= kSessionWaitBytesMax) return absl::OkStatus();
  return WithRetryAfter(
      absl::ResourceExhaustedError(absl::StrCat(
          "overloaded: writes with session tokens of ", bytes_,
          " bytes are already waiting for this node to catch up, and another ",
          bytes,
          " would exceed session_wait_bytes_max = ", kSessionWaitBytesMax)),
      core_.options.retry_after_in_flight);
}

void SessionWait::Start(Write write, Now now) {
  // A damaged copy says so itself.
  const crdt::EventSet missing =
      core_.Get(write.partition).state().May(Use::kHold) ? MissingFor(write)
                                                         : crdt::EventSet();
  if (missing.empty()) return start_(std::move(write), now);
  if (!core_.IsOwner(write.partition)) {
    DOVETAIL_MARK("session: a stand-in does not cover it");
    return core_.Reply(
        write.id,
        absl::UnavailableError(absl::StrCat(
            "the session has seen ", missing.dot_count(),
            " events of partition ", Index(write.partition), " that ",
            core_.placement.NameOf(core_.identity.self),
            ", a fallback node, does not have; nothing was written")));
  }
  const Key key{write.partition, write.id};
  const crdt::Dot lacks = LastOf(missing);
  const size_t bytes = BytesOf(*write.request.session);
  const absl::Status room = CheckRoom(bytes);
  if (!room.ok()) return core_.Reply(write.id, room);
  DOVETAIL_MARK("session: a write waits for what its session saw");
  Patience patience;
  patience.deadline = now.steady + write.options.timeout;
  const auto [placed, inserted] =
      waiting_.emplace(key, Waiting{std::move(write), patience, lacks, bytes});
  DOVETAIL_CHECK(inserted);
  alarms_.Set(key, placed->second.patience, absl::InfiniteDuration());
  bytes_ += bytes;
  lacking_[{key.first, lacks}].insert(key.second);
  Ask(key.first, now);
}

void SessionWait::OnCoverQuery(NodeId from, PartitionId partition,
                               const CoverQuery& query) {
  CoverAnswer answer{query.ticket, partition, core_.quorum.MayAnswer(partition),
                     0, core_.identity.actor};
  if (answer.status.ok() && DOVETAIL_BUGGIFY("session: no word of its cover")) {
    answer.status = absl::UnavailableError("as if it could not say");
  }
  if (answer.status.ok()) {
    const Partition& mine = core_.Get(partition);
    answer.missing = mine.MissingOfSession(query.seen).dot_count();
  }
  if (answer.missing > 0) {
    DOVETAIL_MARK("session: a listing asks who lacks what it saw");
    Pull(partition);
  }
  core_.Send(from, PartitionId{0}, std::move(answer));
}

void SessionWait::Pull(PartitionId partition) {
  const auto ask = [&](absl::Span<const NodeId> nodes) {
    for (NodeId node : nodes) {
      if (node != core_.identity.self && core_.peers.IsUp(node)) {
        pull_(node, partition);
      }
    }
  };
  ask(core_.placement.Owners(partition));
  ask(core_.placement.StandIns(partition));
}

// For a write that has just come. All that is missing is asked for, so that one
// question serves all that come while its answers are on their way.
void SessionWait::Ask(PartitionId partition, Now now) {
  const auto [it, first] = questions_.try_emplace(partition);
  Question& question = it->second;
  ++question.writes;
  question.patience.pause = core_.options.session_ask_again_min;
  if (first) return AskAgain(partition, now);
  const absl::Duration soon = now.steady + question.patience.pause;
  if (question.patience.next <= soon) return;
  alarms_.Set({partition, kQuestion}, question.patience, soon);
}

void SessionWait::AskAgain(PartitionId partition, Now now) {
  Patience& patience = questions_.at(partition).patience;
  Pull(partition);
  alarms_.Set({partition, kQuestion}, patience, now.steady + patience.pause);
  patience.pause =
      std::min(2 * patience.pause, core_.options.session_ask_again_max);
}

void SessionWait::Unlist(const Key& key, crdt::Dot lacks) {
  const auto listed = lacking_.find({key.first, lacks});
  listed->second.erase(key.second);
  if (listed->second.empty()) lacking_.erase(listed);
}

SessionWait::Waiting SessionWait::Remove(const Key& key) {
  Waiting ended = std::move(waiting_.extract(key).mapped());
  bytes_ -= ended.bytes;
  alarms_.Clear(key, ended.patience);
  Unlist(key, ended.lacks);
  const auto question = questions_.find(key.first);
  if (--question->second.writes == 0) {
    alarms_.Clear({key.first, kQuestion}, question->second.patience);
    questions_.erase(question);
  }
  return ended;
}

void SessionWait::LookAgain(const Key& key, Now now) {
  Waiting& waiting = waiting_.at(key);
  const crdt::EventSet missing = MissingFor(waiting.write);
  if (!missing.empty()) {
    Unlist(key, waiting.lacks);
    waiting.lacks = LastOf(missing);
    lacking_[{key.first, waiting.lacks}].insert(key.second);
    return;
  }
  DOVETAIL_MARK("session: a write goes on");
  Waiting ended = Remove(key);
  ended.write.options.timeout = ended.patience.deadline - now.steady;
  start_(std::move(ended.write), now);
}

void SessionWait::OnApplied(PartitionId partition, Now now) {
  std::vector<Key> concerned;
  do {
    concerned.clear();
    const auto first = lacking_.lower_bound({partition, crdt::Dot{}});
    if (first == lacking_.end() || first->first.first != partition) return;
    const Partition& mine = core_.Get(partition);
    for (auto it = first; it != lacking_.end() && it->first.first == partition;
         ++it) {
      const crdt::Dot lacks = it->first.second;
      if (!mine.applied().Covers(lacks) && !mine.seals().Contains(lacks)) {
        continue;
      }
      for (RequestId id : it->second) concerned.emplace_back(partition, id);
    }
    for (const Key& key : concerned) LookAgain(key, now);
  } while (!concerned.empty());
}

void SessionWait::OnTimers(Now now) {
  while (const std::optional<Key> due = alarms_.Take(now)) {
    const Key key = *due;
    if (key.second != kQuestion) {
      GiveUp(key);
      continue;
    }
    const size_t before = waiting_.size();
    OnApplied(key.first, now);
    DOVETAIL_MARK_IF("session: what was missing came by another way",
                     waiting_.size() < before);
    if (questions_.contains(key.first)) AskAgain(key.first, now);
  }
}

void SessionWait::GiveUp(const Key& key) {
  DOVETAIL_MARK("session: a write waits in vain");
  const uint64_t missing = MissingFor(Remove(key).write).dot_count();
  core_.Reply(key.second,
              absl::UnavailableError(absl::StrCat(
                  "the session has seen ", missing, " events of partition ",
                  Index(key.first), " that have not reached ",
                  core_.placement.NameOf(core_.identity.self),
                  " in time; nothing was written")));
}

}  // namespace dovetail::replica
