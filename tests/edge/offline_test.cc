// Writes made offline have the effect that they would have had online.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/types/position.h"
#include "replica/splitmix.h"
#include "tests/edge/link.h"
#include "tests/edge/offline_batch.h"
#include "tests/edge/orders.h"
#include "tests/edge/till.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

using crdt::Type;
using crdt::Verb;

struct Offline {
  explicit Offline(uint64_t ttl_ms = 0, uint32_t value_bytes_max = 0) {
    auto buckets = std::make_shared<BucketDefaults>();
    (*buckets)["b"].ttl_ms = ttl_ms;
    (*buckets)["b"].value_bytes_max = value_bytes_max;
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      cluster.at(i).HandleBuckets(buckets);
      cluster.at(i).HandleFlags({.complete = true});
    }
    Wait(5);  // until the nodes have compared their clocks
  }
  uint64_t now_ms() const { return cluster.now().wall_ms; }
  // Ends on a whole second.
  void Wait(uint64_t seconds) {
    for (; seconds > 0; --seconds) {
      const uint64_t end = now_ms() / 1000 * 1000 + 1000;
      while (now_ms() < end)
        cluster.Advance(absl::Milliseconds(end - now_ms()));
      cluster.DeliverAll();
    }
  }
  void Do(crdt::Operation operation) {
    till.Do(std::move(operation), now_ms());
  }
  void Sync(uint32_t node = 0) {
    link.Connect(node);
    link.Run(absl::Milliseconds(500));
    link.HangUp();
  }
  void BackUp() {
    backup = {cluster.disk(0), cluster.disk(1), cluster.disk(2)};
  }
  void Restore() {
    cluster.network().clear();
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      cluster.Crash(i, 0);
      cluster.disk(i) = backup[i];
    }
    for (uint32_t i = 0; i < cluster.size(); ++i) {
      REQUIRE(cluster.Start(i).ok());
      cluster.at(i).HandleFlags({.complete = true});
    }
    Wait(5);
  }
  void SyncUntilResent() {
    link.Connect(0);
    link.Run(absl::Seconds(1));
    REQUIRE(link.Fetch(absl::Seconds(200)));
    link.Run(absl::Seconds(2));
    REQUIRE(till.downloader->Counts().resent > 0);
    REQUIRE(till.counts().writes() == 0);
  }
  // What a new connection would send, without delivering it.
  std::vector<UploadCall> BeginUpload() {
    const absl::Duration now = cluster.now().steady;
    REQUIRE(till.Connect(cluster.placement().partitions(), now).ok());
    std::vector<UploadCall> calls;
    while (till.uploader->NextTurn(now) <= now) {
      const auto more = till.uploader->Next(now).value();
      calls.insert(calls.end(), more.begin(), more.end());
    }
    return calls;
  }
  // Two writes to a set that then expires, and two that recreate it.
  void WriteTwoLives(bool restarts = false) {
    REQUIRE(till.Write({AddTo("k", {"old"}), ExpiringIn(Type::kSet, 1'800)},
                       now_ms())
                .ok());
    Do(AddTo("k", {"old too"}));
    Wait(3);
    if (restarts) till.Restart();
    Do(AddTo("k", {"new"}));
    Do(AddTo("k", {"newer"}));
  }
  crdt::ReadResult Read(Type type, const char* key, uint32_t node = 0) {
    crdt::ReadSpec spec;
    spec.object = {"b", key, type};
    return cluster.Read(node, spec).value();
  }

  Cluster cluster{3};
  std::vector<sim::SimDisk> backup;
  uint64_t actors = 0;
  Till till{actors};
  TillLink link{cluster, till};
};

std::string ValueAndExpiry(const crdt::ReadResult& read) {
  if (!read.view.present) return "absent";
  // Nodes agree on the time to within a few milliseconds.
  return absl::StrCat(crdt::ToString(read.view), " until ",
                      (read.expires_ms + 50) / 100 * 100);
}

// Returns whether it ended with an extension that was reported as too late.
bool CompareWithOnline(Type type, uint64_t seed) {
  SplitMix random(seed);
  const uint64_t ttl_ms = random.Below(2) * 4'800;
  const bool syncs_between = random.Below(2) == 0;
  Offline it(ttl_ms);
  if (ttl_ms > 0) it.till.mirror->cluster().default_ttls["b"] = ttl_ms;
  REQUIRE(it.till.mirror->cluster().Save(*it.till.storage).ok());
  if (random.Below(2) == 0) REQUIRE(it.till.mirror->Subscribe({"b", "k"}).ok());
  std::string history =
      absl::StrCat(crdt::TypeName(type), ", default ", ttl_ms);
  INFO("seed ", seed, ": ", history);
  for (int left = 11; left >= 0; --left) {
    std::vector<crdt::Operation> batch = DrawOfflineBatch(type, random);
    it.till.TryBatch(batch, it.now_ms());
    absl::StrAppend(&history, "\n", it.now_ms() - kNowMs, ":");
    for (crdt::Operation& one : batch) {
      one.object.key = "online";
      absl::StrAppend(&history, " ", crdt::VerbName(one.verb), " ", one.amount);
    }
    REQUIRE(it.cluster.TakeWritten(it.cluster.Begin(0, batch)).ok());
    it.cluster.DeliverAll();
    if (random.Below(8) == 0) it.till.Restart();
    it.Wait(random.Below(3));
    if (left == 0 || (syncs_between && random.Below(3) == 0)) {
      absl::StrAppend(&history, "\n", it.now_ms() - kNowMs, ": sync");
      it.Sync(static_cast<uint32_t>(random.Below(3)));
      REQUIRE(it.till.counts().writes() == 0);
      REQUIRE((it.link.too_late == 0 || syncs_between));
      if (it.link.too_late > 0) return true;
      for (uint32_t node = 0; node < 3; ++node) {
        REQUIRE(ValueAndExpiry(it.Read(type, "k", node)) ==
                ValueAndExpiry(it.Read(type, "online")));
      }
    }
    REQUIRE(ValueAndExpiry(it.till.Read(type, "k", it.now_ms())) ==
            ValueAndExpiry(it.Read(type, "online")));
    it.Wait(1);
  }
  return false;
}

TEST_CASE("Offline: any history gives what it gives through a client" *
          doctest::test_suite("full")) {
  uint64_t seed = 0;
  uint64_t too_late = 0;
  for (const Type type : crdt::kAllTypes) {
    for (int i = 0; i < 150; ++i)
      too_late += CompareWithOnline(type, ++seed) ? 1 : 0;
  }
  CHECK(too_late > 0);
  CHECK(too_late < seed / 5);
}

TEST_CASE(
    "Offline: expired writes that arrive late do not affect a new object") {
  std::vector<size_t> order = {0, 1, 2, 3};
  do {
    for (const bool restarts : {false, true}) {
      CAPTURE(absl::StrJoin(order, " "));
      CAPTURE(restarts);
      Offline it;
      it.WriteTwoLives(restarts);
      std::vector<WriteRequest> writes;
      for (const UploadCall& call : it.BeginUpload())
        std::ranges::copy_if(
            call.writes, std::back_inserter(writes),
            [](const auto& write) { return write.offline.has_value(); });
      REQUIRE(writes.size() == order.size());
      for (const size_t i : order) {
        it.cluster.Submit(static_cast<uint32_t>(i % 3), writes[i], {});
        it.cluster.DeliverAll();
      }
      it.Sync();
      CHECK(it.till.counts().writes() == 0);
      CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{new, newer} until 0");
    }
  } while (std::ranges::next_permutation(order).found);
}

TEST_CASE(
    "Offline: a new object waits for a refused write to the expired one") {
  Offline it;
  it.WriteTwoLives();
  it.Do(AddTo("other", {"x"}));
  std::vector<absl::Status> results(5, absl::FailedPreconditionError("order"));
  results[0] = absl::PermissionDeniedError("not now");
  it.till.uploader->OnAnswer(it.BeginUpload().at(0).id, results,
                             it.cluster.now().steady);
  it.Sync();
  CHECK(it.Read(Type::kSet, "other").view.present);
  CHECK(it.till.counts().writes() == 4);
  it.till.uploader->TryAll();
  it.Sync();
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{new, newer} until 0");
}

crdt::Operation WriteNumber(Type type, int64_t number) {
  if (type == Type::kCounter) return Count("k", number);
  crdt::Operation write = OnKeyK(type, Verb::kWrite);
  if (crdt::HasElements(type) || type == Type::kHll) {
    write.verb = Verb::kAdd;
    write.elements = {absl::StrCat(number)};
    return write;
  }
  write.value = absl::StrCat(number);
  if (type == Type::kMap) write.fields = {{write.value, Type::kRegister}};
  return write;
}

enum class RecreatedBy : uint8_t { kNobody, kEdge, kClient };

void CheckResentExpiry(Type type, bool is_in_backup, RecreatedBy writer) {
  INFO(crdt::TypeName(type), ", in backup ", is_in_backup, ", writer ", writer);
  Offline it;
  REQUIRE(it.till.mirror->Subscribe({"b", "k"}).ok());
  it.BackUp();
  it.Do(WriteNumber(type, 1));
  it.Sync();
  if (is_in_backup) it.BackUp();
  it.till.Restart();
  it.Do(WriteNumber(type, 2));
  it.Do(ExpiringIn(type, 1'800));
  if (type != Type::kString) it.Do(WriteNumber(type, 4));  // keeps the TTL
  it.Sync();
  it.Restore();
  it.till.Restart();
  crdt::Operation write = WriteNumber(type, 8);
  if (writer == RecreatedBy::kEdge) it.Do(write);
  if (writer == RecreatedBy::kClient) REQUIRE(it.cluster.Write(0, write).ok());
  write.object.key = "expected";
  if (writer != RecreatedBy::kNobody) REQUIRE(it.cluster.Write(0, write).ok());
  it.SyncUntilResent();
  CHECK(ValueAndExpiry(it.Read(type, "k")) ==
        ValueAndExpiry(it.Read(type, "expected")));
}

TEST_CASE(
    "Offline: a TTL that is resent after a restore removes only the old "
    "values") {
  for (const Type type :
       {Type::kSet, Type::kRemoveSet, Type::kCounter, Type::kMap,
        Type::kRegister, Type::kMultiValue, Type::kString, Type::kHll}) {
    for (const RecreatedBy writer :
         {RecreatedBy::kNobody, RecreatedBy::kEdge, RecreatedBy::kClient}) {
      for (const bool is_in_backup : {false, true})
        CheckResentExpiry(type, is_in_backup, writer);
    }
  }
}

TEST_CASE(
    "Offline: an edit of an expiring document is resent after a restore") {
  Offline it;
  REQUIRE(it.till.mirror->Subscribe({"b", "d"}).ok());
  it.BackUp();
  crdt::Operation expire = ExpiringIn(Type::kJson, 3'600'000);
  expire.object.key = "d";
  REQUIRE(it.till.Write({PutJson("{}"), expire}, it.now_ms()).ok());
  it.Do(JsonStep("set", "/n", "1"));
  it.Sync();
  it.Restore();
  it.Wait(absl::ToInt64Seconds(UploadOrder::kLagMax));
  it.SyncUntilResent();
  CHECK(it.Read(Type::kJson, "d").view.values.at(0) == R"({"n":1})");
}

TEST_CASE("Offline: a resent TTL spares values that its coordinator lacks") {
  Offline it;
  it.WriteTwoLives();
  WriteRequest write = it.BeginUpload().at(0).writes.at(0);
  write.offline->resent = ExpiringValues();
  it.cluster.Begin(0, {AddTo("k", {"theirs"})});
  it.cluster.Submit(2, write, {});
  it.cluster.DeliverAll();
  it.Wait(2);
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{theirs} until 0");
}

TEST_CASE("Offline: a resent TTL spares the new values of a large object") {
  Offline it;
  REQUIRE(it.till.mirror->Subscribe({"b", "k"}).ok());
  for (int part = 0; part < 3; ++part) {
    crdt::Operation add = AddTo("k", {});
    for (int i = 0; i < 400; ++i)
      add.elements.push_back(absl::StrCat(part, "/", i));
    it.Do(add);
  }
  it.Sync();
  it.BackUp();
  it.Do(ExpiringIn(Type::kSet, 1'800));
  it.Sync();
  it.Restore();
  it.Wait(absl::ToInt64Seconds(UploadOrder::kLagMax));
  it.Do(AddTo("k", {"new"}));
  it.SyncUntilResent();
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")).ends_with("new} until 0"));
}

TEST_CASE(
    "Offline: a persist holds if two nodes coordinate the write before it") {
  for (const uint64_t default_ms : {0, 20'000}) {
    CAPTURE(default_ms);
    Offline it(default_ms);
    std::vector<crdt::Operation> batch = {AddTo("k", {"a"})};
    if (default_ms == 0) batch.push_back(ExpiringIn(Type::kSet, 1'800));
    REQUIRE(it.till.Write(batch, it.now_ms()).ok());
    for (int i = 0; i < 2; ++i) it.Do(OnKeyK(Type::kSet, Verb::kPersist));
    for (const uint32_t node : {0, 1}) it.cluster.Part(2, node);
    it.cluster.Submit(2, it.BeginUpload().at(0).writes.at(0), Cluster::W(1));
    it.Sync();
    for (const uint32_t node : {0, 1}) it.cluster.Meet(2, node);
    it.Wait(30);
    CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{a} until 0");
  }
}

TEST_CASE(
    "Offline: a TTL that an earlier release sends late spares later writes") {
  Offline it;
  it.WriteTwoLives();
  UploadCall call = it.BeginUpload().at(0);
  for (const size_t i : {2, 3, 0}) {
    call.writes.at(i).offline->predecessors.clear();
    it.cluster.Submit(0, call.writes[i], call.options);
    it.cluster.DeliverAll();
  }
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{new, newer} until 0");
}

TEST_CASE(
    "Offline: an overwrite clears several refused values that have a TTL") {
  for (const Type type : {Type::kRegister, Type::kString}) {
    Offline it(0, 10);
    for (const size_t bytes : {20, 30, 1}) {
      crdt::Operation write = OnKeyK(type, Verb::kWrite);
      write.value.assign(bytes, 'v');
      REQUIRE(
          it.till.Write({write, ExpiringIn(type, 99'000)}, it.now_ms()).ok());
    }
    for (int sync = 0; sync < 4; ++sync) {
      it.till.uploader->TryAll();
      it.Sync();
    }
    CHECK(it.till.counts().writes() == 0);
    CHECK(it.cluster.Show(0, type, "k") == "\"v\"");
  }
}

TEST_CASE("Offline: an extension does not wait for a refused write") {
  Offline it;
  REQUIRE(it.till
              .Write({AddTo("k", {"a"}), ExpiringIn(Type::kSet, 2'800)},
                     it.now_ms())
              .ok());
  REQUIRE(it.till.mirror->Subscribe({"b", "k"}).ok());
  it.Sync();
  it.Do(AddTo("k", {"b"}));
  it.till.uploader->OnAnswer(it.BeginUpload().at(0).id,
                             {absl::ResourceExhaustedError("quota")},
                             it.cluster.now().steady);
  it.Do(ExpiringIn(Type::kSet, 1'500));
  it.Do(ExpiringIn(Type::kSet, 7'000));
  it.Sync();
  it.Wait(4);
  it.Do(OnKeyK(Type::kSet, Verb::kPersist));
  it.Sync();
  it.Wait(5);
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{a} until 0");
}

TEST_CASE(
    "Offline: a node that lacks a safe write delays the next, for a time") {
  Offline it;
  it.WriteTwoLives();
  // As if the cluster had then been restored from a backup.
  std::vector<absl::Status> results(4, absl::UnavailableError("lost"));
  results[0] = results[1] = absl::OkStatus();
  it.till.uploader->OnAnswer(it.BeginUpload().at(0).id, results,
                             it.cluster.now().steady);
  it.Sync();
  CHECK_FALSE(it.Read(Type::kSet, "k").view.present);
  it.Wait(1 + absl::ToInt64Seconds(UploadOrder::kLagMax));
  it.Sync();
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{new, newer} until 0");
}

TEST_CASE("Offline: a write that overtakes its object's TTL still expires") {
  for (const uint64_t delay : {0, 3}) {
    Offline it;
    REQUIRE(it.till
                .Write({AddTo("k", {"a"}), ExpiringIn(Type::kSet, 1'800)},
                       it.now_ms())
                .ok());
    it.Do(AddTo("k", {"b"}));
    const UploadCall call = it.BeginUpload().at(0);
    it.cluster.Submit(0, call.writes.at(1), call.options);
    it.Wait(delay);
    it.cluster.Submit(0, call.writes.at(0), call.options);
    it.Sync();
    it.Wait(3);
    CHECK_FALSE(it.Read(Type::kSet, "k").view.present);
  }
}

TEST_CASE(
    "Offline: a default TTL that the edge did not know can be overridden") {
  for (const uint64_t wanted_ms : {0, 1'800, 60'000}) {
    Offline it(5'000);
    it.Do(AddTo("k", {"milk"}));
    it.Do(AddTo("left alone", {"milk"}));
    it.Do(wanted_ms == 0 ? Op(Type::kSet, Verb::kPersist, "k")
                         : ExpiringIn(Type::kSet, wanted_ms));
    const uint64_t expected = wanted_ms == 0 ? 0 : it.now_ms() + wanted_ms;
    it.Sync();
    CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) ==
          absl::StrCat("{milk} until ", expected));
    CHECK(it.Read(Type::kSet, "left alone").expires_ms > it.now_ms());
  }
}

TEST_CASE(
    "Offline: a default TTL that the edge assumes wrongly expires nothing") {
  for (const uint64_t real_ms : {0, 2'000}) {
    Offline it(real_ms);
    it.cluster.Begin(
        0, {AddTo("k", {"theirs"}), Op(Type::kSet, Verb::kPersist, "k")});
    it.till.mirror->cluster().default_ttls["b"] = 2'000;
    it.Do(AddTo("k", {"mine"}));
    it.Do(AddTo("new", {"mine"}));
    it.Wait(5);
    it.Sync();
    CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{mine, theirs} until 0");
    CHECK(it.Read(Type::kSet, "new").view.present == (real_ms == 0));
  }
}

TEST_CASE(
    "Offline: an extension that is too late is reported and revives nothing") {
  Offline it;
  it.Do(AddTo("k", {"a"}));
  it.Do(ExpiringIn(Type::kSet, 2'000));
  it.Sync();
  it.Do(ExpiringIn(Type::kSet, 60'000));
  it.Wait(5);
  SUBCASE("at the first attempt") {}
  SUBCASE("after a lost reply") {
    it.link.Connect(0);
    it.link.Upload();
  }
  it.Sync();
  CHECK(it.link.too_late == 1);
  REQUIRE(it.cluster.Write(0, AddTo("k", {"b"})).ok());
  CHECK(ValueAndExpiry(it.Read(Type::kSet, "k")) == "{b} until 0");
}

TEST_CASE("Offline: a retry tells a late extension from one that was in time") {
  for (const auto& [before, after] :
       {std::pair(AddTo("k", {"a"}), AddTo("k", {"b"})),
        std::pair(Count("k", 1), Count("k", 2))}) {
    for (const bool late : {false, true}) {
      const Type type = before.object.type;
      CAPTURE(type);
      CAPTURE(late);
      Offline it;
      it.Sync();
      it.Do(before);
      it.Do(ExpiringIn(type, 2'000));
      it.Sync();
      it.Do(ExpiringIn(type, 60'000));
      it.Do(after);
      it.Wait(late ? 5 : 0);
      it.link.Connect(0);
      it.link.Upload();  // and the reply is lost
      it.Wait(5);
      it.Sync();
      CHECK(it.link.too_late == (late ? 1 : 0));
    }
  }
}

TEST_CASE("Offline: a session's write of any type gets the default TTL") {
  for (const Type type : crdt::kAllTypes) {
    Offline it(5'000);
    SplitMix random(1);
    for (int i = 0; i < 20; ++i)
      it.till.Try(DrawValueChange(type, random), it.now_ms());
    for (const WriteRequest& write :
         it.till.Pending()) {  // without OfflineInfo
      const RequestId id = it.cluster.Submit(0, write, Cluster::W(1));
      it.cluster.Advance(absl::Milliseconds(1));
      REQUIRE(it.cluster.Take(id).value().body.ok());
      const crdt::ReadResult read = it.Read(type, "k");
      CAPTURE(crdt::TypeName(type));
      CAPTURE(crdt::VerbName(write.operations.front().verb));
      CHECK((!read.view.present || read.expires_ms > it.now_ms()));
    }
  }
}

TEST_CASE("Offline: the latest value wins, however many devices write") {
  for (const Type type : {Type::kRegister, Type::kString, Type::kHll}) {
    Offline it;
    const int devices = type == Type::kHll ? 800 : 210;
    for (int i = 0; i < devices; ++i) {
      crdt::Operation write = Op(type, Verb::kWrite, "k");
      write.value = absl::StrCat("v", i);
      if (type == Type::kHll) (write = AddTo("k", {"same"})).object.type = type;
      Till till(it.actors);
      REQUIRE(
          till.Write({write, ExpiringIn(type, 3'600'000)}, it.now_ms()).ok());
      const std::string expected = ValueAndExpiry(till.Read(type, "k"));
      TillLink link(it.cluster, till);
      link.Connect(0);
      link.Run(absl::Milliseconds(100));
      REQUIRE(till.counts().writes() == 0);
      REQUIRE(ValueAndExpiry(it.Read(type, "k")) == expected);
    }
  }
}

TEST_CASE("Offline: overwriting a value that is too long settles its refusal") {
  for (const Type type : {Type::kRegister, Type::kMultiValue, Type::kString}) {
    Offline it(0, /*value_bytes_max=*/10);
    crdt::Operation write = Op(type, Verb::kWrite, "k");
    uint64_t refused = 0;
    for (const char* value :
         {"old", "far too long a value", "still too long", "short"}) {
      write.value = value;
      it.Do(write);
      it.till.uploader->TryAll();
      it.Sync();
      refused = write.value.size() > 10 ? refused + 1 : 0;
      CHECK(it.till.counts().writes() == refused);
      CHECK(it.cluster.Show(0, type, "k").find(refused > 0 ? "old" : value) !=
            std::string::npos);
    }
    CHECK(it.cluster.Show(0, type, "k") == it.till.Show(type, "k"));
  }
}

TEST_CASE(
    "Offline: pushes land at the ends of a list, whatever the clock says") {
  uint64_t actors = 0;
  Till till(actors);
  SplitMix random(1);
  for (int i = 0; i < 400; ++i) {
    const crdt::End end = i % 4 == 0 ? crdt::End::kFront : crdt::End::kBack;
    crdt::Operation push = Op(Type::kList, Verb::kWrite, "k");
    push.fields = {
        {*crdt::PositionAt(end, "", 7, random.Next()), Type::kRegister}};
    push.value = absl::StrCat("<", i, ">");
    push.push = end;
    till.Do(push, 1 + random.Below(2) * random.Below(kNowMs));
    const std::string shown = till.Show(Type::kList, "k");
    REQUIRE(shown.find(push.value) ==
            (end == crdt::End::kFront ? shown.find('<') : shown.rfind('<')));
  }
}

}  // namespace
}  // namespace dovetail::replica
