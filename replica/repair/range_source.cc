#include "replica/repair/range_source.h"

#include <algorithm>
#include <utility>

#include "crdt/hooks.h"
#include "replica/repair/range_sync.h"
#include "replica/splitmix.h"

namespace dovetail::replica {
namespace {

// Rows that are read for sums, which is quicker: what the cuts of one question
// stand for that were made from rows.
constexpr uint64_t kSumRowsPerAnswer = 64 * 256;
// Questions that wait; who asks one more is not heard, and asks again.
constexpr size_t kWaitingMax = 1024;
// Who still waits has asked again within so many times its patience, however
// long the way here is.
constexpr int kPatiences = 2;
// Between two slices the asker may wait for its pace, and the question here.
constexpr absl::Duration kSlicesKept = absl::Minutes(1);
// Less is not worth a timer.
constexpr absl::Duration kShort = absl::Milliseconds(1);

// What the asker asks about.
KeyRange RangeOf(const RangeAsk& ask, PartitionId partition,
                 uint32_t partitions) {
  if (const auto* rows = std::get_if<AskRows>(&ask)) return rows->range;
  if (const auto* cuts = std::get_if<AskCuts>(&ask)) {
    return {cuts->begin, cuts->ends.back()};
  }
  const LeafSpan leaves = std::get<AskLeaves>(ask).leaves;
  return RowsOfLeaves(partition, partitions, leaves.first, leaves.end);
}

}  // namespace

bool RangeSource::MayAnswer(Now now) const {
  return pace_.free_at() <= now.steady + kShort;
}

void RangeSource::OnQuery(NodeId from, PartitionId id, RangeQuery query,
                          Now now) {
  const auto same = [&](const Waiting& it) {
    return it.from == from && it.partition == id;
  };
  const auto waits = std::find_if(waiting_.begin(), waiting_.end(), same);
  if (waits != waiting_.end()) {  // it keeps its place
    waits->query = std::move(query);
    waits->asked_at = now.steady;
  } else if (waiting_.empty() && MayAnswer(now)) {
    Answer(from, id, query, now);
  } else if (waiting_.size() < kWaitingMax) {
    DOVETAIL_MARK("ranges: an answer waits");
    waiting_.push_back({from, id, std::move(query), now.steady});
  }
  SetDeadline(now);
}

void RangeSource::OnTimers(Now now) {
  while (!waiting_.empty() && MayAnswer(now)) {
    const Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    if (now.steady - next.asked_at >
        kPatiences * RangeSync::kPatience +
            4 * core_.peers.AllowanceFor(next.from)) {
      DOVETAIL_MARK("ranges: who asked has given up");
      continue;
    }
    Answer(next.from, next.partition, next.query, now);
  }
  SetDeadline(now);
}

void RangeSource::OnPeerDown(NodeId peer, Now /*now*/) {
  std::erase_if(waiting_, [&](const Waiting& it) { return it.from == peer; });
  std::erase_if(unsynced_, [&](const Unsynced& it) { return it.to == peer; });
  std::erase_if(sliced_,
                [&](const auto& it) { return it.first.first == peer; });
}

void RangeSource::OnTurnFailed(const FailedTurn& /*why*/) {
  unsynced_.clear();
  sliced_.clear();
}

void RangeSource::Round(Now now) {
  std::erase_if(sliced_, [&](const auto& it) {
    return now.steady - it.second.asked_at > kSlicesKept;
  });
}

void RangeSource::SetDeadline(Now now) {
  ask_again_at_ = waiting_.empty() ? absl::InfiniteDuration()
                                   : pace_.AskAgainAt(now.steady);
}

absl::StatusOr<RangePart> RangeSource::PartOf(Partition& partition,
                                              const RangeAsk& ask,
                                              uint64_t salt, size_t bytes_max,
                                              uint64_t& rows_left,
                                              uint64_t& sum_rows) {
  const auto* in_rows = std::get_if<AskRows>(&ask);
  if (in_rows == nullptr) {
    return partition.rows().Answer(ask, salt, bytes_max, sum_rows);
  }
  AskRows front = *in_rows;
  uint64_t left = rows_left;
  DOVETAIL_ASSIGN_OR_RETURN(
      front.range,
      partition.rows().FrontOf(front.range, left, !front.prints.empty()));
  // A part of a large leaf counts as what the asker has of it.
  rows_left =
      front.prints.empty()
          ? left
          : rows_left - std::min<uint64_t>(rows_left, front.prints.size());
  // The asker takes it for the truth: what is not there it removes.
  if (!DOVETAIL_MUTANT("ranges: answers what is damaged")) {
    DOVETAIL_RETURN_IF_ERROR(partition.rows().Vouch(front.range));
  }
  const std::string end = front.range.end;
  DOVETAIL_ASSIGN_OR_RETURN(
      RangePart part,
      partition.rows().Answer(front, salt, bytes_max, sum_rows));
  if (part.rest.empty() && end != in_rows->range.end) part.rest = end;
  return part;
}

bool RangeSource::AnotherIsBetter(NodeId from, PartitionId id) const {
  const Partition& partition = core_.Get(id);
  // Who has all and is yet to look at it vouches for what it answers.
  const bool filling =
      partition.repair().progress().filling && partition.repair().lacks_rows();
  if (DOVETAIL_MUTANT("ranges: who is being filled says nothing")) {
    return filling;
  }
  // Nobody fills who owns it no longer, and who asks it knows why.
  if (!core_.IsOwner(id)) return false;
  bool better = false;
  if (core_.placement.moves()) {
    const bool partial = core_.quorum.StandingOf(id) == Standing::kPartial &&
                         !core_.quorum.IsProbablyWhole(from, id);
    better = (filling || partial) && core_.quorum.AnotherIsWhole(id);
  } else if (filling) {
    better = std::ranges::any_of(core_.OtherOwners(id), [&](NodeId node) {
      return core_.peers.IsUp(node) && core_.quorum.IsProbablyWhole(node, id);
    });
  }
  // Who has all that the whole have asks for what they lack, too.
  return better && (!sync_.HasAllOfWhole(from, id) ||
                    DOVETAIL_MUTANT("ranges: sent to who has no more"));
}

absl::Status RangeSource::MayTell(NodeId from, const Partition& partition,
                                  const RangeQuery& query) const {
  if (AnotherIsBetter(from, partition.id())) {
    return absl::UnavailableError("the source is still bootstrapping");
  }
  const KeyRanges& lost = partition.repair().progress().lost;
  if (!lost.empty()) {
    const uint32_t partitions = core_.placement.partitions();
    for (const RangeAsk& ask : query.asks) {
      if (!lost.Meets(RangeOf(ask, partition.id(), partitions))) continue;
      DOVETAIL_MARK("ranges: a source is damaged there");
      return absl::UnavailableError("the source is itself being repaired");
    }
  }
  DOVETAIL_MARK_IF("ranges: a source is being filled itself",
                   partition.repair().progress().filling);
  return partition.state().Allows(Use::kHold);
}

void RangeSource::Answer(NodeId from, PartitionId id, const RangeQuery& query,
                         Now now) {
  if (query.slice) return AnswerSlice(from, id, query, now);
  Partition& partition = core_.Get(id);
  RangeAnswer answer;
  answer.ticket = query.ticket;
  answer.status = MayTell(from, partition, query);
  size_t bytes = 0;
  // Requests wait behind a large answer, which only distance makes necessary.
  const bool keeps_it_short =
      pace_.has_requests() &&
      core_.peers.RoundTripTo(from) == absl::ZeroDuration();
  const size_t chunks = std::clamp<size_t>(
      query.chunks, 1, keeps_it_short ? 1 : RangeQuery::kChunksMax);
  const size_t bytes_max = chunks * core_.options.range_chunk_bytes;
  uint64_t rows_left = chunks * kRowsPerAnswer;
  uint64_t sum_rows = DOVETAIL_BUGGIFY("ranges: few rows are read for sums")
                          ? 3
                          : kSumRowsPerAnswer;
  for (const RangeAsk& ask : query.asks) {
    if (!answer.status.ok()) break;
    if (bytes > bytes_max || rows_left == 0 || sum_rows == 0) {
      break;
    }
    absl::StatusOr<RangePart> part = PartOf(
        partition, ask, query.salt, bytes_max - bytes, rows_left, sum_rows);
    if (!part.ok()) {
      if (absl::IsDataLoss(part.status())) ++core_.stats.corruptions;
      answer.status = part.status();
      break;
    }
    bytes += BytesOf(*part);
    answer.parts.push_back(*std::move(part));
    if (DOVETAIL_BUGGIFY("ranges: one answer at a time")) break;
  }
  if (answer.status.ok()) {
    answer.context_same =
        PrintOfContext(partition.context().compact()) == query.context_print;
    if (!answer.context_same) answer.context = partition.context().compact();
    if (!DOVETAIL_MUTANT("ranges: a source hides what it is ahead by")) {
      answer.ahead =
          partition.applied().Missing(partition.repair().progress().ahead);
    }
    DOVETAIL_MARK_IF("ranges: a source is ahead itself", !answer.ahead.empty());
  } else {
    answer.parts.clear();
  }
  answer = SliceIfLarge(from, id, std::move(answer), now);
  CountSent(answer, now);
  if (!answer.status.ok() ||
      partition.log().durable().Covers(partition.applied().compact()) ||
      DOVETAIL_MUTANT("ranges: answers before it is durable")) {
    return core_.Send(from, id, std::move(answer));
  }
  if (core_.options.background_fsync && unsynced_.size() < kWaitingMax) {
    DOVETAIL_MARK("ranges: an answer waits for an fsync");
    unsynced_.push_back(
        {from, id, std::move(answer), partition.applied().compact()});
    return;
  }
  core_.turn_synced = true;
  core_.Send(from, id, std::move(answer));
}

RangeAnswer RangeSource::SliceIfLarge(NodeId to, PartitionId id,
                                      RangeAnswer answer, Now now) {
  sliced_.erase({to, id});
  const size_t slice_bytes = DOVETAIL_BUGGIFY("ranges: a slice for each entry")
                                 ? 1
                                 : core_.options.range_slice_bytes;
  if (!SlicedAnswer::IsNeeded(answer, slice_bytes)) {
    return answer;
  }
  DOVETAIL_MARK("ranges: a row goes in slices");
  const uint64_t row =
      SplitMix(crdt::ActorBits(core_.identity.actor) + ++rows_sliced_).Next();
  Sliced sliced{{std::move(answer), row, slice_bytes}, now.steady};
  return sliced_.emplace(std::pair(to, id), std::move(sliced))
      .first->second.answer.First();
}

// The first slice has waited for an fsync, and nobody knows the name of the row
// before that.
void RangeSource::AnswerSlice(NodeId from, PartitionId id,
                              const RangeQuery& query, Now now) {
  std::optional<RangeAnswer> answer;
  const auto sliced = sliced_.find({from, id});
  if (sliced != sliced_.end()) {
    sliced->second.asked_at = now.steady;
    answer = sliced->second.answer.Slice(*query.slice);
    if (answer && answer->slice->last) sliced_.erase(sliced);
  }
  if (!answer) {
    answer.emplace().ticket = query.ticket;
    answer->status =
        absl::UnavailableError("the row is no longer buffered at the source");
  }
  CountSent(*answer, now);
  core_.Send(from, id, *std::move(answer));
}

void RangeSource::CountSent(const RangeAnswer& answer, Now now) {
  const size_t bytes = BytesOf(answer.parts);
  core_.stats.range_bytes_sent += bytes;
  pace_.Moved(RowsIn(answer.parts), bytes, now.steady);
}

void RangeSource::OnFsynced() {
  std::vector<Unsynced> later;
  for (Unsynced& it : std::exchange(unsynced_, {})) {
    if (core_.Get(it.partition).log().durable().Covers(it.events)) {
      core_.Send(it.to, it.partition, std::move(it.answer));
    } else if (++it.fsyncs < 2) {
      later.push_back(std::move(it));  // that fsync had begun before it
    }
    // Else it is not of what is here any more; who waits for it asks again.
  }
  unsynced_ = std::move(later);
}

}  // namespace dovetail::replica
