#include "replica/requests/list_coordinator.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "replica/requests/replica_set.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

Hash128 DigestOfPage(const std::vector<Listed>& objects, bool more) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(more ? 1 : 0);
  for (const Listed& object : objects) {
    out.Bytes(object.key);
    out.Byte(static_cast<uint8_t>(object.type));
    if (!object.value.empty()) out.Bytes(object.value);
  }
  return HashBytes(bytes);
}

// A page is a peer's word: it must be one of what was asked for, in order.
absl::Status CheckAnswer(const ListRequest& request, const ListAnswer& answer) {
  const Listed* before = nullptr;
  Listed after;
  if (request.after && request.after->bucket == request.bucket) {
    after = ListedAfter(request);
    before = &after;
  }
  for (const Listed& object : answer.objects) {
    if (!request.Selects(object.key) ||
        object.value.empty() == request.index.has_value() ||
        (before != nullptr && !(*before < object))) {
      return absl::InvalidArgumentError(
          "a peer sent a listing with unexpected objects, or out of order");
    }
    before = &object;
  }
  if (answer.more && answer.objects.empty()) {
    return absl::InvalidArgumentError(
        "a peer sent an empty listing page that is not the last");
  }
  return absl::OkStatus();
}

absl::Status CheckBuilt(const ShardCore& core, const ListRequest& request,
                        uint32_t percent) {
  if (percent == IndexBoard::kBuilt) return absl::OkStatus();
  const std::string state = absl::StrCat(
      ToString(request.index->IndexIn(request.bucket)), " is ", percent,
      "% built on ", core.placement.NameOf(core.identity.self));
  if (!request.index->progress) {
    DOVETAIL_MARK("list: an index is incomplete");
    return absl::UnavailableError(state + "; see `dovetail index list`");
  }
  if (core.RoomOnDisk(SpaceUse::kNewData).ok()) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      state + ", whose disk is full; the build continues when there is room");
}

}  // namespace

void ListCoordinator::Start(RequestId id, const RequestOptions& options,
                            ListRequest request, Now now) {
  if (request.limit == 0) {
    return core_.Reply(id, absl::InvalidArgumentError(
                               "the limit of a listing must be at least 1"));
  }
  if (absl::Status chosen = core_.ChooseIndexFor(request); !chosen.ok())
    return core_.Reply(id, std::move(chosen));
  absl::StatusOr<ListQuorum> quorum =
      ListQuorum::Resolve(core_, options, request);
  if (!quorum.ok()) return core_.Reply(id, quorum.status());
  Job job(*std::move(quorum));
  job.id = id;
  for (SessionToken& token : std::exchange(request.session, {})) {
    if (token.events.empty() || !job.quorum.Concerns(token.partition) ||
        DOVETAIL_MUTANT("list: a session is ignored")) {
      continue;
    }
    const PartitionId partition = token.partition;
    job.seen[partition].token.MergeFrom(token);
  }
  job.request = std::move(request);
  job.local = IsLocal(options.read);
  job.here = options.here;
  job.patience.deadline = now.steady + options.timeout;
  if (job.seen.empty()) return Launch(std::move(job));
  FindCover(std::move(job), now);
}

void ListCoordinator::OnRing(Now now) {
  std::vector<uint64_t> outdated;
  for (const auto& [sequence, job] : jobs_) {
    if (job.quorum.fenced() && !job.covering && !job.deciding)
      outdated.push_back(sequence);
  }
  for (const uint64_t sequence : outdated) {
    const auto it = jobs_.find(sequence);
    Job job = std::move(it->second);
    EraseJob(it, job.patience);
    job.seen.empty() ? Launch(std::move(job)) : FindCover(std::move(job), now);
  }
}

void ListCoordinator::Launch(Job job) {
  const auto waiting = std::make_shared<Job>(std::move(job));
  pager_.Read(
      waiting->request, [waiting] { return waiting->patience.deadline; },
      [this, waiting](absl::StatusOr<Page> page) {
        OnOwnPage(std::move(*waiting), std::move(page), core_.time);
      });
}

