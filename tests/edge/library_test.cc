// The edge as a program uses it: a real directory, threads, nodes on sockets.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "replica/causality/seal.h"
#include "replica/hash.h"
#include "tests/client/scratch_folder.h"
#include "tests/net/nodes.h"
#include "tests/wait.h"

namespace dovetail {
namespace {

using Strings = std::vector<std::string>;

std::unique_ptr<Edge> MustOpen(const ScratchFolder& folder,
                               const EdgeOptions& options = {}) {
  auto edge = Edge::Open(folder.path(), options);
  REQUIRE_MESSAGE(edge.ok(), edge.status().ToString());
  return *std::move(edge);
}

// Nodes serve on this thread while `work` runs on another.
void Beside(net::Cluster& cluster, const std::function<void()>& work,
            const char* file = __builtin_FILE(), int line = __builtin_LINE()) {
  std::atomic<bool> done = false;
  const std::jthread thread([&] {
    work();
    done = true;
  });
  net::RunUntil(
      cluster.loop, [&] { return done.load(); },
      WaitDeadline(file, line, kTestBodyLimit));
}

TEST_CASE("Edge: handles, batches and listings work offline, over a restart") {
  const ScratchFolder folder;
  auto edge = MustOpen(folder, {.name = "till"});
  CHECK(edge->bucket("b").set("list").Add("milk").ok());
  CHECK(
      edge->async_bucket("b").map("ann").reg("city").Write("Graz").get().ok());
  Batch batch;
  batch.bucket("b").counter("{s}apples").Add(-2);
  batch.bucket("b").counter("{s}cash").Add(3);
  CHECK(edge->Run(batch, {.durability = Durability::kFsync}).ok());
  CHECK(absl::IsFailedPrecondition(edge->SyncNow(absl::Seconds(10))));
  edge.reset();

  edge = MustOpen(folder);
  CHECK(edge->bucket("b").set("list").Read()->value == Strings{"milk"});
  CHECK(edge->bucket("b").map("ann").reg("city").Read()->value == "Graz");
  const Listing first = edge->List("b", "{s}", std::nullopt, 1).value();
  CHECK(first.more);
  const Listing rest = edge->List("b", "{s}", first.objects.at(0)).value();
  CHECK(rest.objects ==
        std::vector<ObjectId>{{"b", "{s}cash", Type::kCounter}});
  CHECK_FALSE(rest.more);
  CHECK(edge->Status().name == "edge/till");
  CHECK(edge->Status().pending() == 3);
}

TEST_CASE("Edge: writes in flight keep their order, and end on disk") {
  const ScratchFolder folder;
  auto edge = MustOpen(folder);
  constexpr int kWrites = 200;
  std::atomic<int> on_disk = 0;
  for (int i = 1; i <= kWrites; ++i) {
    Mutation write;
    write.object = {"b", "k", Type::kRegister};
    write.verb = crdt::Verb::kWrite;
    write.value = absl::StrCat(i);
    edge->Submit(replica::WriteRequest{{write}}, {}, [&](const Result& result) {
      on_disk += result.ok() &&
                 std::get<replica::WriteReply>(*result).receipt.durability ==
                     Durability::kFsync;
    });
  }
  CHECK(edge->bucket("b").reg("k").Read()->value == absl::StrCat(kWrites));
  edge.reset();
  CHECK(on_disk == kWrites);
}

TEST_CASE("Edge: what cannot be opened says why, and nothing is made") {
  const ScratchFolder folder;
  const auto fails = [&](const std::string& path, const EdgeOptions& options,
                         const char* words) {
    const auto why = Edge::Open(folder.path() + path, options).status();
    CHECK_MESSAGE(absl::StrContains(why.ToString(), words), why.ToString());
  };
  fails("/e", {.nodes = {"no port"}}, "INVALID_ARGUMENT");
  fails("/e", {.name = "a/b"}, "INVALID_ARGUMENT");
  fails("/e", {.partitions = 3}, "power of two");
  fails("/e", {.identity = folder.path() + "/none.pem"}, "none.pem");
  fails("/e", {.create = false}, "is not an edge");
  CHECK(std::filesystem::is_empty(folder.path()));
  auto edge = Edge::Open(folder.path() + "/e").value();
  fails("", {}, "is not empty");
  fails("/e/../e/", {}, "UNAVAILABLE");
  CHECK(edge->bucket("b").counter("c").Add(1).ok());
  edge.reset();
  fails("/e", {.name = "other"}, "sync under the old name first");
  folder.Put("e/EDGE", "dovetail edge, layout 2\n");
  fails("/e", {}, "does not support");
}

TEST_CASE("OnceSession: a batch that resets a wide counter leaves no TTL") {
  net::Cluster cluster(1);
  const Strings nodes = {ToString(cluster.node(0).client_endpoint())};
  Beside(cluster, [&] {
    const auto client = Client::Connect(nodes).value();
    CHECK(client->Administer(net::FinishUpgrade{}).ok());
    const auto new_session = [&] {
      return client->ExactlyOnceSession().value();
    };
    for (size_t i = 0; i <= replica::ShardOptions().narrow_entries_max; ++i)
      CHECK(new_session()->bucket("b").counter("c").Add(1).ok());
    Batch batch;
    batch.bucket("b").counter("c").Reset();
    batch.bucket("b").counter("c").ExpireIn(absl::Hours(1));
    CHECK(new_session()->Run(batch).ok());
    const auto counter = client->bucket("b").counter("c");
    CHECK(counter.Add(1).ok());
    CHECK(counter.Read()->value == 1);
    CHECK_FALSE(counter.Read()->expires.has_value());
  });
}

TEST_CASE("Client: conditions, an index and a live query work together") {
  net::Cluster cluster(3);
  const Strings nodes = {ToString(cluster.node(0).client_endpoint())};
  Beside(cluster, [&] {
    const auto client = Client::Connect(nodes).value();
    CHECK(client->Administer(net::FinishUpgrade{}).ok());
    const auto shop = client->bucket("b");
    CHECK(shop.CreateIndex("/count").ok());
    const DocumentQuery large = {.where = {{"/count", ">", "1"}}};
    std::atomic<int> shown = -1;
    const auto show = [&](const absl::StatusOr<FoundDocuments>& found) {
      if (found.ok()) shown = static_cast<int>(found->documents.size());
    };
    const auto live = client->Live("b", large, show).value();
    Await([&] { return shown == 0; });

    CHECK(shop.counter("{t}stock").Add(3).ok());
    const auto sell = [&](const std::string& order, int count) {
      Batch batch;
      batch.bucket("b").counter("{t}stock").RequireAtLeast(count);
      batch.bucket("b").counter("{t}stock").Add(-count);
      batch.bucket("b").json(order).RequireAbsent();
      batch.bucket("b").json(order).Write(
          absl::StrCat("{\"count\":", count, "}"));
      return client->Run(batch).status();
    };
    CHECK(sell("{t}1", 2).ok());
    CHECK(FailedConditionOf(sell("{t}2", 2)).value() == 0);
    CHECK(FailedConditionOf(sell("{t}1", 1)).value() == 1);
    CHECK(sell("{t}3", 1).ok());
    CHECK(shop.counter("{t}stock").Read()->value == 0);
    const FoundDocuments found = shop.Find(large).value();
    CHECK(found.documents.size() == 1);
    CHECK(found.documents.at(0).key == "{t}1");
    Await([&] { return shown == 1; });
  });
}

TEST_CASE("Edge: many short starts leave few files") {
  const ScratchFolder folder;
  const auto files = [&](const char* extension) {
    const std::filesystem::directory_iterator all(folder.path() + "/store");
    return std::count_if(begin(all), end(all), [&](const auto& file) {
      return file.path().extension() == extension;
    });
  };
  for (int i = 100; i < 200; ++i) {
    CHECK(MustOpen(folder)->bucket("b").reg(std::to_string(i)).Write("v").ok());
  }
  CHECK(files(".sst") < 110);
  for (int i = 0; i < 40; ++i) {
    CHECK(MustOpen(folder)->List("b", "")->objects.size() == 100);
  }
  CHECK(files(".log") < 20);
}

TEST_CASE("Edge: a watcher hears of its changes, and may use the edge") {
  const ScratchFolder folder;
  const auto edge = MustOpen(folder);
  const Bucket bucket = edge->bucket("b");
  Strings heard;
  Edge::WatchId id{};
  id = edge->Watch("b", "cart/", [&](const ObjectId& object) {
    heard.push_back(bucket.set(object.key).Read()->value.at(0));
    CHECK(bucket.counter("changes").Add(1).ok());
    if (heard.size() == 2) edge->Unwatch(id);
  });
  CHECK(bucket.set("cart/1").Add("a").ok());
  CHECK_FALSE(bucket.set("cart/1").Remove("absent").ok());
  CHECK(bucket.set("other").Add("b").ok());
  CHECK(edge->bucket("c").set("cart/1").Add("c").ok());
  CHECK(bucket.set("cart/2").Add("d").ok());
  CHECK(bucket.set("cart/3").Add("e").ok());
  CHECK(heard == Strings{"a", "d"});
}

TEST_CASE("Edge: writes of many threads go to the cluster by themselves") {
  net::Cluster cluster(3);
  const Strings nodes = {ToString(cluster.node(0).client_endpoint()),
                         ToString(cluster.node(1).client_endpoint())};
  const ScratchFolder folder;
  const auto edge = MustOpen(folder, {.nodes = nodes});
  Beside(cluster, [&] {
    std::vector<std::jthread> threads(4);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        for (int i = 0; i < 500; ++i) {
          CHECK(edge->bucket("b").counter("c").Add(1).ok());
          if (i == 250) CHECK(edge->SyncNow(absl::InfiniteDuration()).ok());
        }
      });
    }
  });
  net::RunUntil(cluster.loop, [&] { return edge->Status().pending() == 0; });
  Beside(cluster, [&] {
    const auto client = Client::Connect(nodes, {.identity = ""}).value();
    CHECK(client->bucket("b").counter("c").Read().value().value == 2000);
  });
}

