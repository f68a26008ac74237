#include "src/cli/admin/rights_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/access/rights.h"
#include "replica/access/rule_checks.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/client/client.h"

namespace dovetail::cli {
namespace {

using replica::Right;
using replica::RightsChange;
using replica::RightsMask;
using replica::RightsRule;

constexpr auto kConnect = static_cast<RightsMask>(Right::kConnect);

// What the words are parsed into.
struct RightsWords {
  std::string who;
  std::string rights;
  std::string bucket;
  std::string prefix;
  std::optional<std::string> set;
  bool is_shared = false;
  bool is_exact = false;
  std::optional<std::string> lasts;
  std::string as;
  std::vector<std::string> asked;
};

Json RuleJson(const RightsRule& rule) {
  const auto [keys, set] = PartsOf(rule.place);
  Json json = {
      {"who", rule.place.who},
      {"rights", rule.place.bucket.empty()
                     ? ((rule.rights & kConnect) != 0 ? "connect" : "none")
                     : replica::RightsText(rule.rights)},
      {"bucket", rule.place.bucket},
      {"prefix", rule.place.bucket.empty() ? "" : std::string(keys)}};
  if (const uint64_t end_ms = EndOfDenial(rule.place)) json["ends_ms"] = end_ms;
  if (set) json["if_member"] = std::string(*set);
  return json;
}

void Print(const RightsRule& rule, const Output& output) {
  output.out << (output.json ? Dump(RuleJson(rule)) : ToString(rule)) << "\n";
}

void WarnOfMissingTag(const replica::RightsPlace& place, const Output& output) {
  if (place.who != "user/*" || !replica::RefersToClaim(place.prefix) ||
      absl::StrContains(absl::StrReplaceAll(place.prefix, {{"${", ""}}), '{'))
    return;
  output.error << "dovetail: warning: without a {tag} in the prefix, users can "
                  "choose any partition, and their subscriptions cost ten "
                  "times as much\n";
}

// The node decides. But during a rolling upgrade, one of release 0.4.0 would
// skip these checks, and change only the rule that is named.
absl::StatusOr<std::vector<RightsChange>> StepsOf(
    const RightsChange& change, const std::vector<RightsRule>& rules) {
  if (change.place.bucket.empty()) return std::vector{change};
  if (change.give) {
    DOVETAIL_RETURN_IF_ERROR(CheckGrant(change, rules));
    return std::vector{change};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const auto planned, PlanRevocation(change, rules));
  std::vector<RightsChange> steps = {change};
  for (const RightsRule& rule : planned | std::views::drop(1)) {
    steps.push_back({rule.place, change.rights, /*give=*/false});
    steps.back().is_exact = true;
  }
  return steps;
}

// Returns the rules that it concerns, as they are afterwards.
absl::StatusOr<std::vector<RightsRule>> Change(Client& client,
                                               const RightsChange& change,
                                               const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(auto rules, client.Rights(net::ListRights()));
  DOVETAIL_ASSIGN_OR_RETURN(const auto steps, StepsOf(change, rules));
  for (const RightsChange& step : steps) {
    const auto rule = std::ranges::find(rules, step.place, &RightsRule::place);
    if (&step != steps.data() &&
        (rule == rules.end() || (rule->rights & step.rights) == 0))
      continue;
    DOVETAIL_ASSIGN_OR_RETURN(rules, client.Rights(step));
    output.NoteEffect();
  }
  std::erase_if(rules, [&](const RightsRule& rule) {
    if (change.place.bucket.empty())
      return !rule.place.bucket.empty() || rule.place.who != change.place.who;
    return !std::ranges::contains(steps, rule.place, &RightsChange::place);
  });
  if (change.lasts_ms != 0 && !rules.empty() &&
      EndOfDenial(rules.front().place) == 0) {
    return absl::FailedPreconditionError(
        "this node runs an earlier release, so the denial holds until you run "
        "`dovetail admit`");
  }
  return rules;
}

Exit RunChange(Client& client, const RightsChange& change,
               const Output& output) {
  const auto rules = Change(client, change, output);
  if (!rules.ok())
    return Fail(output, OperationKind::kMutation, rules.status());
  if (change.give) WarnOfMissingTag(change.place, output);
  for (const RightsRule& rule : *rules) Print(rule, output);
  return Exit::kOk;
}

Exit RunList(Client& client, const std::string& who, const Output& output) {
  const auto rules = client.Rights(net::ListRights());
  if (!rules.ok()) return Fail(output, OperationKind::kRead, rules.status());
  for (const RightsRule& rule : *rules) {
    if (who.empty() || rule.place.who == who) Print(rule, output);
  }
  return Exit::kOk;
}

struct Decision {
  bool may = false;
  std::string why;
};

// By the rules with a condition, whose sets it reads as a node does.
absl::StatusOr<Decision> DecideByMembership(
    Client& client, const std::vector<RightsRule>& rules,
    const std::string& who, Right right, const crdt::ObjectId& object) {
  const ReadOptions majority{.r = Level::Quorum(), .quorums = Quorums::kStrict};
  std::vector<std::string> unmet;
  for (const RightsRule& rule : rules) {
    for (const std::string& set :
         replica::RightsOf({rule}, who)
             .SetsThatGive(right, object.bucket, object.key)) {
      const std::string user(absl::StripPrefix(who, replica::kUserPrefix));
      DOVETAIL_ASSIGN_OR_RETURN(
          const auto is_member,
          client.bucket(object.bucket).rwset(set).Contains(user, majority));
      const std::string why =
          absl::StrCat(ToString(rule), is_member.value ? ", and " : ", but ",
                       crdt::Word(user), is_member.value ? " is" : " is not",
                       " in the rwset ", crdt::Word(set));
      if (is_member.value) return Decision{true, why};
      unmet.push_back(why);
    }
  }
  return Decision{
      false, unmet.empty() ? "no rule allows it" : absl::StrJoin(unmet, "; ")};
}

absl::StatusOr<Decision> Decide(Client& client, const std::string& who,
                                Right right, const crdt::ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto rules, client.Rights(net::ListRights()));
  if (const auto valid = replica::CheckRightsPlace({who, "", ""}); !valid.ok())
    return Decision{false, std::string(valid.message())};
  if (!replica::RightsOf(rules, who).may_connect())
    return Decision{false, absl::StrCat(who, " is denied")};
  if (absl::StartsWith(who, "admin/") || absl::StartsWith(who, "node/"))
    return Decision{true, "nodes and admins may do everything"};
  for (const RightsRule& rule : rules) {
    if (replica::RightsOf({rule}, who).May(right, object.bucket, object.key))
      return Decision{true, ToString(rule)};
  }
  return DecideByMembership(client, rules, who, right, object);
}

// Whether `words.as` could do it, and by which rule.
Exit RunAs(Client& client, const RightsWords& words, RightsMask right,
           const Output& output) {
  const absl::StatusOr<Decision> decision =
      Decide(client, words.as, static_cast<Right>(right),
             {words.asked[1], words.asked.size() > 2 ? words.asked[2] : ""});
  if (!decision.ok())
    return Fail(output, OperationKind::kRead, decision.status());
  const auto& [may, why] = *decision;
  if (output.json) {
    output.out << Dump({{"allowed", may}, {"reason", why}}) << "\n";
  } else {
    output.out << (may ? "yes: " : "no: ") << why << "\n";
  }
  return Exit::kOk;
}

absl::Status AddCondition(std::string set, replica::RightsPlace& place) {
  Unguard(set);
  if (!replica::IsAboutUsers(place))
    return absl::InvalidArgumentError("--if-member is only for end users");
  // A prefix that ends with a single $ would escape the condition's own.
  const std::string prefix = replica::WithCondition(place.prefix, set);
  if (replica::SplitCondition(prefix).keys != place.prefix) {
    return absl::InvalidArgumentError(absl::StrCat(
        "invalid prefix ", crdt::QuoteJson(place.prefix),
        ": write a claim as $NAME or ${NAME}, and a dollar sign as $$"));
  }
  place.prefix = prefix;
  return absl::OkStatus();
}

absl::StatusOr<ClientJob> ChangeJob(const RightsWords& words, bool give) {
  RightsChange change{{words.who, words.bucket, words.prefix},
                      0,
                      give,
                      words.is_shared,
                      words.is_exact};
  for (std::string* word :
       {&change.place.who, &change.place.bucket, &change.place.prefix}) {
    Unguard(*word);
  }
  if (words.set)
    DOVETAIL_RETURN_IF_ERROR(AddCondition(*words.set, change.place));
  DOVETAIL_ASSIGN_OR_RETURN(change.rights, replica::ParseRights(words.rights));
  DOVETAIL_RETURN_IF_ERROR(replica::CheckRightsPlace(change.place));
  return [change](Client& client, const Output& output) {
    return RunChange(client, change, output);
  };
}

absl::StatusOr<ClientJob> DenialJob(const RightsWords& words, bool give) {
  RightsChange change{{words.who, "", ""}, kConnect, give};
  DOVETAIL_RETURN_IF_ERROR(replica::CheckRightsPlace(change.place));
  if (words.lasts) {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t ms, ParseTtl(*words.lasts));
    change.lasts_ms = static_cast<uint64_t>(ms);
  }
  return [change](Client& client, const Output& output) {
    return RunChange(client, change, output);
  };
}

