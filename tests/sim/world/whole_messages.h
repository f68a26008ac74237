// Shows the judge messages as the parts of a shard see them: with whole sets of
// events in place of abridged ones (replica/shard/abridger.h). It forgets no
// base.
#ifndef DOVETAIL_TESTS_SIM_WORLD_WHOLE_MESSAGES_H_
#define DOVETAIL_TESTS_SIM_WORLD_WHOLE_MESSAGES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <variant>

#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/abridger.h"

namespace dovetail::sim {

class WholeMessages {
 public:
  // Requires: it was given every message that its sender made before.
  // Returns whether it was abridged.
  bool MakeWhole(replica::Message& message) {
    const auto [applied, abridged] = replica::EventsIn(message);
    if (applied == nullptr) return false;
    const std::optional<replica::Abridgement> how =
        std::exchange(*abridged, std::nullopt);
    if (!how) return false;
    if (how->base != 0) {
      applied->UnionWith(bases_.at({how->process, message.partition, how->base})
                             .Minus(how->gone));
    }
    if (how->becomes != 0) {
      bases_[{how->process, message.partition, how->becomes}] = *applied;
    }
    if (auto* summary = std::get_if<replica::Summary>(&message.body)) {
      summary->durable = applied->Minus(summary->durable);
    }
    return true;
  }

 private:
  std::map<std::tuple<crdt::ActorId, replica::PartitionId, uint64_t>,
           crdt::EventSet>
      bases_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_WHOLE_MESSAGES_H_
