// The first matches of a query, as far as its limit and kFoundBytesMax allow.
#ifndef DOVETAIL_REPLICA_QUERY_RESULT_SET_H_
#define DOVETAIL_REPLICA_QUERY_RESULT_SET_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "replica/query/matcher.h"

namespace dovetail::replica {

class ResultSet {
 public:
  explicit ResultSet(uint32_t limit) : limit_(limit == 0 ? SIZE_MAX : limit) {}

  // Replaces the match with that key.
  void Add(QueryMatch match);
  void Remove(const std::string& key);
  // Nothing is known from `place` on, so matches there are not added.
  void Bound(std::string place);

  // Whether no other match can get in, if all before `frontier` were added.
  bool IsFinalBefore(const std::string& frontier) const;
  // Whether there may be matches after these.
  bool is_bounded() const { return bound_.has_value(); }
  bool is_full() const { return by_place_.size() == limit_; }
  const std::map<std::string, FoundDocument>& by_place() const {
    return by_place_;
  }

 private:
  size_t limit_;
  size_t bytes_ = 0;
  std::map<std::string, FoundDocument> by_place_;
  std::map<std::string, std::string> places_;  // by key
  std::optional<std::string> bound_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_RESULT_SET_H_
