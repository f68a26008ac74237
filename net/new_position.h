// Positions for what this process pushes to lists that it has not read.
#ifndef DOVETAIL_NET_NEW_POSITION_H_
#define DOVETAIL_NET_NEW_POSITION_H_

#include <string>

#include "crdt/operation.h"
#include "crdt/types/position.h"

namespace dovetail::net {

// Beyond all that this process has made for that end. From any thread.
std::string NewPosition(crdt::End end);

crdt::Operation NewPush(const crdt::ObjectId& list, crdt::End end,
                        absl::string_view value);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_NEW_POSITION_H_
