#include "tests/sim/workloads/ttls.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/session.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/store/keys.h"
#include "tests/sim/workloads/linked_edge.h"
#include "tests/sim/workloads/ttl_history.h"

namespace dovetail::sim {
namespace {

class TtlWorkload final : public Workload {
 public:
  explicit TtlWorkload(Driver& world)
      : world_(world),
        default_ttl_(300 + Below(2'000)),
        edges_{LinkedEdge(world, actors_), LinkedEdge(world, actors_)} {
    for (const std::string& bucket : {std::string(kTtlBucket), DefaultBucket()})
      DOVETAIL_CHECK(edges_[0].mirror().Subscribe({bucket, ""}).ok());
  }

  void SendOne(size_t node) override {
    SpreadDefaultTtl();
    if (Below(60) == 0) edges_[Below(2) == 0 ? 0 : 1].SetOnline(Below(2) == 0);
    if (Below(400) == 0) edges_[Below(2) == 0 ? 0 : 1].Restart();
    if (items_.empty() || Below(10) == 0) return Write(node, NewItem());
    // Mostly a recent one, but also one that has long expired.
    const int64_t age = Below(Below(4) == 0 ? 16 : 4);
    Item& item = items_[items_.size() - 1 - age % std::ssize(items_)];
    if (Below(4) == 0) return Read(node, item);
    if (item.values < kValuesMax) Write(node, item);
  }

  void Finish() override {
    SpreadDefaultTtl();
    for (LinkedEdge& edge : edges_) {
      if (!edge.Sync()) return world_.Violate("an upload is never accepted");
    }
    world_.RunFor(kAllDeleted);
    CheckNoTimeHasPassed();
    if (!world_.Requires(Guarantee::kTtls, ExcuseForLossWithEdges(world_)))
      return;
    DOVETAIL_MARK("expiry: a run checks the promises");
    for (const Item& item : items_) {
      const int64_t began = Now();
      const int64_t clock = LeastClock(item);
      replica::ClientReply reply;
      // The objects are small, but the simulator shortens some pages.
      do {
        reply = world_.Ask(0, ReadOf(item, replica::Level::All()));
      } while (reply.body.ok() && ResultOf(reply).more);
      if (!reply.body.ok())
        return world_.Violate(reply.body.status().ToString());
      Check(item, ResultOf(reply).view, began, clock, /*converged=*/true);
    }
  }

 private:
  using Type = crdt::Type;
  using Verb = crdt::Verb;

  static constexpr int kValuesMax = 12;
  static constexpr int64_t kLongTtl = 3'600'000;
  static constexpr absl::Duration kAllDeleted = absl::Seconds(40);

  struct Item {
    crdt::ObjectId object;
    // Most histories have few changes of the time, or none would be checked.
    int64_t changes_permille = 0;
    bool has_edges = false;
    bool is_overwritten = false;  // a string that is not incremented
    TtlHistory history = {};
    int values = 0;

    bool is_redis() const { return replica::IsRedisBucket(object.bucket); }
    bool holds_one_value() const {
      return object.type == Type::kRegister || object.type == Type::kJson ||
             is_overwritten;
    }
  };

  static std::string DefaultBucket() {
    return absl::StrCat(kTtlBucket, "-default");
  }
  static std::string DocumentOf(const std::string& element) {
    return absl::StrCat("{\"v\":", element, "}");
  }
  static const crdt::ReadResult& ResultOf(const replica::ClientReply& reply) {
    return std::get<replica::ReadReply>(*reply.body).result;
  }
  const PlanOptions& options() const { return world_.sim().options(); }
  int64_t Below(int64_t count) {
    return static_cast<int64_t>(
        world_.random().Below(static_cast<uint64_t>(count)));
  }
  int64_t Now() const { return static_cast<int64_t>(TrueWallMs(world_)); }
  replica::PartitionId PartitionOf(const Item& item) const {
    return replica::PartitionOf(item.object.bucket, item.object.key,
                                world_.partitions(), /*by_slot=*/true);
  }

  // A node that has only heard delayed messages takes its peers for slow.
  int64_t LeastClock(const Item& item) {
    int64_t least = Now() - options().offset_ms;
    for (size_t node = 0; node < world_.size(); ++node) {
      if (!world_.runs(node)) continue;
      const replica::Now now{
          world_.now(), world_.node(node).clock.WallMs(world_.sim().now_us())};
      const uint64_t its =
          world_.shard(node, PartitionOf(item)).MedianClockMs(now);
      least = std::min(least, static_cast<int64_t>(its));
    }
    return least - 1;
  }

  // The bucket gets its default when it already has objects.
  bool HasDefaultTtl() const {
    return world_.sim().now_us() >= options().duration_us / 4;
  }
  void SpreadDefaultTtl() {
    if (!HasDefaultTtl()) return;
    replica::BucketDefaults buckets;
    buckets[DefaultBucket()].ttl_ms = static_cast<uint64_t>(default_ttl_);
    for (size_t node = 0; node < world_.size(); ++node) {
      if (!world_.runs(node)) continue;
      for (Lane& lane : world_.node(node).process->lanes)
        world_.sim().UpdateBuckets(lane, buckets);
    }
    edges_[0].mirror().cluster().default_ttls[DefaultBucket()] =
        static_cast<uint64_t>(default_ttl_);
  }

  Item& NewItem() {
    constexpr Type kTypes[] = {Type::kSet, Type::kString,   Type::kCounter,
                               Type::kMap, Type::kRegister, Type::kJson};
    Item item;
    const bool is_redis = Below(6) == 0;
    item.object.bucket = is_redis        ? replica::RedisBucket(0)
                         : Below(3) == 0 ? DefaultBucket()
                                         : kTtlBucket;
    item.object.key = absl::StrCat("ttl", items_.size());
    item.object.type = kTypes[Below(is_redis ? 2 : std::ssize(kTypes))];
    item.changes_permille = 50 + Below(400);
    item.has_edges = !is_redis && Below(3) == 0;
    item.is_overwritten = options().ttl_overwrites != 0 &&
                          item.object.type == Type::kString && Below(2) == 0;
    if (item.object.bucket == DefaultBucket()) {
      // Else it would not be known whether an overwrite clears or restarts.
      item.is_overwritten &= HasDefaultTtl();
    }
    return items_.emplace_back(std::move(item));
  }

  TtlRequest& Draw(Item& item) {
    TtlRequest request;
    const bool is_first = item.values == 0;
    const bool changes_time =
        Below(1000) < (is_first ? 600 : item.changes_permille);
    if (is_first || !changes_time || Below(4) == 0)
      request.value = item.values++;
    if (changes_time) {
      const int64_t kind = Below(is_first ? 40 : 6);
      request.expires = kind == 0   ? kNoEnd
                        : kind == 1 ? Now() + kLongTtl
                                    : Now() + 200 + Below(2'000);
    } else if (item.object.bucket == DefaultBucket()) {
      request.default_ttl = default_ttl_;
      request.restarts_default = item.is_overwritten;
    } else if (item.is_overwritten) {
      request.expires = kNoEnd;
    }
    request.clears_ttl = item.is_overwritten && request.value &&
                         request.expires == kNoEnd &&
                         item.object.bucket != DefaultBucket();
    request.began = Now();
    request.earliest_clock = LeastClock(item);
    return item.history.Add(request);
  }

  static std::vector<crdt::Operation> OperationsOf(const Item& item,
                                                   const TtlRequest& request) {
    std::vector<crdt::Operation> operations;
    if (request.value) {
      crdt::Operation& one = operations.emplace_back();
      const std::string name = absl::StrCat(*request.value);
      const Type type = item.object.type;
      one.object = item.object;
      if (type == Type::kSet) {
        one.elements = {name};
      } else if (type == Type::kCounter ||
                 (type == Type::kString && !item.is_overwritten)) {
        one.amount = int64_t{1} << *request.value;
      } else {
        one.verb = Verb::kWrite;
        one.value = type == Type::kJson ? DocumentOf(name) : name;
        if (type == Type::kMap) one.fields = {{name, Type::kRegister}};
      }
    }
    if (request.expires && !request.clears_ttl) {
      crdt::Operation& one = operations.emplace_back();
      one.object = item.object;
      one.verb = request.expires == kNoEnd ? Verb::kPersist : Verb::kExpireAt;
      if (one.verb == Verb::kExpireAt) one.amount = *request.expires;
    }
    return operations;
  }

  void Write(size_t node, Item& item) {
    TtlRequest& request = Draw(item);
    if (item.is_redis()) return SendCommands(node, item, request);
    if (item.has_edges && Below(3) == 0) return WriteOffline(item, request);
    replica::ClientRequest sent;
    const int64_t level = Below(8);
    request.strict = level < 5 || options().strict != 0;
    sent.options.read = replica::Level::Quorum();
    sent.options.write = level == 0   ? replica::Level::All()
                         : level == 7 ? replica::Level::One()
                                      : replica::Level::Quorum();
    if (request.strict) sent.options.quorums = replica::Quorums::kStrict;
    sent.body = replica::WriteRequest{OperationsOf(item, request)};
    if (Below(4) != 0) return Send(node, item, request, std::move(sent));
    if (!request.expires && !item.holds_one_value())
      return SendOnce(node, item, request, std::move(sent));
    // A session replaces only what it has read.
    replica::ClientRequest read = ReadOf(item, replica::Level::Quorum());
    std::get<replica::ReadRequest>(read.body).spec.want_token = true;
    world_.Begin(
        node, std::move(read),
        [this, node, &item, &request, sent](const auto& reply) mutable {
          request.refused = !reply.body.ok() || !world_.runs(node);
          if (request.refused) return;
          for (crdt::Operation& one :
               std::get<replica::WriteRequest>(sent.body).operations) {
            if (crdt::NeedsToken(one) && one.fields.empty())
              one.observed = ResultOf(reply).token;
          }
          SendOnce(node, item, request, std::move(sent));
        });
  }

  void SendOnce(size_t node, const Item& item, TtlRequest& request,
                replica::ClientRequest sent) {
    auto& write = std::get<replica::WriteRequest>(sent.body);
    crdt::SessionWriter writer(
        crdt::MakeActorId(crdt::ActorKind::kSession, world_.random().Next()));
    auto prepared =
        writer.Prepare(write.operations, {TrueWallMs(world_), 0}).value();
    write = {std::move(prepared.operations), prepared.id};
    Send(node, item, request, std::move(sent));
  }

  void Send(size_t node, const Item& item, TtlRequest& request,
            replica::ClientRequest sent) {
    const replica::Level level = sent.options.write;
    world_.Begin(
        node, std::move(sent),
        [this, &item, &request, level](const replica::ClientReply& reply) {
          if (!reply.body.ok()) {
            request.refused =
                !replica::MayHaveTakenEffect(reply.body.status()) &&
                !absl::IsDeadlineExceeded(reply.body.status());
            return;
          }
          const auto& written = std::get<replica::WriteReply>(*reply.body);
          request.changed_time =
              request.clears_ttl ||
              (request.expires &&
               !written.not_observed.at(request.value ? 1 : 0));
          const bool counts = request.strict && written.deltas > 0;
          OnAcknowledged(item, request,
                         counts && level != replica::Level::One());
          if (counts && level == replica::Level::All() &&
              !world_.sim().ring_changed())
            request.at_all = Now();
        });
  }

  void OnAcknowledged(const Item& item, TtlRequest& request, bool by_majority) {
    request.ended = request.acknowledged = Now();
    if (by_majority) request.at_majority = Now();
    request.earliest_clock = std::min(
        request.earliest_clock, LeastClock(item) - (Now() - request.began));
    if (!HasDefaultTtl()) request.default_ttl.reset();
  }

  void SendCommands(size_t node, const Item& item, TtlRequest& request) {
    const std::string& key = item.object.key;
    replica::CommandBatch batch;
    batch.transaction = true;
    if (request.value && item.object.type == Type::kSet) {
      batch.commands.push_back({"sadd", key, absl::StrCat(*request.value)});
    } else if (request.value && item.is_overwritten) {
      batch.commands.push_back({"set", key, absl::StrCat(*request.value)});
    } else if (request.value) {
      batch.commands.push_back(
          {"incrby", key, absl::StrCat(1 << *request.value)});
    }
    if (request.expires == kNoEnd) {
      if (!request.clears_ttl) batch.commands.push_back({"persist", key});
    } else if (request.expires) {
      batch.commands.push_back(
          {"pexpireat", key, absl::StrCat(*request.expires)});
    }
    request.strict = world_.sim().has_strict_redis();
    const size_t count = batch.commands.size();
    world_.Send(
        node, std::move(batch),
        [this, &item, &request, count](const auto& answers) {
          if (!answers || answers->size() < count || !answers->back().ok())
            return;
          request.changed_time =
              request.clears_ttl ||
              (request.expires && *answers->back() == ":1\r\n");
          OnAcknowledged(item, request, request.strict);
        });
  }

  void WriteOffline(const Item& item, TtlRequest& request) {
    request.offline = true;
    request.ended = request.began;
    request.refused =
        !edges_[Below(2) == 0 ? 0 : 1].Write(OperationsOf(item, request)).ok();
  }

  static replica::ClientRequest ReadOf(const Item& item, replica::Level level) {
    replica::ReadRequest read;
    read.spec.object = item.object;
    return {{}, {level, {}, replica::Quorums::kStrict}, std::move(read)};
  }

  void Read(size_t node, const Item& item) {
    world_.Begin(node, ReadOf(item, replica::Level::Quorum()),
                 [this, &item, began = Now(),
                  clock = LeastClock(item)](const replica::ClientReply& reply) {
                   if (!reply.body.ok() || ResultOf(reply).more ||
                       !ExcuseForLossWithEdges(world_).empty() ||
                       !SetupOf().majorities_meet ||
                       world_.sim().history().WasRestoringSince(
                           (began - kEpochMs) * 1000))
                     return;
                   Check(item, ResultOf(reply).view, began,
                         std::min(clock, LeastClock(item) - (Now() - began)),
                         /*converged=*/false);
                 });
  }

  TtlHistory::Setup SetupOf() const {
    const History& history = world_.sim().history();
    const bool safe_rings = options().votes != 0 &&
                            history.unsafe_rings() == 0 &&
                            !history.has_unvoted_change();
    TtlHistory::Setup setup{options().offset_ms + 1,
                            !world_.sim().ring_changed() || safe_rings};
    if (options().ttls == kTtlsWithoutFaults) setup.replicated_within = 50;
    setup.links_keep_order = options().tcp_links != 0;
    if (options().restores == kRestoreIntoNewCluster)
      setup.replaced_at = kEpochMs + options().backup_at_us / 1000;
    return setup;
  }

  static bool Shows(const Item& item, const crdt::View& view, int value) {
    const std::string name = absl::StrCat(value);
    if (!view.present) return false;
    if (view.type == Type::kCounter) return (view.number >> value & 1) != 0;
    if (view.type == Type::kString && !item.is_overwritten)
      return (std::stoll(view.values.at(0)) >> value & 1) != 0;
    if (view.type == Type::kJson) return view.values.at(0) == DocumentOf(name);
    return std::ranges::count(view.values, name) > 0 ||
           std::ranges::any_of(view.fields, [&](const auto& field) {
             return field.first.name == name;
           });
  }

  void Check(const Item& item, const crdt::View& view, int64_t began,
             int64_t clock, bool converged) {
    const TtlHistory::Setup setup = SetupOf();
    for (const TtlRequest& write : item.history.requests()) {
      if (!write.value || write.refused) continue;
      const bool shown = Shows(item, view, *write.value);
      const bool is_due = converged
                              ? write.offline || write.acknowledged != kNoEnd
                              : write.at_majority < began;
      const bool is_lost = is_due &&
                           (item.holds_one_value() ? !view.present : !shown) &&
                           !item.history.MayBeGone(write, began, Now(), setup);
      if (!is_lost &&
          !(shown && item.history.MustBeGone(write, began, clock, setup)))
        continue;
      return world_.Violate(absl::StrCat(
          crdt::ToString(item.object), " shows ", crdt::ToString(view), " at ",
          Now() - kEpochMs, ", but value ", *write.value,
          is_lost ? " has not expired" : " has expired",
          item.history.ToString(kEpochMs)));
    }
  }

  void CheckNoTimeHasPassed() {
    const int64_t overdue = Now() - absl::ToInt64Milliseconds(kAllDeleted) / 4;
    for (size_t node = 0; node < world_.size(); ++node) {
      for (const auto& [key, value] :
           world_.disk(node).keys(replica::Family::kMeta)) {
        const auto entry = replica::ParseExpiryKey(key);
        if (!entry.ok() || std::cmp_greater(entry->at_ms, overdue) ||
            !entry->object.key.starts_with("ttl") ||
            key != replica::ExpiryKey(PartitionOf({entry->object}),
                                      entry->at_ms, entry->object) ||
            !world_.sim().placement().Owns(replica::NodeId{node},
                                           PartitionOf({entry->object})))
          continue;
        return world_.Violate(
            absl::StrCat("node ", node, " still has the time ",
                         static_cast<int64_t>(entry->at_ms) - kEpochMs, " of ",
                         crdt::ToString(entry->object),
                         items_.at(std::stoul(entry->object.key.substr(3)))
                             .history.ToString(kEpochMs)));
      }
    }
  }

  Driver& world_;
  const int64_t default_ttl_;
  uint64_t actors_ = uint64_t{5} << 32;  // beyond those of other edges
  std::array<LinkedEdge, 2> edges_;      // the first has subscriptions
  std::deque<Item> items_;
};

}  // namespace

std::unique_ptr<Workload> NewTtlWorkload(Driver& world) {
  return std::make_unique<TtlWorkload>(world);
}

}  // namespace dovetail::sim
