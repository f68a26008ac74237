#include "src/server/joining/seed_finder.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/cluster/rendezvous.h"

namespace dovetail::server {
namespace {

constexpr absl::Duration kSeedRound = absl::Seconds(2);
// A dead member can be missing for days, so the rounds become rare.
constexpr uint64_t kSeedRoundsSkippedMax = 32;
constexpr size_t kAddressesPerSeedMax = 4;
constexpr int kAnnouncers = 2;  // the first of the reachable members

}  // namespace

void SeedFinder::Round() {
  if (config_.join.empty()) return;
  const auto weak = weak_from_this();
  loop_.After(kSeedRound, [weak] {
    if (const auto self = weak.lock()) self->Round();
  });
  if (earlier_calls_ != nullptr && !earlier_calls_->trouble().ok())
    spdlog::debug("join: {}", earlier_calls_->trouble().ToString());
  earlier_calls_ =
      std::exchange(calls_, std::make_shared<SeedCalls>(loop_, trust_));
  AskForAddresses();
  if (config_.bootstrap_expect > 0) AnnounceCluster();
}

void SeedFinder::AskForAddresses() {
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
  const auto ask = [this](internal::Session& session,
                          const SeedCalls::Done& done) {
    session.Cluster([this, done](const auto& view) {
      if (view.ok()) OnView(*view);
      done(view.status());
    });
  };
  for (const std::string& seed : config_.join)
    calls_->Start(seed, kAddressesPerSeedMax, ask);
}

void SeedFinder::AnnounceCluster() {
  const replica::Cluster& cluster = node_.cluster().cluster();
  const replica::MemberInfo& self = cluster.membership().self().info;
  const auto& voted = cluster.config().ring->voted();
  size_t absent = voted ? voted->out.size() : 0;
  int ahead = 0;
  for (const replica::RingMember& member : cluster.ring().spec().members) {
    if (member.id == self.id) continue;
    if (!cluster.IsReachable(member.id)) {
      ++absent;
    } else if (member.id < self.id) {
      ++ahead;
    }
  }
  // The first ones may have other settings, so all announce once it matters.
  if (ahead >= kAnnouncers && 2 * absent < config_.bootstrap_expect) return;
  const replica::RendezvousMessage running{
      {self.id, self.name, self.peer_address, self.client_address, self.zone,
       self.region}};
  const auto announce = [message = running.Encode()](
                            internal::Session& session,
                            const SeedCalls::Done& done) {
    // A seed that is in the cluster refuses the call, as expected.
    session.Rendezvous(message,
                       [done](const auto&) { done(absl::OkStatus()); });
  };
  for (const std::string& seed : config_.join)
    calls_->Start(seed, kAddressesPerSeedMax, announce);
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