void ListCoordinator::OnOwnPage(Job job, absl::StatusOr<Page> page, Now now) {
  if (!page.ok()) return core_.Reply(job.id, page.status());
  if (absl::Status valid = job.quorum.Restart(); !valid.ok())
    return core_.Reply(job.id, std::move(valid));
  job.quorum.NotePage(core_.identity.self, page->ring, page->unlisted,
                      std::move(page->complete));
  const NodeId self = core_.identity.self;
  absl::Status built = CheckBuilt(core_, job.request, page->built_percent);
  if (!built.ok() && job.here) return core_.Reply(job.id, std::move(built));
  const bool enough = built.ok() && IsCovered(job, {self});
  job.page = *std::move(page);
  if (enough && job.seen.empty())
    return Reply(job, std::move(job.page.objects), job.page.more);
  job.digest = DigestOfPage(job.page.objects, job.page.more);
  job.pages = Tally();
  job.pages.Ask(self, Tally::kNoDemand);
  if (built.ok()) job.pages.AddSuccess(self);
  job.different.clear();
  job.deciding = false;
  job.candidates.clear();
  job.undecided = job.unconfirmed = 0;
  job.patience.pause = core_.options.read_hedge_after + job.quorum.Allowance();
  const uint64_t sequence = next_sequence_++;
  auto it = jobs_.emplace(sequence, std::move(job)).first;
  if (DOVETAIL_BUGGIFY("list: hedged at once")) {
    alarms_.Set(sequence, it->second.patience, now.steady);
  } else {
    HedgeLater(sequence, it->second, now);
  }
  if (enough) return Decide(it, now);
  if (!built.ok()) return OnNoPage(it, self, std::move(built), now);
  absl::Status asked =
      AskMore(sequence, it->second, it->second.pages.succeeded());
  DOVETAIL_MARK_IF("list: too few owners reachable", !asked.ok());
  if (!asked.ok()) Fail(it, std::move(asked));
}

absl::Status ListCoordinator::AskMore(uint64_t sequence, Job& job,
                                      std::vector<NodeId> nodes) {
  const size_t given = nodes.size();
  const Cover cover =
      job.quorum.Grow(WithCover(job, std::move(nodes)), [&](NodeId node) {
        return core_.peers.IsUp(node) && !job.pages.WasAsked(node);
      });
  for (size_t i = given; i < cover.nodes.size(); ++i) {
    Ask(sequence, job, cover.nodes[i]);
  }
  return cover.lacking;
}

bool ListCoordinator::IsCovered(const Job& job,
                                const std::vector<NodeId>& nodes) const {
  return ShowsSeen(job, nodes) && (job.here || job.quorum.IsMetBy(nodes));
}

void ListCoordinator::Ask(uint64_t sequence, Job& job, NodeId node) {
  job.pages.Ask(node, Tally::kNoDemand);
  Send(sequence, job, node);
}

void ListCoordinator::Send(uint64_t sequence, const Job& job, NodeId node) {
  core_.Send(
      node, PartitionId{0},
      ListQuery{{core_.identity.actor, sequence}, job.request, job.digest});
}

void ListCoordinator::OnQuery(NodeId from, PartitionId partition,
                              const ListQuery& query) {
  const std::pair ticket(query.ticket.incarnation, query.ticket.sequence);
  const auto [entry, is_new] =
      answering_.try_emplace(ticket, Answering{core_.steady, {}});
  // A coordinator that still waits repeats its query at doubling intervals.
  entry->second.deadline = core_.steady + absl::Seconds(10) +
                           2 * (core_.steady - entry->second.since);
  if (!is_new) return;
  pager_.Read(
      query.request, [this, ticket] { return answering_.at(ticket).deadline; },
      [this, from, partition, query, ticket](absl::StatusOr<Page> page) {
        answering_.erase(ticket);
        Answer(from, partition, query, std::move(page));
      });
}

void ListCoordinator::Answer(NodeId from, PartitionId partition,
                             const ListQuery& query,
                             absl::StatusOr<Page> page) {
  if (page.ok()) {
    absl::Status built = CheckBuilt(core_, query.request, page->built_percent);
    if (!built.ok()) page = std::move(built);
  }
  ListAnswer answer;
  answer.ticket = query.ticket;
  if (!page.ok()) {
    DOVETAIL_MARK("list: a node cannot answer");
    answer.status = page.status();
  } else if (DOVETAIL_BUGGIFY("list: refused by a node")) {
    answer.status = absl::UnavailableError("as if it was not up to it");
  } else {
    answer.same = DigestOfPage(page->objects, page->more) == query.digest &&
                  !DOVETAIL_BUGGIFY("list: the same, in full");
    answer.unlisted = std::move(page->unlisted);
    if (query.request.index) answer.built_percent = page->built_percent;
    answer.ring = page->ring;
    answer.complete = std::move(page->complete);
    if (!answer.same) {
      answer.objects = std::move(page->objects);
      answer.more = page->more;
    }
  }
  core_.Send(from, partition, std::move(answer));
}

