// Inserts into a list: reads the two neighbours, and writes between them.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_LIST_INSERT_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_LIST_INSERT_H_

#include <cstdint>
#include <string>

#include "absl/functional/any_invocable.h"
#include "src/client/handles.h"

namespace dovetail::internal {

struct ListInsert {
  ObjectId list;
  std::string after;  // a position; empty: the front
  // Items to pass from there; if negative, how many stay behind the new one.
  // Beyond an end it means that end.
  int64_t index = 0;
  std::string value;
};

// `submitter` must live until `done` runs.
void InsertIntoList(Submitter& submitter, ListInsert insert,
                    const WriteOptions& options,
                    absl::AnyInvocable<void(Result)> done);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_LIST_INSERT_H_
