#include "replica/requests/follows.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/requests/follow_page.h"
#include "replica/requests/request_checks.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

// For the answer of another node, beside the time that it may hold the call.
constexpr absl::Duration kFollowPatience = absl::Seconds(5);
// A turn answers calls until they have read so many rows.
constexpr size_t kFollowWorkPerTurn = 512;
constexpr size_t kEntriesPerRow = 32;  // of the journal, in time
constexpr absl::Duration kRestPerRow = absl::Microseconds(8);
constexpr size_t kFollowsPassedMax = 65'536;
// A follower that has missed more folded intervals compares.
constexpr size_t kOpenedRunsMax = 16'384;
constexpr size_t kFoldReadsPerRow = 4;

absl::Status TooManyFollows() {
  return WithRetryAfter(absl::ResourceExhaustedError(
                            "overloaded: too many edge subscriptions and "
                            "watches on this node; try again shortly"),
                        absl::Seconds(1));
}

absl::Status WaitingForAbsent(const Placement& placement, PartitionId id) {
  return absl::UnavailableError(
      absl::StrCat("partition ", Index(id),
                   " is missing previously seen writes; waiting for nodes that "
                   "were taken out to rejoin or be removed: ",
                   absl::StrJoin(placement.awaited(), ", ")));
}

// Completes the answer about a partition with folds. `events` are new to the
// follower.
absl::Status TellFolds(const FollowAsk& ask, const FollowAsk::Part& asked,
                       const Partition& partition, FollowAnswer::Part& part) {
  const Coverage applied = partition.applied();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::EventSet own, applied.FoldedOf(ask.writers));
  if (DOVETAIL_MUTANT("folds: a device is not told of its own events"))
    own = {};
  if (HasFolds(part.events) ||
      !asked.shown.Minus(own).IsSubsetOf(applied.compact())) {
    DOVETAIL_MARK("follow: a cursor is replaced");
    part.applied = applied.compact();
    part.events = {};
  }
  part.events.UnionWith(own);
  return absl::OkStatus();
}

}  // namespace

// --- The way to an owner ---

void Follows::Start(FollowRequest request) {
  const auto fail = [&](absl::Status why) {
    core_.output.follows.push_back({request.id, std::move(why)});
  };
  const FollowAsk& ask = request.ask;
  if (!core_.Owns(ask.lead)) {
    return fail(absl::InvalidArgumentError(
        absl::StrCat("there is no partition ", Index(ask.lead))));
  }
  if (absl::Status valid = CheckRequest(core_.flags, ask); !valid.ok()) {
    return fail(std::move(valid));
  }
  const absl::StatusOr<NodeId> owner = PickOwner(ask);
  if (!owner.ok()) return fail(owner.status());
  if (*owner == core_.identity.self) {
    return Enqueue({{*owner, request.follower},
                    {{}, static_cast<uint64_t>(request.id)},
                    std::move(request.ask)});
  }
  if (passed_.size() >= kFollowsPassedMax) return fail(TooManyFollows());
  DOVETAIL_MARK("follow: passed on to an owner");
  const ReadTicket ticket{core_.identity.actor, next_ticket_++};
  passed_[ticket.sequence] = {request.id, *owner,
                              core_.steady + ask.wait + kFollowPatience};
  core_.Send(*owner, ask.lead,
             FollowQuery{ticket, request.follower, ask.Encode()});
}

absl::StatusOr<NodeId> Follows::PickOwner(const FollowAsk& ask) {
  std::vector<NodeId> owners;
  const absl::Status why = LookAt(ask.lead);
  if (why.ok()) owners.push_back(core_.identity.self);
  for (const NodeId owner : core_.OtherOwners(ask.lead)) {
    if (core_.peers.IsLinked(owner)) owners.push_back(owner);
  }
  if (owners.empty()) {
    return absl::UnavailableError(
        absl::StrCat("no reachable owner of partition ", Index(ask.lead),
                     " can serve the request: ", why.message()));
  }
  std::ranges::stable_sort(owners, {},
                           std::bind_front(&Peers::DistanceTo, &core_.peers));
  const bool known = ask.journal != 0 && std::find(owners.begin(), owners.end(),
                                                   ask.node) != owners.end();
  return known ? ask.node : owners[ask.attempt % owners.size()];
}