void AddRuleOptions(CLI::App& command, RightsWords& words, bool give) {
  command
      .add_option("WHO", words.who,
                  "client/NAME, edge/NAME, user/SUBJECT; * for any name")
      ->required();
  command
      .add_option("RIGHTS", words.rights,
                  "comma-separated permissions: read, write, delete, list,\n"
                  "buckets, inspect, or all of these; backup")
      ->required();
  command.add_option("BUCKET", words.bucket, "a bucket, or * for all")
      ->required();
  command.add_option("PREFIX", words.prefix,
                     "restrict to keys with this prefix; for users, $NAME "
                     "is a\nclaim of their token, as in '{u:$sub}',\nand $* "
                     "the rest of the tag");
  command
      .add_option("--if-member", words.set,
                  "only for users in the rwset whose key is the tag\n"
                  "and NAME (docs/sharing.md)")
      ->type_name("NAME");
  if (give) {
    command.add_flag("--shared", words.is_shared,
                     "users are meant to reach the same keys");
  } else {
    command.add_flag("--exact", words.is_exact,
                     "change only the rule with exactly this identity,\n"
                     "bucket and prefix, even if others still allow it");
  }
}

absl::StatusOr<ClientJob> ShowJob(RightsWords words) {
  if (words.as.empty() && words.asked.size() > 1) {
    return absl::InvalidArgumentError(
        "`rights` takes one identity; to check a request, use --as");
  }
  for (std::string& word : words.asked) Unguard(word);
  if (words.as.empty()) {
    const std::string who = words.asked.empty() ? "" : words.asked[0];
    return [who](Client& client, const Output& output) {
      return RunList(client, who, output);
    };
  }
  if (words.asked.size() < 2 || words.asked.size() > 3) {
    return absl::InvalidArgumentError(
        "`rights --as WHO` needs RIGHT BUCKET [KEY], e.g. read shop cart:1");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const RightsMask right,
                            replica::ParseRights(words.asked[0]));
  if ((right & (right - 1)) != 0) {
    return absl::InvalidArgumentError(
        "`rights --as` checks one permission at a time");
  }
  return [words, right](Client& client, const Output& output) {
    return RunAs(client, words, right, output);
  };
}

}  // namespace

