// When an object expires: state of the object like any other, one leaf beside
// its value.
//
//   expire    writes an absolute wall clock time under a new dot, in the place
//             of the settings that were observed, be they longer or shorter;
//             like a removal it acts on what is there, and where a reader would
//             see nothing it does nothing
//   persist   removes the settings that were observed, and is followed by a
//             setting of "never" (NeverAfterPersists)
//   delete    and clear or reset of the whole object remove them with the value
//
// Of concurrent settings all stay, and the latest time holds: the longest wins.
// It is *cancelled*, and the object has no TTL, if a value was written after it
// or if nobody asked for it and a value was stored without a TTL
// (write_time.h).
//
// Once a time holds and has passed, readers are shown an object that is absent.
// Nothing changes at that moment, on any replica; the rows go later, by an
// ordinary delete that a majority has confirmed (replica/repair/reaper.h).
#ifndef DOVETAIL_CRDT_EXPIRY_H_
#define DOVETAIL_CRDT_EXPIRY_H_

#include <array>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/leaf.h"
#include "crdt/limits.h"
#include "crdt/mutate.h"
#include "crdt/operation.h"
#include "crdt/write_time.h"

namespace dovetail::crdt {

// The latest setting, in milliseconds since 1970; 0 if there is none. `leaf` is
// the one at Path::OfExpiry().
uint64_t ExpiresMs(const Leaf& leaf);

// What the leaves of an object say about its expiry.
struct ExpiryTimes {
  uint64_t latest_ms = 0;    // 0: none; kExpiresMsMax: never
  bool provisional = false;  // all of them

  // `value` is the leaf at the empty path. A string's setting goes before the
  // time of its text.
  static ExpiryTimes Of(Type type, const Leaf& setting, const Leaf& value);
  static ExpiryTimes Of(Type type, const Store& leaves);

  bool is_never() const { return latest_ms == kExpiresMsMax; }
  bool IsCancelled(const WriteTime& written) const;
  // When the object expires; 0: never.
  uint64_t InForce(const WriteTime& written) const {
    return latest_ms == 0 || is_never() || IsCancelled(written) ? 0 : latest_ms;
  }
  friend bool operator==(const ExpiryTimes&, const ExpiryTimes&) = default;
};

// Whether `expires_ms` (0: never) has come at `now_ms` (0: it has not).
bool HasExpired(uint64_t expires_ms, uint64_t now_ms);

// Makes a time to live into a time, which every replica understands alike.
// To persist a string is to set the last time there is, for its text may have
// one. Other operations, and those that are not valid, stay as they are.
void MakeAbsolute(Operation& operation, uint64_t now_ms);

// For each object whose expiry a `persist` is the last to change, the operation
// that stores "never", so that it wins over concurrent times. They go to the
// end of the batch. None if they would not fit.
std::vector<Operation> NeverAfterPersists(absl::Span<const Operation> batch);

// A provisional setting is one that no user has asked for, such as a bucket's
// default. It is followed, under the next dot, by a setting of this time, which
// never wins and so changes nothing for releases that do not know the mark.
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
