#include "src/client/routing/movable_reads.h"

#include <variant>

namespace dovetail::internal {
namespace {

constexpr size_t kMajorityBucketsMax = 1024;

bool HasMajority(const Result& result, size_t replicas) {
  return std::visit(
      [&](const auto& reply) {
        return size_t{2} * reply.receipt.required > replicas &&
               reply.receipt.stand_ins.empty();
      },
      *result);
}

}  // namespace

void MovableReads::OnResult(const Pending& pending, const Result& result,
                            size_t replicas, absl::Duration now) {
  const auto* const read =
      std::get_if<replica::ReadRequest>(&pending.operation);
  if (read == nullptr) {
    if (result.ok() ? !HasMajority(result, replicas)
                    : net::MayHaveTakenEffect(result.status())) {
      paused_until_ = now + kPause;
    }
    return;
  }
  if (!result.ok() || pending.options.read != replica::Level{} ||
      pending.options.here || !read->only.empty()) {
    return;
  }
  const std::string& bucket = read->spec.object.bucket;
  if (!HasMajority(result, replicas)) {
    majority_buckets_.erase(bucket);
    return;
  }
  if (majority_buckets_.size() > kMajorityBucketsMax) majority_buckets_.clear();
  majority_buckets_.insert(bucket);
}

bool MovableReads::MayMove(const Pending& pending, absl::Duration now) const {
  const auto* const read =
      std::get_if<replica::ReadRequest>(&pending.operation);
  if (read == nullptr || now < paused_until_) return false;
  return pending.options.read == replica::Level::Quorum() ||
         (pending.options.read == replica::Level{} &&
          majority_buckets_.contains(read->spec.object.bucket));
}

}  // namespace dovetail::internal
