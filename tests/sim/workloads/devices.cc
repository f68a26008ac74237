#include "tests/sim/workloads/devices.h"

#include <cstdint>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/session.h"

namespace dovetail::sim {

replica::ClientRequest IncrementByNewWriter(Driver& world,
                                            const std::string& key) {
  crdt::Operation addition;
  addition.object = {"fleet", key, crdt::Type::kCounter};
  addition.verb = crdt::Verb::kAdd;
  addition.amount = 1;
  crdt::SessionWriter writer(
      crdt::MakeActorId(crdt::ActorKind::kSession, world.random().Next()));
  const auto prepared = writer.Prepare({addition}, {}).value();
  replica::ClientRequest request;
  request.body = replica::WriteRequest{prepared.operations, prepared.id};
  return request;
}

void Devices::SendOne(size_t node) {
  if (world_.random().Below(6) > 0) return;
  const std::string key = absl::StrCat("visits", world_.random().Below(4));
  sent_[key].push_back(IncrementByNewWriter(world_, key));
  world_.Begin(node, sent_[key].back(), [](const replica::ClientReply&) {});
}

void Devices::Finish() {
  if (world_.sim().options().single_faults != 0 &&
      world_.sim().folded_runs() == 0)
    return world_.Violate("no writer was folded");
  for (const auto& [key, requests] : sent_) {
    for (replica::ClientRequest request : requests) {
      request.options.quorums = replica::Quorums::kStrict;
      const absl::Status status =
          world_.Ask(world_.random().Below(world_.size()), request)
              .body.status();
      if (!status.ok())
        return world_.Violate(
            absl::StrCat("a retry failed: ", status.ToString()));
    }
    replica::ReadRequest read;
    read.spec.object = {"fleet", key, crdt::Type::kCounter};
    replica::ClientRequest request;
    request.body = read;
    request.options.read = replica::Level::All();
    request.options.quorums = replica::Quorums::kStrict;
    const int64_t total =
        std::get<replica::ReadReply>(world_.Ask(0, request).body.value())
            .result.view.number;
    if (std::cmp_not_equal(total, requests.size()))
      return world_.Violate(absl::StrCat(requests.size(),
                                         " writers incremented ", key,
                                         ", which reads ", total));
  }
}

}  // namespace dovetail::sim
