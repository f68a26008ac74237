#include "replica/partition/object_rows.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/types/order.h"
#include "replica/hash.h"
#include "replica/partition/entry_rows.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {
namespace {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

// A larger row is cached on first use, so that a bulk load evicts no hot rows.
constexpr size_t kCachedNewRowBytesMax = 2 << 10;

// Whether the place is a leaf with tallies. A field's path ends in its type.
bool IsCounterPath(crdt::Type root, const Path& place) {
  const std::string& bytes = place.bytes();
  return crdt::HasTallies(
      bytes.empty() ? root : static_cast<crdt::Type>(bytes.back()));
}

// Only commands ask for it.
bool HasStoredOrder(const ObjectId& object) {
  return crdt::IsOrdered(object.type) && IsRedisBucket(object.bucket);
}

// `header` has the counts and times after a join that brought `written`.
void JoinWriteTime(const ObjectId& object, const ObjectExpiry& before,
                   const std::optional<crdt::WriteTime>& written,
                   ObjectExpiry& header) {
  if (!written && !header.recorded) return;
  crdt::WriteTime joined = before.written();
  if (written && DOVETAIL_MUTANT("ttl: a write time is assigned"))
    joined.at_ms = 0;
  if (written) joined.Merge(*written);
  // Earlier releases did not say whether a value has a TTL. Outside of Redis
  // their defaults were not provisional, so this does not cancel those.
  const bool is_unknown = !written && header.visible > before.visible &&
                          !IsRedisBucket(object.bucket);
  // A string's text takes its time along, and a default may follow in another
  // leaf. So a write of a value says for itself whether that has a time.
  const bool loses_time = before.times.latest_ms > 0 &&
                          header.times.latest_ms == 0 &&
                          (!written || written->at_ms == 0);
  if (is_unknown || loses_time) joined.untimed = true;
  if (header.visible == 0 && (before.visible > 0 || before.times.latest_ms > 0))
    joined.untimed = false;
  header.recorded = joined;
}

}  // namespace

void ObjectRows::LocateKeys(const ObjectId& object) {
  if (!located_.header_key.empty() && located_.object == object) return;
  keep_located_ = false;
  located_.object = object;
  located_.key = KeyOf(object);
  located_.key.CopyHeaderKey(located_.header_key);
}

bool ObjectRows::IsInPartition(const ObjectId& object) {
  LocateKeys(object);
  return PartitionOfHash({located_.key.hash_high, 0}, partitions_) ==
         partition_;
}

absl::StatusOr<ObjectRows::Located*> ObjectRows::Locate(
    const ObjectId& object) {
  LocateKeys(object);
  if (keep_located_ && located_.changes == rows_.changes()) return &located_;
  keep_located_ = false;
  located_.header = ObjectHeader();
  located_.changes = rows_.changes();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* row,
                            rows_.Get(located_.header_key));
  located_.stored = row != nullptr;
  if (row != nullptr)
    DOVETAIL_RETURN_IF_ERROR(ReadHeader(object, *row, located_.header));
  keep_located_ = true;
  return &located_;
}

absl::StatusOr<Leaf> ObjectRows::ReadLeafRow(const Located& at,
                                             const Path& path,
                                             crdt::Type leaf_type) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* row,
                            rows_.Get(at.key.LeafKey(path)));
  if (row == nullptr) return Leaf();
  return DecodeLeafRow(at.object, leaf_type, *row);
}

absl::StatusOr<Leaf> ObjectRows::Get(const ObjectId& object, const Path& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  if (at->header.exploded) {
    // Asked with every read, and mostly not there.
    if (path.IsExpiry() && at->header.times.latest_ms == 0 &&
        object.type != crdt::Type::kString)
      return Leaf();
    return ReadLeafRow(*at, path, crdt::LeafTypeOf(object.type, path.bytes()));
  }
  const Leaf* leaf = at->header.leaves.Find(path);
  // Not with ?:, whose result would be const, and be copied once more.
  if (leaf == nullptr) return Leaf();
  return *leaf;
}

absl::Status ObjectRows::Scan(
    const ObjectId& object, const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  return ScanUpTo(object, prefix, after, Path(), visit);
}