void ListCoordinator::OnAnswer(NodeId from, ListAnswer answer, Now now) {
  if (answer.ticket.incarnation != core_.identity.actor) return;
  auto it = jobs_.find(answer.ticket.sequence);
  DOVETAIL_MARK_IF("list: nobody waits for this answer", it == jobs_.end());
  if (it == jobs_.end()) return;
  Job& job = it->second;
  if (job.covering || job.deciding || !job.pages.WasAsked(from) ||
      job.pages.Answered(from)) {
    return;
  }
  if (answer.status.ok() && job.quorum.fenced() &&
      answer.ring != core_.placement.ring() &&
      !DOVETAIL_MUTANT("votes: listings count any ring")) {
    answer.status = CheckDiskAdmitted(core_.placement, from, answer.ring);
    if (answer.status.ok()) return;  // it is asked again
  }
  if (answer.status.ok() && !answer.same) {
    answer.status = CheckAnswer(job.request, answer);
    core_.stats.corruptions += answer.status.ok() ? 0 : 1;
  }
  if (!answer.status.ok())
    return OnNoPage(it, from, std::move(answer.status), now);
  job.pages.AddSuccess(from);
  job.page.built_percent =
      std::min(job.page.built_percent, answer.built_percent);
  job.quorum.NotePage(from, answer.ring, answer.unlisted,
                      std::move(answer.complete));
  if (!answer.same) {
    job.different.emplace_back(
        from, Page{std::move(answer.objects), answer.more, {}});
  }
  if (IsCovered(job, job.pages.succeeded())) return Decide(it, now);
  if (answer.unlisted.empty() && !core_.placement.moves()) return;
  DOVETAIL_MARK("list: a node is being filled, and others are asked");
  absl::Status asked = AskMore(it->first, job, job.pages.Hoped());
  if (!asked.ok()) Fail(it, std::move(asked));
}

void ListCoordinator::OnNoPage(Jobs::iterator it, NodeId from, absl::Status why,
                               Now now) {
  Job& job = it->second;
  job.pages.AddFailure(from);
  job.pageless.push_back(from);
  job.last_error = std::move(why);
  // Those that may still answer count as if they had.
  if (job.quorum.asks_all() ||
      !AskMore(it->first, job, job.pages.Hoped()).ok()) {
    DOVETAIL_MARK("list: R cannot be met any more");
    Fail(it, job.last_error);
  } else if (!MayShowSeen(job)) {
    DOVETAIL_MARK("list: who covers its session has no page");
    CoverAnew(it, now);
  }
}

void ListCoordinator::Decide(Jobs::iterator it, Now now) {
  Job& job = it->second;
  job.deciding = true;
  if (!job.different.empty()) {
    DOVETAIL_MARK("list: nodes differ");
    Gather(job);
    for (size_t i = 0; i < job.candidates.size(); ++i) {
      if (!job.candidates[i].present) AskPresence(it->first, job, i, now);
    }
  }
  BeginToConfirm(it->first, job);
  if (job.undecided == 0 && job.unconfirmed == 0) return Finish(it);
  HedgeLater(it->first, job, now);
}

