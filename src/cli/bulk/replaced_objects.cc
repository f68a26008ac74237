#include "src/cli/bulk/replaced_objects.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "replica/requests/bucket_defaults.h"
#include "replica/retry_after.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {

absl::Status ReplacedObjects::LoadProperties(const std::string& bucket) {
  DOVETAIL_ASSIGN_OR_RETURN(const BucketPage page,
                            client_.Buckets(net::DescribeBucket{bucket}));
  properties_[bucket] = replica::PropertiesOf(
      page.buckets.empty() ? BucketSettings() : page.buckets.front().settings);
  return absl::OkStatus();
}

absl::Status ReplacedObjects::CheckFits(
    const replica::WriteRequest& write) const {
  for (const crdt::Operation& one : write.operations)
    DOVETAIL_RETURN_IF_ERROR(replica::CheckValueSize(properties_, one));
  return absl::OkStatus();
}

// Only a write learns of the quota. This one has a condition that never holds.
absl::Status ReplacedObjects::CheckQuota(const ObjectId& object) {
  if (properties_[object.bucket].quota_bytes == 0) return absl::OkStatus();
  crdt::Operation never;
  never.object = {object.bucket, object.key, Type::kCounter};
  never.verb = crdt::Verb::kRequireAtLeast;
  never.amount = 1;
  crdt::Operation absent = never;
  absent.verb = crdt::Verb::kRequireAbsent;
  absent.amount = 0;
  crdt::Operation write = never;
  write.verb = crdt::Verb::kAdd;
  const Operation probe = replica::WriteRequest{{absent, never, write}};
  const auto ask = [&] { return client_.Execute({probe}, call_).front(); };
  absl::Status answer = Patiently(ask(), ask).status();
  return replica::IsOverLimit(answer) ? answer : absl::OkStatus();
}

absl::StatusOr<std::vector<Result>> ReplacedObjects::Run(
    const std::vector<Operation>& operations) {
  std::vector<Result> results = client_.Execute(operations, call_);
  for (size_t i = 0; i < results.size(); ++i) {
    results[i] = Patiently(std::move(results[i]), [&] {
      return client_.Execute({operations[i]}, call_).front();
    });
    DOVETAIL_RETURN_IF_ERROR(results[i].status());
  }
  return results;
}

absl::Status ReplacedObjects::Delete(std::vector<ObjectId> objects) {
  constexpr uint64_t kElementsAtOnce = 500;
  if (objects.empty()) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(CheckQuota(objects.front()));
  while (!objects.empty()) {
    std::vector<Operation> reads;
    for (const ObjectId& object : objects) {
      replica::ReadRequest read;
      read.spec.object = object;
      read.spec.want_token = true;
      if (crdt::HasElements(object.type) || crdt::HasFields(object.type))
        read.spec.limit = kElementsAtOnce;
      reads.emplace_back(std::move(read));
    }
    DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Result> pages, Run(reads));
    std::vector<Operation> deletes;
    std::vector<ObjectId> larger;
    for (size_t i = 0; i < objects.size(); ++i) {
      const crdt::ReadResult& page =
          std::get<replica::ReadReply>(*pages[i]).result;
      if (!page.token || page.token->leaves.empty()) continue;
      crdt::Operation removal;
      removal.object = objects[i];
      removal.verb = crdt::Verb::kDelete;
      removal.observed = page.token;
      deletes.emplace_back(replica::WriteRequest{{std::move(removal)}});
      if (page.more) larger.push_back(objects[i]);
    }
    DOVETAIL_RETURN_IF_ERROR(Run(deletes).status());
    objects = std::move(larger);
  }
  return absl::OkStatus();
}

}  // namespace dovetail::cli