absl::Status ObjectRows::ScanBetween(
    const ObjectId& object, const Path& after, const Path& last,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  return ScanUpTo(
      object, Path(), after, last, [&](const Path& path, const Leaf& leaf) {
        return (last == Path() || path <= last) && visit(path, leaf);
      });
}

absl::Status ObjectRows::ScanUpTo(
    const ObjectId& object, const Path& prefix, const Path& after,
    const Path& last, absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  if (!at->header.exploded) {
    // Taken out, since `visit` may ask for another object.
    keep_located_ = false;
    const crdt::Store leaves = std::move(at->header.leaves);
    return crdt::StoreView(leaves).Scan(object, prefix, after, visit);
  }
  if (IsCounterPath(object.type,
                    prefix)) {  // lookups are cheaper than an iterator
    crdt::Store leaves;
    for (const Path& path : {prefix, Path::OfExpiry()}) {
      DOVETAIL_ASSIGN_OR_RETURN(Leaf leaf, Get(object, path));
      leaves.Set(path, std::move(leaf));
    }
    return crdt::StoreView(leaves).Scan(object, prefix, after, visit);
  }
  const std::string first = at->key.LeafKey(prefix);
  std::string begin = first;
  if (!after.bytes().empty()) {
    begin = std::max(begin, RangeEnd(at->key.LeafKey(after)));
  }
  const bool bounded =
      last != Path() && !DOVETAIL_MUTANT("rows: a scan has no end");
  const std::string end =
      bounded ? at->key.LeafKey(last) + '\0' : RangeEnd(first);
  return ScanLeafRows(object, at->key.prefix.size() + 1,
                      {std::move(begin), end}, visit);
}

absl::Status ObjectRows::ScanLeafRows(const ObjectId& object, size_t path_at,
                                      KeyRange range, crdt::LeafVisitor visit) {
  absl::Status damage;
  while (range.begin < range.end) {
    std::string after_entries;
    const auto show = [&](absl::string_view row_key, absl::string_view value) {
      const Path path =
          Path::FromTrustedBytes(std::string(row_key.substr(path_at)));
      const absl::StatusOr<Leaf> leaf = DecodeFoundLeafRow(object, path, value);
      damage = leaf.status();
      if (!leaf.ok() || !visit(path, *leaf)) return false;
      if (crdt::TotalOf(*leaf) != nullptr)
        after_entries = EntryKeys(row_key).end;
      return after_entries.empty();
    };
    DOVETAIL_RETURN_IF_ERROR(rows_.Scan(range.begin, range.end, show));
    if (after_entries.empty()) break;
    range.begin = std::move(after_entries);
  }
  return damage;
}

absl::Status ObjectRows::ScanEntries(const ObjectId& object, const Path& path,
                                     const crdt::DotSpan& span,
                                     EntryVisitor visit) {
  const ObjectKey key = KeyOf(object);
  return EntryRows(rows_, key, path).Scan(span, visit);
}

absl::StatusOr<Leaf> ObjectRows::GetExcerpt(const ObjectId& object,
                                            const Path& path,
                                            const crdt::Scope& scope) {
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf held, Get(object, path));
  return crdt::ExcerptOf(*this, object, path, held, scope);
}

absl::StatusOr<bool> ObjectRows::IsListed(const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.visible > 0;
}

absl::StatusOr<bool> ObjectRows::Exists(const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.count > 0;
}

absl::StatusOr<ObjectRows::Expiring> ObjectRows::ExpiryOf(
    const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return Expiring{at->header, at->header.exploded, at->header.count};
}

absl::StatusOr<crdt::WriteTime> ObjectRows::WriteTimeOf(
    const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.written();
}

absl::Status ObjectRows::ResetWriteTime(const ObjectId& object,
                                        crdt::WriteTime to) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  const ObjectExpiry before = at->header;
  at->header.recorded = to;
  DOVETAIL_RETURN_IF_ERROR(
      WriteHeader(*at, DigestLeafOf(at->key.hash_high, partitions_)));
  WriteIndex(*at, before);
  at->changes = rows_.changes();
  return absl::OkStatus();
}

absl::StatusOr<std::optional<uint64_t>> ObjectRows::CountVisible(
    const ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const Located* at, Locate(object));
  return at->header.visible;
}

