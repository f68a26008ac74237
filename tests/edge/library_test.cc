// The edge as a program uses it: a real directory, threads, nodes on sockets.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "tests/client/scratch_folder.h"
#include "tests/net/nodes.h"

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
void Beside(net::Cluster& cluster, const std::function<void()>& work) {
  std::atomic<bool> done = false;
  const std::jthread thread([&] {
    work();
    done = true;
  });
  net::RunUntil(cluster.loop, [&] { return done.load(); });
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
  fails("/e", {.create = false}, "is no edge");
  CHECK(std::filesystem::is_empty(folder.path()));
  auto edge = Edge::Open(folder.path() + "/e").value();
  fails("", {}, "has other files");
  fails("/e/../e/", {}, "UNAVAILABLE");
  CHECK(edge->bucket("b").counter("c").Add(1).ok());
  edge.reset();
  fails("/e", {.name = "other"}, "sync under the old name first");
  folder.Put("e/EDGE", "dovetail edge, layout 2\n");
  fails("/e", {}, "does not know");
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
  CHECK(bucket.set("cart/1").Remove("absent")->not_observed);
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
