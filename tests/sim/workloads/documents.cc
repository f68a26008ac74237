#include "tests/sim/workloads/documents.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/mutators.h"
#include "replica/hash.h"
#include "tests/crdt/json_orders.h"
#include "tests/sim/workloads/linked_edge.h"

namespace dovetail::sim {
namespace {

using crdt::model::OrderLedger;

class DocumentWorkload final : public Workload {
 public:
  explicit DocumentWorkload(Driver& world) : world_(world) {
    for (size_t i = 0; i < 4; ++i) {
      orders_.push_back(
          {{kDocumentsBucket, absl::StrCat("order", i), crdt::Type::kJson},
           OrderLedger(i < 2)});
    }
    for (size_t i = 0; i < 2; ++i) {
      LinkedEdge& edge = edges_.emplace_back(world, actors_);
      DOVETAIL_CHECK(edge.mirror().Subscribe({kDocumentsBucket, ""}).ok());
    }
  }

  void SendOne(size_t node) override {
    Order& order = orders_[Below(orders_.size())];
    const size_t edge = Below(edges_.size());
    const uint64_t kind = Below(24);
    if (kind < 2) return Submit(node, order, Draw(order, std::nullopt));
    if (kind < 5) return ReadThenEdit(node, order, kind == 2);
    if (kind < 8) return EditOnEdge(edges_[edge], order);
    if (kind == 8 && Below(4) == 0) {
      offline_until_[edge] = world_.now() + world_.Between(0, 3000);
      if (Below(2) == 0) edges_[edge].Restart();
    }
    edges_[edge].SetOnline(world_.now() >= offline_until_[edge]);
    if (kind == 9 && Below(8) == 0) edges_[edge].BeginSync(absl::Seconds(2));
  }

  void Finish() override {
    if (!SyncEdges())
      return world_.Violate("an edge's edits are never accepted");
    world_.RunFor(absl::Seconds(20));  // all TTLs pass, and replicas converge
    if (!SyncEdges()) return world_.Violate("an edge never catches up");
    for (const Order& order : orders_) CheckInTheEnd(order);
  }

 private:
  struct Order {
    crdt::ObjectId object;
    OrderLedger ledger;
  };
  // What a read has returned.
  struct Seen {
    std::string text;
    crdt::ObservedToken token;
    const crdt::Leaf& entries() const {
      return *crdt::EntriesOf(token).value();
    }
  };

  uint64_t Below(size_t count) { return world_.random().Below(count); }
  void Expect(const Order& order, const std::string& wrong) {
    if (!wrong.empty())
      world_.Violate(absl::StrCat(crdt::ToString(order.object), ": ", wrong));
  }

  static replica::ReadRequest ReadOf(const Order& order) {
    replica::ReadRequest read;
    read.spec.object = order.object;
    read.spec.want_token = true;
    return read;
  }
  Seen Check(const Order& order, const crdt::ReadResult& read) {
    Seen seen{read.view.present ? read.view.values.at(0) : "null", *read.token};
    Expect(order, order.ledger.CheckWhole(seen.text));
    return seen;
  }
  Seen ReadOnEdge(LinkedEdge& edge, const Order& order) {
    return Check(
        order, edge.mirror().Read(ReadOf(order).spec, edge.wall_ms()).value());
  }

  OrderLedger::Edit Draw(Order& order, const std::optional<std::string>& seen) {
    OrderLedger::Edit edit =
        order.ledger.Draw(seen, [this](size_t count) { return Below(count); });
    edit.operation.object = order.object;
    edit.operation.positions = {static_cast<uint32_t>(1 + Below(3)),
                                positions_ += 4,
                                static_cast<uint64_t>(world_.sim().now_us())};
    world_.Trace(absl::StrCat("documents: ", order.object.key, " ",
                              crdt::VerbName(edit.operation.verb), " ",
                              edit.operation.value));
    return edit;
  }

  std::vector<crdt::Operation> BatchOf(const Order& order,
                                       const OrderLedger::Edit& edit) {
    if (order.ledger.is_lasting() || Below(6) > 0 ||
        world_.sim().options().documents < 2)
      return {edit.operation};
    crdt::Operation expire;
    expire.object = order.object;
    expire.verb = crdt::Verb::kExpireIn;
    expire.amount = static_cast<int64_t>(100 + Below(3000));
    return {edit.operation, expire};
  }

  void Submit(size_t node, Order& order, const OrderLedger::Edit& edit,
              std::optional<replica::WriteRequest> prepared = {}) {
    replica::RequestOptions options;
    const bool is_safe = Below(4) > 0;
    options.write = is_safe ? replica::Level::Quorum() : replica::Level::One();
    options.quorums =
        is_safe ? replica::Quorums::kStrict : replica::Quorums::kSloppy;
    options.read =
        Below(2) == 0 ? replica::Level::One() : replica::Level::Quorum();
    world_.Begin(
        node,
        {{},
         options,
         prepared.value_or(replica::WriteRequest{BatchOf(order, edit)})},
        [&order, edit, is_safe](const replica::ClientReply& reply) {
          if (reply.body.ok() && is_safe) order.ledger.OnDone(edit);
        });
  }