void Follows::OnQuery(NodeId from, PartitionId partition,
                      const FollowQuery& query) {
  absl::StatusOr<FollowAsk> ask = FollowAsk::Decode(query.ask);
  if (!ask.ok() || ask->lead != partition) {
    return core_.Send(
        from, partition,
        FollowQueryAnswer{query.ticket,
                          absl::InvalidArgumentError("malformed request"), ""});
  }
  if (absl::Status valid = CheckRequest(core_.flags, *ask); !valid.ok()) {
    return core_.Send(from, partition,
                      FollowQueryAnswer{query.ticket, std::move(valid), ""});
  }
  Enqueue({{from, query.follower}, query.ticket, *std::move(ask)});
}

void Follows::OnAnswer(NodeId from, FollowQueryAnswer answer) {
  const auto it = passed_.find(answer.ticket.sequence);
  if (answer.ticket.incarnation != core_.identity.actor ||
      it == passed_.end() || it->second.owner != from) {
    return;
  }
  if (answer.status.ok()) return EndPassed(it->first, std::move(answer.answer));
  EndPassed(it->first,
            absl::UnavailableError(absl::StrCat(
                core_.placement.NameOf(from), ": ", answer.status.message())));
}

void Follows::EndPassed(uint64_t sequence, absl::StatusOr<std::string> answer) {
  core_.output.follows.push_back(
      {passed_.extract(sequence).mapped().id, std::move(answer)});
}

void Follows::OnPeerDown(NodeId peer, Now now) {
  for (auto& [sequence, passed] : passed_) {
    if (passed.owner == peer) passed.deadline = now.steady;
  }
  Round(now);
}

void Follows::Round(Now now) {
  for (auto it = passed_.begin(); it != passed_.end();) {
    const auto [sequence, passed] = *it++;
    if (passed.deadline > now.steady) continue;
    EndPassed(sequence,
              absl::UnavailableError(absl::StrCat(
                  core_.placement.NameOf(passed.owner), " did not respond")));
  }
  if (held_.empty()) return;
  for (const auto& partition : core_.partitions) {
    LookAt(partition->id()).IgnoreError();  // held calls are woken by it
  }
}

// --- At the owner ---

void Follows::Enqueue(FollowCall call) {
  call.bytes = MemoryOf(call.ask);
  const bool full = bytes_ + call.bytes > kFollowsBytesMax;
  bytes_ += call.bytes;
  core_.stats.follows_refused += full ? 1 : 0;
  if (full) return Reply(call, TooManyFollows());
  // A follower that asks again has given up the call that is held here.
  if (call.ask.journal == JournalName() && !call.ask.compare) {
    held_.Wake(call.follower);
  }
  line_.push_back(std::move(call));
}

void Follows::OnTimers(Now now) { held_.WakeDue(now.steady); }

bool Follows::MayServe() const {
  return !line_.empty() && unsynced_bytes_ < kFollowsBytesMax / 4;
}

absl::Duration Follows::next_deadline() const {
  return std::min(MayServe() ? free_at_ : absl::InfiniteDuration(),
                  held_.next_deadline());
}

uint64_t Follows::JournalName() const {
  const uint64_t life = DOVETAIL_MUTANT("follow: a position without its life")
                            ? Index(core_.identity.self) << 32
                            : crdt::ActorBits(core_.identity.actor);
  return (life + core_.identity.shard) | uint64_t{1} << 63;
}

absl::Status Follows::LookAt(PartitionId id) {
  const Partition& partition = core_.Get(id);
  absl::Status answers = core_.quorum.Readable(id);
  if (!core_.IsOwner(id)) {
    answers = absl::UnavailableError("this node does not own the partition");
  } else if (answers.ok() &&
             (core_.quorum.StandingOf(id) == Standing::kPartial ||
              !partition.repair().exact() || partition.state().unlisted())) {
    answers = absl::UnavailableError(
        "the partition is still catching up on this node");
  } else if (answers.ok() &&
             core_.AnotherHasMoreRoom(core_.identity.self, id)) {
    answers = absl::UnavailableError(
        "this node misses writes because its disk is full");
  }
  Seen& seen = seen_[id];
  const bool leapt =
      std::exchange(seen.leaps, partition.leaps()) != partition.leaps();
  if (leapt) core_.journal.Interrupt(id);
  if (std::exchange(seen.answers, answers.ok()) && (leapt || !answers.ok())) {
    held_.WakeAll();
  }
  return answers;
}

