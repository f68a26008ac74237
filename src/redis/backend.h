// What one connection can ask of its node. All on one thread. No callback runs
// inside the call that is given it, nor after the connection has gone.
#ifndef DOVETAIL_SRC_REDIS_BACKEND_H_
#define DOVETAIL_SRC_REDIS_BACKEND_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/access/client_rates.h"
#include "net/access/command_port.h"
#include "net/access/gate.h"
#include "src/redis/loop_share.h"
#include "src/redis/state/channels.h"
#include "src/redis/state/cursors.h"
#include "src/redis/state/scripts.h"
#include "src/redis/state/slot_map.h"
#include "src/redis/state/waiters.h"
#include "src/redis/state/warnings.h"

namespace dovetail::redis {

class Session;

// What INFO and the like tell.
struct Facts {
  uint64_t connection = 0;  // its number
  size_t connections = 0;
  size_t blocked = 0;  // of them
  uint16_t port = 0;
  absl::Duration uptime;
  absl::Time now;
  std::string version;  // ours
  bool may_flush = false;
  uint32_t replicas = 1;  // of a partition
  uint32_t partitions = 1;
};

// Of this node, since its start.
struct Totals {
  uint64_t connections = 0;
  uint64_t commands = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t memory_bytes = 0;  // now
};

struct KeyCount {
  uint64_t keys = 0;
  uint64_t expiring = 0;
  double mean_ttl_ms = 0;
};
using KeyCounts = std::map<int, KeyCount>;  // by database

// What the connections of one identity share at a node, so that no other
// identity can use it up.
struct Commons {
  std::string identity;
  Cursors cursors;
  std::shared_ptr<Waiters> waiters;
  Scripts scripts = {};
  std::shared_ptr<LoopShare> loop_share = nullptr;
};

class Backend {
 public:
  virtual ~Backend() = default;

  // As net::CommandPort.
  virtual absl::Status CheckEnabled() const = 0;
  // Whether commands that fail with a home are sent again
  // (commands/receipts.h).
  virtual bool KeepsReceipts() const = 0;
  virtual replica::PartitionId PartitionOf(absl::string_view key) const = 0;
  virtual void Submit(std::vector<net::CommandPort::Run> runs) = 0;
  virtual void List(net::Allowed<net::ListCall> call,
                    net::CommandPort::OnListing done) = 0;
  // As net::RpcServer::Admit.
  virtual absl::Status Admit(net::Usage usage) = 0;

  virtual net::Gate& gate() = 0;
  virtual Commons& commons() = 0;
  virtual Channels& channels() = 0;
  // To the other nodes.
  virtual void PassOn(const net::Publication& publication) = 0;
  // As PeerQueries::Ask.
  using Replies = std::vector<std::vector<std::string>>;
  using OnReplies = std::function<void(Replies)>;
  virtual bool AskPeers(const std::vector<std::string>& /*query*/,
                        const OnReplies& /*done*/) {
    return false;
  }
  // Something has come for the connection other than by a callback of these: it
  // is to work, after this call.
  virtual void Wake() = 0;
  // It has had the thread for long enough, and is to go on after a Wake().
  virtual bool IsSpent() const { return false; }
  virtual void After(absl::Duration pause, std::function<void()> task) = 0;
  virtual uint64_t Draw() = 0;
  virtual Facts facts() const = 0;
  virtual void CountCommand() {}
  virtual absl::Duration Now() const { return {}; }
  virtual void CountOutcome(replica::RequestKind /*kind*/,
                            absl::StatusCode /*outcome*/,
                            absl::Duration /*took*/) {}
  virtual Totals totals() const { return {}; }
  virtual KeyCounts CountKeys() { return {}; }
  virtual void Warn(Warning /*warning*/) {}
  void WarnOf(const absl::Status& error) {
    if (const auto warning = WarningOf(error)) Warn(*warning);
  }
  // The bucket's value_bytes_max; 0: it has none.
  virtual size_t ValueBytesMax(const std::string& /*bucket*/) const {
    return 0;
  }

  // Null unless it has come to the port for clients of Redis Cluster.
  virtual std::shared_ptr<const SlotMap> slots() { return nullptr; }
  // Nobody knows who it is. It may have no gate and no commons.
  virtual bool NeedsPassword() const { return false; }
  // `user`: "default" if it has named none. Errors: a Refusal.
  virtual absl::Status LogIn(const std::string& user,
                             const std::string& password) = 0;
  // If it has logged in with a password, it has to do so again.
  virtual void LogOut() {}
  // Visits the connections of its identity at this node, itself too.
  using Visit = absl::FunctionRef<void(uint64_t number,
                                       const std::string& address, Session&)>;
  virtual void ForEachConnection(Visit visit) = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_BACKEND_H_
