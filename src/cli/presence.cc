#include "src/cli/presence.h"

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "replica/retry_after.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {
namespace {

absl::StatusOr<bool> WasFound(const Result& read) {
  if (read.ok()) return std::get<replica::ReadReply>(*read).result.view.present;
  if (replica::IsOverLimit(read.status())) return true;  // too large to read
  return read.status();
}

}  // namespace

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
  const bool any_type = replica::IsRedisBucket(object.bucket);
  for (auto it = listed_.lower_bound({object.bucket, object.key, Type{}});
       it != listed_.end() && it->key == object.key; ++it) {
    if (!any_type && *it != object) continue;
    if (!found_.contains(*it)) DOVETAIL_RETURN_IF_ERROR(ReadFrom(it));
    if (found_.at(*it)) return true;
  }
  return false;
}

absl::Status PresenceCheck::ReadFrom(std::set<ObjectId>::const_iterator first) {
  constexpr size_t kReadsMax = 64;
  std::vector<Operation> reads;
  for (auto it = first; it != listed_.end() && reads.size() < kReadsMax; ++it) {
    replica::ReadRequest read;
    read.spec.object = *it;
    read.spec.limit = 1;
    reads.emplace_back(std::move(read));
  }
  std::vector<Result> results = client_.Execute(reads, call_);
  results.front() = Patiently(std::move(results.front()), [&] {
    return client_.Execute({reads.front()}, call_).front();
  });
  found_.clear();
  // If one of the others has failed, it is read again when it is asked about.
  for (const Result& result : results) {
    if (const auto found = WasFound(result); found.ok())
      found_[*first] = *found;
    ++first;
  }
  return WasFound(results.front()).status();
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