  // The edit goes to any node, some time after the read.
  void ReadThenEdit(size_t node, Order& order, bool in_session) {
    replica::RequestOptions options;
    options.read =
        Below(2) == 0 ? replica::Level::One() : replica::Level::Quorum();
    world_.Begin(
        node, {{}, options, ReadOf(order)}, [=, this, &order](auto reply) {
          if (!reply.body.ok()) return;
          const Seen seen =
              Check(order, std::get<replica::ReadReply>(*reply.body).result);
          world_.After(world_.Between(0, Below(4) == 0 ? 1000 : 5),
                       [=, this, &order] {
                         const size_t to = Below(world_.size());
                         if (world_.runs(to))
                           EditDraft(to, order, seen, in_session);
                       });
        });
  }

  void EditDraft(size_t node, Order& order, const Seen& seen, bool in_session) {
    OrderLedger::Edit edit = Draw(order, seen.text);
    if (!in_session) {
      edit.operation.observed = seen.token;
      return Submit(node, order, edit);
    }
    if (edit.operation.verb != crdt::Verb::kPatch)
      edit.operation.observed = seen.token;
    // A new session for each write, so that the owners fold them.
    crdt::SessionWriter writer(
        crdt::MakeActorId(crdt::ActorKind::kSession, world_.random().Next()));
    const auto prepared =
        writer.Prepare({edit.operation}, {edges_[0].wall_ms(), 0},
                       {{order.object, seen.entries()}});
    if (!prepared.ok()) return;
    replica::WriteRequest request{prepared->operations, prepared->id};
    Submit(node, order, edit, request);
    request.offline.emplace();  // as a retry has it
    const size_t other = Below(world_.size());
    if (Below(2) == 0 && world_.runs(other)) Submit(other, order, {}, request);
  }

  void EditOnEdge(LinkedEdge& edge, Order& order) {
    const OrderLedger::Edit edit = Draw(order, ReadOnEdge(edge, order).text);
    if (edge.Write(BatchOf(order, edit)).ok()) order.ledger.OnDone(edit);
    ReadOnEdge(edge, order);
  }

  bool SyncEdges() { return std::ranges::all_of(edges_, &LinkedEdge::Sync); }

  // Nothing removes the array or the count of a lasting order.
  void CheckLostEdits(LinkedEdge& edge, const Order& order) {
    const auto reported = edge.mirror().lost_edits().List(SIZE_MAX);
    for (const auto& lost : reported.value()) {
      if (order.ledger.is_lasting() && lost.object == order.object &&
          (lost.step.op == "insert" || lost.step.op == "increment"))
        Expect(order, "wrongly reported as lost: " + lost.step.pointer);
    }
  }

  void CheckInTheEnd(const Order& order) {
    replica::RequestOptions options;
    options.read = replica::Level::All();
    const auto reply = world_.Ask(0, {{}, options, ReadOf(order)}).body;
    if (!reply.ok()) return Expect(order, reply.status().ToString());
    const Seen all = Check(order, std::get<replica::ReadReply>(*reply).result);
    if (const Excuse excuse = ExcuseForLossWithEdges(world_); !excuse.empty()) {
      world_.Requires(Guarantee::kDocumentEdits, excuse);
      return;
    }
    // After a power loss, an edit can wait forever for a write that nobody had
    // acknowledged.
    const bool waits = !crdt::MissingParents(all.entries()).empty();
    crdt::Leaf entries = all.entries();
    const History& history = world_.sim().history();
    if (!crdt::DropUnreachable(entries).empty() &&
        history.nodes_that_lost_power() + history.disks_lost() == 0)
      Expect(order, "entries are left over under " + all.text);
    DOVETAIL_MARK_IF("json: a run checks that no edit is lost", !waits);
    if (world_.Requires(Guarantee::kDocumentEdits,
                        waits ? "an edit waits for a lost write" : ""))
      Expect(order, order.ledger.CheckComplete(all.text));
    for (LinkedEdge& edge : edges_) {
      if (history.nodes_that_lost_power() == 0) CheckLostEdits(edge, order);
      const Seen shown = ReadOnEdge(edge, order);
      if (shown.text != all.text || shown.entries() != entries)
        Expect(order,
               absl::StrCat("an edge shows ", shown.text, " for ", all.text));
    }
  }

  Driver& world_;
  std::deque<Order> orders_;
  uint64_t actors_ = uint64_t{2} << 32;  // beyond those of other edges
  std::deque<LinkedEdge> edges_;
  absl::Duration offline_until_[2];
  uint32_t positions_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewDocumentWorkload(Driver& world) {
  return std::make_unique<DocumentWorkload>(world);
}

}  // namespace dovetail::sim
