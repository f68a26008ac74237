// Every call, by everybody, against what the rules say by hand.
#include "net/access/gate.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "net/tls/session_owner.h"

namespace dovetail::net {
namespace {

using crdt::Verb;
using replica::RightsRule;

// web: what begins with a/ in `shop`; all: everything everywhere; till: may
// read `shop`; none: nothing.
std::shared_ptr<Rulebook> Rules() {
  const auto rights = [](const char* text) {
    return *replica::ParseRights(text);
  };
  auto book = std::make_shared<Rulebook>();
  book->rules = {
      {{"client/web", "shop", "a/"}, rights("read,write,list")},
      {{"client/all", "*", ""}, rights("all")},
      {{"edge/*", "shop", ""}, rights("read")},
      {{"client/none", "shop", ""}, 0},
  };
  return book;
}

struct Caller {
  std::string name;  // "" is plain
  std::optional<IdentityName> who;
};
std::vector<Caller> Callers() {
  std::vector<Caller> callers = {{"", std::nullopt}};
  for (const auto& [role, name] :
       {std::pair(Role::kNode, "a"), std::pair(Role::kAdmin, "admin"),
        std::pair(Role::kClient, "web"), std::pair(Role::kClient, "all"),
        std::pair(Role::kClient, "none"), std::pair(Role::kClient, "new"),
        std::pair(Role::kEdge, "till")}) {
    const IdentityName who{"shop", role, name};
    callers.push_back({ToString(who), who});
  }
  return callers;
}

Gate GateOf(const Caller& caller, std::vector<std::string>* audit = nullptr) {
  return Gate(caller.who ? &*caller.who : nullptr, Rules(),
              [audit](const std::string& line) {
                if (audit != nullptr) audit->push_back(line);
              });
}

// The rules above once more, in other words. `right`: r, w, d, l, b, i; x is
// for admins alone.
bool Expected(const std::string& who, char right, const std::string& bucket,
              const std::string& key) {
  if (who.empty() || who == "node/a" || who == "admin/admin") return true;
  if (right == 'x') return false;
  if (who == "client/all") return true;
  if (who == "client/web") {
    return bucket == "shop" && absl::StartsWith(key, "a/") &&
           (right == 'r' || right == 'w' || right == 'l');
  }
  return who == "edge/till" && bucket == "shop" && right == 'r';
}

crdt::Operation Change(Verb verb, const std::string& bucket,
                       const std::string& key, bool in_map = false) {
  crdt::Operation operation;
  operation.object = {bucket, key,
                      in_map ? crdt::Type::kMap : crdt::Type::kSet};
  if (in_map) operation.fields = {{"f", crdt::Type::kSet}};
  operation.verb = verb;
  return operation;
}

const std::string kKeys[] = {"a/", "a/1", "a0",   "a",
                             "b",  "A/1", "\xff", "a/\n"};
const std::string kBuckets[] = {"shop", "sho", "shop2", "*", "bank"};

// What became of the only operation of a call.
absl::Status Run(Gate& gate, ClientOperation operation) {
  ExecuteCall call;
  call.operations.push_back(std::move(operation));
  return (*gate.Pass(std::move(call))).operations[0].status();
}

TEST_CASE("Gate: each call is allowed exactly as the rules say") {
  const std::pair<Verb, char> verbs[] = {
      {Verb::kAdd, 'w'},         {Verb::kRemove, 'w'},   {Verb::kWrite, 'w'},
      {Verb::kWriteBlind, 'w'},  {Verb::kEnable, 'w'},   {Verb::kDisable, 'w'},
      {Verb::kRemoveField, 'w'}, {Verb::kClear, 'd'},    {Verb::kReset, 'd'},
      {Verb::kDelete, 'd'},      {Verb::kExpireIn, 'd'}, {Verb::kExpireAt, 'd'},
      {Verb::kPersist, 'd'}};
  size_t cases = 0;
  for (const Caller& caller : Callers()) {
    Gate gate = GateOf(caller);
    const auto check = [&](const absl::Status& status, char right,
                           const std::string& bucket, const std::string& key) {
      ++cases;
      INFO(caller.name, " ", right, " ", bucket, " ", key);
      CHECK(status.ok() == Expected(caller.name, right, bucket, key));
      if (status.ok()) return;
      CHECK(absl::IsPermissionDenied(status));
      // It says nothing of the key.
      if (key.size() > 2) CHECK_FALSE(absl::StrContains(status.message(), key));
    };
    for (const std::string& bucket : kBuckets) {
      for (const std::string& key : kKeys) {
        replica::ReadRequest read;
        read.spec.object = {bucket, key, crdt::Type::kSet};
        check(Run(gate, read), 'r', bucket, key);
        for (const auto& [verb, right] : verbs) {
          check(Run(gate, replica::WriteRequest{{Change(verb, bucket, key)}}),
                right, bucket, key);
        }
        // A field of a map is a part of it, whatever is done to it.
        check(Run(gate, replica::WriteRequest{{Change(Verb::kClear, bucket, key,
                                                      true)}}),
              'w', bucket, key);
        ListCall list;
        list.request.bucket = bucket;
        list.request.prefix = key;
        check(gate.Pass(list).status(), 'l', bucket, key);
        // Whoever may list here may read too; the till may only read.
        replica::FollowAsk follow;
        follow.subscriptions = {{bucket, key}};
        check(gate.Pass(follow).status(), 'l', bucket, key);
      }
      check(gate.Pass(BucketRequest(DeleteBucket{bucket, true})).status(), 'b',
            bucket, "");
      check(gate.Pass(BucketRequest(replica::BucketChange{
                          replica::BucketChange::Kind::kCreate, bucket, {}}))
                .status(),
            'b', bucket, "");
    }
    check(gate.Pass(AskStatus()).status(), 'i', "*", "");
    check(gate.Pass(AskDigests()).status(), 'i', "*", "");
    check(gate.Pass(BucketRequest(ListBuckets())).status(), 'i', "*", "");
    check(gate.Pass(ClusterAdmin(ShowPlan())).status(), 'i', "*", "");
    for (const ClusterAdmin& admin :
         {ClusterAdmin(StageJoins()), ClusterAdmin(AbortStaged()),
          ClusterAdmin(CommitPlan()), ClusterAdmin(PauseTransfers()),
          ClusterAdmin(replica::NamedChange())}) {
      check(gate.Pass(admin).status(), 'x', "", "");
    }
    check(gate.Pass(MakeBackup{"b"}).status(), 'x', "", "");
    check(gate.Pass(RightsRequest(ListRights())).status(), 'x', "", "");
    check(gate.Pass(RightsRequest(replica::RightsChange())).status(), 'x', "",
          "");
    CHECK(gate.Pass(AskCluster())->whole ==
          Expected(caller.name, 'i', "*", ""));
  }
  CHECK(cases > 2000);
}

TEST_CASE("Gate: maintenance is for admins") {
  const MaintenanceRequest requests[] = {
      AskCopies(),  TakeSnapshot(), ReadSnapshot(),  ReleaseSnapshot(),
      NoteBackup(), Compact(),      AskBucketSizes()};
  for (const Role role : {Role::kClient, Role::kEdge, Role::kAdmin}) {
    const IdentityName who{"shop", role, "ann"};
    Gate gate(&who, std::make_shared<Rulebook>(), [](const std::string&) {});
    for (const MaintenanceRequest& request : requests)
      CHECK(gate.Pass(request).ok() == (role == Role::kAdmin));
  }
}

TEST_CASE("Gate: an undelete may ask whether events are applied, not which") {
  const IdentityName who{"shop", Role::kClient, "ann"};
  for (const std::string bucket : {kUndeleteBucket, "shop"}) {
    auto book = std::make_shared<Rulebook>();
    book->rules = {
        {{"client/ann", bucket, ""}, *replica::ParseRights("write")}};
    Gate gate(&who, book, [](const std::string&) {});
    CHECK(gate.Pass(MaintenanceRequest(AskCopies())).ok() ==
          (bucket == kUndeleteBucket));
    CHECK_FALSE(gate.Pass(MaintenanceRequest(AskCopies{0})).ok());
    CHECK_FALSE(gate.Pass(MaintenanceRequest(TakeSnapshot())).ok());
  }
}

TEST_CASE("Gate: a subscription takes both rights, for all of its keys") {
  const IdentityName who{"shop", Role::kEdge, "till"};
  auto book = std::make_shared<Rulebook>();
  book->rules = {{{"edge/*", "shop", "a"}, *replica::ParseRights("list")},
                 {{"edge/till", "shop", "a/"}, *replica::ParseRights("read")}};
  Gate gate(&who, book, [](const std::string&) {});
  for (const char* prefix : {"", "a", "b"})
    CHECK(absl::IsPermissionDenied(
        gate.Check(replica::Subscription{"shop", prefix}, {})));
  CHECK(gate.Check(replica::Subscription{"shop", "a/"}, {}).ok());
}

TEST_CASE("Gate: one foreign key denies its batch, and nothing beside it") {
  const Caller web{"client/web", IdentityName{"shop", Role::kClient, "web"}};
  std::vector<std::string> audit;
  Gate gate = GateOf(web, &audit);
  const auto own = Change(Verb::kAdd, "shop", "a/1");
  const auto foreign = Change(Verb::kAdd, "shop", "secret-key");
  ExecuteCall call;
  call.operations = {replica::WriteRequest{{own}},
                     replica::WriteRequest{{own, foreign}},
                     absl::InvalidArgumentError("it did not decode"),
                     replica::WriteRequest{{own, own}}};
  const ExecuteCall passed = *gate.Pass(std::move(call));
  CHECK(passed.operations[0].ok());
  CHECK(absl::IsPermissionDenied(passed.operations[1].status()));
  CHECK(absl::IsInvalidArgument(passed.operations[2].status()));
  CHECK(passed.operations[3].ok());
  REQUIRE(audit.size() == 1);
  CHECK(absl::StrContains(audit[0], "client/web may not write"));
  CHECK_FALSE(absl::StrContains(audit[0], "secret"));
  CHECK(absl::StrContains(passed.operations[1].status().message(),
                          "dovetail grant client/web write shop"));
}

// The number of a session shows to all who read what it wrote.
TEST_CASE("Gate: an exactly-once session is its owner's alone") {
  const IdentityName all{"shop", Role::kClient, "all"};
  const IdentityName till{"shop", Role::kClient, "till"};
  const std::string secret(kSessionSecretBytes, 's');
  const auto run = [&](const IdentityName& who, const std::string& said,
                       const IdentityName& owner) {
    Gate gate = GateOf({"", who});
    if (!said.empty()) gate.OnSessionSecret(said);
    replica::WriteRequest write{{Change(Verb::kAdd, "shop", "a/1")}};
    write.id = crdt::OperationId{{SessionOf(owner, secret), 1}, {}};
    return Run(gate, write);
  };
  CHECK(run(all, secret, all).ok());
  for (const absl::Status& status :
       {run(all, "", all), run(all, "another secret..", all),
        run(all, secret, till)}) {
    CHECK(absl::IsPermissionDenied(status));
    CHECK(absl::StrContains(status.message(), "session"));
  }
  // Of another cluster, whatever its secret.
  CHECK(SessionOf(all, secret) !=
        SessionOf({"bank", Role::kClient, "all"}, secret));
  CHECK(crdt::KindOf(SessionOf(all, secret)) == crdt::ActorKind::kSession);
}

TEST_CASE("Gate: the writes of each client have an author of their own") {
  const auto rules = Rules();
  rules->rules.push_back({{"client/*", "open", ""}, replica::kAllRights});
  const auto author_of = [&](Role role, const char* name) {
    const IdentityName who{"shop", role, name};
    ExecuteCall call;
    call.operations = {
        replica::WriteRequest{{Change(Verb::kAdd, "open", "k")}}};
    call = *Gate(&who, rules, nullptr).Pass(std::move(call));
    return std::get<replica::WriteRequest>(call.operations[0].value()).author;
  };
  const replica::AuthorId one = author_of(Role::kClient, "one");
  CHECK(one != replica::AuthorId::kTrusted);
  CHECK(one == author_of(Role::kClient, "one"));
  CHECK(one != author_of(Role::kClient, "two"));
  CHECK(author_of(Role::kAdmin, "one") == replica::AuthorId::kTrusted);
}

TEST_CASE("Gate: an edge is refused write by write, and its clock is data") {
  const IdentityName till{"shop", Role::kEdge, "till"};
  const std::string secret(kSessionSecretBytes, 's');
  const auto rules = Rules();
  rules->rules.push_back(
      {{"edge/till", "shop", "own/"}, *replica::ParseRights("write")});
  std::vector<std::string> audit;
  Gate gate(&till, rules,
            [&](const std::string& line) { audit.push_back(line); });
  gate.OnSessionSecret(secret);
  const crdt::Timestamp in_2100{4'102'444'800'000, 0};
  const auto write = [&](const std::string& key, crdt::ActorId actor) {
    replica::WriteRequest request{{Change(Verb::kAdd, "shop", key)}};
    request.id = crdt::OperationId{{actor, 1}, in_2100};
    return request;
  };
  ExecuteCall call;
  call.operations = {
      write("own/1", SessionOf({"shop", Role::kEdge, "other"}, secret)),
      write("own/1", crdt::MakeActorId(crdt::ActorKind::kNode, 1)),
      write("foreign", SessionOf(till, secret)),
      write("own/1", SessionOf(till, secret))};
  const ExecuteCall passed = *gate.Pass(std::move(call));
  for (size_t i = 0; i < 3; ++i) {
    CHECK(absl::IsPermissionDenied(passed.operations[i].status()));
  }
  REQUIRE(passed.operations[3].ok());
  CHECK(std::get<replica::WriteRequest>(*passed.operations[3]).id->stamp ==
        in_2100);
  REQUIRE(audit.size() == 3);
  for (const auto& line : audit) CHECK(absl::StrContains(line, "edge/till"));
}

TEST_CASE("Gate: who may write and not read learns nothing of what was there") {
  const IdentityName who{"shop", Role::kClient, "drop"};
  const auto rules = Rules();
  rules->rules.push_back(
      {{"client/drop", "shop", ""}, *replica::ParseRights("write")});
  rules->rules.push_back(
      {{"client/drop", "shop", "own/"}, *replica::ParseRights("read")});
  Gate gate(&who, rules, [](const std::string&) {});
  ExecuteCall call;
  const auto own = Change(Verb::kRemove, "shop", "own/1");
  const auto box = Change(Verb::kRemove, "shop", "box");
  call.operations = {replica::WriteRequest{{own}}, replica::WriteRequest{{box}},
                     replica::WriteRequest{{own, box}}};
  CHECK((*gate.Pass(std::move(call))).blind == std::vector<size_t>{1, 2});
}

TEST_CASE("Gate: nothing else can call a request allowed") {
  CHECK_FALSE(std::is_constructible_v<Allowed<ExecuteCall>, ExecuteCall>);
  CHECK_FALSE(std::is_default_constructible_v<Allowed<AskStatus>>);
}

TEST_CASE("Gate: a change of the rules counts at once") {
  const IdentityName who{"shop", Role::kClient, "new"};
  const auto rules = Rules();
  Gate gate(&who, rules, [](const std::string&) {});
  ListCall list;
  list.request.bucket = "shop";
  CHECK_FALSE(gate.Pass(list).ok());
  rules->rules.push_back({{"client/*", "shop", ""}, replica::kAllRights});
  ++rules->version;
  CHECK(gate.Pass(list).ok());
}

}  // namespace
}  // namespace dovetail::net
