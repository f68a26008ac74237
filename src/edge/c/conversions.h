// Converts between the structs of dovetail_edge.h and the C++ types.
#ifndef DOVETAIL_SRC_EDGE_C_CONVERSIONS_H_
#define DOVETAIL_SRC_EDGE_C_CONVERSIONS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "src/edge/c/dovetail_edge.h"
#include "src/edge/edge.h"

namespace dovetail::c_interface {

// --- To C ---

inline dovetail_bytes Lend(const std::string& bytes) {
  return {bytes.c_str(), bytes.size()};
}

// Owns the arrays of values that point into a View.
class LentView {
 public:
  dovetail_value Lend(const View& view);

 private:
  std::vector<std::vector<dovetail_bytes>> value_lists_;
  std::vector<std::vector<dovetail_value>> field_lists_;
};

// An empty field for each object.
View NamesOf(std::vector<ObjectId> objects);
int HeldOf(Held held);

// --- From C. Errors: InvalidArgument; ResourceExhausted ---

absl::Status Null(const char* what);
absl::Status Copy(dovetail_bytes bytes, std::string& to);
absl::Status Copy(int type, Type& to);
absl::Status Copy(const dovetail_name& name, Field& to);
absl::Status Copy(const dovetail_change& change, Mutation& to);
// Requires: `to` has its object and fields.
absl::Status CopyPage(const dovetail_page& page, crdt::ReadSpec& to);
absl::StatusOr<std::optional<ObjectId>> ListedAfter(const std::string& bucket,
                                                    const dovetail_page& page);
EdgeOptions OptionsOf(const dovetail_edge_options& given);

template <class From, class To>
absl::Status CopyAll(const From* first, size_t count, std::vector<To>& to) {
  if (first == nullptr && count > 0)
    return Null("an array with a nonzero count");
  for (const From& one : absl::MakeSpan(first, count)) {
    DOVETAIL_RETURN_IF_ERROR(Copy(one, to.emplace_back()));
  }
  return absl::OkStatus();
}

// Into a mutation, or a read.
template <class To>
absl::Status CopyPlace(const dovetail_place* place, To& to) {
  if (place == nullptr) return Null("the dovetail_place argument");
  DOVETAIL_RETURN_IF_ERROR(Copy(place->bucket, to.object.bucket));
  DOVETAIL_RETURN_IF_ERROR(Copy(place->key, to.object.key));
  DOVETAIL_RETURN_IF_ERROR(Copy(place->type, to.object.type));
  return CopyAll(place->path, place->path_count, to.fields);
}

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_EDGE_C_CONVERSIONS_H_
