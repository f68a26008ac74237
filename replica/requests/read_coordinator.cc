#include "replica/requests/read_coordinator.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/hooks.h"
#include "replica/requests/digest_read.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

using crdt::LeafPage;

namespace {

bool ShowsNothing(const crdt::ReadSpec& spec, const crdt::View& view) {
  return !spec.element && view.values.empty() && view.fields.empty();
}

// Whether it takes a replica about a tenth of a millisecond, or more.
bool IsDear(const LeafPage& page) {
  constexpr size_t kDotsMax = 128;
  constexpr size_t kBytesMax = 64 << 10;
  size_t dots = 0;
  size_t bytes = 0;
  for (const auto& [path, leaf] : page.leaves.children()) {
    dots += leaf.size();
    bytes += path.bytes().size() + crdt::EntriesBytesMax(leaf);
    if (dots > kDotsMax || bytes > kBytesMax) return true;
  }
  return DOVETAIL_BUGGIFY("read: a small page is taken for a large one");
}

// The reaper removes expiry times without any client waiting for it. Until a
// majority knows that, such a time can still override a write's shorter TTL,
// and the write cannot supersede what its coordinator no longer has.
bool HasTimeRemovedHere(Partition& partition, const crdt::ObjectId& object,
                        const crdt::LeafPage& theirs) {
  const crdt::Path path = crdt::Path::OfExpiry();
  const crdt::Leaf* const times = theirs.leaves.Find(path);
  if (times == nullptr ||
      DOVETAIL_MUTANT("overwrite: a replica with a reaped time counts"))
    return false;
  const absl::StatusOr<crdt::Leaf> mine =
      partition.rows().objects().Get(object, path);
  partition.Note(mine.status());
  return mine.ok() &&
         std::ranges::any_of(times->entries(), [&](const auto& time) {
           return !mine->Contains(time.first) &&
                  partition.applied().Covers(time.first);
         });
}

}  // namespace

void ReadCoordinator::Tell(const Asker& asker,
                           absl::StatusOr<ReadReply> reply) {
  const auto* const reaper = std::get_if<ForReaper>(&asker);
  if (const auto* id =
          reaper != nullptr ? &reaper->id : std::get_if<RequestId>(&asker)) {
    if (!reply.ok()) return core_.Reply(*id, reply.status());
    return core_.Reply(*id, *std::move(reply));
  }
  if (const auto* removal = std::get_if<ForRemoval>(&asker)) {
    absl::StatusOr<RemovalRead> read = RemovalRead();
    if (reply.ok()) {
      read->receipt = std::move(reply->receipt);
    } else {
      read = reply.status();
    }
    removal_results_.emplace(removal->sequence, std::move(read));
    return;
  }
  const auto& listing = std::get<ForListing>(asker);
  PresenceAnswer answer{listing.ticket, listing.place, reply.status(), false};
  if (absl::IsResourceExhausted(answer.status)) {
    // Its first field alone is over what a reply can hold: so it has one.
    answer.status = absl::OkStatus();
    answer.present = true;
  } else if (reply.ok()) {
    answer.present = reply->result.view.present;
  }
  core_.Send(listing.node, PartitionId{0}, std::move(answer));
}

std::optional<absl::StatusOr<ReadReply>> ReadCoordinator::AnswerHere(
    const Asker& asker, const RequestOptions& options, PartitionId partition,
    const ReadRequest& request) {
  const crdt::ReadSpec& spec = request.spec;
  Partition& mine = core_.Get(partition);
  absl::Status available = core_.quorum.Readable(partition);
  if (!available.ok()) return available;
  absl::StatusOr<crdt::ReadResult> result =
      crdt::QueryBounded(mine.rows().objects(), spec, ShownAt(asker));
  if (!result.ok()) {
    if (absl::IsDataLoss(result.status())) ++core_.stats.corruptions;
    mine.Note(result.status());
    return result.status();
  }
  if (result->more && ShowsNothing(spec, result->view)) return std::nullopt;
  const std::vector<NodeId> self = {core_.identity.self};
  if (!options.here) {  // else it is this very node that was asked
    absl::Status absence =
        CheckAbsence(partition, spec, result->view, core_.IsOwner(partition));
    if (!absence.ok()) return absence;
  }
  ReadReply reply{core_.ReceiptOf(partition, self, 1, Durability::kWal),
                  *std::move(result)};
  if (request.session) {
    reply.session =
        SessionToken{core_.placement.partitions(), partition,
                     sealer_.Shorten(partition, mine.applied().compact()),
                     core_.clock.last()};
  }
  return reply;
}

