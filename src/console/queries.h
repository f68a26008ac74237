// The requests of the page. Parameters are hexadecimal, so that any bytes can
// be named:
//
//   /api/overview
//   /api/buckets  [after]
//   /api/keys     bucket [prefix] [after=NAME.TYPE]
//   /api/value    bucket path=KEY.TYPE[/FIELD.TYPE...] [after=NAME.TYPE]
//   /api/find     bucket [prefix] [field op value]... [order] [descending]
//                 [scan] [after]; the predicates are numbered, as in field0
//   /api/edges    [filter]
//   /api/traffic
#ifndef DOVETAIL_SRC_CONSOLE_QUERIES_H_
#define DOVETAIL_SRC_CONSOLE_QUERIES_H_

#include <cstdint>
#include <functional>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/client/types.h"

namespace dovetail::console {

inline constexpr uint32_t kRowsPerPage = 100;

struct OverviewQuery {};
struct EdgesQuery {
  std::string filter;
  bool with_reasons = true;  // of refusals, which may quote keys
};
struct TrafficQuery {
  // Of a bucket and a key. Empty: all that the console's identity may read.
  std::function<bool(absl::string_view, absl::string_view)> may_read = nullptr;
};
struct FindQuery {
  std::string bucket;
  DocumentQuery query;
};
using Query =
    std::variant<OverviewQuery, ListBuckets, replica::ListRequest,
                 replica::ReadRequest, EdgesQuery, FindQuery, TrafficQuery>;

// Errors: InvalidArgument; ResourceExhausted.
absl::StatusOr<Query> ParseQuery(absl::string_view path,
                                 absl::string_view parameters);
// NAME.TYPE, as above.
std::string IdOf(const Field& name);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_QUERIES_H_
