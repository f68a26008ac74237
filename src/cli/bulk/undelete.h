// Writes exported objects that the cluster lacks, and leaves the others alone.
//
// A large object takes several writes, and after an interruption it would look
// present. So while it is written it has a marker in the bucket
// `dovetail:undelete`, and the next run completes it.
#ifndef DOVETAIL_SRC_CLI_BULK_UNDELETE_H_
#define DOVETAIL_SRC_CLI_BULK_UNDELETE_H_

#include <cstddef>
#include <cstdint>
#include <ostream>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/cli/presence.h"
#include "src/cli/progress.h"

namespace dovetail::cli {

class Undeleter {
 public:
  // The references must outlive it.
  Undeleter(Client& client, const CallOptions& call, const std::string& prefix,
            std::ostream& progress)
      : client_(client),
        call_(call),
        cluster_(client, call, prefix),
        progress_(progress) {}

  // Finds the objects that an interrupted run has left incomplete.
  absl::Status Start();
  // Takes the lines of an export, in its order.
  absl::Status Add(const ObjectId& object, const std::string& line);
  absl::Status Finish();

  uint64_t restored() const { return restored_; }
  uint64_t present() const { return present_; }

 private:
  absl::Status BeginObject(const ObjectId& object);
  absl::Status EndObject();
  absl::Status ChangeMarker(crdt::Verb verb);
  absl::Status Flush();

  Client& client_;
  const CallOptions call_;
  PresenceCheck cluster_;
  std::ostream& progress_;
  ProgressLog log_;
  std::set<std::string> interrupted_;  // keys of markers

  ObjectId object_;
  bool skips_ = false;
  bool marked_ = false;

  std::vector<Operation> queued_;
  size_t queued_bytes_ = 0;
  absl::Duration flush_by_;
  uint64_t restored_ = 0;
  uint64_t present_ = 0;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_UNDELETE_H_
