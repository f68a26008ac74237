// The gate and its cache of memberships, on a simulated clock.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "net/access/gate.h"
#include "net/access/memberships.h"

namespace dovetail::net {
namespace {

Gate GateOfBob() {
  const auto rule = [](const char* rights, const char* prefix) {
    return replica::RightsRule{{"user/*", "b", prefix},
                               *replica::ParseRights(rights)};
  };
  auto book = std::make_shared<Rulebook>();
  book->rules = {rule("read,list,write,delete", "{l:$sub:"),
                 rule("read,list", "{l:$*}$?viewers"),
                 rule("read,list", "{l:$*}$?editors"),
                 rule("write", "{l:$*}item/$?editors"),
                 rule("delete", "{l:$*}item/$?admins")};
  return {User{{"shop", Role::kUser, "bob"}, {}, absl::InfiniteFuture()}, book,
          [](const std::string&) {}};
}

ExecuteCall CallToRead(const std::string& key) {
  replica::ReadRequest read;
  read.spec.object = {"b", key, crdt::Type::kSet};
  return {{}, {ClientOperation(read)}};
}

ExecuteCall CallToWrite(const std::string& key) {
  crdt::Operation add;
  add.object = {"b", key, crdt::Type::kSet};
  add.verb = crdt::Verb::kAdd;
  return {{}, {ClientOperation(replica::WriteRequest{{add}})}};
}

TEST_CASE("Sharing: an owner's calls need no lookup") {
  Gate gate = GateOfBob();
  CHECK(gate.SetsFor(CallToWrite("{l:bob:1}item/1")).empty());
  CHECK(gate.SetsFor(replica::Subscription{"b", "{l:bob:1}"}).empty());
  CHECK(gate.SetsFor(CallToWrite("{l:ann:1}item/1")).size() == 2);
}

TEST_CASE("Sharing: a lookup that fails or is missing is no denial") {
  Gate gate = GateOfBob();
  const MemberSet viewers{"b", "{l:ann:1}viewers"};
  const MemberSet editors{"b", "{l:ann:1}editors"};
  const absl::Status down = absl::UnavailableError("down");
  using Code = absl::StatusCode;
  const std::pair<Memberships, Code> cases[] = {
      {{}, Code::kUnavailable},
      {{{viewers, false}}, Code::kUnavailable},
      {{{viewers, false}, {editors, down}}, Code::kUnavailable},
      {{{viewers, down}, {editors, false}}, Code::kUnavailable},
      {{{viewers, down}, {editors, true}}, Code::kOk},
      {{{viewers, true}}, Code::kOk},
      {{{viewers, false}, {editors, false}}, Code::kPermissionDenied}};
  for (const auto& [known, code] : cases) {
    CHECK(gate.Pass(CallToRead("{l:ann:1}k"), known)
              ->operations[0]
              .status()
              .code() == code);
    CHECK(gate.Pass(ListCall{{}, {"b", "{l:ann:1}", {}}}, known)
              .status()
              .code() == code);
    CHECK(gate.Check(replica::Subscription{"b", "{l:ann:1}"}, known).code() ==
          code);
  }
}

TEST_CASE("Sharing: an outage does not shorten the lifetime of an upload") {
  Gate gate = GateOfBob();
  ExecuteCall call = CallToWrite("{l:ann:1}item/1");
  replica::Lifetime lifetime;
  lifetime.after_ms = 10;
  lifetime.final_ms = 20;
  std::get<replica::WriteRequest>(*call.operations[0])
      .offline.emplace()
      .lifetimes = {lifetime};
  const MemberSet admins{"b", "{l:ann:1}admins"};
  REQUIRE(gate.SetsFor(call).contains({admins}));
  const auto passed = [&](absl::StatusOr<bool> is_admin) {
    return gate
        .Pass(call, {{{"b", "{l:ann:1}editors"}, true},
                     {admins, std::move(is_admin)}})
        ->operations[0];
  };
  for (const bool is_admin : {false, true}) {
    CHECK(std::get<replica::WriteRequest>(passed(is_admin).value())
              .offline->lifetimes[0]
              .final_ms == (is_admin ? 20 : 10));
  }
  CHECK(absl::IsUnavailable(passed(absl::UnavailableError("")).status()));
}

TEST_CASE("Sharing: the cache is bounded, and keeps the latest results") {
  for (const size_t key_bytes : {10, 1000}) {
    MembershipCache cache;
    MemberSet set;
    for (int i = 0; i < 2000; ++i) {
      set = {"b", absl::StrCat(i, std::string(key_bytes, 'k'))};
      cache.Complete({absl::Milliseconds(i), {}, {}}, {{set, true}},
                     absl::Milliseconds(i));
    }
    CHECK(cache.size() <= kCachedSetsMax);
    CHECK(cache.size() * key_bytes <= kCachedSetBytesMax);
    CHECK(cache.Plan({{{set}}}, absl::Seconds(2)).unknown.empty());
  }
}

TEST_CASE("Sharing: a busy member costs one lookup in five seconds") {
  Gate gate = GateOfBob();
  MembershipCache cache;
  int lookups = 0;
  for (int ms = 0; ms < 50'000; ms += 10) {
    const absl::Duration now = absl::Milliseconds(ms);
    LookupPlan plan =
        cache.Plan({gate.SetsFor(CallToWrite("{l:ann:1}item/1"))}, now);
    Memberships read;
    for (const MemberSet& set : plan.unknown)
      read[set] = set.key == "{l:ann:1}editors";
    lookups += read.empty() ? 0 : 1;
    cache.Complete(std::move(plan), read, now);
  }
  CHECK(lookups == 10);
}

// Invitations, removals and outages, and concurrent calls whose lookups take
// any time and see any moment of that time.
class SharingHistory {
 public:
  explicit SharingHistory(uint32_t seed) : random_(seed) {}

