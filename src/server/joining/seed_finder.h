// Finds members that have moved. While a ring member is unreachable, it asks
// the nodes of `join` where their peers are. A name is looked up each time, and
// a few of its addresses are asked.
//
// With `bootstrap_expect`, it also keeps telling the seeds that the cluster
// exists: if they all lost their disks, they would otherwise create another.
#ifndef DOVETAIL_SRC_SERVER_JOINING_SEED_FINDER_H_
#define DOVETAIL_SRC_SERVER_JOINING_SEED_FINDER_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "net/node.h"
#include "src/server/joining/seed_calls.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

class SeedFinder : public std::enable_shared_from_this<SeedFinder> {
 public:
  // The references must outlive it.
  SeedFinder(net::EventLoop& loop, net::Node& node, const Config& config,
             std::shared_ptr<net::Trust> trust)
      : loop_(loop), node_(node), config_(config), trust_(std::move(trust)) {}

  void Start() { Round(); }

 private:
  void Round();
  void AskForAddresses();
  void AnnounceCluster();
  void OnView(const net::ClusterView& view);

  net::EventLoop& loop_;
  net::Node& node_;
  const Config& config_;
  const std::shared_ptr<net::Trust> trust_;
  // A distant seed may take longer than a round.
  std::shared_ptr<SeedCalls> calls_;
  std::shared_ptr<SeedCalls> earlier_calls_;
  uint64_t rounds_missing_ = 0;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_SEED_FINDER_H_
