// Who may do what: as a value that any two nodes join, and what follows from
// it.
#include "replica/access/rights.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/rights_table.h"

namespace dovetail::replica {
namespace {

const RightsPlace kShop{"client/web", "shop", ""};

RightsMask Mask(const std::string& text) { return *ParseRights(text); }

RightsMask In(const RightsTable& table, const RightsPlace& place) {
  for (const RightsRule& rule : table.Rules()) {
    if (rule.place == place) return rule.rights;
  }
  return 0;
}

TEST_CASE("Rights: a claim in a prefix stands for exactly its own values") {
  const Claims claims = {{"teams", {"red", EncodeClaim("a b")}},
                         {"https://example.com/org", {"acme"}}};
  const auto may = [&](const char* prefix, const char* subject,
                       const char* key) {
    const RightsPlace place{"user/*", "b", prefix};
    REQUIRE(CheckRightsPlace(place).ok());
    return RightsOf({{place, kAllRights}}, kUserPrefix + EncodeClaim(subject),
                    claims)
        .May(Right::kRead, "b", key);
  };
  CHECK(may("{u:$sub}", "ann", "{u:ann}list"));
  CHECK(may("{u:$sub}", "auth0|1", "{u:auth0%7C1}"));
  for (const char* other : {"*", "an", "ann}", "anna", "%61nn", "$sub", "Ann"})
    CHECK_FALSE(may("{u:$sub}", other, "{u:ann}list"));
  // As the prefix of a listing, these would include the keys of others.
  for (const char* key : {"", "{u:", "{u:ann", "{u:}", "{u:$sub}"})
    CHECK_FALSE(may("{u:$sub}", "ann", key));
  CHECK(may("{t:$teams}", "ann", "{t:red}"));
  CHECK(may("{t:$teams}", "ann", "{t:a%20b}"));
  CHECK_FALSE(may("{t:$teams}", "ann", "{t:blue}"));
  CHECK_FALSE(may("{t:$missing}", "ann", "{t:}"));
  CHECK(may("{${https://example.com/org}}$sub:", "ann", "{acme}ann:k"));
  CHECK(may("$$x", "ann", "$x"));
}

TEST_CASE("Rights: a condition names the set under the key's own tag") {
  using Keys = std::vector<std::string>;
  const RightsOf bob({{{"user/*", "b", "{l:$*}$?viewers"}, 1},
                      {{"user/*", "*", "{l:$*}item/$?editors"}, 3},
                      {{"user/*", "b", "{$*}$sub/"}, 2}},
                     "user/bob");
  CHECK(bob.SetsThatGive(Right::kRead, "b", "{l:ann:1}item/{l:bob:1}") ==
        Keys{"{l:ann:1}viewers", "{l:ann:1}editors"});
  CHECK(bob.SetsThatGive(Right::kWrite, "c", "{l:{}item/") ==
        Keys{"{l:{}editors"});
  CHECK_FALSE(bob.May(Right::kRead, "b", "{l:ann:1}item/1"));
  CHECK_FALSE(bob.May(Right::kRead, "b", "{l:ann:1}$?viewers"));
  // As the prefix of a subscription, the first would include {l:ann:12}.
  for (const char* key : {"{l:ann:1", "{l:}", "x{l:1}", "{t:eng}", ""})
    CHECK(bob.SetsThatGive(Right::kRead, "b", key).empty());
  CHECK(bob.SetsThatGive(Right::kWrite, "b", "{l:ann:1}editors").empty());
  CHECK(bob.May(Right::kWrite, "b", "{ann}bob/{l:bob:1}"));
  for (const char* key : {"{}bob/", "{ann}eve/", "{ann}bobby/", "{a}}bob/"})
    CHECK_FALSE(bob.May(Right::kWrite, "b", key));
  // Earlier rules keep their meaning.
  CHECK(RightsOf({{{"user/*", "b", "{$tag}$$*$$?"}, 1}}, "user/bob",
                 {{"tag", {"t"}}})
            .May(Right::kRead, "b", "{t}$*$?"));
  CHECK(RightsOf({{{"client/a", "b", "{$*}$?s"}, 1}}, "client/a")
            .May(Right::kRead, "b", "{$*}$?s"));
}

TEST_CASE("Rights: members cannot change their set unless a rule names it") {
  const auto grants = [](const char* prefix, const char* rights) {
    return RightsTable()
        .Change(NodeId{1}, 1, {{"user/*", "b", prefix}, *ParseRights(rights)})
        .ok();
  };
  for (const char* prefix :
       {"{l:$*}$?editors", "{l:$*}ed$?editors", "{l:$*}$sub/$?ann/friends"}) {
    CAPTURE(prefix);
    CHECK(grants(prefix, "read,list"));
    CHECK_FALSE(grants(prefix, "write"));
    CHECK_FALSE(grants(prefix, "delete"));
  }
  for (const char* prefix :
       {"{l:$*}editors$?editors", "{l:$*}$$s$?$s", "{l:$*}editors$?admins",
        "{l:$*}editors/$?editors", "{l:$*}$sub/$?editors"})
    CHECK_MESSAGE(grants(prefix, "write,delete"), prefix);
}

TEST_CASE("Rights: a tag that can pass for another rule's is detected") {
  CHECK(ReachesTagsOf("{$sub:", "{u:$sub}"));
  CHECK(ReachesTagsOf("{$*}$?editors", "{t:$teams}"));
  CHECK_FALSE(ReachesTagsOf("{$sub}", "{u:$sub}"));
  CHECK_FALSE(ReachesTagsOf("{l:$*}$?editors", "{l:$sub:"));
  CHECK_FALSE(ReachesTagsOf("{$*}$sub/", "{$sub}"));
}

TEST_CASE("Rights: rules for users that could reach further are refused") {
  for (const char* prefix :
       {"{l:$*}", "{l:$sub:$*}", "{l:$*$?s", "{l:$*:x}$?s", "x{$*}$?s",
        "{a}{$*}$?s", "{$*}$*}$?s", "{$sub$*}$?s", "{l:$*}$?", "{l:$sub}$?s",
        "{l:$*}$sub$?s", "$?s"})
    CHECK_FALSE_MESSAGE(CheckRightsPlace({"user/*", "b", prefix}).ok(), prefix);
  CHECK_FALSE(CheckRightsPlace({"user/*", "$*", ""}).ok());
  for (const char* prefix :
       {"$sub", "$sub-", "${sub}x", "$sub%", "$a$b:", "$", "${sub", "${}:"})
    CHECK_FALSE(CheckRightsPlace({"user/*", "b", prefix}).ok());
  CHECK_FALSE(CheckRightsPlace({"user/*", "$sub", ""}).ok());
  for (const char* who :
       {"user/a|b", "user/%7c", "user/%61", "user/a%", "user/a/b"})
    CHECK_FALSE(CheckRightsPlace({who, "", ""}).ok());
  CHECK(CheckRightsPlace({kUserPrefix + std::string(255, 'a'), "b", "p"}).ok());
  CHECK_FALSE(RightsTable()
                  .Change(NodeId{1}, 1, {{"user/*", "*", ""}, kAllRights})
                  .ok());
  // Only the rules of users are templates.
  CHECK(RightsOf({{{"client/a", "b", "$sub"}, kAllRights}}, "client/a")
            .May(Right::kRead, "b", "$sub"));
}

TEST_CASE("Rights: of two changes made apart the one that allows less holds") {
  RightsTable a;
  REQUIRE(a.Change(NodeId{1}, 1000, {kShop, Mask("read,write")}).ok());
  RightsTable b = a;
  REQUIRE(a.Change(NodeId{1}, 2000, {kShop, Mask("write"), false}).ok());
  // Later, and without knowing of it.
  REQUIRE(b.Change(NodeId{2}, 9000, {kShop, Mask("delete")}).ok());
  RightsTable joined = a;
  joined.Merge(b);
  b.Merge(a);
  CHECK(joined == b);
  CHECK(RightsText(In(b, kShop)) == "read");
  // Who knows of both may give it again.
  REQUIRE(b.Change(NodeId{2}, 1, {kShop, Mask("write")}).ok());
  a.Merge(b);
  CHECK(RightsText(In(a, kShop)) == "read,write");
}

TEST_CASE("Rights: who was denied on one side stays so") {
  const RightsPlace web{"client/web", "", ""};
  const auto connect = static_cast<RightsMask>(Right::kConnect);
  RightsTable a, b;
  REQUIRE(a.Change(NodeId{1}, 1000, {web, connect, false}).ok());
  REQUIRE(b.Change(NodeId{2}, 2000, {web, connect, true}).ok());
  b.Merge(a);
  CHECK(DeniedBy(b.Rules()) == std::set<std::string>{"client/web"});
  CHECK_FALSE(RightsOf(b.Rules(), "client/web").may_connect());
  REQUIRE(b.Change(NodeId{2}, 3000, {web, connect, true}).ok());
  a.Merge(b);
  CHECK(DeniedBy(a.Rules()).empty());
}

TEST_CASE("Rights: tables converge whatever is changed and met, in any order") {
  for (uint32_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto pick = [&](uint32_t n) {
      return static_cast<uint32_t>(random() % n);
    };
    std::vector<RightsTable> nodes(4);
    for (int step = 0; step < 60; ++step) {
      const uint32_t i = pick(4);
      if (pick(3) == 0) {
        nodes[i].Merge(nodes[pick(4)]);
        continue;
      }
      const RightsPlace place{absl::StrCat("client/", pick(2)), "shop", ""};
      const auto rights = static_cast<RightsMask>(1 + pick(kAllRights));
      REQUIRE(nodes[i]
                  .Change(NodeId{i + 1}, 1000 + pick(100),
                          {place, rights, pick(2) == 0})
                  .ok());
    }
    RightsTable up = nodes[0], down = nodes[3];
    for (size_t i = 0; i < 4; ++i) {
      up.Merge(nodes[i]);
      down.Merge(nodes[3 - i]);
    }
    CHECK(up == down);
    ClusterConfig config;
    config.rights = up;
    const auto decoded = DecodeClusterConfig(EncodeClusterConfig(config));
    REQUIRE(decoded.ok());
    CHECK(*decoded == config);
  }
}

TEST_CASE("Rights: what nobody uses is not in the configuration") {
  ClusterConfig config;
  const std::string before = EncodeClusterConfig(config);
  config.rights.Merge(RightsTable());
  CHECK(EncodeClusterConfig(config) == before);
}

TEST_CASE("Rights: there is a limit, and a denial is the last thing to go") {
  RightsTable a, b;
  const auto connect = static_cast<RightsMask>(Right::kConnect);
  REQUIRE(a.Change(NodeId{1}, 1, {{"client/zz", "", ""}, connect, false}).ok());
  for (size_t i = 0; i < kRightsMax; ++i) {
    REQUIRE(
        a.Change(NodeId{1}, 1, {{"client/a", absl::StrCat(i), ""}, 1}).ok());
  }
  CHECK(absl::IsResourceExhausted(a.Change(NodeId{1}, 1, {kShop, 1})));
  for (size_t i = 0; i < kRightsMax; ++i) {
    REQUIRE(
        b.Change(NodeId{2}, 1, {{"client/b", absl::StrCat(i), ""}, 1}).ok());
  }
  RightsTable c;
  for (size_t i = 0; i < 10; ++i) {
    REQUIRE(
        c.Change(NodeId{3}, 1, {{"client/c", absl::StrCat(i), ""}, 1}).ok());
  }
  a.Merge(b);
  a.Merge(c);
  CHECK(a.Rules().size() == kRightsRecordsMax);
  CHECK(DeniedBy(a.Rules()) == std::set<std::string>{"client/zz"});
}

TEST_CASE("Rights: grants leave room for denials") {
  RightsTable table;
  for (size_t i = 0; i < kRightsMax; ++i) {
    REQUIRE(table.Change(NodeId{1}, 1, {{"client/a", absl::StrCat(i), ""}, 1})
                .ok());
  }
  const auto connect = static_cast<RightsMask>(Right::kConnect);
  for (const char* who : {"client/zz", "user/zed"})
    CHECK(table.Change(NodeId{1}, 1, {{who, "", ""}, connect, false}).ok());
  CHECK(DeniedBy(table.Rules()) ==
        std::set<std::string>{"client/zz", "user/zed"});
  CHECK(table.Rules().size() == kRightsMax + 2);
  CHECK(absl::IsResourceExhausted(table.Change(NodeId{1}, 1, {kShop, 1})));
}

TEST_CASE("Rights: what gives nothing any more makes room for what does") {
  RightsTable table;
  for (size_t i = 0; i < kRightsMax; ++i) {
    REQUIRE(table.Change(NodeId{1}, 1, {{"client/a", absl::StrCat(i), ""}, 1})
                .ok());
  }
  for (const char* spent : {"7", "3"}) {
    REQUIRE(
        table.Change(NodeId{1}, 1, {{"client/a", spent, ""}, 1, false}).ok());
  }
  REQUIRE(table.Change(NodeId{1}, 1, {kShop, 1}).ok());
  const std::vector<RightsRule> rules = table.Rules();
  CHECK(rules.size() == kRightsMax);
  const auto has = [&](const std::string& bucket) {
    return std::any_of(rules.begin(), rules.end(), [&](const auto& rule) {
      return rule.place.bucket == bucket;
    });
  };
  CHECK_FALSE(has("7"));  // for longer
  CHECK(has("3"));
}

TEST_CASE("Rights: rules are about programs, and about somebody") {
  for (const char* who : {"", "web", "client", "client/", "client/a/b",
                          "admin/admin", "node/a", "peer/a"}) {
    INFO(who);
    CHECK_FALSE(CheckRightsPlace({who, "shop", ""}).ok());
  }
  CHECK(CheckRightsPlace({"node/a", "", ""}).ok());  // to deny it
  CHECK(CheckRightsPlace({"client/*", "*", "a/"}).ok());
  CHECK(absl::IsResourceExhausted(
      CheckRightsPlace({"client/a", "shop", std::string(257, 'a')})));
  CHECK_FALSE(ParseRights("read,").ok());
  CHECK_FALSE(ParseRights("Read").ok());
  CHECK(RightsText(Mask("write,read")) == "read,write");
}

}  // namespace
}  // namespace dovetail::replica
