#include "tests/sim/workloads/promises.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replica/maybe.h"
#include "src/client/dispatch/own_writes.h"
#include "tests/sim/workloads/fault_log.h"
#include "tests/sim/workloads/single_store.h"
#include "tests/sim/workloads/store_calls.h"

namespace dovetail::sim {
namespace {

// A call whose node has died gets no reply.
constexpr absl::Duration kPromiseCallLostAfter = absl::Seconds(6);

class PromiseWorkload final : public Workload {
 public:
  explicit PromiseWorkload(Driver& world) : world_(world) {
    for (Item*& item : current_) item = &NewItem();
  }

  void SendOne(size_t node) override {
    faults_.Look();
    Item*& item = current_[Below(std::size(current_))];
    if (item->is_retired) item = &NewItem();
    if (item->is_busy || world_.node(node).is_stopping) return;
    const uint64_t kind = Below(20);
    if (kind < 8) return Read(node, *item);
    if (kind == 8 && (TypeAt(item->place) == crdt::Type::kRegister ||
                      TypeAt(item->place) == crdt::Type::kJson))
      return Race(node, *item);
    std::vector<Write> writes(kind < 11 ? 2 + Below(3) : 1);
    for (Write& write : writes)
      write = DrawWrite(world_.random(), item->place, ++unique_);
    Call(node, *item, std::move(writes));
  }

  void Finish() override {
    world_.RunFor(kPromiseCallLostAfter);
    for (const Item& item : items_) {
      if (item.is_retired && item.outcomes.empty()) continue;
      replica::ClientRequest request;
      request.body = replica::ReadRequest{item.place, {}};
      const replica::ClientReply reply = world_.Ask(0, std::move(request));
      if (!reply.body.ok())
        return Violate(item,
                       "the last read: " + reply.body.status().ToString());
      Judge(item, std::get<replica::ReadReply>(*reply.body), "in the end");
    }
    world_.Requires(Guarantee::kPromises);
    if (10 * judged_ < 9 * reads_ || reads_ == 0) {
      world_.Violate(absl::StrCat("only ", judged_, " of ", reads_,
                                  " reads could be judged"));
    }
  }

 private:
  using Write = SingleStore::Write;
  struct Item {
    crdt::ReadSpec place;
    SingleStore store;
    bool is_busy = false;
    bool is_retired = false;
    // Of a retired one: what it may hold once replicas have merged. Empty if
    // that depends on what each coordinator had seen.
    std::set<std::string> outcomes = {};
    std::vector<std::string> history = {};
  };
  // Nullopt: no reply has come.
  using Outcome = std::optional<Result>;
  struct OpenCall {
    size_t node = 0;
    absl::Duration began;
    std::vector<Write> writes;
    std::vector<Outcome> results;
    bool is_over = false;
  };

  uint64_t Below(uint64_t n) { return world_.random().Below(n); }

  Item& NewItem() {
    crdt::ReadSpec place =
        DrawPlace(world_.random(), absl::StrCat("k", items_.size()));
    const SingleStore store(TypeAt(place), !place.fields.empty());
    return items_.emplace_back(std::move(place), store);
  }

  void Violate(const Item& item, const std::string& what) {
    world_.Violate(
        absl::StrCat(crdt::ToString(item.place.object), ": ", what,
                     "; its writes: ", absl::StrJoin(item.history, ", ")));
  }

  static bool IsFull(const replica::Receipt& receipt) {
    return receipt.nodes.size() >= 2 && receipt.stand_ins.empty();
  }
  static bool IsFull(const Outcome& outcome) {
    return outcome && outcome->ok() &&
           IsFull(std::get<replica::WriteReply>(**outcome).receipt);
  }
  static bool HadNoEffect(const Outcome& outcome) {
    return outcome && !outcome->ok() &&
           !replica::MayHaveTakenEffect(outcome->status());
  }

  // With default options, and as the client library would.
  void Send(size_t node, const std::shared_ptr<internal::Pending>& pending,
            const std::function<void(Result)>& done) {
    if (pending->coordinator &&
        world_.runs(static_cast<size_t>(*pending->coordinator)) &&
        Below(2) == 0)
      node = static_cast<size_t>(*pending->coordinator);
    replica::ClientRequest request;
    std::visit([&](const auto& body) { request.body = body; },
               pending->operation);
    world_.Begin(
        node, std::move(request), [=, this](replica::ClientReply reply) {
          Result result = absl::UnknownError("");
          if (!reply.body.ok()) {
            result = reply.body.status();
          } else if (auto* write =
                         std::get_if<replica::WriteReply>(&*reply.body)) {
            result = std::move(*write);
          } else {
            result = std::get<replica::ReadReply>(*std::move(reply.body));
          }
          faults_.Look();
          if (!own_.OnResult(*pending, result, world_.partitions(),
                             world_.now()))
            return done(std::move(result));
          world_.After(absl::ZeroDuration(), [=, this] {
            if (world_.runs(node)) Send(node, pending, done);
          });
        });
  }

