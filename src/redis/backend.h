// What one connection can ask of its node. All on one thread. No callback runs
// inside the call that is given it, nor after the connection has gone.
#ifndef DOVETAIL_SRC_REDIS_BACKEND_H_
#define DOVETAIL_SRC_REDIS_BACKEND_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/client_rates.h"
#include "net/command_port.h"
#include "net/gate.h"
#include "src/redis/cursors.h"

namespace dovetail::redis {

// What INFO and the like tell.
struct Facts {
  uint64_t connection = 0;  // its number
  size_t connections = 0;
  uint16_t port = 0;
  absl::Duration uptime;
  absl::Time now;
  std::string version;  // ours
  bool may_flush = false;
};

class Backend {
 public:
  virtual ~Backend() = default;

  // As net::CommandPort.
  virtual bool IsOpen() const = 0;
  virtual replica::PartitionId PartitionOf(absl::string_view key) const = 0;
  virtual void Submit(std::vector<net::CommandPort::Run> runs) = 0;
  virtual void List(net::Allowed<net::ListCall> call,
                    net::CommandPort::OnListing done) = 0;
  // As net::RpcServer::Admit.
  virtual absl::Status Admit(net::Usage usage) = 0;

  virtual net::Gate& gate() = 0;
  virtual Cursors& cursors() = 0;
  virtual void After(absl::Duration pause, std::function<void()> task) = 0;
  virtual uint64_t Draw() = 0;
  virtual Facts facts() const = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_BACKEND_H_