absl::Status ReadCoordinator::CheckAbsence(PartitionId partition,
                                           const crdt::ReadSpec& spec,
                                           const crdt::View& view,
                                           bool whole) const {
  const bool shown = spec.element ? view.flag : view.present;
  if (shown || whole || DOVETAIL_MUTANT("read: a stand-in says not found")) {
    return absl::OkStatus();
  }
  DOVETAIL_MARK("read: stand-ins alone cannot say that there is nothing");
  return absl::UnavailableError(
      absl::StrCat("cannot tell whether ", crdt::ToString(spec.object),
                   " exists: no complete owner of partition ", Index(partition),
                   " can be reached"));
}

bool ReadCoordinator::AwaitOwner(Jobs::iterator it) {
  Job& job = it->second;
  const auto owns = [&](NodeId node) {
    return core_.placement.Owns(node, job.partition);
  };
  for (NodeId node : job.others) {
    if (owns(node) && job.tally.WasAsked(node) && !job.tally.Answered(node)) {
      return true;
    }
  }
  for (NodeId node : job.not_asked) {
    if (!owns(node) || !core_.peers.IsUp(node)) continue;
    Ask(it->first, job, node);
    return true;
  }
  return false;
}

void ReadCoordinator::Start(Asker asker, const RequestOptions& options,
                            PartitionId partition, ReadRequest request,
                            Now now) {
  absl::StatusOr<ReplicaSet> set = ReplicaSet::Resolve(
      core_, partition, options.read, core_.options.read_default, options, "R");
  if (!set.ok()) return Tell(asker, set.status());
  const bool mine_counts =
      options.here || set->DemandOf(core_.identity.self) != Tally::kNoDemand;
  // A stand-in that holds nothing has to ask an owner.
  const bool mine_is_enough =
      options.here ||
      (core_.IsOwner(partition) &&
       (!core_.placement.moves() ||
        core_.quorum.StandingOf(partition) == Standing::kComplete ||
        DOVETAIL_MUTANT("moves: who is filled is read as if it had all")));
  const Partition& mine = core_.Get(partition);
  const bool covered = !request.session ||
                       mine.MissingOfSession(request.session->events).empty();
  if (set->required() == 1 && request.only.empty() && mine_counts &&
      mine_is_enough && covered &&
      !DOVETAIL_BUGGIFY("read: one replica by the long way")) {
    if (auto reply = AnswerHere(asker, options, partition, request)) {
      return Tell(asker, *std::move(reply));
    }
  }
  Job job(*std::move(set));
  job.partition = partition;
  job.options = options;
  job.only = !request.only.empty();
  job.named = request.only;
  job.inspects = job.only || (options.here && job.set.required() == 1);
  ListOthers(job, std::move(request.only));
  absl::Status possible;
  if (!job.only) {
    possible = job.set.CheckReachable("");
  } else if (!job.others.empty() && !core_.peers.IsUp(job.others.back())) {
    possible = absl::UnavailableError(absl::StrCat(
        "requested node ", core_.placement.NameOf(job.others.back()),
        " cannot be reached"));
  }
  DOVETAIL_MARK_IF("read: too few owners reachable", !possible.ok());
  if (!possible.ok()) return Tell(asker, std::move(possible));
  job.asker = asker;
  job.spec = std::move(request.spec);
  job.limit = job.spec.limit;
  if (request.session) {
    job.session.emplace();
    job.session->seen = *std::move(request.session);
    job.session->pause = core_.options.session_ask_again_min;
    job.session->patience = core_.options.session_ask_again_max;
  }
  job.patience.deadline = now.steady + options.timeout;
  Launch(std::move(job));
}

