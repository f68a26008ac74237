// Which events had the replicas applied that a quorum read was joined from?
// Followed from the outside: the queries a coordinator sends, and what each
// replica held when it answered.
//
// A read cannot be told from another one of the same place by the same
// coordinator, so there may be several candidates; a view that fits none of
// them is wrong.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_READ_WATCH_H_
#define DOVETAIL_TESTS_SIM_JUDGE_READ_WATCH_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "crdt/event_set.h"
#include "replica/protocol/message.h"
#include "replica/request.h"

namespace dovetail::sim {

class ReadWatch {
 public:
  // A coordinator that holds `applied` sent this query.
  void OnQuerySent(replica::PartitionId partition,
                   const replica::ReadQuery& query,
                   const crdt::EventSet& applied, int64_t now_us);
  // `node`, which holds `applied`, answered it.
  void OnQueryAnswered(uint32_t node, replica::PartitionId partition,
                       const replica::ReadQuery& query,
                       const crdt::EventSet& applied);
  // The coordinator, which holds `applied`, got an answer.
  void OnAnswer(replica::PartitionId partition,
                const replica::ReadTicket& ticket,
                const crdt::EventSet& applied);

  // A request to read, as it came to its coordinator.
  struct Begun {
    replica::PartitionId partition{};
    crdt::ActorId actor{};          // of the coordinator
    uint32_t node = 0;              // likewise
    int64_t since_us = 0;           // it was not sent before
    const crdt::EventSet& applied;  // there, when it came
  };
  // Whether the coordinator went on reading `spec` from some place in the
  // middle: then its answer is not of one moment.
  bool WentOn(const Begun& begun, const crdt::ReadSpec& spec) const;

  // What the coordinator and the others in `nodes` may have held together when
  // they answered; nullopt: they are too many to be looked at.
  std::optional<std::vector<crdt::EventSet>> Candidates(
      const Begun& begun, const crdt::ReadSpec& spec,
      const std::vector<replica::NodeId>& nodes) const;

 private:
  struct Read {
    crdt::ReadSpec spec;
    int64_t sent_us = 0;
    crdt::EventSet sent;
    std::vector<crdt::EventSet> at_answers;  // of the coordinator
    std::map<uint32_t, std::vector<crdt::EventSet>> answered;
  };
  // Shards of one process number their reads apart.
  using Key = std::pair<replica::PartitionId, replica::ReadTicket>;
  using Reader = std::pair<replica::PartitionId, crdt::ActorId>;
  // Those of its reads of this place that were sent since, the last one first.
  std::vector<const Read*> Since(const Begun& begun,
                                 const crdt::ReadSpec& spec) const;

  std::map<Key, Read> reads_;
  // In the order in which they were sent. One coordinator may have thousands,
  // of which an answer is about the last few.
  std::map<Reader, std::vector<const Read*>> by_reader_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_READ_WATCH_H_
