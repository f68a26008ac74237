// The documents and queries of the `queries` workload, and what must come of
// them. A field holds one small number, so that matching needs no code of the
// product.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_QUERY_MODEL_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_QUERY_MODEL_H_

#include <array>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "crdt/operation.h"
#include "replica/ids.h"
#include "replica/query/document_query.h"
#include "replica/splitmix.h"

namespace dovetail::sim {

// For 4: {"status": "s4", "due": 1, "tags": ["t4", "t5"], "address": {"zip":
// 4}}
enum QueriedField : size_t { kStatus, kDue, kTags, kZip, kQueriedFields };
inline constexpr std::array<const char*, kQueriedFields> kQueriedPointers = {
    "/status", "/due", "/tags", "/address/zip"};
inline constexpr int kAbsentField = -1;
using FieldNumbers = std::array<int, kQueriedFields>;

FieldNumbers NumbersIn(const std::string& document);

// What a strict quorum read may show of one document.
class PossibleDocument {
 public:
  struct Change {
    std::vector<crdt::Operation> operations;
    std::array<std::optional<int>, kQueriedFields> numbers = {};
    absl::Duration begun = {};
  };

  explicit PossibleDocument(crdt::ObjectId object);

  // The change begins.
  Change Draw(replica::SplitMix& random, bool may_expire);
  // `quorum`: the strict quorum that acknowledged it, coordinator first; empty
  // if there is none.
  void OnAnswered(const Change& change, std::vector<replica::NodeId> quorum,
                  absl::Duration now);

  const crdt::ObjectId& object() const { return object_; }
  bool is_changing() const { return unanswered_ > 0; }
  uint64_t changes() const { return changes_; }
  const std::set<int>& NumbersOf(size_t field) const { return numbers_[field]; }

 private:
  crdt::Operation Step(const char* op, const std::string& pointer,
                       const std::string& value) const;

  const crdt::ObjectId object_;
  std::array<std::set<int>, kQueriedFields> numbers_;
  uint64_t changes_ = 0;
  size_t unanswered_ = 0;
  // Of the last change:
  std::vector<replica::NodeId> quorum_;
  absl::Duration answered_ = -absl::InfiniteDuration();
  // Some change may yet take effect, or lose against an earlier one.
  bool in_doubt_ = false;
};

class DrawnQuery {
 public:
  explicit DrawnQuery(replica::SplitMix& random);

  const replica::DocumentQuery& query() const { return query_; }
  bool Matches(const std::string& key, const FieldNumbers& numbers) const;
  bool CertainlyMatches(const PossibleDocument& document) const;
  // Whether `a` must come before `b`.
  bool Precedes(const replica::FoundDocument& a,
                const replica::FoundDocument& b) const;
  std::string ToString() const;

 private:
  void Require(QueriedField field, const char* op, int number);

  replica::DocumentQuery query_;
  // Nullopt: the field does not matter.
  std::array<std::optional<std::set<int>>, kQueriedFields> allowed_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_QUERY_MODEL_H_
