// The first rule waits until every node knows what rules are.
#include "net/admin/rights_admin.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "replica/cluster/ring_plan.h"
#include "tests/net/nodes.h"

namespace dovetail::net {
namespace {

std::unique_ptr<ClusterDriver> Open(EventLoop& loop, uint32_t i,
                                    ClusterDriver::Events events) {
  replica::RingSpec spec;
  spec.partitions = 16;
  for (uint32_t member = 0; member < 2; ++member) {
    replica::RingMember its;
    its.id = Id(member);
    its.name = NameOf(member);
    spec.members.push_back(its);
  }
  ClusterDriver::Config config;
  config.self.cluster = "test";
  config.self.name = NameOf(i);
  config.self.node = Id(i);
  config.self.partitions = spec.partitions;
  config.self.incarnation = crdt::ActorId{100 + i};
  config.listen = {"127.0.0.1", 0};
  config.config.ring = *replica::FirstRing(spec, NodeId{});
  config.incarnation = 1;
  config.links.backoff_min = absl::Milliseconds(1);
  events.post = [](const auto&) {};
  events.collect_stats = [](const auto&) {};
  events.on_messages = [](NodeId, auto) {};
  events.log = [](absl::string_view) {};
  events.save = [](const auto&, const auto&) { return absl::OkStatus(); };
  auto driver = ClusterDriver::Open(loop, std::move(config), std::move(events));
  REQUIRE(driver.ok());
  return *std::move(driver);
}

TEST_CASE("RightsAdmin: a rule reaches a node that was away") {
  EventLoop loop;
  RightsAdmin admin(loop, nullptr);
  ClusterDriver::Events events;
  events.on_rights = [&](const auto& rules) { admin.OnRules(rules); };
  const auto a = Open(loop, 0, std::move(events));
  CHECK(admin.Run(replica::RightsChange{{"client/web", "shop", ""}, 1}, *a, 1)
            .value()
            .size() == 1);
  const replica::RightsChange all{
      {"admin/*", "", ""},
      static_cast<replica::RightsMask>(replica::Right::kConnect),
      false};
  CHECK(absl::IsInvalidArgument(admin.Run(all, *a, 1).status()));
  const auto b = Open(loop, 1, {});
  a->links().AddPeer(Id(1), "b", b->links().endpoint());
  b->links().AddPeer(Id(0), "a", a->links().endpoint());
  RunUntil(loop, [&] { return !b->cluster().config().rights.unused(); });
}

}  // namespace
}  // namespace dovetail::net
