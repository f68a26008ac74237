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

// For the inserts and moves of `patch`, or for one insert. The writer is drawn
// once in each process, so that its consecutive inserts form a run. From any
// thread.
crdt::PositionSeed NewPositionSeed(absl::string_view patch = "");
// Gives it one if it is a patch without.
void SeedPositions(crdt::Operation& operation);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_NEW_POSITION_H_
