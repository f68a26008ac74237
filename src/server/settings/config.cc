#include "src/server/settings/config.h"

#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "src/files/files.h"
#include "src/server/settings/settings.h"
#include "src/server/settings/toml.h"

namespace dovetail::server {
namespace {

absl::Status AtLine(const std::string& name, const toml::node& node,
                    absl::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat(name, ":", node.source().begin.line, ": ", what));
}

// A string, integer or boolean as its flag would be written.
absl::StatusOr<std::string> ScalarText(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) {
    return absl::StrCat(number->get());
  }
  if (const auto* flag = node.as_boolean()) {
    return std::string(flag->get() ? "true" : "false");
  }
  return absl::InvalidArgumentError("it must be a string, number or boolean");
}

absl::StatusOr<MemberConfig> MemberOf(const toml::table& table) {
  MemberConfig member;
  for (const auto& [key, node] : table) {
    const auto* text = node.as_string();
    const std::string_view name = key.str();
    if (text == nullptr ||
        (name != "name" && name != "address" && name != "peer_address" &&
         name != "zone" && name != "region")) {
      return absl::InvalidArgumentError(
          "a member may have only name, address, peer_address, zone and "
          "region, all strings");
    }
    if (name == "name") {
      member.name = text->get();
    } else if (name == "zone") {
      member.zone = text->get();
    } else if (name == "region") {
      member.region = text->get();
    } else {
      auto endpoint = net::ParseEndpoint(text->get());
      if (!endpoint.ok()) return endpoint.status();
      if (name == "address") {
        member.client = text->get();
      } else {
        member.peer = *std::move(endpoint);
      }
    }
  }
  if (member.name.empty() || member.peer.host.empty()) {
    return absl::InvalidArgumentError(
        "a member needs a name and a peer_address");
  }
  return member;
}

absl::Status ApplyMembers(Config& config, const toml::node& node,
                          const std::string& name) {
  const toml::array* array = node.as_array();
  if (array == nullptr) {
    return AtLine(name, node,
                  "members is a list of \"NAME=HOST:PORT\" or of tables "
                  "[[members]]");
  }
  config.members.clear();
  for (const toml::node& entry : *array) {
    absl::StatusOr<MemberConfig> member =
        absl::InvalidArgumentError("a member is a string or a table");
    if (const auto* text = entry.as_string()) {
      member = ParseMember(text->get());
    } else if (const auto* table = entry.as_table()) {
      member = MemberOf(*table);
    }
    if (!member.ok()) {
      return AtLine(name, entry,
                    absl::StrCat("members: ", member.status().message()));
    }
    config.members.push_back(*std::move(member));
  }
  return absl::OkStatus();
}

absl::Status ApplyVariable(Config& config, const std::string& key,
                           const std::string& value) {
  // Kubernetes sets such variables for services named dovetaild or dovetaild-*.
  const bool of_service =
      absl::StrContains("_" + key, "_port") || key.ends_with("service_host");
  if (value.empty() || key == "config" || of_service) return absl::OkStatus();
  if (key != "members") return Set(config, key, value);
  config.members.clear();
  for (const absl::string_view member :
       absl::StrSplit(value, absl::ByAnyChar(" \t\r\n;"), absl::SkipEmpty())) {
    auto parsed = ParseMember(std::string(member));
    if (!parsed.ok())
      return absl::InvalidArgumentError(absl::StrCat(
          parsed.status().message(), "; separate members with spaces"));
    config.members.push_back(*std::move(parsed));
  }
  return absl::OkStatus();
}

}  // namespace

Config::Config() {
  for (const Setting& setting : SettingTable()) {
    if (setting.default_value.empty()) continue;
    DOVETAIL_CHECK(setting.set(*this, setting.default_value).ok());
  }
}

const std::vector<SettingHelp>& Settings() {
  static const auto& settings = *[] {
    auto* all = new std::vector<SettingHelp>;
    for (const Setting& setting : SettingTable()) {
      all->push_back({setting.key, setting.help.c_str()});
    }
    return all;
  }();
  return settings;
}

absl::Status Set(Config& config, absl::string_view key,
                 const std::string& text) {
  for (const Setting& setting : SettingTable()) {
    if (key != setting.key) continue;
    const absl::Status status = setting.set(config, text);
    return status.ok() ? status : Wrong(key, status.message());
  }
  return absl::InvalidArgumentError(
      absl::StrCat("\"", key, "\" is not a setting"));
}

absl::StatusOr<MemberConfig> ParseMember(const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", text, "\" is not NAME=HOST:PORT"));
  }
  MemberConfig member;
  member.name = text.substr(0, equals);
  const std::vector<std::string> parts =
      absl::StrSplit(text.substr(equals + 1), ',');
  DOVETAIL_ASSIGN_OR_RETURN(member.peer, net::ParseEndpoint(parts[0]));
  for (size_t i = 1; i < parts.size(); ++i) {
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(parts[i], absl::MaxSplits('=', 1));
    if (pair.first != "zone" && pair.first != "region") {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", parts[i],
                       "\" is neither zone=ZONE nor "
                       "region=REGION"));
    }
    (pair.first == "zone" ? member.zone : member.region) = pair.second;
  }
  return member;
}

absl::Status ApplyToml(Config& config, absl::string_view toml,
                       const std::string& name) {
  const toml::parse_result parsed =
      toml::parse(std::string_view(toml.data(), toml.size()), name);
  if (parsed.failed()) {
    const toml::parse_error& error = parsed.error();
    const std::string_view what = error.description();
    return absl::InvalidArgumentError(
        absl::StrCat(name, ":", error.source().begin.line, ": ",
                     absl::string_view(what.data(), what.size())));
  }
  for (const auto& [key, node] : parsed.table()) {
    const absl::string_view text_key(key.data(), key.length());
    if (text_key == "members") {
      DOVETAIL_RETURN_IF_ERROR(ApplyMembers(config, node, name));
      continue;
    }
    absl::StatusOr<std::string> text = ScalarText(node);
    absl::Status status = text.ok() ? Set(config, text_key, *text)
                                    : Wrong(text_key, text.status().message());
    if (!status.ok()) return AtLine(name, node, status.message());
  }
  return absl::OkStatus();
}

absl::Status ApplyFile(Config& config, const std::string& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string content, files::ReadFile(path));
  return ApplyToml(config, content, path);
}

absl::Status ApplyEnvironment(Config& config, const char* const* environment) {
  for (; *environment != nullptr; ++environment) {
    const std::pair<absl::string_view, absl::string_view> variable =
        absl::StrSplit(*environment, absl::MaxSplits('=', 1));
    absl::string_view name = variable.first;
    if (!absl::ConsumePrefix(&name, "DOVETAILD_")) continue;
    const absl::Status applied =
        ApplyVariable(config, absl::AsciiStrToLower(name),
                      std::string(absl::StripAsciiWhitespace(variable.second)));
    if (!applied.ok()) return Wrong(variable.first, applied.message());
  }
  return absl::OkStatus();
}

absl::Status BecomeIdentity(Config& config, const net::IdentityName& who) {
  if (who.role != net::Role::kNode) {
    return Wrong("identity", absl::StrCat(config.identity, " belongs to ",
                                          ToString(who), ", not to a node"));
  }
  for (const auto& [key, said, proved] :
       {std::tuple("cluster", &config.cluster, &who.cluster),
        std::tuple("node", &config.node, &who.name)}) {
    if (said->empty()) *said = *proved;
    if (*said == *proved) continue;
    return Wrong(key, absl::StrCat("it is \"", *said, "\", but ",
                                   config.identity, " says \"", *proved, "\""));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::server
