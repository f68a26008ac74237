// A dovetail_db that is an edge replica or one of its sessions. An edge reads
// its own writes and applies each write once, so a session is only another
// handle.
#ifndef DOVETAIL_SRC_C_EDGE_DATABASE_H_
#define DOVETAIL_SRC_C_EDGE_DATABASE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/c/database.h"
#include "src/c/edge_worker.h"
#include "src/client/operations/queries.h"

namespace dovetail::c_interface {

class EdgeDatabase final : public Database,
                           public std::enable_shared_from_this<EdgeDatabase> {
 public:
  // Blocks.
  static Outcome Wipe(const std::string& directory, bool force);
  static Outcome Open(const std::string& directory, const EdgeOptions& options);
  // `session` is the saved session that a session continues, or empty. The edge
  // itself has nullopt.
  EdgeDatabase(std::shared_ptr<EdgeWorker> worker,
               std::optional<std::string> session)
      : worker_(std::move(worker)), session_(std::move(session)) {}

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  void SubmitList(replica::ListRequest request, const CallOptions& options,
                  internal::OnAnswer<replica::ListReply> done) override;
  void SubmitIndexes(
      replica::IndexRequest request,
      internal::OnAnswer<std::vector<replica::IndexDefinition>> done) override;
  absl::Status OpenLive(const std::string& bucket, const DocumentQuery& query,
                        const ReadOptions& options,
                        const CallPtr& call) override;
  absl::Status OpenWatch(const replica::Subscription& keys,
                         const std::string& cursor,
                         const CallPtr& call) override;
  absl::Status OpenSession(const std::string& saved, absl::Duration timeout,
                           const CallPtr& call) override;
  absl::Status SaveSession(const CallPtr& call) override;
  absl::Status OpenExactlyOnce(const CallPtr& call) override;
  absl::Status Resolve(absl::Duration timeout, const CallPtr& call) override;

  absl::Status Sync(absl::Duration timeout, const CallPtr& call);
  // Completes `call` with the result of `work`.
  absl::Status Run(const CallPtr& call, std::function<Outcome(Edge&)> work);

 private:
  void Shutdown() override;
  absl::Status CheckOpen();
  // Runs `work(submitter, done)` on the worker, or calls `done` with an error.
  template <class Done, class Work>
  void Post(Done done, Work work);

  const std::shared_ptr<EdgeWorker> worker_;
  const std::optional<std::string> session_;
};

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_EDGE_DATABASE_H_
