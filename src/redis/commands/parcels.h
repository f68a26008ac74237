// How something goes from a key to one of another partition, without being
// handed out twice or lost on the way (src/redis/multistep/move_commands.h):
//
//   take     from the source into a *parcel* beside it, which no client sees
//   deliver  to the destination, by a command of its own
//   drop     the parcel; or put it *back*, if it was not delivered
//
// A parcel is objects like the source's, under a key with kParcelPrefix, and a
// register there, its *label*, which names the source and a time. After that
// time any node puts it back (src/redis/multistep/parcel_sweep.h).
//
// Anomaly: what was delivered and not dropped is in both places.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_PARCELS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_PARCELS_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace dovetail::redis {

// And a millisecond for each member.
inline constexpr absl::Duration kParcelDueAfter = absl::Seconds(10);

// A sender has one parcel at a time, and takes another name if it does not know
// that this is gone. Its parcels share keys, so a listing passes over few that
// were deleted.
std::string ParcelKey(const std::string& source, uint64_t sender);

// name, source, parcel, and what to take. Each answers an array of one word,
// what is to be delivered; of none if that is not there; nil if the source is
// not.
inline constexpr absl::string_view kTakeKey = "dovetail.takekey";  // contents
inline constexpr absl::string_view kTakeItem =
    "dovetail.takeitem";  // left|right
inline constexpr absl::string_view kTakeMember = "dovetail.takemember";  // it
// name, key. Answers as kTakeKey, and takes nothing.
inline constexpr absl::string_view kReadContents = "dovetail.contents";
// name, key, contents, "replace" or "". Answers 1, or 0 if the key is there and
// stays.
inline constexpr absl::string_view kPutContents = "dovetail.put";
// name, source, parcel. Both answer 1, or 0 if a node has put it back before.
inline constexpr absl::string_view kDropParcel = "dovetail.drop";
inline constexpr absl::string_view kPutBack = "dovetail.back";
// name, parcel. Answers an array with its source if it is due, else without.
inline constexpr absl::string_view kSourceIfDue = "dovetail.due";
// name, source, parcel. Answers 1, or 0 if it is not due, or gone.
inline constexpr absl::string_view kPutBackIfDue = "dovetail.return";

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_PARCELS_H_