void ReadCoordinator::Launch(Job&& job) {
  absl::Status taken = TakeLocalPage(job);
  if (FallBackToEvents(job, taken)) taken = TakeLocalPage(job);
  if (!taken.ok()) return Tell(job.asker, std::move(taken));
  job.rows_digest = NeedsRows(job) ? std::nullopt
                                   : DigestToOffer(core_, job.partition,
                                                   job.spec.object, job.page);
  job.dear = IsDear(job.page);
  job.tally = job.only ? Tally(static_cast<uint32_t>(job.others.size()) + 1)
                       : job.set.NewTally();
  const NodeId self = core_.identity.self;
  job.before = job.only ? std::nullopt : job.set.NewTallyOfBefore();
  job.complete = job.set.NewTally();
  job.tally.Ask(self, DemandOf(job, self));
  job.complete.Ask(self, DemandOf(job, self));
  Count(job, self,
        job.set.Ignores(core_.quorum.AnswerStamp())
            ? Standing::kPartial
            : core_.quorum.StandingOf(job.partition));
  // This node's own page is there even where it does not count.
  const bool counts = DemandOf(job, self) != Tally::kNoDemand;
  // Who owns nothing of it may have to wait for an owner after R answers.
  job.several = job.tally.required() > (counts ? 2u : 1u) || job.session ||
                job.before || !core_.IsOwner(job.partition) ||
                IsInconclusive(job);
  if (job.session) {
    const Partition& mine = core_.Get(job.partition);
    job.session->answered =
        FoldedSet(AppliedAt(mine.context().compact(), mine.seals()));
    job.session->again_at = absl::InfiniteDuration();
  }
  job.launched_at = core_.steady;
  job.not_asked = job.others;
  job.refused.clear();
  job.different.clear();
  job.same.reset();
  job.postponed_at.reset();
  const uint64_t sequence = next_sequence_++;
  Job& placed =
      jobs_.emplace_hint(jobs_.end(), sequence, std::move(job))->second;
  AskFirst(sequence, placed);
  SetAlarm(sequence, placed);
  while (!placed.not_asked.empty() &&
         DOVETAIL_BUGGIFY("read: one owner more is asked")) {
    Ask(sequence, placed, placed.not_asked.front());
  }
  // `only` was this node, or nobody else is left.
  switch (VerdictOf(placed)) {
    case Verdict::kPending:
      return;
    case Verdict::kMet:
      return Finish(jobs_.find(sequence));
    case Verdict::kImpossible:
      return Fail(
          jobs_.find(sequence),
          absl::UnavailableError(absl::StrCat(
              "R=", placed.tally.required(),
              placed.before
                  ? ": too few replicas are complete while the partition moves "
                    "to new owners; see `dovetail cluster transfers`"
                  : ": there are too few replicas")));
  }
}

bool ReadCoordinator::NeedsRows(const Job& job) const {
  return !std::holds_alternative<RequestId>(job.asker) || job.inspects ||
         job.windows != nullptr ||
         job.set.required() >= core_.placement.Owners(job.partition).size();
}

void ReadCoordinator::AskFirst(uint64_t sequence, Job& job) {
  PeerTimes& times = core_.peers.times();
  absl::Duration wait;
  job.patience.pause = core_.options.read_hedge_min;
  for (NodeId peer : job.others) {
    if (!Wants(job, peer)) continue;
    Ask(sequence, job, peer);
    wait = std::max(wait, times.HedgeAfter(peer));
    job.patience.pause =
        std::max(job.patience.pause, times.AskAgainAfter(peer));
  }
  DOVETAIL_MARK_IF("read: hedged sooner than at the latest",
                   wait < core_.options.read_hedge_after);
  if (job.not_asked.empty()) wait = job.patience.pause;
  job.hedge_at = core_.steady + wait;
  if (DOVETAIL_BUGGIFY("read: hedged at once")) job.hedge_at = core_.steady;
  if (DOVETAIL_BUGGIFY("read: not hedged"))
    job.hedge_at = job.patience.deadline;
  if (!times.any_slow()) return;
  for (NodeId peer : std::vector<NodeId>(job.not_asked)) {
    if (!core_.peers.IsUp(peer) || !times.TakeProbe(peer, core_.steady))
      continue;
    DOVETAIL_MARK("read: asks who is slow, to see whether it still is");
    Ask(sequence, job, peer);
  }
}

