#include "replica/repair/range_sync.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/splitmix.h"

namespace dovetail::replica {
namespace {

// A source that does not answer is given up after so many times.
constexpr int kFailuresMax = 3;
// So many rounds a partition waits for events that rows it was mended with show
// already. They come with the next summaries of who answered; if it is gone for
// good, perhaps nobody else has them.
constexpr uint64_t kAheadRoundsMax = 30;
// Nobody who is in reach waits for longer, or is read again within it. Who
// comes back later still waits brings these events back, and all let go again.
constexpr uint64_t kLetGoRoundsMax = 10 * kAheadRoundsMax;
// Rows that are read for one question, about: a few ms.
constexpr size_t kPrintsPerQuery = 1024;
// Keys that are named in it, about: one may take 200 KB.
constexpr size_t kQueryBytesMax = 1 << 20;

// How much of the partition has come. Keys are spread evenly by their hash, but
// for those of a large object, which has one: nobody says how many there are.
// So where a leaf that is not done has far more rows than others, as many are
// expected in all as there were events, which is right for what was added once,
// and else too many.
double FractionDone(const Partition& partition, uint32_t partitions) {
  constexpr int64_t kFew = 256;
  const KeyRange all = partition.rows().RowRange();
  uint32_t leaves = 0;
  int64_t in_part = 0;  // rows of the largest leaf that is done in part
  for (const KeyRange& done : partition.repair().progress().done.All()) {
    uint32_t end = kLeavesPerPartition;
    if (done.end != all.end) {
      end = LeafOfRowKey(done.end, partitions);
      in_part = std::max(
          in_part,
          partition.rows().sums().leaf(static_cast<uint16_t>(end)).count);
    }
    leaves +=
        end -
        (done.begin == all.begin ? 0 : LeafOfRowKey(done.begin, partitions));
  }
  const double by_keys = static_cast<double>(leaves) / kLeavesPerPartition;
  const int64_t rows = partition.rows().sums().total().count;
  const int64_t even = (rows - in_part) / std::max<int64_t>(1, leaves);
  if (in_part <= 2 * even + kFew) return by_keys;
  const size_t events =
      partition.repair().progress().common.compact().applied.dot_count();
  return std::min(1 - 1.0 / kLeavesPerPartition,
                  static_cast<double>(rows) /
                      static_cast<double>(std::max<size_t>(1, events)));
}

}  // namespace

// --- The replica that lacks something ----------------------------------------

void RangeSync::Start(absl::Span<const NodeId> sources, PartitionId id, Now now,
                      const std::optional<std::string>& until) {
  Partition& partition = core_.Get(id);
  if (Running(id) || !partition.state().May(Use::kHold) ||
      sources.front() == core_.identity.self) {
    return;
  }
  core_.touched.push_back(id);
  if (partition.repair().progress().active) {
    DOVETAIL_MARK("ranges: goes on where it had come to");
  } else {
    ++core_.stats.range_syncs;
    partition.repair().BeginRanges();
  }
  sources_.Prefer(id, sources);
  Open(sources_.Pick(id, sources), id, now, until, Kind::kCatchUp);
}

void RangeSync::Unite(NodeId peer, PartitionId id, Now now) {
  if (Running(id) || core_.Get(id).StateDigest() == Hash128{}) return;
  DOVETAIL_MARK("ranges: the same events, and not the same rows");
  ++core_.stats.divergences;
  core_.Get(id).repair().FindUnrecordedDots();
  Open(peer, id, now, std::nullopt, Kind::kUnite);
}

bool RangeSync::WaitsInVain(const Partition& partition) {
  const RangeProgress& progress = partition.repair().progress();
  if (progress.active || !progress.lost.empty() || partition.repair().exact()) {
    ahead_since_.erase(partition.id());
    return false;
  }
  const auto since = ahead_since_.try_emplace(partition.id(), rounds_).first;
  return rounds_ - since->second >= kAheadRoundsMax;
}

void RangeSync::Round(Now now) {
  ++rounds_;
  if (sessions_.empty()) window_.OnIdle();
  std::erase_if(let_go_, [&](const auto& it) {
    return rounds_ - it.second.round > kLetGoRoundsMax;
  });
  for (const auto& partition : core_.partitions) {
    partition->rows().VouchAgain();
    const PartitionId id = partition->id();
    const bool idle = !Running(id) && partition->state().May(Use::kHold);
    if (WaitsInVain(*partition) && partition->state().May(Use::kHold)) {
      DOVETAIL_MARK("ranges: what it is ahead by does not come");
      core_.touched.push_back(id);
      ++core_.stats.range_syncs;
      // Who is read from next may lack as well what the rows show already.
      const crdt::EventSet said =
          DOVETAIL_MUTANT("ranges: what is ahead is let go")
              ? crdt::EventSet()
              : said_by_owners_(id);
      LetGo& let_go = let_go_[id];
      let_go.events.UnionWith(
          Coverage(said, partition->folds())
              .Missing(partition->repair().progress().ahead));
      let_go.round = rounds_;
      partition->repair().GiveUpAhead(said);
      partition->repair().BeginRanges();
    }
    const RangeProgress& progress = partition->repair().progress();
    if (progress.active && partition->empty() && !core_.IsOwner(id) && idle) {
      // Another ring came before anything did.
      core_.touched.push_back(id);
      partition->repair().AbandonRanges();
    }
    const bool mends = !progress.active && !progress.lost.empty();
    if (!mends && !HasRoom()) continue;
    if ((!progress.active && !mends) || !idle || !core_.IsOwner(id)) continue;
    std::vector<NodeId> sources = core_.OwnersAndBefore(id);
    if (sources.empty() && progress.active) {
      // Who held some of it for this node has handed that over and let go, or
      // says again what it has.
      DOVETAIL_MARK("ranges: nobody is left to read from");
      core_.touched.push_back(id);
      partition->repair().AbandonRanges();
      continue;
    }
    sources = SourcesAmong(std::move(sources), id);
    if (mends && core_.placement.Owners(id).size() == 1 && sources.empty() &&
        core_.options.accept_loss) {
      DOVETAIL_MARK("mend: nobody else ever had it");
      core_.touched.push_back(id);
      ++core_.stats.losses_accepted;
      partition->repair().AcceptLoss();
    }
    if (sources.empty()) continue;
    if (mends) sources_.Prefer(id, sources);
    const NodeId source = sources_.Pick(id, sources);
    DOVETAIL_MARK_IF("mend: begins", mends);
    core_.touched.push_back(id);
    Open(source, id, now, std::nullopt, mends ? Kind::kMend : Kind::kCatchUp);
    const auto opened = sessions_.find(id);
    if (mends && opened != sessions_.end()) {
      opened->second.accepts_loss = AcceptsLoss(id, sources);
    }
  }
}

std::vector<NodeId> RangeSync::SourcesAmong(std::vector<NodeId> nodes,
                                            PartitionId id) const {
  if (core_.placement.moves() && core_.quorum.AnotherIsWhole(id)) {
    std::erase_if(nodes, [&](NodeId node) {
      return !core_.quorum.IsProbablyWhole(node, id);
    });
  } else if (core_.placement.moves()) {
    DOVETAIL_MARK("ranges: nobody is whole, so all are sources");
    for (const NodeId node : core_.quorum.ReportersOf(id)) {
      if (!core_.placement.Concerns(node, id)) nodes.push_back(node);
    }
  }
  std::erase_if(nodes, [&](NodeId node) { return !core_.peers.IsUp(node); });
  return nodes;
}

bool RangeSync::AcceptsLoss(PartitionId id,
                            const std::vector<NodeId>& sources) const {
  const auto lacking = lacking_.find(id);
  if (!core_.options.accept_loss || lacking == lacking_.end()) return false;
  return std::all_of(sources.begin(), sources.end(), [&](NodeId source) {
    return lacking->second.contains(source);
  });
}

size_t RangeSync::CountTransfers() const {
  return static_cast<size_t>(std::ranges::count_if(
      sessions_,
      [](const auto& it) { return it.second.kind == Kind::kCatchUp; }));
}

bool RangeSync::HasRoom() const {
  if (paused_) return false;
  const bool room = CountTransfers() < window_.size();
  DOVETAIL_MARK_IF("ranges: one more has to wait", !room);
  return room;
}

absl::Duration RangeSync::Pace(PartitionId id, const RangeAnswer& answer,
                               Now now) {
  const size_t bytes = BytesOf(answer.parts);
  bytes_[id] += bytes;
  pace_.Moved(RowsIn(answer.parts), bytes, now.steady);
  return pace_.free_at();
}

void RangeSync::Open(NodeId source, PartitionId id, Now now,
                     const std::optional<std::string>& until, Kind kind) {
  const Partition& partition = core_.Get(id);
  Session& session = sessions_[id];
  session.source = source;
  session.until = until;
  session.kind = kind;
  session.loads = partition.loads();
  Plan(session, partition);
  Ask(id, session, now);
}

void RangeSync::Plan(Session& session, const Partition& partition) {
  session.todo.clear();
  session.asked.clear();
  session.gathered = {};
  const uint32_t partitions = core_.placement.partitions();
  if (session.kind == Kind::kMend) {
    for (KeyRange& lost : partition.repair().progress().lost.All()) {
      session.todo.push_back({std::move(lost), true});
    }
    return;
  }
  KeyRange all = partition.rows().RowRange();
  if (session.until && EndBefore(*session.until, all.end)) {
    all.end = *session.until;
  }
  if (!BeforeEnd(all.begin, all.end)) return;
  const KeyRanges none;
  const KeyRanges& done = session.kind == Kind::kCatchUp
                              ? partition.repair().progress().done
                              : none;
  for (const KeyRange& missing : done.Missing(all)) {
    for (KeyRange& piece : AtLeaves(missing, partition.id(), partitions)) {
      session.todo.push_back({std::move(piece), false});
    }
  }
}

void RangeSync::Ask(PartitionId id, Session& session, Now now) {
  if (session.gathered.next()) {
    RangeQuery query;
    query.ticket = {core_.identity.actor, session.sequence};
    query.slice = session.gathered.next();
    return Send(id, session, std::move(query), now);
  }
  if (session.todo.empty()) return Finish(id);
  session.sequence = next_sequence_++;
  ReadAhead ahead =
      core_.background_reads ? RowsToAskAbout(id, session) : ReadAhead();
  if (ahead.ranges.empty()) return SendQuery(id, session, now);
  DOVETAIL_MARK("ranges: rows are read ahead");
  session.deadline = absl::InfiniteDuration();
  core_.ReadInBackground(
      std::move(ahead),
      [this, id, sequence = session.sequence](bool, Now then) {
        const auto it = sessions_.find(id);
        if (it == sessions_.end() || it->second.sequence != sequence) return;
        SendQuery(id, it->second, then);
      });
}

ReadAhead RangeSync::RowsToAskAbout(PartitionId id,
                                    const Session& session) const {
  ReadAhead ahead{Family::kRows, {}, core_.options.big_leaf_rows};
  const size_t count =
      std::min({session.todo.size(), session.asks_max, kPrintsPerQuery});
  for (size_t i = 0; i < count; ++i) {
    const Session::Todo& todo = session.todo[i];
    const auto leaves = LeavesOf(todo.range, id, core_.placement.partitions());
    // Several leaves are described by their sums.
    if (todo.rows || !leaves || leaves->end - leaves->first == 1)
      ahead.ranges.push_back(todo.range);
  }
  return ahead;
}

void RangeSync::SendQuery(PartitionId id, Session& session, Now now) {
  Partition& partition = core_.Get(id);
  session.salt =
      SplitMix(crdt::ActorBits(core_.identity.actor) + session.sequence).Next();
  RangeQuery query;
  query.ticket = {core_.identity.actor, session.sequence};
  query.salt = session.salt;
  query.context_print = PrintOfContext(session.context.compact());
  partition.repair().WatchAgain();
  size_t prints = 0, bytes = 0;
  while (!session.todo.empty() && query.asks.size() < session.asks_max &&
         prints < kPrintsPerQuery && bytes < kQueryBytesMax) {
    const Session::Todo todo = std::move(session.todo.front());
    session.todo.pop_front();
    uint8_t print_bytes = todo.print_bytes;
    if (print_bytes == kPrintBytesShort &&
        DOVETAIL_BUGGIFY("ranges: prints of one byte")) {
      print_bytes = 1;
    }
    absl::StatusOr<RangeQuestion> question =
        todo.rows
            ? partition.rows().AskForRows(todo.range, session.salt, print_bytes)
            : partition.rows().Ask(todo.range, session.salt, print_bytes);
    if (!question.ok()) {
      DOVETAIL_MARK("ranges: rows here cannot be read");
      ++core_.stats.corruptions;
      return End(id);
    }
    if (EndBefore(question->range.end, todo.range.end)) {
      session.todo.push_front({{question->range.end, todo.range.end},
                               session.kind == Kind::kMend,
                               todo.print_bytes});
    }
    prints += CostOf(*question);
    bytes += BytesOf(question->ask);
    query.asks.push_back(question->ask);
    session.asked.push_back(*std::move(question));
    if (DOVETAIL_BUGGIFY("ranges: one question at a time")) break;
  }
  Send(id, session, std::move(query), now);
}

void RangeSync::Send(PartitionId id, Session& session, RangeQuery query,
                     Now now) {
  if (session.kind == Kind::kCatchUp) {
    if (core_.peers.RoundTripTo(session.source) > absl::ZeroDuration()) {
      query.chunks = window_.ChunksFor(CountTransfers());
    } else if (pace_.is_unthrottled()) {
      query.chunks = TransferWindow::ChunksWhileIdle(
          session.chunks, now.steady - session.asked_at);
    }
  }
  session.chunks = query.chunks;
  session.asked_at = now.steady;
  // TCP's slow start may take several round trips for one answer.
  session.deadline =
      now.steady + kPatience + 4 * core_.peers.AllowanceFor(session.source);
  core_.Send(session.source, id, std::move(query));
}

void RangeSync::OnAnswer(NodeId from, PartitionId id, RangeAnswer answer,
                         Now now) {
  const auto it = sessions_.find(id);
  if (it == sessions_.end() || it->second.source != from ||
      answer.ticket != ReadTicket{core_.identity.actor, it->second.sequence} ||
      it->second.asked.empty() || !it->second.gathered.Awaits(answer)) {
    DOVETAIL_MARK("ranges: an answer that nobody waits for");
    return;
  }
  Session& session = it->second;
  Partition& partition = core_.Get(id);
  if (session.loads != partition.loads() || partition.state().quarantined() ||
      (session.kind == Kind::kCatchUp &&
       !partition.repair().progress().active)) {
    return End(id);
  }
  if (!answer.status.ok()) {
    DOVETAIL_MARK("ranges: a source cannot answer");
    // Who is being filled may wait for this very node to be mended.
    if (session.kind == Kind::kMend &&
        !core_.quorum.IsProbablyWhole(from, id) && !session.gathered.next() &&
        !DOVETAIL_MUTANT("mend: waits for who is being filled")) {
      DOVETAIL_MARK("mend: who is being filled gives nothing back");
      lacking_[id].insert(from);
    }
    return End(id);  // the next round of anti-entropy looks for another
  }
  const absl::Duration next =
      session.kind == Kind::kCatchUp ? Pace(id, answer, now) : now.steady;
  session.failures = 0;
  const absl::Duration round_trip = core_.peers.RoundTripTo(from);
  if (session.kind == Kind::kCatchUp) {
    window_.OnAnswer(from, session.chunks, round_trip,
                     std::max(next, now.steady) - session.asked_at);
    sources_.OnProgress();
  }
  if (answer.slice && !session.gathered.Take(answer).ok()) {
    ++core_.stats.corruptions;
    return End(id);
  }
  if (session.gathered.next()) return AskInTime(id, session, next, now);
  if (!answer.context_same)
    session.context = FoldedContext(std::move(answer.context));
  core_.touched.push_back(id);
  const absl::Status taken = Take(partition, session, answer);
  if (!taken.ok()) {
    if (!absl::IsUnavailable(taken)) ++core_.stats.corruptions;
    return End(id);
  }
  for (const RangePart& part : answer.parts) {
    for (const RangeRow& row : part.rows) core_.ReceiveStamps(row.leaf, now);
  }
  if (session.kind == Kind::kCatchUp && round_trip > absl::ZeroDuration() &&
      !session.todo.empty() && CountTransfers() > 2 * window_.size()) {
    // The window has shrunk. A later round resumes this partition.
    sources_.OnServed(id);
    return End(id);
  }
  AskInTime(id, session, next, now);
}

void RangeSync::AskInTime(PartitionId id, Session& session, absl::Duration next,
                          Now now) {
  if (session.kind != Kind::kCatchUp) return Ask(id, session, now);
  // Less is not worth a timer.
  constexpr absl::Duration kWaitMin = absl::Milliseconds(1);
  if (!paused_ && next <= now.steady + kWaitMin) return Ask(id, session, now);
  DOVETAIL_MARK("ranges: the next question waits");
  session.waits_until = next;
  session.deadline = pace_.AskAgainAt(now.steady);
}

bool RangeSync::HasToWait(const Session& session, Now now) const {
  return paused_ ||
         now.steady < std::min(*session.waits_until, pace_.free_at());
}

void RangeSync::End(PartitionId id) {
  sessions_.erase(id);
  core_.Get(id).repair().StopWatching();
}

void RangeSync::Finish(PartitionId id) {
  Partition& partition = core_.Get(id);
  const Session session = std::move(sessions_.at(id));
  End(id);
  sources_.OnServed(id);
  if (session.kind == Kind::kMend) {
    DOVETAIL_MARK("mend: done");
    lacking_.erase(id);
    ++core_.stats.mended;
    return;
  }
  if (session.kind == Kind::kUnite) {
    if (session.context.compact().applied == partition.applied().compact()) {
      partition.repair().UniteSuperseded(session.context.compact().superseded);
    }
    return;
  }
  if (!partition.repair().RangesDone()) return;  // it was to stop here
  DOVETAIL_MARK("ranges: done");
  partition.repair().FinishRanges();
  ++core_.stats.range_syncs_done;
}

// --- What happens meanwhile --------------------------------------------------

void RangeSync::OnPeerDown(NodeId peer, Now /*now*/) {
  EndWhere([&](PartitionId, const Session& session) {
    return session.source == peer;
  });
}

void RangeSync::OnPlacement(Now /*now*/) {
  EndWhere([&](PartitionId id, const Session& session) {
    return !core_.IsOwner(id) || !core_.peers.IsUp(session.source);
  });
}

void RangeSync::OnTurnFailed(const FailedTurn& /*why*/) {
  EndWhere([&](PartitionId id, const Session& session) {
    return session.loads != core_.Get(id).loads();
  });
}

void RangeSync::EndWhere(
    absl::FunctionRef<bool(PartitionId, const Session&)> over) {
  std::vector<PartitionId> ended;
  for (const auto& [id, session] : sessions_) {
    if (over(id, session)) ended.push_back(id);
  }
  for (const PartitionId id : ended) End(id);
}

void RangeSync::OnTimers(Now now) {
  std::vector<PartitionId> due;
  for (const auto& [id, session] : sessions_) {
    if (now.steady >= session.deadline) due.push_back(id);
  }
  for (const PartitionId id : due) {
    Session& session = sessions_.at(id);
    if (session.waits_until && session.loads == core_.Get(id).loads()) {
      if (HasToWait(session, now)) {
        session.deadline = paused_ ? now.steady + kPatience
                                   : std::min(*session.waits_until,
                                              pace_.AskAgainAt(now.steady));
        continue;
      }
      session.waits_until.reset();
      core_.touched.push_back(id);
      Ask(id, session, now);
      continue;
    }
    window_.OnTimeout();
    if (++session.failures >= kFailuresMax ||
        session.loads != core_.Get(id).loads()) {
      DOVETAIL_MARK("ranges: a source is given up");
      End(id);
      continue;
    }
    DOVETAIL_MARK("ranges: asked again");
    if (!session.gathered.next()) Plan(session, core_.Get(id));
    Ask(id, session, now);
  }
}

absl::Duration RangeSync::next_deadline() const {
  absl::Duration next = absl::InfiniteDuration();
  for (const auto& [id, session] : sessions_) {
    next = std::min(next, session.deadline);
  }
  return next;
}

Transfer RangeSync::ProgressOf(PartitionId id) const {
  Transfer transfer;
  transfer.partition = id;
  const auto session = sessions_.find(id);
  if (session != sessions_.end()) transfer.source = session->second.source;
  const auto bytes = bytes_.find(id);
  if (bytes != bytes_.end()) transfer.bytes = bytes->second;
  const Partition& partition = core_.Get(id);
  if (!partition.repair().progress().active) return transfer;
  transfer.ranges_done = FractionDone(partition, core_.placement.partitions());
  return transfer;
}

}  // namespace dovetail::replica
