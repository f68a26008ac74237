// Grants, revocations and denials do what they report, or change nothing.
#include "replica/access/rule_checks.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "replica/cluster/rights_table.h"

namespace dovetail::replica {
namespace {

// "WHO RIGHTS BUCKET [PREFIX]", where a prefix ends with $?SET for a condition.
RightsChange ChangeOfRule(absl::string_view text, bool give) {
  std::vector<std::string> words = absl::StrSplit(text, ' ');
  words.resize(4);
  return {{words[0], words[2], words[3]}, ParseRights(words[1]).value(), give};
}

RightsTable TableOfGrants(absl::string_view grants) {
  RightsTable table;
  for (const absl::string_view one :
       absl::StrSplit(grants, "; ", absl::SkipEmpty())) {
    RightsChange grant = ChangeOfRule(one, true);
    grant.is_shared = true;
    REQUIRE(table.Change(NodeId{1}, 1, grant) == absl::OkStatus());
  }
  return table;
}

std::string RulesInForce(const RightsTable& table) {
  std::vector<std::string> texts;
  for (const auto& [place, rights] : table.Rules()) {
    if (rights == 0) continue;
    texts.push_back(absl::StrCat(place.who, " ", RightsText(rights), " ",
                                 place.bucket, place.prefix.empty() ? "" : " ",
                                 place.prefix));
  }
  return absl::StrJoin(texts, "; ");
}

RightsChange DenialOf(std::string who, uint64_t lasts_ms = 0) {
  return {.place = {std::move(who), "", ""},
          .rights = static_cast<RightsMask>(Right::kConnect),
          .give = false,
          .lasts_ms = lasts_ms};
}

TEST_CASE("Revoke: it takes narrower rules along, and fails on wider ones") {
  const struct {
    const char* grants;
    const char* revoked;
    const char* left;  // null: it fails
  } cases[] = {
      {"user/* read,write n {u:$sub}", "user/* all n", ""},
      {"user/* read,write n {u:$sub}", "user/* write n",
       "user/* read n {u:$sub}"},
      {"user/* read n {l:$*}$?s; user/ann read n", "user/* read *", ""},
      {"client/a read b x; client/b read b", "client/* read b", ""},
      {"client/a read b x; client/a read b y", "client/a read b x",
       "client/a read b y"},
      {"client/a read b; client/a read c", "client/a read b",
       "client/a read c"},
      {"client/a read b", "edge/a read b", "client/a read b"},
      {"client/a write b", "client/a read b x", "client/a write b"},
      {"user/* read n {l:$sub:; user/* read n {l:$*}$?s",
       "user/* read n {l:$*}$?s", "user/* read n {l:$sub:"},
      {"user/* read n {u:$sub}", "user/ann read n {u:bob}",
       "user/* read n {u:$sub}"},
      {"client/a read b", "client/a read b cards:", nullptr},
      {"client/a read *", "client/a read b", nullptr},
      {"client/* read b", "client/a read b", nullptr},
      {"client/* read b x", "client/a read b", nullptr},
      {"client/a read * x", "client/a read b", nullptr},
      {"user/* read n {u:$sub}", "user/ann read n {u:ann}x", nullptr},
      {"user/* read n {u:$sub}", "user/* read n {u:ann}", nullptr},
      {"user/* read n {l:$*}$?s", "user/* read n {l:$*}item/$?s", nullptr},
      {"user/* read n {l:$*}$?s", "user/* read n {l:$*}$?typo", nullptr},
      {"user/* read n {u:$sub}", "user/* read n {u:$subs}", nullptr},
      {"client/a read b cards:", "client/a read b crads:", nullptr}};
  for (const auto& [grants, revoked, left] : cases) {
    CAPTURE(std::string(grants));
    CAPTURE(std::string(revoked));
    const RightsTable before = TableOfGrants(grants);
    RightsTable table = before;
    RightsChange revocation = ChangeOfRule(revoked, false);
    if (left == nullptr) {
      const absl::Status refused = table.Change(NodeId{1}, 2, revocation);
      CHECK(absl::StrContains(refused.message(), "nothing was changed"));
      CHECK(table == before);
      revocation.is_exact = true;
    }
    for (int turn = 0; turn < 2; ++turn) {
      CHECK(table.Change(NodeId{1}, 2, revocation) == absl::OkStatus());
      CHECK(RulesInForce(table) == (left ? left : RulesInForce(before)));
    }
  }
}

TEST_CASE("Grant: users share keys only on request, and never gain a role") {
  const struct {
    const char* grants;
    const char* added;
    const char* refusal;
    bool can_be_meant;
  } cases[] = {
      {"", "user/* read diary", "would share", true},
      {"", "user/* read diary {u:}", "would share", true},
      {"user/* read b {u:$sub}", "user/* read b {$sub:", "also matches", true},
      {"user/* read * {$sub:", "user/* read b {u:$sub}", "also matches", true},
      {"user/* read b {b:$*}$?data/admins",
       "user/* write b {b:$*}data/$?editors", "change the set", false},
      {"user/* delete b {b:$*}data/$?editors",
       "user/* read b {b:$*}$?data/admins", "change the set", false}};
  for (const auto& [grants, added, refusal, can_be_meant] : cases) {
    CAPTURE(std::string(added));
    RightsTable table = TableOfGrants(grants);
    RightsChange grant = ChangeOfRule(added, true);
    CHECK(absl::StrContains(table.Change(NodeId{1}, 2, grant).message(),
                            refusal));
    CHECK(table == TableOfGrants(grants));
    grant.is_shared = true;
    CHECK(table.Change(NodeId{1}, 2, grant).ok() == can_be_meant);
    // A script that has once set up the rule can be run again.
    grant.is_shared = false;
    CHECK(table.Change(NodeId{1}, 3, grant).ok() == can_be_meant);
  }
}

TEST_CASE("Grant: a stored rule that lets members gain a role is reported") {
  const RightsRule editors{{"user/*", "b", "{b:$*}data/$?editors"},
                           *ParseRights("write")};
  const RightsRule admins{{"user/*", "b", "{b:$*}$?data/admins"},
                          *ParseRights("read")};
  CHECK(FaultsOfRules({editors}).empty());
  CHECK(FaultsOfRules({editors, admins}).size() == 1);
}

TEST_CASE("Deny: denials leave room for grants, and those that end, for more") {
  RightsTable table;
  for (size_t i = 0; i < kDenialsMax; ++i) {
    REQUIRE(table
                .Change(NodeId{1}, 1000,
                        DenialOf(absl::StrCat("user/", i), i == 0 ? 500 : 0))
                .ok());
  }
  CHECK(table.Change(NodeId{1}, 1000, ChangeOfRule("client/a read b", true)) ==
        absl::OkStatus());
  CHECK(absl::IsResourceExhausted(
      table.Change(NodeId{1}, 1499, DenialOf("user/late"))));
  CHECK(DeniedBy(table.Rules()).contains("user/0"));
  CHECK(table.Change(NodeId{1}, 1500, DenialOf("user/late")).ok());
  CHECK_FALSE(DeniedBy(table.Rules()).contains("user/0"));
}

TEST_CASE("Deny: admitting one identity fails while its whole role is denied") {
  RightsTable table;
  REQUIRE(table.Change(NodeId{1}, 1, DenialOf("client/*")).ok());
  RightsChange admission = DenialOf("client/a");
  admission.give = true;
  CHECK(absl::IsFailedPrecondition(table.Change(NodeId{1}, 2, admission)));
}

}  // namespace
}  // namespace dovetail::replica
