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

std::unique_ptr<ClusterDriver> Open(EventLoop& loop, uint32_t i, bool knows,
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
  if (!knows) config.self.features = {};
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

TEST_CASE("RightsAdmin: no rule while a node runs an earlier release") {
  const replica::RightsChange change{{"client/web", "shop", ""}, 1};
  for (const bool knows : {false, true}) {
    CAPTURE(knows);
    EventLoop loop;
    RightsAdmin admin(loop, nullptr);
    ClusterDriver::Events events;
    events.on_rights = [&](const auto& rules) { admin.OnRules(rules); };
    const auto a = Open(loop, 0, true, std::move(events));
    const auto early = admin.Run(change, *a, 1);
    CHECK(absl::StrContains(early.status().message(), "cannot be reached"));
    const auto b = Open(loop, 1, knows, {});
    a->links().AddPeer(Id(1), "b", b->links().endpoint());
    b->links().AddPeer(Id(0), "a", a->links().endpoint());
    // A peer's features count only once it is admitted, after its link is up.
    RunUntil(loop, [&] {
      const absl::Status supported =
          a->cluster().CheckSupported({replica::Feature::kPermissions});
      return !absl::StrContains(supported.message(), "cannot be reached");
    });
    const auto rules = admin.Run(change, *a, 1);
    if (knows) {
      REQUIRE(rules.ok());
      CHECK(rules->size() == 1);
      const replica::RightsChange all{
          {"admin/*", "", ""},
          static_cast<replica::RightsMask>(replica::Right::kConnect),
          false};
      CHECK(absl::IsInvalidArgument(admin.Run(all, *a, 1).status()));
      RunUntil(loop, [&] { return !b->cluster().config().rights.unused(); });
    } else {
      CHECK(absl::IsFailedPrecondition(rules.status()));
      CHECK(absl::StrContains(rules.status().message(),
                              "node b runs an earlier release"));
      CHECK(a->links().up(Id(1)));
    }
  }
}

}  // namespace
}  // namespace dovetail::net
