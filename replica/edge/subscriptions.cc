#include "replica/edge/subscriptions.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr char kSubscriptionsKey[] = "eu";
constexpr absl::string_view kCursorPrefix = "ep";

void AppendSubscription(crdt::Writer& out, const Subscription& subscription) {
  out.Bytes(subscription.bucket);
  out.Bytes(subscription.prefix);
}

Subscription ReadSubscription(crdt::Reader& in) {
  return {std::string(in.Bytes(in.remaining())),
          std::string(in.Bytes(in.remaining()))};
}

std::string EncodeCursor(const FollowCursor& cursor) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  cursor.AppendTo(out);
  return bytes;
}

}  // namespace

absl::Status Subscriptions::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, kSubscriptionsKey));
  if (bytes) {
    crdt::Reader in(*bytes);
    in.ExpectVersion();
    for (size_t left = in.Count(4); left > 0 && in.ok(); --left) {
      Entry& entry = book_.entries[ReadSubscription(in)];
      entry = {static_cast<State>(in.Byte()),
               std::string(in.Bytes(bytes->size()))};
      if (entry.state > State::kRefused) in.Fail("unknown state");
    }
    for (size_t left = in.Count(2); left > 0 && in.ok(); --left) {
      book_.left.insert(ReadSubscription(in));
    }
    if (!in.Finish().ok()) {
      return absl::DataLossError("the stored subscriptions are corrupt");
    }
  }
  FindKeys();
  DOVETAIL_RETURN_IF_ERROR(
      storage_.Scan(Family::kMeta, kCursorPrefix, RangeEnd(kCursorPrefix),
                    [this](absl::string_view key, absl::string_view value) {
                      crdt::Reader in(value);
                      in.ExpectVersion();
                      const FollowCursor cursor = FollowCursor::ReadFrom(in);
                      const auto partition =
                          static_cast<uint16_t>(ReadBigEndian(key.substr(2)));
                      // Without its cursor a partition is compared, which
                      // mends the damage.
                      if (in.Finish().ok())
                        cursors_[PartitionId{partition}] = cursor;
                      return true;
                    }));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> json,
      storage_.Get(Family::kMeta, migration::kJsonStateKey));
  json_ = migration::JsonStateOf(json, !cursors_.empty());
  if (json_.is_saved) return absl::OkStatus();
  for (auto& [partition, cursor] : cursors_) cursor.BeginComparing();
  return absl::OkStatus();
}

void Subscriptions::FindKeys() {
  active_.clear();
  std::vector<Subscription> whole;
  for (const auto& [subscription, entry] : book_.entries) {
    if (entry.state != State::kRefused) active_.push_back(subscription);
    if (entry.state == State::kWhole) whole.push_back(subscription);
  }
  keys_ = SubscribedKeys(active_);
  whole_ = SubscribedKeys(std::move(whole));
}

absl::Status Subscriptions::Save(Book book, CommitMode mode, SpaceUse use) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Varint(book.entries.size());
  for (const auto& [subscription, entry] : book.entries) {
    AppendSubscription(out, subscription);
    out.Byte(static_cast<uint8_t>(entry.state));
    out.Bytes(entry.refusal);
  }
  out.Varint(book.left.size());
  for (const Subscription& one : book.left) AppendSubscription(out, one);
  rows_.PutOther(Family::kMeta, kSubscriptionsKey, std::move(bytes));
  DOVETAIL_RETURN_IF_ERROR(rows_.Commit(mode, use));
  const std::vector<Subscription> before = active_;
  book_ = std::move(book);
  ++saves_;
  FindKeys();
  if (active_ != before) ++version_;
  return absl::OkStatus();
}