void Follows::Serve() {
  if (std::exchange(fsyncs_, core_.stats.fsyncs) != core_.stats.fsyncs) {
    ReleaseSynced();
  }
  const Journal& journal = core_.journal;
  const uint64_t woken = std::exchange(woken_until_, journal.position());
  // They learn a newer position before the journal forgets theirs.
  if (std::exchange(quarters_, journal.quarters()) != journal.quarters()) {
    held_.WakeAll();
  }
  if (!held_.empty() && woken != journal.position()) {
    for (const PartitionId id :
         std::set<PartitionId>(core_.touched.begin(), core_.touched.end())) {
      journal.ForEachAfter(id, woken, [&](const Journal::Entry& entry) {
        entry.ForEachName([&](const Journal::Name& name) {
          held_.WakeFor(id, name.bucket, name.key);
        });
        return !held_.empty();
      });
    }
  }
  size_t work = 0;
  while (work < kFollowWorkPerTurn && MayServe() && core_.steady >= free_at_) {
    const uint64_t entries = journal.entries_read();
    FollowCall call = std::move(line_.front());
    line_.pop_front();
    work += 4 + call.ask.parts.size() / 8;
    work += Answer(std::move(call));
    work += (journal.entries_read() - entries) / kEntriesPerRow;
  }
  // A search through all of a journal is not repeated at once, whoever asks.
  if (work > 4 * kFollowWorkPerTurn) {
    free_at_ = core_.steady + kRestPerRow * static_cast<int64_t>(work);
  }
}

size_t Follows::Answer(FollowCall call) {
  FollowAnswer answer;
  const absl::StatusOr<size_t> work = Fill(call.ask, answer);
  if (!work.ok()) {
    Reply(call, absl::UnavailableError(work.status().message()));
    return kFollowWorkPerTurn;
  }
  const bool quiet =
      !call.ask.compare && answer.objects.empty() &&
      answer.parts.size() == call.ask.parts.size() &&
      std::all_of(answer.parts.begin(), answer.parts.end(), [](const auto& it) {
        return it.verdict == FollowAnswer::Verdict::kTold && it.unseen.empty();
      });
  if (quiet && call.ask.wait > absl::ZeroDuration()) {
    DOVETAIL_MARK("follow: a call is held");
    held_.Hold(std::move(call), core_.steady);
    return *work;
  }
  Unsynced waits{std::move(call), answer.Encode(), {}, core_.stats.fsyncs};
  for (FollowAnswer::Part& part : answer.parts) {
    if (part.verdict == FollowAnswer::Verdict::kBehind) part.events = {};
    if (part.applied) part.events.UnionWith(*part.applied);
    // Folded events of the follower's writers would each cost a lookup.
    if (part.events.client_interval_count() > kOpenedRunsMax)
      part.events = core_.Get(part.partition).applied().compact();
    if (core_.Get(part.partition).log().durable().Covers(part.events) ||
        DOVETAIL_MUTANT("follow: answers before it is durable")) {
      continue;
    }
    waits.events[part.partition] = std::move(part.events);
  }
  if (waits.answer.size() > kFollowBytesMax) {
    Reply(waits.call,
          absl::ResourceExhaustedError(absl::StrCat(
              "a partition's causal context or a single counter exceeds ",
              kFollowBytesMax, " bytes (kFollowBytesMax)")));
  } else if (waits.events.empty()) {
    Reply(waits.call, std::move(waits.answer));
  } else {
    unsynced_bytes_ += waits.answer.size();
    unsynced_.push_back(std::move(waits));
  }
  return *work;
}

absl::StatusOr<size_t> Follows::Fill(const FollowAsk& ask,
                                     FollowAnswer& answer) {
  DOVETAIL_RETURN_IF_ERROR(LookAt(ask.lead));
  FollowPage page(core_, ask, answer);
  std::set<PartitionId> told;
  size_t event_bytes = 0;
  uint64_t fold_reads = 0;
  for (const FollowAsk::Part& asked : ask.parts) {
    const PartitionId id = asked.partition;
    if (id != ask.lead &&
        (event_bytes > kFollowEventBytesMax || fold_reads > kOpenedRunsMax ||
         !core_.Owns(id) || !LookAt(id).ok())) {
      continue;
    }
    const Partition& partition = core_.Get(id);
    const uint64_t reads = partition.folds().reads();
    FollowAnswer::Part& part = answer.parts.emplace_back();
    DOVETAIL_ASSIGN_OR_RETURN(part, Judge(ask, asked));
    if (part.verdict == FollowAnswer::Verdict::kTold) {
      told.insert(id);
      if (!partition.folds().empty()) {
        DOVETAIL_RETURN_IF_ERROR(TellFolds(ask, asked, partition, part));
      }
      if (!ask.compare) {
        if (!DOVETAIL_MUTANT("follow: a position without the events beside it"))
          part.unseen.UnionWith(asked.unseen);
        DOVETAIL_RETURN_IF_ERROR(page.AddChanges(part));
      } else if (!ask.compare->from) {
        part.unseen = {};
      }
    }
    fold_reads += partition.folds().reads() - reads;
    event_bytes += WireBytesOf(part.events) + WireBytesOf(part.unseen) +
                   (part.applied ? WireBytesOf(*part.applied) : 0);
  }
  if (ask.compare && !told.empty()) {
    DOVETAIL_RETURN_IF_ERROR(page.AddDifferences(told));
  }
  answer.node = core_.identity.self;
  answer.journal = JournalName();
  answer.position = core_.journal.position();
  return page.work() + event_bytes / 256 + fold_reads / kFoldReadsPerRow;
}

