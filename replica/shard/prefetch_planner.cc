#include "replica/shard/prefetch_planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/types/order.h"
#include "replica/commands/command_message.h"
#include "replica/repair/range_source.h"
#include "replica/requests/digest_read.h"
#include "replica/shard/dry_run.h"

namespace dovetail::replica {
namespace {

// The row cache over the block cache. Reading much counts as a miss, so that a
// large request is not done twice on the shard's thread.
class CacheProbe final : public ForwardingStorage {
 public:
  static constexpr size_t kBytesMax = 256 << 10;

  CacheProbe(RowStore& rows, Storage& cached)
      : ForwardingStorage(cached), rows_(rows) {}

  absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) override {
    if (missed_) return Miss();
    const RowStore& store = family == Family::kRows ? rows_ : rows_.derived();
    absl::StatusOr<std::optional<std::string>> row =
        std::optional<std::string>();
    if (const std::string* const hot = store.Cached(key)) {
      row = std::optional(*hot);
    } else if (!store.IsCachedAbsent(key)) {
      row = inner().Get(family, key);
    }
    if (!row.ok() || !Count(*row ? (*row)->size() : 0)) return Miss();
    return row;
  }
  absl::Status Scan(Family family, absl::string_view begin,
                    absl::string_view end, ScanVisitor visit) override {
    const auto counted = [&](absl::string_view key, absl::string_view value) {
      return Count(value.size()) && visit(key, value);
    };
    const bool ok = !missed_ && inner().Scan(family, begin, end, counted).ok();
    return ok && !missed_ ? absl::OkStatus() : Miss();
  }
  bool missed() const { return missed_; }

 private:
  static constexpr size_t kRowBytes = 1 << 10;

  bool Count(size_t bytes) {
    bytes_ += kRowBytes + bytes;
    missed_ |= bytes_ > kBytesMax;
    return !missed_;
  }
  absl::Status Miss() {
    missed_ = true;
    return absl::UnavailableError("");
  }

  RowStore& rows_;
  size_t bytes_ = 0;
  bool missed_ = false;
};

// An order tree and its rows must be read at one moment.
template <class Changes>
ReadMode ModeFor(const Changes& changes) {
  const auto is_ordered = [](const auto& one) {
    return crdt::IsOrdered(one.object.type);
  };
  return std::ranges::any_of(changes, is_ordered) ? ReadMode::kSnapshot
                                                  : ReadMode::kNormal;
}

std::vector<crdt::DeltaLeaf> LeavesIn(const RangeAnswer& answer) {
  std::vector<crdt::DeltaLeaf> leaves;
  for (const RangePart& part : answer.parts) {
    for (const RangeRow& row : part.rows)
      leaves.push_back({row.object, row.path, {}, {}});
  }
  return leaves;
}

}  // namespace

// The shard meets the errors of a dry run again, and reports them.
template <class Work>
Prefetch PrefetchPlanner::Probe(PartitionId partition, const Work& work,
                                ReadMode mode) {
  DryRun::Setup setup{core_.options, partition, core_.placement.partitions(),
                      core_.time.wall_ms, CacheProbe::kBytesMax};
  if (core_.Owns(partition))
    setup.uncached_pieces = core_.Get(partition).rows().pieces().uncached();
  CacheProbe probe(core_.rows, *cached_);
  DryRun dry_run(setup, probe);
  const absl::Status probed = dry_run.Run(work);
  core_.rows.CopyAbsences(dry_run.rows());
  if (!probe.missed() && !absl::IsResourceExhausted(probed)) return nullptr;
  setup.work_bytes_max = kCommandBatchBytesMax;
  return [setup, work, mode](Storage& storage) {
    DryRun(setup, *storage.View(mode)).Run(work).IgnoreError();
  };
}

bool PrefetchPlanner::Holds(PartitionId partition) const {
  return core_.Owns(partition) && !core_.Get(partition).empty() &&
         core_.Get(partition).state().May(Use::kHold);
}

Prefetch PrefetchPlanner::Plan(const ClientRequest& request) {
  return std::visit([this](const auto& body) { return PlanBody(body); },
                    request.body);
}

Prefetch PrefetchPlanner::Plan(const CommandRequest& request) {
  if (!Holds(request.partition)) return nullptr;
  // Others forward it to the leaseholder, which is normally the first that is
  // up.
  for (const NodeId owner : core_.placement.Owners(request.partition)) {
    if (owner == core_.identity.self)
      return PlanCommands(request.partition, request.batch);
    if (core_.peers.IsUp(owner)) break;
  }
  return nullptr;
}

// The journal names recent changes, whose rows are mostly cached.
Prefetch PrefetchPlanner::Plan(const FollowAsk& ask) {
  if (!ask.compare || !Holds(ask.lead)) return nullptr;
  return Probe(ask.lead, ask, ReadMode::kNormal);
}

