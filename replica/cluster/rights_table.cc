#include "replica/cluster/rights_table.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"

namespace dovetail::replica {
namespace {

// Three lengths, a stamp, the rights.
constexpr size_t kRecordBytesMin = 3 + 1 + 8 + 1;

absl::Status CheckUserGrant(const RightsChange& change) {
  if ((change.rights & kAllRights & ~kUserRights) != 0) {
    return absl::InvalidArgumentError(
        "end users can have only the permissions read, write, delete and list");
  }
  constexpr RightsMask kChanges = static_cast<RightsMask>(Right::kWrite) |
                                  static_cast<RightsMask>(Right::kDelete);
  if ((change.rights & kChanges) != 0 && CoversOwnSet(change.place.prefix)) {
    return absl::InvalidArgumentError(
        "this rule would let members change the set that admits them; use a "
        "longer prefix, such as {l:$*}item/. To let members invite and remove "
        "each other, grant a prefix that ends with the name of the set");
  }
  return absl::OkStatus();
}

// What a place has before anybody says anything.
RightsMask RightsAtFirst(const RightsPlace& place) {
  return place.bucket.empty() ? static_cast<RightsMask>(Right::kConnect) : 0;
}

}  // namespace

std::vector<RightsRule> RightsTable::Rules() const {
  std::vector<RightsRule> rules;
  for (const auto& [key, rights] : records_) {
    if (rules.empty() || rules.back().place != key.first) {
      rules.push_back({key.first, rights});
    } else if (DOVETAIL_MUTANT("rights: the later change holds")) {
      rules.back().rights = rights;
    } else {
      rules.back().rights &= rights;
    }
  }
  return rules;
}

bool RightsTable::HasUsers() const {
  return std::ranges::any_of(records_, [](const auto& record) {
    return IsAboutUsers(record.first.first);
  });
}

bool RightsTable::HasSharing() const {
  return std::ranges::any_of(records_, [](const auto& record) {
    return NeedsSharing(record.first.first);
  });
}

bool RightsTable::GrantsBackups() const {
  return std::ranges::any_of(
      records_, [](const auto& record) { return HasBackup(record.second); });
}

void RightsTable::DropPlace(const RightsPlace& place) {
  std::erase_if(records_, [&](const auto& record) {
    return record.first.first == place;
  });
}

bool RightsTable::DropSpent() {
  std::optional<Key> oldest;
  for (auto at = records_.begin(); at != records_.end();) {
    const RightsPlace& place = at->first.first;
    bool spent = true;
    Key last;
    for (; at != records_.end() && at->first.first == place; ++at) {
      spent = spent && at->second == RightsAtFirst(place);
      last = at->first;
    }
    if (spent && (!oldest || last.second < oldest->second)) oldest = last;
  }
  if (oldest) DropPlace(oldest->first);
  return oldest.has_value();
}

absl::Status RightsTable::Change(NodeId node, uint64_t wall_ms,
                                 const RightsChange& change) {
  DOVETAIL_RETURN_IF_ERROR(CheckRightsPlace(change.place));
  if (change.give && IsAboutUsers(change.place))
    DOVETAIL_RETURN_IF_ERROR(CheckUserGrant(change));
  if (change.give && HasBackup(change.rights) &&
      (IsAboutUsers(change.place) || change.place.bucket != "*" ||
       !change.place.prefix.empty())) {
    return absl::InvalidArgumentError(
        "a backup has all buckets, so `backup` can be granted only on '*', "
        "without a prefix, and not to end users");
  }
  RightsMask rights = RightsAtFirst(change.place);
  const std::vector<RightsRule> rules = Rules();
  const auto rule = std::find_if(
      rules.begin(), rules.end(),
      [&](const RightsRule& one) { return one.place == change.place; });
  if (rule != rules.end()) rights = rule->rights;
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(node, wall_ms));
  if (rule == rules.end() && rules.size() >= kRightsMax && !DropSpent()) {
    // Grants must not use up the room for the answer to a stolen token.
    if (change.give || records_.size() >= kRightsRecordsMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "there are ", rules.size(), " rules, which is the limit (",
          change.give ? "kRightsMax" : "kRightsRecordsMax", ")"));
    }
  }
  DropPlace(change.place);
  auto mask = static_cast<RightsMask>(change.give ? rights | change.rights
                                                  : rights & ~change.rights);
  // Who revokes `all` means to leave no way to the data.
  if (!change.give && (change.rights & kAllRights) == kAllRights)
    mask &= static_cast<RightsMask>(~static_cast<RightsMask>(Right::kBackup));
  records_.emplace(Key{change.place, stamp}, mask);
  seen_.Add(stamp);
  return absl::OkStatus();
}

void RightsTable::Merge(const RightsTable& theirs) {
  seen_.Merge(records_, theirs.records_, theirs.seen_,
              [](RightsMask& mine, RightsMask other) { mine &= other; });
  while (records_.size() > kRightsRecordsMax) {
    // A denial that is dropped would allow more.
    const auto last_grant = std::find_if(
        records_.rbegin(), records_.rend(),
        [](const auto& record) { return !record.first.first.bucket.empty(); });
    const auto& gone =
        last_grant == records_.rend() ? *records_.rbegin() : *last_grant;
    DropPlace(RightsPlace(gone.first.first));
  }
}

void RightsTable::Restore(const RightsTable& backup) {
  const Records before = records_;
  Merge(backup);
  std::map<RightsPlace, Stamp> latest;
  for (const auto& [key, rights] : records_) latest[key.first] = key.second;
  std::erase_if(records_, [&](const auto& record) {
    const RightsPlace& place = record.first.first;
    const Records& winner =
        before.contains({place, latest.at(place)}) ? before : backup.records_;
    return !winner.contains(record.first);
  });
}

void AppendRights(crdt::Writer& out, const RightsTable& table) {
  out.Varint(table.records_.size());
  for (const auto& [key, rights] : table.records_) {
    out.Bytes(key.first.who);
    out.Bytes(key.first.bucket);
    out.Bytes(key.first.prefix);
    AppendStamp(out, key.second);
    out.Byte(rights);
  }
  AppendSeen(out, table.seen_);
}

RightsTable ReadRights(crdt::Reader& in) {
  RightsTable table;
  const size_t records = in.Count(kRecordBytesMin);
  if (records > kRightsRecordsMax) in.Fail("too many permission rules");
  for (size_t i = 0; i < records && in.ok(); ++i) {
    RightsTable::Key key;
    key.first.who = std::string(in.Bytes(kUserRuleBytesMax));
    key.first.bucket = std::string(in.Bytes(crdt::kBucketBytesMax));
    key.first.prefix = std::string(in.Bytes(kRightsPrefixBytesMax));
    key.second = ReadStamp(in);
    const RightsMask rights = in.Byte();
    if (in.ok() && !CheckRightsPlace(key.first).ok()) {
      in.Fail("invalid identity or scope in permission rule");
    }
    if (i > 0 && key <= table.records_.rbegin()->first) {
      in.Fail("rules are out of order");
    }
    table.records_.emplace(std::move(key), rights);
  }
  table.seen_ = ReadSeen(in);
  CheckSeen(in, table.seen_, table.records_);
  if (in.ok() && table.unused()) in.Fail("empty permissions table");
  return table;
}

}  // namespace dovetail::replica
