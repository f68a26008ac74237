#include "net/admin/bucket_admin.h"

#include <map>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::net {
namespace {

using replica::BucketChange;
using replica::BucketInfo;

BucketView ViewOf(const std::string& bucket, const BucketInfo& info) {
  return {bucket, true, info.settings, info.changed.counter, info.changed.node};
}

BucketPage PageOfOne(const replica::Cluster& cluster,
                     const std::string& bucket) {
  BucketPage page;
  const auto all = cluster.config().buckets.All();
  const auto found = all.find(bucket);
  if (found != all.end()) page.buckets.push_back(ViewOf(bucket, found->second));
  return page;
}

}  // namespace

absl::Status CheckEmpty(const absl::StatusOr<replica::ListReply>& page) {
  if (!page.ok()) {
    return absl::Status(
        page.status().code(),
        absl::StrCat("cannot check that the bucket is empty; use keep_objects "
                     "to delete its properties anyway: ",
                     page.status().message()));
  }
  if (page->objects.empty()) return absl::OkStatus();
  // Which they are is for those who may list them.
  return absl::FailedPreconditionError(
      "the bucket has objects; delete them first (`dovetail bucket clear`), or "
      "use keep_objects to "
      "delete only the properties");
}

BucketPage PageOfBuckets(const replica::Cluster& cluster,
                         const ListBuckets& request,
                         const std::vector<std::string>& in_use) {
  std::map<std::string, BucketView> views;
  for (const std::string& bucket : in_use) views[bucket].bucket = bucket;
  for (const auto& [bucket, info] : cluster.config().buckets.All()) {
    views[bucket] = ViewOf(bucket, info);
  }
  for (const replica::SchemaDefinition& it : cluster.config().schemas.All())
    views[it.bucket].bucket = it.bucket;
  BucketPage page;
  auto at = request.after ? views.upper_bound(*request.after) : views.begin();
  // Names in use that are beyond a full page of them are not known here.
  const bool cut = in_use.size() >= kBucketsPerPage;
  for (; at != views.end(); ++at) {
    if (page.buckets.size() >= kBucketsPerPage ||
        (cut && at->first > in_use.back())) {
      break;
    }
    page.buckets.push_back(std::move(at->second));
  }
  page.more = cut || at != views.end();
  return page;
}

absl::StatusOr<BucketPage> RunBucketRequest(replica::Cluster& cluster,
                                            const BucketRequest& request,
                                            uint64_t wall_ms,
                                            absl::Duration now) {
  DOVETAIL_CHECK(!std::holds_alternative<ListBuckets>(request));
  if (const auto* describe = std::get_if<DescribeBucket>(&request)) {
    return PageOfOne(cluster, describe->bucket);
  }
  if (const auto* asked = std::get_if<replica::IndexRequest>(&request)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.ChangeIndex(*asked, wall_ms, now));
    BucketPage page{.buckets = {}, .indexes = cluster.config().indexes.All()};
    std::erase_if(page.indexes, [asked](const replica::IndexDefinition& it) {
      return it.bucket != asked->index.bucket;
    });
    return page;
  }
  if (const auto* asked = std::get_if<replica::SchemaRequest>(&request)) {
    DOVETAIL_RETURN_IF_ERROR(cluster.ChangeSchema(*asked, wall_ms, now));
    BucketPage page{.buckets = {}, .schemas = cluster.config().schemas.All()};
    const std::string& bucket = asked->schema.bucket;
    std::erase_if(page.schemas, [&bucket](const replica::SchemaDefinition& it) {
      return !bucket.empty() && it.bucket != bucket;
    });
    return page;
  }
  BucketChange change{BucketChange::Kind::kDelete, {}, {}};
  if (const auto* gone = std::get_if<DeleteBucket>(&request)) {
    change.bucket = gone->bucket;
  } else {
    change = std::get<BucketChange>(request);
  }
  DOVETAIL_RETURN_IF_ERROR(cluster.ChangeBucket(change, wall_ms, now));
  return PageOfOne(cluster, change.bucket);
}

}  // namespace dovetail::net
