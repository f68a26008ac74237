// Any bytes as what followers and nodes say to each other.
//
//   a question   of a client with rights in a part of one bucket: it is
//                answered, and the answer has nothing of other keys
//   an answer    to a device: it goes on, keeps its own write, and starts again
//   a cursor     of a watch: refused, or the watch asks what a node can read
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "crdt/check.h"
#include "fuzz/choices.h"
#include "net/access/gate.h"
#include "replica/follow/name_watch.h"
#include "tests/edge/device.h"
#include "tests/replica/cluster.h"

namespace dovetail::fuzz {
namespace {

using namespace replica;

// They make "k0" a wide counter.
void AddFoldedWriters(Cluster& cluster) {
  cluster.Complete();
  for (uint64_t i = 1; i <= 3; ++i) {
    crdt::SessionWriter writer(crdt::MakeActorId(crdt::ActorKind::kSession, i));
    cluster.DeliverAll();
    DOVETAIL_CHECK(
        cluster.WriteOnce(0, *writer.Prepare({Count("k0", 1)}, {})).ok());
  }
  cluster.ForgetLog(0);
  cluster.Advance(absl::Seconds(1));
  cluster.DeliverAll();
}

void Question(absl::string_view bytes) {
  const auto ask = FollowAsk::Decode(bytes);
  if (!ask.ok()) return;
  DOVETAIL_CHECK(FollowAsk::Decode(ask->Encode()).value() == *ask);
  const net::IdentityName who{"shop", net::Role::kEdge, "till"};
  auto rules = std::make_shared<net::Rulebook>();
  rules->rules = {{{"edge/till", "b", "k"}, kAllRights}};
  net::Gate gate(&who, rules, [](const std::string&) {});
  if (!gate.Pass(*ask).ok() || ask->parts.empty()) return;

  ShardOptions options;
  options.fold_writers_min = options.narrow_entries_max = 1;
  Cluster cluster(OwnedByThree(), options);
  AddFoldedWriters(cluster);
  const RequestId id = cluster.Follow(ask->attempt % 4, 1, *ask);
  for (const char* key : {"j", "k0", "k1", "l"}) {
    DOVETAIL_CHECK(cluster.Write(0, AddTo(key, {"e0", "e1"})).ok());
    DOVETAIL_CHECK(cluster.Write(1, Count(key, 5)).ok());
  }
  const RequestId later = cluster.Follow(ask->attempt % 4, 2, *ask);
  for (const absl::Duration wait : {absl::Seconds(1), 2 * ask->wait}) {
    cluster.DeliverAll();
    cluster.Advance(wait);
  }
  cluster.DeliverAll();
  for (const RequestId call : {id, later}) {
    const auto reply = cluster.TakeFollow(call);
    DOVETAIL_CHECK(reply.has_value());
    if (!reply->answer.ok()) continue;
    const auto answer = DecodeAnswerTo(*ask, *reply->answer);
    DOVETAIL_CHECK(answer.ok());
    for (const FollowedObject& one : answer->objects) {
      DOVETAIL_CHECK(one.object.bucket == "b" &&
                     absl::StartsWith(one.object.key, "k"));
    }
    DOVETAIL_CHECK(!answer->next ||
                   absl::StartsWith(answer->next->object.key, "k") ||
                   (ask->compare && answer->next == ask->compare->until));
  }
}

void Answer(absl::string_view bytes) {
  if (!FollowAnswer::Decode(bytes).ok()) return;
  uint64_t actors = 0;
  sim::Device device(std::make_unique<sim::MemoryDisk>(), actors);
  device.options.narrow_entries_max = 1;
  Now now{absl::ZeroDuration(), Cluster::kWallStartMs};
  DOVETAIL_CHECK(device.Start().ok() && device.Connect(1, now.steady).ok());
  DOVETAIL_CHECK(device.mirror->Subscribe({"b", "k"}).ok());
  DOVETAIL_CHECK(device.Write({AddTo("k0", {"mine"})}, now.wall_ms).ok());
  // To a comparison first, then to a question for the journal.
  for (int round = 0; round < 3; ++round) {
    const auto calls = device.downloader->Next(now);
    DOVETAIL_CHECK(calls.ok());
    for (const NumberedAsk& call : *calls) {
      DOVETAIL_CHECK(FollowAsk::Decode(call.ask.Encode()).ok());
      device.downloader->OnAnswer(call.id, std::string(bytes), now.steady);
    }
    device.WorkOff(now);
    now.steady += absl::Minutes(1);
  }
  device.Stop();
  DOVETAIL_CHECK(device.Start().ok() && device.counts().writes() == 1);
}

void Cursor(absl::string_view bytes) {
  NameWatch watch({"b", "k"}, 1, {});
  if (!watch.Resume(bytes).ok()) return;
  DOVETAIL_CHECK(NameWatch({"b", "k"}, 1, {}).Resume(watch.Cursor()).ok());
  for (const NumberedAsk& call : watch.Next(absl::ZeroDuration())) {
    DOVETAIL_CHECK(FollowAsk::Decode(call.ask.Encode()).ok());
  }
}

}  // namespace
}  // namespace dovetail::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dovetail::fuzz;
  Choices input(data, size);
  const uint32_t kind = input.Below(3);
  if (kind == 0) Question(input.rest());
  if (kind == 1) Answer(input.rest());
  if (kind == 2) Cursor(input.rest());
  return 0;
}