TEST_CASE("Edge: what others write arrives by itself, and watchers hear it") {
  net::Cluster cluster(4);
  const Strings nodes = {ToString(cluster.node(0).client_endpoint())};
  const ScratchFolder folder;
  std::promise<Strings> heard;
  const auto edge = MustOpen(folder, {.nodes = nodes});
  const auto cart = edge->bucket("b").set("cart/1");
  CHECK(cart.Read()->held() == Held::kNotHeld);
  CHECK(edge->Subscribe("b", "cart/").ok());
  CHECK(cart.Read()->held() == Held::kNotReadYet);
  Beside(cluster, [&] {
    CHECK(cart.Add("milk").ok());
    CHECK(edge->SyncNow(absl::Minutes(1)).ToString() == "OK");
    CHECK(cart.Read()->held() == Held::kWhole);
    const auto id = edge->Watch("b", "cart/2", [&](const ObjectId& object) {
      CHECK(absl::IsFailedPrecondition(edge->SyncNow(absl::Minutes(1))));
      heard.set_value(edge->bucket("b").set(object.key).Read()->value);
    });
    const auto client = Client::Connect(nodes, {.identity = ""}).value();
    CHECK(client->bucket("b").set("cart/2").Add("tea").ok());
    CHECK(AwaitPromise(heard) == Strings{"tea"});
    edge->Unwatch(id);
  });
  CHECK(edge->Unsubscribe("b", "cart/").ok());
  CHECK_FALSE(edge->bucket("b").set("cart/2").Read()->present);
  CHECK(edge->Holds("b", "cart/") == Held::kNotHeld);
}

