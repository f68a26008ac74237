// A client inside the node, which translates another protocol (src/http/). It
// calls the service of the client port without a socket, so the same rules and
// limits apply.
#ifndef DOVETAIL_NET_RPC_LOCAL_CLIENT_H_
#define DOVETAIL_NET_RPC_LOCAL_CLIENT_H_

#include <capnp/capability.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "net/access/client_share.h"
#include "net/access/gate.h"

namespace dovetail::net {

struct Owed;
struct Serving;

// For one identity on one connection. `serving` must outlive it.
class LocalClient {
 public:
  LocalClient(Serving& serving, std::shared_ptr<ClientShare> share,
              std::shared_ptr<Gate> gate, std::string address);
  ~LocalClient() noexcept;
  LocalClient(const LocalClient&) = delete;
  LocalClient& operator=(const LocalClient&) = delete;

  // A request in progress counts towards the limits of connections; an idle
  // connection may be a proxy's. Errors: as of Gate::CheckLogin;
  // ResourceExhausted, with a hint when to ask again.
  absl::Status BeginRequest();
  // They count towards its rate, however few of them the next call passes on.
  void OnReceived(size_t bytes) { unpaid_bytes_ = bytes; }
  // The request's result takes so many bytes by now. Errors: as of
  // MemoryBudget::HoldResult.
  absl::Status HoldResult(size_t bytes);
  void EndRequest();

  absl::Status CheckLogin() { return gate_->CheckLogin(); }
  // `request` is one of service().
  void OnCall(capnp::AnyPointer::Reader request, bool is_charged);
  capnp::Capability::Client& service() { return service_; }
  uint32_t partitions() const;

 private:
  Serving& serving_;
  const std::shared_ptr<ClientShare> share_;
  const std::shared_ptr<Gate> gate_;
  const std::shared_ptr<Owed> owed_;
  capnp::Capability::Client service_;
  bool is_in_request_ = false;
  bool has_paid_ = false;
  size_t unpaid_bytes_ = 0;
  uint64_t result_bytes_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_LOCAL_CLIENT_H_