void ReadCoordinator::Ask(uint64_t sequence, Job& job, NodeId peer) {
  std::erase(job.not_asked, peer);
  job.tally.Ask(peer, DemandOf(job, peer));
  if (job.before) {
    job.complete.Ask(peer, DemandOf(job, peer));
    if (core_.quorum.IsProbablyWhole(peer, job.partition)) {
      job.before->Ask(peer, job.set.DemandOfBefore(peer));
    }
  }
  core_.peers.times().Asked(peer, sequence, core_.steady);
  Send(sequence, job, peer);
}

void ReadCoordinator::Send(uint64_t sequence, const Job& job, NodeId peer) {
  std::optional<Hash128> rows_digest = job.rows_digest;
  if (rows_digest && DOVETAIL_MUTANT("digest reads: taken when hedging"))
    rows_digest =
        DigestToOffer(core_, job.partition, job.spec.object, job.page);
  core_.Send(peer, job.partition,
             ReadQuery{{core_.identity.actor, sequence},
                       job.spec,
                       job.digest,
                       job.several,
                       job.entries_from(),
                       rows_digest},
             job.dear ? job.options.client : ClientTag::kNone);
}

void ReadCoordinator::Replace(Jobs::iterator it, NodeId peer,
                              absl::Status why) {
  Job& job = it->second;
  if (absl::IsUnavailable(why) && !job.tally.Failed(peer)) {
    job.refused.push_back(peer);  // once, however often it refuses
  }
  job.last_error = std::move(why);
  job.tally.AddFailure(peer);
  job.complete.AddFailure(peer);
  if (job.before) job.before->AddFailure(peer);
  const auto next = std::find_if(
      job.not_asked.begin(), job.not_asked.end(), [&](NodeId node) {
        return DemandOf(job, node) == DemandOf(job, peer) || Wants(job, node);
      });
  DOVETAIL_MARK_IF("read: another owner is asked instead",
                   next != job.not_asked.end());
  if (next != job.not_asked.end()) {
    Ask(it->first, job, *next);
    AskWanted(it->first, job);
  } else if (VerdictOf(job) == Verdict::kMet) {
    // It waited for its session, or for an owner's word, and one less can help.
    DOVETAIL_MARK("read: who was waited for does not answer");
    Finish(it);
  } else if (VerdictOf(job) == Verdict::kImpossible) {
    DOVETAIL_MARK("read: R cannot be met any more");
    Fail(it, job.last_error);
  }
}

void ReadCoordinator::OnQuery(NodeId from, PartitionId partition,
                              const ReadQuery& query) {
  ReadAnswer answer;
  answer.ticket = query.ticket;
  answer.ring = core_.quorum.AnswerStamp();
  answer.standing = core_.quorum.StandingOf(partition);
  const absl::Status valid = crdt::Validate(query.spec);
  if (!valid.ok()) {
    answer.status = valid;
  } else if (AgreesByDigest(core_, partition, query)) {
    DOVETAIL_MARK("read: the same, by the digest");
    ++core_.stats.digest_reads;
    answer.same = true;
  } else if (!query.want_context && IsSameInMemory(partition, query)) {
    DOVETAIL_MARK("read: the same, by the bytes of a row");
    answer.same = true;
  } else if (absl::StatusOr<LeafPage> page =
                 LocalPage(partition, query.spec, query.entries_from);
             !page.ok()) {
    DOVETAIL_MARK("read: an owner cannot answer");
    answer.status = page.status();
  } else if (DOVETAIL_BUGGIFY("read: refused by an owner")) {
    answer.status = absl::UnavailableError("as if it was not up to it");
  } else {
    answer.same = (DigestOf(query.spec.object.type, *page) == query.digest ||
                   DOVETAIL_MUTANT("read: an owner always agrees")) &&
                  !DOVETAIL_BUGGIFY("read: the same, in full");
    if (!answer.same) answer.page = *std::move(page);
  }
  if (answer.status.ok() && (!answer.same || query.want_context)) {
    answer.context = ContextOf(partition, query.spec.object);
    answer.seals = core_.Get(partition).seals();
  }
  core_.Send(from, partition, std::move(answer));
}

