// Whose deltas for catching up wait in a shard's queue.
//
// A summary says what is lacking here: to a peer whose deltas of that partition
// still wait, it would ask for these once more. What they leave is asked for
// after them.
#ifndef DOVETAIL_NET_HOST_WAITING_DELTAS_H_
#define DOVETAIL_NET_HOST_WAITING_DELTAS_H_

#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "net/host/lane_input.h"
#include "replica/protocol/message.h"

namespace dovetail::net {

class WaitingDeltas {
 public:
  // Both pass over inputs that bring no such deltas.
  void OnQueued(const Input& input) {
    if (const auto origin = OriginOf(input)) ++inputs_[*origin];
  }
  void OnTaken(const Input& input) {
    const auto origin = OriginOf(input);
    if (origin && --inputs_.at(*origin) == 0) inputs_.erase(*origin);
  }

  void DropEarlySummaries(std::vector<replica::Envelope>& messages) const {
    if (inputs_.empty()) return;
    std::erase_if(messages, [&](const replica::Envelope& envelope) {
      return std::holds_alternative<replica::Summary>(envelope.message.body) &&
             inputs_.contains({envelope.to, envelope.message.partition});
    });
  }

 private:
  using Origin = std::pair<replica::NodeId, replica::PartitionId>;

  static std::optional<Origin> OriginOf(const Input& input) {
    const auto* peer = std::get_if<PeerInput>(&input);
    if (peer == nullptr ||
        !std::holds_alternative<replica::SyncDeltas>(peer->message.body)) {
      return std::nullopt;
    }
    return Origin(peer->from, peer->message.partition);
  }

  absl::flat_hash_map<Origin, size_t> inputs_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_WAITING_DELTAS_H_