TEST_CASE("Edge: it catches up with a session, or says that it could not") {
  net::Cluster cluster(3);
  const ScratchFolder folder;
  const auto edge =
      MustOpen(folder, {.nodes = {ToString(cluster.node(2).client_endpoint())},
                        .sync_by_itself = false});
  CHECK(edge->Subscribe("b", "cart/").ok());
  Beside(cluster, [&] {
    const auto client =
        Client::Connect({ToString(cluster.node(0).client_endpoint())},
                        {.identity = ""})
            .value();
    auto session = client->NewSession();
    for (int i = 1; i <= 20; ++i) {
      CHECK(
          session.bucket("b").counter("cart/1").Add(1, {Level::Count(1)}).ok());
      CHECK(
          session.bucket("b").counter("other").Add(1, {Level::Count(1)}).ok());
      CHECK(edge->CatchUp(session.Save(), absl::Minutes(1)).ToString() == "OK");
      CHECK(edge->bucket("b").counter("cart/1").Read()->value == i);
    }
    const absl::Duration briefly = absl::Milliseconds(250);
    replica::SessionToken never{16, {}, {}, {}};
    never.events.Insert({crdt::ActorId{7}, 1});
    CHECK(absl::IsDeadlineExceeded(
        edge->CatchUp(replica::EncodeSession({never}), briefly)));
    never.partitions = 32;
    CHECK(absl::IsInvalidArgument(
        edge->CatchUp(replica::EncodeSession({never}), briefly)));
    CHECK(absl::IsInvalidArgument(edge->CatchUp("none", briefly)));
  });
}