absl::Status Subscriptions::Add(const Subscription& subscription,
                                uint32_t partitions) {
  DOVETAIL_RETURN_IF_ERROR(Validate(subscription));
  const auto found = all().find(subscription);
  if (found != all().end() && found->second.state != State::kRefused) {
    return absl::OkStatus();
  }
  if (found == all().end() && all().size() >= kSubscriptionsMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "an edge can have at most ", kSubscriptionsMax,
        " subscriptions (kSubscriptionsMax): use shorter prefixes"));
  }
  FollowCursors changed;
  for (const auto& [partition, cursor] : cursors_) {
    if (!subscription.Touches(partition, partitions) ||
        DOVETAIL_MUTANT("edge: a new subscription is taken for complete")) {
      continue;
    }
    (changed[partition] = cursor).BeginComparing();
  }
  for (const auto& [partition, cursor] : changed) read_anew_.insert(partition);
  DOVETAIL_RETURN_IF_ERROR(CommitWith(std::move(changed)));
  Book book = book_;
  const auto& [bucket, prefix] = subscription;
  book.entries[subscription] = {whole_.Has(bucket, prefix) ? State::kWhole
                                                           : State::kFilling};
  return Save(std::move(book), CommitMode::kSynced);
}

absl::Status Subscriptions::Remove(const Subscription& subscription) {
  Book book = book_;
  if (book.entries.erase(subscription) == 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "there is no subscription to bucket ", crdt::Word(subscription.bucket),
        " with prefix ", crdt::QuoteJson(subscription.prefix)));
  }
  book.left.insert(subscription);
  DOVETAIL_RETURN_IF_ERROR(
      Save(std::move(book), CommitMode::kSynced, SpaceUse::kRemoval));
  ++version_;  // also if it was refused, and not active
  return absl::OkStatus();
}

absl::Status Subscriptions::Evict(const Subscription& keys) {
  DOVETAIL_RETURN_IF_ERROR(Validate(keys));
  if (keys_.Has(keys.bucket, keys.prefix)) {
    return absl::InvalidArgumentError(
        "the edge subscribes to these keys; unsubscribe to drop them");
  }
  Book book = book_;
  book.left.insert(keys);
  DOVETAIL_RETURN_IF_ERROR(
      Save(std::move(book), CommitMode::kWritten, SpaceUse::kRemoval));
  ++version_;
  return absl::OkStatus();
}

absl::Status Subscriptions::Refuse(const Subscription& subscription,
                                   std::string why) {
  const auto found = all().find(subscription);
  if (found == all().end() || found->second.refusal == why) {
    return absl::OkStatus();
  }
  Book book = book_;
  if (found->second.state != State::kRefused) book.left.insert(subscription);
  book.entries[subscription] = {State::kRefused, std::move(why)};
  return Save(std::move(book), CommitMode::kWritten, SpaceUse::kRemoval);
}

absl::Status Subscriptions::NoteFilled(uint32_t partitions) {
  bool all_compared = cursors_.size() == partitions;
  for (const auto& [partition, cursor] : cursors_) {
    all_compared = all_compared && !cursor.compares;
  }
  const auto is_compared = [&](const Subscription& subscription) {
    const auto only = subscription.OnlyPartition(partitions);
    return only ? !CursorOf(*only).compares : all_compared;
  };
  if (json_.lacks_documents && std::ranges::all_of(active_, is_compared)) {
    rows_.PutOther(Family::kMeta, migration::kJsonStateKey,
                   migration::kJsonFollowed);
    DOVETAIL_RETURN_IF_ERROR(rows_.Commit(CommitMode::kWritten));
    json_.lacks_documents = false;
  }
  std::optional<Book> book;
  for (const auto& [subscription, entry] : all()) {
    if (entry.state != State::kFilling || !is_compared(subscription)) continue;
    if (!book) book = book_;
    book->entries[subscription].state = State::kWhole;
  }
  if (!book) return absl::OkStatus();
  ++fills_;
  return Save(*std::move(book), CommitMode::kWritten);
}

absl::Status Subscriptions::NoteSwept() {
  return Save({book_.entries, {}}, CommitMode::kWritten, SpaceUse::kRemoval);
}

