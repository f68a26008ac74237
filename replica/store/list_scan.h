// The part of Family::kIndex that a listing reads: keys of a bucket, or entries
// of a secondary index. Nodes and edges share it.
#ifndef DOVETAIL_REPLICA_STORE_LIST_SCAN_H_
#define DOVETAIL_REPLICA_STORE_LIST_SCAN_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/request.h"
#include "replica/store/keys.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// An object of the bucket that was asked for.
struct Listed {
  std::string key;
  crdt::Type type = crdt::Type::kRegister;
  std::string value = {};  // in a secondary index: EncodeIndexValue

  friend bool operator==(const Listed&, const Listed&) = default;
  friend std::strong_ordering operator<=>(const Listed& a, const Listed& b) {
    return std::tie(a.value, a.key, a.type) <=>
           std::tie(b.value, b.key, b.type);
  }
};

// Where the page of `request` goes on. Requires: it has an `after`.
Listed ListedAfter(const ListRequest& request);
void SetListedAfter(ListRequest& request, const Listed& last);
void AppendToReply(const ListRequest& request, Listed object, ListReply& reply);

// Makes the request's IndexScan exact. It prefers an index that `is_built`, and
// then one per tag. Errors: FailedPrecondition if none of `indexes` serves;
// InvalidArgument.
absl::Status ChooseIndex(
    const std::vector<IndexDefinition>& indexes,
    absl::FunctionRef<bool(const IndexDefinition&)> is_built,
    ListRequest& request);

class ListScan {
 public:
  // Requires: its IndexScan, if any, is exact.
  explicit ListScan(const ListRequest& request);

  // Goes on until `visit` returns false; the next call begins with that entry.
  absl::Status Scan(Storage& storage, ScanVisitor visit);
  // Nullopt: the request does not select the key. Errors: DataLoss.
  absl::StatusOr<std::optional<Listed>> Parse(absl::string_view entry) const;
  // What is left.
  const std::vector<KeyRange>& ranges() const { return ranges_; }

 private:
  void AddRangesOfIndex(const ListRequest& request);

  ListRequest keys_;         // only the bounds
  size_t prefix_bytes_ = 0;  // before the value; 0 in the key index
  std::vector<KeyRange> ranges_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_LIST_SCAN_H_
