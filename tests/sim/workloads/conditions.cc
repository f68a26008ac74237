#include "tests/sim/workloads/conditions.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/condition.h"
#include "crdt/hooks.h"
#include "replica/commands/intent.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "tests/sim/workloads/stock_history.h"

namespace dovetail::sim {
namespace {

using crdt::Type;
using crdt::Verb;

constexpr char kConditionsBucket[] = "conditions";

class ConditionWorkload final : public Workload {
 public:
  explicit ConditionWorkload(Driver& world) : world_(world) {
    for (Item*& item : current_) item = &NewItem();
  }

  void SendOne(size_t node) override {
    Item*& item = current_[Below(std::size(current_))];
    if (item->calls >= StockHistory::kCallsMax - 16 || item->unknown > 6)
      item = &NewItem();
    const auto is_open = [this](const Sale& it) {
      return it.attempts_open > 0 && world_.now() < it.began + absl::Seconds(6);
    };
    if (std::ranges::count_if(item->sales, is_open) >= 5) return;
    item->calls += 2;  // it may be sent twice
    const uint64_t kind = Below(16);
    const auto amount = static_cast<int64_t>(1 + Below(2));
    if (kind == 0) return Submit(node, *item, {.adds = amount});
    if (kind < 4) return Submit(node, *item, {.at_least = 0, .adds = amount});
    if (kind < 11)
      return Submit(node, *item, {.at_least = amount, .adds = -amount});
    if (kind < 13)
      return Submit(node, *item, {.owner_is = 0, .new_owner = ++owners_});
    ReadThenSwap(node, *item);
  }

  void Finish() override {
    world_.RunFor(absl::Seconds(30));  // every owner has its turn to tidy up
    CheckTidy();
    for (Item* item : current_) CheckServed(*item);
    world_.RunFor(absl::Seconds(10));
    for (const Item& item : items_) {
      if (const Excuse excuse =
              ExcuseForConditions(world_, kConditionsBucket, item.tag);
          !excuse.empty()) {
        world_.Requires(Guarantee::kConditions, excuse);
      } else {
        Check(item);
      }
    }
  }

 private:
  // One batch, with all its attempts.
  struct Sale {
    std::string number;
    StockBatch batch;
    absl::Duration began;
    replica::WriteRequest request = {};
    int attempts = 0;
    int attempts_open = 0;
    bool in_doubt = false;
    absl::Duration acknowledged = absl::InfiniteDuration();
    bool may_be_missed = false;  // by conditions, as by strict reads
  };
  struct Item {
    std::string tag;
    std::deque<Sale> sales = {};
    StockHistory failures = {};
    size_t calls = 0;
    size_t unknown = 0;
    std::optional<std::string> failed_retry = {};  // the number of a sale
  };

  uint64_t Below(size_t count) { return world_.random().Below(count); }
  Item& NewItem() {
    return items_.emplace_back(Item{absl::StrCat("{", items_.size(), "}")});
  }
  static crdt::Operation On(const Item& item, Type type, Verb verb,
                            int64_t amount = 0) {
    crdt::Operation operation;
    operation.object = {kConditionsBucket, item.tag, type};
    operation.verb = verb;
    operation.amount = amount;
    return operation;
  }
  static replica::RequestOptions Strict() {
    return {replica::Level::Quorum(), replica::Level::Quorum(),
            replica::Quorums::kStrict};
  }
  static replica::ReadRequest ReadOf(const Item& item, Type type) {
    replica::ReadRequest read;
    read.spec.object = On(item, type, Verb::kAdd).object;
    read.spec.want_token = true;
    return read;
  }
  static int64_t OwnerIn(const crdt::View& view) {
    return view.present ? std::stoll(view.values.at(0)) : 0;
  }

  void ReadThenSwap(size_t node, Item& item) {
    world_.Begin(node, {{}, Strict(), ReadOf(item, Type::kRegister)},
                 [this, &item](const replica::ClientReply& reply) {
                   if (!reply.body.ok()) return;
                   const crdt::ReadResult read =
                       std::get<replica::ReadReply>(*reply.body).result;
                   world_.After(world_.Between(0, 20), [this, &item, read] {
                     const size_t to = Below(world_.size());
                     const int64_t owner = Below(2) == 0 ? 0 : ++owners_;
                     if (world_.runs(to))
                       Submit(
                           to, item,
                           {.owner_is = OwnerIn(read.view), .new_owner = owner},
                           read.token);
                   });
                 });
  }

