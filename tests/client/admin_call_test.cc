#include <doctest/doctest.h>

#include <cstddef>
#include <future>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "dovetail/client.h"
#include "tests/client/fake_node.h"

namespace dovetail {
namespace {

TEST_CASE("Client: an unanswered admin call may have taken effect") {
  FakeNode node;
  node.SetBehaviour(Behaviour::kSilent);
  using Call = absl::Status (*)(Client&);
  const std::pair<Call, bool> cases[] = {
      {[](Client& db) { return db.Administer(net::EnableRedis{}).status(); },
       true},
      {[](Client& db) { return db.Buckets(replica::BucketChange{}).status(); },
       true},
      {[](Client& db) { return db.Buckets(net::DeleteBucket{}).status(); },
       true},
      {[](Client& db) { return db.Rights(replica::RightsChange{}).status(); },
       true},
      {[](Client& db) { return db.Administer(net::ShowPlan{}).status(); },
       false},
      {[](Client& db) { return db.Buckets(net::ListBuckets{}).status(); },
       false},
      {[](Client& db) { return db.Rights(net::ListRights{}).status(); },
       false}};
  ClientOptions options;
  options.timeout = absl::Seconds(1);
  std::vector<std::future<absl::Status>> outcomes;
  for (const auto& it : cases)
    outcomes.push_back(
        std::async(std::launch::async,
                   [call = it.first,
                    db = Client::Connect({node.address()}, options).value()] {
                     return call(*db);
                   }));
  for (size_t i = 0; i < outcomes.size(); ++i) {
    CAPTURE(i);
    const absl::Status outcome = outcomes[i].get();
    CHECK_FALSE(outcome.ok());
    CHECK(MayHaveTakenEffect(outcome) == cases[i].second);
  }
}

}  // namespace
}  // namespace dovetail