// Makes the candidates of the pages, up to the least end.
void ListCoordinator::Gather(Job& job) const {
  std::map<Listed, std::vector<NodeId>> shown_by;
  job.more = false;
  job.end.reset();
  const auto add = [&](const Page& page, NodeId node) {
    for (const Listed& object : page.objects) shown_by[object].push_back(node);
    if (!page.more) return;
    job.more = true;
    const Listed& end = page.objects.back();
    if (!job.end || end < *job.end) job.end = end;
  };
  const std::vector<NodeId>& answered = job.pages.succeeded();
  for (NodeId node : answered) {
    const auto other =
        std::find_if(job.different.begin(), job.different.end(),
                     [&](const auto& page) { return page.first == node; });
    add(other != job.different.end() ? other->second : job.page, node);
  }
  job.candidates.clear();
  job.undecided = 0;
  std::optional<Listed> last;
  for (const auto& [object, nodes] : shown_by) {
    if (job.end && *job.end < object &&
        !DOVETAIL_MUTANT("list: pages are not cut at the least end")) {
      return;
    }
    const PartitionId partition =
        core_.PartitionOf(job.request.bucket, object.key);
    const auto owns = [&](NodeId node) {
      return core_.placement.Concerns(node, partition);
    };
    const auto shown = std::count_if(nodes.begin(), nodes.end(), owns);
    // A node that owned it long ago has no say.
    if (shown == 0) continue;
    // Who is being filled need not show it yet, unless its page counts (for
    // what came since a new ring, or what the session saw): then it may be gone
    // there.
    const auto says = [&](NodeId node) {
      return owns(node) && (!job.quorum.IsUnlisted(node, partition) ||
                            CoversSeen(job, partition, node) ||
                            (core_.placement.moves() &&
                             core_.placement.Owns(node, partition)));
    };
    const auto should = std::count_if(answered.begin(), answered.end(), says);
    const bool agreed =
        job.request.index ||
        (should > 0 &&
         should == std::count_if(nodes.begin(), nodes.end(), says));
    if (job.candidates.size() >= job.request.limit ||
        (!agreed &&
         job.undecided >= std::max<size_t>(1, core_.options.list_reads_max))) {
      DOVETAIL_MARK("list: the joined page ends early");
      job.more = true;
      job.end = last;
      return;
    }
    Candidate candidate{object, std::nullopt};
    if (agreed || DOVETAIL_MUTANT("list: what only some show is there")) {
      candidate.present = true;
    } else if (DOVETAIL_MUTANT("list: what only some show is left out")) {
      candidate.present = false;
    } else {
      ++job.undecided;
    }
    job.candidates.push_back(std::move(candidate));
    last = object;
  }
}

void ListCoordinator::AskPresence(uint64_t sequence, const Job& job,
                                  size_t place, Now now) {
  const Listed& object = job.candidates[place].object;
  PresenceQuery query;
  query.ticket = {core_.identity.actor, sequence};
  query.place = static_cast<uint32_t>(place);
  query.object = {job.request.bucket, object.key, object.type};
  query.timeout = job.patience.deadline - now.steady;
  const PartitionId partition =
      core_.PartitionOf(query.object.bucket, query.object.key);
  job.quorum.SetLevel(partition, query);
  const auto seen = job.seen.find(partition);
  if (seen != job.seen.end() &&
      !DOVETAIL_MUTANT("list: what some show is decided without the session")) {
    query.session = seen->second.token;
  }
  NodeId owner = core_.identity.self;
  if (!core_.placement.Owns(owner, partition) && !query.local) {
    const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
    const auto up =
        std::find_if(owners.begin(), owners.end(),
                     [&](NodeId node) { return core_.peers.IsUp(node); });
    owner = up != owners.end() ? *up : owners.front();
  }
  core_.Send(owner, partition, std::move(query));
}

void ListCoordinator::OnPresence(const PresenceAnswer& answer) {
  if (answer.ticket.incarnation != core_.identity.actor) return;
  auto it = jobs_.find(answer.ticket.sequence);
  if (it == jobs_.end()) return;
  Job& job = it->second;
  if (!job.deciding || answer.place >= job.candidates.size()) return;
  Candidate& candidate = job.candidates[answer.place];
  if (candidate.present) return;
  if (!answer.status.ok()) {
    DOVETAIL_MARK("list: an object cannot be decided");
    return Fail(it, answer.status);
  }
  DOVETAIL_MARK_IF("list: some node shows what is gone", !answer.present);
  candidate.present = answer.present;
  --job.undecided;
  if (job.undecided == 0 && job.unconfirmed == 0) Finish(it);
}

void ListCoordinator::Reply(const Job& job, std::vector<Listed> objects,
                            bool more) {
  ListReply reply{{}, more};
  reply.objects.reserve(objects.size());
  for (Listed& object : objects)
    AppendToReply(job.request, std::move(object), reply);
  if (job.request.index && job.request.index->progress)
    reply.built_percent = job.page.built_percent;
  core_.Reply(job.id, std::move(reply));
}

