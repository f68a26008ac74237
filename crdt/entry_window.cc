#include "crdt/entry_window.h"

#include <cstddef>
#include <utility>

#include "crdt/check.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

constexpr size_t kWindowEntries = 4096;
constexpr size_t kWindowEntriesPerLeafMin = 16;

}  // namespace

uint64_t CountHiddenEntries(const LeafPage& page) {
  uint64_t count = 0;
  for (const auto& [path, leaf] : page.leaves.children()) {
    if (const Total* const total = TotalOf(leaf)) count += total->count;
  }
  return count;
}

absl::Status OpenWindow(StateView& state, const ObjectId& object, Dot from,
                        LeafPage& page) {
  const uint64_t hidden = CountHiddenEntries(page);
  Store window;
  for (const auto& [path, held] : page.leaves.children()) {
    const Total* const total = TotalOf(held);
    const uint64_t room =
        total == nullptr
            ? held.size()
            : kWindowEntriesPerLeafMin + kWindowEntries * total->count / hidden;
    Leaf entries;
    const auto add = [&](Dot dot, const Tally& tally) {
      if (entries.size() == room) {
        page.entries_end = dot;
        return false;
      }
      entries.Append(dot, tally);
      return true;
    };
    DOVETAIL_RETURN_IF_ERROR(ForEachClientEntry(
        state, object, path, held,
        {from, page.entries_end.value_or(kClientDots.last)}, add));
    window.Set(path, Merged(Inside({from == kFirstWindow, {}}, held), entries));
  }
  page.leaves = std::move(window);
  return absl::OkStatus();
}

absl::Status WindowedPage::Add(const ObjectId& object, const LeafPage& window) {
  DOVETAIL_CHECK(next_.has_value());
  page_.written.Merge(window.written);
  if (window.truncated && (!page_.truncated || window.end < page_.end)) {
    page_.truncated = true;
    page_.end = window.end;
  }
  for (const auto& [path, leaf] : window.leaves.children()) {
    if (next_ == kFirstWindow) page_.leaves.Set(path, Inside({true, {}}, leaf));
    for (const Leaf::Entry& entry : leaf.entries()) {
      if (window.entries_end && entry.first >= *window.entries_end) break;
      if (!IsClientEntry(entry) || entry.first < *next_) continue;
      const auto& tally = std::get<Tally>(entry.second);
      if (!want_token_) {
        Count(tally, 1, totals_[path]);
      } else if (!tally.fully_reset()) {
        live_[path].Append(entry.first, tally);
        if (++live_count_ > kTokenEntriesMax)
          return TooWide(object, live_count_, kTokenEntriesMax);
      }
    }
  }
  next_ = window.entries_end;
  return absl::OkStatus();
}

LeafPage WindowedPage::Finish() && {
  for (const auto& [path, total] : totals_)
    live_[path] = Leaf(kTotalDot, total);
  for (const auto& [path, base] : page_.leaves.children())
    live_[path] = Merged(base, live_[path]);
  page_.leaves = {};
  for (auto& [path, leaf] : live_) {
    if (page_.Covers(path)) page_.leaves.Set(path, std::move(leaf));
  }
  return std::move(page_);
}

}  // namespace dovetail::crdt
