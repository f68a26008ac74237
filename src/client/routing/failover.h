// Moves a client away from a node that has lost its peers.
//
// A node is good if it reaches a majority of the members, or of those in its
// region. If the client's node is not, the other nodes are asked for their
// views on separate connections, and the client moves to a good one. It changes
// regions only if its requests fail.
//
// On the thread of the event loop.
#ifndef DOVETAIL_SRC_CLIENT_ROUTING_FAILOVER_H_
#define DOVETAIL_SRC_CLIENT_ROUTING_FAILOVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/client_types.h"
#include "net/io/endpoint.h"
#include "src/client/dispatch/dispatcher.h"

namespace dovetail::internal {

class Failover {
 public:
  struct Events {
    // Asks the current node for its view, which then goes to OnView().
    std::function<void()> refresh;
    std::function<void(const net::Endpoint&, const net::ClusterView&)> move_to;
  };
  // `in_time`: the client has checked its node, and has moved if it could.
  using Resume = absl::AnyInvocable<void(bool in_time)>;

  // The references must outlive it, and it must live as long as timers run.
  Failover(Platform& platform, ClientWrites& writes,
           std::vector<net::Endpoint> nodes, const ClientOptions& options,
           Events events)
      : platform_(platform),
        writes_(writes),
        nodes_(std::move(nodes)),
        options_(options),
        events_(std::move(events)) {}

  // These options refer to the client's node or region, so it stays there.
  void NoteRequest(bool here, bool is_local) {
    keeps_node_ |= here;
    keeps_region_ |= is_local;
  }
  // For a request that failed without effect. Calls `resume` later, by `until`.
  void Await(absl::Duration until, Resume resume);
  void OnView(const absl::StatusOr<net::ClusterView>& view);
  void Shutdown();

 private:
  struct Found {
    net::Endpoint address;
    net::ClusterView view;
  };

  bool MayLeaveRegion() const { return has_failures_ && !keeps_region_; }
  bool IsSameCluster(const net::ClusterView& view) const;
  void Search(const net::ClusterView& view);
  void Ask(const net::Endpoint& address);
  void OnAnswer(const net::Endpoint& address,
                const absl::StatusOr<net::ClusterView>& view);
  void EndSearch();
  void CloseProbes();
  void ResumeAll(bool in_time);

  Platform& platform_;
  ClientWrites& writes_;
  const std::vector<net::Endpoint> nodes_;  // that the user listed
  const ClientOptions& options_;
  const Events events_;

  std::map<uint64_t, Resume> waiting_;
  uint64_t next_id_ = 0;
  absl::Duration check_at_ = -absl::InfiniteDuration();
  bool checking_ = false;
  bool has_failures_ = false;  // since the last check
  bool keeps_node_ = false;
  bool keeps_region_ = !options_.region.empty();
  // The last search found nothing, so requests do not wait for the next.
  bool is_stranded_ = false;
  bool closed_ = false;

  // Of the running search.
  uint64_t search_ = 0;
  std::vector<std::unique_ptr<Dispatcher>> probes_;
  size_t unanswered_ = 0;
  std::string region_;
  std::string cluster_;
  std::optional<replica::ClusterOrigin> origin_;
  std::optional<Found> found_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_ROUTING_FAILOVER_H_