  void Judge(const Item& item, const replica::ReadReply& reply,
             const std::string& when) {
    ++reads_;
    ++judged_;
    const std::string shown = Show(
        reply.result, static_cast<uint64_t>(
                          kEpochMs + absl::ToInt64Milliseconds(world_.now())));
    const std::set<std::string> expected =
        item.is_retired ? item.outcomes : std::set{item.store.Show()};
    if (expected.contains(shown)) return;
    Violate(item, absl::StrCat("a read ", when, " shows ", shown, ", not ",
                               absl::StrJoin(expected, " or ")));
  }

  void Read(size_t node, Item& item, bool is_judged = true) {
    const auto pending = std::make_shared<internal::Pending>();
    pending->operation = replica::ReadRequest{item.place, {}};
    own_.Prepare(*pending, world_.now());
    item.is_busy = true;
    const auto is_over = std::make_shared<bool>(false);
    world_.After(kPromiseCallLostAfter, [&item, is_over] {
      if (!std::exchange(*is_over, true)) item.is_busy = false;
    });
    Send(node, pending, [=, this, &item, began = world_.now()](Result result) {
      if (std::exchange(*is_over, true)) return;
      item.is_busy = false;
      if (!result.ok()) {
        if (faults_.IsCalm(began))
          Violate(item, "a read fails: " + result.status().ToString());
        return;
      }
      const auto& reply = std::get<replica::ReadReply>(*result);
      if (!IsFull(reply.receipt) && faults_.HasPromptMajorities(began))
        Violate(item, "a read's reply is not full");
      if (is_judged) {
        Judge(item, reply, absl::StrCat("at n", node));
      } else {
        ++reads_;
      }
    });
  }

  // Half of the increments of strings come from exactly-once sessions.
  std::optional<crdt::OperationId> DrawId(
      const std::vector<crdt::Operation>& operations) {
    if (operations.size() > 1 || !crdt::AddsToString(operations[0]) ||
        Below(2) == 0)
      return std::nullopt;
    const crdt::ActorId session = crdt::MakeActorId(
        crdt::ActorKind::kSession, static_cast<uint64_t>(unique_));
    return crdt::OperationId{{session, 1}, {}};
  }

  // `then` runs once, when all results are there or the call is lost.
  void Begin(size_t node, Item& item, std::vector<Write> writes,
             const std::function<void(const OpenCall&)>& then) {
    const auto call = std::make_shared<OpenCall>(node, world_.now());
    call->results.resize(writes.size());
    call->writes = std::move(writes);
    const auto end = [call, then] {
      if (!std::exchange(call->is_over, true)) then(*call);
    };
    const auto pipeline = static_cast<uint64_t>(++unique_);
    for (size_t i = 0; i < call->writes.size(); ++i) {
      replica::WriteRequest write{ToOperations(item.place, call->writes[i])};
      if (call->writes.size() > 1) write.pipeline = pipeline;
      if (call->writes.size() == 1) write.id = DrawId(write.operations);
      const auto pending = std::make_shared<internal::Pending>();
      pending->operation = std::move(write);
      if (item.is_retired) own_.Prepare(*pending, world_.now());
      Send(node, pending, [=, this, &item](Result result) {
        CheckAvailable(item, *call, call->writes[i], result);
        call->results[i] = std::move(result);
        if (std::ranges::all_of(call->results, &Outcome::has_value))
          world_.After(absl::ZeroDuration(), end);
      });
    }
    world_.After(kPromiseCallLostAfter, end);
  }

  void CheckAvailable(const Item& item, const OpenCall& call,
                      const Write& write, const Result& result) {
    const absl::Status& status = result.status();
    const std::string name =
        absl::StrCat(crdt::VerbName(write.verb), " at n", call.node);
    if (result.ok()) {
      if (!IsFull(result) && faults_.HasPromptMajorities(call.began))
        Violate(item, absl::StrCat("the reply to ", name, " is not full"));
      return;
    }
    // A single store refuses these too; OnResults checks when.
    if (absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status))
      return;
    if (faults_.IsCalm(call.began) ||
        (replica::MayHaveTakenEffect(status) &&
         faults_.HasNoCrash(call.began)) ||
        (StoresValue(item.place, write) && call.writes.size() == 1 &&
         faults_.IsOnWritableSide(call.node, call.began)))
      Violate(item, absl::StrCat(name, " fails: ", status.ToString()));
  }