  static std::vector<crdt::Operation> OperationsOf(
      const Item& item, const Sale& sale,
      const std::optional<crdt::ObservedToken>& token) {
    const StockBatch& batch = sale.batch;
    std::vector<crdt::Operation> all = {On(item, Type::kSet, Verb::kAdd)};
    all.back().elements = {sale.number};
    if (batch.at_least)
      all.push_back(
          On(item, Type::kCounter, Verb::kRequireAtLeast, *batch.at_least));
    if (batch.adds != 0)
      all.push_back(On(item, Type::kCounter, Verb::kAdd, batch.adds));
    if (!batch.owner_is) return all;
    all.push_back(On(item, Type::kRegister,
                     token ? Verb::kRequireUnchanged : Verb::kRequireAbsent));
    all.back().observed = token;
    all.push_back(On(item, Type::kRegister,
                     batch.new_owner == 0 ? Verb::kDelete : Verb::kWrite));
    all.back().observed = token;
    all.back().value = absl::StrCat(*batch.new_owner);
    return all;
  }

  void Submit(size_t node, Item& item, const StockBatch& batch,
              const std::optional<crdt::ObservedToken>& token = std::nullopt) {
    Sale& sale = item.sales.emplace_back(
        Sale{absl::StrCat(item.sales.size()), batch, world_.now()});
    sale.request.operations = OperationsOf(item, sale, token);
    if (Below(3) == 0 && crdt::HasConditions(sale.request.operations)) {
      crdt::SessionWriter writer(
          crdt::MakeActorId(crdt::ActorKind::kSession, world_.random().Next()));
      const auto prepared =
          writer.Prepare(sale.request.operations, {1, 0}).value();
      sale.request = {prepared.operations, prepared.id};
    }
    Send(node, item, sale);
  }

  void Send(size_t node, Item& item, Sale& sale) {
    ++sale.attempts;
    ++sale.attempts_open;
    const absl::Duration began = world_.now();
    replica::RequestOptions options = Strict();
    // Only a plain write needs its quorum for the next condition to see it.
    if (crdt::HasConditions(sale.request.operations) && Below(2) == 0)
      options = {replica::Level::One(), replica::Level::One(),
                 replica::Quorums::kSloppy};
    world_.Begin(
        node, {{}, options, sale.request},
        [=, this, &item, &sale](const auto& reply) {
          world_.Trace(absl::StrCat("conditions: n", node, " ", item.tag, " ",
                                    sale.number, " ", sale.batch.ToString(),
                                    ": ", reply.body.status().ToString()));
          OnReply(item, sale, began, reply.body.status());
        });
  }

  void OnReply(Item& item, Sale& sale, absl::Duration began,
               const absl::Status& status) {
    --sale.attempts_open;
    if (status.ok())
      sale.acknowledged = std::min(sale.acknowledged, world_.now());
    sale.may_be_missed = !crdt::HasConditions(sale.request.operations) &&
                         IsUnvotedRingSpreading(world_);
    if (replica::MayHaveTakenEffect(status)) {
      sale.in_doubt = true;
      ++item.unknown;
    }
    if (crdt::IsConditionFailed(status)) {
      item.failures.Add({sale.batch, false, began, world_.now()});
      if (sale.acknowledged < began) item.failed_retry = sale.number;
    }
    // A client may not have got the reply.
    if (!sale.request.id || sale.attempts > 1 ||
        (!sale.in_doubt && Below(2) == 0))
      return;
    world_.After(world_.Between(1, 500), [this, &item, &sale] {
      const size_t to = Below(world_.size());
      if (world_.runs(to)) Send(to, item, sale);
    });
  }

