#include "net/admin/bucket_meter.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "replica/store/bucket_size.h"
#include "replica/store/keys.h"

namespace dovetail::net {
namespace {

constexpr int kPausePerMeasurement = 20;
constexpr absl::Duration kSizeKeptFor = absl::Minutes(10);
constexpr size_t kMeasuredBucketsMax = 20'000;

uint64_t QuotaKey(const std::string& bucket) {
  return replica::HashBytes(bucket).low;
}

}  // namespace

absl::Status BucketMeter::Load() {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> stored,
      storage_.Get(replica::Family::kMeta, replica::kOverQuotaKey));
  if (!stored) return absl::OkStatus();
  crdt::Reader in(*stored);
  in.ExpectVersion();
  for (size_t left = in.Count(2); left > 0 && in.ok(); --left) {
    const uint64_t key = in.Fixed64();
    remembered_[key] = in.Varint();
  }
  absl::Status whole = in.Finish();
  if (!whole.ok()) remembered_.clear();
  return whole;
}

void BucketMeter::Remember(std::map<uint64_t, uint64_t> excess) {
  remembered_ = std::move(excess);
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(remembered_.size());
  for (const auto& [key, bytes] : remembered_) {
    out.Fixed64(key);
    out.Varint(bytes);
  }
  writer_.Run([this, weak = weak_from_this(), value = std::move(value)] {
    replica::WriteBatch batch;
    batch.set_space_use(replica::SpaceUse::kRemoval);
    batch.Put(replica::Family::kMeta, replica::kOverQuotaKey, value);
    const absl::Status saved =
        storage_.Commit(batch, replica::CommitMode::kWritten);
    if (saved.ok()) return;
    loop_.Post([weak, saved] {
      if (const auto self = weak.lock())
        self->log_(
            absl::StrCat("cannot record which buckets exceed their quotas: ",
                         saved.message()));
    });
  });
}

void BucketMeter::SetBuckets(
    std::shared_ptr<const replica::BucketDefaults> buckets) {
  buckets_ = std::move(buckets);
  quotas_.clear();
  for (const auto& [bucket, properties] : *buckets_) {
    if (properties.quota_bytes > 0) quotas_[bucket] = properties.quota_bytes;
  }
  UpdateOverQuota();
  TellShards();
}

void BucketMeter::Tick(ClusterDriver& cluster,
                       const replica::CopyStates& copies, uint64_t commits,
                       SafetyReport& report) {
  const absl::Duration now = SteadyNow();
  std::vector<bool> held(copies.size());
  const replica::Ring& ring = cluster.cluster().ring();
  const replica::NodeId self = cluster.cluster().membership().self().info.id;
  // A previous owner gets no new writes, but may have the only replica.
  for (size_t p = 0; p < copies.size(); ++p)
    held[p] = copies[p] != replica::CopyState::kNone &&
              (ring.replicas() == 1 ||
               ring.Owns(self, static_cast<replica::PartitionId>(p)));
  if (partitions_ != held || commits_ != commits) ++version_;
  partitions_ = std::move(held);
  by_slot_ = cluster.cluster().config().redis;
  commits_ = commits;
  const absl::Duration kept_for = entries_.size() < kMeasuredBucketsMax / 2
                                      ? kSizeKeptFor
                                      : absl::Seconds(1);
  std::erase_if(entries_, [&](const auto& it) {
    return !it.second.measuring && !quotas_.contains(it.first) &&
           now > it.second.measured_at + kept_for;
  });
  const bool is_due = measuring_ == 0 && now >= next_round_;
  report.bucket_sizes.clear();
  for (const auto& [bucket, quota] : quotas_) {
    const Entry& entry = entries_[bucket];
    if (entry.size) report.bucket_sizes[QuotaKey(bucket)] = *entry.size;
    if (is_due && (!entry.size || entry.version != version_)) Measure(bucket);
  }
  SumOverNodes(cluster, report);
  if (UpdateOverQuota()) TellShards();
  report.buckets_over_quota = static_cast<uint32_t>(over_quota_.size());
}