void AddRightsCommands(
    CLI::App& app,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose) {
  const auto words = std::make_shared<RightsWords>();
  const auto add = [&](const char* name, const char* help, auto make) {
    CLI::App* const command = app.add_subcommand(name, help);
    command->fallthrough();
    command->callback([choose, words, make] {
      choose([words, make] { return make(*words); });
    });
    return command;
  };
  for (const bool give : {true, false}) {
    CLI::App* const command = add(
        give ? "grant" : "revoke",
        give ? "grant permissions to client/NAME, or client/* for all clients"
             : "revoke permissions from all rules within a bucket or prefix",
        [give](const RightsWords& said) { return ChangeJob(said, give); });
    AddRuleOptions(*command, *words, give);
  }
  CLI::App* const show =
      add("rights", "list permissions, or check whether a request is allowed",
          [](const RightsWords& said) { return ShowJob(said); });
  show->add_option("--as", words->as,
                   "check whether this identity is allowed RIGHT BUCKET [KEY]");
  show->add_option("WORDS", words->asked, "an identity; with --as, a request");
  for (const bool give : {false, true}) {
    CLI::App* const command =
        add(give ? "admit" : "deny",
            give ? "allow a denied identity to connect again"
                 : "block an identity from connecting, even with a valid "
                   "certificate",
            [give](const RightsWords& said) { return DenialJob(said, give); });
    command->add_option("WHO", words->who, "identity, e.g. client/web")
        ->required();
    if (give) continue;
    command
        ->add_option("--for", words->lasts,
                     "end the denial after this time, such as 24h")
        ->type_name("TIME");
  }
}

}  // namespace dovetail::cli
