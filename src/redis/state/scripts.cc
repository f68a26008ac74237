#include "src/redis/state/scripts.h"

#include "absl/strings/ascii.h"
#include "src/redis/commands/script_commands.h"

namespace dovetail::redis {
namespace {

constexpr size_t kScriptsBytesMax = 8 << 20;
constexpr size_t kEntryBytes = 256;  // beside its text

}  // namespace

std::string Scripts::Add(const std::string& script) {
  std::string name = NameOfScript(script);
  if (!by_name_.try_emplace(name, script).second) return name;
  by_age_.push_back(name);
  for (bytes_ += kEntryBytes + script.size(); bytes_ > kScriptsBytesMax;
       by_age_.pop_front()) {
    bytes_ -= kEntryBytes + by_name_.extract(by_age_.front()).mapped().size();
  }
  return name;
}

const std::string* Scripts::Find(const std::string& name) const {
  const auto found = by_name_.find(absl::AsciiStrToLower(name));
  return found == by_name_.end() ? nullptr : &found->second;
}

}  // namespace dovetail::redis