absl::StatusOr<MeasuredBucket> BucketMeter::SizeOf(const std::string& bucket,
                                                   absl::Duration age_max) {
  if (entries_.size() >= kMeasuredBucketsMax && !entries_.contains(bucket))
    return absl::ResourceExhaustedError(
        "too many buckets are being measured; try again later");
  const Entry& entry = entries_[bucket];
  const bool fresh = SteadyNow() - entry.measured_at <= age_max;
  if (fresh) DOVETAIL_RETURN_IF_ERROR(entry.error);
  if (!fresh) Measure(bucket);
  return MeasuredBucket{entry.size, fresh};
}

void BucketMeter::Measure(const std::string& bucket) {
  Entry& entry = entries_[bucket];
  if (partitions_.empty() || std::exchange(entry.measuring, true)) return;
  entry.version = version_;
  ++measuring_;
  reader_.Run([this, weak = weak_from_this(),
               request =
                   replica::BucketSizeRequest{bucket, partitions_, by_slot_}] {
    const absl::Duration began = SteadyNow();
    const auto size =
        MeasureBucket(storage_, request, [this] { return stopping_.load(); });
    loop_.Post([weak, name = request.bucket, size, took = SteadyNow() - began] {
      if (const auto self = weak.lock()) self->OnMeasured(name, size, took);
    });
  });
}

void BucketMeter::OnMeasured(const std::string& bucket,
                             const absl::StatusOr<replica::BucketSize>& size,
                             absl::Duration took) {
  const absl::Duration now = SteadyNow();
  Entry& entry = entries_.at(bucket);
  entry.measuring = false;
  --measuring_;
  if (size.ok()) {
    entry.size = *size;
  } else if (entry.error.ok()) {
    log_(absl::StrCat("cannot measure bucket ", crdt::Word(bucket), ": ",
                      size.status().message()));
  }
  entry.error = size.status();
  entry.measured_at = now;
  if (quotas_.contains(bucket))
    next_round_ = std::max(next_round_, now) + kPausePerMeasurement * took;
}

void BucketMeter::SumOverNodes(ClusterDriver& cluster,
                               const SafetyReport& own) {
  sums_ = own.bucket_sizes;
  if (quotas_.empty()) return;
  for (const auto& [id, member] : cluster.cluster().membership().members()) {
    const std::optional<HealthReport> health = cluster.links().health(id);
    if (!cluster.cluster().IsReachable(id) || !health || !health->safety)
      continue;
    for (const auto& [key, size] : health->safety->bucket_sizes)
      sums_[key].Add(size);
  }
}

bool BucketMeter::UpdateOverQuota() {
  std::set<std::string> over;
  std::map<uint64_t, uint64_t> excess;
  for (const auto& [bucket, quota] : quotas_) {
    const uint64_t key = QuotaKey(bucket);
    const auto earlier = remembered_.find(key);
    const uint64_t bytes =
        sums_[key].partitions == 0 && earlier != remembered_.end()
            ? earlier->second
            : sums_[key]
                  .ScaledTo(static_cast<uint32_t>(partitions_.size()))
                  .bytes;
    if (bytes > quota) {
      over.insert(bucket);
      // Not every change of its size is worth a write.
      excess[key] = earlier != remembered_.end() && earlier->second > quota
                        ? earlier->second
                        : bytes;
    }
    if ((bytes > quota) == over_quota_.contains(bucket)) continue;
    log_(absl::StrCat("bucket ", crdt::Word(bucket), " has about ", bytes,
                      " bytes and a quota of ", quota,
                      bytes > quota ? "; it accepts only removals"
                                    : "; it accepts writes again"));
  }
  if (excess != remembered_) Remember(std::move(excess));
  return std::exchange(over_quota_, over) != over;
}

void BucketMeter::TellShards() {
  auto marked = std::make_shared<replica::BucketDefaults>(*buckets_);
  for (const std::string& bucket : over_quota_)
    marked->at(bucket).over_quota = true;
  host_.Post(replica::ShardControl::NewBuckets{std::move(marked)});
}

}  // namespace dovetail::net
