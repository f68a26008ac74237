#include "replica/cluster/rendezvous.h"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replica/splitmix.h"

namespace dovetail::replica {
namespace {

RendezvousMessage WaitingNode(size_t number, std::string settings = "same") {
  const std::string name = absl::StrCat("n", number);
  return {{NodeId{number}, name, name + ":1", absl::StrCat(number), "", ""},
          number + 1,
          std::move(settings)};
}

// Nodes start, call and answer in a random order. The last one is the seed.
class Gathering {
 public:
  explicit Gathering(uint64_t seed) : random_(seed) {}

  // Returns how many clusters were created.
  int Run() {
    const uint64_t starts_one_in = 1 + random_.Below(400);
    for (; now_ < absl::Minutes(4); now_ += absl::Milliseconds(20)) {
      const size_t at = random_.Below(kNodes);
      if (nodes_[at].waiting) {
        Step(at);
      } else if (!nodes_[at].is_member &&
                 (random_.Below(starts_one_in) == 0 || !IsStormy())) {
        nodes_[at].waiting.emplace(WaitingNode(at), 3, now_);
      }
    }
    return clusters_;
  }

 private:
  static constexpr size_t kNodes = 7;
  struct Node {
    std::optional<Rendezvous> waiting;
    bool is_member = false;
    std::set<std::string> to_call;
  };

  bool IsStormy() const { return now_ < absl::Minutes(2); }
  void Step(size_t at) {
    Node& node = nodes_[at];
    if (!node.to_call.empty())
      return Call(
          node, std::stoul(node.to_call.extract(node.to_call.begin()).value()));
    if (const auto members = node.waiting->EndRound(now_); members.ok()) {
      CHECK(members->size() >= 3);
      ++clusters_;
      node.is_member = true;
      return node.waiting.reset();
    }
    node.to_call = node.waiting->BeginRound(now_);
    node.to_call.insert(absl::StrCat(kNodes - 1));
  }
  void Call(Node& caller, size_t to) {
    const auto is_lost = [this] {
      return IsStormy() && random_.Below(12) == 0;
    };
    Node& called = nodes_[to];
    if (is_lost() || (!called.waiting && !called.is_member)) return;
    if (called.waiting)
      called.waiting->OnCall(
          RendezvousMessage::Decode(caller.waiting->message().Encode()).value(),
          now_);
    if (is_lost()) return;
    caller.waiting->OnAnswer(
        called.waiting ? called.waiting->message() : WaitingNode(to, ""),
        to == kNodes - 1, now_);
  }

  SplitMix random_;
  std::array<Node, kNodes> nodes_;
  absl::Duration now_;
  int clusters_ = 0;
};

TEST_CASE("Rendezvous: seven nodes that expect three create one cluster") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    CHECK(Gathering(seed).Run() == 1);
  }
}

TEST_CASE("Rendezvous: a node says why it creates no cluster") {
  RendezvousMessage twin = WaitingNode(2);
  twin.sender.name = "n1";
  RendezvousMessage informed = WaitingNode(2);
  informed.addresses = {"elsewhere"};
  const std::pair<RendezvousMessage, const char*> cases[] = {
      {WaitingNode(2), "OK"},
      {WaitingNode(1), "1 of 2 nodes found"},
      {WaitingNode(0), "n0 will create it"},
      {WaitingNode(2, ""), "it exists already"},
      {WaitingNode(2, "other"), "different settings"},
      {twin, "the same name"},
      {informed, "no answer from elsewhere"}};
  for (const auto& it : cases) {
    Rendezvous node(WaitingNode(1), 2, {});
    node.BeginRound({});
    node.OnAnswer(it.first, /*is_seed=*/true, {});
    CHECK_FALSE(node.EndRound({}).ok());
    const std::string outcome =
        node.EndRound(Rendezvous::kQuietTime).status().ToString();
    CHECK_MESSAGE(absl::StrContains(outcome, it.second), outcome);
  }
}

}  // namespace
}  // namespace dovetail::replica
