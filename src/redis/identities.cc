#include "src/redis/identities.h"

#include <functional>
#include <utility>
#include <vector>

#include "net/io/steady_now.h"

namespace dovetail::redis {
namespace {

auto TimerOf(net::EventLoop& loop) {
  return [&loop](absl::Duration pause, std::function<void()> task) {
    loop.After(pause, std::move(task));
  };
}

}  // namespace

std::shared_ptr<Commons> Identities::CommonsOf(net::ClientShare& share) {
  std::shared_ptr<Commons>& commons = commons_[share.who()];
  if (commons != nullptr) return commons;
  const auto submit = [this, alive = std::weak_ptr(alive_),
                       source = share.NewSource()](net::CommandPort::Run run) {
    if (alive.expired()) return;
    std::vector<net::CommandPort::Run> one;
    one.push_back(std::move(run));
    node_.commands().Submit(std::move(one), source);
  };
  commons = std::make_shared<Commons>(
      Commons{share.who(),
              Cursors(random_()),
              std::make_shared<Waiters>(
                  Waiters::Ways{submit, TimerOf(loop_), net::SteadyNow}),
              {},
              NewLoopShare()});
  return commons;
}

const Commons* Identities::Find(const std::string& identity) const {
  const auto found = commons_.find(identity);
  return found == commons_.end() ? nullptr : found->second.get();
}

std::shared_ptr<LoopShare> Identities::NewLoopShare() const {
  return std::make_shared<LoopShare>(
      LoopShare::Ways{TimerOf(loop_), net::SteadyNow});
}

size_t Identities::CountBlocked() const {
  size_t blocked = 0;
  for (const auto& [identity, commons] : commons_)
    blocked += commons->waiters->size();
  return blocked;
}

void Identities::Sweep(absl::Duration uptime) {
  std::erase_if(commons_, [uptime](const auto& entry) {
    Commons& commons = *entry.second;
    commons.cursors.ForgetOld(uptime);
    return entry.second.use_count() == 1 && commons.cursors.empty() &&
           commons.scripts.empty();
  });
}

}  // namespace dovetail::redis
