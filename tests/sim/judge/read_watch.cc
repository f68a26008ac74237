#include "tests/sim/judge/read_watch.h"

#include <algorithm>
#include <utility>

#include "tests/sim/world/seat.h"

namespace dovetail::sim {
namespace {

// More are possible only for a read of many that were asked again and again.
constexpr size_t kCandidatesMax = 512;

bool SamePlace(const crdt::ReadSpec& a, const crdt::ReadSpec& b) {
  return a.object == b.object && a.fields == b.fields && a.element == b.element;
}

void KeepNew(std::vector<crdt::EventSet>& sets, const crdt::EventSet& set) {
  if (sets.empty() || sets.back() != set) sets.push_back(set);
}

}  // namespace

void ReadWatch::OnQuerySent(replica::PartitionId partition,
                            const replica::ReadQuery& query,
                            const crdt::EventSet& applied, int64_t now_us) {
  // Sent again, it is still the question about the page of the first time.
  const auto [it, first] = reads_.try_emplace({partition, query.ticket});
  Read& read = it->second;
  read.spec = query.spec;
  if (!first) return;
  read.sent = applied;
  read.sent_us = now_us;
  by_reader_[{partition, query.ticket.incarnation}].push_back(&read);
}

void ReadWatch::OnQueryAnswered(uint32_t node, replica::PartitionId partition,
                                const replica::ReadQuery& query,
                                const crdt::EventSet& applied) {
  KeepNew(reads_[{partition, query.ticket}].answered[node], applied);
}

void ReadWatch::OnAnswer(replica::PartitionId partition,
                         const replica::ReadTicket& ticket,
                         const crdt::EventSet& applied) {
  KeepNew(reads_[{partition, ticket}].at_answers, applied);
}

std::vector<const ReadWatch::Read*> ReadWatch::Since(
    const Begun& begun, const crdt::ReadSpec& spec) const {
  std::vector<const Read*> since;
  const auto its = by_reader_.find({begun.partition, begun.actor});
  if (its == by_reader_.end()) return since;
  for (auto read = its->second.rbegin();
       read != its->second.rend() && (*read)->sent_us >= begun.since_us;
       ++read) {
    if (SamePlace((*read)->spec, spec)) since.push_back(*read);
  }
  return since;
}

bool ReadWatch::WentOn(const Begun& begun, const crdt::ReadSpec& spec) const {
  const std::vector<const Read*> since = Since(begun, spec);
  return std::any_of(since.begin(), since.end(), [](const Read* read) {
    return read->spec.after_element || read->spec.after_field;
  });
}

std::optional<std::vector<crdt::EventSet>> ReadWatch::Candidates(
    const Begun& begun, const crdt::ReadSpec& spec,
    const std::vector<replica::NodeId>& nodes) const {
  std::vector<crdt::EventSet> result;
  for (const Read* const its : Since(begun, spec)) {
    const Read& read = *its;
    std::vector<crdt::EventSet> joined = {begun.applied, read.sent};
    joined.insert(joined.end(), read.at_answers.begin(), read.at_answers.end());
    for (const replica::NodeId node : nodes) {
      if (SeatOf(node) == begun.node) continue;
      const auto answers = read.answered.find(SeatOf(node));
      if (answers == read.answered.end()) {
        joined.clear();
        break;
      }
      std::vector<crdt::EventSet> next;
      for (const crdt::EventSet& so_far : joined) {
        for (const crdt::EventSet& theirs : answers->second) {
          crdt::EventSet both = so_far;
          both.UnionWith(theirs);
          if (std::find(next.begin(), next.end(), both) == next.end()) {
            next.push_back(std::move(both));
          }
        }
      }
      joined = std::move(next);
      if (joined.size() > kCandidatesMax) return std::nullopt;
    }
    result.insert(result.end(), joined.begin(), joined.end());
  }
  return result;
}

}  // namespace dovetail::sim
