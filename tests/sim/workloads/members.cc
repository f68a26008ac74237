#include "tests/sim/workloads/members.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/session.h"

namespace dovetail::sim {
namespace {

constexpr char kMembersBucket[] = "members";

class MemberWorkload final : public Workload {
 public:
  explicit MemberWorkload(Driver& world) : world_(world) {}

  void SendOne(size_t node) override {
    if (Below(2) == 0) return;
    if (lists_.empty() || ++lists_.back().steps > kStepsPerList)
      return Create(node);
    List& list = lists_.back();
    if (!list.exists) return;
    switch (Below(8)) {
      case 0:
        return RemoveBob(node, list);
      case 1:
        SendAs("carl", node, list, Change(list, crdt::Verb::kRemove, "dora"));
        return SendAs("dora", Below(world_.size()), list,
                      Change(list, crdt::Verb::kRemove, "carl"));
      default:
        return AddBob(node, list);
    }
  }

  void Finish() override {
    world_.RunFor(absl::Seconds(40));  // until no intent is left
    for (const List& list : lists_) {
      if (list.exists &&
          world_.Requires(
              Guarantee::kRemovedMembers,
              ExcuseForConditions(world_, kMembersBucket, list.set.key)))
        Check(list);
    }
  }

 private:
  static constexpr int kStepsPerList = 12;

  struct List {
    crdt::ObjectId set;
    crdt::ActorId owner;  // her session, which Bob knows
    int steps = 0;
    bool exists = false;
    bool is_bob_removed = false;
    bool must_refuse_bob = false;
    bool has_admitted_bob = false;  // although it had to refuse him
  };

  uint64_t Below(size_t count) { return world_.random().Below(count); }
  crdt::ActorId NewSession() {
    return crdt::MakeActorId(crdt::ActorKind::kSession, world_.random().Next());
  }
  static replica::RequestOptions Durably() {
    return {replica::Level::Quorum(), replica::Level::Quorum(),
            replica::Quorums::kStrict, replica::Durability::kFsync};
  }
  static crdt::Operation Change(const List& list, crdt::Verb verb,
                                std::string member) {
    crdt::Operation change;
    change.object = list.set;
    change.verb = verb;
    change.elements = {std::move(member)};
    return change;
  }
  static replica::WriteRequest InSession(crdt::ActorId session,
                                         crdt::Operation change) {
    const auto prepared = crdt::SessionWriter(session)
                              .Prepare({std::move(change)}, {1, 0})
                              .value();
    return {prepared.operations, prepared.id};
  }

  void Create(size_t node) {
    List& list = lists_.emplace_back(
        List{{kMembersBucket, absl::StrCat("{", lists_.size(), "}editors"),
              crdt::Type::kRemoveSet},
             NewSession()});
    crdt::Operation add = Change(list, crdt::Verb::kAdd, "bob");
    add.elements = {"bob", "carl", "dora"};
    world_.Begin(node, {{}, Durably(), replica::WriteRequest{{add}}},
                 [&list](const auto& reply) { list.exists = reply.body.ok(); });
  }

  // As from her edge, which has downloaded nothing of what Bob has done.
  void RemoveBob(size_t node, List& list) {
    world_.Begin(
        node,
        {{},
         Durably(),
         InSession(list.owner, Change(list, crdt::Verb::kRemove, "bob"))},
        [this, &list](const auto& reply) {
          list.is_bob_removed |= reply.body.ok();
          list.must_refuse_bob |=
              reply.body.ok() && !IsUnvotedRingSpreading(world_);
        });
  }

  void AddBob(size_t node, List& list) {
    crdt::Operation add = Change(list, crdt::Verb::kAdd, "bob");
    if (Below(2) == 0) {
      add.observed = crdt::ObservedToken{list.set, {}, {}};
      add.observed->leaves[crdt::Path().Element("bob")].dots = {
          {list.owner, 1}};
    }
    SendAs("bob", node, list, std::move(add));
  }

  void SendAs(const std::string& user, size_t node, List& list,
              crdt::Operation change) {
    if (!world_.runs(node)) return;
    const uint64_t kind = Below(3);
    replica::WriteRequest write = kind == 0 ? replica::WriteRequest{{change}}
                                            : InSession(NewSession(), change);
    if (kind == 2) write.offline.emplace();
    write.author = replica::UserAuthor(static_cast<uint64_t>(user[0]));
    write.subject = user;
    write.guards = {{list.set}};
    const bool must_fail = user == "bob" && list.must_refuse_bob;
    world_.Begin(
        node, {{}, {}, std::move(write)},
        [this, &list, user, must_fail](const auto& reply) {
          world_.Trace(absl::StrCat("members: ", user, " on ", list.set.key,
                                    ": ", reply.body.status().ToString()));
          list.has_admitted_bob |= must_fail && reply.body.ok();
        });
  }

  void Check(const List& list) {
    replica::ReadRequest read;
    read.spec.object = list.set;
    auto reply = world_.Ask(0, {{}, Durably(), read}).body;
    for (int i = 0; i < 20 && !reply.ok(); ++i)
      reply = world_.Ask(0, {{}, Durably(), read}).body;
    if (!reply.ok())
      return world_.Violate("the last read fails: " +
                            reply.status().ToString());
    const auto has = [&reply](const char* member) {
      return std::ranges::contains(
          std::get<replica::ReadReply>(*reply).result.view.values, member);
    };
    if (list.has_admitted_bob)
      world_.Violate("a removed member has written to " + list.set.key);
    if (list.is_bob_removed && has("bob"))
      world_.Violate("a removed member is back in " + list.set.key);
    if (!has("carl") && !has("dora"))
      world_.Violate("two admins have removed each other from " + list.set.key);
  }

  Driver& world_;
  std::deque<List> lists_;
};

}  // namespace

std::unique_ptr<Workload> NewMemberWorkload(Driver& world) {
  return std::make_unique<MemberWorkload>(world);
}

}  // namespace dovetail::sim