absl::Status ObjectRows::Update(const ObjectId& object, const Path& path,
                                LazyScope scope, Change change,
                                SumChanges& changes,
                                const std::optional<crdt::WriteTime>& written) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  const ObjectHeader& header = at->header;
  const crdt::Type leaf_type = crdt::LeafTypeOf(object.type, path.bytes());
  Leaf in_row;
  if (header.exploded) {
    DOVETAIL_ASSIGN_OR_RETURN(in_row, ReadLeafRow(*at, path, leaf_type));
  }
  const Leaf* const in_header = header.leaves.Find(path);
  const Leaf& before = in_header != nullptr ? *in_header : in_row;
  Leaf after = before;
  if (crdt::TotalOf(before) != nullptr) {
    EntryRows rows(rows_, at->key, path);
    DOVETAIL_ASSIGN_OR_RETURN(Leaf entries, rows.Read(scope().spans));
    after.Erase(crdt::kTotalDot);
    after = crdt::Merged(after, entries);
    DOVETAIL_RETURN_IF_ERROR(change(after));
    // A text replaces an entry that a lying client has put under its dot.
    for (const auto& [dot, payload] : after.entries()) {
      if (!std::holds_alternative<crdt::Text>(payload) ||
          !crdt::IsClient(dot.actor) || before.Contains(dot))
        continue;
      DOVETAIL_ASSIGN_OR_RETURN(const Leaf planted, rows.Read({{dot, dot}}));
      entries = crdt::Merged(entries, planted);
    }
    return StoreWide(*at, path, before, entries, after, changes, written);
  }
  DOVETAIL_RETURN_IF_ERROR(change(after));
  if (ShouldBeWide(after)) {
    DOVETAIL_MARK("wide: a leaf becomes wide");
    return StoreWide(*at, path, before, Leaf(), after, changes, written);
  }
  if (after == before) return absl::OkStatus();
  return StoreLeaf(*at, path, leaf_type, before, std::move(after), 0, changes,
                   written);
}

absl::Status ObjectRows::UpdateExcerpt(
    const ObjectId& object, const Path& path, const crdt::Scope& scope,
    Change change, SumChanges& changes,
    const std::optional<crdt::WriteTime>& written) {
  const bool whole = scope.base && !IsCounterPath(object.type, path);
  const auto within = [&](Leaf& held) {
    if (whole) return change(held);
    Leaf excerpt = crdt::Inside(scope, held);
    DOVETAIL_RETURN_IF_ERROR(change(excerpt));
    held =
        crdt::Merged(crdt::Outside(scope, held), crdt::Inside(scope, excerpt));
    return absl::OkStatus();
  };
  return Update(
      object, path, [&scope] { return scope; }, within, changes, written);
}

absl::Status ObjectRows::StoreWide(
    Located& at, const Path& path, Leaf before, const Leaf& old_entries,
    const Leaf& after, SumChanges& changes,
    const std::optional<crdt::WriteTime>& written) {
  const uint16_t digest_leaf = DigestLeafOf(at.key.hash_high, partitions_);
  if (!at.header.exploded) {
    keep_located_ = false;  // in case of an error
    DOVETAIL_RETURN_IF_ERROR(CheckNoRows(at, digest_leaf));
    Explode(at);
  }
  int64_t entry_rows = 0;
  const auto changed = [&](std::string key, const LeafSum& change) {
    entry_rows += change.count;
    if (has_sums_) AddChange(digest_leaf, change, changes);
    if (pieces_.Has(digest_leaf))
      pieces_.Note(digest_leaf, std::move(key), {change, change.count, 0});
  };
  const crdt::Scope base{true, {}};
  EntryRows entries(rows_, at.key, path);
  crdt::Total total =
      crdt::TotalOf(before) == nullptr ? crdt::Total() : *crdt::TotalOf(before);
  bool fits = old_entries.size() <= total.count;
  entries.Replace(old_entries, crdt::Outside(base, after), total, changed);
  Leaf head = crdt::Inside(base, after);
  if (total.count > options_.narrow_entries_max) {
    fits = fits && total.live <= total.count;
    head.Set(crdt::kTotalDot, total);
  } else {
    DOVETAIL_MARK("wide: a leaf becomes narrow again");
    DOVETAIL_ASSIGN_OR_RETURN(const Leaf rest,
                              entries.Read({crdt::kClientDots}));
    entries.Replace(rest, Leaf(), total, changed);
    fits = fits && total == crdt::Total();
    head = crdt::Merged(head, rest);
  }
  if (!fits) {
    return absl::DataLossError(absl::StrCat("the total of ",
                                            crdt::ToString(at.object),
                                            " does not match its entries"));
  }
  if (head == before) return absl::OkStatus();
  return StoreLeaf(at, path, crdt::LeafTypeOf(at.object.type, path.bytes()),
                   before, std::move(head), entry_rows, changes, written);
}