Prefetch PrefetchPlanner::Plan(const Message& message) {
  const auto& body = message.body;
  const PartitionId id = message.partition;
  if (const auto* list = std::get_if<ListQuery>(&body))
    return PlanBody(list->request);
  if (!Holds(id)) return nullptr;
  if (const auto* read = std::get_if<ReadQuery>(&body))
    return AgreesByDigest(core_, id, *read) ? nullptr : PlanRead(read->spec);
  if (const auto* write = std::get_if<Replicate>(&body))
    return PlanDeltas(id, {&write->delta, 1});
  if (const auto* sync = std::get_if<SyncDeltas>(&body))
    return PlanDeltas(id, sync->deltas);
  if (const auto* query = std::get_if<RangeQuery>(&body))
    return PlanRanges(id, *query);
  if (const auto* answer = std::get_if<RangeAnswer>(&body))
    return PlanLeaves(id, LeavesIn(*answer));
  if (const auto* follow = std::get_if<FollowQuery>(&body)) {
    const absl::StatusOr<FollowAsk> ask = FollowAsk::Decode(follow->ask);
    return ask.ok() ? Plan(*ask) : nullptr;
  }
  if (const auto* forward = std::get_if<Forward>(&body)) {
    return std::visit([this](const auto& one) { return PlanBody(one); },
                      forward->body);
  }
  const auto* const command = std::get_if<CommandMessage>(&body);
  if (command == nullptr || IsAnswer(*command)) return nullptr;
  const absl::StatusOr<CommandWord> word = Decode(*command);
  const auto* passed =
      word.ok() ? std::get_if<PassedCommands>(&*word) : nullptr;
  return passed == nullptr ? nullptr : PlanCommands(id, passed->batch);
}

Prefetch PrefetchPlanner::PlanRead(const crdt::ReadSpec& read) {
  const PartitionId id = core_.PartitionOf(read.object.bucket, read.object.key);
  if (!Holds(id) || IsWholeInCache(core_.rows, core_.KeyOf(id, read.object)))
    return nullptr;
  return Probe(id, read, ReadMode::kNormal);
}

Prefetch PrefetchPlanner::PlanBody(const WriteRequest& write) {
  const std::vector<crdt::Operation>& all = write.operations;
  if (all.empty() || all.size() > crdt::kOperationsPerBatchMax) return nullptr;
  const PartitionId id =
      core_.PartitionOf(all[0].object.bucket, all[0].object.key);
  return Holds(id) ? Probe(id, all, ModeFor(all)) : nullptr;
}

Prefetch PrefetchPlanner::PlanBody(const ListRequest& list) {
  ListRequest exact = list;
  if (!core_.ChooseIndexFor(exact).ok()) return nullptr;
  return Probe(PartitionId{0}, exact, ReadMode::kNormal);
}

Prefetch PrefetchPlanner::PlanCommands(PartitionId partition,
                                       const CommandBatch& batch) {
  if (core_.options.commands == nullptr || !IsRedisBucket(batch.bucket))
    return nullptr;
  return Probe(partition, batch, ReadMode::kSnapshot);
}

Prefetch PrefetchPlanner::PlanDeltas(PartitionId partition,
                                     absl::Span<const std::string> deltas) {
  const Coverage applied = core_.Get(partition).applied();
  std::vector<crdt::DeltaLeaf> leaves;
  for (const std::string& encoded : deltas) {
    absl::StatusOr<crdt::Delta> delta = crdt::Delta::Decode(encoded);
    if (!delta.ok() || applied.Covers(delta->events)) continue;
    std::ranges::move(delta->leaves, std::back_inserter(leaves));
  }
  return PlanLeaves(partition, leaves);
}

Prefetch PrefetchPlanner::PlanLeaves(
    PartitionId partition, const std::vector<crdt::DeltaLeaf>& leaves) {
  return Probe(partition, leaves, ModeFor(leaves));
}

// These rows bypass the block cache, so this warms the page cache.
Prefetch PrefetchPlanner::PlanRanges(PartitionId partition,
                                     const RangeQuery& query) {
  constexpr absl::Duration kRemembered = absl::Seconds(10);
  if (core_.steady - scanned_since_ > kRemembered) {
    scanned_ = {};
    scanned_since_ = core_.steady;
  }
  std::vector<KeyRange> ranges;
  uint64_t rows = RangeSource::kRowsPerAnswer;
  for (size_t i = 0; i < query.asks.size() && rows > 0; ++i) {
    const auto* const ask = std::get_if<AskRows>(&query.asks[i]);
    if (ask == nullptr) continue;
    const auto front = core_.Get(partition).rows().FrontOf(
        ask->range, rows, /*whole_leaves=*/false);
    if (!front.ok() || !BeforeEnd(front->begin, front->end)) break;
    for (KeyRange& range : scanned_.Missing(*front))
      ranges.push_back(std::move(range));
    scanned_.Insert(*front);
  }
  if (ranges.empty()) return nullptr;
  return ReadAhead{Family::kRows, std::move(ranges)};
}

}  // namespace dovetail::replica
