// CLIENT. It sees and touches only the connections of its own identity, at the
// node that is asked.
#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/own_commands.h"
#include "src/redis/session.h"

namespace dovetail::redis {
namespace {

constexpr size_t kNameBytesMax = 1 << 10;

// Those that have all of these.
struct Chosen {
  std::optional<int64_t> number;
  std::optional<std::string> address;
  std::optional<int64_t> but_for;

  bool Has(uint64_t its_number, const std::string& its_address) const {
    const auto its = static_cast<int64_t>(its_number);
    return number.value_or(its) == its && but_for != its &&
           (!address || *address == its_address);
  }
};

int64_t OwnNumber(const OwnCall& call) {
  return static_cast<int64_t>(call.backend.facts().connection);
}

std::string ListClients(const OwnCall& call, const Chosen& chosen) {
  std::string lines;
  call.backend.ForEachConnection(
      [&](uint64_t number, const std::string& address, Session& session) {
        if (!chosen.Has(number, address)) return;
        absl::StrAppend(&lines, "id=", number, " addr=", address, " ",
                        session.Describe(), "\n");
      });
  return Bulk(lines);
}

absl::StatusOr<Chosen> ParseChosen(const OwnCall& call, bool skips_self) {
  const Words& words = call.words;
  Chosen chosen;
  for (size_t i = 2; i < words.size(); i += 2) {
    const std::string filter = absl::AsciiStrToLower(words[i]);
    if (i + 1 == words.size()) return SyntaxError();
    if (filter == "id") {
      DOVETAIL_ASSIGN_OR_RETURN(chosen.number, ParseInteger(words[i + 1]));
    } else if (filter == "addr") {
      chosen.address = words[i + 1];
    } else if (filter == "skipme") {
      skips_self = absl::EqualsIgnoreCase(words[i + 1], "yes");
    } else {
      return NotHere("client " + words[1] + " " + filter,
                     "filter by ID or ADDR");
    }
  }
  if (skips_self) chosen.but_for = OwnNumber(call);
  return chosen;
}

Answer KillClients(const OwnCall& call) {
  const bool old_form = call.words.size() == 3;
  Chosen chosen{std::nullopt, call.words[2], std::nullopt};
  if (!old_form) {
    DOVETAIL_ASSIGN_OR_RETURN(chosen, ParseChosen(call, /*skips_self=*/true));
  }
  uint64_t killed = 0;
  call.backend.ForEachConnection(
      [&](uint64_t number, const std::string& address, Session& session) {
        if (!chosen.Has(number, address)) return;
        session.Dismiss();
        ++killed;
      });
  if (!old_form) return Count(killed);
  if (killed == 0) return Refusal("ERR No such client");
  return kOk;
}

Answer UnblockClient(const OwnCall& call) {
  const Words& words = call.words;
  const std::string how =
      words.size() == 4 ? absl::AsciiStrToLower(words[3]) : "timeout";
  if (how != "timeout" && how != "error") {
    return Refusal("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t wanted, ParseInteger(words[2]));
  bool unblocked = false;
  call.backend.ForEachConnection(
      [&](uint64_t number, const std::string& /*address*/, Session& session) {
        if (static_cast<int64_t>(number) != wanted) return;
        unblocked = session.Unblock(/*with_error=*/how == "error");
      });
  return Count(unblocked ? 1 : 0);
}

}  // namespace

absl::Status CheckClientName(const std::string& name) {
  if (name.size() <= kNameBytesMax &&
      std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; })) {
    return absl::OkStatus();
  }
  return Refusal(
      "ERR Client names cannot contain spaces, newlines or special "
      "characters.");
}

Answer RunClient(const OwnCall& call) {
  const Words& words = call.words;
  const std::string part = absl::AsciiStrToLower(words[1]);
  std::string& name = call.choices.name;
  if (words.size() == 2) {
    if (part == "id") return Integer(OwnNumber(call));
    if (part == "info") return ListClients(call, {OwnNumber(call), {}, {}});
    if (part == "getname") {
      return name.empty() ? Nil(call.choices.protocol) : Bulk(name);
    }
  }
  if (part == "setname" && words.size() == 3) {
    DOVETAIL_RETURN_IF_ERROR(CheckClientName(words[2]));
    name = words[2];
    return kOk;
  }
  if (part == "list") {
    DOVETAIL_ASSIGN_OR_RETURN(const Chosen chosen,
                              ParseChosen(call, /*skips_self=*/false));
    return ListClients(call, chosen);
  }
  if (part == "kill" && words.size() > 2) return KillClients(call);
  if (part == "unblock" && (words.size() == 3 || words.size() == 4)) {
    return UnblockClient(call);
  }
  return NoSuchPart(words);
}

}  // namespace dovetail::redis
