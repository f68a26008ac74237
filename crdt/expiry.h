// When an object expires: state of the object like any other, one leaf beside
// its value.
//
//   expire    writes an absolute wall clock time under a new dot, in the place
//             of the settings that were observed, be they longer or shorter;
//             like a removal it acts on what is there, and where a reader would
//             see nothing it does nothing
//   persist   removes the settings that were observed
//   delete    and clear or reset of the whole object remove them with the value
//
// Of concurrent settings all stay, and the latest time holds: the longest wins.
// From then on readers are shown an object that is absent. Nothing changes at
// that moment, on any replica, so none can differ because of it; the rows go
// later, by an ordinary delete that one owner mints (replica/repair/reaper.h).
//
// Other writes leave the setting alone. Anomaly: what a write adds that the
// delete of an expired object has not observed stays, without its expiry.
#ifndef DOVETAIL_CRDT_EXPIRY_H_
#define DOVETAIL_CRDT_EXPIRY_H_

#include <array>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "crdt/leaf.h"
#include "crdt/mutate.h"
#include "crdt/operation.h"

namespace dovetail::crdt {

// The time that holds, in milliseconds since 1970; 0 if there is none. `leaf`
// is the one at Path::OfExpiry().
uint64_t ExpiresMs(const Leaf& leaf);
// The same of a string, whose own leaf is `value`: a setting goes before the
// time of its text, and one at kExpiresMsMax means never.
uint64_t ExpiresMsOfString(const Leaf& setting, const Leaf& value);

// Whether `expires_ms` (0: never) has come at `now_ms` (0: it has not).
bool HasExpired(uint64_t expires_ms, uint64_t now_ms);

// Makes a time to live into a time, which every replica understands alike.
// To persist a string is to set the last time there is, for its text may have
// one. Other operations, and those that are not valid, stay as they are.
void MakeAbsolute(Operation& operation, uint64_t now_ms);

// A provisional setting is one that no user has asked for, such as a bucket's
// default. It is followed, under the next dot, by a setting of this time, which
// never wins and so changes nothing for releases that do not know the mark.
// One at kExpiresMsMax reads as no expiry.
inline constexpr uint64_t kProvisionalMarkMs = 1;
// The two operations that add one, beside the settings that are there.
std::array<Operation, 2> SetProvisionalExpiry(const ObjectId& object,
                                              uint64_t at_ms);
// Of the provisional settings in `leaf` and their marks, sorted.
std::vector<Dot> ProvisionalDots(const Leaf& leaf);

// The mutators. Errors: those of the state; InvalidArgument for a time to live
// that is still relative. They emit nothing where nothing was observed: no
// value that could expire, or no time.
absl::Status SetExpiry(DeltaBuilder& builder);
absl::Status RemoveExpiry(DeltaBuilder& builder);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_EXPIRY_H_