absl::StatusOr<bool> ObjectRows::RecountHead(const ObjectId& object,
                                             const Path& path,
                                             SumChanges& changes) {
  DOVETAIL_ASSIGN_OR_RETURN(Located* const at, Locate(object));
  if (!at->header.exploded) return true;
  const crdt::Type type = crdt::LeafTypeOf(object.type, path.bytes());
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf before, ReadLeafRow(*at, path, type));
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Total total,
                            EntryRows(rows_, at->key, path).Recount());
  const bool had_head = crdt::TotalOf(before) != nullptr;
  if (!had_head && total.count == 0) return true;
  Leaf head = crdt::Inside({true, {}}, before);
  if (total.count > 0) head.Set(crdt::kTotalDot, total);
  if (head != before) {
    DOVETAIL_RETURN_IF_ERROR(StoreLeaf(*at, path, type, before, std::move(head),
                                       0, changes, std::nullopt));
  }
  return had_head;
}

absl::Status ObjectRows::SetExpiryOfLargeString(Located& at) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const Leaf setting,
      ReadLeafRow(at, Path::OfExpiry(), crdt::Type::kExpiry));
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf value,
                            ReadLeafRow(at, Path(), crdt::Type::kString));
  at.header.times = crdt::ExpiryTimes::Of(crdt::Type::kString, setting, value);
  return absl::OkStatus();
}

absl::Status ObjectRows::StoreLeaf(
    Located& at, const Path& path, crdt::Type leaf_type, const Leaf& before,
    Leaf&& after, int64_t entry_rows, SumChanges& changes,
    const std::optional<crdt::WriteTime>& written) {
  const ObjectId& object = at.object;
  const ObjectKey& key = at.key;
  ObjectHeader& header = at.header;
  watches_.OnChange(object.bucket, object.key);
  intents_changed_ |= object.bucket == kIntentBucket;
  if (leaf_type == crdt::Type::kJson) indexes_.OnChange(object, before, after);
  const bool was_visible = crdt::IsVisible(leaf_type, before);
  const bool is_visible = crdt::IsVisible(leaf_type, after);
  const int shown = (is_visible ? 1 : 0) - (was_visible ? 1 : 0);
  const uint16_t digest_leaf = DigestLeafOf(key.hash_high, partitions_);
  const LeafSum of_sum =
      has_sums_ ? ChangeOfLeaf(key.prefix, path, before, after) : LeafSum();
  AddChange(digest_leaf, of_sum, changes);
  if (pieces_.Has(digest_leaf)) {
    pieces_.Note(
        digest_leaf, key.LeafKey(path),
        {of_sum, (after.empty() ? 0 : 1) - (before.empty() ? 0 : 1), shown});
  }
  const ObjectExpiry was = header;
  header.visible += static_cast<uint64_t>(shown);
  const uint64_t count_before = header.count;
  header.count += static_cast<uint64_t>(entry_rows);
  header.count += after.empty() ? 0 : 1;
  header.count -= before.empty() ? 0 : 1;
  if (header.exploded) {
    KeepOrder(at, path, before, after);
    if (after.empty()) {
      DOVETAIL_MARK("rows: a leaf of a large object is gone");
      if (!DOVETAIL_MUTANT("rows: a leaf of a large object stays")) {
        rows_.Delete(key.LeafKey(path));
      }
    } else {
      PutLeafRow(key.LeafKey(path), leaf_type, after);
    }
    if (object.type == crdt::Type::kString) {
      DOVETAIL_RETURN_IF_ERROR(SetExpiryOfLargeString(at));
    } else if (path.IsExpiry()) {
      header.times = crdt::ExpiryTimes::Of(object.type, after, Leaf());
    }
  } else {
    header.leaves.Set(path, std::move(after));
    if (object.type == crdt::Type::kString || leaf_type == crdt::Type::kExpiry)
      header.times = crdt::ExpiryTimes::Of(object.type, header.leaves);
  }
  JoinWriteTime(object, was, written, header);
  // A changed payload alone leaves the header of a large object alone.
  if (!header.exploded || header.count != count_before || was != header)
    DOVETAIL_RETURN_IF_ERROR(WriteHeader(at, digest_leaf));
  DOVETAIL_MARK_IF("rows: leaves that nobody can see",
                   header.count > 0 && header.visible == 0);
  DOVETAIL_MARK_IF("index: an object with hidden leaves appears again",
                   was.visible == 0 && header.visible > 0 && count_before > 0);
  WriteIndex(at, was);
  const bool is_hidden = header.count > 0 && header.visible == 0;
  if (has_sums_ && MayKeepRemovals(object.type) &&
      is_hidden != (count_before > 0 && was.visible == 0)) {
    is_hidden ? rows_.PutOther(Family::kIndex, HiddenKey(object), "")
              : rows_.DeleteOther(Family::kIndex, HiddenKey(object));
  }
  at.changes = rows_.changes();
  return absl::OkStatus();
}