void ReadCoordinator::OnAnswer(NodeId from, PartitionId partition,
                               ReadAnswer answer) {
  DOVETAIL_MARK_IF("read: an answer from before the restart",
                   answer.ticket.incarnation != core_.identity.actor);
  if (answer.ticket.incarnation != core_.identity.actor) return;
  core_.peers.times().Answered(from, answer.ticket.sequence, core_.steady);
  auto it = jobs_.find(answer.ticket.sequence);
  DOVETAIL_MARK_IF("read: nobody waits for this answer", it == jobs_.end());
  if (it == jobs_.end() || it->second.partition != partition) return;
  Job& job = it->second;
  DOVETAIL_MARK_IF("read: an owner answers twice", job.tally.Answered(from));
  const bool late = job.tally.Failed(from) && answer.status.ok();
  if (!job.tally.WasAsked(from) || (job.tally.Answered(from) && !late)) return;
  if (!CountsByRing(answer.ring)) return;
  if (job.set.Ignores(answer.ring) && !job.only) {
    answer.status = CheckDiskAdmitted(core_.placement, from, answer.ring);
    if (answer.status.ok()) return;  // it is asked again
  }
  if (answer.status.ok() && !answer.same) {
    answer.status = CheckPage(job.spec, answer.page, job.entries_from());
    core_.stats.corruptions += answer.status.ok() ? 0 : 1;
  }
  if (answer.status.ok() && !core_.placement.moves() && !job.only &&
      answer.standing == Standing::kPartial &&
      core_.placement.Owns(from, partition)) {
    DOVETAIL_MARK("read: an owner has lost what it had");
    answer.status = absl::UnavailableError(
        absl::StrCat(core_.placement.NameOf(from), " is bootstrapping again"));
  }
  if (!answer.status.ok()) {
    return Replace(it, from, std::move(answer.status));
  }
  if (SkipIfLagging(it, from, answer)) return;
  if (job.session) {
    job.session->answered.UnionWith(AppliedAt(answer.context, answer.seals));
  }
  if (!answer.same && !DOVETAIL_MUTANT("read: another answer is not joined")) {
    job.different.emplace_back(
        from, ReplicaPage{std::move(answer.page),
                          FoldedContext(std::move(answer.context)),
                          answer.standing == Standing::kComplete});
  } else if (job.several) {
    if (!job.same) job.same.emplace();
    job.same->UnionWith(FoldedContext(std::move(answer.context)));
  }
  Count(job, from, answer.standing);
  if (VerdictOf(job) == Verdict::kMet) return Finish(it);
  AskWanted(it->first, job);
  if (VerdictOf(job) == Verdict::kImpossible) {
    DOVETAIL_MARK("read: too few have all of it");
    // Mostly a node has just started, and its links come up within a moment.
    Fail(it, WithRetryAfter(absl::UnavailableError(absl::StrCat(
                                "partition ", Index(job.partition),
                                " is moving to new owners, and too few "
                                "complete replicas can be reached; try again")),
                            absl::Milliseconds(100)));
  }
}

const crdt::ObjectId* ReadCoordinator::ObjectOf(
    const ReadTicket& ticket) const {
  const auto it = jobs_.find(ticket.sequence);
  return it == jobs_.end() ? nullptr : &it->second.spec.object;
}

bool ReadCoordinator::MayEndOnDisk(const ReadTicket& ticket) const {
  const auto it = jobs_.find(ticket.sequence);
  return it != jobs_.end() &&
         (!it->second.different.empty() || it->second.session ||
          it->second.windows != nullptr ||
          std::holds_alternative<ForRemoval>(it->second.asker));
}

