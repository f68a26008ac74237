// The objects of a bucket, each with the answer to its first read: in order,
// while the next ones are being read.
#ifndef DOVETAIL_SRC_CLI_BULK_READ_AHEAD_H_
#define DOVETAIL_SRC_CLI_BULK_READ_AHEAD_H_

#include <cstddef>
#include <deque>
#include <future>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/cli/bulk/export.h"
#include "src/cli/caller.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Reads, and asks again for some seconds while the nodes cannot answer: what
// takes an hour should outlive the restart of a node.
Result ReadPatiently(Caller& caller, const replica::ReadRequest& request,
                     const CallOptions& call);

// The read whose answer ReadAhead returns.
replica::ReadRequest FirstRead(const ObjectId& id);

class ReadAhead {
 public:
  struct Object {
    ObjectId id;
    Result answer;  // its first page
  };

  // Both must outlive it.
  ReadAhead(Caller& caller, const ExportOptions& options)
      : caller_(caller), options_(options) {}

  // The next object; nullopt after the last. Errors: of listings.
  absl::StatusOr<std::optional<Object>> Next();
  // Tells how much the last object took, by which the next ones are judged.
  void NoteBytes(size_t bytes);

 private:
  struct Pending {
    ObjectId id;
    std::future<Result> answer;
  };
  size_t ReadsMax() const;
  absl::Status ListOn();
  void Submit(ObjectId id);

  Caller& caller_;
  const ExportOptions& options_;
  std::deque<ObjectId> listed_;  // and not asked for
  std::deque<Pending> reads_;
  std::optional<ObjectId> after_;  // the last that was listed
  bool more_ = true;
  size_t bytes_expected_ = 0;  // of one answer
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_READ_AHEAD_H_
