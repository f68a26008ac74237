// Every limit on what a client may ask for, in one place. An operation over a
// limit is refused with a typed error before memory is spent and changes
// nothing (docs/reference.md lists them for users).
#ifndef DOVETAIL_CRDT_LIMITS_H_
#define DOVETAIL_CRDT_LIMITS_H_

#include <cstddef>
#include <cstdint>

namespace dovetail::crdt {

inline constexpr size_t kBucketBytesMax = 256;
inline constexpr size_t kKeyBytesMax = 4 << 10;
inline constexpr size_t kElementBytesMax = 64 << 10;
inline constexpr size_t kFieldBytesMax = 4 << 10;
inline constexpr size_t kValueBytesMax = 1 << 20;
// Map fields on the way from the object to a leaf. 8, since each level is one
// more part of every row key below it.
inline constexpr size_t kNestingMax = 8;
// The longest leaf path: an escaped component takes at most twice its bytes and
// two more, a field one more for its type.
inline constexpr size_t kPathBytesMax =
    kNestingMax * (2 * kFieldBytesMax + 3) + 2 * kElementBytesMax + 2;
// Operations in one client call, and operations in one atomic batch.
inline constexpr size_t kOperationsPerCallMax = 10'000;
inline constexpr size_t kOperationsPerBatchMax = 1'000;
// Dots that the operations of a batch go through, each time anew; a value
// counts once more for each 256 bytes. No other request runs meanwhile.
inline constexpr size_t kDotsPassedPerBatchMax = 4'000'000;
// Elements in one `set add`/`remove`; also the observed dots that one delta
// removes: clearing more is a series of deltas.
inline constexpr size_t kElementsPerOperationMax = 1'000;
inline constexpr size_t kDotsPerClearDelta = 1'000;
// Counter entries that one delta resets; a larger reset is a series of deltas.
inline constexpr size_t kEntriesPerResetMax = 50'000;
// One encoded delta, and with it what one atomic batch may write.
inline constexpr size_t kDeltaBytesMax = 3 << 20;
// An observed token as a client sends it back.
inline constexpr size_t kTokenBytesMax = 1 << 20;
// No more counter entries can fit it: each takes at least 13 bytes.
inline constexpr size_t kTokenEntriesMax = kTokenBytesMax / 13;
// Bytes of elements, fields and values in one answer; larger objects are read
// in pages.
inline constexpr size_t kReplyBytesMax = 2 << 20;
// Concurrent values of one multi-value register or register; a blind write on
// top of so many is refused.
inline constexpr size_t kSiblingsMax = 100;
// What writes that have not seen each other may leave in one leaf of any type,
// which every write there reads and stores whole. So many dots one delta can
// supersede, and so many bytes fit a frame between nodes.
inline constexpr size_t kLeafDotsMax = 150'000;
inline constexpr size_t kLeafBytesMax = 12 << 20;
// When an object may expire: the end of the year 9999, in milliseconds since
// 1970. A longer time to live is a mistake of units.
inline constexpr uint64_t kExpiresMsMax = 253'402'300'799'999;
// One writer's additions (and, apart, subtractions) in one counter entry.
inline constexpr uint64_t kTallyMax = uint64_t{1} << 62;
// A `json` document. Its size is that of its names and values, and
// kJsonBytesPerEntry more for each entry. A member has one entry, an element of
// an array two. Merges can exceed both limits.
inline constexpr size_t kJsonBytesMax = 1 << 20;
inline constexpr size_t kJsonBytesPerEntry = 8;
inline constexpr size_t kJsonEntriesMax = 32'768;
inline constexpr size_t kJsonDepthMax = 100;
// In a request. An atomic array can have a value for each two bytes.
inline constexpr size_t kJsonValuesMax =
    kJsonBytesMax / 2 + 2 * kJsonEntriesMax;
inline constexpr size_t kJsonStepsMax = 1'000;
// Other steps cost only as much as they write or remove.
inline constexpr size_t kJsonEntriesPassedMax = 4 * kJsonEntriesMax;
// A patch, and what it resolves to. Both say more than the document holds.
inline constexpr size_t kJsonEditBytesMax = 2 << 20;
// The token of a document has its entries.
inline constexpr size_t kJsonTokenBytesMax = 2 << 20;

static_assert(kElementBytesMax <= kValueBytesMax);
static_assert(kValueBytesMax < kReplyBytesMax);
static_assert(kReplyBytesMax < kDeltaBytesMax);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_LIMITS_H_
