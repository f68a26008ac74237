// Writes by which a member changes a set that decides access.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/edge/fleet.h"

namespace dovetail::replica {
namespace {

enum class Sender : uint8_t { kClient, kSession, kEdge };
constexpr Sender kSenders[] = {Sender::kClient, Sender::kSession,
                               Sender::kEdge};

crdt::Operation ChangeOfEditors(crdt::Verb verb, std::string member) {
  crdt::Operation change = Op(crdt::Type::kRemoveSet, verb, "editors");
  change.elements = {std::move(member)};
  return change;
}

// Bob and Carl are editors, who may change that set. Node 0 is the leaseholder.
struct Editors : Fleet {
  explicit Editors(bool is_upgraded = true) {
    cluster.SetFlags(
        {true, false, is_upgraded ? FeatureSet::All() : FeatureSet()});
    Run(absl::Seconds(3));
    for (const char* member : {"bob", "carl"})
      Write(ChangeOfEditors(crdt::Verb::kAdd, member));
    Deliver();
  }

  RequestId BeginAs(std::string user, Sender sender,
                    const crdt::Operation& change, uint32_t node = 0) {
    WriteRequest write{{change}};
    if (sender != Sender::kClient) {
      Prepared prepared = NewWriter().Prepare({change}, {kNowMs, 0}).value();
      write = {std::move(prepared.operations), prepared.id};
    }
    if (sender == Sender::kEdge) write.offline.emplace();
    write.author = UserAuthor(static_cast<uint64_t>(user.front()));
    write.subject = std::move(user);
    write.guards = {{change.object}};
    return cluster.Submit(node, std::move(write), {});
  }
  absl::Status TryAs(std::string user, Sender sender,
                     const crdt::Operation& change) {
    return Await(BeginAs(std::move(user), sender, change)).body.status();
  }
  std::string InTheEnd() {
    Run(absl::Seconds(15));
    return cluster.Show(2, crdt::Type::kRemoveSet, "editors");
  }
};

TEST_CASE("Guards: a removed member cannot add himself again") {
  for (const Sender sender : kSenders) {
    Editors it;
    CHECK(it.TryAs("bob", sender, ChangeOfEditors(crdt::Verb::kAdd, "dora")) ==
          absl::OkStatus());
    it.Deliver();
    // A majority has the removal, but the leaseholder does not.
    const RequestId removal = it.cluster.Begin(
        1, {ChangeOfEditors(crdt::Verb::kRemove, "bob")}, Cluster::W(2));
    REQUIRE(it.Await(removal, Fleet::Only<>(0)).body.ok());
    it.cluster.network().clear();
    CHECK(absl::IsPermissionDenied(
        it.TryAs("bob", sender, ChangeOfEditors(crdt::Verb::kAdd, "bob"))));
    CHECK(it.InTheEnd() == "{carl, dora}");
  }
}

TEST_CASE("Guards: a forged token cannot cancel a removal in advance") {
  for (const Sender sender : kSenders) {
    Editors it;
    crdt::SessionWriter owner = it.NewWriter();
    const Fleet::Prepared removal =
        owner
            .Prepare({ChangeOfEditors(crdt::Verb::kRemove, "bob")}, {kNowMs, 0})
            .value();
    crdt::Operation forged = ChangeOfEditors(crdt::Verb::kAdd, "bob");
    forged.observed = crdt::ObservedToken{forged.object, {}, {}};
    forged.observed->leaves[crdt::Path().Element("bob")].dots = {
        removal.id.first};
    CHECK(absl::IsInvalidArgument(it.TryAs("bob", sender, forged)));
    REQUIRE(it.cluster.WriteOnce(1, removal).ok());
    CHECK(it.InTheEnd() == "{carl}");
  }
}

TEST_CASE("Guards: a member who has left learns only what had been applied") {
  for (const bool is_upgraded : {true, false}) {
    Editors it(is_upgraded);
    crdt::SessionWriter bob = it.NewWriter();
    const auto upload = [&](crdt::Verb verb) {
      const Fleet::Prepared prepared =
          bob.Prepare({ChangeOfEditors(verb, "bob")}, {kNowMs, 0}).value();
      WriteRequest write{prepared.operations, prepared.id};
      write.offline.emplace();
      write.subject = "bob";
      return write;
    };
    const auto send = [&](WriteRequest write, MemberGuard guard) {
      write.guards = {std::move(guard)};
      return it.Await(it.cluster.Submit(1, write, {})).body.status();
    };
    const WriteRequest leave = upload(crdt::Verb::kRemove);
    REQUIRE(send(leave, {leave.operations[0].object}) == absl::OkStatus());
    CHECK(send(leave, {}).ok() == is_upgraded);
    CHECK(absl::IsPermissionDenied(send(upload(crdt::Verb::kAdd), {})));
    CHECK(it.InTheEnd() == "{carl}");
  }
}

TEST_CASE("Guards: of two members who remove each other, one stays") {
  for (const Sender sender : kSenders) {
    Editors it;
    const RequestId first = it.BeginAs(
        "bob", sender, ChangeOfEditors(crdt::Verb::kRemove, "carl"), 1);
    const RequestId second = it.BeginAs(
        "carl", sender, ChangeOfEditors(crdt::Verb::kRemove, "bob"), 2);
    const bool bob_wins = it.Await(first).body.ok();
    CHECK(it.Await(second).body.ok() != bob_wins);
    CHECK(it.InTheEnd() == std::string(bob_wins ? "{bob}" : "{carl}"));
  }
}

}  // namespace
}  // namespace dovetail::replica
