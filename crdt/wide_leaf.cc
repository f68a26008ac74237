#include "crdt/wide_leaf.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

// entry path = leaf path, 00 00, actor:64, counter:64, 01
// 00 00 occurs in no leaf path, and a row key that ends in 00 is a header's.
constexpr absl::string_view kEntryMark("\0\0", 2);
constexpr char kEntryEnd = 1;
constexpr size_t kEntrySuffixBytes = 19;

// A reset that cannot be atomic anyway goes in parts that block nobody for
// long.
constexpr size_t kEntriesPerResetPart = 2048;

Leaf Select(const Scope& scope, const Leaf& leaf, bool inside) {
  Leaf selected;
  for (const Leaf::Entry& entry : leaf.entries()) {
    if (entry.first != kTotalDot && scope.Has(entry) == inside)
      selected.Append(entry.first, entry.second);
  }
  return selected;
}

struct ResetPart {
  Leaf leaf;
  std::optional<Path> more_after;
};

absl::StatusOr<ResetPart> NextToReset(StateView& state, const ObjectId& object,
                                      const Path& path, const Leaf& held,
                                      std::optional<Dot> after,
                                      size_t bytes_max) {
  const Total* const total = TotalOf(held);
  const uint64_t live = total == nullptr ? held.size() : total->live;
  const size_t entries_max =
      after || live + held.size() > kEntriesPerResetMax + 1
          ? kEntriesPerResetPart
          : kEntriesPerResetMax;
  ResetPart part;
  std::string encoded;
  Writer out(&encoded);
  const auto add = [&](Dot dot, const Tally& tally) {
    if (tally.fully_reset()) return true;
    if (part.leaf.size() == entries_max || encoded.size() > bytes_max) {
      part.more_after = EntryPath(path, part.leaf.entries().back().first);
      return false;
    }
    AppendDot(out, dot);
    AppendPayload(out, tally);
    part.leaf.Append(dot, tally);
    return part.leaf.size() < live;
  };
  if (live > 0) {
    DOVETAIL_RETURN_IF_ERROR(
        ForEachClientEntry(state, object, path, held,
                           ClientDotsAfter(after.value_or(Dot())), add));
  }
  // The base goes last: a string's text may say when the rest expires.
  if (!part.more_after) part.leaf = Merged(Inside({true, {}}, held), part.leaf);
  return part;
}

}  // namespace

DotSpan ClientDotsAfter(Dot dot) {
  dot = std::min(dot, kClientDots.last);
  const Dot next = dot.counter < UINT64_MAX
                       ? Dot{dot.actor, dot.counter + 1}
                       : Dot{ActorId{ActorBits(dot.actor) + 1}, 1};
  return {std::max(next, kClientDots.first), kClientDots.last};
}

size_t CountClientEntries(const Leaf& leaf) {
  return static_cast<size_t>(
      std::ranges::count_if(leaf.entries(), IsClientEntry));
}

void Count(const Tally& tally, int sign, Total& total) {
  const absl::int128 value = absl::int128(tally.added - tally.reset_added) -
                             (tally.subtracted - tally.reset_subtracted);
  const absl::int128 sum = SumOf(total) + value * sign;
  total.sum_high = absl::Int128High64(sum);
  total.sum_low = absl::Int128Low64(sum);
  total.count += static_cast<uint64_t>(sign);
  if (!tally.fully_reset()) total.live += static_cast<uint64_t>(sign);
}

Path EntryPath(const Path& leaf, Dot dot) {
  std::string bytes;
  bytes.reserve(leaf.bytes().size() + kEntrySuffixBytes);
  Writer out(&bytes);
  out.Raw(leaf.bytes());
  out.Raw(kEntryMark);
  out.Fixed64(ActorBits(dot.actor));
  out.Fixed64(dot.counter);
  out.Byte(kEntryEnd);
  return Path::FromTrustedBytes(std::move(bytes));
}

std::optional<EntryPlace> ParseEntryPath(const Path& path) {
  const absl::string_view bytes = path.bytes();
  if (bytes.size() < kEntrySuffixBytes || bytes.back() != kEntryEnd)
    return std::nullopt;
  const size_t mark = bytes.size() - kEntrySuffixBytes;
  if (bytes.substr(mark, kEntryMark.size()) != kEntryMark) return std::nullopt;
  Reader in(bytes.substr(mark + kEntryMark.size()));
  return EntryPlace{Path::FromTrustedBytes(std::string(bytes.substr(0, mark))),
                    {ActorId{in.Fixed64()}, in.Fixed64()}};
}

Scope Scope::Of(bool base, std::vector<DotSpan> spans) {
  std::ranges::sort(spans);
  Scope scope{base, {}};
  for (const DotSpan& span : spans) {
    if (span.last < span.first) continue;
    if (scope.spans.empty() || scope.spans.back().last < span.first) {
      scope.spans.push_back(span);
    } else {
      scope.spans.back().last = std::max(scope.spans.back().last, span.last);
    }
  }
  return scope;
}

Scope Scope::Of(const DotRun& events, const DeltaLeaf& leaf) {
  std::vector<DotSpan> spans;
  if (IsClient(events.actor))
    spans.push_back(
        {{events.actor, events.first}, {events.actor, events.last()}});
  for (const Dot dot : ClientDotsOf(leaf)) spans.push_back({dot, dot});
  return Of(/*base=*/true, std::move(spans));
}

bool Scope::Meets(const DotSpan& span) const {
  const auto it =
      std::ranges::lower_bound(spans, span.first, {}, &DotSpan::last);
  return it != spans.end() && it->first <= span.last;
}

