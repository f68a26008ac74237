#include "src/server/seed_finder.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/io/name_lookup.h"

namespace dovetail::server {
namespace {

constexpr absl::Duration kSeedRound = absl::Seconds(2);
// A dead member can be missing for days, so the rounds become rare.
constexpr uint64_t kSeedRoundsSkippedMax = 32;
constexpr size_t kAddressesPerSeedMax = 4;

}  // namespace

void SeedFinder::Round() {
  if (config_.join.empty()) return;
  const auto weak = weak_from_this();
  loop_.After(kSeedRound, [weak] {
    if (const auto self = weak.lock()) self->Round();
  });
  sessions_.clear();
  const replica::Cluster& cluster = node_.cluster().cluster();
  const auto& members = cluster.ring().spec().members;
  const auto missing = std::ranges::count_if(members, [&](const auto& it) {
    return it.name != config_.node && !node_.peers().up(it.id);
  });
  rounds_missing_ = missing == 0 ? 0 : rounds_missing_ + 1;
  const bool alone = missing + 1 >= std::ssize(members);
  if (missing == 0 || !(alone || std::has_single_bit(rounds_missing_) ||
                        rounds_missing_ % kSeedRoundsSkippedMax == 0))
    return;
  for (const std::string& text : config_.join) {
    const auto seed = net::ParseEndpoint(text);
    if (!seed.ok()) continue;
    net::LookUp(
        loop_, seed->host,
        [weak, port = seed->port](absl::StatusOr<net::Addresses> found) {
          const auto self = weak.lock();
          if (self == nullptr) return;
          if (!found.ok())
            return spdlog::debug("join: {}", found.status().ToString());
          std::ranges::shuffle(*found,
                               std::minstd_rand(std::random_device()()));
          found->resize(std::min(found->size(), kAddressesPerSeedMax));
          for (const auto& address : *found)
            self->Ask({address.to_string(), port});
        });
  }
}

void SeedFinder::Ask(const net::Endpoint& seed) {
  const auto failed = [](const absl::Status& why) {
    spdlog::debug("join: {}", why.ToString());
  };
  net::DialChannel(
      loop_, seed, trust_ ? trust_->context() : nullptr,
      {{net::Role::kNode}, {}, trust_ ? trust_->denied() : nullptr}, kSeedRound,
      [this, weak = weak_from_this(),
       failed](absl::StatusOr<net::Channel> channel) {
        if (weak.expired()) return;
        if (!channel.ok()) return failed(channel.status());
        sessions_.push_back(std::make_unique<internal::Session>(
            loop_, *std::move(channel), failed));
        sessions_.back()->Cluster([this, failed](const auto& view) {
          view.ok() ? OnView(*view) : failed(view.status());
        });
      });
}

// Admission checks each peer again when it connects.
void SeedFinder::OnView(const net::ClusterView& view) {
  const auto& origin = node_.cluster().cluster().config().origin;
  if (view.cluster != config_.cluster ||
      (origin &&
       !(view.origin && replica::Overlap(origin->ids, view.origin->ids))))
    return;
  for (const net::ClusterMember& member : view.members) {
    const auto address = net::ParseEndpoint(member.peer_address);
    if (member.reachable && address.ok() && !node_.peers().up(member.id))
      node_.peers().AddPeer(member.id, member.name, *address);
  }
}

}  // namespace dovetail::server
