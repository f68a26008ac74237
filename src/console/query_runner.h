// Answers the queries of the page as JSON, through a client. It blocks, and is
// thread-safe.
#ifndef DOVETAIL_SRC_CONSOLE_QUERY_RUNNER_H_
#define DOVETAIL_SRC_CONSOLE_QUERY_RUNNER_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/console/members.h"
#include "src/console/queries.h"

namespace dovetail::console {

class QueryRunner {
 public:
  // It connects at the first query.
  QueryRunner(std::vector<std::string> nodes, ClientOptions options)
      : nodes_(std::move(nodes)), options_(std::move(options)) {}

  using Answer = absl::StatusOr<nlohmann::ordered_json>;
  Answer Run(const Query& query);

 private:
  Answer Run(Client& client, const OverviewQuery& query);
  Answer Run(Client& client, const ListBuckets& query);
  Answer Run(Client& client, const replica::ListRequest& query);
  Answer Run(Client& client, const replica::ReadRequest& query);
  Answer Run(Client& client, const EdgesQuery& query);
  Answer Run(Client& client, const FindQuery& query);
  Answer Run(Client& client, const TrafficQuery& query);

  // Returns whether some are still being measured.
  absl::StatusOr<bool> AddSizes(const ClusterView& view,
                                const net::AskBucketSizes& ask,
                                nlohmann::ordered_json& rows) const;
  // Calls `ask` for the reachable members, several at a time. Returns the names
  // of the members that have not answered.
  std::vector<std::string> AskMembers(
      const ClusterView& view,
      absl::FunctionRef<absl::Status(const net::ClusterMember&, Client&)> ask)
      const;

  const std::vector<std::string> nodes_;
  const ClientOptions options_;
  std::mutex mutex_;
  std::unique_ptr<Client> client_;
  std::shared_ptr<const replica::Ring> ring_;
};

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_QUERY_RUNNER_H_
