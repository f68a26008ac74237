#include "replica/cluster/rights_table.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/access/rule_checks.h"

namespace dovetail::replica {
namespace {

// Three lengths, a stamp, the rights.
constexpr size_t kRecordBytesMin = 3 + 1 + 8 + 1;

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

void RightsTable::DropPlace(const RightsPlace& place) {
  auto at = records_.lower_bound({place, Stamp()});
  while (at != records_.end() && at->first.first == place)
    at = records_.erase(at);
}

bool RightsTable::DropSpent(
    absl::FunctionRef<bool(const RightsPlace&)> is_candidate) {
  std::optional<Key> oldest;
  for (auto at = records_.begin(); at != records_.end();) {
    const RightsPlace& place = at->first.first;
    bool spent = is_candidate(place);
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

absl::Status RightsTable::MakeRoom(const RightsPlace& place) {
  const bool is_denial = place.bucket.empty();
  const auto is_same_kind = [is_denial](const RightsPlace& other) {
    return other.bucket.empty() == is_denial;
  };
  const auto count =
      std::ranges::count_if(Rules(), is_same_kind, &RightsRule::place);
  const bool is_kind_full =
      std::cmp_greater_equal(count, is_denial ? kDenialsMax : kRightsMax);
  if (!is_kind_full && records_.size() < kRightsRecordsMax)
    return absl::OkStatus();
  if (DropSpent([&](const RightsPlace& other) {
        return !is_kind_full || is_same_kind(other);
      }))
    return absl::OkStatus();
  if (is_kind_full && !is_denial) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "there are ", count, " rules, which is the limit (kRightsMax)"));
  }
  return absl::ResourceExhaustedError(absl::StrCat(
      is_kind_full ? absl::StrCat("there are ", count,
                                  " denials, which is the limit (kDenialsMax)")
                   : absl::StrCat("there are ", records_.size(),
                                  " rules and denials, which is the limit "
                                  "(kRightsRecordsMax)"),
      "; admit those whose tokens or certificates have expired, and let new "
      "denials end by themselves with `deny --for`"));
}

absl::StatusOr<std::vector<RightsRule>> RightsTable::Plan(
    uint64_t wall_ms, const RightsChange& change) const {
  const std::vector<RightsRule> rules = Rules();
  RightsRule rule{change.place, change.rights};
  if (change.place.bucket.empty()) {
    if (change.give)
      DOVETAIL_RETURN_IF_ERROR(
          CheckAdmission(change.place.who, rules, wall_ms));
    rule = {{change.place.who, "", ""},
            change.give ? RightsAtFirst(change.place) : RightsMask{0}};
    if (!change.give && change.lasts_ms != 0)
      rule.place.prefix =
          absl::StrCat(wall_ms + std::min(change.lasts_ms, kWallMsMax));
    return std::vector{rule};
  }
  if (!change.give) return PlanRevocation(change, rules);
  DOVETAIL_RETURN_IF_ERROR(CheckGrant(change, rules));
  const auto old = std::ranges::find(rules, change.place, &RightsRule::place);
  if (old != rules.end()) rule.rights |= old->rights;
  return std::vector{rule};
}

absl::Status RightsTable::Change(NodeId node, uint64_t wall_ms,
                                 const RightsChange& change) {
  DOVETAIL_RETURN_IF_ERROR(CheckRightsPlace(change.place));
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<RightsRule> planned,
                            Plan(wall_ms, change));
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(node, wall_ms));
  RightsTable changed = *this;
  std::erase_if(changed.records_, [&](const auto& record) {
    const RightsPlace& place = record.first.first;
    const bool is_replaced = place.bucket.empty() &&
                             change.place.bucket.empty() &&
                             place.who == change.place.who;
    return is_replaced || HasEnded(place, wall_ms);
  });
  for (const RightsRule& rule : planned) {
    const size_t before = changed.records_.size();
    changed.DropPlace(rule.place);
    if (changed.records_.size() == before) {
      const absl::Status room = changed.MakeRoom(rule.place);
      // A full table must not stop a revocation. This record would only have
      // overruled a concurrent grant.
      if (!room.ok() && rule.rights == RightsAtFirst(rule.place)) continue;
      DOVETAIL_RETURN_IF_ERROR(room);
    }
    changed.records_.emplace(Key{rule.place, stamp}, rule.rights);
  }
  changed.seen_.Add(stamp);
  *this = std::move(changed);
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
