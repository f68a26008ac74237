#include "tests/sim/workloads/schemas.h"

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/mutators.h"
#include "replica/schema/schemas.h"
#include "tests/crdt/schema_model.h"
#include "tests/sim/workloads/linked_edge.h"

namespace dovetail::sim {
namespace {

namespace model = crdt::model;

constexpr size_t kParcels = 4;  // the upper half get TTLs

replica::SchemaDefinition ParcelSchema() {
  return {kSchemasBucket, "", model::kParcelSchema};
}

class SchemaWorkload final : public Workload {
 public:
  explicit SchemaWorkload(Driver& world) : world_(world) {
    for (size_t i = 0; i < 2; ++i) {
      LinkedEdge& edge = edges_.emplace_back(world, actors_);
      DOVETAIL_CHECK(edge.mirror().Subscribe({kSchemasBucket, ""}).ok());
    }
    DOVETAIL_CHECK(edges_[0].mirror().schemas().Learn({ParcelSchema()}).ok());
  }

  void SendOne(size_t node) override {
    const size_t parcel = below_(kParcels);
    const size_t edge = below_(edges_.size());
    const uint32_t kind = below_(20);
    if (kind < 1) return WriteValid(node, parcel);
    if (kind < 4)
      return SendAsUser(node, {BatchOf(parcel, Patch(/*as_user=*/true))});
    if (kind < 10) return ReadThenEdit(node, parcel);
    if (kind < 16) return EditOnEdge(edges_[edge], parcel);
    if (kind == 16 && below_(4) == 0) {
      offline_until_[edge] = world_.now() + world_.Between(0, 3000);
      if (below_(2) == 0) edges_[edge].Restart();
    }
    edges_[edge].SetOnline(world_.now() >= offline_until_[edge]);
    if (kind == 17) DOVETAIL_CHECK(edges_[1].core().Discard(std::nullopt).ok());
  }

  void Finish() override {
    const Excuse excuse = ExcuseForLossWithEdges(world_);
    if (!Settle(edges_[0], /*may_discard=*/!excuse.empty()) ||
        !Settle(edges_[1], /*may_discard=*/true))
      return world_.Violate("an edge's valid edits are never accepted");
    world_.RunFor(absl::Seconds(20));  // all TTLs pass, and replicas converge
    if (!edges_[0].Sync() || !edges_[1].Sync())
      return world_.Violate("an edge never catches up");
    if (!world_.Requires(Guarantee::kSchemas, excuse)) return;
    for (size_t parcel = 0; parcel < kParcels; ++parcel) CheckInTheEnd(parcel);
  }

 private:
  static crdt::ObjectId ObjectOf(size_t parcel) {
    return {kSchemasBucket, absl::StrCat("parcel", parcel), crdt::Type::kJson};
  }
  static replica::ReadRequest ReadOf(size_t parcel) {
    replica::ReadRequest read;
    read.spec.object = ObjectOf(parcel);
    read.spec.want_token = true;
    return read;
  }

  crdt::Operation Patch(bool as_user) {
    return model::DrawParcelPatch(as_user, below_);
  }

  std::vector<crdt::Operation> BatchOf(size_t parcel, crdt::Operation change,
                                       bool may_expire = true) {
    change.object = ObjectOf(parcel);
    change.positions = {1 + below_(3), positions_ += 16,
                        static_cast<uint64_t>(world_.sim().now_us())};
    world_.Trace(absl::StrCat("schemas: ", change.object.key, " ",
                              crdt::VerbName(change.verb), " ",
                              crdt::AsReadable(change).value));
    if (parcel < kParcels / 2 || !may_expire || below_(6) > 0) return {change};
    crdt::Operation expire;
    expire.object = change.object;
    expire.verb = crdt::Verb::kExpireIn;
    expire.amount = 100 + below_(3000);
    return {change, expire};
  }

  replica::RequestOptions DrawOptions() {
    const bool is_safe = below_(2) == 0;
    replica::RequestOptions options;
    options.write = is_safe ? replica::Level::Quorum() : replica::Level::One();
    options.quorums =
        is_safe ? replica::Quorums::kStrict : replica::Quorums::kSloppy;
    options.read =
        below_(2) == 0 ? replica::Level::One() : replica::Level::Quorum();
    return options;
  }

  void WriteValid(size_t node, size_t parcel) {
    const replica::WriteRequest write{
        BatchOf(parcel, model::WriteOfValidParcel(below_))};
    world_.Begin(node, {{}, DrawOptions(), write}, [this](const auto& reply) {
      if (absl::IsInvalidArgument(reply.body.status()))
        world_.Violate(reply.body.status().ToString());
    });
  }

