// The result of a live query, kept up to date from reads of changed keys.
#ifndef DOVETAIL_REPLICA_QUERY_LIVE_RESULT_H_
#define DOVETAIL_REPLICA_QUERY_LIVE_RESULT_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/query/matcher.h"
#include "replica/query/query_run.h"
#include "replica/query/result_set.h"

namespace dovetail::replica {

class LiveResult {
 public:
  explicit LiveResult(Matcher matcher)
      : matcher_(std::move(matcher)), matches_(matcher_.query().limit) {}

  QueryRun NewRun() const { return QueryRun(matcher_); }
  // Requires: the run is over. Errors: its own.
  absl::Status Reset(const QueryRun& run);
  absl::Status Update(const std::string& key, crdt::ReadResult document);
  // Whether a limited result has shrunk, and only a run can fill it up.
  bool NeedsRun() const { return matches_.is_bounded() && shrunk_; }

  // Requires: it needs no run.
  // Its cursor is empty if there are certainly no further matches. Errors:
  // ResourceExhausted, if there is no limit and they exceed kFoundBytesMax.
  absl::StatusOr<FoundDocuments> Current(Held held) const;
  // Of the results that have expired by then.
  std::vector<std::string> ExpiredKeys(uint64_t now_ms) const;
  // UINT64_MAX: no result expires.
  uint64_t NextExpiryMs() const;

 private:
  Matcher matcher_;
  ResultSet matches_;
  bool shrunk_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_LIVE_RESULT_H_
