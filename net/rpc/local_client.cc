#include "net/rpc/local_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "net/rpc/rpc_service.h"
#include "replica/retry_after.h"

namespace dovetail::net {
namespace {

// Through a proxy with HTTP/2, a page sends dozens of requests at once.
constexpr size_t kRequestsPerUserConnection = 4;

absl::Status TooMany(absl::string_view what) {
  return replica::WithRetryAfter(absl::ResourceExhaustedError(what),
                                 absl::Seconds(1));
}

ClientRates& RatesOf(Serving& serving, const ClientShare& share) {
  return share.is_user() ? serving.user_rates : serving.rates;
}

}  // namespace

LocalClient::LocalClient(Serving& serving, std::shared_ptr<ClientShare> share,
                         std::shared_ptr<Gate> gate, std::string address)
    : serving_(serving),
      share_(std::move(share)),
      gate_(std::move(gate)),
      owed_(std::make_shared<Owed>()),
      service_(MakeService(serving, owed_, share_, gate_)) {
  owed_->address = std::move(address);
}

LocalClient::~LocalClient() noexcept {
  EndRequest();
  owed_->closed = true;
}

absl::Status LocalClient::BeginRequest() {
  if (serving_.drains) return Stopping();
  DOVETAIL_RETURN_IF_ERROR(CheckLogin());
  DOVETAIL_RETURN_IF_ERROR(serving_.memory.Admit(*share_));
  const RpcServerOptions& options = serving_.options;
  const bool is_user = share_->is_user();
  if (share_->requests >=
      (is_user ? kRequestsPerUserConnection * options.users.user_connections_max
               : options.identity_connections_max)) {
    return TooMany(
        absl::StrCat(share_->who(), " already has ", share_->requests,
                     " requests and streams at this node, which is the limit (",
                     is_user ? "user" : "identity", "_connections_max)"));
  }
  if (is_user && serving_.user_places() >= options.users.connections_max)
    return TooMany("the node has no room for more users (web_connections_max)");
  if (ClientRates& rates = RatesOf(serving_, *share_); rates.Limits(*share_))
    DOVETAIL_RETURN_IF_ERROR(rates.Admit(share_->who(), SteadyNow()));
  is_in_request_ = true;
  has_paid_ = false;
  ++share_->requests;
  serving_.user_requests += is_user ? 1 : 0;
  return absl::OkStatus();
}

absl::Status LocalClient::HoldResult(size_t bytes) {
  return serving_.memory.HoldResult(result_bytes_, bytes);
}

void LocalClient::EndRequest() {
  serving_.memory.ReleaseResult(result_bytes_);
  if (!std::exchange(is_in_request_, false)) return;
  --share_->requests;
  serving_.user_requests -= share_->is_user() ? 1 : 0;
  const auto bytes = static_cast<int64_t>(std::exchange(unpaid_bytes_, 0));
  ClientRates& rates = RatesOf(serving_, *share_);
  if (!has_paid_ && rates.Limits(*share_))
    rates.Charge(share_->who(), {1, bytes}, SteadyNow());
}

// The service reads it when the call begins, in this turn of the loop. Calls
// that share a turn are a query's small reads.
void LocalClient::OnCall(capnp::AnyPointer::Reader request, bool is_charged) {
  if (!is_charged) return;
  has_paid_ = true;
  owed_->frame_bytes =
      std::max<size_t>(std::exchange(unpaid_bytes_, 0),
                       request.targetSize().wordCount * sizeof(capnp::word));
}

uint32_t LocalClient::partitions() const {
  return serving_.backend.hello.partitions;
}

}  // namespace dovetail::net