absl::Status ObjectRows::IndexDocument(const ObjectId& object) {
  LocateKeys(object);
  const bool was_cached = rows_.Cached(located_.header_key) != nullptr;
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf document, Get(object, Path()));
  indexes_.Build(object, document);
  if (!was_cached) rows_.Evict(located_.header_key);
  return absl::OkStatus();
}

void ObjectRows::KeepOrder(const Located& at, const Path& path,
                           const Leaf& before, const Leaf& after) {
  if (!HasStoredOrder(at.object)) return;
  StoredOrder order = OrderOf(at.object);
  order.Replace(path, crdt::OrderKeyOf(at.object.type, path, before),
                crdt::OrderKeyOf(at.object.type, path, after));
  if (at.header.visible == 0) order.Clear();
}

void ObjectRows::WriteIndex(const Located& at, const ObjectExpiry& before) {
  const ObjectId& object = at.object;
  const ObjectHeader& now = at.header;
  if (now.times.latest_ms == 0 && before.times.latest_ms == 0 &&
      (now.visible > 0) == (before.visible > 0))
    return;
  if (now.visible > 0 &&
      (before.visible == 0 || now.expires_ms() != before.expires_ms())) {
    rows_.PutOther(Family::kIndex, IndexKey(object),
                   IndexValue(now.expires_ms()));
  } else if (before.visible > 0 && now.visible == 0) {
    DOVETAIL_MARK("index: an object vanishes");
    if (!DOVETAIL_MUTANT("index: keeps what is gone")) {
      rows_.DeleteOther(Family::kIndex, IndexKey(object));
    }
  }
  // The scrub of earlier releases expects an entry for "never".
  const auto lists_never = [&object](const ObjectExpiry& it) {
    return it.times.is_never() && !it.recorded &&
           object.type != crdt::Type::kString;
  };
  const auto due_ms = [](const ObjectExpiry& it) -> uint64_t {
    return it.is_cancelled() &&
                   DOVETAIL_MUTANT("ttl: a cancelled time is not indexed")
               ? 0
               : it.due_ms();
  };
  if (due_ms(now) == due_ms(before) && lists_never(now) == lists_never(before))
    return;
  const PartitionId partition =
      PartitionOfHash({at.key.hash_high, 0}, partitions_);
  const auto remove = [&](uint64_t at_ms) {
    rows_.DeleteOther(Family::kMeta, ExpiryKey(partition, at_ms, object));
  };
  if (before.due_ms() > 0) remove(before.due_ms());
  if (lists_never(before)) remove(crdt::kExpiresMsMax);
  if (lists_never(now)) PutExpiryEntry(partition, crdt::kExpiresMsMax, object);
  if (due_ms(now) > 0) PutExpiryEntry(partition, due_ms(now), object);
}

void ObjectRows::PutExpiryEntry(PartitionId partition, uint64_t at_ms,
                                const ObjectId& object) {
  ++expiries_set_;
  earliest_expiry_ = std::min(earliest_expiry_, at_ms);
  rows_.PutOther(Family::kMeta, ExpiryKey(partition, at_ms, object), "");
}

