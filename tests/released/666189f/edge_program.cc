// A program as users wrote it for 666189f: every option and call of
// dovetail/edge.h. It is never changed.
//
//   edge_program HOST:PORT DIRECTORY
#include <string>

#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "tests/released/666189f/must.h"

namespace {

constexpr absl::Duration kTimeout = absl::Seconds(60);

void WorkOffline(dovetail::Edge& edge) {
  MUST_BE_OK(edge.Subscribe("stock", "{shop}"));
  MUST(edge.Holds("stock", "{shop}") == dovetail::Held::kNotReadYet);
  int changes = 0;
  const dovetail::Edge::WatchId watch =
      edge.Watch("stock", "", [&](const dovetail::ObjectId&) { ++changes; });
  MUST_BE_OK(edge.bucket("stock").counter("{shop}apples").Add(1));
  edge.Unwatch(watch);
  MUST_BE_OK(edge.async_bucket("stock").counter("{shop}apples").Add(2).get());
  MUST(changes == 1);

  dovetail::Batch batch;
  batch.bucket("stock").counter("{shop}apples").Add(4);
  MUST_BE_OK(edge.Run(batch));
  dovetail::replica::WriteRequest again;
  again.operations = batch.mutations();
  MUST_BE_OK(edge.Execute(again));
  MUST_BE_OK(edge.Flush());
  MUST(MUST_BE_OK(edge.List("stock", "{shop}")).objects.size() == 1);
  const dovetail::EdgeStatus status = edge.Status();
  MUST(status.waiting == 4 && status.pending_bytes > 0);
  MUST(status.connected_to.empty() && !status.disk_lost_writes);
  MUST(status.subscriptions.at(0).prefix == "{shop}");
}

void Synchronize(dovetail::Edge& edge, dovetail::Client& db) {
  MUST_BE_OK(edge.SyncNow(kTimeout));
  MUST(edge.Status().pending() == 0 && edge.Status().trouble.ok());
  dovetail::CausalSession session = db.NewSession();
  MUST_BE_OK(session.Restore(MUST_BE_OK(edge.AddToSession())));
  MUST_BE_OK(session.bucket("stock").counter("{shop}apples").Add(9));
  MUST_BE_OK(edge.CatchUp(session.Save(), kTimeout));
  const dovetail::Counter apples = edge.bucket("stock").counter("{shop}apples");
  MUST(MUST_BE_OK(apples.Read()).value == 20);

  MUST(MUST_BE_OK(edge.Refused()).empty());
  MUST(MUST_BE_OK(edge.Discard("stock", "{shop}apples")) == 0);
  MUST(MUST_BE_OK(edge.DiscardAll()) == 0);
  MUST_BE_OK(edge.Unsubscribe("stock", "{shop}"));
  MUST(MUST_BE_OK(apples.Read()).held() == dovetail::Held::kNotHeld);
}

}  // namespace

int main(int argc, char** argv) {
  MUST(argc == 3);
  const dovetail::EdgeOptions options = {
      .cluster = "",
      .name = "",
      .nodes = {argv[1]},
      .identity = "",
      .create = true,
      .sync_by_itself = false,
      .durability = dovetail::Durability::kWal,
      .pending_bytes_max = 1 << 20,
      .partitions = 16};
  const auto edge =
      MUST_BE_OK(dovetail::Edge::Open(std::string(argv[2]) + "/edge", options));
  WorkOffline(*edge);
  Synchronize(*edge, *MUST_BE_OK(dovetail::Client::Connect({argv[1]})));
  return 0;
}
