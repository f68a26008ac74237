// Owners confirm quorum reads from their digests (requests/digest_read.h).
#include <doctest/doctest.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

// Three owners without row caches.
class ColdOwners {
 public:
  explicit ColdOwners(const crdt::Operation& write, ShardOptions options = {})
      : cluster(3, 1, WithoutCache(options)) {
    spec.object = write.object;
    REQUIRE(cluster.Write(0, write).ok());
    REQUIRE(cluster.Settle().has_value());
  }

  absl::StatusOr<crdt::View> Finish(RequestId id) {
    cluster.DeliverAll();
    std::optional<ClientReply> reply = cluster.Take(id);
    if (!reply) return absl::UnknownError("no reply");
    if (!reply->body.ok()) return reply->body.status();
    return std::get<ReadReply>(*reply->body).result.view;
  }
  absl::StatusOr<crdt::View> Read(uint32_t r = 2) {
    return Finish(cluster.BeginRead(0, spec, Cluster::R(r)));
  }
  uint64_t Confirmed() {
    return cluster.at(1).stats().digest_reads +
           cluster.at(2).stats().digest_reads;
  }
  // Replaces every row of the node behind its back.
  void Damage(uint32_t node, const std::optional<std::string>& row) {
    cluster.Crash(node);
    const auto rows = cluster.disk(node).keys(Family::kRows);
    for (const auto& entry : rows) cluster.disk(node).Damage(entry.first, row);
    REQUIRE(cluster.Start(node).ok());
    cluster.DeliverAll();
  }

  Cluster cluster;
  crdt::ReadSpec spec;

 private:
  static ShardOptions WithoutCache(ShardOptions options) {
    options.row_cache_bytes = 0;
    options.scrub_rows_per_round = 0;
    return options;
  }
};

crdt::Operation AddMany() {
  std::vector<std::string> elements(500);
  for (size_t i = 0; i < elements.size(); ++i) elements[i] = absl::StrCat(i);
  return AddTo("k", std::move(elements));
}

TEST_CASE("Digest reads: an owner with an equal digest reads nothing") {
  for (const crdt::Operation& write :
       {WriteTo("k", "v"), Count("k", 3), AddTo("k", {"a"}), AddMany()}) {
    CAPTURE(crdt::ToString(write.object));
    ColdOwners owners(write);
    Cluster& cluster = owners.cluster;
    const RequestId id = cluster.BeginRead(0, owners.spec, Cluster::R(2));
    REQUIRE(cluster.network().size() == 1);
    const Cluster::InFlight query = cluster.network().front();
    Shard& asked = cluster.at(static_cast<uint32_t>(query.to));
    CHECK(asked.IsQuick(query.message));  // Cluster holds it to that
    CHECK((asked.PrefetchFor(query.message) == nullptr));
    CHECK((owners.Finish(id).value() ==
           cluster.Read(0, owners.spec).value().view));
    CHECK(owners.Confirmed() == 1);
  }
}

TEST_CASE("Digest reads: some requests compare rows") {
  ShardOptions options;
  bool absent = false;
  uint32_t r = 2;
  SUBCASE("a read of all owners") { r = 3; }
  SUBCASE("an absent element") { absent = true; }
  SUBCASE("the setting") { options.reads_compare_rows = true; }
  ColdOwners owners(AddMany(), options);
  if (absent) owners.spec.element = "none";
  CHECK(owners.Read(r).ok());
  CHECK(owners.Confirmed() == 0);
}

TEST_CASE("Digest reads: a removal compares rows") {
  ColdOwners owners(AddMany());
  owners.cluster.Begin(0, {RemoveFrom("k", {"7"})}, Cluster::R(2));
  REQUIRE(owners.cluster.network().size() == 1);
  CHECK_FALSE(std::get<ReadQuery>(owners.cluster.network()[0].message.body)
                  .rows_digest);
}

TEST_CASE("Digest reads: a write to a key with the same tag makes rows count") {
  ColdOwners owners(WriteTo("{t}a", "v"));
  REQUIRE(owners.cluster.Write(0, WriteTo("{t}b", "w")).ok());
  owners.cluster.network().clear();
  CHECK(owners.Read().value().values.at(0) == "v");
  CHECK(owners.Confirmed() == 0);
  CHECK(owners.cluster.at(0).stats().read_mismatches == 0);
}

TEST_CASE("Digest reads: a hedge carries the digest of the page") {
  ColdOwners owners(WriteTo("k", "old"));
  Cluster& cluster = owners.cluster;
  const auto to_coordinator = [](const Cluster::InFlight& sent) {
    return sent.to == NodeId{0};
  };
  const RequestId write =
      cluster.Begin(1, {WriteTo("k", "new")}, Cluster::W(2));
  cluster.DeliverAll(to_coordinator);
  REQUIRE(cluster.Take(write).value().body.ok());
  const RequestId read = cluster.BeginRead(0, owners.spec, Cluster::R(2));
  std::erase_if(cluster.network(), std::not_fn(to_coordinator));
  cluster.DeliverAll();
  REQUIRE(cluster.Read(0, owners.spec).value().view.values.at(0) == "new");
  cluster.Advance(absl::Milliseconds(60));
  CHECK(owners.Finish(read).value().values.at(0) == "new");
}

TEST_CASE("Digest reads: a row that the coordinator has lost is not absent") {
  ColdOwners owners(WriteTo("k", "v"));
  owners.Damage(0, std::nullopt);
  CHECK(owners.Read().value().present);
}

TEST_CASE("Digest reads: a quarantined owner does not count") {
  ColdOwners owners(WriteTo("k", "v"));
  owners.cluster.Crash(2);
  owners.Damage(1, "garbage");
  REQUIRE(absl::IsDataLoss(owners.cluster.Read(1, owners.spec).status()));
  CHECK_FALSE(owners.Read().ok());
  CHECK(owners.cluster.at(1).stats().digest_reads == 0);
}

}  // namespace
}  // namespace dovetail::replica
