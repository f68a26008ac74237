// The first matches of a query, as far as its limits allow, and the documents
// that it could not read.
#ifndef DOVETAIL_REPLICA_QUERY_RESULT_SET_H_
#define DOVETAIL_REPLICA_QUERY_RESULT_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/json/decimal_sum.h"
#include "replica/query/matcher.h"

namespace dovetail::replica {

class ResultSet {
 public:
  using Places = std::set<std::string>;

  explicit ResultSet(const DocumentQuery& query,
                     size_t bytes_max = kFoundBytesMax);

  // Both replace what it has of that key, and add the places that have changed
  // to `changed`, if that is given.
  void Add(QueryMatch match, Places* changed = nullptr);
  void Remove(const std::string& key, Places* changed = nullptr);
  // Names it until the next of those. Errors: `why`, beyond kUnreadableMax.
  absl::Status NoteUnreadable(const crdt::ObjectId& object,
                              const absl::Status& why);
  // Nothing is known from `place` on, so matches there are not added.
  void Bound(std::string place);

  // Whether a match there would be added.
  bool Admits(const std::string& place) const;
  // Whether no other match can get in, if all before `frontier` were added.
  bool IsFinalBefore(const std::string& frontier) const;
  // Whether there may be matches after these.
  bool is_bounded() const { return bound_.has_value(); }
  size_t bytes() const { return bytes_; }
  bool is_full() const { return by_place_.size() == limit_; }
  const std::map<std::string, FoundDocument>& by_place() const {
    return by_place_;
  }
  const std::map<std::string, UnreadableObject>& unreadable() const {
    return unreadable_;
  }
  // The time and the key of each match that expires.
  const std::set<std::pair<uint64_t, std::string>>& expiries() const {
    return expiries_;
  }

  // A result without documents and cursor. Errors: ResourceExhausted, if totals
  // have more than kTotalledMax matches.
  absl::StatusOr<FoundDocuments> Summary(Held held) const;
  // Adds the documents, unless the query asks for totals.
  void CopyDocuments(FoundDocuments& found) const;

 private:
  bool IsOverLimit() const;

  bool is_totals_;
  size_t limit_;
  size_t bytes_max_;
  size_t bytes_ = 0;
  size_t draft_bytes_ = 0;
  std::map<std::string, FoundDocument> by_place_;
  std::map<std::string, std::string> places_;           // by key
  std::map<std::string, UnreadableObject> unreadable_;  // by key
  std::set<std::pair<uint64_t, std::string>> expiries_;
  crdt::DecimalSum sum_;
  std::optional<std::string> bound_;
};

// Whether a read has failed because of its object, so that repeating it is
// useless until that object changes.
bool IsErrorOfObject(const absl::Status& error);
// Whether a partial result goes on without an object whose read has so failed.
bool IsLeftOutOfPartialResult(const absl::Status& error);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_RESULT_SET_H_