absl::StatusOr<FollowAnswer::Part> Follows::Judge(const FollowAsk& ask,
                                                  const FollowAsk::Part& part) {
  const PartitionId id = part.partition;
  FollowAnswer::Part judged{id};
  if (part.position != 0) {
    if (ask.journal != JournalName() ||
        !core_.journal.Reaches(id, part.position)) {
      return FollowAnswer::Part{id, FollowAnswer::Verdict::kSendEvents};
    }
    core_.journal.ForEachAfter(id, part.position, [&](const auto& entry) {
      judged.events.InsertRun(entry.events);
      return true;
    });
    judged.unseen = judged.events.Minus(FoldsIn(judged.events));
    return judged;
  }
  const Partition& partition = core_.Get(id);
  const crdt::EventSet applied = partition.applied().compact();
  crdt::EventSet needed = part.shown.Minus(applied);
  needed.UnionWith(part.required);
  crdt::EventSet lacking =
      partition.applied().Missing(needed).Minus(partition.seals());
  // A failed lookup must not pass for lost events.
  DOVETAIL_RETURN_IF_ERROR(partition.state().Allows(Use::kHold));
  if (!lacking.empty() && !DOVETAIL_MUTANT("follow: any owner answers")) {
    judged = Behind(id, std::move(lacking));
    // A verdict cannot name nodes, but an error would hold up other partitions.
    if (ask.parts.size() == 1 && !core_.placement.awaited().empty())
      return WaitingForAbsent(core_.placement, id);
    return judged;
  }
  judged.unseen = judged.events = applied.Minus(part.shown);
  if (HasFolds(judged.events) && (!ask.compare || ask.compare->from)) {
    DOVETAIL_ASSIGN_OR_RETURN(
        judged.unseen,
        Coverage(part.shown, partition.folds())
            .MissingEvents(judged.events,
                           DOVETAIL_BUGGIFY("follow: few folds are opened")
                               ? 1
                               : kOpenedRunsMax));
  }
  return judged;
}

FollowAnswer::Part Follows::Behind(PartitionId id, crdt::EventSet lacking) {
  DOVETAIL_MARK("follow: an owner is behind its follower");
  stuck_.OnBehind(id, lacking);
  for (const NodeId peer : core_.OwnersAndBefore(id)) {
    if (core_.peers.IsUp(peer)) pull_(peer, id);
  }
  FollowAnswer::Part judged{id, FollowAnswer::Verdict::kBehind,
                            std::move(lacking)};
  if (HasFolds(judged.events))
    judged.applied = core_.Get(id).applied().compact();
  if (!core_.placement.moves() && core_.placement.awaited().empty()) {
    const absl::Span<const NodeId> owners = core_.placement.Owners(id);
    judged.owners.assign(owners.begin(), owners.end());
  }
  return judged;
}

void Follows::ReleaseSynced() {
  for (Unsynced& it : std::exchange(unsynced_, {})) {
    std::erase_if(it.events, [this](const auto& of) {
      return core_.Get(of.first).log().durable().Covers(of.second);
    });
    // The first fsync may have begun before the answer was made.
    if (!it.events.empty() && core_.stats.fsyncs < it.since + 2) {
      unsynced_.push_back(std::move(it));
      continue;
    }
    unsynced_bytes_ -= it.answer.size();
    if (it.events.empty()) {
      Reply(it.call, std::move(it.answer));
    } else {
      Reply(it.call,
            absl::UnavailableError("a partition has moved off this node"));
    }
  }
}

void Follows::Reply(const FollowCall& call,
                    absl::StatusOr<std::string> answer) {
  bytes_ -= call.bytes;
  if (answer.ok()) core_.stats.follow_bytes_sent += answer->size();
  const NodeId gateway = call.follower.first;
  if (gateway == core_.identity.self) {
    core_.output.follows.push_back(
        {RequestId{call.ticket.sequence}, std::move(answer)});
    return;
  }
  const absl::Status status = answer.status();
  core_.Send(
      gateway, call.ask.lead,
      FollowQueryAnswer{call.ticket, status, std::move(answer).value_or("")});
}

}  // namespace dovetail::replica
