// The session that comes with a watch's changes, after very many writers.
#include <doctest/doctest.h>

#include <array>
#include <atomic>
#include <future>
#include <latch>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "dovetail/client.h"
#include "replica/causality/seal.h"
#include "replica/hash.h"
#include "src/client/sessions/sealed_view.h"
#include "tests/net/nodes.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

using crdt::EventSet;
using internal::SealedView;

crdt::Dot FirstOfWriter(uint64_t writer) {
  const uint64_t bits = replica::HashBytes(absl::StrCat(writer)).low >> 2;
  return {crdt::MakeActorId(crdt::ActorKind::kSession, bits), 1};
}

EventSet EventsOfWriters(uint64_t count) {
  EventSet events;
  for (uint64_t i = 0; i < count; ++i) events.Insert(FirstOfWriter(i));
  return events;
}

// Each of its seals stands for no more than it was sent.
struct SealingOwner {
  EventSet Unseal(const EventSet& token) const {
    EventSet events = token.Minus(replica::SealsIn(token));
    for (size_t i = 0; i < sealed.size(); ++i) {
      if (token.Contains(Seal(i))) events.UnionWith(sealed[i]);
    }
    return events;
  }
  // Returns the number of reads.
  int Shorten(SealedView& view, EventSet& shown) {
    for (int reads = 1;; ++reads) {
      const EventSet sent = view.Ask(shown);
      REQUIRE(sent.Encode().size() < replica::kSessionTokenBytesMax / 2);
      EventSet answer;
      if (failures-- <= 0) {
        answer.Insert(Seal(sealed.size()));
        sealed.push_back(Unseal(sent));
      }
      if (view.OnAnswer(answer, shown)) return reads;
    }
  }
  static crdt::Dot Seal(size_t i) {
    return replica::SealOf(crdt::ActorId{1}, i + 1);
  }

  std::vector<EventSet> sealed;
  int failures = 0;
};

TEST_CASE("SealedView: its token covers all, and events travel once") {
  SealedView view;
  SealingOwner owner;
  EventSet shown = EventsOfWriters(10'000);
  CHECK(owner.Shorten(view, shown) == 3);
  const EventSet more = shown = EventsOfWriters(10'001);
  SUBCASE("the next change takes one read") {
    CHECK(owner.Shorten(view, shown) == 1);
    CHECK(shown.interval_count() == 1);
  }
  SUBCASE("after a failure no earlier seal is relied on") {
    owner.failures = 1;
    for (EventSet& lost : owner.sealed) lost = {};
    CHECK(owner.Shorten(view, shown) == 1 + 3);
    CHECK(shown.interval_count() == 1);
  }
  SUBCASE("without seals the watch goes on") {
    owner.failures = 1'000;
    CHECK(owner.Shorten(view, shown) == 3);
  }
  CHECK((owner.Unseal(shown) == more));
}

void WriteAsThousandSessions(Client& client, uint64_t first) {
  std::latch left(1'000);
  for (uint64_t i = first; i < first + 1'000; ++i) {
    crdt::Operation add;
    add.object = {"b", absl::StrCat("other{t}", i), Type::kSet};
    add.verb = crdt::Verb::kAdd;
    add.elements = {"e"};
    CallOptions options;
    options.timeout = absl::Minutes(1);
    client.Submit(
        replica::WriteRequest{{add},
                              crdt::OperationId{FirstOfWriter(i), {1, 0}}},
        options, [&](const Result& result) {
          CHECK_MESSAGE(result.ok(), result.status());
          left.count_down();
        });
  }
  left.wait();
}

TEST_CASE("Watch: its session can be used after 30,000 writers") {
  net::Cluster cluster(2);
  cluster.AwaitFounded(0);
  const std::string node = ToString(cluster.node(0).client_endpoint());
  std::atomic<bool> done = false;
  const std::jthread program([&] {
    const auto client = Client::Connect({node}, {.identity = ""}).value();
    for (uint64_t i = 0; i < 30'000; i += 1'000) {
      WriteAsThousandSessions(*client, i);
    }
    std::array<std::promise<std::string>, 3> sessions;
    size_t told = 0;
    const auto key = [](size_t i) { return absl::StrCat("cart{t}", i); };
    const auto watch = client->Watch("b", "cart", "", [&](const Changes& news) {
      for (const ObjectId& object : news.objects) {
        if (object.key == key(told))
          sessions.at(told++).set_value(news.session);
      }
    });
    for (size_t i = 0; watch.ok() && i < sessions.size(); ++i) {
      CHECK(client->bucket("b").reg(key(i)).Write("v").ok());
      const std::string saved = AwaitPromise(sessions[i]);
      // It also lists the writers that only one of the owners has folded yet.
      CHECK(saved.size() < replica::kSessionTokenBytesMax);
      CausalSession session = client->NewSession();
      CHECK(session.Restore(saved) == absl::OkStatus());
      CHECK(session.bucket("b").reg(key(i)).Read().value().value == "v");
    }
    CHECK(watch.status() == absl::OkStatus());
    done = true;
  });
  net::RunUntil(
      cluster.loop, [&] { return done.load(); },
      WaitDeadline(__FILE__, __LINE__, kTestBodyLimit));
}

}  // namespace
}  // namespace dovetail
