// One page of a query, as a state machine without I/O. An index only proposes
// candidates; a read of each decides.
//
// Several indexes may serve a query, and nobody knows which has the fewest
// candidates. So they take turns, and the first to finish ends the run. One
// that is missing or incomplete drops out.
#ifndef DOVETAIL_REPLICA_QUERY_QUERY_RUN_H_
#define DOVETAIL_REPLICA_QUERY_QUERY_RUN_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/query/matcher.h"
#include "replica/query/result_set.h"
#include "replica/request.h"

namespace dovetail::replica {

// What to ask next. If it is nothing, the run is over.
struct QueryStep {
  std::optional<ListRequest> list = std::nullopt;
  std::vector<crdt::ObjectId> reads = {};
  bool want_tokens = false;  // of the reads

  bool empty() const { return !list && reads.empty(); }
};

class QueryRun {
 public:
  // A run for a live query names the documents with errors of their own, and
  // fails on the others, because it will be repeated.
  enum class Use : uint8_t { kOnce, kLive };

  explicit QueryRun(Matcher matcher, Use use = Use::kOnce,
                    size_t page_bytes_max = kFoundBytesMax);

  // Requires: all of the last step has been answered.
  QueryStep Next();
  void OnPage(absl::StatusOr<ListReply> page);
  void OnRead(const crdt::ObjectId& object, absl::StatusOr<ReadReply> read);
  // Ends it with that error, instead of any earlier one.
  void Abort(absl::Status why) { error_ = std::move(why); }

  // Requires: the run is over. Errors: FailedPrecondition, which names the
  // index that the query needs; those of a listing or a read.
  absl::StatusOr<FoundDocuments> Result() const;
  // The same without the documents.
  absl::StatusOr<FoundDocuments> Summary() const;
  const ResultSet& matches() const { return matches_; }
  uint64_t candidates() const { return candidates_; }

 private:
  struct Candidate {
    std::string key;
    std::string frontier;  // all matches before it have been proposed
  };
  struct Source {
    Matcher::Source::Order order = Matcher::Source::Order::kNone;
    ListRequest request;
    std::deque<Candidate> candidates = {};
    bool more = true;
  };

  QueryStep ReadSome(Source& source);
  std::string FrontierOf(const Source& source, const std::string& value,
                         const std::string& key) const;
  void OnUnreadable(const crdt::ObjectId& object, const absl::Status& why);
  absl::Status NoSourceError() const;

  Matcher matcher_;
  Use use_;
  std::deque<Source> sources_;  // it is the turn of the first
  std::vector<IndexDefinition> missing_;
  absl::Status incomplete_;
  absl::Status error_;
  ResultSet matches_;
  std::set<std::string> read_;  // keys; forgotten when they are many
  size_t reads_per_step_;
  uint64_t candidates_ = 0;
  uint64_t admitted_ = 0;  // of those
  // A draft is larger than its document. So while most candidates are rejected,
  // they are read without one, and the matches are read again.
  bool reads_drafts_ = false;
  std::vector<crdt::ObjectId> lacking_drafts_;
  std::string frontier_;
  bool exhausted_ = false;  // some source has proposed all its candidates
  Held held_ = Held::kWhole;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_QUERY_RUN_H_
