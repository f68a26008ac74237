#include "replica/partition/entry_rows.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

// Up to so many lookups are cheaper than an iterator.
constexpr uint64_t kEntryLookupsMax = 4;

}  // namespace

absl::StatusOr<crdt::Tally> DecodeEntryRow(crdt::Dot dot,
                                           absl::string_view row) {
  crdt::Reader in(row);
  in.ExpectVersion();
  const crdt::Payload tally = crdt::ReadPayload(in, crdt::Type::kCounter);
  if (!in.Finish().ok() || dot.counter == 0 || dot < crdt::kClientDots.first ||
      dot > crdt::kClientDots.last) {
    return absl::DataLossError("an entry of a wide counter is corrupt");
  }
  return std::get<crdt::Tally>(tally);
}

std::string EntryKey(absl::string_view leaf_key, crdt::Dot dot) {
  return absl::StrCat(leaf_key, crdt::EntryPath({}, dot).bytes());
}

std::string PlaceOf(absl::string_view leaf_key,
                    const crdt::Leaf::Entry& entry) {
  return crdt::IsClientEntry(entry) ? EntryKey(leaf_key, entry.first)
                                    : std::string(leaf_key);
}

KeyRange EntryKeys(absl::string_view leaf_key) {
  return {
      EntryKey(leaf_key, crdt::kClientDots.first),
      EntryKey(leaf_key, crdt::ClientDotsAfter(crdt::kClientDots.last).first)};
}

std::string LeafKeyOf(absl::string_view key) {
  if (!IsMiddleOfObject(key)) return std::string(key);
  const absl::StatusOr<ParsedRowKey> row = ParseRowKey(key);
  if (const auto entry =
          row.ok() ? crdt::ParseEntryPath(row->path) : std::nullopt) {
    key.remove_suffix(row->path.bytes().size() - entry->leaf.bytes().size());
  }
  return std::string(key);
}

crdt::Dot EntryRows::DotOf(absl::string_view key) const {
  const auto place = crdt::ParseEntryPath(
      crdt::Path::FromTrustedBytes(std::string(key.substr(leaf_key_.size()))));
  return place && place->leaf == crdt::Path() ? place->dot : crdt::Dot();
}

absl::Status EntryRows::Scan(const crdt::DotSpan& span,
                             crdt::StateView::EntryVisitor visit) {
  absl::Status damage;
  const auto show = [&](crdt::Dot dot, absl::string_view row) {
    const absl::StatusOr<crdt::Tally> tally = DecodeEntryRow(dot, row);
    damage = tally.status();
    return tally.ok() && visit(dot, *tally);
  };
  const uint64_t further = span.last.counter - span.first.counter;
  if (span.first.actor != span.last.actor || further >= kEntryLookupsMax) {
    DOVETAIL_RETURN_IF_ERROR(rows_.Scan(
        EntryKey(leaf_key_, span.first), EntryKey(leaf_key_, span.last) + '\0',
        [&](absl::string_view key, absl::string_view row) {
          return show(DotOf(key), row);
        }));
    return damage;
  }
  for (uint64_t i = 0; i <= further; ++i) {
    const crdt::Dot dot{span.first.actor, span.first.counter + i};
    DOVETAIL_ASSIGN_OR_RETURN(const std::string* const row,
                              rows_.Get(EntryKey(leaf_key_, dot)));
    if (row != nullptr && !show(dot, *row)) break;
  }
  return damage;
}

absl::StatusOr<crdt::Leaf> EntryRows::Read(
    absl::Span<const crdt::DotSpan> spans) {
  crdt::Leaf entries;
  const auto add = [&entries](crdt::Dot dot, const crdt::Tally& tally) {
    entries.Append(dot, tally);
    return true;
  };
  for (const crdt::DotSpan& span : spans)
    DOVETAIL_RETURN_IF_ERROR(Scan(span, add));
  return entries;
}

absl::StatusOr<crdt::Total> EntryRows::Recount() {
  crdt::Total total;
  const auto count = [&](absl::string_view key, absl::string_view row) {
    const crdt::Dot dot = DotOf(key);
    if (const absl::StatusOr<crdt::Tally> tally = DecodeEntryRow(dot, row);
        tally.ok()) {
      const crdt::Payload payload = *tally;
      Account(dot, nullptr, &payload, total);
    }
    return true;
  };
  const KeyRange all = EntryKeys(leaf_key_);
  DOVETAIL_RETURN_IF_ERROR(
      rows_.Scan(all.begin, all.end, count, ReadMode::kBackground));
  return total;
}

LeafSum EntryRows::Account(crdt::Dot dot, const crdt::Payload* before,
                           const crdt::Payload* after,
                           crdt::Total& total) const {
  const auto counted = [&](const crdt::Payload* tally, int sign) {
    if (tally == nullptr) return crdt::Leaf();
    crdt::Count(std::get<crdt::Tally>(*tally), sign, total);
    return crdt::Leaf(dot, *tally);
  };
  const LeafSum change = ChangeOfLeaf(object_.prefix, path_,
                                      counted(before, -1), counted(after, 1));
  const Hash128 hash = Add(DigestOf(total).sum, change.sum);
  total.hash_high = hash.high;
  total.hash_low = hash.low;
  return change;
}

void EntryRows::Replace(
    const crdt::Leaf& before, const crdt::Leaf& after, crdt::Total& total,
    absl::FunctionRef<void(std::string, const LeafSum&)> changed) {
  for (const auto& [dot, tally] : before.entries()) {
    if (after.Contains(dot)) continue;
    std::string key = EntryKey(leaf_key_, dot);
    rows_.Delete(key);
    changed(std::move(key), Account(dot, &tally, nullptr, total));
  }
  for (const auto& [dot, tally] : after.entries()) {
    const crdt::Payload* const old = before.Find(dot);
    if (old != nullptr && *old == tally) continue;
    std::string key = EntryKey(leaf_key_, dot);
    std::string row;
    crdt::Writer out(&row);
    out.Byte(crdt::kCodecVersion);
    crdt::AppendPayload(out, tally);
    // Most writers never come back, so only a read puts an entry in the cache.
    if (old == nullptr) {
      rows_.PutCold(key, std::move(row));
    } else {
      rows_.Overwrite(key, std::move(row));
    }
    changed(std::move(key), Account(dot, old, &tally, total));
  }
}

}  // namespace dovetail::replica