void ObjectRows::PutLeafRow(absl::string_view key, crdt::Type leaf_type,
                            const Leaf& leaf) {
  std::string bytes = EncodeLeafRow(leaf_type, leaf);
  // Or a set that grows would wash all other rows out of the cache.
  if (leaf_type == crdt::Type::kSet)
    return rows_.PutCold(key, std::move(bytes));
  if (has_sums_ && !DOVETAIL_BUGGIFY("rows: as before release 0.4.0"))
    AddCheckByte(CheckByteOf(leaf_type, leaf), bytes);
  rows_.Put(key, std::move(bytes));
}

void ObjectRows::PutHeader(Located& at, std::string row) {
  if (std::exchange(at.stored, true)) {
    rows_.Overwrite(at.header_key, std::move(row));
  } else if (row.size() > kCachedNewRowBytesMax) {
    rows_.PutCold(at.header_key, std::move(row));
  } else {
    rows_.Put(at.header_key, std::move(row));
  }
}

absl::Status ObjectRows::WriteHeader(Located& at, uint16_t digest_leaf) {
  ObjectHeader& header = at.header;
  if (header.count == 0) {
    DOVETAIL_MARK_IF("rows: a large object is gone", header.exploded);
    rows_.Delete(at.header_key);
    at.stored = false;
    header = ObjectHeader();
    return absl::OkStatus();
  }
  if (!header.exploded) {
    std::string bytes = EncodeInline(at.object.type, header.leaves, header);
    if (has_sums_ && !DOVETAIL_BUGGIFY("rows: as before release 0.4.0"))
      AddCheckByte(CheckByteOf(at.object.type, header.leaves), bytes);
    const bool small = bytes.size() <= options_.inline_bytes_max;
    // A single leaf gains nothing by a row of its own. When a string expires
    // depends on both of its leaves.
    if (header.count == 1 || at.object.type == crdt::Type::kString ||
        (header.count <= options_.inline_leaves_max && small &&
         !DOVETAIL_BUGGIFY("rows: a small object gets a row per leaf")) ||
        DOVETAIL_BUGGIFY("rows: a large object stays in one")) {
      PutHeader(at, std::move(bytes));
      keep_located_ = true;
      return absl::OkStatus();
    }
    DOVETAIL_RETURN_IF_ERROR(CheckNoRows(at, digest_leaf));
    Explode(at);
  }
  DOVETAIL_MARK_IF("rows: a large object has become small",
                   header.count <= options_.inline_leaves_max);
  PutHeader(at, EncodeExplodedHeader(at.object.type, header));
  return absl::OkStatus();
}

// Rows whose header was lost would be the object's again, and with them what
// was removed meanwhile. In one piece with the header the scrub finds them by
// it; beyond, they alone make pieces begin there.
absl::Status ObjectRows::CheckNoRows(const Located& at, uint16_t digest_leaf) {
  const std::string end = RangeEnd(at.key.prefix);
  if (!pieces_.BeginsBetween(digest_leaf, at.key.prefix, end)) {
    return absl::OkStatus();
  }
  bool found = false;
  DOVETAIL_RETURN_IF_ERROR(
      rows_.Scan(at.key.HeaderKey() + '\0', end,
                 [&](absl::string_view, absl::string_view) {
                   found = true;
                   return false;
                 }));
  if (!found) return absl::OkStatus();
  DOVETAIL_MARK("rows: some are left of a header that was lost");
  return absl::DataLossError(absl::StrCat("rows of ", crdt::ToString(at.object),
                                          " have no object header"));
}

void ObjectRows::Explode(Located& at) {
  DOVETAIL_MARK("rows: an object gets a row per leaf");
  for (const auto& [path, leaf] : at.header.leaves.children()) {
    PutLeafRow(at.key.LeafKey(path),
               crdt::LeafTypeOf(at.object.type, path.bytes()), leaf);
  }
  if (HasStoredOrder(at.object)) {
    StoredOrder order = OrderOf(at.object);
    order.Clear();
    for (const auto& [path, leaf] : at.header.leaves.children()) {
      order.Replace(path, std::nullopt,
                    crdt::OrderKeyOf(at.object.type, path, leaf));
    }
  }
  at.header.leaves = crdt::Store();
  at.header.exploded = true;
}

}  // namespace dovetail::replica
