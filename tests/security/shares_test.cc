// One client is one client, however many connections it opens.
#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "net/access/client_share.h"
#include "net/access/memory_budget.h"
#include "net/rpc/rpc_server.h"
#include "replica/retry_after.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

TEST_CASE("Shares: an identity has one, a plain connection its own") {
  ClientShares shares;
  const IdentityName web{"shop", Role::kClient, "web"};
  const IdentityName till{"shop", Role::kEdge, "web"};
  const auto one = shares.Of(&web);
  CHECK(shares.Of(&web) == one);
  CHECK(one->who() == "client/web");
  std::set<uint32_t> clients;
  for (const auto& share :
       {one, shares.Of(&till), shares.Of(nullptr), shares.Of(nullptr), one}) {
    clients.insert(static_cast<uint32_t>(share->NewSource()));
  }
  CHECK(clients.size() == 4);
  CHECK(one->NewSource() != one->NewSource());
}

TEST_CASE("Shares: calls beside the queues wait for one another") {
  EventLoop loop;
  const auto share = ClientShares().Of(nullptr);
  std::vector<size_t> begun;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> ends;
  std::vector<kj::Promise<void>> calls;
  for (size_t i = 0; i < kAsidesMax + 3; ++i) {
    calls.push_back(share
                        ->Aside([&, i] {
                          begun.push_back(i);
                          auto paf = kj::newPromiseAndFulfiller<void>();
                          ends.push_back(kj::mv(paf.fulfiller));
                          return kj::mv(paf.promise);
                        })
                        .eagerlyEvaluate(nullptr));
  }
  RunUntil(loop, [&] { return begun.size() == kAsidesMax; });
  // Whose client goes while it waits takes nothing with it.
  calls[kAsidesMax] = nullptr;
  ends[0]->fulfill();
  RunUntil(loop, [&] { return begun.size() == kAsidesMax + 1; });
  CHECK(begun.back() == kAsidesMax + 1);
  // Nor does one that goes while it runs.
  calls[1] = nullptr;
  RunUntil(loop, [&] { return begun.size() == kAsidesMax + 2; });
}

TEST_CASE("Memory: who has most in flight is turned away first, admins never") {
  uint64_t used = 0;
  MemoryBudget memory(1000 << 20, [&] { return used << 20; });
  ClientShares shares;
  const IdentityName who[] = {{"shop", Role::kClient, "greedy"},
                              {"shop", Role::kClient, "polite"},
                              {"shop", Role::kAdmin, "admin"}};
  const auto greedy = shares.Of(&who[0]);
  const auto polite = shares.Of(&who[1]);
  const auto admin = shares.Of(&who[2]);
  auto a = greedy->Hold(1'000'000);
  auto b = polite->Hold(1'000);
  auto c = admin->Hold(1'000);
  struct Step {
    uint64_t used;
    bool greedy, polite;
    std::string news;
  };
  for (const Step& step :
       std::vector<Step>{{840, true, true, ""},
                         {860, false, true, "86% of memory_budget_mb (1000)"},
                         {830, false, true, ""},  // not to and fro
                         {950, false, false, "all clients except admins"},
                         {910, false, true, "most data in flight"},
                         {819, true, true, "no longer throttling"}}) {
    CAPTURE(step.used);
    used = step.used;
    CHECK(absl::StrContains(memory.Look(), step.news));
    CHECK(memory.Admit(*greedy).ok() == step.greedy);
    CHECK(memory.Admit(*polite).ok() == step.polite);
    CHECK(memory.Admit(*admin).ok());
  }
  used = 860;
  memory.Look();
  const absl::Status refused = memory.Admit(*greedy);
  CHECK(absl::IsResourceExhausted(refused));
  CHECK(replica::RetryAfterOf(refused).has_value());
  {
    const auto over = std::move(a);
  }  // its call has ended
  CHECK(memory.Admit(*greedy).ok());
}

TEST_CASE(
    "Rates: a client is slowed down first, then refused, until it has paid") {
  ClientRates rates({.operations = 100, .bytes = 1 << 20});
  absl::Duration now = absl::Hours(1);
  rates.Charge("web", {.operations = 100}, now);
  CHECK(rates.HoldAnswer("web", now) == absl::ZeroDuration());
  rates.Charge("web", {.operations = 60}, now);
  rates.Charge("web", {.operations = -10}, now);
  CHECK(rates.HoldAnswer("web", now) == absl::Milliseconds(500));
  CHECK(rates.Admit("web", now).ok());
  rates.Charge("web", {.bytes = 5 << 20}, now);
  CHECK(rates.HoldAnswer("web", now) == absl::Seconds(1));
  rates.Sweep(now);  // forgets no debt
  const absl::Status refused = rates.Admit("web", now);
  CHECK(absl::StrContains(refused.message(), "identity_mb_per_second = 1"));
  CHECK(replica::RetryAfterOf(refused) == absl::Seconds(4));
  CHECK(rates.Admit("till", now).ok());
  CHECK(rates.Admit("web", now + absl::Seconds(4)).ok());
  now += absl::Hours(1);  // earns no more than a second does
  rates.Charge("web", {.operations = 201}, now);
  CHECK(absl::IsResourceExhausted(rates.Admit("web", now)));
  CHECK(rates.numbers().slowed == 2);
  CHECK(rates.numbers().refused == 2);
}

struct Server {
  Server(EventLoop& loop, const Town& town, const RpcServerOptions& options) {
    RpcServer::Backend backend;
    backend.ring = [] { return replica::RingStamp{}; };
    backend.log = [this](absl::string_view line) { log.emplace_back(line); };
    auto opened = RpcServer::Open(loop, {"127.0.0.1", 0}, options, backend,
                                  town.Issue(Role::kNode, "a"));
    REQUIRE(opened.ok());
    server = *std::move(opened);
  }
  bool Logged(absl::string_view part) const {
    return std::any_of(log.begin(), log.end(), [&](const std::string& line) {
      return absl::StrContains(line, part);
    });
  }

  std::vector<std::string> log;
  std::unique_ptr<RpcServer> server;
};

TEST_CASE("Shares: one identity cannot take all places, nor can all clients") {
  const Town town;
  EventLoop loop;
  RpcServerOptions options;
  options.connections_max = 16;  // 2 of them are kept
  options.identity_connections_max = 10;
  Server its(loop, town, options);
  std::vector<Channel> inside;
  const auto dial = [&](const std::shared_ptr<Trust>& as, size_t times) {
    for (size_t i = 0; i < times; ++i) {
      const size_t before = inside.size();
      DialChannel(loop, its.server->endpoint(), as->context(),
                  {{Role::kNode}, {}}, absl::Seconds(10),
                  [&](absl::StatusOr<Channel> channel) {
                    REQUIRE(channel.ok());
                    inside.push_back(*std::move(channel));
                  });
      RunUntil(loop, [&] { return inside.size() > before; });
    }
  };
  dial(town.Issue(Role::kClient, "greedy"), 12);
  RunUntil(loop, [&] { return its.Logged("identity_connections_max"); });
  CHECK(its.server->connections() == 10);
  dial(town.Issue(Role::kClient, "web"), 6);
  RunUntil(loop, [&] { return its.Logged("no free connection slots"); });
  CHECK(its.server->connections() == 14);
  dial(town.Issue(Role::kAdmin, "admin"), 2);
  RunUntil(loop, [&] { return its.server->connections() == 16; });
}

}  // namespace
}  // namespace dovetail::net
