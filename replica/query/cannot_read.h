// The message that names an object which a query or an export could not read.
#ifndef DOVETAIL_REPLICA_QUERY_CANNOT_READ_H_
#define DOVETAIL_REPLICA_QUERY_CANNOT_READ_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "crdt/type.h"

namespace dovetail::replica {

inline std::string CannotRead(const crdt::ObjectId& object,
                              absl::string_view why) {
  const std::string name = crdt::ToString(object) + ": ";
  // Some errors of a read name the object themselves.
  return absl::StrCat("cannot read ", name, absl::StripPrefix(why, name));
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_CANNOT_READ_H_