  crdt::View Read(const Item& item, Type type) {
    auto reply = world_.Ask(0, {{}, Strict(), ReadOf(item, type)}).body;
    for (int i = 0; i < 20 && !reply.ok(); ++i)
      reply = world_.Ask(0, {{}, Strict(), ReadOf(item, type)}).body;
    if (reply.ok()) return std::get<replica::ReadReply>(*reply).result.view;
    world_.Violate("the last read fails: " + reply.status().ToString());
    return {};
  }

  void Check(const Item& item) {
    DOVETAIL_MARK("conditions: a run checks linearizability");
    if (item.failed_retry)
      world_.Violate(absl::StrCat("the retry of an acknowledged batch fails: ",
                                  item.tag, " ", *item.failed_retry));
    const std::vector<std::string> done = Read(item, Type::kSet).values;
    StockHistory history = item.failures;
    std::vector<StockHistory::Call> restocks;  // plain ones, in doubt
    for (const Sale& sale : item.sales) {
      const bool took_effect = std::ranges::count(done, sale.number) > 0;
      const bool acknowledged = sale.acknowledged != absl::InfiniteDuration();
      const bool refused =
          !acknowledged && !sale.in_doubt && sale.attempts_open == 0;
      if (took_effect ? refused : acknowledged) {
        world_.Violate(absl::StrCat(
            "batch ", item.tag, " ", sale.number,
            refused ? " was refused, and took effect" : " is lost"));
      }
      const StockHistory::Call call{
          sale.batch, true, sale.began,
          sale.may_be_missed ? absl::InfiniteDuration() : sale.acknowledged};
      if (took_effect) {
        history.Add(call);
      } else if (!refused && !crdt::HasConditions(sale.request.operations)) {
        restocks.push_back(call);
      }
    }
    const StockState last{Read(item, Type::kCounter).number,
                          OwnerIn(Read(item, Type::kRegister))};
    if (history.IsLinearizable(last)) {
      world_.Requires(Guarantee::kConditions);
      return;
    }
    // If the loss of power or a disk destroys such a batch, its node's next
    // increment may still have carried it in the running total.
    if (world_.sim().history().MayHaveLostEvents() &&
        history.IsLinearizableWithSomeOf(restocks, last)) {
      DOVETAIL_MARK("conditions: an increment outlives its batch");
      world_.Requires(Guarantee::kConditions,
                      "an increment outlived its batch");
      return;
    }
    world_.Violate(absl::StrCat("no order of the batches of ", item.tag,
                                " gives stock ", last.stock, " and owner ",
                                last.owner, history.ToString()));
  }

  void CheckServed(const Item& item) {
    absl::Status status;
    for (int i = 0; i < 10; ++i) {
      const replica::WriteRequest probe{
          {On(item, Type::kCounter, Verb::kRequireAtLeast, INT64_MIN)}};
      status =
          world_.Ask(Below(world_.size()), {{}, Strict(), probe}).body.status();
      if (status.ok()) return;
    }
    world_.Violate("conditions fail without any fault: " + status.ToString());
  }

  void CheckTidy() {
    for (uint32_t p = 0; p < world_.partitions(); ++p) {
      const replica::PartitionId partition{static_cast<uint16_t>(p)};
      const crdt::ObjectId record =
          replica::IntentObjectOf(partition, world_.partitions());
      const std::string key = replica::MakeObjectKey(record).HeaderKey();
      for (size_t node = 0; node < world_.size(); ++node) {
        const auto& rows = world_.disk(node).keys(replica::Family::kRows);
        if (!rows.contains(key)) continue;
        const auto header = replica::DecodeHeader(record, rows.at(key)).value();
        crdt::StoreView view(header.leaves);
        const auto intents = replica::ReadIntents(view, record).value();
        for (const replica::StoredIntent& stored : intents) {
          if (!stored.intent.deltas.empty())
            world_.Violate(
                absl::StrCat("n", node, " keeps an intent of partition ", p));
        }
      }
    }
  }

  Driver& world_;
  std::deque<Item> items_;
  Item* current_[3];
  int64_t owners_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewConditionWorkload(Driver& world) {
  return std::make_unique<ConditionWorkload>(world);
}

}  // namespace dovetail::sim