bool Scope::Has(const Leaf::Entry& entry) const {
  return IsClientEntry(entry) ? Meets({entry.first, entry.first}) : base;
}

std::vector<Dot> ClientDotsOf(const DeltaLeaf& leaf) {
  std::vector<Dot> dots;
  for (const auto& [dot, payload] : leaf.store.entries()) {
    if (IsClient(dot.actor)) dots.push_back(dot);
  }
  for (const Dot dot : leaf.superseded) {
    if (IsClient(dot.actor)) dots.push_back(dot);
  }
  if (dots.size() > 1) std::ranges::sort(dots);
  return dots;
}

Leaf Inside(const Scope& scope, const Leaf& leaf) {
  return Select(scope, leaf, /*inside=*/true);
}

Leaf Outside(const Scope& scope, const Leaf& leaf) {
  return Select(scope, leaf, /*inside=*/false);
}

Leaf Merged(const Leaf& a, const Leaf& b) {
  Leaf merged;
  const auto* next = b.entries().begin();
  const auto* const end = b.entries().end();
  for (const auto& [dot, payload] : a.entries()) {
    for (; next != end && next->first < dot; ++next)
      merged.Append(next->first, next->second);
    const bool both = next != end && next->first == dot;
    // A tally that a token has made up gives way to a text, as in the join.
    merged.Append(dot, both && std::holds_alternative<Tally>(payload)
                           ? next->second
                           : payload);
    if (both) ++next;
  }
  for (; next != end; ++next) merged.Append(next->first, next->second);
  return merged;
}

absl::Status ForEachClientEntry(StateView& state, const ObjectId& object,
                                const Path& path, const Leaf& held,
                                const DotSpan& span,
                                StateView::EntryVisitor visit) {
  if (span.last < span.first) return absl::OkStatus();
  if (TotalOf(held) != nullptr)
    return state.ScanEntries(object, path, span, visit);
  const Leaf::Entries& entries = held.entries();
  for (const auto* it = std::ranges::lower_bound(entries, span.first, {},
                                                 &Leaf::Entry::first);
       it != entries.end() && it->first <= span.last; ++it) {
    if (IsClientEntry(*it) && !visit(it->first, std::get<Tally>(it->second)))
      break;
  }
  return absl::OkStatus();
}

absl::StatusOr<Leaf> ExcerptOf(StateView& state, const ObjectId& object,
                               const Path& path, const Leaf& held,
                               const Scope& scope) {
  Leaf entries;
  const auto add = [&entries](Dot dot, const Tally& tally) {
    entries.Append(dot, tally);
    return true;
  };
  for (const DotSpan& span : scope.spans) {
    DOVETAIL_RETURN_IF_ERROR(
        ForEachClientEntry(state, object, path, held, span, add));
  }
  if (!scope.base) return entries;
  return Merged(Inside({true, {}}, held), entries);
}

absl::Status Expand(StateView& state, const ObjectId& object, const Path& path,
                    Entries which, size_t entries_max, Leaf& held) {
  const Total* const total = TotalOf(held);
  if (total == nullptr) return absl::OkStatus();
  const uint64_t count = which == Entries::kAll ? total->count : total->live;
  if (count > entries_max) return TooWide(object, count, entries_max);
  Leaf entries;
  const auto add = [&](Dot dot, const Tally& tally) {
    if (which == Entries::kAll || !tally.fully_reset())
      entries.Append(dot, tally);
    return entries.size() < count;
  };
  if (count > 0)
    DOVETAIL_RETURN_IF_ERROR(state.ScanEntries(object, path, kClientDots, add));
  held.Erase(kTotalDot);
  held = Merged(held, entries);
  return absl::OkStatus();
}

absl::Status TooWide(const ObjectId& object, uint64_t entries,
                     size_t entries_max) {
  return absl::ResourceExhaustedError(
      absl::StrCat(ToString(object), " has additions from at least ", entries,
                   " sessions and edge starts, and this request would have to "
                   "list them all; the limit is ",
                   entries_max,
                   ". Adding, reading without a token, and a reset or delete "
                   "without a token or id still work"));
}

absl::Status ScanResetParts(
    StateView& state, const ObjectId& object, const Path& after,
    size_t bytes_max,
    absl::FunctionRef<absl::Status(const Path&, LeafVisitor)> scan,
    absl::FunctionRef<bool(const Path&, const Leaf&,
                           const std::optional<Path>&)>
        visit) {
  absl::Status status;
  const auto visit_part = [&](const Path& path, const Leaf& held,
                              std::optional<Dot> last) {
    const absl::StatusOr<ResetPart> part =
        NextToReset(state, object, path, held, last, bytes_max);
    status = part.status();
    return part.ok() && visit(path, part->leaf, part->more_after) &&
           !part->more_after;
  };
  const std::optional<EntryPlace> inside = ParseEntryPath(after);
  if (inside) {
    DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, state.Get(object, inside->leaf));
    // A leaf with an empty path is all of its object's value.
    if (!visit_part(inside->leaf, held, inside->dot) || inside->leaf == Path())
      return status;
  }
  DOVETAIL_RETURN_IF_ERROR(scan(
      inside ? inside->leaf : after, [&](const Path& path, const Leaf& leaf) {
        return TotalOf(leaf) == nullptr ? visit(path, leaf, std::nullopt)
                                        : visit_part(path, leaf, std::nullopt);
      }));
  return status;
}

}  // namespace dovetail::crdt