void ReadCoordinator::Finish(Jobs::iterator it) {
  Job& job = it->second;
  if (std::holds_alternative<ForRemoval>(job.asker))
    return FinishForRemoval(it);
  if (!Covered(job)) return AskMore(it);
  std::optional<LeafPage> resolved;
  if (!job.different.empty() || job.windows != nullptr ||
      (job.spec.needs_entries() && crdt::CountHiddenEntries(job.page) > 0)) {
    resolved = Resolve(it);
    if (!resolved) return;
  }
  const LeafPage& page = resolved ? *resolved : job.page;
  crdt::StoreView view(page.leaves, page.written);
  const uint64_t asked_for = std::exchange(job.spec.limit, job.limit);
  absl::StatusOr<crdt::ReadResult> result =
      crdt::Query(view, job.spec, ShownAt(job.asker));
  job.spec.limit = asked_for;
  if (!result.ok()) return Fail(it, result.status());
  const bool cut = page.truncated && !result->expired;
  result->more = result->more || cut;
  if (cut && ShowsNothing(job.spec, result->view)) {
    DOVETAIL_MARK("read: a page of nothing but removed elements");
    return PassOver(it, page.end);
  }
  if (!job.inspects) {
    const std::vector<NodeId>& answered = job.tally.succeeded();
    const bool whole =
        core_.placement.moves()
            ? job.before && !job.before->succeeded().empty()
            : std::any_of(answered.begin(), answered.end(), [&](NodeId node) {
                return core_.placement.Owns(node, job.partition);
              });
    absl::Status absence =
        CheckAbsence(job.partition, job.spec, result->view, whole);
    if (!absence.ok() && AwaitOwner(it)) {
      DOVETAIL_MARK("read: stand-ins show nothing, so it waits for an owner");

      return;
    }
    if (!absence.ok()) return Fail(it, std::move(absence));
  }
  Tell(job.asker,
       ReadReply{core_.ReceiptOf(job.partition, job.tally.succeeded(),
                                 job.tally.required(), Durability::kWal),
                 *std::move(result), TokenOf(job, page)});
  EraseJob(it, job.patience);
}

void ReadCoordinator::Fail(Jobs::iterator it, absl::Status why) {
  if (FallBackToEvents(it->second, why)) {
    alarms_.Clear(it->first, it->second.patience);
    return Launch(std::move(jobs_.extract(it).mapped()));
  }
  Tell(it->second.asker, std::move(why));
  EraseJob(it, it->second.patience);
}

void ReadCoordinator::EraseJob(Jobs::iterator it, const Patience& patience) {
  alarms_.Clear(it->first, patience);
  jobs_.erase(it);
}

void ReadCoordinator::SetAlarm(uint64_t sequence, Job& job) {
  const absl::Duration ask_again =
      job.session ? job.session->again_at : absl::InfiniteDuration();
  alarms_.Set(sequence, job.patience, std::min(job.hedge_at, ask_again));
}

void ReadCoordinator::OnPeerDown(NodeId peer, Now /*now*/) {
  std::vector<uint64_t> concerned;
  for (const auto& [sequence, job] : jobs_) {
    if (job.tally.WasAsked(peer) && !job.tally.Answered(peer)) {
      concerned.push_back(sequence);
    }
  }
  for (uint64_t sequence : concerned) {
    DOVETAIL_MARK("read: an owner that was asked goes down");
    Replace(jobs_.find(sequence), peer,
            absl::UnavailableError(absl::StrCat(core_.placement.NameOf(peer),
                                                " cannot be reached")));
  }
}

void ReadCoordinator::OnTimers(Now now) {
  LaunchNextPages(now);
  ScheduleAskingAgain(now);
  while (const auto sequence = alarms_.Take(now)) {
    const auto it = jobs_.find(*sequence);
    DOVETAIL_CHECK(it != jobs_.end());
    Job& job = it->second;
    if (job.patience.deadline <= now.steady) {
      DOVETAIL_MARK("read: its deadline passes");
      Fail(it, DeadlineOf(job));
    } else if (job.session && job.session->again_at <= now.steady) {
      AskAgain(it);
    } else if (job.postponed_at && VerdictOf(job) == Verdict::kMet) {
      DOVETAIL_TELL("read: resumed", 0, Index(job.partition),
                    crdt::ActorBits(core_.identity.actor), *sequence);
      job.hedge_at = job.patience.deadline;
      SetAlarm(*sequence, job);
      Finish(it);
    } else {
      Hedge(*sequence, job, now);
      SetAlarm(*sequence, job);
    }
  }
}

