#include "src/server/joining/seed_calls.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <random>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "net/io/name_lookup.h"
#include "src/client/connection/socket_platform.h"

namespace dovetail::server {
namespace {

bool IsNobodyThere(const absl::Status& dialled) {
  return (absl::IsUnavailable(dialled) || absl::IsDeadlineExceeded(dialled)) &&
         !absl::StrContains(dialled.message(), "TLS");
}

}  // namespace

SeedCalls::Done SeedCalls::Open(const std::string& node) {
  open_[++opened_] = node;
  return [this, id = opened_](const absl::Status& status) {
    const auto call = open_.extract(id);
    if (call.empty() || status.ok()) return;
    trouble_.Update(absl::UnavailableError(
        absl::StrCat(crdt::Word(call.mapped()), ": ", status.message())));
  };
}

absl::Status SeedCalls::trouble() const {
  if (!trouble_.ok() || is_done()) return trouble_;
  return absl::DeadlineExceededError(crdt::Word(open_.begin()->second) +
                                     " does not respond");
}

void SeedCalls::Start(const std::string& node, size_t addresses_max,
                      const Call& call) {
  const Done done = Open(node);
  const absl::StatusOr<net::Endpoint> endpoint = net::ParseEndpoint(node);
  if (!endpoint.ok()) return done(endpoint.status());
  const auto dial = [weak = weak_from_this(), port = endpoint->port,
                     addresses_max, call,
                     done](absl::StatusOr<net::Addresses> found) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    done(absl::OkStatus());
    --self->lookups_running_;
    self->StartLookups();
    if (!found.ok())
      return spdlog::debug("join: {}", found.status().ToString());
    std::ranges::shuffle(*found, std::minstd_rand(std::random_device()()));
    found->resize(std::min(found->size(), addresses_max));
    for (const auto& address : *found)
      self->Dial({address.to_string(), port}, call);
  };
  lookups_.push(
      [this, host = endpoint->host, dial] { net::LookUp(loop_, host, dial); });
  StartLookups();
}

void SeedCalls::StartLookups() {
  constexpr int kLookupsAtOnce = 16;  // LookUp refuses too many
  while (lookups_running_ < kLookupsAtOnce && !lookups_.empty()) {
    ++lookups_running_;
    const std::function<void()> start = std::move(lookups_.front());
    lookups_.pop();
    start();
  }
}

void SeedCalls::Dial(const net::Endpoint& node, const Call& call) {
  net::DialChannel(
      loop_, node, trust_ ? trust_->context() : nullptr,
      {{net::Role::kNode}, {}, trust_ ? trust_->denied() : nullptr},
      kDialTimeout,
      [weak = weak_from_this(), call,
       done = Open(ToString(node))](absl::StatusOr<net::Channel> channel) {
        const auto self = weak.lock();
        if (self == nullptr) return;
        if (!channel.ok()) {
          spdlog::debug("join: {}", channel.status().ToString());
          return done(IsNobodyThere(channel.status()) ? absl::OkStatus()
                                                      : channel.status());
        }
        self->sessions_.push_back(std::make_unique<internal::Session>(
            internal::NewRpcConnection(self->loop_, *std::move(channel)),
            done));
        call(*self->sessions_.back(), done);
      });
}

}  // namespace dovetail::server