  void Call(size_t node, Item& item, std::vector<Write> writes) {
    item.is_busy = true;
    Begin(node, item, std::move(writes),
          [this, &item](const OpenCall& call) { OnResults(item, call); });
  }

  static void Record(Item& item, const OpenCall& call, size_t index) {
    const Write& write = call.writes[index];
    const Outcome& outcome = call.results[index];
    item.history.push_back(
        absl::StrCat(crdt::VerbName(write.verb), " ", write.text, " ",
                     write.number, " ttl ", write.ttl_hours, " at n", call.node,
                     " ", absl::FormatDuration(call.began), ": ",
                     IsFull(outcome)        ? "full"
                     : HadNoEffect(outcome) ? "refused"
                                            : "in doubt"));
  }

  void OnResults(Item& item, const OpenCall& call) {
    item.is_busy = false;
    for (size_t i = 0; i < call.writes.size(); ++i) {
      Record(item, call, i);
      const Outcome& outcome = call.results[i];
      if (!IsFull(outcome) && !HadNoEffect(outcome))
        return Retire(item, call, i);
      SingleStore after = item.store;
      const bool is_valid = after.Apply(call.writes[i]);
      if (outcome->ok() && !is_valid)
        return Violate(item, "a write succeeds that a single store refuses");
      if (outcome->ok()) item.store = std::move(after);
      if (is_valid && !outcome->ok() && faults_.IsCalm(call.began))
        return Violate(item, "refused: " + outcome->status().ToString());
    }
  }

  // After the write at `index`, which may have missed earlier ones.
  void Retire(Item& item, const OpenCall& call, size_t index) {
    item.is_retired = true;
    if (call.writes.size() > 1) return;
    const Write& write = call.writes[index];
    const bool is_acknowledged =
        call.results[index] && call.results[index]->ok();
    SingleStore after = item.store;
    after.Apply(write);
    if (write.verb == crdt::Verb::kDelete && world_.runs(call.node))
      return Delete(call.node, item);
    const size_t node = Below(world_.size());
    if (is_acknowledged && Below(4) == 0 && world_.runs(node) &&
        !world_.node(node).is_stopping)
      return Delete(node, item);
    const crdt::Type type = TypeAt(item.place);
    const bool commutes =
        write.verb == crdt::Verb::kWriteBlind ||
        (write.verb == crdt::Verb::kAdd && type != crdt::Type::kRemoveSet &&
         type != crdt::Type::kHll);
    if (commutes && write.ttl_hours == 0) {
      item.outcomes = {after.Show()};
      if (!is_acknowledged) item.outcomes.insert(item.store.Show());
    }
    // The client reads its own write, through any node.
    if (is_acknowledged && world_.runs(node))
      Read(node, item, /*is_judged=*/!item.outcomes.empty());
  }

  // A full reply vouches for it, whatever an earlier attempt has done, and also
  // if only fallback nodes have the client's last write.
  void Delete(size_t node, Item& item) {
    Begin(node, item, {{crdt::Verb::kDelete}},
          [this, &item](const OpenCall& call) {
            Record(item, call, 0);
            if (!IsFull(call.results[0])) return;
            item.outcomes = {"absent"};
            const size_t reader = Below(world_.size());
            if (world_.runs(reader)) Read(reader, item);
          });
  }

  // Of two overwrites that overlap, one wins.
  void Race(size_t node, Item& item) {
    const size_t other = Below(world_.size());
    if (!world_.runs(other) || world_.node(other).is_stopping) return;
    item.is_retired = true;
    for (const size_t at : {node, other}) {
      ++unique_;
      const Write write{crdt::Verb::kWrite, absl::StrCat(unique_), unique_};
      SingleStore after = item.store;
      after.Apply(write);
      item.outcomes.insert(after.Show());
      Begin(at, item, {write}, [&item](const OpenCall& call) {
        Record(item, call, 0);
        if (!IsFull(call.results[0])) item.outcomes.insert(item.store.Show());
      });
    }
  }

  Driver& world_;
  FaultLog faults_{world_};
  internal::OwnWrites own_;
  std::deque<Item> items_;
  Item* current_[24] = {};
  int64_t unique_ = 0;
  uint64_t reads_ = 0;  // that have succeeded
  uint64_t judged_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewPromiseWorkload(Driver& world) {
  return std::make_unique<PromiseWorkload>(world);
}

}  // namespace dovetail::sim