  void Step() {
    now_ += absl::Milliseconds(Draw(8) == 0 ? Draw(3000) : Draw(200));
    for (auto& [set, state] : sets_)
      (state.is_member ? state.was_member : state.was_none) = now_;
    if (Draw(10) == 0) {
      State& state = sets_[DrawList() + (Draw(2) == 0 ? "viewers" : "editors")];
      state.is_member = !state.is_member;
      (state.is_member ? state.was_member : state.was_none) = now_;
    }
    if (Draw(30) == 0) cache_.Forget({"b", DrawList() + "editors"});
    if (Draw(2) == 0) Begin();
    std::erase_if(calls_, [this](Call& call) { return Advance(call); });
  }

  std::map<absl::StatusCode, int> outcomes;

 private:
  struct State {
    bool is_member = false;
    absl::Duration was_member = -absl::InfiniteDuration();  // last
    absl::Duration was_none = absl::InfiniteDuration();
  };
  struct Call {
    std::vector<std::string> lists;
    LookupPlan plan;
    Memberships read = {};
  };

  uint32_t Draw(uint32_t end) { return static_cast<uint32_t>(random_() % end); }
  std::string DrawList() { return absl::StrCat("{l:ann:", Draw(3), "}"); }

  void Begin() {
    std::vector<std::string> lists = {DrawList(), DrawList()};
    MembershipNeeds needs;
    for (const std::string& list : lists)
      needs.recent.merge(gate_.SetsFor(CallToRead(list)));
    needs.idle = gate_.SetsFor(CallToRead(DrawList()));
    Call call{std::move(lists), cache_.Plan(needs, now_)};
    if (call.plan.unknown.empty()) return Judge(call, call.plan.known);
    calls_.push_back(std::move(call));
  }

  // Returns whether the call is over.
  bool Advance(Call& call) {
    if (call.read.empty() && Draw(2) == 0) {
      for (const MemberSet& set : call.plan.unknown) {
        call.read[set] = sets_[set.key].is_member;
        if (Draw(20) == 0) call.read[set] = absl::UnavailableError("down");
      }
    }
    if (call.read.empty() || Draw(2) == 0) return false;
    Judge(call, cache_.Complete(call.plan, call.read, now_));
    return true;
  }

  void Judge(const Call& call, const Memberships& known) {
    for (const std::string& list : call.lists) {
      const absl::Status status =
          gate_.Pass(CallToRead(list), known)->operations[0].status();
      ++outcomes[status.code()];
      const State& viewer = sets_[list + "viewers"];
      const State& editor = sets_[list + "editors"];
      if (status.ok()) {
        REQUIRE(now_ - std::max(viewer.was_member, editor.was_member) <
                absl::Seconds(5));
      } else if (absl::IsPermissionDenied(status)) {
        REQUIRE(call.plan.began - std::min(viewer.was_none, editor.was_none) <
                absl::Seconds(1));
      }
    }
  }

  std::mt19937 random_;
  absl::Duration now_;
  Gate gate_ = GateOfBob();
  MembershipCache cache_;
  std::map<std::string, State> sets_;
  std::vector<Call> calls_;
};

TEST_CASE("Sharing: a removal holds after 5 s, and an invitation after 1 s") {
  for (uint32_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    SharingHistory history(seed);
    for (int step = 0; step < 1000; ++step) history.Step();
    CHECK(history.outcomes.size() == 3);
  }
}

}  // namespace
}  // namespace dovetail::net
