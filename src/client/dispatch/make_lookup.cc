#include "src/client/dispatch/make_lookup.h"

#include <string>
#include <vector>

#include "src/client/dispatch/packing.h"

namespace dovetail::internal {

Lookup ListLookup(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<replica::ListReply>)> done,
    absl::Duration deadline) {
  Lookup lookup = MakeTimedLookup<replica::ListReply>(
      [request = std::move(request), options](
          Session& session, absl::Duration timeout_max, auto then) {
        session.List(request, LimitedTo(timeout_max, options), std::move(then));
      },
      std::move(done), deadline);
  lookup.listing = options;
  return lookup;
}

Lookup IndexLookup(replica::IndexRequest request,
                   absl::AnyInvocable<void(
                       absl::StatusOr<std::vector<replica::IndexDefinition>>)>
                       done,
                   absl::Duration deadline) {
  return MakeLookup<BucketPage>(
      [request = std::move(request)](Session& session, auto then) {
        session.Buckets(request, std::move(then));
      },
      [done = std::move(done)](absl::StatusOr<BucketPage> page) mutable {
        page.ok() ? done(std::move(page->indexes)) : done(page.status());
      },
      deadline);
}

Lookup FollowLookup(std::string ask,
                    absl::AnyInvocable<void(absl::StatusOr<std::string>)> done,
                    absl::Duration deadline, uint8_t watch) {
  return MakeLookup<std::string>(
      [ask = std::move(ask), watch](Session& session, auto then) {
        session.Follow(ask, std::move(then), watch);
      },
      std::move(done), deadline);
}

}  // namespace dovetail::internal
