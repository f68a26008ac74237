// `dovetail export`: the objects of a bucket as lines for `dovetail exec`, in
// order of key and type.
//
// The listing is read page by page, and the objects of a page many at a time.
// A large object is written page by page too, so memory does not grow with
// buckets or objects: at most kReadsMax answers of at most kReplyBytesMax wait
// at once, and some 32 MiB of them where the objects are of a size.
//
// An export is no snapshot. An object that is gone when its turn comes is left
// out, and one that comes behind the place of the listing is not seen.
#ifndef DOVETAIL_SRC_CLI_BULK_EXPORT_H_
#define DOVETAIL_SRC_CLI_BULK_EXPORT_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/cli/caller.h"
#include "src/cli/omissions.h"
#include "src/client/client.h"

namespace dovetail::cli {

struct ExportOptions {
  std::string bucket;
  std::string prefix;        // of keys
  std::optional<Type> type;  // without: all
  CallOptions call;
  std::ostream* progress = nullptr;  // null: shown nowhere
  // Without a client to ask: whether the bucket gives new objects a TTL.
  bool has_default_ttl = false;
  // Takes the lines instead of the stream. An error ends the export.
  std::function<absl::Status(const ObjectId&, const std::string& line)> sink =
      nullptr;
  // Takes the documents that are too large to read. Without it, the first one
  // ends the export.
  std::function<void(const ObjectId&, const absl::Status& why)> skip = nullptr;
  // If given, it takes the objects that cannot be read.
  Omissions* omissions = nullptr;
};

struct ExportSummary {
  uint64_t objects = 0;
  uint64_t lines = 0;
  uint64_t bytes = 0;
};

absl::StatusOr<bool> HasDefaultTtl(Client& client, const std::string& bucket);
// What a move of Redis has left. It is no data, and no client can write it.
bool IsLabelOfParcel(const ObjectId& id);

// Takes the fields from the object down, and what a read showed there. It
// returns whether to go on.
using OnPage =
    absl::FunctionRef<bool(const std::vector<Field>&, const crdt::ReadResult&)>;
// Reads the rest of an object, given its first page. Errors: those of the
// reads, with the object's name.
absl::Status ReadPages(Caller& caller, const CallOptions& call,
                       const ObjectId& id, Result first, OnPage take);

// Writes all objects to `out`, and to `summary` how far it came. What it wrote
// ends within a line unless it returns OK: then `out` has taken all, and was
// flushed. Errors: those of reads and listings, and FailedPrecondition (`out`
// failed).
absl::Status Export(Caller& caller, const ExportOptions& options,
                    std::ostream& out, ExportSummary& summary);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_EXPORT_H_
