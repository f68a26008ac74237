// Connections of clients, and the sweeps of parcels, in a world: the door of
// each node but for its sockets.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_DOORS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_DOORS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "src/redis/multistep/parcel_sweep.h"
#include "src/redis/session.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

// It ends with the process of its node.
class Connection final : public redis::Backend,
                         public std::enable_shared_from_this<Connection> {
 public:
  // Requires: the node runs; it is owned by a shared_ptr.
  Connection(Driver& world, size_t node);
  ~Connection() override { session_.Close(); }

  bool is_open() const;
  bool is_busy() const { return done_ != nullptr; }
  // One at a time. `done` gets the answer on one line, as "$1 a", unless the
  // connection ends first.
  void Say(const std::string& command, std::function<void(std::string)> done);
  // And time until it is answered.
  std::string Do(const std::string& command);

  // As connections of one identity do. Requires: both are at one node.
  void ShareWaitersOf(const Connection& other) {
    commons_.waiters = other.commons_.waiters;
  }

  bool receipts = false;
  // So many more batches are sent; after these the client is gone.
  std::optional<size_t> batches_left;

 private:
  absl::Status CheckEnabled() const override { return absl::OkStatus(); }
  bool KeepsReceipts() const override { return receipts; }
  replica::PartitionId PartitionOf(absl::string_view key) const override;
  void Submit(std::vector<net::CommandPort::Run> runs) override;
  void List(net::Allowed<net::ListCall> call,
            net::CommandPort::OnListing done) override;
  absl::Status Admit(net::Usage /*usage*/) override { return absl::OkStatus(); }
  net::Gate& gate() override { return gate_; }
  redis::Commons& commons() override { return commons_; }
  redis::Channels& channels() override { return channels_; }
  void PassOn(const net::Publication& /*publication*/) override {}
  void Wake() override {
    After(absl::ZeroDuration(), [] {});
  }
  void After(absl::Duration pause, std::function<void()> task) override;
  uint64_t Draw() override { return world_.random().Next(); }
  redis::Facts facts() const override;
  absl::Status LogIn(const std::string& /*user*/,
                     const std::string& /*password*/) override {
    return absl::OkStatus();
  }
  void ForEachConnection(Visit visit) override { visit(0, "here", session_); }

  template <class... Args>
  std::function<void(Args...)> WhileOpen(std::function<void(Args...)> task);
  void Work();

  Driver& world_;
  const size_t node_;
  const crdt::ActorId process_;
  net::Gate gate_{nullptr, std::make_shared<net::Rulebook>(),
                  [](const std::string&) {}};
  redis::Commons commons_;
  redis::Channels channels_;
  redis::Session session_{*this};
  std::function<void(std::string)> done_;
};

// One for each process. The world must not run once this has gone.
class Sweeps {
 public:
  explicit Sweeps(Driver& world);
  size_t put_back() const { return put_back_; }
  // Objects in parcels, by a listing of all owners.
  size_t CountParcels();

 private:
  void FollowStarts();

  Driver& world_;
  std::vector<std::pair<crdt::ActorId, std::shared_ptr<redis::ParcelSweep>>>
      of_;
  size_t put_back_ = 0;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_DOORS_H_
