// A program as users wrote it for de00d163: what that release added to the
// client and edge libraries. It is never changed.
//
//   program HOST:PORT DIRECTORY
#include <future>
#include <string>
#include <utility>

#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "tests/released/666189f/must.h"

namespace {

namespace net = dovetail::net;
namespace replica = dovetail::replica;

constexpr absl::Duration kTimeout = absl::Seconds(60);

static_assert(dovetail::kDocumentBytesMax >= (16 << 20));

void UseDocuments(const dovetail::Map& map) {
  const dovetail::Document user(map);
  MUST(MUST_BE_OK(user.Read()).value == "{}");
  MUST_BE_OK(user.Write(R"({"city": "Linz", "tags": ["a"]})"));
  const std::string original = MUST_BE_OK(user.Read()).value;
  const dovetail::DocumentEdit move = {
      .original = original, .edited = R"({"city": "Graz", "tags": ["a"]})"};
  MUST_BE_OK(user.Save(move));
  MUST(absl::IsInvalidArgument(user.Write("[]").status()));

  using Saved = absl::StatusOr<dovetail::Written>;
  std::promise<Saved> saving;
  std::future<Saved> saved = saving.get_future();
  const dovetail::DocumentEdit tag = {
      .original = original, .edited = R"({"city": "Linz", "tags": ["b"]})"};
  user.SaveAsync(tag, {}, [done = std::move(saving)](Saved result) mutable {
    done.set_value(std::move(result));
  });
  MUST_BE_OK(saved.get());

  using Text = absl::StatusOr<dovetail::Reading<std::string>>;
  std::promise<Text> reading;
  std::future<Text> text = reading.get_future();
  user.ReadAsync({}, [done = std::move(reading)](Text result) mutable {
    done.set_value(std::move(result));
  });
  const std::string merged = R"({"city":"Graz","tags":["b"]})";
  MUST(MUST_BE_OK(text.get()).value == merged);
}

void UseExactlyOnce(dovetail::Client& db) {
  std::promise<absl::Status> written;
  std::promise<absl::Status> resolved;
  const auto once = MUST_BE_OK(db.ExactlyOnceSession());
  dovetail::Batch batch;
  batch.bucket("cc").counter("paid").Add(4);
  replica::WriteRequest request;
  request.operations = batch.mutations();
  once->Submit(request, {}, [&](dovetail::Result result) {
    written.set_value(result.status());
  });
  MUST_BE_OK(written.get_future().get());
  once->ResolveAsync(kTimeout,
                     [&](absl::Status status) { resolved.set_value(status); });
  MUST_BE_OK(resolved.get_future().get());
  MUST(MUST_BE_OK(db.bucket("cc").counter("paid").Read()).value == 4);
}

void UseInspection(dovetail::Client& db) {
  const dovetail::Counter visits = db.bucket("cc").counter("visits");
  MUST_BE_OK(visits.Add(1));
  const dovetail::Token token =
      MUST_BE_OK(visits.Read({.want_token = true})).token.value();
  const replica::ObjectCopy copy = MUST_BE_OK(db.Inspect(token));
  MUST(copy.seen.object == token.object && !copy.page.leaves.empty());
  MUST_BE_OK(visits.Reset({.r = dovetail::Level::All()}));
  MUST(MUST_BE_OK(visits.Read()).value == 0);
}

void UseAdministration(dovetail::Client& db) {
  MUST_BE_OK(db.Administer(net::FinishUpgrade{}));
  MUST_BE_OK(db.Administer(net::EnableVotes{}));
  const replica::SetAutopilot autopilot = {.on = true,
                                           .steady = absl::Seconds(30),
                                           .dead_after = absl::Hours(1),
                                           .disk_max_percent = 90,
                                           .hold = absl::Hours(1)};
  MUST_BE_OK(db.Administer(autopilot));
  MUST(!db.Administer(net::DrainNode{.name = "unknown"}).ok());
  [[maybe_unused]] const dovetail::ClusterAdmin for_emergencies[] = {
      net::CommitPlan{.without_vote = true},
      net::RestoreSettings{.config = ""}};

  const dovetail::ClusterView view = MUST_BE_OK(db.Cluster());
  MUST(!view.features.empty() && view.pending_features.empty());
  MUST(view.upgrade_blocked_by.empty() && view.autopilot.state != "off");
  const net::ClusterMember& member = view.members.at(0);
  const net::HealthReport health = member.health.value_or(net::HealthReport{});
  MUST(!member.excluded && health.quarantined == 0 && health.lagging.empty());
}

void UseEdge(dovetail::Edge& edge, dovetail::Client& db) {
  UseDocuments(edge.bucket("cc").map("offline"));
  MUST(MUST_BE_OK(edge.Pending(10)).objects.size() == 1);
  MUST(edge.Status().last_sync == absl::InfinitePast());
  MUST_BE_OK(edge.SyncUntilStalled(kTimeout));
  const dovetail::EdgeStatus status = edge.Status();
  MUST(!status.node_isolated && status.extended_too_late.empty());
  MUST(MUST_BE_OK(edge.Pending()).objects.empty());
  const net::EdgePage page = MUST_BE_OK(db.Edges(""));
  MUST(!page.more && page.edges.at(0).refusals == 0);

  MUST_BE_OK(edge.Evict("cc", "offline"));
  MUST(!MUST_BE_OK(edge.bucket("cc").map("offline").Read()).present);
  MUST(MUST_BE_OK(db.bucket("cc").map("offline").Read()).present);
  edge.CancelSyncs();
  MUST_BE_OK(edge.bucket("cc").counter("unsent").Add(1));
  MUST(absl::IsUnavailable(edge.SyncNow(kTimeout)));
}

}  // namespace

int main(int argc, char** argv) {
  MUST(argc == 3);
  const auto db = MUST_BE_OK(dovetail::Client::Connect(
      {argv[1]}, {.timeout = absl::Seconds(20), .identity = ""}));
  UseDocuments(db->bucket("cc").map("ann"));
  UseExactlyOnce(*db);
  UseInspection(*db);
  UseAdministration(*db);

  const std::string directory = std::string(argv[2]) + "/edge";
  const dovetail::EdgeOptions options = {.name = "till",
                                         .nodes = {argv[1]},
                                         .sync_by_itself = false,
                                         .accept_new_cluster = false};
  UseEdge(*MUST_BE_OK(dovetail::Edge::Open(directory, options)), *db);
  MUST(absl::IsFailedPrecondition(dovetail::Edge::Wipe(directory)));
  MUST_BE_OK(dovetail::Edge::Wipe(directory, /*force=*/true));
  return 0;
}
