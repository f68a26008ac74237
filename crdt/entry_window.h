// Quorum reads of wide leaves (wide_leaf.h) whose totals differ, or that need a
// token. Totals cannot be joined, so the replicas send the same page again and
// again, each time with the client entries of the next *window* of dots. Only
// the first window has the bases and the other leaves.
#ifndef DOVETAIL_CRDT_ENTRY_WINDOW_H_
#define DOVETAIL_CRDT_ENTRY_WINDOW_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/status/status.h"
#include "crdt/query.h"
#include "crdt/wide_leaf.h"

namespace dovetail::crdt {

inline constexpr Dot kFirstWindow = kClientDots.first;

// The entries that the heads in the page stand for.
uint64_t CountHiddenEntries(const LeafPage& page);

// Turns a page of `state` into its window that begins at `from`.
absl::Status OpenWindow(StateView& state, const ObjectId& object, Dot from,
                        LeafPage& page);

// Puts joined windows together, in constant memory unless a token is wanted.
class WindowedPage {
 public:
  explicit WindowedPage(bool want_token) : want_token_(want_token) {}

  // Where the next window begins; nullopt after the last.
  const std::optional<Dot>& next() const { return next_; }
  // Errors: ResourceExhausted if no token could hold the entries.
  absl::Status Add(const ObjectId& object, const LeafPage& window);
  LeafPage Finish() &&;

 private:
  bool want_token_;
  std::optional<Dot> next_ = kFirstWindow;
  LeafPage page_;  // without client entries
  std::map<Path, Total> totals_;
  std::map<Path, Leaf> live_;  // for a token, in place of those
  uint64_t live_count_ = 0;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_ENTRY_WINDOW_H_