TEST_CASE("Edge: a client's session sees what it has sent, at any node") {
  net::Cluster cluster(3);
  const ScratchFolder folder;
  // The first writes are numbered by a wrong guess of the partitions.
  const auto edge =
      MustOpen(folder, {.nodes = {ToString(cluster.node(2).client_endpoint())},
                        .sync_by_itself = false});
  Beside(cluster, [&] {
    const auto client =
        Client::Connect({ToString(cluster.node(0).client_endpoint())},
                        {.identity = ""})
            .value();
    auto own = client->NewSession();
    CHECK(own.bucket("b").counter("own").Add(1).ok());
    for (int i = 1; i <= 5; ++i) {
      CHECK(edge->bucket("b").counter("sold").Add(1).ok());
      CHECK(edge->SyncNow(absl::Minutes(1)).ok());
      const std::string saved = edge->AddToSession(own.Save()).value();
      CHECK(saved.size() > own.Save().size());
      CHECK(edge->AddToSession(saved).value() == saved);
      auto session = client->NewSession();
      CHECK(session.Restore(saved).ok());
      CHECK(session.bucket("b").counter("sold").Read({Level::One()})->value ==
            i);
    }
    // What is pending is no part of it, or the client would wait for that.
    const std::string before = edge->AddToSession().value();
    CHECK(edge->bucket("b").counter("sold").Add(1).ok());
    CHECK(edge->AddToSession().value() == before);
    CHECK(absl::IsInvalidArgument(edge->AddToSession("none").status()));
    replica::SessionToken foreign{32, {}, {}, {}};
    CHECK(absl::IsInvalidArgument(
        edge->AddToSession(replica::EncodeSession({foreign})).status()));
  });
}

TEST_CASE("Edge: it catches up with a session that has seen many writers") {
  net::Cluster cluster(3);
  const ScratchFolder folder;
  const auto edge =
      MustOpen(folder, {.nodes = {ToString(cluster.node(2).client_endpoint())},
                        .sync_by_itself = false});
  CHECK(edge->Subscribe("b", "visits").ok());
  Beside(cluster, [&] {
    const auto client =
        Client::Connect({ToString(cluster.node(0).client_endpoint())},
                        {.identity = ""})
            .value();
    CHECK(edge->SyncNow(absl::Minutes(1)).ok());
    constexpr uint64_t kWriters = 2500;
    CallOptions everywhere;
    everywhere.write = Level::All();
    everywhere.timeout = absl::Minutes(1);
    std::latch written(kWriters);
    for (uint64_t i = 1; i <= kWriters; ++i) {
      Mutation add;
      add.object = {"b", "visits", Type::kSet};
      add.verb = crdt::Verb::kAdd;
      add.elements = {std::to_string(i)};
      const crdt::OperationId id{
          {crdt::MakeActorId(crdt::ActorKind::kSession, i), 1}, {}};
      client->Submit(replica::WriteRequest{{std::move(add)}, id}, everywhere,
                     [&](const Result& result) {
                       CHECK(result.ok());
                       written.count_down();
                     });
    }
    written.wait();
    std::string saved;
    Await([&] {  // the last checkpoint may date from the middle of the writes
      auto session = client->NewSession();
      CHECK(session.bucket("b").set("visits").Read().ok());
      saved = session.Save();
      return saved.size() < 8 * kWriters;  // else 11 bytes for each
    });
    CHECK(edge->CatchUp(saved, absl::Minutes(1)).ToString() == "OK");
    CHECK(edge->bucket("b").set("visits").Read()->value.size() == kWriters);

    replica::SessionToken never{
        16, replica::PartitionOf("b", "visits", 16), {}, {}};
    never.events.Insert(replica::SealOf(crdt::ActorId{7}, 1));
    CHECK(absl::IsDeadlineExceeded(edge->CatchUp(
        replica::EncodeSession({never}), absl::Milliseconds(250))));
    CHECK(edge->SyncNow(absl::Minutes(1)).ToString() == "OK");
  });
}

