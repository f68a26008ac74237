// Puts parcels back whose senders have gone (commands/parcels.h). Every node
// looks at its own rows, with a door or without, and asks the homes about what
// it finds there.
#ifndef DOVETAIL_SRC_REDIS_MULTISTEP_PARCEL_SWEEP_H_
#define DOVETAIL_SRC_REDIS_MULTISTEP_PARCEL_SWEEP_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "net/access/command_port.h"
#include "net/access/gate.h"

namespace dovetail::redis {

inline constexpr absl::Duration kSweepParcelsEvery = absl::Seconds(5);

class ParcelSweep : public std::enable_shared_from_this<ParcelSweep> {
 public:
  // As in Backend, but for no connection.
  struct Ways {
    std::function<bool()> has_parcels;  // the cluster is opened for them
    std::function<replica::PartitionId(const std::string&)> partition_of;
    std::function<void(net::CommandPort::Run)> submit;
    std::function<void(net::Allowed<net::ListCall>,
                       net::CommandPort::OnListing)>
        list;
    std::function<void(absl::Duration, std::function<void()>)> after;
    std::function<void(const std::string&)> log;
  };
  // It goes on for as long as it is held.
  static std::shared_ptr<ParcelSweep> Start(Ways ways);
  explicit ParcelSweep(Ways ways);

 private:
  using Then = std::function<void(ParcelSweep&, const std::string& answer)>;

  void Rest();
  void ListMore();
  void OnListing(const absl::StatusOr<replica::ListReply>& page);
  void GoOn();
  // What fails is tried again by the next sweep.
  void Ask(crdt::Words words, Then then);

  const Ways ways_;
  net::Gate gate_;  // it lets all pass: the rights were the sender's
  int database_ = 0;
  std::optional<crdt::ObjectId> after_;  // if there is more in it
  std::deque<std::string> parcels_;
  std::set<int> unlisted_;  // databases of which the log has said so
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_MULTISTEP_PARCEL_SWEEP_H_
