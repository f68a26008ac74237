#include "replica/follow/name_watch.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "crdt/codec.h"
#include "replica/hash.h"

namespace dovetail::replica {

NameWatch::NameWatch(Subscription subscription, uint32_t partitions,
                     const FollowerOptions& options, Existing existing)
    : subscription_(std::move(subscription)),
      partitions_(partitions),
      existing_(existing),
      follower_(cursors_, options) {
  follower_.Follow({subscription_}, partitions_);
}

std::string NameWatch::Cursor() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Bytes(subscription_.bucket);
  out.Bytes(subscription_.prefix);
  out.Varint(partitions_);
  out.Varint(cursors_.size());
  for (const auto& [partition, cursor] : cursors_) {
    out.Varint(Index(partition));
    cursor.AppendTo(out);
  }
  return bytes;
}

absl::Status NameWatch::Resume(absl::string_view cursor) {
  crdt::Reader in(cursor);
  in.ExpectVersion();
  const Subscription its{std::string(in.Bytes(cursor.size())),
                         std::string(in.Bytes(cursor.size()))};
  const uint64_t partitions = in.Varint();
  FollowCursors cursors;
  for (size_t left = in.Count(6); left > 0 && in.ok(); --left) {
    const uint64_t partition = in.Varint();
    if (partition >= partitions) in.Fail("partition out of range");
    cursors[PartitionId{static_cast<uint16_t>(partition)}] =
        FollowCursor::ReadFrom(in);
  }
  if (const absl::Status read = in.Finish(); !read.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("invalid watch cursor: ", read.message()));
  }
  if (its != subscription_ || partitions != partitions_) {
    return absl::InvalidArgumentError(
        "the cursor belongs to another bucket, prefix or cluster");
  }
  cursors_ = std::move(cursors);
  return absl::OkStatus();
}

std::vector<NumberedAsk> NameWatch::Next(absl::Duration now) {
  return follower_.Next(now, [](FollowAsk& ask) {
    ask.names_only = true;
    return absl::OkStatus();
  });
}

// A consumer does not know partitions. It can tell what was removed in a gap
// only from the names of everything.
void NameWatch::NameAllAgain() {
  for (auto& [partition, cursor] : cursors_) {
    if (cursor.compares && !cursor.from) continue;
    cursor.BeginComparing();
    follower_.Void(partition);
  }
  level_ = false;
  level_as_of_ = follower_.TryAll();
}

std::optional<NameWatch::News> NameWatch::OnAnswer(
    uint64_t call, const absl::StatusOr<std::string>& answer,
    absl::Duration now) {
  follower_.OnAnswer(call, answer, now);
  if (!follower_.HasAnswer()) return std::nullopt;
  News news;
  FollowAnswer& told = follower_.Oldest().answer;
  if (!told.refusals.empty()) {
    news.refusal = absl::PermissionDeniedError(told.refusals.front().why);
    follower_.DropOldest();
    return news;
  }
  const bool skips =
      existing_ == Existing::kSkipped && follower_.Oldest().ask.compare;
  if (skips) {
    told.next.reset();
    told.objects.clear();
  }
  FollowCursors after = follower_.CursorsAfterOldest(/*wall_ms=*/0);
  for (const auto& [partition, cursor] : after) {
    if (!skips || cursor.compares) continue;
    news.missed = true;
    news.seen.push_back({partitions_, partition, cursor.shown, {}});
  }
  std::set<PartitionId> named;
  for (FollowedObject& one : told.objects) {
    const auto& [bucket, key, type] = one.object;
    const PartitionId partition = PartitionOf(bucket, key, partitions_);
    if (!subscription_.Has(bucket, key) || !after.contains(partition)) continue;
    if (named.insert(partition).second) {
      news.seen.push_back({partitions_, partition, after[partition].shown, {}});
    }
    news.objects.push_back(std::move(one.object));
  }
  std::ranges::sort(news.seen, {}, &SessionToken::partition);
  const auto keep = [&](FollowCursors changed) {
    for (auto& [partition, cursor] : changed) {
      news.missed = news.missed || (cursor.compares && !cursor.from &&
                                    existing_ == Existing::kNamed);
      cursors_[partition] = std::move(cursor);
    }
  };
  keep(std::move(after));
  keep(follower_.TookOldest(now));
  if (news.missed && existing_ == Existing::kNamed) NameAllAgain();
  const bool was_level = level_;
  news.level = level_ = level_ || follower_.CountBehind(level_as_of_) == 0;
  if (news.objects.empty() && !news.missed && was_level == level_) {
    return std::nullopt;
  }
  return news;
}

}  // namespace dovetail::replica
