// Positions for what this process pushes to lists that it has not read.
#ifndef DOVETAIL_NET_NEW_POSITION_H_
#define DOVETAIL_NET_NEW_POSITION_H_

#include <cstdint>
#include <string>

#include "crdt/operation.h"
#include "crdt/types/position.h"

namespace dovetail::net {

// Beyond all that this process has made for that end. From any thread.
std::string NewPosition(crdt::End end);

crdt::Operation NewPush(const crdt::ObjectId& list, crdt::End end,
                        absl::string_view value);

// For the inserts and moves of `patch`, or for one insert. The writer is drawn
// once in each process and differs for each `source` in it, such as a client or
// an edge, so that the consecutive inserts of each form a run. From any thread.
crdt::PositionSeed NewPositionSeed(uint32_t source,
                                   absl::string_view patch = "");
// Gives it one if it is a patch without.
void SeedPositions(crdt::Operation& operation, uint32_t source = 0);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_NEW_POSITION_H_