void ListCoordinator::Finish(Jobs::iterator it) {
  Job& job = it->second;
  if (job.different.empty()) {
    Reply(job, std::move(job.page.objects), job.page.more);
    return EraseJob(it, job.patience);
  }
  std::vector<Listed> objects;
  for (Candidate& candidate : job.candidates) {
    if (*candidate.present) objects.push_back(std::move(candidate.object));
  }
  if (objects.empty() && job.more) {
    DOVETAIL_MARK("list: a page of nothing but deleted objects");
    // It would leave the client without a place to go on from.
    Job rest = std::move(job);
    SetListedAfter(rest.request, *rest.end);
    EraseJob(it, rest.patience);
    return Launch(std::move(rest));
  }
  Reply(job, std::move(objects), job.more);
  EraseJob(it, job.patience);
}

void ListCoordinator::Fail(Jobs::iterator it, absl::Status why) {
  core_.Reply(it->second.id, std::move(why));
  EraseJob(it, it->second.patience);
}

void ListCoordinator::EraseJob(Jobs::iterator it, const Patience& patience) {
  alarms_.Clear(it->first, patience);
  jobs_.erase(it);
}

void ListCoordinator::OnPeerDown(NodeId peer, Now /*now*/) {
  std::vector<uint64_t> uncovered;
  for (auto& [sequence, job] : jobs_) {
    if (job.covering) continue;
    if (!MayShowSeen(job)) {
      uncovered.push_back(sequence);
      continue;
    }
    if (job.deciding || !job.pages.WasAsked(peer) || job.pages.Answered(peer)) {
      continue;
    }
    DOVETAIL_MARK("list: a node that was asked goes down");
    std::vector<NodeId> hoped = job.pages.Hoped();
    std::erase(hoped, peer);
    // Without others, its answer may be on its way: the deadline decides.
    AskMore(sequence, job, std::move(hoped)).IgnoreError();
  }
  for (uint64_t sequence : uncovered) {
    DOVETAIL_MARK("list: who covers its session goes down");
    CoverAnew(jobs_.find(sequence), core_.time);
  }
}

void ListCoordinator::OnTimers(Now now) {
  pager_.OnTimers(now);
  LaunchCovered();
  while (const auto sequence = alarms_.Take(now)) {
    const auto it = jobs_.find(*sequence);
    DOVETAIL_CHECK(it != jobs_.end());
    if (it->second.patience.deadline <= now.steady) {
      DOVETAIL_MARK("list: its deadline passes");
      Fail(it, DeadlineOf(it->second));
    } else {
      Hedge(*sequence, it->second, now);
    }
  }
}

// Questions and answers may get lost; an answer that comes twice counts once.
void ListCoordinator::Hedge(uint64_t sequence, Job& job, Now now) {
  if (!job.covering && !MayShowSeen(job)) {
    DOVETAIL_MARK("list: its session is to be covered anew");
    return CoverAnew(jobs_.find(sequence), now);
  }
  if (job.covering) {
    AskAgainForCover(sequence, job);
  } else if (job.deciding) {
    DOVETAIL_MARK("list: what is undecided is asked again");
    for (size_t i = 0; i < job.candidates.size(); ++i) {
      if (!job.candidates[i].present) AskPresence(sequence, job, i, now);
    }
    AskToConfirm(sequence, job);
  } else {
    DOVETAIL_MARK("list: hedged");
    // As if those that are silent were not there; whoever comes first counts.
    const size_t asked = job.pages.asked();
    AskMore(sequence, job, job.pages.succeeded()).IgnoreError();
    const bool others = job.pages.asked() > asked;
    for (NodeId node : job.pages.Hoped()) {
      if (others || job.pages.Answered(node) || !core_.peers.IsUp(node))
        continue;
      DOVETAIL_MARK("list: who is silent is asked again");
      Send(sequence, job, node);
    }
  }
  HedgeLater(sequence, job, now);
  absl::Duration& pause = job.patience.pause;
  pause *= 2;
  if (job.covering) {
    pause = std::min(
        pause, core_.options.session_ask_again_max + job.quorum.Allowance());
  }
}

void ListCoordinator::OnTurnFailed(const FailedTurn& why) {
  DOVETAIL_MARK_IF("list: a turn failed under it", !jobs_.empty());
  while (!jobs_.empty()) Fail(jobs_.begin(), why.of_reads);
}

}  // namespace dovetail::replica