Held Subscriptions::HeldOf(absl::string_view bucket,
                           absl::string_view key) const {
  if (whole_.Has(bucket, key)) return Held::kWhole;
  return keys_.Has(bucket, key) ? Held::kNotReadYet : Held::kNotHeld;
}

Held Subscriptions::HeldOf(const crdt::ObjectId& object) const {
  const Held held = HeldOf(object.bucket, object.key);
  return json_.lacks_documents && object.type == crdt::Type::kJson
             ? std::max(held, Held::kNotReadYet)
             : held;
}

// --- Cursors ---

const FollowCursor& Subscriptions::CursorOf(PartitionId partition) const {
  const auto it = cursors_.find(partition);
  return it == cursors_.end() ? new_cursor_ : it->second;
}

absl::Status Subscriptions::CommitWith(FollowCursors changed, SpaceUse use) {
  const bool saves_all = !json_.is_saved && !changed.empty();
  if (saves_all) {
    changed.insert(cursors_.begin(), cursors_.end());
    rows_.PutOther(Family::kMeta, migration::kJsonStateKey,
                   json_.lacks_documents ? migration::kJsonMissing
                                         : migration::kJsonFollowed);
  }
  for (const auto& [partition, cursor] : changed) {
    if (cursor == CursorOf(partition) && !saves_all) continue;
    std::string key(kCursorPrefix);
    AppendBigEndian(key, Index(partition), 2);
    rows_.PutOther(Family::kMeta, std::move(key), EncodeCursor(cursor));
  }
  if (rows_.dirty()) {
    DOVETAIL_RETURN_IF_ERROR(rows_.Commit(CommitMode::kWritten, use));
  }
  json_.is_saved |= saves_all;
  for (auto& [partition, cursor] : changed) {
    cursors_[partition] = std::move(cursor);
  }
  return absl::OkStatus();
}

absl::Status Subscriptions::ReadAnew(PartitionId partition) {
  read_anew_.insert(partition);
  FollowCursor cursor = CursorOf(partition);
  cursor.BeginComparing();
  return CommitWith({{partition, std::move(cursor)}}, SpaceUse::kRemoval);
}

absl::Status Subscriptions::Raise(
    const std::map<PartitionId, crdt::EventSet>& events) {
  FollowCursors changed;
  for (const auto& [partition, its] : events) {
    const crdt::EventSet more = its.Minus(CursorOf(partition).shown);
    if (more.empty()) continue;
    FollowCursor& cursor = changed[partition] = CursorOf(partition);
    cursor.shown.UnionWith(more);
    // A comparison that has yet to begin finds them anyway.
    if (!cursor.compares || cursor.from) cursor.unseen.UnionWith(more);
    raised_.insert(partition);
  }
  absl::Status kept = CommitWith(changed);
  if (!absl::IsResourceExhausted(kept)) return kept;
  for (auto& [partition, cursor] : changed) {
    cursors_[partition] = std::move(cursor);
  }
  return absl::OkStatus();
}

absl::Status Subscriptions::Refill(const std::set<crdt::ObjectId>& objects,
                                   uint32_t partitions) {
  if (partitions == 0) return absl::OkStatus();  // nothing was ever fetched
  std::set<PartitionId> theirs;
  std::optional<Book> book;
  for (const crdt::ObjectId& object : objects) {
    if (!keys_.Has(object.bucket, object.key)) continue;
    theirs.insert(PartitionOf(object.bucket, object.key, partitions));
    for (const auto& [one, entry] : all()) {
      if (entry.state != State::kWhole || one.bucket != object.bucket ||
          !object.key.starts_with(one.prefix)) {
        continue;
      }
      if (!book) book = book_;
      book->entries[one].state = State::kFilling;
    }
  }
  for (const PartitionId partition : theirs) {
    DOVETAIL_RETURN_IF_ERROR(ReadAnew(partition));
  }
  return book ? Save(*std::move(book), CommitMode::kWritten) : absl::OkStatus();
}

}  // namespace dovetail::replica
