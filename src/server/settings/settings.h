// The settings of a node. Each is one row, which gives its key in the file, its
// flag, default, range and help, and the option of the node that it sets.
#ifndef DOVETAIL_SRC_SERVER_SETTINGS_SETTINGS_H_
#define DOVETAIL_SRC_SERVER_SETTINGS_SETTINGS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "net/node.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

struct Setting {
  const char* key;
  std::string default_value;  // as in a flag; empty: none, or `help` says it
  std::string range;          // "1 to 64"; empty: not a number
  std::string help;           // ends with these two; empty: it is hidden
  std::function<absl::Status(Config&, const std::string&)> set;
  // Null for settings that the process uses, not the node.
  void (*apply)(const Config&, net::Node::Config&) = nullptr;
};

// In the order of --help.
const std::vector<Setting>& SettingTable();

// Requires: `config` has passed Check().
void ApplySettings(const Config& config, net::Node::Config& node);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SETTINGS_SETTINGS_H_
