#include "src/cli/presence.h"

#include <cstdint>

#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {

CallOptions WithStrictQuorum(CallOptions call) {
  if (call.read == Level{}) call.read = Level::Quorum();
  if (call.quorums == Quorums::kDefault) call.quorums = Quorums::kStrict;
  return call;
}

absl::StatusOr<bool> PresenceCheck::IsPresent(const ObjectId& object) {
  const bool same_bucket = last_asked_ && last_asked_->bucket == object.bucket;
  if (!same_bucket) resume_after_.reset();
  if (same_bucket && last_asked_->key != object.key)
    resume_after_ = last_asked_;
  last_asked_ = object;
  if (!same_bucket || net::SteadyNow() - listed_at_ > absl::Seconds(1)) {
    listed_.clear();
    more_ = true;
  }
  DOVETAIL_RETURN_IF_ERROR(ListUpTo(object));
  if (!replica::IsRedisBucket(object.bucket)) return listed_.contains(object);
  const auto first = listed_.lower_bound({object.bucket, object.key, Type{}});
  return first != listed_.end() && first->key == object.key;
}

absl::Status PresenceCheck::ListUpTo(const ObjectId& object) {
  constexpr uint32_t kPageObjects = 1000;
  while (more_ && (listed_.empty() || listed_.rbegin()->key <= object.key)) {
    const std::optional<ObjectId> after =
        listed_.empty() ? resume_after_ : *listed_.rbegin();
    const auto list = [&] {
      return client_.List(object.bucket, prefix_, after, kPageObjects, call_);
    };
    DOVETAIL_ASSIGN_OR_RETURN(const Listing page, Patiently(list(), list));
    if (page.more && page.objects.empty())
      return absl::UnavailableError("the listing makes no progress");
    std::erase_if(listed_,
                  [&](const ObjectId& it) { return it.key < object.key; });
    listed_.insert(page.objects.begin(), page.objects.end());
    more_ = page.more;
    listed_at_ = net::SteadyNow();
  }
  return absl::OkStatus();
}

}  // namespace dovetail::cli