void ReadCoordinator::OnTurnFailed(const FailedTurn& why) {
  DOVETAIL_MARK_IF("read: a turn failed under it", !jobs_.empty());
  while (!jobs_.empty()) Fail(jobs_.begin(), why.of_reads);
  for (const Job& job : std::exchange(between_pages_, {})) {
    Tell(job.asker, why.of_reads);
  }
}

// --- Reads on behalf of a write ---
// They return no value, but say which events the coordinator lacks.

bool ReadCoordinator::IsInconclusive(const Job& job) {
  const auto* const removal = std::get_if<ForRemoval>(&job.asker);
  return removal != nullptr && (!removal->covered || job.page.truncated);
}

bool ReadCoordinator::FallBackToEvents(Job& job, const absl::Status& why) {
  // Any object of the partition will do, and a flag is never large.
  constexpr crdt::Type kSmall = crdt::Type::kEnableFlag;
  auto* const removal = std::get_if<ForRemoval>(&job.asker);
  if (removal == nullptr || !absl::IsResourceExhausted(why) ||
      job.spec.object.type == kSmall)
    return false;
  removal->covered = false;
  crdt::ReadSpec spec;
  spec.object = {job.spec.object.bucket, job.spec.object.key, kSmall};
  job.spec = std::move(spec);
  return true;
}

bool ReadCoordinator::SkipIfLagging(Jobs::iterator it, NodeId from,
                                    const ReadAnswer& answer) {
  Job& job = it->second;
  const auto* const removal = std::get_if<ForRemoval>(&job.asker);
  if (removal == nullptr) return false;
  Partition& partition = core_.Get(job.partition);
  const bool lacks_required =
      removal->required != nullptr && (!answer.same || IsInconclusive(job)) &&
      !Coverage(answer.context.applied, partition.folds())
           .Covers(*removal->required) &&
      !DOVETAIL_MUTANT("removal: a retry vouches for what only it has removed");
  // A fallback node would not catch up.
  if (!lacks_required &&
      !(core_.placement.Owns(from, job.partition) &&
        HasTimeRemovedHere(partition, job.spec.object, answer.page)))
    return false;
  DOVETAIL_MARK("removal: a replica still has what was removed here");
  nudge_(from, job.partition);
  const auto next = std::ranges::find_if(
      job.not_asked, [this](NodeId node) { return core_.peers.IsUp(node); });
  if (next != job.not_asked.end()) Ask(it->first, job, *next);
  return true;
}

void ReadCoordinator::FinishForRemoval(Jobs::iterator it) {
  const Job& job = it->second;
  crdt::EventSet theirs;
  if (job.same && IsInconclusive(job)) theirs = job.same->compact().applied;
  for (const auto& [peer, answer] : job.different) {
    theirs.UnionWith(answer.context.compact().applied);
  }
  removal_results_.emplace(
      std::get<ForRemoval>(job.asker).sequence,
      RemovalRead{core_.Get(job.partition).applied().Missing(theirs),
                  core_.ReceiptOf(job.partition, job.tally.succeeded(),
                                  job.tally.required(), Durability::kWal)});
  EraseJob(it, job.patience);
}

// --- Reads with a session ---
// An answer must show all that its client has seen.

bool ReadCoordinator::Covered(const Job& job) const {
  return !job.session ||
         job.session->answered.In(core_.Get(job.partition).folds())
             .Covers(job.session->seen.events) ||
         DOVETAIL_MUTANT("session: a read answers what it has");
}

