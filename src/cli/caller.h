// Through what commands run their operations: a client; a session of it that
// lives in a file, so that one command sees what the one before saw; an
// edge; or a backup.
#ifndef DOVETAIL_SRC_CLI_CALLER_H_
#define DOVETAIL_SRC_CLI_CALLER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/ids.h"
#include "src/client/client.h"

namespace dovetail {
class Edge;
namespace backup {
class BackupReader;
}
}  // namespace dovetail

namespace dovetail::cli {

class Caller final : public internal::Submitter {
 public:
  // The argument must outlive it.
  explicit Caller(Client& client) : client_(&client) {}
  explicit Caller(Edge& edge) : edge_(&edge) {}
  // Only reads, and lists one range from its start.
  explicit Caller(backup::BackupReader& backup) : backup_(&backup) {}

  // Goes on with the session that `file` holds; none, or an empty file: with
  // a new one. Errors: InvalidArgument (no session of this cluster, or it
  // cannot be read).
  absl::Status OpenSession(const std::string& file);
  // Adds what was seen to what the file holds by now, which may be more than
  // before, and puts it in its place at once. Nothing without a session.
  // Errors: Unavailable.
  absl::Status SaveSession();

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  // Commands wait only on the main thread.
  void CheckMayBlock() const override {}
  // Requires: it is not that of a backup.
  internal::Lister& lister() override;
  // Submits and waits.
  Result Run(Operation operation, const CallOptions& options);

  // One page.
  absl::StatusOr<Listing> List(const std::string& bucket,
                               const std::string& prefix,
                               const std::optional<ObjectId>& after,
                               uint32_t limit, const CallOptions& options);

  // The name of a node, for people; its id if nobody can tell. Asks the cluster
  // when it meets a new one. From one thread at a time.
  std::string NameOf(replica::NodeId id);

  // By this machine's clock, corrected by what an edge has learnt.
  absl::Time Now();

  // Of an edge: the worst that it has said of what was read or removed so far.
  Held least_held() const { return least_held_->value; }
  void NoteHeld(Held held) { least_held_->Note(held); }

  bool has_session() const { return session_ != nullptr; }
  bool has_client() const { return client_ != nullptr; }
  // For what sessions have no part in. Requires: has_client().
  Client& client();

 private:
  // An edge's results arrive on two threads, and may outlive the caller.
  struct LeastHeld {
    void Note(Held held) {
      Held known = value;
      while (known < held && !value.compare_exchange_weak(known, held)) {
      }
    }
    std::atomic<Held> value = Held::kWhole;
  };

  // What the file holds.
  absl::Status Add(const std::string& saved);

  Client* const client_ = nullptr;
  Edge* const edge_ = nullptr;
  backup::BackupReader* const backup_ = nullptr;
  const std::shared_ptr<LeastHeld> least_held_ = std::make_shared<LeastHeld>();
  std::unique_ptr<CausalSession> session_;
  std::string file_;
  std::string added_;  // what that held when it was last read
  std::map<replica::NodeId, std::string> names_;
  bool nameless_ = false;  // the cluster was asked and did not say
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_CALLER_H_
