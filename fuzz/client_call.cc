// Any bytes as a call of a client that has rights in the bucket "b" alone:
// through the decoder and the gate to two replicas. Each operation is answered,
// the replicas agree afterwards, and another client's bucket is neither shown
// nor changed, nor does it lose what is written there next. Writes with an id
// go to both replicas in turn, which do not hear of each other's.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "fuzz/choices.h"
#include "fuzz/segment.h"
#include "net/access/gate.h"
#include "net/tls/session_owner.h"
#include "net/wire/maintenance_codec.h"
#include "tests/replica/cluster.h"

namespace dovetail::fuzz {
namespace {

using namespace replica;

// Of a call; more would only take longer.
constexpr size_t kOperationsRunMax = 8;

net::IdentityName Who() { return {"shop", net::Role::kClient, "web"}; }

net::Gate GateOfClient() {
  const net::IdentityName who = Who();
  auto rules = std::make_shared<net::Rulebook>();
  rules->rules = {{{"client/web", "b", ""}, kAllRights}};
  return net::Gate(&who, rules, [](const std::string& line) {
    DOVETAIL_CHECK(line.find('\n') == std::string::npos);
  });
}

class Shop {
 public:
  Shop() : cluster_(2, 1, Options()) {
    for (const uint32_t node : {0, 1})
      cluster_.at(node).HandleFlags({.redis = true});
    DOVETAIL_CHECK(cluster_.Write(0, AddTo("k0", {"e0", "e1"})).ok());
    DOVETAIL_CHECK(cluster_.Write(1, Count("k0", 5)).ok());
    DOVETAIL_CHECK(cluster_.Write(1, Foreign("before")).ok());
    cluster_.DeliverAll();
  }

  void Run(Cluster::Body body, const RequestOptions& options) {
    const auto* const write = std::get_if<WriteRequest>(&body);
    const bool apart = write != nullptr && write->id.has_value();
    const uint32_t node = apart ? with_ids_++ % 2 : 0;
    const RequestId id = cluster_.Submit(node, std::move(body), options);
    if (apart) cluster_.network().clear();
    cluster_.DeliverAll();
    cluster_.Advance(2 * Options().request_timeout_max);
    const auto reply = cluster_.Take(id);
    DOVETAIL_CHECK(reply.has_value());
    if (!reply->body.ok()) return;
    if (const auto* list = std::get_if<ListReply>(&*reply->body)) {
      for (const auto& it : list->objects) DOVETAIL_CHECK(it.bucket == "b");
    }
  }

  void CheckUnharmed() {
    DOVETAIL_CHECK(cluster_.Write(1, Foreign("later")).ok());
    cluster_.DeliverAll();
    if (with_ids_ > 0) DOVETAIL_CHECK(cluster_.Settle(100).has_value());
    DOVETAIL_CHECK(cluster_.Differences().empty());
    crdt::ReadSpec spec;
    spec.object = Foreign("").object;
    const auto read = cluster_.Read(0, spec);
    DOVETAIL_CHECK(read.ok() && ToString(read->view) == "{before, later}");
  }

 private:
  static ShardOptions Options() {
    ShardOptions options;
    options.request_timeout_default = absl::Milliseconds(20);
    options.request_timeout_max = options.request_timeout_default;
    return options;
  }
  static crdt::Operation Foreign(const std::string& element) {
    crdt::Operation add = AddTo("k0", {element});
    add.object.bucket = "c";
    return add;
  }

  Cluster cluster_;
  uint32_t with_ids_ = 0;
};

// No fuzzer finds the hash that a client's session is: all sessions that the
// ids and tokens of a call name are that one.
void NameOwnSession(WriteRequest& write) {
  static const crdt::ActorId own = net::SessionOf(Who(), "");
  if (write.id) write.id->first.actor = own;
  for (crdt::Operation& operation : write.operations) {
    if (!operation.observed) continue;
    for (auto& [path, leaf] : operation.observed->leaves) {
      // Of several the order would be lost.
      if (leaf.dots.size() == 1 &&
          crdt::KindOf(leaf.dots[0].actor) == crdt::ActorKind::kSession) {
        leaf.dots[0].actor = own;
      }
    }
  }
}

void Execute(absl::string_view bytes) {
  auto decoded = DecodeSegment(net::DecodeExecute, bytes);
  if (!decoded.ok()) return;
  for (auto& operation : decoded->operations) {
    if (!operation.ok()) continue;
    if (auto* write = std::get_if<WriteRequest>(&*operation))
      NameOwnSession(*write);
  }
  net::Gate gate = GateOfClient();
  gate.OnSessionSecret("");
  net::ExecuteCall call = *gate.Pass(*std::move(decoded));
  std::erase_if(call.operations, [](const auto& it) { return !it.ok(); });
  if (call.operations.empty()) return;
  Shop shop;
  for (size_t i = 0; i < call.operations.size() && i < kOperationsRunMax; ++i) {
    const net::ClientOperation& operation = *call.operations[i];
    if (const auto* read = std::get_if<ReadRequest>(&operation)) {
      DOVETAIL_CHECK(read->spec.object.bucket == "b");
    }
    std::visit([&](const auto& it) { shop.Run(it, call.options); }, operation);
  }
  shop.CheckUnharmed();
}

void List(absl::string_view bytes) {
  const auto decoded = DecodeSegment(net::DecodeList, bytes);
  if (!decoded.ok()) return;
  const auto call = GateOfClient().Pass(*decoded);
  if (call.ok()) Shop().Run((*call)->request, (*call)->options);
}

void Administer(absl::string_view bytes) {
  net::Gate gate = GateOfClient();
  const auto admin = DecodeSegment(net::DecodeClusterAdmin, bytes);
  DOVETAIL_CHECK(!admin.ok() || !gate.Pass(*admin).ok());
  const auto rights = DecodeSegment(net::DecodeRightsRequest, bytes);
  DOVETAIL_CHECK(!rights.ok() || !gate.Pass(*rights).ok());
  const auto task = DecodeSegment(net::DecodeMaintenanceRequest, bytes);
  DOVETAIL_CHECK(!task.ok() || !gate.Pass(*task).ok());
  const auto bucket = DecodeSegment(net::DecodeBucketRequest, bytes);
  if (!bucket.ok() || !gate.Pass(*bucket).ok()) return;
  const auto* change = std::get_if<BucketChange>(&*bucket);
  DOVETAIL_CHECK(change == nullptr || change->bucket == "b");
}

}  // namespace
}  // namespace dovetail::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dovetail::fuzz;
  Choices input(data, size);
  const uint32_t method = input.Below(3);
  if (method == 0) Execute(input.rest());
  if (method == 1) List(input.rest());
  if (method == 2) Administer(input.rest());
  return 0;
}
