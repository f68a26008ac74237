// What the seals (replica/causality/seal.h) and folds
// (replica/causality/fold.h) of a run stand for, as their makers have told it.
// The judge sees only plain events.
#ifndef DOVETAIL_TESTS_SIM_WORLD_ABBREVIATIONS_H_
#define DOVETAIL_TESTS_SIM_WORLD_ABBREVIATIONS_H_

#include <map>
#include <string>
#include <utility>
#include <variant>

#include "crdt/event_set.h"
#include "replica/causality/seal.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/abridger.h"

namespace dovetail::sim {

class Abbreviations {
 public:
  void Add(replica::PartitionId partition, crdt::Dot name,
           const crdt::DotRun& events) {
    meanings_[partition][name].InsertRun(events);
  }

  crdt::EventSet Expanded(replica::PartitionId partition,
                          crdt::EventSet events) const {
    const auto its = meanings_.find(partition);
    if (its == meanings_.end()) return events;
    crdt::EventSet names = replica::FoldsIn(events);
    names.UnionWith(replica::SealsIn(events));
    if (names.empty()) return events;
    const auto [all, is_new] =
        expanded_.try_emplace({partition, names.Encode()});
    for (auto it = its->second.begin(); is_new && it != its->second.end();
         ++it) {
      if (names.Contains(it->first)) all->second.UnionWith(it->second);
    }
    events.Subtract(names);
    events.UnionWith(all->second);
    return events;
  }

  // Requires: it is not abridged.
  void Expand(replica::Message& message) const {
    if (crdt::EventSet* const applied = replica::EventsIn(message).applied)
      *applied = Expanded(message.partition, std::move(*applied));
    if (auto* const summary = std::get_if<replica::Summary>(&message.body))
      summary->durable =
          Expanded(message.partition, std::move(summary->durable));
  }

 private:
  std::map<replica::PartitionId, std::map<crdt::Dot, crdt::EventSet>> meanings_;
  // By an encoded set of names; the same few are asked for again and again.
  mutable std::map<std::pair<replica::PartitionId, std::string>, crdt::EventSet>
      expanded_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_ABBREVIATIONS_H_
