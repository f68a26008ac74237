// RangeSync: what is done with an answer, part by part.
#include <algorithm>
#include <utility>

#include "crdt/hooks.h"
#include "replica/repair/range_sync.h"

namespace dovetail::replica {
namespace {

// Answers that stop short before any row. An honest source gives one where its
// budget ends; between two keys there is room for them without end.
constexpr int kIdlePartsMax = 1024;

}  // namespace

absl::Status RangeSync::Take(Partition& partition, Session& session,
                             const RangeAnswer& answer) {
  if (answer.parts.empty() || answer.parts.size() > session.asked.size()) {
    return absl::InvalidArgumentError(
        "the source's response is empty or has too many parts");
  }
  DOVETAIL_RETURN_IF_ERROR(partition.repair().CheckSource(session.context));
  const std::vector<RangeQuestion> asked = std::exchange(session.asked, {});
  if (session.kind == Kind::kCatchUp) {
    DOVETAIL_RETURN_IF_ERROR(partition.repair().ReadFrom(
        session.context, WithoutLetGo(partition.id(), answer.ahead)));
  } else if (session.kind == Kind::kMend) {
    partition.repair().WaitFor(WithoutLetGo(partition.id(), answer.ahead));
  } else if (session.kind == Kind::kUnite &&
             !(session.context.compact().applied ==
               partition.applied().compact())) {
    DOVETAIL_MARK("ranges: no longer the same events");
    return absl::UnavailableError("the replicas' events differ again");
  } else if (!answer.ahead.empty() &&
             !DOVETAIL_MUTANT("ranges: unites with rows that are ahead")) {
    // It has begun a sync by ranges since its summary. What that brings would
    // pass here for rows of the events that both have.
    return absl::UnavailableError("the source's rows are ahead of its events");
  }
  session.asks_max =
      std::min(kRangePartsMax,
               2 * (answer.parts.size() < asked.size() ? answer.parts.size()
                                                       : session.asks_max));
  // In key order, so that the finished ranges stay few and reads are
  // sequential.
  for (size_t i = asked.size(); i-- > answer.parts.size();) {
    DOVETAIL_MARK("ranges: a question is left for the next time");
    const bool rows = std::holds_alternative<AskRows>(asked[i].ask);
    session.todo.push_front({asked[i].range, rows, PrintBytesOf(asked[i].ask)});
  }
  for (size_t i = 0; i < answer.parts.size(); ++i) {
    DOVETAIL_RETURN_IF_ERROR(
        TakePart(partition, session, asked[i], answer.parts[i]));
  }
  return absl::OkStatus();
}

// What was let go of here others may still wait for: they would go on telling
// one another to.
crdt::EventSet RangeSync::WithoutLetGo(PartitionId id, crdt::EventSet ahead) {
  const auto let_go = let_go_.find(id);
  if (let_go == let_go_.end()) return ahead;
  const size_t said = ahead.dot_count();
  ahead.Subtract(let_go->second.events);
  if (ahead.dot_count() < said) let_go->second.round = rounds_;
  return ahead;
}

absl::Status RangeSync::TakePart(Partition& partition, Session& session,
                                 const RangeQuestion& question,
                                 const RangePart& part) {
  const auto refuse = [] {
    return absl::InvalidArgumentError(
        "the source's response does not match the query");
  };
  if (!part.differ.empty() && part.differ.back() >= PrintsIn(question.ask)) {
    return refuse();
  }
  const bool rows = std::holds_alternative<AskRows>(question.ask);
  if (!rows && (!part.rows.empty() || !part.rest.empty())) return refuse();
  if (!IsEqualIndeed(question, part, session.salt) &&
      !DOVETAIL_MUTANT("ranges: short prints are believed")) {
    DOVETAIL_MARK("ranges: a short print hid a difference");
    session.todo.push_front({question.range, rows, kPrintBytesWhole});
    return absl::OkStatus();
  }
  if (rows) {
    return TakeRows(partition, session, question, part);
  }
  auto next = part.differ.begin();
  const auto differs = [&](uint32_t place) {
    if (next == part.differ.end() || *next != place) return false;
    ++next;
    return true;
  };
  if (const auto* leaves = std::get_if<AskLeaves>(&question.ask)) {
    const auto step = static_cast<uint32_t>(
        (leaves->leaves.end - leaves->leaves.first) / leaves->prints.size());
    for (uint32_t i = 0; i < leaves->prints.size(); ++i) {
      const uint32_t first = leaves->leaves.first + i * step;
      KeyRange span = RowsOfLeaves(partition.id(), core_.placement.partitions(),
                                   first, first + step);
      if (differs(i)) {
        session.todo.push_back({std::move(span), false});
      } else {
        DOVETAIL_RETURN_IF_ERROR(TakeEqual(partition, session, span));
      }
    }
    return absl::OkStatus();
  }
  const auto& cuts = std::get<AskCuts>(question.ask);
  std::string begin = cuts.begin;
  for (uint32_t i = 0; i < cuts.ends.size(); ++i) {
    KeyRange cut{begin, cuts.ends[i]};
    if (differs(i)) {
      session.todo.push_back({cut, !question.coarse});
    } else {
      DOVETAIL_RETURN_IF_ERROR(TakeEqual(partition, session, cut));
    }
    begin = cuts.ends[i];
  }
  return absl::OkStatus();
}

absl::Status RangeSync::TakeRows(Partition& partition, Session& session,
                                 const RangeQuestion& question,
                                 const RangePart& part) {
  KeyRange range = question.range;
  if (!part.rest.empty()) {
    if (part.rest.size() < kRowKeyBytesMin || part.rest <= range.begin ||
        !BeforeEnd(part.rest, range.end)) {
      return absl::InvalidArgumentError(
          "the source's response does not match the query");
    }
    if (++session.idle_parts > kIdlePartsMax) {
      return absl::InvalidArgumentError(
          "the source's responses make no progress");
    }
    // Pieces again: an empty stretch was asked about across digest leaves.
    std::vector<KeyRange> rest = AtLeaves(
        {part.rest, range.end}, partition.id(), core_.placement.partitions());
    for (; !rest.empty(); rest.pop_back()) {
      session.todo.push_front(
          {std::move(rest.back()), session.kind == Kind::kMend});
    }
    range.end = part.rest;
  }
  if (!part.rows.empty() ||
      (!question.keys.empty() && BeforeEnd(question.keys.front(), range.end))) {
    session.idle_parts = 0;
  }
  core_.stats.range_rows += part.rows.size();
  DOVETAIL_RETURN_IF_ERROR(partition.repair().CheckRows(range, part.rows));
  if (!CutToWatched(partition, session, range)) return absl::OkStatus();
  if (session.kind == Kind::kUnite) {
    return partition.repair().UniteRange(range, part.rows);
  }
  std::vector<std::string> differ;
  for (const uint32_t place : part.differ) {
    question.AppendPlaces(place, range.end, differ);
  }
  if (session.kind == Kind::kMend) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool mended,
        partition.repair().MendRange(question, range, part.rows, differ,
                                     session.context, session.accepts_loss));
    if (mended) {
      if (session.accepts_loss) ++core_.stats.losses_accepted;
      return absl::OkStatus();
    }
    lacking_[partition.id()].insert(session.source);
    return absl::UnavailableError("the source is missing required events");
  }
  return partition.repair().JoinRange(range, part.rows, differ,
                                      session.context);
}

// The source holds there what was held here when it was asked.
absl::Status RangeSync::TakeEqual(Partition& partition, Session& session,
                                  KeyRange range) {
  if (session.kind != Kind::kCatchUp ||
      !CutToWatched(partition, session, range)) {
    return absl::OkStatus();
  }
  return partition.repair().JoinRange(range, {}, {}, session.context);
}

bool RangeSync::CutToWatched(const Partition& partition, Session& session,
                             KeyRange& range) {
  const std::optional<std::string>& end = partition.repair().watched_until();
  if (!end || !BeforeEnd(*end, range.end) ||
      DOVETAIL_MUTANT("ranges: takes answers about rows that it forgot")) {
    return true;
  }
  DOVETAIL_MARK("ranges: too much has changed since");
  const KeyRange rest{std::max(range.begin, *end), range.end};
  for (KeyRange& piece :
       AtLeaves(rest, partition.id(), core_.placement.partitions())) {
    session.todo.push_back({std::move(piece), session.kind == Kind::kMend});
  }
  range.end = rest.begin;
  return range.begin < range.end;
}

}  // namespace dovetail::replica