  void SendAsUser(size_t node, replica::WriteRequest write) {
    write.author = replica::UserAuthor(1);
    write.subject = model::kParcelUser;
    world_.Begin(node, {{}, DrawOptions(), std::move(write)},
                 [](const auto& /*reply*/) {});
  }

  // The edit goes to any node, some time after the read.
  void ReadThenEdit(size_t node, size_t parcel) {
    const auto edit_later = [=, this](replica::ClientReply reply) {
      if (!reply.body.ok()) return;
      const auto token =
          *std::get<replica::ReadReply>(*reply.body).result.token;
      world_.After(world_.Between(0, below_(4) == 0 ? 1000 : 5), [=, this] {
        const size_t to = below_(world_.size());
        if (world_.runs(to)) Edit(to, parcel, token);
      });
    };
    world_.Begin(node, {{}, DrawOptions(), ReadOf(parcel)}, edit_later);
  }

  void Edit(size_t node, size_t parcel, const crdt::ObservedToken& token) {
    const crdt::Leaf& seen = *crdt::EntriesOf(token).value();
    crdt::Operation change =
        below_(3) == 0 ? Patch(/*as_user=*/true)
                       : model::DrawForgedWrite(token.object, seen, below_);
    if (below_(2) == 0) {
      if (change.verb == crdt::Verb::kPatch) change.observed = token;
      return SendAsUser(node, {BatchOf(parcel, change)});
    }
    crdt::SessionWriter writer(
        crdt::MakeActorId(crdt::ActorKind::kSession, world_.random().Next()));
    const auto prepared =
        writer.Prepare(BatchOf(parcel, change, /*may_expire=*/false),
                       {edges_[0].wall_ms(), 0}, {{token.object, seen}});
    if (!prepared.ok()) return;
    replica::WriteRequest write{prepared->operations, prepared->id};
    if (below_(2) == 0) write.offline.emplace();  // it poses as an edge
    SendAsUser(node, std::move(write));
  }

  void EditOnEdge(LinkedEdge& edge, size_t parcel) {
    const crdt::Operation change = below_(8) == 0
                                       ? model::WriteOfValidParcel(below_)
                                       : Patch(/*as_user=*/false);
    edge.Write(BatchOf(parcel, change)).IgnoreError();  // most are invalid
  }

  // A discard can leave later writes without what they build on.
  bool Settle(LinkedEdge& edge, bool may_discard) {
    edge.SetOnline(true);
    const auto is_empty = [&] {
      edge.BeginSync(absl::Seconds(10));
      if (may_discard) DOVETAIL_CHECK(edge.core().Discard(std::nullopt).ok());
      return edge.mirror().pending().counts().writes() == 0;
    };
    if (may_discard) world_.RunUntil(is_empty, absl::Minutes(5));
    return edge.Sync();
  }

  void CheckInTheEnd(size_t parcel) {
    replica::RequestOptions options;
    options.read = replica::Level::All();
    const auto reply = world_.Ask(0, {{}, options, ReadOf(parcel)}).body;
    if (!reply.ok()) return world_.Violate(reply.status().ToString());
    std::vector<crdt::ReadResult> reads = {
        std::get<replica::ReadReply>(*reply).result};
    for (LinkedEdge& edge : edges_) {
      reads.push_back(
          edge.mirror().Read(ReadOf(parcel).spec, edge.wall_ms()).value());
    }
    for (const crdt::ReadResult& read : reads) {
      const std::string fault = model::FaultOfParcel(
          read.view.present ? read.view.values.at(0) : "null");
      if (!fault.empty())
        world_.Violate(absl::StrCat(ObjectOf(parcel).key, ": ", fault));
    }
  }

  Driver& world_;
  const model::DrawBelow below_ = [this](size_t count) {
    return static_cast<uint32_t>(world_.random().Below(count));
  };
  uint64_t actors_ = uint64_t{6} << 32;  // beyond those of other edges
  std::deque<LinkedEdge> edges_;
  absl::Duration offline_until_[2];
  uint32_t positions_ = 0;
};

}  // namespace

void AddWorkloadSchema(replica::BucketDefaults& buckets) {
  auto schemas = std::make_shared<replica::BucketSchemas>();
  schemas->Add(ParcelSchema(), nullptr);
  buckets[kSchemasBucket].schemas = std::move(schemas);
}

std::unique_ptr<Workload> NewSchemaWorkload(Driver& world) {
  return std::make_unique<SchemaWorkload>(world);
}

}  // namespace dovetail::sim