// Until all that was there has been named; then it calls `act`, and waits for
// `key`. Returns the names, and moves the cursor.
Strings WatchUntil(Client& client, std::string& cursor, const std::string& key,
                   const std::function<void()>& act) {
  Strings named;
  std::promise<void> caught_up, arrived;
  bool was_caught_up = false;
  auto watch = client.Watch("b", "cart/", cursor, [&](const Changes& changes) {
    CHECK_FALSE(changes.missed);
    auto session = client.NewSession();
    CHECK(session.Restore(changes.session).ok());
    cursor = changes.cursor;
    for (const ObjectId& object : changes.objects) {
      CHECK(session.bucket("b").counter(object.key).Read()->value == 1);
      named.push_back(object.key);
      if (object.key == key) arrived.set_value();
    }
    if (changes.caught_up && !std::exchange(was_caught_up, true)) {
      caught_up.set_value();
    }
  });
  REQUIRE_MESSAGE(watch.ok(), watch.status().ToString());
  AwaitPromise(caught_up);
  act();
  AwaitPromise(arrived);
  watch->reset();
  return named;
}

TEST_CASE("Watch: a client goes on from a cursor, at another node") {
  net::Cluster cluster(4);
  std::string cursor;
  Beside(cluster, [&] {
    for (const uint32_t node : {0, 3}) {
      const auto client =
          Client::Connect({ToString(cluster.node(node).client_endpoint())},
                          {.identity = ""})
              .value();
      const auto write = [&](const std::string& key) {
        CHECK(client->bucket("b").counter(key).Add(1, {Level::All()}).ok());
      };
      const Strings keys = {absl::StrCat("cart/before", node),
                            absl::StrCat("cart/during", node)};
      write(keys[0]);
      write("other");
      CHECK(WatchUntil(*client, cursor, keys[1], [&] { write(keys[1]); }) ==
            keys);
      CHECK(absl::IsInvalidArgument(
          client->Watch("b", "", cursor, [](const Changes&) {}).status()));
    }
  });
}

TEST_CASE("Edge: the largest write that it takes reaches a node") {
  net::Cluster cluster(1);
  const ScratchFolder folder;
  const auto edge =
      MustOpen(folder, {.nodes = {ToString(cluster.node(0).client_endpoint())},
                        .sync_by_itself = false});
  // Elements of one byte have the most around them on the wire.
  for (size_t removals = 230; edge->Status().pending() == 0; --removals) {
    Batch batch;
    batch.bucket("b").set("s").Add("kept");
    Mutation removal = batch.mutations()[0];
    removal.verb = crdt::Verb::kRemove;
    removal.elements.assign(1000, "x");
    for (size_t i = 0; i < removals; ++i) batch.Add(removal);
    const absl::Status written = edge->Run(batch).status();
    REQUIRE((absl::IsResourceExhausted(written) ||
             (written.ok() && removals < 230)));
  }
  Beside(cluster,
         [&] { CHECK(edge->SyncNow(absl::Minutes(1)).ToString() == "OK"); });
}

}  // namespace
}  // namespace dovetail
