#include "src/server/settings/command_line.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "crdt/check.h"

namespace dovetail::server {

absl::StatusOr<std::optional<CommandLine>> ParseCommandLine(int argc,
                                                            char** argv) {
  CommandLine line;
  CLI::App app(
      "One node of Dovetail, a leaderless key-value store built on CRDTs.",
      "dovetaild");
  app.set_version_flag("--version", "dovetaild " DOVETAIL_VERSION);
  app.add_option(
         "-c,--config", line.config_file,
         "TOML file with the settings below, written with '_' instead of '-'")
      ->envname("DOVETAILD_CONFIG");
  for (const SettingHelp& setting : Settings()) {
    const std::string key = setting.key;
    if (key == "insecure") continue;
    CLI::Option* const option =
        app.add_option("--" + absl::StrReplaceAll(key, {{"_", "-"}}),
                       line.settings[key], setting.help);
    if (option->get_description().empty()) option->group("");
  }
  app.add_option("--member", line.members,
                 "one of the first members of a new cluster,\n"
                 "NAME=HOST:PORT[,zone=ZONE][,region=REGION]; repeat it for\n"
                 "each member, this node included, and give the same list to\n"
                 "all of them (in the file: [[members]] with name, address,\n"
                 "peer_address, zone, region)");
  app.add_flag("--insecure", line.insecure,
               "allow addresses that other machines can reach, without\n"
               "encryption or authentication");
  app.add_flag("--accept-loss", line.accept_loss,
               "start although the disk has lost writes that were fsynced,\n"
               "and discard damaged rows that no reachable replica has");
  // Only `dovetail backup restore` sets these, with --restore.
  app.add_flag("--more-backups", line.more_backups)->group("");
  app.add_flag("--ttls-compared", line.ttls_compared)->group("");
  app.add_flag("--failback", line.failback)->group("");
  app.add_option("--new-cluster", line.new_cluster,
                 "start a copy of a node's data directory as the only node of\n"
                 "a new cluster with this name; it cannot be undone");
  app.add_flag("--take-over", line.take_over,
               "start in place of the original: a copy that was seen beside\n"
               "it, or a data directory that is pinned to another address");
  app.footer(
      "The first start of a node names its cluster: with --member a new one, "
      "with --join an existing one,\nwith --join and --bootstrap-expect "
      "either.\nThe data directory remembers the cluster "
      "and the two listening addresses.\n"
      "Each setting is also an environment variable, as in DOVETAILD_DATA_DIR; "
      "flags override it.\nExit "
      "status: 0 clean stop, 1 could not start or continue, 2 wrong "
      "configuration.");
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& asked) {  // --help, --version
    app.exit(asked);
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(error.what());
  }
  for (auto it = line.settings.begin(); it != line.settings.end();) {
    it = it->second.empty() ? line.settings.erase(it) : std::next(it);
  }
  return line;
}

absl::StatusOr<Config> ReadSettings(const CommandLine& line) {
  Config config;
  if (!line.config_file.empty()) {
    const absl::Status read = ApplyFile(config, line.config_file);
    if (!read.ok()) return read;
  }
  DOVETAIL_RETURN_IF_ERROR(ApplyEnvironment(config, environ));
  for (const auto& [key, text] : line.settings) {
    const absl::Status set = Set(config, key, text);
    if (!set.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("--", set.message()));
    }
  }
  if (!line.members.empty()) config.members.clear();
  for (const std::string& text : line.members) {
    auto member = ParseMember(text);
    if (!member.ok()) return member.status();
    config.members.push_back(*std::move(member));
  }
  config.insecure |= line.insecure;
  config.accept_loss |= line.accept_loss;
  config.more_backups = line.more_backups;
  config.ttls_compared = line.ttls_compared;
  config.failback = line.failback;
  config.take_over = line.take_over;
  config.new_cluster = line.new_cluster;
  return config;
}

}  // namespace dovetail::server