void ReadCoordinator::AskMore(Jobs::iterator it) {
  Job& job = it->second;
  Session& session = *job.session;
  const crdt::EventSet missing =
      session.answered.In(core_.Get(job.partition).folds())
          .Missing(session.seen.events);
  session.missing = missing.dot_count();
  if (!core_.IsOwner(job.partition) && missing.client_interval_count() > 0 &&
      HasFolds(session.answered.compact()) && LeaveToOwner(it))
    return;
  const auto ask = [&](absl::Span<const NodeId> nodes) {
    for (NodeId node : nodes) {
      if (job.tally.WasAsked(node) || !core_.peers.IsUp(node)) continue;
      DOVETAIL_MARK("session: a read asks more replicas");
      if (core_.IsOwner(job.partition)) pull_(node, job.partition);
      Ask(it->first, job, node);
    }
  };
  if (!job.only) {
    ask(core_.placement.Owners(job.partition));
    if (!job.set.strict()) ask(core_.placement.StandIns(job.partition));
  }
  if (AnySilent(job) && session.again_at < absl::InfiniteDuration()) return;
  to_ask_again_.push_back(it->first);
}

bool ReadCoordinator::AnySilent(const Job& job) const {
  return job.tally.AnySilent(
      [&](NodeId node) { return core_.peers.IsUp(node); });
}

void ReadCoordinator::AskAgain(Jobs::iterator it) {
  DOVETAIL_MARK("session: a read asks again");
  Job again = std::move(it->second);
  EraseJob(it, again.patience);
  Launch(std::move(again));
}

crdt::EventSet ReadCoordinator::BasisOf(const Job& job) const {
  const crdt::EventSet& here = core_.Get(job.partition).applied().compact();
  crdt::EventSet events = job.session->answered.compact();
  if (DOVETAIL_MUTANT("session: a read's token is what is here")) events = here;
  // The joined page has the local one of now.
  if (!job.different.empty()) events.UnionWith(here);
  events.UnionWith(job.session->passed_over);
  return events;
}

std::optional<SessionToken> ReadCoordinator::TokenOf(
    const Job& job, const crdt::LeafPage& page) const {
  if (!job.session) return std::nullopt;
  SessionToken token{core_.placement.partitions(), job.partition,
                     sealer_.Shorten(job.partition, BasisOf(job)),
                     core_.clock.last()};
  for (const auto& [path, leaf] : page.leaves.children()) {
    for (const crdt::Leaf::Entry& entry : leaf.entries()) {
      if (const crdt::Stamped* stamped = crdt::StampedIn(entry.second)) {
        token.stamp = std::max(token.stamp, stamped->stamp);
      }
    }
  }
  return token;
}

absl::Status ReadCoordinator::DeadlineOf(const Job& job) const {
  if (!job.session || job.session->missing == 0) {
    return absl::DeadlineExceededError(absl::StrCat(
        "R=", job.tally.required(),
        " not met in time: ", job.tally.succeeded().size(), " answered",
        job.last_error.ok() ? "" : "; ", job.last_error.message()));
  }
  DOVETAIL_MARK("session: a read waits in vain");
  return absl::DeadlineExceededError(absl::StrCat(
      "the session has seen ", job.session->missing, " events of partition ",
      Index(job.partition),
      " that are missing on all nodes that answered in time: ",
      absl::StrJoin(job.tally.succeeded(), " ",
                    [&](std::string* out, NodeId node) {
                      absl::StrAppend(out, core_.placement.NameOf(node));
                    })));
}

void ReadCoordinator::ScheduleAskingAgain(Now now) {
  for (uint64_t sequence : std::exchange(to_ask_again_, {})) {
    auto it = jobs_.find(sequence);
    if (it == jobs_.end()) continue;
    Session& session = *it->second.session;
    if (AnySilent(it->second)) {  // they may be far away: longer every time
      session.again_at = now.steady + session.patience +
                         core_.peers.AllowanceFor(it->second.partition);
      session.patience *= 2;
    } else {
      DOVETAIL_MARK("session: nobody who was asked covers it");
      session.again_at = now.steady + session.pause;
      session.pause =
          std::min(2 * session.pause, core_.options.session_ask_again_max);
    }
    SetAlarm(sequence, it->second);
  }
}

}  // namespace dovetail::replica
