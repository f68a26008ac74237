// The result of a live query, kept up to date from reads of changed keys. An
// update costs O(log n), and so does reporting it with TakeChanges().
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
      : matcher_(std::move(matcher)), matches_(matcher_.query()) {}

  QueryRun NewRun() const { return QueryRun(matcher_, QueryRun::Use::kLive); }
  // Requires: the run is over. Errors: its own.
  absl::Status Reset(const QueryRun& run);
  absl::Status Update(const std::string& key, crdt::ReadResult document);
  // Names the document in the result until it is updated. It keeps its last
  // value, unless IsErrorOfObject. Errors: as of ResultSet::NoteUnreadable.
  absl::Status OnUnreadable(const crdt::ObjectId& document,
                            const absl::Status& why);
  // Whether a limited result has shrunk, and only a run can fill it up.
  bool NeedsRun() const { return matches_.is_bounded() && shrunk_; }

  // Requires: it needs no run.
  // Its cursor is empty if there are certainly no further matches. Errors:
  // ResourceExhausted, if there is no limit and they exceed kFoundBytesMax.
  absl::StatusOr<FoundDocuments> Current(Held held) const;
  // The same without the documents.
  absl::StatusOr<FoundDocuments> Summary(Held held) const;
  // The places that have got, lost or changed a match since the last call.
  ResultSet::Places TakeChanges() { return std::exchange(changed_, {}); }

  const DocumentQuery& query() const { return matcher_.query(); }
  const ResultSet& matches() const { return matches_; }
  // Of the results that have expired by then.
  std::vector<std::string> ExpiredKeys(uint64_t now_ms) const;
  // UINT64_MAX: no result expires.
  uint64_t NextExpiryMs() const;

 private:
  void NoteSize(size_t before);

  Matcher matcher_;
  ResultSet matches_;
  ResultSet::Places changed_;
  bool shrunk_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_LIVE_RESULT_H_
